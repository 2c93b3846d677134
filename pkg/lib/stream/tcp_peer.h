/* The other end of a TCP connection within this host, as the kernel's sock_diag shows it. Any thread. */
#ifndef KATENA_STREAM_TCP_PEER_H
#define KATENA_STREAM_TCP_PEER_H

#include <stdbool.h>

/* Whether that end was closed, even if its FIN still waits behind data that has not been read here. False for
 * other kinds of sockets, and if the kernel does not say. */
bool tcp_peer_has_closed(int fd);

#endif
