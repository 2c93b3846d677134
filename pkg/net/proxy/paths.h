/*
 * Probes the direct routes to the pods of other nodes, and tells which have to use the tunnel instead
 * (path_plan.h). Its thread starts with the first such route.
 */
#ifndef KATENA_PROXY_PATHS_H
#define KATENA_PROXY_PATHS_H

#include "base/buf.h"
#include "proxy/model.h"
#include "proxy/proxy.h"

struct paths;

/* changed is called on its thread when paths_follow would give another result. NULL: these options need no
 * probes; the other functions take that too. */
struct paths *paths_new(const struct proxy_options *options, void (*changed)(void *arg), void *arg);
/* Afterwards `changed` is not called. */
void paths_stop(struct paths *paths);
void paths_free(struct paths *paths);

/* The proxy's thread. Probes the model's nodes that are not in far, and adds those to it whose route does not
 * work. Appends their names to a text. */
void paths_follow(struct paths *paths, const struct proxy_model *m, json_t *far, struct buf *names);

/* What a node has sent through the tunnel. False: it is a packet of a pod. Any thread. */
bool paths_receive(struct paths *paths, const char *node, const uint8_t *bytes, size_t len);

#endif
