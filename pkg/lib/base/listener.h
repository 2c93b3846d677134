/* Listens on a TCP port of this host, or finds the process that does. Does I/O; any thread. */
#ifndef KATENA_BASE_LISTENER_H
#define KATENA_BASE_LISTENER_H

#include "base/err.h"

/* A listening socket that does not block. */
int listener_open(int *fd, const char *address, int port, struct err *err);

/* Who listens on a port, at whichever address of either family: "nginx (process 712)", or "another program"
 * when that may not be seen. The caller frees it; NULL: nobody does. */
char *listener_of(int port);

#endif
