/*
 * Chooses how the pods of each other node are reached: by a direct route, by WireGuard, or through the
 * tunnel. The traffic between two nodes is never routed directly if one of them encrypts. The proxy's thread.
 */
#ifndef KATENA_PROXY_TRANSPORT_H
#define KATENA_PROXY_TRANSPORT_H

#include "proxy/paths.h"
#include "proxy/routes.h"

struct transport;

/* device: the name for WireGuard's. The arguments outlive it. */
struct transport *transport_new(const struct proxy_options *options, struct paths *paths, const char *device);
void transport_free(struct transport *t);

/* Sets the model's `far`. Returns a text about the nodes that have had to fall back to the tunnel, or NULL.
 * The caller frees it. */
char *transport_choose(struct transport *t, struct proxy_model *m);
/* Afterwards, with what routes_plan and routes_far have made of that. */
void transport_plan(struct transport *t, const struct proxy_model *m, struct routes *routes,
                    const struct far_networks *far);

/* Sets up WireGuard, if it is used, and changes the routes that it takes. After a failure all use the tunnel.
 */
int transport_apply(struct transport *t, struct routes *routes, const struct far_networks *far,
                    struct err *err);

#endif
