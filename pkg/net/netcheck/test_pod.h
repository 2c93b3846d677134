/*
 * A network namespace that is attached to the pods' bridge as a pod's is, with the spare addresses of the
 * node's pod CIDRs (host/pod_bridge.h). It has no name and no process, so it goes away with this process.
 * Needs root. One thread.
 */
#ifndef KATENA_NETCHECK_TEST_POD_H
#define KATENA_NETCHECK_TEST_POD_H

#include "host/pod_bridge.h"

struct test_pod {
    const struct pod_bridge *bridge;
    int namespace, host_namespace;
    char link[IFNAMSIZ]; /* its end on the host */
    bool was_unused;     /* the bridge had no ports */
};

/* The bridge outlives it. It has to be closed after a failure too. */
int test_pod_open(struct test_pod *pod, const struct pod_bridge *bridge, struct err *err);
void test_pod_close(struct test_pod *pod);

/* A non-blocking socket in the namespace, the caller's; -1 and errno. */
int test_pod_socket(const struct test_pod *pod, enum ip_family family, int type);

#endif
