/* Lets a caller tell a full file system from other failures of a write. Any thread. */
#ifndef KATENA_PACK_WRITE_ERROR_H
#define KATENA_PACK_WRITE_ERROR_H

#include "base/err.h"

/* As err_set_errno, but ERR_TOO_LARGE if the space, the inodes or a quota are used up. */
int write_error_set(struct err *err, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
