/* See deferred_library.h. */
#include "deferred_library.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

/* Loading it uses the registers for arguments, and errno. */
__attribute__((constructor)) static void begin(void)
{
    static volatile char first;
    char text[256];
    snprintf(text, sizeof(text), "%d%d%d%d%d%g%g%g%g%g%g%g%g", 0, 0, 0, 0, first, .0, .0, .0, .0, .0, .0, .0,
             .0);
    first = *text;
    errno = EPERM;
}

struct late_text late_print(const char *format, ...)
{
    struct late_text text;
    va_list args;
    va_start(args, format);
    vsnprintf(text.bytes, sizeof(text.bytes), format, args);
    va_end(args);
    return text;
}

int late_errno(void)
{
    return errno;
}

int late_twice(int number)
{
    return 2 * number;
}
