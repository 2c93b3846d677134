/* Whatever users write, it stays within words of haproxy's configuration, which are escaped. */
#include "../lib/ingress_text.h"

#include "codec/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define MARK "~MARK~"

/* Each word and line of the text begins with a mark, which no rule has. A word with one has no syntax. */
static void check_words(const char *config)
{
    for (const char *word = config; *(word += strspn(word, " \n")); word += strcspn(word, " \n")) {
        mem_auto char *copy = mem_strndup(word, strcspn(word, " \n"));
        if (!strstr(copy, MARK))
            continue;
        for (const char *at = copy; *at; at++)
            if (*at <= ' ' || *at > '~' || strchr("\"'#${}", *at) || (*at == '\\' && at[1] != 'x'))
                abort();
    }
}

static void check_lines(const char *config)
{
    for (const char *line = config; *line; line = strchr(line, '\n') + 1)
        if (!strncmp(line + strspn(line, " "), MARK, strlen(MARK)))
            abort();
}

static void try_text(const char *text)
{
    size_t served;
    json_auto_t *value = json_string(text), *files = ingress_files_with_text(value, &served);
    check_words(json_str(files, HAPROXY_CONFIG));
    check_lines(json_str(files, HAPROXY_CONFIG));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    buf_auto struct buf text = BUF_INIT, marked = BUF_INIT;
    utf8_append_mended(&text, (const char *)data, strnlen((const char *)data, size));
    for (const char *at = buf_str(&text); *at; at++)
        buf_printf(&marked, "%s%c", at == text.data || at[-1] == ' ' || at[-1] == '\n' ? MARK : "", *at);
    try_text(buf_str(&text));
    try_text(buf_str(&marked));
    return 0;
}
