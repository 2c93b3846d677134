/*
 * The election of the node that holds one floating address, among the nodes on its link
 * (docs/internals/virtual-ips.md). Pure: each event returns the actions to take.
 *
 *   follower ── the holder is silent, lost, or releases ──► candidate ── nobody objects ──► holder
 *
 * A holder keeps its address against nodes of the same priority. It needs no quorum, so each side of a
 * partition has one. When two meet, the one with the higher rank stays: by priority, then by a hash.
 */
#ifndef KATENA_VIP_VIP_PLAN_H
#define KATENA_VIP_VIP_PLAN_H

#include "base/ip.h"

#define VIP_NAME_MAX 254

#define VIP_ADVERT_US INT64_C(1000000)
#define VIP_LIFETIME_US INT64_C(3000000) /* of the address on its interface, and of an advertisement */
#define VIP_RELOAD_US INT64_C(15000000)  /* the same after VIP_RELOAD */
#define VIP_CLAIM_US INT64_C(100000)
#define VIP_CLAIMS 3
#define VIP_PREEMPT_US INT64_C(10000000) /* how long a holder may have a lower priority than another node */

/* The values are those on the wire. */
enum vip_message {
    VIP_NONE,
    VIP_CLAIM,   /* the sender takes the address unless somebody objects */
    VIP_HOLD,    /* it has the address */
    VIP_RELOAD,  /* it has the address, and is silent while it restarts */
    VIP_RELEASE, /* it has removed the address */
};

enum vip_role { VIP_FOLLOWER, VIP_CANDIDATE, VIP_HOLDER };

struct vip_election {
    struct ip address;
    const char *self;
    uint8_t priority; /* the caller keeps it current. 0: this node must not hold the address */
    enum vip_role role;
    int64_t due_us;
    unsigned sent;      /* claims or advertisements, since it took its role or met a rival */
    int64_t renewed_us; /* of a holder */

    /* What a follower knows of the holder. */
    char holder[VIP_NAME_MAX]; /* "": there is none */
    bool holder_reloads;
    int64_t preempt_us; /* when it takes over from one with a lower priority; 0: never */
};

/* The message also says what to do with the interface before it is sent: VIP_HOLD and VIP_RELOAD add the
 * address or renew its lifetime, and VIP_RELEASE removes it. */
struct vip_actions {
    enum vip_message send;
    bool announce; /* update the ARP or neighbor caches of the link */
};

/* As a follower that claims the address at claim_us, unless it hears of a holder. self is borrowed. */
struct vip_election vip_election_begin(const struct ip *address, const char *self, int64_t claim_us);
/* After a reload that has left the address on the interface. */
void vip_election_resume(struct vip_election *e, int64_t now_us);

/* When due_us has come, or the priority has changed. It may be called at any other time, too. */
struct vip_actions vip_election_tick(struct vip_election *e, int64_t now_us);
struct vip_actions vip_election_receive(struct vip_election *e, enum vip_message message, const char *sender,
                                        uint8_t priority, int64_t now_us);
/* The connection to the holder has closed: a follower asks at once whether it is still there. */
void vip_election_suspect(struct vip_election *e, int64_t now_us);
struct vip_actions vip_election_end(const struct vip_election *e, bool reloads, int64_t now_us);

/* What a node can do for clients. */
struct vip_fitness {
    bool listens[IP_FAMILIES]; /* its API, at all addresses of the family */
    bool api_ready, majority, serves_ingress;
};
/* For a virtual IP, and for the address of a Service that the node can serve. */
uint8_t vip_priority(const struct vip_fitness *fitness, enum ip_family family);
uint8_t vip_service_priority(const struct vip_fitness *fitness);

#endif
