/*
 * Plans the patches that bring a Node up to date with its host's network. Pure; the results are the caller's,
 * and NULL if the Node is up to date.
 */
#ifndef KATENA_NETCHECK_NODE_STATUS_H
#define KATENA_NETCHECK_NODE_STATUS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct node_link {
    bool own_network;          /* false: another plugin connects the pods, and the Node has no annotation */
    const char *mac;           /* NULL: none */
    const char *wireguard_key; /* NULL: none */
};

/* A merge patch for the annotation NETWORK_LINK. */
json_t *node_status_link_patch(const json_t *node, const struct node_link *link);

/* A strategic patch for the condition NETWORK_FAULT. fault is NULL if there is none; a Node that never had
 * one gets no condition. */
json_t *node_status_fault_patch(const json_t *node, const char *fault, int64_t now_us);

/* All that is wrong, in sentences of bounded length. report: of proxy_report. result: of self_test_run. */
char *node_status_describe(const json_t *report, const json_t *result);

#endif
