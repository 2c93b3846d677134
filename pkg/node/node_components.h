/*
 * The components of a node, and the loop that starts and stops them (docs/internals/architecture.md). They
 * start in the order of their table, in node_table.c. A stop has four passes, each in the reverse order:
 * interrupt; stop, except what requests need; stop the rest, after the sockets have been handed over; free.
 *
 * Threads: the one that starts and stops the node, unless noted.
 */
#ifndef KATENA_NODE_COMPONENTS_H
#define KATENA_NODE_COMPONENTS_H

#include "client/node_component.h"
#include "node/node.h"

enum node_role {
    ROLE_CONTROL_PLANE = 1 << 0, /* every server */
    ROLE_PODS = 1 << 1,          /* every node that runs pods */
    ROLE_UPLINK = 1 << 2,        /* every agent */
};

/* A row has a component, or is a core row: one that makes what components get in their struct node_env, such
 * as the ledger, the API or a shared client. */
struct node_row {
    const char *name;
    unsigned needs;       /* a node with all these roles runs it, … */
    unsigned unless;      /* … unless one of these parts (enum node_part) is disabled */
    enum node_part part;  /* what `--disable NAME` sets; 0: there is no such option */
    const char *k3s_name; /* another name for that option */
    bool with_kubelet;    /* a server runs it in the kubelet's process (node_processes.h) */
    bool serves_requests; /* it runs until the API has responded to its last request */
    bool may_wait;        /* for other machines or the runtime, so the watchdog does not limit its start */
    const struct node_component *component;

    /* Of a core row. All may be NULL. The last three are also called after its own start has failed. */
    void (*start)(struct node *node);
    int (*try_start)(struct node *node, struct err *err); /* instead of start */
    void (*interrupt)(struct node *node);                 /* ends waits that would delay another's stop */
    void (*stop)(struct node *node);
    void (*free)(struct node *node); /* what callbacks of the ledger or the uplink use to the end */
};

struct node_table {
    const struct node_row *rows;
    size_t count;
};
extern const struct node_table node_table;

/* node_start with another table, which outlives the node. */
int node_start_with(struct node **out, const struct node_options *options, const struct node_table *table,
                    struct err *err);

/* After a failure, the stop has to follow too. */
int node_components_start(struct node *node, const struct node_table *table, struct err *err);
void node_components_stop(struct node *node);

/* The same in parts, for the kubelet's process. The second starts its rows up to this one, except those that
 * run. The third stops those from this one on, and returns whether any is left. */
void node_components_init(struct node *node, const struct node_table *table);
int node_components_start_to(struct node *node, size_t last, struct err *err);
bool node_components_stop_from(struct node *node, size_t first);

/* A new object with whether each component of this node runs, by name. Any thread. */
json_t *node_components_report(void *node);

/* The state of a component; NULL: it has none here, or no longer. Any thread. */
void *node_state(struct node *node, const struct node_component *component);
/* Stops one that has no free function, and that no other uses, before its turn. */
void node_components_stop_early(struct node *node, const struct node_component *component);

/* A client for the row that is starting, which is freed after its stop. On an agent every
 * client has the agent's rights. */
struct client *node_client(struct node *node, const char *user, enum node_rights rights);
/* The same on a server's API, for any thread. The caller frees it with api_local_client_free. */
struct client *node_local_client(struct node *node, const char *user, enum node_rights rights);

#endif
