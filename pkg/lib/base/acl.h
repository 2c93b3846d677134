/* Access control lists (ACLs) of directories. Does I/O; any thread. */
#ifndef KATENA_BASE_ACL_H
#define KATENA_BASE_ACL_H

#include "base/err.h"

#include <stdint.h>

/* Lets one more user pass through a directory, without reading it. One that all may pass stays as it is.
 * Fails where the file system keeps no such lists. */
int acl_let_pass(const char *dir, uint32_t user, struct err *err);

#endif
