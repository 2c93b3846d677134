/*
 * Clone detection: two processes with one node key. A peer keeps the one that it is connected to for as long
 * as that responds, and refuses the other, whose callback `denied` gets one of these reasons
 * (docs/internals/peers.md).
 */
#ifndef KATENA_PEER_CLONE_H
#define KATENA_PEER_CLONE_H

/* It may only have restarted: the connection to its previous process is being probed. */
#define PEER_CLONE_SUSPECTED "another process with this key is connected: checking whether that still runs"
/* A format, for the port of the refusing node's API and the address of the other machine. */
#define PEER_CLONE_PROVED "another machine with this key answers (my API has port %d), at "

#endif
