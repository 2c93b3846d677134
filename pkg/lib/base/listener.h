/* Finds the process that listens on a TCP port of this host. Does I/O; any thread. */
#ifndef KATENA_BASE_LISTENER_H
#define KATENA_BASE_LISTENER_H

/* Who listens on a port, at whichever address of either family: "nginx (process 712)", or "another program"
 * when that may not be seen. The caller frees it; NULL: nobody does. */
char *listener_of(int port);

#endif
