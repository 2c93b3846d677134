/*
 * The ingress controller: haproxy serves Ingresses on this node's ports 80 and 443
 * (docs/networking/ingress.md), and Gateways (docs/networking/gateway-api.md).
 *
 *   watches ─► mirror ─► plan ─► haproxy_config ─► haproxy
 *                          └───► publisher ─┬─► acme ─► Secrets
 *                                           ├─► gateway/writer ─► the Gateways' Services, that API's statuses
 *                                           └─► the Node, the Ingresses' status, the record of claims, Events
 *
 * haproxy runs only while there is an Ingress or a Gateway for it, and like the pods it outlives the katena
 * process.
 */
#ifndef KATENA_INGRESS_INGRESS_H
#define KATENA_INGRESS_INGRESS_H

#include "client/client.h"

struct ingress;

struct ingress_options {
    struct client *client; /* borrowed until the stop */
    const char *data_dir;
    const char *node_name;
    bool disabled; /* it runs no haproxy. A server still publishes while an agent serves */
    bool on_agent;
    bool for_agents;           /* the node runs no pods: it only publishes, once an agent may serve Ingress */
    bool exclusive_hosts;      /* see plan.h */
    const json_t *virtual_ips; /* as for ingress_set_virtual_ips */
};

struct ingress *ingress_start(const struct ingress_options *options);
/* The array of the cluster's virtual IPs, for the status of Ingresses. It is copied. Any thread. */
void ingress_set_virtual_ips(struct ingress *ingress, const json_t *addresses);
void ingress_stop(struct ingress *ingress); /* haproxy goes on; NULL is fine */

/* The user as which haproxy runs: the host's user haproxy, or else nobody. Any thread. */
#define INGRESS_NOBODY 65534
uint32_t ingress_user(void);

/* Ends the haproxy of a stopped node, and removes its files. */
void ingress_cleanup(const char *data_dir);

#endif
