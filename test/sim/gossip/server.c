/* One server: the core and the overlay, joined as the ledger and the peer manager join them. */
#include "world.h"

#include <sys/param.h>

#define CHANNEL 1
#define USER "admin"

static struct gossip_time now(void)
{
    return (struct gossip_time){world.now_us, world.now_us};
}

/* A tick that comes too early does no harm, so only an earlier one replaces it. */
static void wake(struct server *s, enum event_type type, int64_t *scheduled_us, int64_t at_us)
{
    at_us = MAX(at_us, world.now_us + 50);
    if (at_us >= *scheduled_us)
        return;
    *scheduled_us = at_us;
    schedule(s, at_us, (struct event){.type = type});
}

/* ---- sending ---- */

static void send_on_link(void *arg, const uint8_t *key, enum gossip_priority priority, const void *bytes,
                         size_t len)
{
    struct server *s = arg;
    bool relays = s->receiving && *(const uint8_t *)bytes >= 0xf2; /* not a digest or records */
    (void)priority;
    s->relayed += relays;
    if (relays && s->conduct == ALTERS_RELAYED) {
        mem_auto uint8_t *altered = mem_dup(bytes, len);
        altered[draw((uint32_t)len)] ^= (uint8_t)(1 + draw(255));
        network_send(s, server_of(key), altered, len);
    } else if (!relays || s->conduct != DROPS_RELAYED) {
        network_send(s, server_of(key), bytes, len);
    }
}

static void send_bare(void *arg, const uint8_t *key, uint8_t channel, const void *bytes, size_t len)
{
    (void)channel;
    network_send(arg, server_of(key), bytes, len);
}

static void send_connected(struct server *s, const void *bytes, size_t len)
{
    for (uint32_t i = 0; i < s->connection_count; i++)
        network_send(s, s->connections[i]->end[s->connections[i]->end[0] == s], bytes, len);
}

/* Its direct peers get a vote for another block. */
static void equivocate(struct server *s, const struct consensus_send *send)
{
    struct message m;
    buf_auto struct buf bytes = BUF_INIT;
    require(!message_decode(&m, send->bytes, send->len, NULL), "a vote does not decode");
    m.votes->target[0] ^= 1;
    vote_sign(m.votes, s->secret_key);
    message_encode(&bytes, &m);
    message_free(&m);
    send_connected(s, bytes.data, bytes.len);
}

static void send_message(struct server *s, const struct consensus_send *send)
{
    struct gossip_payload payload = {CHANNEL, send->bytes, send->len};
    enum message_audience audience = message_audience(send->bytes, send->len);
    if (send->to) {
        if (!network_send(s, server_of(send->to), send->bytes, send->len))
            gossip_send(s->gossip, send->to, GOSSIP_NORMAL, payload);
    } else if (audience == MESSAGE_FOR_CONNECTED) {
        send_connected(s, send->bytes, send->len);
    } else {
        if (audience == MESSAGE_FOR_VOTERS && s->conduct == EQUIVOCATES)
            equivocate(s, send);
        gossip_broadcast(s->gossip, audience == MESSAGE_FOR_VOTERS ? GOSSIP_VOTERS : GOSSIP_ALL, payload,
                         now());
    }
}

/* ---- the core ---- */

static void ban(struct server *s, const struct server *peer, const char *reason)
{
    require(peer->conduct != HONEST, "%s blames the honest %s: %s", s->name, peer->name, reason);
    s->banned[peer->id] = true;
}

static void follow_members(struct server *s)
{
    size_t count;
    const struct registry_validator *all = shared_take_members(&count);
    if (!all)
        return;
    mem_auto struct gossip_member *members = mem_calloc(count, sizeof(*members));
    for (size_t i = 0; i < count; i++) {
        memcpy(members[i].key, all[i].key, TX_KEY_SIZE);
        members[i].votes = all[i].seat != SEAT_STANDBY;
    }
    const struct registry_validator *own = registry_find(all, count, s->key);
    s->votes = own && registry_votes(own);
    gossip_set_members(s->gossip, members, count, false);
}

static void follow_finality(struct server *s)
{
    uint64_t final = consensus_final_height(s->core);
    for (uint64_t height = s->store.final_height + 1; height <= final; height++) {
        const uint8_t *hash = s->store.chain[height].block->header.hash;
        if (world.finals.len < height * HASH_SIZE)
            buf_append(&world.finals, hash, HASH_SIZE);
        require(!memcmp(world.finals.data + (height - 1) * HASH_SIZE, hash, HASH_SIZE),
                "two conflicting blocks are final");
    }
    chain_store_finalize(&s->store, final);
}

static void step(struct server *s, struct consensus_event event)
{
    struct consensus_update update;
    struct err err;
    event.now_us = event.steady_us = world.now_us;
    require(!consensus_step(s->core, &event, &update, &err), "the core fails: %s", err.message);
    follow_members(s);
    follow_finality(s);
    for (size_t i = 0; i < update.send_count; i++)
        send_message(s, &update.sends[i]);
    for (size_t i = 0; i < update.blame_count; i++)
        ban(s, server_of(update.blames[i].peer), update.blames[i].reason);
    for (size_t i = 0; i < update.answer_count; i++) {
        struct write *write = update.answers[i].token;
        require(!update.answers[i].code, "a valid write is refused: %s", update.answers[i].message);
        if (write)
            write->answered_us = world.now_us;
    }
    if (update.persist) {
        s->writing = update.persist;
        world.standby_blocks += update.persist->block && !update.persist->received && !s->votes;
        schedule(s, world.now_us + 200 + draw(world.settings.starved ? 300 * MS : 2800),
                 (struct event){.type = WRITTEN});
    }
    wake(s, CORE_TICK, &s->core_wake_us, update.wake_us);
}

static void resubmit(struct server *s)
{
    for (size_t i = 0; i < s->store.orphan_count && !consensus_is_switching(s->core); i++) {
        const struct chain_store_orphan *orphan = &s->store.orphans[i];
        struct tx *tx;
        if (orphan->number <= s->resubmitted)
            continue;
        s->resubmitted = orphan->number;
        if (server_of(orphan->tx->node_key) == s &&
            !strcmp(orphan->tx->outputs[0].key.resource, "configmaps") &&
            !tx_decode(&tx, orphan->tx->encoded, orphan->tx->encoded_len, NULL))
            step(s, (struct consensus_event){.type = CONSENSUS_SUBMIT, .tx = tx});
    }
}

/* ---- the overlay ---- */

static void note_state(struct server *s, const struct server *peer, enum gossip_event_type type)
{
    static const enum consensus_event_type types[] = {[GOSSIP_DOWN] = CONSENSUS_PEER_DOWN,
                                                      [GOSSIP_DIRECT] = CONSENSUS_PEER_UP,
                                                      [GOSSIP_INDIRECT] = CONSENSUS_PEER_INDIRECT};
    bool live = type != GOSSIP_DOWN;
    s->sees[peer->id] = live;
    world.false_deaths += !live && is_counted(s) && is_counted(peer) && peer->side == s->side;
    step(s, (struct consensus_event){.type = types[type], .peer = peer->key});
}

/* After anything that has happened to a server. */
static void settle(struct server *s)
{
    for (struct gossip_event event; gossip_next_event(s->gossip, &event);) {
        if (event.type == GOSSIP_DIAL)
            network_dial(s, server_of(event.key));
        else if (event.type == GOSSIP_CLOSE)
            network_close(s, server_of(event.key));
        else if (event.type != GOSSIP_NEAR)
            note_state(s, server_of(event.key), event.type);
    }
    wake(s, GOSSIP_TICK, &s->gossip_wake_us, gossip_due_us(s->gossip));
}

static uint64_t instance_of(const struct server *s)
{
    return (uint64_t)s->life << 32 | s->id;
}

void server_link(struct server *s, const struct server *peer, bool up)
{
    if (up)
        gossip_link_up(s->gossip, peer->key, instance_of(peer), now());
    else
        gossip_link_down(s->gossip, peer->key, now());
    settle(s);
    int64_t round_trip_us = up ? 2 * s->connections[s->connection_count - 1]->delay_us : 0;
    if (round_trip_us >= 50 * MS)
        step(s, (struct consensus_event){
                    .type = CONSENSUS_DISTANCE, .peer = peer->key, .round_trip_us = round_trip_us});
}

static void deliver(struct server *s, const struct server *origin, const void *bytes, size_t len)
{
    struct message m;
    struct err err;
    if (s->banned[origin->id])
        return;
    if (message_decode(&m, bytes, len, &err)) {
        ban(s, origin, err.message);
    } else if (message_verify(&m, NULL, &err)) {
        ban(s, origin, err.message);
        message_free(&m);
    } else {
        step(s, (struct consensus_event){.type = CONSENSUS_MESSAGE, .peer = origin->key, .message = &m});
    }
}

void server_receive(struct server *s, struct server *from, const void *bytes, size_t len)
{
    if (gossip_is_frame(bytes, len)) {
        struct gossip_delivery delivery;
        s->receiving = true;
        enum gossip_verdict verdict = gossip_receive(s->gossip, from->key, bytes, len, now(), &delivery);
        s->receiving = false;
        world.forgeries += verdict == GOSSIP_INVALID;
        if (verdict == GOSSIP_INVALID)
            ban(s, from, "an invalid frame");
        else if (verdict == GOSSIP_DELIVER)
            deliver(s, server_of(delivery.origin), delivery.payload.bytes, delivery.payload.len);
        buf_free(&delivery.decrypted);
    } else {
        deliver(s, from, bytes, len);
    }
    if (s->banned[from->id])
        network_close(s, from);
    settle(s);
}

void server_event(const struct event *event)
{
    struct server *s = event->server;
    if (event->type == WRITTEN) {
        size_t before = s->store.count;
        chain_store_persist(&s->store, s->writing);
        world.reorgs += s->store.count < before;
        step(s, (struct consensus_event){.type = CONSENSUS_PERSISTED});
        resubmit(s);
    } else if (event->type == CORE_TICK && event->at_us == s->core_wake_us) {
        s->core_wake_us = INT64_MAX;
        step(s, (struct consensus_event){.type = CONSENSUS_TICK});
    } else if (event->type == GOSSIP_TICK && event->at_us == s->gossip_wake_us) {
        s->gossip_wake_us = INT64_MAX;
        gossip_tick(s->gossip, now());
    }
    settle(s);
}

/* ---- lifecycle ---- */

void server_start(struct server *s)
{
    struct err err;
    struct consensus_options core = chain_store_options(&s->store, s->secret_key, world.now_us);
    require(!consensus_new(&s->core, &core, &err), "%s cannot start: %s", s->name, err.message);
    s->life++;
    struct gossip_options options = {
        .instance = instance_of(s), .heartbeat_us = SECOND, .ops = {s, send_on_link, send_bare}};
    memcpy(options.chain_id, world.genesis->header.hash, HASH_SIZE);
    memcpy(options.secret_key, s->secret_key, sizeof(s->secret_key));
    hash_content(options.seed, &options.instance, sizeof(options.instance));
    s->gossip = gossip_new(&options, now());
    gossip_set_metered(s->gossip, s->id >= world.settings.servers - world.settings.metered);
    s->core_wake_us = s->gossip_wake_us = INT64_MAX;
    s->resubmitted = 0;
    memset(s->sees, 0, sizeof(s->sees));
    follow_members(s);
    wake(s, CORE_TICK, &s->core_wake_us, 0);
    settle(s);
    if (world.settings.public_servers && s->id) /* the server that it has joined through */
        network_dial(s, world.servers);
}

void server_crash(struct server *s, bool silently)
{
    consensus_free(s->core);
    gossip_free(s->gossip);
    s->core = NULL;
    s->gossip = NULL;
    network_crashed(s, silently);
}

/* ---- clients ---- */

struct write *server_write(struct server *s)
{
    struct err err;
    struct tx *tx = tx_new();
    mem_auto char *name = mem_printf("o%ju", (uintmax_t)world.event_order++);
    mem_auto char *content = mem_printf("{\"data\":\"%01013d\"}", 0);
    memcpy(tx->chain_id, world.genesis->header.hash, TX_ID_SIZE);
    tx->time_us = world.now_us;
    tx_set_user(tx, USER, (const char *[]){"system:masters"}, 1);
    tx_set_verb(tx, "create", "");
    tx_add_input(tx, &(struct tx_input){.kind = TX_INPUT_INDIRECT, .key = {"", "namespaces", "", "default"}});
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = {"", "configmaps", "default", name},
                                          .uid = name,
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)content,
                                          .content_len = strlen(content)});
    require(!tx_sign(tx, s->secret_key, &err), "%s", err.message);
    struct write write = {.next = world.writes, .server = s, .submitted_us = world.now_us};
    memcpy(write.tx_id, tx->id, TX_ID_SIZE);
    world.writes = arena_dup(&world.arena, &write, sizeof(write));
    step(s, (struct consensus_event){.type = CONSENSUS_SUBMIT, .tx = tx, .token = world.writes});
    return world.writes;
}

uint64_t height_of(const struct server *s, const struct write *write)
{
    uint32_t height = bytemap_get(&s->store.txs, write->tx_id, TX_ID_SIZE);
    return height == BYTEMAP_NONE ? UINT64_MAX : height;
}
