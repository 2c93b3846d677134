/*
 * The healthCheckNodePort server, where external load balancers ask whether this node has endpoints of a
 * Service: any request gets 200 if it has, else 503. Requests are not parsed. One thread calls these
 * functions; each port is served by its own thread.
 */
#ifndef KATENA_PROXY_HEALTH_H
#define KATENA_PROXY_HEALTH_H

#include "base/err.h"
#include "proxy/model.h"

struct health; /* a list; NULL is the empty one */

/* What is to be answered at which port, as a new object. Pure. */
json_t *health_plan(const struct proxy_model *m, const char *node_name);

/* Opens and closes ports by a plan; NULL closes all. six: for IPv6, too. An error tells of a port that is
 * taken. */
int health_apply(struct health **list, json_t *plan, bool six, struct err *err);

#endif
