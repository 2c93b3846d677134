/* See node_peers.h. */
#include "node/node_peers_internal.h"

#include "base/clock.h"
#include "base/disk_probe.h"
#include "base/log.h"
#include "base/mem.h"
#include "ledger/shortcut.h"
#include "base/thread.h"
#include "consensus/message.h"
#include "ledger/indirect.h"
#include "node/node_clock.h"
#include "peer/meter.h"
#include "peer/overlay.h"
#include "peer/pause.h"
#include "pki/pki_clock.h"
#include "validator/upgrade.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define OUT_OF_SERVICE "it is out of service, and has to wait for the servers that ran last"
#define STILL_JOINING "this node is still joining and knows only some of the others"
#define HINTS_MAX 8
#define LONELY_LOOK_US 1000000
#define REOPEN_US INT64_C(30000000)
#define REPLACE_US INT64_C(600000000) /* the peers may be damaged too */

int node_removed_err(struct err *err, const char *data_dir)
{
    return err_set(err, ERR_GONE,
                   NODE_REMOVED_TEXT
                   ". Its pods and its ingress are stopped. To make it a member again, move %s away and "
                   "start it with --join and a new token. The data of its volumes, and anything else that "
                   "only this node had, stays in that directory",
                   data_dir);
}

int node_peers_cloned_err(struct node_peers *p, struct err *err)
{
    pthread_mutex_lock(&p->wake_lock);
    err_set(err, ERR_GONE,
            "another machine, at %s, has the identity of node %s: one is a clone of the other's data "
            "directory. The cluster "
            "keeps that one, so this one runs no pods. To use both, move %s away and start it with --join, a "
            "new token and another "
            "--node-name. To use this one instead, stop the other first. The data of its volumes stays in "
            "that directory",
            p->clones.other, p->options.record->name, p->options.data_dir);
    pthread_mutex_unlock(&p->wake_lock);
    return ERR_GONE;
}

/* ---- who belongs to the cluster ---- */

void node_peers_wake(struct node_peers *p, bool changed)
{
    pthread_mutex_lock(&p->wake_lock);
    p->changed |= changed;
    p->look = true;
    pthread_cond_signal(&p->wake);
    pthread_mutex_unlock(&p->wake_lock);
}

static void note_chain_time(const struct node_peers *p, int64_t head_us, int64_t final_us)
{
    int64_t ahead_us = ledger_ahead_us(p->clocked);
    pki_clock_note(head_us);
    node_clock_note_chain(p->options.clock, head_us - ahead_us, final_us ? final_us - ahead_us : 0);
}

/* On the ledger's thread. */
static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    struct node_peers *p = arg;
    (void)height;
    note_chain_time(p, block_time_of_rv(head_rv), 0);
    for (size_t i = 0; i < count; i++) {
        const struct resource_key *key = &changes[i].object.key;
        node_metered_note(p, &changes[i].object);
        if (registry_is_key(key) || upgrade_is_key(key)) {
            node_peers_wake(p, true);
            return;
        }
    }
}

static void on_event(void *arg, enum ledger_event event)
{
    if (event == LEDGER_EVENT_NEEDS_SNAPSHOT || event == LEDGER_EVENT_STORE_FAILED)
        node_peers_wake(arg, false);
}

void node_peers_end_damaged(struct node_peers *p)
{
    pthread_mutex_lock(&p->wake_lock);
    p->damaged = true;
    pthread_mutex_unlock(&p->wake_lock);
    node_peers_wake(p, false);
}

static bool is_damaged(struct node_peers *p)
{
    pthread_mutex_lock(&p->wake_lock);
    bool damaged = p->damaged;
    pthread_mutex_unlock(&p->wake_lock);
    return damaged;
}

static bool take_changed(struct node_peers *p)
{
    pthread_mutex_lock(&p->wake_lock);
    bool changed = p->changed;
    p->changed = false;
    pthread_mutex_unlock(&p->wake_lock);
    return changed;
}

const struct registry_validator *node_peers_find(const struct node_peers *p, const uint8_t *key)
{
    for (size_t i = 0; i < p->member_count; i++)
        if (memcmp(p->members[i].key, key, TX_KEY_SIZE) == 0)
            return &p->members[i];
    return NULL;
}

void node_peers_reload(struct node_peers *p)
{
    struct registry_validator *list = NULL;
    const struct state_store_ops *ops = ledger_store_ops(p->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(p->ledger));
    size_t count = registry_load(&list, ops, snapshot);
    p->level = upgrade_level(ops, snapshot, NULL);
    ops->snapshot_end(snapshot);
    /* A snapshot may be older than this node's own admission: then the record knows more. */
    if (!count && p->options.record->joined) {
        free(list);
        return;
    }
    node_peers_date_removals(p, list, count);
    free(p->members);
    p->members = list;
    p->member_count = count;
}

static bool on_allowed(void *arg, const uint8_t key[PEER_KEY_SIZE], const char **reason)
{
    struct node_peers *p = arg;
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->members_lock);
    bool has_chain = p->ledger != NULL;
    if (!node_peers_find(p, key) && has_chain) /* it may have been admitted a moment ago */
        node_peers_reload(p);
    const struct registry_validator *member = node_peers_find(p, key);
    mem_auto char *name = member ? mem_strdup(member->name) : NULL;
    pthread_mutex_unlock(&p->members_lock);
    if (!name)
        node_peers_word_denial(p);
    pthread_rwlock_unlock(&p->target_lock);
    if (name && !node_peers_avoids(p, name))
        return true;
    *reason = name ? OUT_OF_SERVICE : has_chain ? p->reason : STILL_JOINING;
    return false;
}

/* ---- the peer manager's callbacks ---- */

static void forget_said(struct connected *peer)
{
    buf_free(&peer->status);
    buf_free(&peer->have);
}

/* Peers say where they are when they connect, and then only what is new: what they say while the chain is
 * being fetched is kept for the ledger. */
static void keep_said(struct node_peers *p, const uint8_t *key, const uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < p->connected_count; i++) {
        struct connected *peer = &p->connected[i];
        if (!len || memcmp(peer->key, key, TX_KEY_SIZE) != 0)
            continue;
        struct buf *kept = *bytes == MESSAGE_STATUS ? &peer->status
                           : *bytes == MESSAGE_HAVE ? &peer->have
                                                    : NULL;
        if (!kept)
            continue;
        buf_clear(kept);
        buf_append(kept, bytes, len);
    }
}

static void set_indirect(struct node_peers *p, const uint8_t *key, bool indirect)
{
    struct buf *keys = &p->indirect;
    for (size_t at = 0; at < keys->len; at += TX_KEY_SIZE)
        if (!memcmp(keys->data + at, key, TX_KEY_SIZE)) {
            keys->len -= TX_KEY_SIZE;
            memmove(keys->data + at, keys->data + keys->len, TX_KEY_SIZE);
        }
    if (indirect)
        buf_append(keys, key, TX_KEY_SIZE);
}

static void on_up(void *arg, const uint8_t key[PEER_KEY_SIZE])
{
    struct node_peers *p = arg;
    pthread_rwlock_wrlock(&p->target_lock);
    set_indirect(p, key, false);
    if (p->connected_count < REGISTRY_MAX)
        memcpy(p->connected[p->connected_count++].key, key, TX_KEY_SIZE);
    pthread_rwlock_unlock(&p->target_lock);
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        ledger_peer_up(p->ledger, key);
    node_metered_peer_up(p, key);
    if (p->sync)
        ledger_sync_peer_up(p->sync, key);
    pthread_rwlock_unlock(&p->target_lock);
    node_peers_wake(p, false);
}

static void disconnected(struct node_peers *p, const uint8_t *key, bool indirect)
{
    node_clock_peer_down(p->options.clock, key);
    pthread_rwlock_wrlock(&p->target_lock);
    set_indirect(p, key, indirect);
    for (size_t i = 0; i < p->connected_count; i++)
        if (memcmp(p->connected[i].key, key, TX_KEY_SIZE) == 0) {
            forget_said(&p->connected[i]);
            p->connected[i] = p->connected[--p->connected_count];
            p->connected[p->connected_count] = (struct connected){.status = BUF_INIT};
            break;
        }
    pthread_rwlock_unlock(&p->target_lock);
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        (indirect ? ledger_peer_indirect : ledger_peer_down)(p->ledger, key);
    if (p->sync)
        ledger_sync_peer_down(p->sync, key);
    pthread_rwlock_unlock(&p->target_lock);
    node_peers_wake(p, false);
}

static void on_down(void *arg, const uint8_t key[PEER_KEY_SIZE])
{
    disconnected(arg, key, false);
}

static void on_indirect(void *arg, const uint8_t key[PEER_KEY_SIZE])
{
    disconnected(arg, key, true);
}

static void on_frame(void *arg, const uint8_t key[PEER_KEY_SIZE], enum peer_channel channel,
                     const void *bytes, size_t len)
{
    struct node_peers *p = arg;
    if (gossip_is_frame(bytes, len)) /* the block that enables the overlay has not arrived yet */
        return;
    if (channel == PEER_CHANNEL_SYNC && len && *(const uint8_t *)bytes == NODE_CLOCK_FRAME) {
        node_clock_receive(p->options.clock, key, bytes, len);
        return;
    }
    pthread_rwlock_rdlock(&p->target_lock);
    if (channel == PEER_CHANNEL_CONSENSUS && p->ledger)
        ledger_peer_message(p->ledger, key, bytes, len);
    else if (channel == PEER_CHANNEL_CONSENSUS)
        keep_said(p, key, bytes, len);
    else if (channel == PEER_CHANNEL_SYNC && p->ledger)
        ledger_peer_sync(p->ledger, key, bytes, len);
    else if (channel == PEER_CHANNEL_SYNC && p->sync)
        ledger_sync_frame(p->sync, key, bytes, len);
    pthread_rwlock_unlock(&p->target_lock);
}

static void on_distance(void *arg, const uint8_t key[PEER_KEY_SIZE], int64_t round_trip_us)
{
    struct node_peers *p = arg;
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        ledger_peer_distance(p->ledger, key, round_trip_us);
    pthread_rwlock_unlock(&p->target_lock);
}

static void on_clock(void *arg, const uint8_t key[PEER_KEY_SIZE], int64_t offset_us, int64_t round_trip_us)
{
    const struct node_peers *p = arg;
    node_clock_sample(p->options.clock, key, offset_us, round_trip_us);
}

/* ---- what the ledger sends ---- */

static void send_message(void *arg, const uint8_t *key, const void *bytes, size_t len)
{
    struct node_peers *p = arg;
    enum message_audience audience = key ? MESSAGE_FOR_ALL : message_audience(bytes, len);
    /* Votes are said again while they matter, so they leave a full link to the blocks. */
    if (audience == MESSAGE_FOR_VOTERS && p->gossips)
        peers_send_voters(p->peers, PEER_CHANNEL_CONSENSUS, bytes, len);
    else if (audience == MESSAGE_FOR_CONNECTED)
        peers_send_connected(p->peers, PEER_CHANNEL_CONSENSUS, bytes, len);
    else if (len && *(const uint8_t *)bytes == MESSAGE_VOTES)
        peers_send_brief(p->peers, key, PEER_CHANNEL_CONSENSUS, bytes, len);
    else
        peers_send(p->peers, key, PEER_CHANNEL_CONSENSUS, bytes, len);
}

void node_peers_send_sync(void *arg, const uint8_t *key, const void *bytes, size_t len)
{
    struct node_peers *p = arg;
    peers_send(p->peers, key, PEER_CHANNEL_SYNC, bytes, len);
}

static void blame(void *arg, const uint8_t *key, bool proof, const char *reason)
{
    struct node_peers *p = arg;
    peers_blame(p->peers, key, proof, reason);
    if (proof)
        p->options.suspicious(p->options.arg);
}

static bool says_program(void *arg, const uint8_t *key)
{
    struct node_peers *p = arg;
    return peers_say_program(p->peers, key);
}

static int64_t resumed_us(void *arg)
{
    struct node_peers *p = arg;
    return peers_resumed_us(p->peers);
}

void node_peers_attach(struct node_peers *p, struct ledger *ledger)
{
    const struct ledger_peer_ops ops = {.arg = p,
                                        .send = send_message,
                                        .blame = blame,
                                        .says_program = says_program,
                                        .send_sync = node_peers_send_sync,
                                        .resumed_us = resumed_us};
    struct ledger_state state;
    ledger_state(ledger, &state);
    p->clocked = ledger;
    note_chain_time(p, state.head_time_us, state.final_time_us);
    pthread_rwlock_wrlock(&p->target_lock);
    p->ledger = ledger;
    ledger_attach_peers(ledger, &ops);
    for (size_t i = 0; i < p->connected_count; i++) {
        struct connected *peer = &p->connected[i];
        ledger_peer_up(ledger, peer->key);
        node_metered_peer_up(p, peer->key);
        if (peer->status.len)
            ledger_peer_message(ledger, peer->key, peer->status.data, peer->status.len);
        if (peer->have.len)
            ledger_peer_message(ledger, peer->key, peer->have.data, peer->have.len);
        forget_said(peer);
    }
    for (size_t at = 0; at < p->indirect.len; at += TX_KEY_SIZE)
        ledger_peer_indirect(ledger, (const uint8_t *)p->indirect.data + at);
    pthread_rwlock_unlock(&p->target_lock);
    ledger_subscribe(ledger, on_block, p);
    ledger_subscribe_events(ledger, on_event, p);
    node_peers_wake(p, true);
}

void node_peers_detach(struct node_peers *p)
{
    pthread_rwlock_wrlock(&p->target_lock);
    if (p->ledger)
        ledger_attach_peers(p->ledger, NULL);
    p->ledger = NULL;
    pthread_rwlock_unlock(&p->target_lock);
}

/* ---- the thread ---- */

static void learn(struct node_peers *p, const struct registry_validator *v)
{
    const char *addresses[REGISTRY_ADDRESSES_MAX];
    for (size_t i = 0; i < v->address_count; i++)
        addresses[i] = v->addresses[i];
    if (memcmp(v->key, p->own_key, TX_KEY_SIZE) != 0)
        peers_learn(p->peers, v->key, v->name, addresses, v->address_count);
}

/* The list of the record lacks this node itself. */
static bool uses_overlay(const struct node_peers *p, const struct registry_validator *list, size_t count)
{
    size_t others = 0;
    for (size_t i = 0; i < count; i++)
        others += memcmp(list[i].key, p->own_key, TX_KEY_SIZE) != 0;
    return others >= GOSSIP_MESH_MAX && registry_has_standby(list, count);
}

static void learn_all(struct node_peers *p, const struct registry_validator *list, size_t count)
{
    mem_auto struct gossip_member *members = mem_calloc(count + 1, sizeof(*members));
    for (size_t i = 0; i < count; i++) {
        memcpy(members[i].key, list[i].key, TX_KEY_SIZE);
        members[i].votes = list[i].seat != SEAT_STANDBY;
    }
    p->gossips = uses_overlay(p, list, count);
    peers_set_overlay(p->peers, members, count, p->gossips);
    for (size_t i = 0; i < count; i++)
        learn(p, &list[i]);
}

static void save_record(struct node_peers *p)
{
    struct err err = {0};
    if (node_record_save(p->options.record, p->options.data_dir, &err))
        log_warn("node", "%s", err.message);
}

/* Returns whether this node has ceased to be a member. */
static bool apply_members(struct node_peers *p)
{
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->members_lock);
    if (p->ledger)
        node_peers_reload(p);
    bool member = node_peers_find(p, p->own_key) != NULL;
    bool gone = p->was_member && !member && p->member_count > 0;
    p->was_member |= member;
    node_record_set_peers(p->options.record, p->members, p->member_count, p->own_key);
    if (p->ledger)
        p->options.record->ahead_us = ledger_ahead_us(p->ledger);
    save_record(p);
    size_t count = p->member_count;
    struct registry_validator *list = mem_calloc(count + 1, sizeof(*list));
    if (count)
        memcpy(list, p->members, count * sizeof(*list));
    uint32_t level = p->level;
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    learn_all(p, list, count);
    peers_require_program(p->peers, level > 0);
    p->outgrown = level > PROGRAM_LEVEL;
    peers_recheck(p->peers);
    free(list);
    return gone;
}

bool node_peers_have_others(struct node_peers *p)
{
    size_t others = 0;
    pthread_mutex_lock(&p->members_lock);
    for (size_t i = 0; i < p->member_count; i++)
        others += memcmp(p->members[i].key, p->own_key, TX_KEY_SIZE) != 0;
    pthread_mutex_unlock(&p->members_lock);
    return others > 0;
}

static bool needs_snapshot(struct node_peers *p)
{
    struct ledger_state state = {.head_height = 0};
    pthread_rwlock_rdlock(&p->target_lock);
    if (p->ledger)
        ledger_state(p->ledger, &state);
    pthread_rwlock_unlock(&p->target_lock);
    return state.needs_snapshot;
}

static void end_node(struct node_peers *p, enum node_end why)
{
    struct err err = {0};
    struct node_record *record = p->options.record;
    if (why == NODE_END_REMOVED && *record->rotation.token)
        why = NODE_END_ROTATES;
    pthread_mutex_lock(&p->members_lock);
    record->removed = why == NODE_END_REMOVED || why == NODE_END_CLONED;
    record->rotation.left = why == NODE_END_ROTATES;
    record->outdated = why == NODE_END_NEEDS_SNAPSHOT && !shortcut_is_planned(p->options.data_dir);
    record->damaged |= why == NODE_END_DAMAGED;
    save_record(p);
    pthread_mutex_unlock(&p->members_lock);
    if (why == NODE_END_REMOVED) {
        node_removed_err(&err, p->options.data_dir);
        log_error("node", "%s", err.message);
    } else if (why == NODE_END_CLONED) {
        node_peers_cloned_err(p, &err);
        log_error("node", "%s", err.message);
    } else if (why == NODE_END_ACCEPTED) {
        log_info("node", "a peer accepts this node as a member: restarting with pods");
    } else if (why == NODE_END_DISK_BACK) {
        log_info("node", "the disk takes writes again: restarting");
    } else if (why == NODE_END_ROTATES) {
        log_info("node", "the old key was removed from the cluster: joining again with a new one");
    }
    p->options.ended(p->options.arg, why);
}

/* Sleeps until there is something to look at. While others are known and none is there, it looks around. */
static bool wait_for_work(struct node_peers *p, bool lonely)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += LONELY_LOOK_US / 1000000;
    pthread_mutex_lock(&p->wake_lock);
    int rc = 0;
    while (!p->look && !p->stopping && rc != ETIMEDOUT)
        rc = lonely ? pthread_cond_timedwait(&p->wake, &p->wake_lock, &until)
                    : pthread_cond_wait(&p->wake, &p->wake_lock);
    p->look = false;
    bool go_on = !p->stopping;
    pthread_mutex_unlock(&p->wake_lock);
    return go_on;
}

/* Whether a restart would open a store again that has failed, or replace one that could not be repaired. A
 * peer's state replaces this one only when nothing would be lost with it. */
static bool has_remedy(struct node_peers *p, bool connected, enum node_end *why)
{
    struct ledger_state state = {.head_height = 0};
    pthread_rwlock_rdlock(&p->target_lock);
    bool failed = p->ledger && blockstore_has_failed(ledger_store(p->ledger));
    bool replaceable = p->ledger && connected && p->options.record->damaged;
    if (replaceable)
        ledger_state(p->ledger, &state);
    pthread_rwlock_unlock(&p->target_lock);
    int64_t now_us = clock_mono_us();
    int64_t next_us = now_us + (failed ? REOPEN_US : REPLACE_US);
    p->retry_us = failed || replaceable ? p->retry_us ?: next_us : 0;
    if (!p->retry_us || now_us < p->retry_us)
        return false;
    p->retry_us = next_us;
    *why = failed ? NODE_END_DISK_BACK : NODE_END_DAMAGED;
    return failed ? !disk_probe(p->options.data_dir, DISK_PROBE_WRITE)
                  : state.final_height == state.head_height || state.outrun;
}

/* False: the node goes on. */
static bool find_end(struct node_peers *p, bool gone, bool connected, enum node_end *why)
{
    enum clone_verdict clone = node_peers_clone_verdict(p);
    if (gone)
        *why = NODE_END_REMOVED;
    else if (clone == CLONE_YIELDS)
        *why = NODE_END_CLONED;
    else if (is_damaged(p))
        *why = NODE_END_DAMAGED;
    else if (p->outgrown)
        *why = NODE_END_OUTGROWN;
    else if (needs_snapshot(p))
        *why = NODE_END_NEEDS_SNAPSHOT;
    else if (p->options.record->removed && connected && clone == CLONE_NONE)
        *why = NODE_END_ACCEPTED;
    else
        return has_remedy(p, connected, why);
    return true;
}

static void *thread_main(void *arg)
{
    struct node_peers *p = arg;
    bool lonely = false, ended = false;
    while (wait_for_work(p, (lonely || p->retry_us || p->options.record->removed) && !ended)) {
        bool changed = take_changed(p);
        bool gone = changed && apply_members(p);
        if (changed || p->marks_changed)
            node_metered_apply(p);
        pthread_rwlock_rdlock(&p->target_lock);
        bool attached = p->ledger != NULL;
        bool connected = p->connected_count > 0;
        lonely = attached && !connected;
        pthread_rwlock_unlock(&p->target_lock);
        gone |= lonely && node_peers_denial(p) == DENIAL_LASTS;
        lonely &= node_peers_have_others(p);
        node_peers_follow_objections(p);
        enum node_end why;
        if (ended || !find_end(p, gone, attached && connected, &why))
            continue;
        ended = true;
        end_node(p, why);
    }
    return NULL;
}

/* ---- a new key ---- */

/* Appends one more, or several with commas, unless that would be too much for the record. */
static void add_server(struct buf *out, const char *text)
{
    if (out->len + strlen(text) + 2 <= NODE_SERVERS_MAX)
        buf_printf(out, "%s%s", out->len ? "," : "", text);
}

/* "https://HOST:PORT" for each address of another node, at a port that nodes have for their API. */
static void collect_servers(struct node_peers *p, struct buf *out, int api_port)
{
    for (size_t i = 0; i < p->member_count; i++) {
        const struct registry_validator *v = &p->members[i];
        if (memcmp(v->key, p->own_key, TX_KEY_SIZE) == 0)
            continue;
        for (size_t k = 0; k < v->address_count; k++) {
            const char *colon = strrchr(v->addresses[k], ':');
            if (!colon)
                continue;
            mem_auto char *server =
                mem_printf("https://%.*s:%d", (int)(colon - v->addresses[k]), v->addresses[k], api_port);
            add_server(out, server);
        }
    }
}

char *node_peers_servers(struct node_peers *p, int own_api_port)
{
    buf_auto struct buf servers = BUF_INIT;
    pthread_mutex_lock(&p->wake_lock);
    int port = p->clones.api_port;
    pthread_mutex_unlock(&p->wake_lock);
    pthread_mutex_lock(&p->members_lock);
    collect_servers(p, &servers, port);
    if (port != own_api_port)
        collect_servers(p, &servers, own_api_port);
    if (*p->options.record->servers)
        add_server(&servers, p->options.record->servers);
    pthread_mutex_unlock(&p->members_lock);
    return mem_strdup(buf_str(&servers));
}

int node_peers_rotate(struct node_peers *p, const struct join_token *token, const int *api_ports,
                      size_t port_count, struct err *err)
{
    buf_auto struct buf servers = BUF_INIT;
    struct node_record *record = p->options.record;
    pthread_rwlock_rdlock(&p->target_lock);
    size_t connected = p->connected_count;
    pthread_rwlock_unlock(&p->target_lock);
    if (!connected)
        return err_set(err, ERR_CONFLICT,
                       "no other node is connected, so none could admit this node again with its new key");
    pthread_mutex_lock(&p->members_lock);
    for (size_t i = 0; i < port_count; i++)
        collect_servers(p, &servers, api_ports[i]);
    if (*record->servers)
        add_server(&servers, record->servers);
    record->rotation = (struct node_rotation){.left = false};
    join_token_format(record->rotation.token, token);
    snprintf(record->rotation.servers, sizeof(record->rotation.servers), "%s", buf_str(&servers));
    int code = node_record_save(record, p->options.data_dir, err);
    pthread_mutex_unlock(&p->members_lock);
    return code;
}

/* ---- start and stop ---- */

static size_t collect_seeds(const struct node_record *record, const char **out, size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i < record->peer_count; i++)
        for (size_t k = 0; k < record->peers[i].address_count && n < max; k++)
            out[n++] = record->peers[i].addresses[k];
    out[n] = NULL;
    return n;
}

/* Before there is a chain, the record tells whom to trust. */
static void members_from_record(struct node_peers *p)
{
    const struct node_record *record = p->options.record;
    p->members = mem_calloc(record->peer_count + 1, sizeof(*p->members));
    p->member_count = record->peer_count;
    if (record->peer_count)
        memcpy(p->members, record->peers, record->peer_count * sizeof(*p->members));
}

static int start_peers(struct node_peers *p, struct err *err)
{
    const char *seeds[REGISTRY_MAX * 2 + 1];
    const struct node_peers_options *o = &p->options;
    struct pki_peer_files files = pki_peer_files(o->pki);
    collect_seeds(o->record, seeds, uses_overlay(p, p->members, p->member_count) ? 0 : REGISTRY_MAX * 2);
    char *hints[HINTS_MAX + 1] = {NULL};
    size_t hint_count = node_record_hints(hints, HINTS_MAX, o->record);
    struct peers_options options = {
        .bind_address = o->bind_address,
        .port = o->port,
        .ca_file = files.ca,
        .cert_file = files.cert,
        .key_file = files.key,
        .name = o->record->name,
        .advertise = o->advertise,
        .seeds = seeds,
        .hints = (const char *const *)hints,
        .searches = o->searches,
        .node_address = o->node_address,
        .api_address = o->api_address,
        .alone = !o->record->peer_count,
        .callbacks = {.arg = p,
                      .allowed = on_allowed,
                      .up = on_up,
                      .down = on_down,
                      .indirect = on_indirect,
                      .frame = on_frame,
                      .denied = node_peers_on_denied,
                      .other_chain = node_peers_on_other_chain,
                      .metered = node_metered_on_change,
                      .distance = on_distance,
                      .clock = on_clock},
    };
    memcpy(options.chain_id, o->record->chain_id, sizeof(options.chain_id));
    memcpy(options.secret_key, o->secret_key, sizeof(options.secret_key));
    int code = peers_start(&p->peers, &options, err);
    explicit_bzero(options.secret_key, sizeof(options.secret_key));
    for (size_t i = 0; i < hint_count; i++)
        free(hints[i]);
    if (!code)
        learn_all(p, p->members, p->member_count);
    return code;
}

int node_peers_start(struct node_peers **out, const struct node_peers_options *options, struct err *err)
{
    pthread_condattr_t monotonic;
    struct node_peers *p = mem_zalloc(sizeof(*p));
    p->options = *options;
    memcpy(p->own_key, options->secret_key + 64 - TX_KEY_SIZE, TX_KEY_SIZE);
    pthread_rwlock_init(&p->target_lock, NULL);
    pthread_mutex_init(&p->members_lock, NULL);
    pthread_mutex_init(&p->wake_lock, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&p->wake, &monotonic);
    pthread_condattr_destroy(&monotonic);
    members_from_record(p);
    node_peers_load_avoided(p);
    int code = start_peers(p, err);
    if (!code) {
        node_clock_attach(options->clock, node_peers_send_sync, p);
        peers_compress_by(p->peers, node_metered_segment_end);
        node_metered_apply(p);
        code = thread_start(&p->thread, THREAD("node-members"), thread_main, p, err);
    }
    p->thread_runs = !code;
    if (code) {
        node_peers_stop(p);
        return code;
    }
    *out = p;
    return 0;
}

void node_peers_stop(struct node_peers *p)
{
    if (!p)
        return;
    if (p->thread_runs) {
        pthread_mutex_lock(&p->wake_lock);
        p->stopping = true;
        pthread_cond_signal(&p->wake);
        pthread_mutex_unlock(&p->wake_lock);
        pthread_join(p->thread, NULL);
    }
    node_peers_detach(p);
    node_clock_detach(p->options.clock);
    peers_stop(p->peers);
    buf_free(&p->indirect);
    json_decref(p->avoided);
    free(p->members);
    for (size_t i = 0; i < p->connected_count; i++)
        forget_said(&p->connected[i]);
    pthread_rwlock_destroy(&p->target_lock);
    pthread_mutex_destroy(&p->members_lock);
    pthread_mutex_destroy(&p->wake_lock);
    pthread_cond_destroy(&p->wake);
    free(p);
}

struct peers *node_peers_handle(struct node_peers *p)
{
    return p->peers;
}
