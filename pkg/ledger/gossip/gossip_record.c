/*
 * Link-state records. A record is sent only when it changes, so an idle overlay sends nothing. It does not
 * expire either: that of a dead member leads nowhere once the live ones have dropped it from theirs.
 *
 *   record    u64 id | u64 sequence | u64 instance | session key | u8 flags | address NUL |
 *             u16 count | count times (u64 id | u64 instance | u8 flags) | signature
 *   RECORDS   records, each after its length as a varint
 *   DIGEST    u8 asks | (u64 id | u64 sequence) of each record
 *
 * A server asks for a digest on the links that are older than its overlay, where it has ignored the first
 * one.
 */
#include "gossip/gossip_internal.h"

#include "base/mem.h"

#include <string.h>

#define RECORD_METERED 1
#define RECORD_MAX 8192
#define LINK_SIZE 17
#define ANSWERS_BURST 4      /* complete sets of records for one link; after these, one in each heartbeat */
#define SETTLED_HEARTBEATS 5 /* by then a restarted member has superseded the record of its former life */

const struct record_link *gossip_record_find(const struct record *record, uint32_t member)
{
    for (uint32_t i = 0; record && i < record->link_count; i++)
        if (record->links[i].member == member)
            return &record->links[i];
    return NULL;
}

void gossip_record_resolve(const struct gossip *g, struct record *record)
{
    for (uint32_t i = 0; i < record->link_count; i++)
        record->links[i].member = gossip_find_id(g, record->links[i].id);
}

/* NULL: it is malformed. Bytes between the links and the signature are left for later releases. */
static struct record *decode(const uint8_t *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    struct record head = {.len = len};
    wire_get_u64(&in);
    head.sequence = wire_get_u64(&in);
    head.instance = wire_get_u64(&in);
    const uint8_t *session_key = wire_get_raw(&in, GOSSIP_KEY_SIZE);
    head.metered = wire_get_u8(&in) & RECORD_METERED;
    const uint8_t *address = (const uint8_t *)wire_get_string(&in, GOSSIP_ADDRESS_MAX - 1);
    head.link_count = wire_get_u16(&in);
    if (head.link_count > GOSSIP_LINKS_MAX || wire_left(&in) < head.link_count * LINK_SIZE + SIGNATURE_SIZE)
        return NULL;
    struct record *record = mem_alloc(sizeof(head) + head.link_count * sizeof(struct record_link) + len);
    *record = head;
    record->bytes = memcpy(record->links + head.link_count, bytes, len);
    record->session_key = record->bytes + (session_key - bytes);
    record->address = (const char *)record->bytes + (address - bytes);
    for (uint32_t i = 0; i < head.link_count; i++) {
        record->links[i].id = wire_get_u64(&in);
        record->links[i].instance = wire_get_u64(&in);
        record->links[i].flags = wire_get_u8(&in);
    }
    return record;
}

static void enqueue(struct link *link, const struct record *record)
{
    if (!link->unsent.len)
        wire_put_u8(&link->unsent, FRAME_RECORDS);
    wire_put_bytes(&link->unsent, record->bytes, record->len);
}

static void flush(const struct gossip *g, struct link *link)
{
    if (link->unsent.len)
        gossip_transmit(g, link->member, GOSSIP_NORMAL, link->unsent.data, link->unsent.len);
    buf_free(&link->unsent);
}

void gossip_records_flush(struct gossip *g)
{
    for (uint32_t i = 0; i < g->link_count; i++)
        flush(g, &g->links[i]);
}

static void note_dropped(struct gossip *g, uint32_t by, const struct record *before,
                         const struct record *after)
{
    for (uint32_t i = 0; i < before->link_count; i++) {
        uint32_t member = before->links[i].member;
        if (member == NOBODY || gossip_record_find(after, member))
            continue;
        g->members[member].dropped_by = by;
        g->members[member].dropped_us = g->now.mono_us;
    }
}

/* Takes the record, and passes it on. from is NULL for this server's own. */
static void install(struct gossip *g, uint32_t member, struct record *record, const struct link *from)
{
    struct member *m = &g->members[member];
    gossip_record_resolve(g, record);
    if (m->record && m->record->instance == record->instance)
        note_dropped(g, member, m->record, record);
    else if (m->session && m->session->instance != record->instance)
        gossip_session_end(m);
    free(m->record);
    m->record = record;
    g->changed = true;
    for (struct link *link = g->links; link < g->links + g->link_count; link++)
        if (link != from && link->speaks)
            enqueue(link, record);
}

void gossip_record_publish(struct gossip *g)
{
    buf_auto struct buf out = BUF_INIT;
    uint16_t count = 0;
    for (uint32_t i = 0; i < g->link_count; i++)
        count += !g->links[i].close_us;
    g->sequence = MAX(g->sequence + 1, (uint64_t)g->now.wall_us);
    wire_put_u64(&out, g->members[SELF].id);
    wire_put_u64(&out, g->sequence);
    wire_put_u64(&out, g->options.instance);
    buf_append(&out, g->session_public, sizeof(g->session_public));
    wire_put_u8(&out, g->metered ? RECORD_METERED : 0);
    wire_put_string(&out, g->address);
    wire_put_u16(&out, count);
    for (const struct link *link = g->links; link < g->links + g->link_count; link++) {
        if (link->close_us)
            continue;
        wire_put_u64(&out, g->members[link->member].id);
        wire_put_u64(&out, link->instance);
        wire_put_u8(&out, link->flags);
    }
    gossip_sign(g, FRAME_RECORDS, &out);
    install(g, SELF, decode((const uint8_t *)out.data, out.len), NULL);
    g->record_stale = false;
    g->outbid_us = NEVER;
}

/* Two machines with one key supersede each other's records. The higher instance loses its links. */
static void drop_clone(struct gossip *g, uint32_t member, const struct record *record)
{
    const struct link *link = gossip_link(g, member);
    if (link && link->instance > record->instance &&
        g->now.mono_us - link->since_us > heartbeats(g, SETTLED_HEARTBEATS))
        gossip_emit(g, GOSSIP_CLOSE, member);
}

/* A liar may sign two records with one sequence number, and all have to keep the same one. */
static bool supersedes(const struct record *known, uint64_t sequence, const uint8_t *bytes, size_t len)
{
    if (sequence != known->sequence)
        return sequence > known->sequence;
    return len != known->len ? len > known->len : memcmp(bytes, known->bytes, len) > 0;
}

static bool receive_one(struct gossip *g, const struct link *from, const uint8_t *bytes, size_t len)
{
    struct wire_reader in = wire_reader(bytes, len);
    uint32_t member = gossip_find_id(g, wire_get_u64(&in));
    uint64_t sequence = wire_get_u64(&in);
    if (in.bad)
        return false;
    if (member == NOBODY || !g->members[member].registered) {
        g->missed_record = true;
        return true;
    }
    if (g->members[member].record && !supersedes(g->members[member].record, sequence, bytes, len))
        return true;
    struct record *record = decode(bytes, len);
    if (!record || !gossip_verify(g, FRAME_RECORDS, member, bytes, len)) {
        free(record);
        return false;
    }
    if (member == SELF) { /* of a former life, whose clock was ahead, or of a clone */
        g->sequence = MAX(g->sequence, sequence);
        g->outbid_us = MIN(g->outbid_us, g->now.mono_us + heartbeats(g, 0.5));
        free(record);
        return true;
    }
    drop_clone(g, member, record);
    install(g, member, record, from);
    return true;
}

bool gossip_records_receive(struct gossip *g, const struct link *from, struct wire_reader *in)
{
    while (wire_left(in)) {
        size_t len = 0;
        const uint8_t *bytes = wire_get_bytes(in, RECORD_MAX, &len);
        if (!bytes || !receive_one(g, from, bytes, len))
            return false;
    }
    return true;
}

/* ---- the exchange on a new link ---- */

void gossip_digest_send(const struct gossip *g, const struct link *link)
{
    buf_auto struct buf out = BUF_INIT;
    wire_put_u8(&out, FRAME_DIGEST);
    wire_put_u8(&out, !link->speaks && !g->ticked_us);
    for (const struct member *m = g->members; m < g->members + g->count; m++) {
        if (!m->record)
            continue;
        wire_put_u64(&out, m->id);
        wire_put_u64(&out, m->record->sequence);
    }
    gossip_transmit(g, link->member, GOSSIP_NORMAL, out.data, out.len);
}

/* theirs has a sequence number for each member; NULL: all records are sent. */
static void answer_digest(struct gossip *g, struct link *link, const uint64_t *theirs)
{
    link->answered_us = MAX(link->answered_us, g->now.mono_us);
    if (!gossip_is_due(g, link->answered_us - heartbeats(g, ANSWERS_BURST))) {
        link->answer_owed = true;
        return;
    }
    link->answer_owed = false;
    for (uint32_t i = 0; i < g->count; i++) {
        if (!g->members[i].record || (theirs && g->members[i].record->sequence <= theirs[i]))
            continue;
        enqueue(link, g->members[i].record);
        link->answered_us += heartbeats(g, 1) / g->count;
    }
    flush(g, link);
}

void gossip_digests_tick(struct gossip *g)
{
    for (uint32_t i = 0; i < g->link_count; i++)
        if (g->links[i].answer_owed)
            answer_digest(g, &g->links[i], NULL);
}

bool gossip_digest_receive(struct gossip *g, struct link *from, struct wire_reader *in)
{
    mem_auto uint64_t *theirs = mem_calloc(g->count, sizeof(*theirs));
    bool asks = wire_get_u8(in) && !from->speaks;
    while (wire_left(in)) {
        uint32_t member = gossip_find_id(g, wire_get_u64(in));
        uint64_t sequence = wire_get_u64(in);
        if (member != NOBODY)
            theirs[member] = sequence;
    }
    if (!wire_done(in))
        return false;
    answer_digest(g, from, theirs);
    from->speaks = true;
    if (asks)
        gossip_digest_send(g, from);
    return true;
}
