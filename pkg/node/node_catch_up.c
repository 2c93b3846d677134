/*
 * Waits until this node has caught up with its peers: has the chain itself, or its newest blocks. See
 * node_peers.h.
 */
#include "node/node_peers_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "ledger/catch_up.h"
#include "peer/meter.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#define FETCH_LOOK_US 200000
#define CATCH_UP_LOOK_US 10000
#define CATCH_UP_MAX_US 30000000
#define FETCH_TELL_US 2000000
#define SENDS_BYTES 4096 /* more than heartbeats in the time in which an answer is due */

/* ---- catching up ---- */

bool node_is_interrupted(void)
{
    sigset_t pending;
    return sigpending(&pending) == 0 && (sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM));
}

/* Whether the chain, as this node has it, knows this node. Until then nothing that it signs holds. */
static bool is_member(struct node_peers *p)
{
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->members_lock);
    node_peers_reload(p);
    bool member = node_peers_find(p, p->own_key) != NULL;
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    return member;
}

static void tell_catching_up(struct node_peers *p, const struct ledger_state *state)
{
    int64_t now_us = clock_mono_us();
    if (!state->behind || now_us - p->told_us < FETCH_TELL_US)
        return;
    p->told_us = now_us;
    log_info("node", "catching up: block %llu of %llu", (unsigned long long)state->head_height,
             (unsigned long long)state->behind);
}

/* What others no longer keep never comes: the members' thread ends the node then, by a signal. */
static int interrupted(struct node_peers *p, struct err *err)
{
    struct ledger_state state;
    ledger_state(p->ledger, &state);
    if (!state.needs_snapshot)
        return 0;
    return err_set(err, ERR_EXPIRED, "a snapshot has to replace the blocks after %llu",
                   (unsigned long long)state.head_height);
}

int node_peers_catch_up(struct node_peers *p, int64_t timeout_us, struct err *err)
{
    int64_t begin_us = clock_mono_us(), moved_us = begin_us;
    uint64_t height = 0;
    p->told_us = begin_us;
    for (;; usleep(CATCH_UP_LOOK_US)) {
        struct ledger_state state;
        ledger_state(p->ledger, &state);
        pthread_rwlock_rdlock(&p->target_lock);
        bool connected = p->connected_count > 0;
        pthread_rwlock_unlock(&p->target_lock);
        enum node_denial denial = node_peers_denial(p);
        if (denial == DENIAL_LASTS)
            return node_removed_err(err, p->options.data_dir);
        int64_t now_us = clock_mono_us();
        if (state.head_height != height)
            moved_us = now_us;
        height = state.head_height;
        if (node_is_interrupted())
            return interrupted(p, err);
        int64_t wait_us = ledger_catch_up_timeout_us(&state, connected, timeout_us);
        bool over = now_us - moved_us > wait_us || now_us - begin_us > CATCH_UP_MAX_US;
        bool refused = denial || (!connected && node_peers_clone_verdict(p) >= CLONE_DISPUTED);
        if (!node_peers_have_others(p) || (over && !state.needs_snapshot && !refused))
            return 0;
        if (connected && ledger_is_caught_up(&state) && now_us - begin_us > FETCH_LOOK_US && is_member(p))
            return 0;
        tell_catching_up(p, &state);
    }
}

bool node_peers_in_doubt(struct node_peers *p)
{
    if (node_peers_clone_verdict(p) != CLONE_NONE || node_peers_denial(p) != DENIAL_NONE)
        return true;
    pthread_rwlock_rdlock(&p->target_lock);
    pthread_mutex_lock(&p->members_lock);
    node_peers_reload(p);
    const struct registry_validator *self = node_peers_find(p, p->own_key);
    bool leaves = self ? self->phase >= REGISTRY_LEAVING : p->was_member;
    bool doubt = leaves && p->connected_count > 0 && !*p->options.record->rotation.token;
    pthread_mutex_unlock(&p->members_lock);
    pthread_rwlock_unlock(&p->target_lock);
    return doubt;
}

/* ---- fetching a chain ---- */

static void tell_progress(void *arg, const struct ledger_sync_progress *progress)
{
    struct node_peers *p = arg;
    int64_t now_us = clock_mono_us();
    if (progress->have != p->had)
        p->stalled_us = 0;
    p->had = progress->have;
    bool whole = progress->chunks && progress->have == progress->chunks;
    if (!progress->height ||
        (progress->height == p->told_height && !whole && now_us - p->told_us < FETCH_TELL_US))
        return;
    p->told_us = now_us;
    p->told_height = progress->height;
    log_info("sync", "%zu of %zu chunks of the snapshot at block %llu, from %zu node%s", progress->have,
             progress->chunks, (unsigned long long)progress->height, progress->peers,
             progress->peers == 1 ? "" : "s");
}

static void tell_waiting(struct node_peers *p)
{
    mem_auto struct peer_info *list = mem_alloc(REGISTRY_MAX * sizeof(*list));
    size_t count = peers_list(p->peers, list, REGISTRY_MAX);
    int64_t now_us = clock_mono_us();
    if (now_us - p->told_us < FETCH_TELL_US)
        return;
    p->told_us = now_us;
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        if (!list[i].connected)
            log_info("sync", "waiting for %s (%s): %s", list[i].name, list[i].address,
                     *list[i].last_error ? list[i].last_error : "connecting");
}

/* Who sends more than heartbeats is at it. A metered source is the only one, so only its sync frames count.
 */
static void note_senders(struct node_peers *p, struct ledger_sync *sync)
{
    mem_auto struct peer_info *list = mem_alloc(REGISTRY_MAX * sizeof(*list));
    size_t count = peers_list(p->peers, list, REGISTRY_MAX);
    pthread_rwlock_rdlock(&p->target_lock);
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        for (size_t k = 0; k < p->connected_count; k++) {
            struct connected *peer = &p->connected[k];
            if (memcmp(peer->key, list[i].key, TX_KEY_SIZE) != 0)
                continue;
            bool metered = peers_is_metered(p->peers, peer->key);
            uint64_t bytes_in = metered ? peers_sync_bytes(p->peers, peer->key) : list[i].bytes_in;
            if (bytes_in >= peer->bytes_in && bytes_in < peer->bytes_in + SENDS_BYTES)
                continue;
            peer->bytes_in = bytes_in;
            ledger_sync_peer_sends(sync, peer->key);
            if (metered)
                p->stalled_us = 0;
        }
    pthread_rwlock_unlock(&p->target_lock);
}

static bool is_metered(void *arg, const uint8_t key[TX_KEY_SIZE])
{
    const struct node_peers *p = arg;
    return peers_is_metered(p->peers, key);
}

static int set_sync(struct node_peers *p, struct ledger_sync *sync)
{
    pthread_rwlock_wrlock(&p->target_lock);
    p->sync = sync;
    for (size_t i = 0; sync && i < p->connected_count; i++)
        ledger_sync_peer_up(sync, p->connected[i].key);
    pthread_rwlock_unlock(&p->target_lock);
    return 0;
}

int node_peers_fetch(struct node_peers *p, const char *into, const struct ledger_sync_range *range,
                     int64_t patience_us, struct err *err)
{
    struct ledger_sync *sync;
    struct ledger_sync_options options = {.data_dir = into,
                                          .range = *range,
                                          .arg = p,
                                          .send = node_peers_send_sync,
                                          .progress = tell_progress,
                                          .is_metered = is_metered};
    memcpy(options.chain_id, p->options.record->chain_id, sizeof(options.chain_id));
    int64_t begin_us = clock_mono_us();
    p->told_us = begin_us;
    p->stalled_us = 0;
    int code = ledger_sync_start(&sync, &options, err);
    if (code)
        return code;
    set_sync(p, sync);
    while ((code = ledger_sync_wait(sync, FETCH_LOOK_US, err)) == ERR_TIMEOUT) {
        if (node_is_interrupted())
            code = err_set(err, ERR_UNAVAILABLE, "interrupted; what was fetched is kept for the next start");
        else if (node_peers_denial(p) == DENIAL_LASTS)
            code = node_removed_err(err, p->options.data_dir);
        p->stalled_us += FETCH_LOOK_US; /* the time of this node's own work is not the peers' delay */
        if (code != ERR_TIMEOUT || (patience_us && p->stalled_us > patience_us))
            break;
        note_senders(p, sync);
        tell_waiting(p);
    }
    set_sync(p, NULL);
    ledger_sync_stop(sync);
    if (!code)
        log_info("sync", "fetched the snapshot in %lld ms", (long long)(clock_mono_us() - begin_us) / 1000);
    return code;
}
