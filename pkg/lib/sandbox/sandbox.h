/* Confines a process that parses packets from the network (docs/security/threat-model.md#confined-processes).
 */
#ifndef KATENA_SANDBOX_SANDBOX_H
#define KATENA_SANDBOX_SANDBOX_H

#include "base/err.h"

/* The process becomes the user nobody, without capabilities or environment. From then on it can use the
 * descriptors that it has, and IP sockets; it can open no file, load no library, and start no thread or
 * program. Other system calls fail with EPERM. It has to have one thread. After an error, all other steps
 * have still been taken. */
int sandbox_enter(struct err *err);

#endif
