/* See output.h. */
#include "output.h"

#include "chain/chain.h"
#include "progress.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/utf8.h"

#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#define INDENT 2

static bool as_json;

/* ---- the format ---- */

int output_set_format(const char *format)
{
    as_json = !strcmp(format, "json");
    if (as_json)
        return -1;
    output_error("-o takes json, not \"%s\"", format);
    return 2;
}

int output_take_format(int *argc, char **argv)
{
    int kept = 1, status = -1;
    for (int i = 1; i < *argc && status < 0; i++) {
        if (!strcmp(argv[i], "-o") || !strcmp(argv[i], "--output"))
            status = output_set_format(++i < *argc ? argv[i] : "");
        else if (!strncmp(argv[i], "--output=", strlen("--output=")))
            status = output_set_format(argv[i] + strlen("--output="));
        else if (!strcmp(argv[i], "-ojson"))
            status = output_set_format("json");
        else
            argv[kept++] = argv[i];
    }
    argv[kept] = NULL;
    *argc = kept;
    return status;
}

bool output_is_json(void)
{
    return as_json;
}

/* ---- JSON ---- */

void output_json_item(const json_t *value, int depth)
{
    buf_auto struct buf out = BUF_INIT;
    mem_auto char *text = json_dumps(value, JSON_INDENT(INDENT) | JSON_ENCODE_ANY);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        buf_printf(&out, "%s%*s", line == text ? "" : "\n", depth * INDENT, "");
        chain_print_json(&out, line);
    }
    progress_end();
    fputs(buf_str(&out), stdout);
}

void output_json(const json_t *value)
{
    output_json_item(value, 0);
    putchar('\n');
}

void output_result(json_t *value, const char *format, ...)
{
    va_list args;
    progress_end();
    va_start(args, format);
    if (as_json)
        output_json_item(value, 0);
    else
        vprintf(format, args);
    va_end(args);
    putchar('\n');
    json_decref(value);
}

void output_line(const char *format, ...)
{
    buf_auto struct buf shown = BUF_INIT;
    va_list args;
    va_start(args, format);
    json_auto_t *text = json_vsprintf(format, args);
    va_end(args);
    chain_print_json(&shown, json_string_value(text) ?: "(not valid UTF-8)");
    progress_end();
    puts(buf_str(&shown));
}

json_t *output_string(const char *text)
{
    buf_auto struct buf valid = BUF_INIT;
    utf8_append_mended(&valid, text, strlen(text));
    return json_string(buf_str(&valid));
}

json_t *output_hex(const uint8_t *bytes, size_t len)
{
    mem_auto char *text = mem_alloc(2 * len + 1);
    hex_encode(text, bytes, len);
    return json_string(text);
}

json_t *output_time(int64_t time_us)
{
    char text[TIMEFMT_MAX];
    timefmt_micro(text, time_us);
    return json_string(text);
}

/* ---- errors and colour ---- */

void output_error(const char *format, ...)
{
    mem_auto char *message = NULL;
    va_list args;
    va_start(args, format);
    if (vasprintf(&message, format, args) < 0)
        abort();
    va_end(args);
    progress_end();
    fflush(stdout);
    fprintf(stderr, "%skatena:%s %s\n", output_color(stderr, COLOR_BAD), output_color(stderr, COLOR_RESET),
            message);
}

bool output_is_terminal(FILE *stream)
{
    return isatty(fileno(stream)) && strcmp(getenv("TERM") ?: "", "dumb") != 0;
}

const char *output_color(FILE *stream, enum color color)
{
    static const char *const sequences[] = {[COLOR_RESET] = "\033[0m",
                                            [COLOR_BOLD] = "\033[1m",
                                            [COLOR_GOOD] = "\033[32m",
                                            [COLOR_WARNING] = "\033[33m",
                                            [COLOR_BAD] = "\033[1;31m"};
    return output_is_terminal(stream) && !*(getenv("NO_COLOR") ?: "") ? sequences[color] : "";
}

void output_colored(enum color color, const char *format, ...)
{
    va_list args;
    progress_end();
    fputs(output_color(stdout, color), stdout);
    va_start(args, format);
    vprintf(format, args);
    va_end(args);
    fputs(output_color(stdout, COLOR_RESET), stdout);
}
