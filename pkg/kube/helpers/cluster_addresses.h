/*
 * The addresses and names that belong to the whole cluster: virtual IPs, names for the serving certificates,
 * and the pools of load balancers. Each node publishes its own options under its name in one ConfigMap, as
 * lines of "OPTION: VALUE", and the cluster has the union. Pure.
 */
#ifndef KATENA_HELPERS_CLUSTER_ADDRESSES_H
#define KATENA_HELPERS_CLUSTER_ADDRESSES_H

#include "base/ip.h"

#include <jansson.h>

#define CLUSTER_ADDRESSES_NAMESPACE "kube-system"
#define CLUSTER_ADDRESSES_NAME "katena-addresses"

#define CLUSTER_ADDRESSES_VIP "vip"
#define CLUSTER_ADDRESSES_TLS_SAN "tls-san"

#define CLUSTER_VIPS_MAX 8
#define CLUSTER_NAMES_MAX 64

/* The values of an option in the order of the nodes' names, each once and at most max, as a new array.
 * configmap may be NULL. */
json_t *cluster_addresses_values(const json_t *configmap, const char *option, size_t max);

/* The valid virtual IPs in their canonical spelling, as a new array. */
json_t *cluster_addresses_vips(const json_t *configmap);

/* Whether an address can move between hosts: it is unicast, and neither loopback nor link-local. */
bool cluster_address_can_float(const struct ip *address);

#endif
