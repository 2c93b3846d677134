/* See merging.h. Announcements are MERGING frames (sync.h), which earlier releases drop. */
#include "ledger/merging.h"

#include "base/clock.h"
#include "base/mem.h"
#include "chain/wire.h"
#include "ledger/ledger_internal.h"
#include "ledger/sync_frame.h"

#include <sodium.h>
#include <string.h>
#include <sys/param.h>

#define REPEAT_US (1000 * 1000)
#define BUSY_AFTER_US (1000 * 1000)  /* most switches are over before it pays to move work to other nodes */
#define RELAYED_US (5 * 1000 * 1000) /* the longest pause between two dials */
#define REPLAYED_AGE_US \
    (3 * 1000 * 1000) /* a transaction that is older than its block by so much was an orphan */
#define FLAG_EVERYTHING 1
#define FLAG_BUSY 2 /* the sender's components wait for a switch, so others take their work */

#define HEAD_SIZE 9 /* of a frame's body: flags and height */

struct announcement {
    uint8_t flags;
    uint64_t *scopes; /* ascending */
    size_t count;
    int64_t until_us; /* monotonic */
};

/* A frame may overtake the block that has what it no longer names. */
struct peer {
    uint8_t node[TX_KEY_SIZE];
    struct announcement latest, before;
    uint64_t height;             /* of its head: before holds while this node's is lower */
    struct announcement relayed; /* what its replayed transactions have touched while it was not connected */
};

struct ledger_merging {
    pthread_mutex_t lock;
    struct announcement own;
    bool unplanned;    /* there are orphans whose scopes are not known yet */
    int64_t sent_us;   /* 0: peers know of no merge here */
    int64_t switch_us; /* monotonic: the last rewind that began a hold */
    struct peer *peers;
    size_t peer_count;
    _Atomic int64_t until_us; /* no announcement holds for longer */
    _Atomic int64_t rewound_us;
    atomic_bool progressed, stalled;
};

struct ledger_merging *ledger_merging_new(void)
{
    struct ledger_merging *m = mem_zalloc(sizeof(*m));
    pthread_mutex_init(&m->lock, NULL);
    return m;
}

void ledger_merging_free(struct ledger_merging *m)
{
    for (size_t i = 0; i < m->peer_count; i++) {
        free(m->peers[i].latest.scopes);
        free(m->peers[i].before.scopes);
        free(m->peers[i].relayed.scopes);
    }
    free(m->peers);
    free(m->own.scopes);
    pthread_mutex_destroy(&m->lock);
    free(m);
}

uint64_t ledger_merge_scope(const char *name)
{
    uint8_t hash[HASH_SIZE];
    hash_content(hash, name, strlen(name));
    return wire_load_u64(hash);
}

static int compare_scopes(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

/* Takes scopes. */
static void set_scopes(struct announcement *a, uint64_t *scopes, size_t count)
{
    size_t kept = 0;
    qsort(scopes, count, sizeof(*scopes), compare_scopes);
    for (size_t i = 0; i < count; i++)
        if (!kept || scopes[kept - 1] != scopes[i])
            scopes[kept++] = scopes[i];
    free(a->scopes);
    a->scopes = scopes;
    a->count = kept;
}

/* scope NULL: any. */
static bool covers(const struct announcement *a, const uint64_t *scope, int64_t now_us)
{
    if (now_us >= a->until_us)
        return false;
    return (a->flags & FLAG_EVERYTHING) ||
           (a->count && (!scope || bsearch(scope, a->scopes, a->count, sizeof(*scope), compare_scopes)));
}

static uint64_t head_height(struct ledger *ledger)
{
    struct blockstore_head head;
    struct err err;
    return blockstore_head(ledger->store, &head, &err) ? 0 : head.header.height;
}

/* The lock is held. */
static void extend(struct ledger_merging *m, struct announcement *a)
{
    a->until_us = clock_mono_us() + LEDGER_MERGE_LEASE_US;
    atomic_store(&m->until_us, a->until_us);
}

/* ---- this node's ---- */

/* The lock is held, so frames leave in their order. */
static void send_own(struct ledger *ledger, int64_t now_us)
{
    struct ledger_merging *m = ledger->merging;
    buf_auto struct buf body = BUF_INIT;
    buf_auto struct buf frame = BUF_INIT;
    bool everything = m->own.count > LEDGER_MERGE_SCOPES_MAX;
    bool busy = m->own.count && ledger_branch(ledger) % 2 && now_us - m->switch_us >= BUSY_AFTER_US;
    wire_put_u8(&body, (everything ? FLAG_EVERYTHING : 0) | (busy ? FLAG_BUSY : 0));
    wire_put_u64(&body, head_height(ledger));
    for (size_t i = 0; !everything && i < m->own.count; i++)
        wire_put_u64(&body, m->own.scopes[i]);
    sync_frame_encode(
        &frame, &(struct sync_frame){.type = SYNC_MERGING, .bytes = (uint8_t *)body.data, .len = body.len});
    m->sent_us = m->own.count ? now_us : 0;
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->send_sync)
        ledger->ops->send_sync(ledger->ops->arg, NULL, frame.data, frame.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

void ledger_merge_announce(struct ledger *ledger, const uint64_t *scopes, size_t count)
{
    struct ledger_merging *m = ledger->merging;
    uint64_t *copy = mem_calloc(count + 1, sizeof(*copy));
    if (count)
        memcpy(copy, scopes, count * sizeof(*copy));
    pthread_mutex_lock(&m->lock);
    set_scopes(&m->own, copy, count);
    m->unplanned = false;
    bool extends = count && !atomic_load(&m->stalled);
    if (extends)
        extend(m, &m->own);
    if (extends || (!count && m->sent_us))
        send_own(ledger, clock_mono_us());
    pthread_mutex_unlock(&m->lock);
}

void ledger_merge_progress(struct ledger *ledger)
{
    struct ledger_merging *m = ledger->merging;
    int64_t now_us = clock_mono_us();
    if (atomic_load(&m->stalled))
        return;
    atomic_store(&m->progressed, true);
    pthread_mutex_lock(&m->lock);
    extend(m, &m->own);
    if (m->sent_us && now_us - m->sent_us >= REPEAT_US)
        send_own(ledger, now_us);
    pthread_mutex_unlock(&m->lock);
}

void ledger_merge_stall(struct ledger *ledger, bool stalled)
{
    atomic_store(&ledger->merging->stalled, stalled);
}

void ledger_merging_expect(struct ledger *ledger)
{
    struct ledger_merging *m = ledger->merging;
    pthread_mutex_lock(&m->lock);
    m->unplanned = true;
    extend(m, &m->own);
    pthread_mutex_unlock(&m->lock);
}

void ledger_merging_rewind(struct ledger *ledger)
{
    struct ledger_merging *m = ledger->merging;
    atomic_store(&m->rewound_us, ledger_clock_us(ledger));
    pthread_mutex_lock(&m->lock);
    if (!ledger->hold.fold)
        m->switch_us = clock_mono_us();
    pthread_mutex_unlock(&m->lock);
    ledger_merging_expect(ledger);
}

bool ledger_merging_progressed(struct ledger *ledger)
{
    return atomic_exchange(&ledger->merging->progressed, false);
}

int64_t ledger_rewound_us(struct ledger *ledger)
{
    return atomic_load(&ledger->merging->rewound_us);
}

/* ---- the peers' ---- */

/* The lock is held. */
static struct peer *find_peer(const struct ledger_merging *m, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < m->peer_count; i++)
        if (!memcmp(m->peers[i].node, key, TX_KEY_SIZE))
            return &m->peers[i];
    return NULL;
}

/* The lock is held. NULL: there is no room. */
static struct peer *add_peer(struct ledger_merging *m, const uint8_t key[TX_KEY_SIZE])
{
    size_t i = 0;
    while (i < m->peer_count &&
           MAX(m->peers[i].latest.until_us, m->peers[i].relayed.until_us) > clock_mono_us())
        i++;
    if (i == REGISTRY_MAX)
        return NULL;
    if (i == m->peer_count) {
        m->peers = mem_reallocarray(m->peers, ++m->peer_count, sizeof(*m->peers));
        m->peers[i] = (struct peer){0};
    }
    memcpy(m->peers[i].node, key, TX_KEY_SIZE);
    return &m->peers[i];
}

void ledger_merging_receive(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const uint8_t *bytes,
                            size_t len)
{
    struct ledger_merging *m = ledger->merging;
    size_t count = (len - HEAD_SIZE) / sizeof(uint64_t);
    if (len < HEAD_SIZE || count > LEDGER_MERGE_SCOPES_MAX)
        return;
    uint64_t height = head_height(ledger);
    pthread_mutex_lock(&m->lock);
    struct peer *peer = find_peer(m, key) ?: add_peer(m, key);
    if (peer && (height >= peer->height || clock_mono_us() >= peer->before.until_us)) {
        free(peer->before.scopes);
        peer->before = peer->latest;
        peer->latest.scopes = NULL;
    }
    if (peer) {
        uint64_t *scopes = mem_calloc(count + 1, sizeof(*scopes));
        for (size_t i = 0; i < count; i++)
            scopes[i] = wire_load_u64(bytes + HEAD_SIZE + i * sizeof(*scopes));
        set_scopes(&peer->latest, scopes, count);
        peer->latest.flags = bytes[0];
        peer->height = wire_load_u64(bytes + 1);
        extend(m, &peer->latest);
    }
    pthread_mutex_unlock(&m->lock);
    ledger_peer_merging(ledger);
}

bool ledger_merging_is_busy(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], int64_t *until_us)
{
    struct ledger_merging *m = ledger->merging;
    pthread_mutex_lock(&m->lock);
    const struct peer *peer = find_peer(m, key);
    const struct announcement *a = peer ? &peer->latest : NULL;
    bool busy = a && (a->flags & FLAG_BUSY) && clock_mono_us() < a->until_us;
    if (busy && a->until_us < *until_us)
        *until_us = a->until_us;
    pthread_mutex_unlock(&m->lock);
    return busy;
}

/* ---- members that are not connected, and so announce nothing here ---- */

static bool is_replayed(const struct block *block, const struct tx *tx)
{
    return !sodium_is_zero(tx->original, TX_ID_SIZE) || tx->time_us < block->header.time_us - REPLAYED_AGE_US;
}

/* The lock is held. */
static void add_relayed(struct ledger_merging *m, struct announcement *a, uint64_t scope)
{
    int64_t now_us = clock_mono_us();
    if (now_us >= a->until_us)
        a->count = a->flags = 0;
    if (a->count == LEDGER_MERGE_SCOPES_MAX)
        a->flags = FLAG_EVERYTHING;
    a->until_us = now_us + RELAYED_US;
    atomic_store(&m->until_us, MAX(atomic_load(&m->until_us), a->until_us));
    if (covers(a, &scope, now_us))
        return;
    a->scopes = mem_reallocarray(a->scopes, a->count + 1, sizeof(scope));
    a->scopes[a->count++] = scope;
    qsort(a->scopes, a->count, sizeof(scope), compare_scopes);
}

void ledger_merging_relayed(struct ledger *ledger, const struct block *block, const struct tx *tx)
{
    struct ledger_merging *m = ledger->merging;
    if (!tx->output_count || !is_replayed(block, tx) ||
        block->header.time_us < ledger_clock_us(ledger) - RELAYED_US)
        return;
    const struct resource_key *key = &tx->outputs[0].key;
    if (!strcmp(key->resource, "events"))
        return;
    uint64_t scope = ledger_merge_scope(*key->namespace ? key->namespace : key->name);
    pthread_mutex_lock(&m->lock);
    struct peer *peer = find_peer(m, tx->node_key) ?: add_peer(m, tx->node_key);
    if (peer)
        add_relayed(m, &peer->relayed, scope);
    pthread_mutex_unlock(&m->lock);
}

/* If it still merges, it repeats its announcement before that. */
void ledger_merging_connected(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    struct ledger_merging *m = ledger->merging;
    pthread_mutex_lock(&m->lock);
    struct peer *peer = find_peer(m, key);
    if (peer)
        peer->relayed.until_us = MIN(peer->relayed.until_us, clock_mono_us() + 2 * REPEAT_US);
    pthread_mutex_unlock(&m->lock);
}

/* ---- questions ---- */

int64_t ledger_merge_activity(struct ledger *ledger)
{
    return atomic_load(&ledger->merging->until_us);
}

bool ledger_is_merging(struct ledger *ledger)
{
    struct ledger_merging *m = ledger->merging;
    struct ledger_state state;
    int64_t now_us = clock_mono_us();
    if (now_us >= atomic_load(&m->until_us))
        return false;
    pthread_mutex_lock(&m->lock);
    bool progresses = now_us < m->own.until_us;
    pthread_mutex_unlock(&m->lock);
    if (!progresses)
        return false;
    ledger_state(ledger, &state);
    return state.switching || state.orphans;
}

bool ledger_peer_merges(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    struct ledger_merging *m = ledger->merging;
    pthread_mutex_lock(&m->lock);
    const struct peer *peer = find_peer(m, key);
    bool merges =
        peer && clock_mono_us() < peer->latest.until_us && (peer->latest.count || peer->latest.flags);
    pthread_mutex_unlock(&m->lock);
    return merges;
}

bool ledger_merge_touches(struct ledger *ledger, const char *name)
{
    struct ledger_merging *m = ledger->merging;
    int64_t now_us = clock_mono_us();
    if (now_us >= atomic_load(&m->until_us))
        return false;
    uint64_t named = name ? ledger_merge_scope(name) : 0, height = head_height(ledger);
    const uint64_t *scope = name ? &named : NULL;
    pthread_mutex_lock(&m->lock);
    bool touches = covers(&m->own, scope, now_us), unplanned = m->unplanned;
    for (size_t i = 0; !touches && i < m->peer_count; i++)
        touches = covers(&m->peers[i].latest, scope, now_us) || covers(&m->peers[i].relayed, scope, now_us) ||
                  (height < m->peers[i].height && covers(&m->peers[i].before, scope, now_us));
    pthread_mutex_unlock(&m->lock);
    return touches || ((unplanned || !name) && ledger_is_merging(ledger));
}
