/*
 * Broadcasts and unicasts.
 *
 *   BROADCAST  u8 scope | u8 channel | u64 origin | u64 instance | u64 serial | u32 seconds | payload |
 *              signature
 *   UNICAST    u8 position | u8 priority | u8 channel | u8 count | count ids, the origin first |
 *              u64 serial | encrypted payload
 *
 * A message is accepted only if its serial is above all earlier ones from that origin, in that scope or on
 * that channel. So none is delivered twice, and one that was overtaken on another path is lost.
 */
#include "gossip/gossip_internal.h"

#include "base/mem.h"

#include <sodium.h>
#include <string.h>

#define ID_SIZE sizeof(uint64_t)
#define BROADCAST_HEADER_SIZE (3 + 3 * sizeof(uint64_t) + sizeof(uint32_t))
#define PATH_MAX_MEMBERS 255
#define TAG_SIZE crypto_aead_xchacha20poly1305_ietf_ABYTES
#define FRESH_S 120 /* bounds what can be replayed to a process that has just started */

static struct session *session_of(struct member *m)
{
    if (!m->session)
        m->session = mem_dup(&(struct session){.instance = m->record->instance}, sizeof(*m->session));
    return m->session;
}

void gossip_session_end(struct member *member)
{
    if (member->session)
        sodium_memzero(member->session, sizeof(*member->session));
    free(member->session);
    member->session = NULL;
}

/* NULL: it is unknown, or has no record. */
static struct member *origin_of(const struct gossip *g, uint64_t id)
{
    uint32_t i = gossip_find_id(g, id);
    return i != NOBODY && i != SELF && g->members[i].record ? &g->members[i] : NULL;
}

/* Users get messages only from an instance that was reported as live. */
static enum gossip_verdict deliver(const struct member *origin, struct gossip_payload payload,
                                   struct gossip_delivery *out)
{
    memcpy(out->origin, origin->key, GOSSIP_KEY_SIZE);
    out->payload = payload;
    bool live = origin->state != GOSSIP_DOWN && origin->instance == origin->record->instance;
    return live ? GOSSIP_DELIVER : GOSSIP_HANDLED;
}

/* ---- broadcasts ---- */

static uint32_t seconds(const struct gossip *g)
{
    return (uint32_t)(g->now.wall_us / 1000000);
}

/* The child of this server below which a member is; NOBODY: it is elsewhere. */
static uint32_t branch_of(const struct tree *tree, uint32_t member)
{
    for (; member != SELF && tree->parent[member] != member; member = tree->parent[member])
        if (tree->parent[member] == SELF)
            return member;
    return NOBODY;
}

static void forward(struct gossip *g, uint32_t origin, uint32_t from, enum gossip_scope scope,
                    const void *frame, size_t len)
{
    gossip_records_flush(g); /* the next hop should know as much as this one */
    if (scope == GOSSIP_FLOOD) {
        for (const struct link *link = g->links; link < g->links + g->link_count; link++)
            if (link->speaks && link->member != from && link->member != origin)
                gossip_transmit(g, link->member, GOSSIP_NORMAL, frame, len);
        return;
    }
    tree_auto struct tree tree = gossip_tree(g, origin, NULL, 0);
    mem_auto bool *sent = mem_calloc(g->count, sizeof(*sent));
    for (uint32_t i = 1; i < tree.count; i++) {
        uint32_t member = tree.order[i];
        bool wanted = scope == GOSSIP_VOTERS ? g->members[member].votes : tree.parent[member] == SELF;
        uint32_t child = wanted ? branch_of(&tree, member) : NOBODY;
        if (child == NOBODY || sent[child])
            continue;
        sent[child] = true;
        gossip_transmit(g, child, scope == GOSSIP_VOTERS ? GOSSIP_BRIEF : GOSSIP_NORMAL, frame, len);
    }
}

void gossip_broadcast(struct gossip *g, enum gossip_scope scope, struct gossip_payload payload,
                      struct gossip_time now)
{
    const struct gossip_ops *ops = &g->options.ops;
    buf_auto struct buf frame = BUF_INIT;
    g->now = now;
    wire_put_u8(&frame, FRAME_BROADCAST);
    wire_put_u8(&frame, (uint8_t)scope);
    wire_put_u8(&frame, payload.channel);
    wire_put_u64(&frame, g->members[SELF].id);
    wire_put_u64(&frame, g->options.instance);
    wire_put_u64(&frame, ++g->serial);
    wire_put_u32(&frame, seconds(g));
    buf_append(&frame, payload.bytes, payload.len);
    gossip_sign(g, FRAME_BROADCAST, &frame);
    forward(g, SELF, SELF, scope, frame.data, frame.len);
    for (const struct link *link = g->links; link < g->links + g->link_count; link++) {
        const struct member *m = &g->members[link->member];
        bool reached =
            scope == GOSSIP_FLOOD ? link->speaks : m->has_path && m->record->instance == link->instance;
        if (!reached)
            ops->send_bare(ops->arg, m->key, payload.channel, payload.bytes, payload.len);
    }
}

struct gossip_payload gossip_broadcast_payload(const uint8_t *bytes, size_t len)
{
    if (len < BROADCAST_HEADER_SIZE + SIGNATURE_SIZE || bytes[0] != FRAME_BROADCAST)
        return (struct gossip_payload){0};
    return (struct gossip_payload){bytes[2], bytes + BROADCAST_HEADER_SIZE,
                                   len - BROADCAST_HEADER_SIZE - SIGNATURE_SIZE};
}

enum gossip_verdict gossip_broadcast_receive(struct gossip *g, uint32_t from, const uint8_t *bytes,
                                             size_t len, struct gossip_delivery *out)
{
    struct wire_reader in = wire_reader(bytes + 1, len - 1);
    uint8_t scope = wire_get_u8(&in);
    uint8_t channel = wire_get_u8(&in);
    struct member *origin = origin_of(g, wire_get_u64(&in));
    uint64_t instance = wire_get_u64(&in);
    uint64_t serial = wire_get_u64(&in);
    int32_t age_s = (int32_t)(seconds(g) - wire_get_u32(&in));
    if (wire_left(&in) < SIGNATURE_SIZE || scope >= GOSSIP_SCOPES || channel >= GOSSIP_CHANNELS)
        return GOSSIP_INVALID;
    if (!origin || origin->record->instance != instance || age_s > FRESH_S ||
        serial <= session_of(origin)->broadcasts[scope])
        return GOSSIP_HANDLED;
    uint32_t index = (uint32_t)(origin - g->members);
    if (!gossip_verify(g, FRAME_BROADCAST, index, bytes, len))
        return GOSSIP_INVALID;
    origin->session->broadcasts[scope] = serial;
    forward(g, index, from, scope, bytes, len);
    if (scope == GOSSIP_VOTERS && !g->members[SELF].votes)
        return GOSSIP_HANDLED;
    return deliver(origin, (struct gossip_payload){channel, in.next, wire_left(&in) - SIGNATURE_SIZE}, out);
}

/* ---- unicasts ---- */

/* NULL: the member's session key is not a valid one. */
static const uint8_t *shared_key(const struct gossip *g, struct member *m)
{
    struct session *session = session_of(m);
    if (!session->has_key)
        session->has_key = !crypto_box_beforenm(session->key, m->record->session_key, g->session_secret);
    return session->has_key ? session->key : NULL;
}

struct nonce {
    uint8_t bytes[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];
};

static struct nonce nonce_of(const struct member *from, const struct member *to, uint64_t serial)
{
    struct nonce nonce;
    wire_store_u64(nonce.bytes, from->id);
    wire_store_u64(nonce.bytes + ID_SIZE, to->id);
    wire_store_u64(nonce.bytes + 2 * ID_SIZE, serial);
    return nonce;
}

bool gossip_send(struct gossip *g, const uint8_t *key, enum gossip_priority priority,
                 struct gossip_payload payload)
{
    uint32_t to = gossip_find(g, key), path[PATH_MAX_MEMBERS], count = 0;
    if (to == NOBODY || !g->members[to].has_path ||
        (priority == GOSSIP_BULK && payload.len > GOSSIP_BULK_MAX))
        return false;
    for (uint32_t at = to; at != SELF && count < PATH_MAX_MEMBERS; at = g->routes.parent[at])
        path[count++] = at;
    const uint8_t *secret = shared_key(g, &g->members[to]);
    if (!secret || !count || count == PATH_MAX_MEMBERS)
        return false;
    buf_auto struct buf frame = BUF_INIT;
    const uint8_t head[] = {FRAME_UNICAST, 1, (uint8_t)priority, payload.channel, (uint8_t)(count + 1)};
    buf_append(&frame, head, sizeof(head));
    wire_put_u64(&frame, g->members[SELF].id);
    for (uint32_t i = count; i-- > 0;)
        wire_put_u64(&frame, g->members[path[i]].id);
    wire_put_u64(&frame, ++g->serial);
    buf_reserve(&frame, payload.len + TAG_SIZE);
    struct nonce nonce = nonce_of(&g->members[SELF], &g->members[to], g->serial);
    crypto_aead_xchacha20poly1305_ietf_encrypt((uint8_t *)frame.data + frame.len, NULL, payload.bytes,
                                               payload.len, &payload.channel, 1, NULL, nonce.bytes, secret);
    gossip_transmit(g, path[count - 1], priority, frame.data, frame.len + payload.len + TAG_SIZE);
    return true;
}

/* A failure is nobody's fault: the message may be for an earlier life of this server. */
static enum gossip_verdict decrypt(struct gossip *g, struct member *origin, uint8_t channel, uint64_t serial,
                                   const struct wire_reader *in, struct gossip_delivery *out)
{
    const uint8_t *secret = origin ? shared_key(g, origin) : NULL;
    if (!secret || serial <= origin->session->unicasts[channel])
        return GOSSIP_HANDLED;
    struct nonce nonce = nonce_of(origin, &g->members[SELF], serial);
    buf_reserve(&out->decrypted, wire_left(in));
    if (crypto_aead_xchacha20poly1305_ietf_decrypt((uint8_t *)out->decrypted.data, NULL, NULL, in->next,
                                                   wire_left(in), &channel, 1, nonce.bytes, secret))
        return GOSSIP_HANDLED;
    origin->session->unicasts[channel] = serial;
    if (channel != CHANNEL_CALL)
        return deliver(origin,
                       (struct gossip_payload){channel, out->decrypted.data, wire_left(in) - TAG_SIZE}, out);
    gossip_called(g, (uint32_t)(origin - g->members));
    return GOSSIP_HANDLED;
}

static bool has_loop(const uint8_t *path, size_t count)
{
    for (size_t i = 1; i < count; i++)
        for (size_t k = 0; k < i; k++)
            if (!memcmp(path + i * ID_SIZE, path + k * ID_SIZE, ID_SIZE))
                return true;
    return false;
}

enum gossip_verdict gossip_unicast_receive(struct gossip *g, uint32_t from, const uint8_t *bytes, size_t len,
                                           struct gossip_delivery *out)
{
    struct wire_reader in = wire_reader(bytes + 1, len - 1);
    size_t position = wire_get_u8(&in);
    uint8_t priority = wire_get_u8(&in);
    uint8_t channel = wire_get_u8(&in);
    size_t count = wire_get_u8(&in);
    const uint8_t *path = wire_get_raw(&in, count * ID_SIZE);
    uint64_t serial = wire_get_u64(&in);
    if (wire_left(&in) < TAG_SIZE || priority > GOSSIP_BULK || channel >= GOSSIP_CHANNELS || !position ||
        position >= count || (priority == GOSSIP_BULK && wire_left(&in) > GOSSIP_BULK_MAX + TAG_SIZE))
        return GOSSIP_INVALID;
    const uint8_t *here = path + position * ID_SIZE;
    if (wire_load_u64(here) != g->members[SELF].id || wire_load_u64(here - ID_SIZE) != g->members[from].id ||
        has_loop(path, count))
        return GOSSIP_INVALID;
    if (position == count - 1)
        return decrypt(g, origin_of(g, wire_load_u64(path)), channel, serial, &in, out);
    uint32_t next = gossip_find_id(g, wire_load_u64(here + ID_SIZE));
    if (next == NOBODY)
        return GOSSIP_HANDLED;
    mem_auto uint8_t *passed = mem_dup(bytes, len);
    passed[1]++;
    gossip_transmit(g, next, priority, passed, len);
    return GOSSIP_HANDLED;
}
