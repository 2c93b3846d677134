/*
 * The network of mirrored volumes: one WireGuard device, with a peer for each node that shares a volume with
 * this one. A node's address on it follows from its public key. An nftables table admits each peer only to
 * the ports of its own volumes, and nothing from other interfaces. Both outlive the process.
 *
 * One thread at a time. Needs CAP_NET_ADMIN.
 */
#ifndef KATENA_MIRROR_MIRROR_NETWORK_H
#define KATENA_MIRROR_MIRROR_NETWORK_H

#include "base/err.h"

#include <jansson.h>

struct mirror_network;

/* The private key is in dir. */
struct mirror_network *mirror_network_new(const char *dir);
void mirror_network_free(struct mirror_network *n);

/* This node's public key, borrowed; NULL: it cannot be made. */
const char *mirror_network_key(struct mirror_network *n);
/* The address for a public key, the caller's; NULL: that is no key. */
char *mirror_network_address(const char *key);

/* links: an array of {"key", "address": of the peer, "port": the local TCP port that it may reach}. */
int mirror_network_apply(struct mirror_network *n, const json_t *links, struct err *err);
/* Only the table, as after a restart, when the device is still set up. */
int mirror_network_protect(struct mirror_network *n, const json_t *links, struct err *err);
/* Removes the device and the table. n may be NULL. */
void mirror_network_remove(struct mirror_network *n);

#endif
