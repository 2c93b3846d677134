/* The trace of a run, with the nodes' logs. See world.h. */
#include "world.h"

#include "base/fnv.h"
#include "base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

static int level;
static uint64_t hash = FNV64_START;

void trace_set_level(int new_level)
{
    level = new_level;
}

uint64_t trace_hash(void)
{
    return hash;
}

static void print(const char *text)
{
    const struct sim_node *node = node_here();
    printf("%9.3f %-5s %s\n", (double)now_us() / SECOND, node ? node->name : "", text);
}

/* Lines that begin with a space are details. */
void trace(const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    hash = fnv64_text(fnv64_step(hash, (uint64_t)now_us()), text);
    if (level > (*text == ' '))
        print(text);
}

void give_up(const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    print(text);
    fflush(stdout);
    _exit(1);
}

/* It reads no clock, so a run is the same with and without --trace. */
WRAP(void, log_write, enum log_level log_level, const char *component, const char *format, ...)
{
    if (!level || log_level < LOG_LEVEL_INFO)
        return;
    char text[1024];
    int len = snprintf(text, sizeof(text), "log: %s: ", component);
    va_list args;
    va_start(args, format);
    vsnprintf(text + len, sizeof(text) - (size_t)len, format, args);
    va_end(args);
    print(text);
}
