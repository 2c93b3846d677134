/*
 * Where load balancers in front of the cluster ask whether this node has endpoints of a Service
 * (healthCheckNodePort): any request gets 200 when it has, else 503. One thread calls these; each port is
 * served by one of its own.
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
