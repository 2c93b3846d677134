/*
 * The client side of the join protocol (pkg/apiserver/cluster/join.h): asks a node of the cluster to be
 * admitted, and stores the response in the data directory. The server is verified against the hash in the
 * token, or by the exchange of a server token (cluster/join_exchange.h), before anything is disclosed to it.
 */
#ifndef KATENA_NODE_JOIN_H
#define KATENA_NODE_JOIN_H

#include "base/err.h"
#include "node/node_record.h"
#include "validator/program.h"

struct node_join_options {
    const char *data_dir;
    const char *servers; /* https://HOST:PORT, several with commas; all addresses of a name are tried */
    const char *token;
    const char *name;
    bool replaces;                /* the node that has this name */
    const char *storage_path;     /* --default-local-storage-path; may be NULL */
    bool any_moment;              /* its data need not be of the moment that the cluster was restored to */
    const char *const *addresses; /* HOST:PORT at which other nodes reach this one, NULL-terminated */
};

/* Fills record and saves it; afterwards the node's keys are there, but no chain. Asks again for some seconds
 * when nobody answers. Errors are for the user: what is wrong, and what to do. */
int node_join(struct node_record *record, const struct node_join_options *options, struct err *err);

/* Whether a data directory that is in use belongs to the cluster of this token: ERR_CONFLICT says if not. A
 * server token names no cluster, and passes. */
int node_join_check(const char *data_dir, const char *token, struct err *err);
/* The same for the cluster of these servers, each of which is asked once. Any other error: it is unknown. */
int node_join_probe(const char *data_dir, const char *servers, struct err *err);

/* What this binary can, for its validator's object. out is zeroed before. */
void node_describe_program(struct program *out);

#endif
