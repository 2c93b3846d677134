/* See vip_plan.h. */
#include "vip/vip_plan.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* A host whose katena was killed answers for the address until its lifetime ends, so the first announcements
 * outlast that. The later ones correct a client that has missed them. */
#define FIRST_ANNOUNCEMENTS 6
#define ANNOUNCE_EVERY 10

static const struct vip_actions nothing = {VIP_NONE, false};

/* The hash differs by address, which spreads the addresses over the nodes. */
static bool outranks(const struct vip_election *e, const char *other, uint8_t priority)
{
    uint8_t own[crypto_shorthash_BYTES], theirs[crypto_shorthash_BYTES];
    if (e->priority != priority)
        return e->priority > priority;
    crypto_shorthash(own, (const uint8_t *)e->self, strlen(e->self), e->address.bytes);
    crypto_shorthash(theirs, (const uint8_t *)other, strlen(other), e->address.bytes);
    return (memcmp(own, theirs, sizeof(own)) ?: strcmp(e->self, other)) > 0;
}

static void become(struct vip_election *e, enum vip_role role, int64_t due_us)
{
    *e = (struct vip_election){
        .address = e->address, .self = e->self, .priority = e->priority, .role = role, .due_us = due_us};
}

/* At whole multiples of the interval, so that a node's addresses share their frames. */
static struct vip_actions advertise(struct vip_election *e, int64_t now_us)
{
    unsigned before = e->sent++;
    e->renewed_us = now_us;
    e->due_us = (now_us / VIP_ADVERT_US + 1) * VIP_ADVERT_US;
    return (struct vip_actions){VIP_HOLD, before < FIRST_ANNOUNCEMENTS || before % ANNOUNCE_EVERY == 0};
}

static struct vip_actions take(struct vip_election *e, int64_t now_us)
{
    become(e, VIP_HOLDER, now_us);
    return advertise(e, now_us);
}

static struct vip_actions release(struct vip_election *e, int64_t now_us)
{
    become(e, VIP_FOLLOWER, now_us);
    return (struct vip_actions){VIP_RELEASE, false};
}

/* After its process has stood still for that long, the address is gone, and another node may have it. */
static bool must_release(const struct vip_election *e, int64_t now_us)
{
    return e->role == VIP_HOLDER && (!e->priority || now_us - e->renewed_us > VIP_LIFETIME_US);
}

struct vip_election vip_election_begin(const struct ip *address, const char *self, int64_t claim_us)
{
    return (struct vip_election){.address = *address, .self = self, .due_us = claim_us};
}

void vip_election_resume(struct vip_election *e, int64_t now_us)
{
    become(e, VIP_HOLDER, now_us);
    e->renewed_us = now_us;
}

struct vip_actions vip_election_tick(struct vip_election *e, int64_t now_us)
{
    if (must_release(e, now_us))
        return release(e, now_us);
    if (!e->priority && e->role == VIP_CANDIDATE)
        become(e, VIP_FOLLOWER, now_us);
    if (!e->priority || now_us < e->due_us)
        return nothing;
    if (e->role == VIP_HOLDER)
        return advertise(e, now_us);
    if (e->role == VIP_FOLLOWER)
        become(e, VIP_CANDIDATE, now_us);
    if (e->sent++ == VIP_CLAIMS)
        return take(e, now_us);
    e->due_us = now_us + VIP_CLAIM_US;
    return (struct vip_actions){VIP_CLAIM, false};
}

static void follow(struct vip_election *e, enum vip_message message, const char *holder, int64_t now_us)
{
    become(e, VIP_FOLLOWER, now_us + (message == VIP_RELOAD ? VIP_RELOAD_US : VIP_LIFETIME_US));
    snprintf(e->holder, sizeof(e->holder), "%s", holder);
    e->holder_reloads = message == VIP_RELOAD;
}

static struct vip_actions receive_as_holder(struct vip_election *e, enum vip_message message,
                                            const char *sender, uint8_t priority, int64_t now_us)
{
    bool rival = message == VIP_HOLD || message == VIP_RELOAD;
    if (must_release(e, now_us) || (rival && !outranks(e, sender, priority))) {
        struct vip_actions actions = release(e, now_us);
        if (rival)
            follow(e, message, sender, now_us);
        return actions;
    }
    if (message != VIP_CLAIM) /* clients may have learned the other node's MAC address */
        e->sent = 0;
    return advertise(e, now_us);
}

static struct vip_actions hear_holder(struct vip_election *e, enum vip_message message, const char *sender,
                                      uint8_t priority, int64_t now_us)
{
    int64_t preempt_us =
        e->preempt_us && !strcmp(e->holder, sender) ? e->preempt_us : now_us + VIP_PREEMPT_US;
    follow(e, message, sender, now_us);
    if (message == VIP_RELOAD || priority >= e->priority)
        return nothing;
    e->preempt_us = preempt_us;
    return now_us < preempt_us ? nothing : take(e, now_us);
}

struct vip_actions vip_election_receive(struct vip_election *e, enum vip_message message, const char *sender,
                                        uint8_t priority, int64_t now_us)
{
    if (!strcmp(sender, e->self))
        return nothing;
    if (e->role == VIP_HOLDER)
        return receive_as_holder(e, message, sender, priority, now_us);
    if (message == VIP_HOLD || message == VIP_RELOAD)
        return hear_holder(e, message, sender, priority, now_us);
    if (message == VIP_RELEASE && !strcmp(sender, e->holder))
        become(e, VIP_FOLLOWER, now_us);
    if (message == VIP_CLAIM && e->role == VIP_CANDIDATE && !outranks(e, sender, priority))
        become(e, VIP_FOLLOWER, now_us + VIP_ADVERT_US);
    return nothing;
}

void vip_election_suspect(struct vip_election *e, int64_t now_us)
{
    if (*e->holder && !e->holder_reloads)
        e->due_us = now_us;
}

struct vip_actions vip_election_end(const struct vip_election *e, bool reloads, int64_t now_us)
{
    if (e->role != VIP_HOLDER)
        return nothing;
    return (struct vip_actions){reloads && !must_release(e, now_us) ? VIP_RELOAD : VIP_RELEASE, false};
}

/* A node with a problem is still better than none. */
uint8_t vip_service_priority(const struct vip_fitness *fitness)
{
    return (uint8_t)(1 + 4 * fitness->api_ready + 2 * fitness->majority);
}

uint8_t vip_priority(const struct vip_fitness *fitness, enum ip_family family)
{
    return fitness->listens[family] ? (uint8_t)(vip_service_priority(fitness) + fitness->serves_ingress) : 0;
}
