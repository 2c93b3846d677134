/*
 * The node's network check (docs/internals/host-network.md). It tests the cluster's network as a pod would
 * use it, and keeps the Node up to date with what it and the service proxy find on the host.
 *
 *     hops.h          what to test
 *     self_test.h     one test, from a network namespace on the pods' bridge
 *     node_status.h   the condition NetworkFault, and the annotation with the node's MAC address
 *
 * A test runs after the start, after each change that the proxy reports, on request, and again while it
 * fails. An idle node runs none, and has no thread for it.
 */
#ifndef KATENA_NETCHECK_NETCHECK_H
#define KATENA_NETCHECK_NETCHECK_H

#include "base/err.h"
#include "proxy/proxy.h"

struct netcheck;
struct peer_rpc;

/* The first three outlive the check, and the texts are copied. */
struct netcheck_options {
    struct client *client; /* with the rights of the node */
    struct proxy *proxy;
    struct peer_rpc *peers;     /* at which it serves NETWORK_CHECK_SERVICE */
    const char *cluster_domain; /* for the DNS query */
    const char *reservations;   /* the directory with a file for each address that a pod has */
};

struct netcheck *netcheck_start(const struct netcheck_options *options);
void netcheck_stop(struct netcheck *check); /* NULL is fine */

/* Has the node that runs in a data directory test itself now. *out is the caller's:
 *
 *     hops      [{name, fromHost, ok}], as in self_test.h
 *     skipped   why nothing was tested
 *     message   all that is wrong, as in the Node's condition; missing: nothing is
 *
 * ERR_NOT_FOUND: no node with pods runs there. Needs root; any thread or process. */
int netcheck_ask(json_t **out, const char *data_dir, struct err *err);

/* Removes what the check of a stopped node may have left. */
void netcheck_cleanup(const char *data_dir);

#endif
