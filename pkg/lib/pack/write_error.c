/* See write_error.h. */
#include "pack/write_error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

int write_error_set(struct err *err, const char *format, ...)
{
    int error = errno;
    char action[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(action, sizeof(action), format, args);
    va_end(args);
    return err_set(err, error == ENOSPC || error == EDQUOT ? ERR_TOO_LARGE : ERR_IO, "%s: %s", action,
                   strerror(error));
}
