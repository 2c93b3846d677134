/*
 * One self-test: tries the hops from the test pod, and looks for the cause where one fails. It takes a few
 * milliseconds if all work, and about five seconds at most. Needs root. One thread.
 */
#ifndef KATENA_NETCHECK_SELF_TEST_H
#define KATENA_NETCHECK_SELF_TEST_H

#include "host/pod_bridge.h"

struct self_test {
    struct pod_bridge bridge;
    const char *node_ips;
    const char *table;  /* the name of the node's nftables tables */
    const char *query;  /* a name that the cluster DNS has */
    const json_t *hops; /* of hops_plan */
    int stop_fd;
};

/* A new object: {hops: [{name, fromHost, ok, cause}]}, or {skipped: why}. A cause is a clause, and may be
 * missing. */
json_t *self_test_run(const struct self_test *test);

/* The failures of a result in sentences, the caller's; NULL: there are none. Pure. */
char *self_test_describe(const json_t *result);

#endif
