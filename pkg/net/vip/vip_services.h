/* Which addresses Services have from the pools, and which of them this node can serve. Pure. */
#ifndef KATENA_VIP_VIP_SERVICES_H
#define KATENA_VIP_VIP_SERVICES_H

#include "helpers/address_pool.h"

/* Zeroed but for the name, it is empty. */
struct vip_services {
    const char *node_name;
    struct address_pools pools;
    json_t *reserved; /* the addresses that must not float, as members; owned */
    json_t *services; /* "ns/name" to {addresses, localOnly} */
    json_t *slices;   /* "ns/name" of those with an endpoint on this node, to the Service's "ns/name" */
    bool excluded;    /* by a label of the Node */
};

void vip_services_free(struct vip_services *s);

/* Takes note of an object as it is now, or that it is gone; returns whether that changes anything here. */
typedef bool vip_services_note(struct vip_services *s, const json_t *object, bool gone);
vip_services_note vip_services_service, vip_services_slice, vip_services_own_node;

/* A new object: each address to whether this node can hold it. An address outside the pools is not among
 * them, whoever has written it into a status. */
json_t *vip_services_addresses(const struct vip_services *s);

#endif
