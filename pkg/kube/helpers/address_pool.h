/* The pools from which Services of type LoadBalancer get floating addresses (cluster_addresses.h). Pure. */
#ifndef KATENA_HELPERS_ADDRESS_POOL_H
#define KATENA_HELPERS_ADDRESS_POOL_H

#include "base/ip.h"

#include <jansson.h>

#define ADDRESS_POOL_OPTION "load-balancer-pool"

/* The condition of a Service that gets its addresses from a pool. Without NETWORK_BALANCED, earlier releases
 * take its status for that of another load balancer: they serve it and leave it alone. */
#define ADDRESS_POOL_CONDITION "katena.io/AddressAssigned"

#define ADDRESS_POOL_NAME_MAX 64
#define ADDRESS_POOL_RANGES_MAX 32
#define ADDRESS_POOL_ASSIGNED_MAX 256 /* addresses in use, of all pools */

/* Ranges with the same name are one pool. */
struct address_range {
    char pool[ADDRESS_POOL_NAME_MAX];
    struct ip first, last;
};

struct address_pools {
    struct address_range ranges[ADDRESS_POOL_RANGES_MAX];
    size_t count;
};

/* [NAME=]FIRST-LAST, [NAME=]CIDR or [NAME=]ADDRESS; the default name is "default". */
bool address_range_parse(struct address_range *out, const char *text);
bool address_range_has(const struct address_range *range, const struct ip *address);

/* The valid ones of all nodes. configmap may be NULL. */
void address_pools_read(struct address_pools *out, const json_t *configmap);
/* pool NULL: any. */
bool address_pools_have(const struct address_pools *pools, const char *pool, const struct ip *address);

#endif
