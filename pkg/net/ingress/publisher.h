/*
 * Writes what follows from a plan into the cluster: the Node's annotations, the record of claims, statuses,
 * Events and the Services of Gateways. It also starts the ACME orders. A webhook can hold a write for long,
 * so this has a thread of its own, from the first plan on. The functions are for the ingress' thread, and
 * never wait for a write.
 */
#ifndef KATENA_INGRESS_PUBLISHER_H
#define KATENA_INGRESS_PUBLISHER_H

#include "base/worker.h"
#include "ingress/haproxy_config.h"
#include "ingress/ingress.h"
#include "reconcile/reconciler.h"

struct publication {
    struct ingress_world world; /* only its objects and virtual IPs are used */
    struct ingress_plan plan;
    struct haproxy_ports ports; /* that haproxy has */
    json_t *virtual_ips;        /* the reference for the world's */
    json_t *stale;              /* see ingress_find_stale; may be NULL */
    size_t common_faults; /* so many of the plan's are the same on all nodes; the rest are this node's */
    bool withdraws;       /* the ingress is disabled: it only takes back what this node has published */
};
void publication_free(struct publication *publication); /* its members */

struct publisher;

/* `planner` is woken when another plan is wanted. */
struct publisher *publisher_new(const struct ingress_options *options, struct reconciler *planner);
void publisher_free(struct publisher *publisher); /* waits for a write that is under way */

/* Whether it takes the plan of the objects that are read next. While it writes, such a plan would miss its
 * changes; it then asks for another when it is done. */
bool publisher_is_ready(struct publisher *publisher);

/* Only after publisher_is_ready. Takes the members of the publication. */
void publisher_submit(struct publisher *publisher, const struct publication *publication);

/* Whether it needs a plan even if nothing is served: to repeat a write, or to take back what it has
 * published. */
bool publisher_needs_plan(struct publisher *publisher);

/* Whether it has asked for another plan, or is going to. */
bool publisher_is_behind(struct publisher *publisher);

#endif
