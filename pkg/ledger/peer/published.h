/* Addresses that a node has published in DNS. Like beacons, they only say where to dial: the handshake proves
 * who is there. Any thread. */
#ifndef KATENA_PEER_PUBLISHED_H
#define KATENA_PEER_PUBLISHED_H

#include "peer/peer.h"

/* Replaces the hosts (NULL-terminated) of the previous call for that node. An unknown key is ignored. */
void peers_learn_published(struct peers *peers, const uint8_t key[PEER_KEY_SIZE], const char *const *hosts,
                           int port);

#endif
