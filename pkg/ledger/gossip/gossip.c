/* Members, links, the timer and events. See gossip.h. */
#include "gossip/gossip_internal.h"

#include "base/mem.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* A tick takes a pass over all members, so changes are gathered for longer in a larger cluster. */
#define GATHER_US 10000
#define GATHER_PER_MEMBER_US 40
#define LASTING_HEARTBEATS 30

/* ---- members ---- */

static uint32_t *slot_of(const struct gossip *g, uint64_t id)
{
    uint32_t mask = g->by_id_size - 1, at = (uint32_t)id & mask;
    while (g->by_id[at] && g->members[g->by_id[at] - 1].id != id)
        at = (at + 1) & mask;
    return &g->by_id[at];
}

uint32_t gossip_find_id(const struct gossip *g, uint64_t id)
{
    uint32_t entry = *slot_of(g, id);
    return entry ? entry - 1 : NOBODY;
}

uint32_t gossip_find(const struct gossip *g, const uint8_t *key)
{
    uint32_t i = gossip_find_id(g, wire_load_u64(key));
    return i != NOBODY && !memcmp(g->members[i].key, key, GOSSIP_KEY_SIZE) ? i : NOBODY;
}

static void members_grow(struct gossip *g)
{
    free(g->by_id);
    g->by_id_size = g->by_id_size ? 2 * g->by_id_size : 64;
    g->by_id = mem_calloc(g->by_id_size, sizeof(*g->by_id));
    g->members = mem_reallocarray(g->members, g->by_id_size / 2, sizeof(*g->members));
    for (uint32_t i = 0; i < g->count; i++)
        *slot_of(g, g->members[i].id) = i + 1;
}

/* NOBODY: another key has the same id. */
static uint32_t member_ensure(struct gossip *g, const uint8_t *key)
{
    if (g->count == g->by_id_size / 2)
        members_grow(g);
    uint32_t *slot = slot_of(g, wire_load_u64(key));
    if (*slot)
        return gossip_find(g, key);
    g->members[g->count] = (struct member){.id = wire_load_u64(key)};
    memcpy(g->members[g->count].key, key, GOSSIP_KEY_SIZE);
    *slot = ++g->count;
    return g->count - 1;
}

void gossip_set_members(struct gossip *g, const struct gossip_member *members, size_t count, bool mesh)
{
    for (uint32_t i = SELF + 1; i < g->count; i++)
        g->members[i].registered = false;
    for (size_t k = 0; k < count; k++) {
        uint32_t i = member_ensure(g, members[k].key);
        if (i == NOBODY)
            continue;
        g->members[i].registered = true;
        g->members[i].votes = members[k].votes;
    }
    for (struct member *m = g->members; m < g->members + g->count; m++) {
        if (!m->registered && m->record) {
            free(m->record);
            m->record = NULL;
            g->missed_record = true; /* a reorg may bring it back */
        }
        if (m->record)
            gossip_record_resolve(g, m->record);
    }
    for (uint32_t i = 0; g->missed_record && i < g->link_count; i++)
        gossip_digest_send(g, &g->links[i]);
    g->missed_record = false;
    g->mesh = mesh;
    g->changed = true;
    gossip_graph_update(g);
}

void gossip_set_metered(struct gossip *g, bool metered)
{
    g->record_stale |= metered != g->metered;
    g->metered = metered;
}

void gossip_set_banned(struct gossip *g, const uint8_t *key, bool banned)
{
    uint32_t i = gossip_find(g, key);
    if (i == NOBODY)
        return;
    g->changed |= banned != g->members[i].banned;
    g->members[i].banned = banned;
}

/* ---- events ---- */

void gossip_emit(struct gossip *g, enum gossip_event_type type, uint32_t member)
{
    struct gossip_event event = {.type = type};
    memcpy(event.key, g->members[member].key, GOSSIP_KEY_SIZE);
    buf_append(&g->events, &event, sizeof(event));
}

bool gossip_next_event(struct gossip *g, struct gossip_event *out)
{
    if (g->events_taken == g->events.len) {
        buf_free(&g->events);
        g->events_taken = 0;
        return false;
    }
    memcpy(out, g->events.data + g->events_taken, sizeof(*out));
    g->events_taken += sizeof(*out);
    return true;
}

void gossip_set_state(struct gossip *g, uint32_t member, enum gossip_event_type state, uint64_t instance)
{
    struct member *m = &g->members[member];
    if (m->state != GOSSIP_DOWN && (state == GOSSIP_DOWN || instance != m->instance)) {
        gossip_emit(g, GOSSIP_DOWN, member);
        m->state = GOSSIP_DOWN;
        m->near = false;
    }
    if (state != m->state)
        gossip_emit(g, state, member);
    m->state = state;
    m->instance = instance;
    m->grace_until_us = 0;
}

/* ---- links ---- */

struct link *gossip_link(const struct gossip *g, uint32_t member)
{
    for (uint32_t i = 0; i < g->link_count; i++)
        if (g->links[i].member == member)
            return &g->links[i];
    return NULL;
}

size_t gossip_link_count(const struct gossip *g)
{
    return g->link_count;
}

void gossip_link_up(struct gossip *g, const uint8_t *key, uint64_t instance, struct gossip_time now)
{
    gossip_link_down(g, key, now);
    uint32_t i = member_ensure(g, key); /* it may have been admitted a moment ago */
    if (i == NOBODY || i == SELF)
        return;
    if (g->link_count == GOSSIP_LINKS_MAX) {
        gossip_emit(g, GOSSIP_CLOSE, i);
        return;
    }
    g->links = mem_reallocarray(g->links, g->link_count + 1, sizeof(*g->links));
    struct link *link = &g->links[g->link_count++];
    *link = (struct link){.member = i, .instance = instance, .since_us = now.mono_us};
    g->members[i].linked = true;
    g->members[i].lost_us = 0;
    g->probing.in_vain = 0;
    g->record_stale = true;
    gossip_set_state(g, i, GOSSIP_DIRECT, instance);
    gossip_digest_send(g, link);
}

void gossip_link_set_flags(struct gossip *g, const uint8_t *key, uint8_t flags)
{
    struct link *link = gossip_link(g, gossip_find(g, key));
    if (!link || link->flags == flags)
        return;
    link->flags = flags;
    g->record_stale = true;
}

void gossip_link_down(struct gossip *g, const uint8_t *key, struct gossip_time now)
{
    g->now = now;
    struct link *link = gossip_link(g, gossip_find(g, key));
    if (!link)
        return;
    struct member *m = &g->members[link->member];
    m->linked = false;
    m->lost_us = link->close_us ? 0 : now.mono_us;
    if (now.mono_us - link->since_us > heartbeats(g, LASTING_HEARTBEATS))
        m->attempts = 0;
    gossip_set_state(g, link->member, m->has_path ? GOSSIP_INDIRECT : GOSSIP_DOWN, link->instance);
    g->record_stale |= !link->close_us;
    g->changed = true;
    buf_free(&link->unsent);
    *link = g->links[--g->link_count];
}

/* ---- frames ---- */

void gossip_transmit(const struct gossip *g, uint32_t member, enum gossip_priority priority,
                     const void *bytes, size_t len)
{
    if (g->members[member].linked)
        g->options.ops.send(g->options.ops.arg, g->members[member].key, priority, bytes, len);
}

#define CONTEXT "katena gossip"

struct statement {
    char context[sizeof(CONTEXT)];
    uint8_t type;
    uint8_t hash[crypto_generichash_BYTES]; /* keyed with the chain's id */
};

static struct statement statement_of(const struct gossip *g, enum frame_type type, const void *bytes,
                                     size_t len)
{
    struct statement s = {.context = CONTEXT, .type = (uint8_t)type};
    crypto_generichash(s.hash, sizeof(s.hash), bytes, len, g->options.chain_id, sizeof(g->options.chain_id));
    return s;
}

void gossip_sign(const struct gossip *g, enum frame_type type, struct buf *bytes)
{
    struct statement s = statement_of(g, type, bytes->data, bytes->len);
    uint8_t signature[SIGNATURE_SIZE];
    crypto_sign_detached(signature, NULL, (const uint8_t *)&s, sizeof(s), g->options.secret_key);
    buf_append(bytes, signature, sizeof(signature));
}

bool gossip_verify(const struct gossip *g, enum frame_type type, uint32_t signer, const uint8_t *bytes,
                   size_t len)
{
    len -= SIGNATURE_SIZE;
    struct statement s = statement_of(g, type, bytes, len);
    return !crypto_sign_verify_detached(bytes + len, (const uint8_t *)&s, sizeof(s), g->members[signer].key);
}

enum gossip_verdict gossip_receive(struct gossip *g, const uint8_t *from, const void *bytes, size_t len,
                                   struct gossip_time now, struct gossip_delivery *out)
{
    struct link *link = gossip_link(g, gossip_find(g, from));
    struct wire_reader in = wire_reader(bytes, len);
    *out = (struct gossip_delivery){.decrypted = BUF_INIT};
    g->now = now;
    if (!link)
        return GOSSIP_HANDLED;
    switch (wire_get_u8(&in)) {
    case FRAME_DIGEST:
        return gossip_digest_receive(g, link, &in) ? GOSSIP_HANDLED : GOSSIP_INVALID;
    case FRAME_RECORDS:
        return gossip_records_receive(g, link, &in) ? GOSSIP_HANDLED : GOSSIP_INVALID;
    case FRAME_BROADCAST:
        return gossip_broadcast_receive(g, link->member, bytes, len, out);
    case FRAME_UNICAST:
        return gossip_unicast_receive(g, link->member, bytes, len, out);
    default: /* left for later releases */
        return GOSSIP_HANDLED;
    }
}

/* ---- time ---- */

bool gossip_is_due(struct gossip *g, int64_t at_us)
{
    if (at_us > g->now.mono_us)
        g->due_us = MIN(g->due_us, at_us);
    return at_us <= g->now.mono_us;
}

int64_t gossip_due_us(const struct gossip *g)
{
    int64_t earliest_us = g->ticked_us + GATHER_US + (int64_t)g->count * GATHER_PER_MEMBER_US;
    return g->changed || g->record_stale ? earliest_us : MAX(earliest_us, MIN(g->due_us, g->outbid_us));
}

void gossip_tick(struct gossip *g, struct gossip_time now)
{
    if (now.mono_us < gossip_due_us(g))
        return;
    g->now = now;
    g->ticked_us = now.mono_us;
    g->due_us = NEVER;
    if (g->record_stale || now.mono_us >= g->outbid_us)
        gossip_record_publish(g);
    gossip_digests_tick(g);
    gossip_records_flush(g);
    if (g->changed)
        gossip_graph_update(g);
    g->changed = false;
    gossip_liveness_update(g);
    gossip_topology_update(g);
}

/* ---- lifecycle ---- */

struct gossip *gossip_new(const struct gossip_options *options, struct gossip_time now)
{
    struct gossip *g = mem_alloc(sizeof(*g));
    *g = (struct gossip){.options = *options, .now = now};
    g->links = mem_alloc(sizeof(*g->links)); /* not NULL, since loops compute its end */
    snprintf(g->address, sizeof(g->address), "%s", options->address ?: "");
    g->options.address = g->address;
    crypto_box_seed_keypair(g->session_public, g->session_secret, options->seed);
    g->random = wire_load_u64(g->session_public);
    member_ensure(g, options->secret_key + sizeof(options->secret_key) - GOSSIP_KEY_SIZE);
    g->members[SELF].registered = true;
    gossip_record_publish(g);
    gossip_graph_update(g);
    return g;
}

void gossip_free(struct gossip *g)
{
    if (!g)
        return;
    for (uint32_t i = 0; i < g->count; i++) {
        free(g->members[i].record);
        gossip_session_end(&g->members[i]);
    }
    for (uint32_t i = 0; i < g->link_count; i++)
        buf_free(&g->links[i].unsent);
    free(g->members);
    free(g->by_id);
    free(g->links);
    free(g->graph.first);
    free(g->graph.edges);
    gossip_tree_free(&g->routes);
    buf_free(&g->events);
    sodium_memzero(g, sizeof(*g));
    free(g);
}
