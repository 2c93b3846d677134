/*
 * Finds what the host's nftables does with the packets of the test pod, by the kernel's tracing. A temporary
 * table selects them. Needs CAP_NET_ADMIN. One thread.
 */
#ifndef KATENA_NETCHECK_TRACE_H
#define KATENA_NETCHECK_TRACE_H

#include "base/ip.h"

struct trace {
    int fd; /* -1: the kernel does not trace */
    const char *table;
};

struct trace_result {
    char *drop; /* the rule or policy that has dropped a packet, as a phrase; the caller's. NULL: none */
    unsigned interface; /* by which the first forwarded packet was to leave; 0: none was forwarded */
};

/* table: the name of the node's own, which outlives the trace. */
struct trace trace_begin(const char *table, const struct ip_pair *addresses);
/* What has happened since the last call. */
struct trace_result trace_read(const struct trace *trace);
void trace_end(struct trace *trace);

/* For a table that a crash has left. */
void trace_remove(const char *table);

#endif
