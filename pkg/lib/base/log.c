/* See log.h. */
#include "base/log.h"

#include "base/timefmt.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define LOG_LINE_MAX 4096
#define CHARACTER_MAX 4

static atomic_int log_level_min = LOG_LEVEL_INFO;
static atomic_bool as_json;

void log_set_level(enum log_level level)
{
    log_level_min = (int)level;
}

bool log_set_format(const char *name)
{
    as_json = !strcmp(name, "json");
    return as_json || !strcmp(name, "text");
}

enum log_level log_current_level(void)
{
    return (enum log_level)log_level_min;
}

const char *log_current_format(void)
{
    return as_json ? "json" : "text";
}

/* A text may have what somebody else chose: that begins no line of its own, and tells a terminal nothing. */
static void make_plain(char *text)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            *text = ' ';
}

/* Of the character that text begins with; 0: that is no UTF-8, as at the end of a text that was cut. */
static size_t character_len(const unsigned char *text)
{
    if (*text < 0xc2 || *text > 0xf4)
        return *text < 0x80;
    size_t len = *text < 0xe0 ? 2 : *text < 0xf0 ? 3 : 4;
    int low = *text == 0xe0 ? 0xa0 : *text == 0xf0 ? 0x90 : 0x80;
    int high = *text == 0xed ? 0x9f : *text == 0xf4 ? 0x8f : 0xbf;
    for (size_t i = 1; i < len; i++, low = 0x80, high = 0xbf)
        if (text[i] < low || text[i] > high)
            return 0;
    return len;
}

/* Appends as much of a plain text as fits, and ends the line. Returns its length. */
static size_t end_json(char line[LOG_LINE_MAX], size_t at, const char *text)
{
    static const char end[] = "\"}\n";
    while (*text && at + CHARACTER_MAX + sizeof(end) <= LOG_LINE_MAX) {
        size_t len = character_len((const unsigned char *)text);
        if (*text == '"' || *text == '\\')
            line[at++] = '\\';
        memcpy(line + at, len ? text : "?", len ?: 1);
        at += len ?: 1;
        text += len ?: 1;
    }
    return (size_t)(stpcpy(line + at, end) - line);
}

/* One write per line, so that lines of several threads never mix. */
static void put_line(const char *line, size_t len)
{
    ssize_t written = write(STDERR_FILENO, line, len);
    (void)written; /* a log that cannot be written has nowhere to be reported */
}

void log_write(enum log_level level, const char *component, const char *format, ...)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    if ((int)level < log_level_min)
        return;
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    char stamp[TIMEFMT_MAX];
    timefmt_micro(stamp, (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000);

    char line[LOG_LINE_MAX];
    int n = snprintf(line, sizeof(line), "%s %s %s: ", stamp, names[level], component);
    va_list args;
    va_start(args, format);
    int m = vsnprintf(line + n, sizeof(line) - (size_t)n - 1, format, args);
    va_end(args);
    size_t len = strnlen(line, sizeof(line) - 1);
    if (m < 0)
        return;
    make_plain(line);
    if (as_json) {
        char json[LOG_LINE_MAX];
        int head =
            snprintf(json, sizeof(json), "{\"time\":\"%s\",\"level\":\"%s\",\"component\":\"%s\",\"msg\":\"",
                     stamp, names[level], component);
        put_line(json, end_json(json, (size_t)head, line + n));
        return;
    }
    line[len] = '\n';
    put_line(line, len + 1);
}
