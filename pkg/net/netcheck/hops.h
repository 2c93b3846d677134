/*
 * Chooses what the self-test connects to: only addresses of the cluster, and only those that have to answer.
 * Pure.
 */
#ifndef KATENA_NETCHECK_HOPS_H
#define KATENA_NETCHECK_HOPS_H

#include "proxy/model.h"
#include "proxy/proxy.h"

struct hops_view {
    const struct proxy_options *options;
    const struct proxy_model *model;
    const json_t *host_ports; /* of proxy_report */
    bool on_request;          /* then it tries more nodes, and uses metered links */
};

/* A new array of {name, kind, fromHost, targets: [{ip, port}], control: {ip, port}}. A hop begins at the test
 * pod, unless it has fromHost. It works if one of its targets answers. One with a control counts only if that
 * accepts a connection. The kinds:
 *
 *     dns        any answer to a query
 *     listener   a TCP connection is accepted
 *     host       it is accepted or reset, so the packets get there and back */
json_t *hops_plan(const struct hops_view *view);

#endif
