/*
 * Floating addresses: each is on the interface of one live node of its subnet
 * (docs/networking/virtual-ip.md). One thread runs their elections (vip_plan.h). It writes neither to the API
 * nor to the disk.
 */
#ifndef KATENA_VIP_VIP_H
#define KATENA_VIP_VIP_H

#include "client/client.h"
#include "helpers/address_pool.h"
#include "vip/vip_frame.h"

#include <jansson.h>

struct vip;

struct vip_options {
    struct client *client; /* watches Services once there is a pool; NULL: this node has no service proxy */
    const char *node_name; /* outlives it */
    uint8_t key[VIP_KEY_SIZE]; /* the same on all nodes of the cluster */
    bool reloaded;             /* an address that is still on its interface stays with this node */
    bool alone;                /* there is no other node to wait for */
    /* Both are called on its thread. */
    struct vip_fitness (*fitness)(void *arg);
    bool (*reachable)(void *arg, const char *node);
    void *arg;
};

/* Needs CAP_NET_RAW and CAP_NET_ADMIN. It has no addresses yet. */
int vip_start(struct vip **out, const struct vip_options *options, struct err *err);

/* vips: an array of the cluster's virtual IPs. reserved: the addresses of the pools that must not float, as
 * members. All is copied. One thread, that of vip_stop. */
void vip_configure(struct vip *vip, const json_t *vips, const struct address_pools *pools,
                   const json_t *reserved);
/* `reachable` may have another answer. Only wakes the thread; any thread. */
void vip_check_holders(struct vip *vip);

/* Hands its addresses over to other nodes or, for a reload, keeps them for VIP_RELOAD_US. NULL is fine. */
void vip_stop(struct vip *vip, bool reloads);

#endif
