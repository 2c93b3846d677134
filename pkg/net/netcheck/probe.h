/*
 * Probes from the test pod. A TCP probe resets its connection instead of completing the handshake, so the
 * application at the other end does not see it. One thread; it blocks.
 */
#ifndef KATENA_NETCHECK_PROBE_H
#define KATENA_NETCHECK_PROBE_H

#include "netcheck/test_pod.h"

enum probe_result {
    PROBE_SILENT,
    PROBE_REJECTED, /* by an ICMP error, or for lack of a route */
    PROBE_RESET,
    PROBE_ANSWERED,
};

struct probe {
    struct ip ip;
    int port;
    const char *query; /* the name for a DNS query over UDP; NULL: TCP */
    bool from_host;    /* and not from the test pod */
    enum probe_result result;
};

/* Runs them all at once, until each has a result, the time is over, or stop_fd is readable. */
void probes_run(struct probe *probes, size_t count, const struct test_pod *pod, int timeout_ms, int stop_fd);

#endif
