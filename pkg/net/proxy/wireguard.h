/*
 * Encrypts the traffic between the pods of different nodes with the kernel's WireGuard
 * (docs/networking/encryption.md). The device outlives the process, like its routes. One thread.
 */
#ifndef KATENA_PROXY_WIREGUARD_H
#define KATENA_PROXY_WIREGUARD_H

#include "proxy/routes.h"

#define WIREGUARD_KEY_SIZE 32

/* ---- wireguard_key.c: any thread or process ---- */

/* The node's private key, which is made if it is missing or damaged. */
int wireguard_key_load(uint8_t out[WIREGUARD_KEY_SIZE], const char *data_dir, struct err *err);
/* Its public key in hexadecimal, which the caller frees. NULL: it cannot be read, and the proxy reports why.
 */
char *wireguard_key_public(const char *data_dir);

/* ---- wireguard_plan.c: pure ---- */

/* The other nodes that can be peers: a new object of their keys by their names. A key that two nodes claim
 * counts for neither. */
json_t *wireguard_nodes(const struct proxy_model *m, const char *node_name);

/* The device's peers, for those nodes: a new object of {endpoint, keepalive, networks} by their keys. */
json_t *wireguard_peers(const struct proxy_model *m, const json_t *nodes, const struct far_networks *far,
                        enum ip_family family);

/* Changes the routes to these nodes, an object with their names, from the tunnel to the device. */
void wireguard_take_routes(struct routes *routes, const struct far_networks *far, const json_t *nodes);

/* ---- wireguard.c: the kernel. Needs CAP_NET_ADMIN ---- */

struct wireguard;

/* The device's MTU, for that of the host. */
int wireguard_mtu(int host_mtu);

/* Both texts outlive it. All nodes use the same UDP port. */
struct wireguard *wireguard_new(const char *name, const char *data_dir, int mtu, uint16_t port);
void wireguard_free(struct wireguard *wg);

/* Creates the device if it is missing, and gives it these peers and no others. */
int wireguard_apply(struct wireguard *wg, json_t *peers, struct err *err);
/* Whether a device that an earlier process has left has had a session with the peer of this key. */
bool wireguard_had_session(const struct wireguard *wg, const char *key);

/* None is no error. */
void wireguard_remove(const char *name);

#endif
