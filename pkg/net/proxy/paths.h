/*
 * Probes the direct or WireGuard routes to the pods of other nodes, and tells which have to use the tunnel
 * instead (path_plan.h). A node uses the tunnel if the route of either IP family fails. The thread of a
 * family starts with its first such route.
 */
#ifndef KATENA_PROXY_PATHS_H
#define KATENA_PROXY_PATHS_H

#include "proxy/model.h"
#include "proxy/proxy.h"

struct paths;

/* changed is called on its thread when paths_follow would give another result. NULL: these options need no
 * probes; the other functions take that too. */
struct paths *paths_new(const struct proxy_options *options, void (*changed)(void *arg), void *arg);
/* Afterwards `changed` is not called. */
void paths_stop(struct paths *paths);
void paths_free(struct paths *paths);

/* The proxy's thread. Probes the nodes that `probed` names: those that it has as false use the tunnel until a
 * probe has arrived. Returns a new object with the nodes that use it, as true if their route has failed.
 * device is the name of the WireGuard device, or NULL; it and the size of full packets are the same in each
 * call. */
json_t *paths_follow(struct paths *paths, const struct proxy_model *m, json_t *probed, const char *device,
                     size_t mtu);

/* What a node has sent through the tunnel. False: it is a packet of a pod. Any thread. */
bool paths_receive(struct paths *paths, const char *node, const uint8_t *bytes, size_t len);

#endif
