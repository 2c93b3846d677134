/*
 * Which links to open and to close.
 *
 * Each pair of members has a pseudo-random weight, the same for everybody. A server dials the members with
 * which it has the lowest weights, and probes those that it cannot reach at all. It closes a link that
 * neither end prefers, but only if lighter links connect the two ends. Such a link is in no minimum spanning
 * tree, so any number of servers can close links at once without splitting the overlay.
 */
#include "gossip/gossip_internal.h"

#define PREFERRED 3
#define PREFERRED_METERED 2
#define CANDIDATES 8 /* by weight; after these, the members with the most links are tried */

/* Times, in heartbeats. */
#define ATTEMPT 0.5 /* for which a dial counts as a link */
#define RETRY_MAX 600
#define SETTLE 3 /* a new link stays at least this long */
#define RETIRE 2 /* for the messages of those who still route over a link */
#define DEMAND 60
#define LOST 10 /* a member with a path this long after its link failed is not redialed later */
#define PROBE_FIRST 0.4
#define PROBE_MIN 0.025
#define PROBE_MAX 10
#define PROBE_EARLY 300 /* after this, probes are PROBE_LATE_FACTOR times as rare */
#define PROBE_METERED 600
#define PROBE_LATE_FACTOR 5
#define SIGHTED_DIALS 4

/* The finalizer of SplitMix64, a bijection. */
static uint64_t mix(uint64_t z)
{
    z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
    return z ^ (z >> 31);
}

static uint32_t draw(struct gossip *g, uint32_t bound)
{
    return (uint32_t)(mix(++g->random) % bound);
}

static bool is_metered(const struct member *m)
{
    return m->record && m->record->metered;
}

/* Pairs of voters are lightest, so votes take few hops in a cluster of any size. */
static uint64_t weight(const struct gossip *g, uint32_t one, uint32_t other)
{
    const struct member *a = &g->members[one], *b = &g->members[other];
    uint64_t class = 2 * (is_metered(a) + is_metered(b)) + !(a->votes && b->votes);
    return class << 61 | mix(a->id ^ b->id) >> 3;
}

static uint32_t preferred_count(const struct member *m)
{
    return is_metered(m) ? PREFERRED_METERED : PREFERRED;
}

static void dial(struct gossip *g, uint32_t member)
{
    g->members[member].dialed_us = g->now.mono_us;
    g->members[member].attempts++;
    gossip_emit(g, GOSSIP_DIAL, member);
}

static int64_t retry_us(const struct gossip *g, const struct member *m)
{
    return m->attempts ? m->dialed_us + heartbeats(g, MIN(1 << MIN(m->attempts, 16), RETRY_MAX)) : 0;
}

/* Only one of the two may be able to dial, because of NAT. */
static void dial_and_call(struct gossip *g, uint32_t member)
{
    dial(g, member);
    gossip_send(g, g->members[member].key, GOSSIP_NORMAL, (struct gossip_payload){CHANNEL_CALL, "", 0});
}

/* ---- preferred links ---- */

/* The members with the lowest scores, ascending. */
struct ranking {
    uint32_t members[CANDIDATES], count;
    uint64_t scores[CANDIDATES];
};

static void rank(struct ranking *r, uint32_t member, uint64_t score)
{
    if (r->count == CANDIDATES && score >= r->scores[CANDIDATES - 1])
        return;
    r->count += r->count < CANDIDATES;
    uint32_t at = r->count - 1;
    for (; at > 0 && r->scores[at - 1] > score; at--) {
        r->scores[at] = r->scores[at - 1];
        r->members[at] = r->members[at - 1];
    }
    r->scores[at] = score;
    r->members[at] = member;
}

/* Dials until `needed` of the candidates are linked or being dialed. Returns how many are still needed. */
static uint32_t dial_best(struct gossip *g, const struct ranking *r, uint32_t needed)
{
    for (uint32_t i = 0; i < r->count && needed; i++) {
        const struct member *m = &g->members[r->members[i]];
        bool pending = m->dialed_us && g->now.mono_us < m->dialed_us + heartbeats(g, ATTEMPT);
        if (!m->linked && !pending && gossip_is_due(g, retry_us(g, m)))
            dial(g, r->members[i]);
        needed -= m->linked || !gossip_is_due(g, m->dialed_us + heartbeats(g, ATTEMPT));
    }
    return needed;
}

static void dial_preferred(struct gossip *g)
{
    struct ranking light = {.count = 0}, hubs = {.count = 0};
    bool starting = g->routes.count == 1;
    for (uint32_t i = SELF + 1; i < g->count; i++) {
        const struct member *m = &g->members[i];
        if (m->has_path || (m->registered && (!m->record || starting) && m->attempts <= 1))
            rank(&light, i, weight(g, SELF, i));
        if (m->has_path && !m->linked && !is_metered(m))
            rank(&hubs, i, GOSSIP_LINKS_MAX - m->record->link_count);
    }
    uint32_t wanted = preferred_count(&g->members[SELF]);
    if (dial_best(g, &light, wanted) && g->link_count < wanted)
        dial_best(g, &hubs, 1);
}

/* ---- links on demand ---- */

void gossip_demand(struct gossip *g, const uint8_t *key, struct gossip_time now)
{
    uint32_t i = gossip_find(g, key);
    if (i == NOBODY || i == SELF)
        return;
    struct member *m = &g->members[i];
    if (!m->demanded_until_us) {
        if (!m->linked && g->demands >= GOSSIP_DEMANDS_MAX)
            return;
        g->demands++;
        g->due_us = now.mono_us;
    }
    m->demanded_until_us = now.mono_us + heartbeats(g, DEMAND);
}

void gossip_called(struct gossip *g, uint32_t member)
{
    const struct member *m = &g->members[member];
    if (!m->linked && g->now.mono_us >= retry_us(g, m))
        dial(g, member);
}

static void dial_demanded(struct gossip *g)
{
    for (uint32_t i = SELF + 1; g->demands && i < g->count; i++) {
        struct member *m = &g->members[i];
        if (!m->demanded_until_us)
            continue;
        if (gossip_is_due(g, m->demanded_until_us)) {
            m->demanded_until_us = 0;
            g->demands--;
        } else if (m->has_path && !m->linked && gossip_is_due(g, retry_us(g, m))) {
            dial_and_call(g, i);
        }
    }
}

/* ---- unreachable members ---- */

static bool is_missing(const struct member *m)
{
    return m->registered && !m->has_path && !m->linked;
}

static int64_t slowed(const struct gossip *g, int64_t interval_us, int64_t since_us)
{
    if (g->metered && g->link_count && g->now.mono_us - since_us > heartbeats(g, LOST))
        return heartbeats(g, PROBE_METERED);
    return g->now.mono_us - since_us > heartbeats(g, PROBE_EARLY) ? PROBE_LATE_FACTOR * interval_us
                                                                  : interval_us;
}

/* A link that has worked is the most likely to work again, and may be the only one that can. */
static void redial_lost(struct gossip *g)
{
    for (uint32_t i = SELF + 1; i < g->count; i++) {
        struct member *m = &g->members[i];
        if (!m->lost_us)
            continue;
        int64_t interval_us = slowed(g, heartbeats(g, 1), m->lost_us);
        if (!is_missing(m) && gossip_is_due(g, m->lost_us + heartbeats(g, LOST))) {
            m->lost_us = 0;
        } else if (is_missing(m) && gossip_is_due(g, m->dialed_us + interval_us)) {
            dial(g, i);
            g->due_us = MIN(g->due_us, g->now.mono_us + interval_us);
        }
    }
}

/* Together, the reachable servers try each missing member about twice in a heartbeat. Each begins slowly,
 * since the first probe usually succeeds. */
static int64_t probe_due_us(const struct gossip *g, uint32_t missing)
{
    const struct probing *p = &g->probing;
    double share = MIN(0.5 * g->routes.count / missing, PROBE_MAX) * p->jitter_percent / 100;
    double ramp = PROBE_FIRST / (1 << MIN(p->in_vain, 8));
    return p->last_us + slowed(g, heartbeats(g, MAX(MAX(share, ramp), PROBE_MIN)), p->since_us);
}

/* Each server cycles through all missing members, in an order of its own. */
static void probe_next(struct gossip *g)
{
    struct ranking next = {.count = 0};
    for (uint32_t i = SELF + 1; i < g->count; i++)
        if (is_missing(&g->members[i]))
            rank(&next, i, mix(g->members[i].id ^ g->options.instance) - g->probing.cursor);
    if (!next.count)
        return;
    g->probing.cursor += next.scores[0] + 1;
    g->probing.in_vain++;
    g->probing.last_us = g->now.mono_us;
    g->probing.jitter_percent = draw(g, 200);
    dial(g, next.members[0]);
}

static void probe(struct gossip *g)
{
    struct probing *p = &g->probing;
    uint32_t missing = 0;
    for (uint32_t i = SELF + 1; i < g->count; i++)
        missing += is_missing(&g->members[i]);
    if (missing > p->missing) /* a new failure */
        p->since_us = g->now.mono_us;
    if (!p->missing) {
        p->last_us = g->now.mono_us;
        p->in_vain = 0;
        p->jitter_percent = draw(g, 200);
    }
    p->missing = missing;
    while (missing && gossip_is_due(g, probe_due_us(g, missing)))
        probe_next(g);
}

void gossip_sighted(struct gossip *g, const uint8_t *key, struct gossip_time now)
{
    uint32_t i = gossip_find(g, key);
    g->now = now;
    if (i != NOBODY && is_missing(&g->members[i]) && draw(g, g->routes.count) < SIGHTED_DIALS)
        dial(g, i);
}

/* ---- closing ---- */

static bool prefers(const struct gossip *g, uint32_t member, uint64_t link_weight)
{
    uint32_t lighter = 0;
    for (uint32_t i = g->graph.first[member]; i < g->graph.first[member + 1]; i++)
        lighter += weight(g, member, g->graph.edges[i].to) < link_weight;
    return lighter < preferred_count(&g->members[member]);
}

static bool is_lighter(const struct gossip *g, uint32_t from, struct edge edge, uint64_t limit)
{
    return weight(g, from, edge.to) < limit;
}

static bool is_redundant(const struct gossip *g, const struct link *link)
{
    const struct member *m = &g->members[link->member];
    uint64_t own = weight(g, SELF, link->member);
    if (!m->has_path || m->demanded_until_us || prefers(g, SELF, own) || prefers(g, link->member, own))
        return false;
    tree_auto struct tree lighter = gossip_tree(g, SELF, is_lighter, own);
    return lighter.parent[link->member] != NOBODY;
}

static void retire_links(struct gossip *g)
{
    for (struct link *link = g->links; link < g->links + g->link_count; link++) {
        if (link->close_us || !link->speaks || !gossip_is_due(g, link->since_us + heartbeats(g, SETTLE)))
            continue;
        if (link->flags & GOSSIP_LINK_RELAYED || is_redundant(g, link)) {
            link->close_us = g->now.mono_us + heartbeats(g, RETIRE);
            g->record_stale = true;
        }
    }
}

static void close_retired(struct gossip *g)
{
    for (struct link *link = g->links; link < g->links + g->link_count; link++) {
        const struct member *m = &g->members[link->member];
        if (!link->close_us || link->close_us == NEVER)
            continue;
        if (g->mesh || (!(link->flags & GOSSIP_LINK_RELAYED) && (!m->has_path || m->demanded_until_us))) {
            link->close_us = 0; /* it is needed after all */
            g->record_stale = true;
        } else if (gossip_is_due(g, link->close_us)) {
            link->close_us = NEVER;
            gossip_emit(g, GOSSIP_CLOSE, link->member);
        }
    }
}

void gossip_topology_update(struct gossip *g)
{
    if (!g->mesh) {
        dial_preferred(g);
        dial_demanded(g);
        redial_lost(g);
        probe(g);
        retire_links(g);
    }
    close_retired(g);
}
