/*
 * Connects the read index to the peers, the chain and a timer. See read_barrier.h.
 *
 * It does not need the core, so a question is answered, and a barrier passes, while a disk is busy or hangs.
 * The timer's thread starts when it is first needed.
 */
#include "ledger/read_barrier.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "consensus/seats.h"
#include "ledger/ledger_internal.h"
#include "ledger/sync_frame.h"

#include <string.h>

struct read_barriers {
    struct ledger *ledger;
    atomic_bool has_voters;

    pthread_mutex_t lock; /* guards the rest; nothing is sent or called back under it */
    struct read_index index;
    struct worker timer;
    bool timer_started;
    int64_t timer_us; /* monotonic: when it wakes */
};

static bool chain_has(void *arg, uint64_t height, const uint8_t hash[HASH_SIZE])
{
    const struct read_barriers *b = arg;
    struct block_header header;
    if (height == b->index.head.height)
        return !memcmp(hash, b->index.head.hash, HASH_SIZE);
    return !blockstore_header_at(b->ledger->store, height, &header, NULL) &&
           !memcmp(hash, header.hash, HASH_SIZE);
}

struct read_barriers *read_barriers_new(struct ledger *ledger)
{
    struct read_barriers *b = mem_alloc(sizeof(*b));
    *b = (struct read_barriers){
        .ledger = ledger, .index = {.has = chain_has, .arg = b}, .timer_us = INT64_MAX};
    pthread_mutex_init(&b->lock, NULL);
    return b;
}

/* keys: count of them. */
static void send_frame(struct ledger *ledger, const uint8_t *keys, size_t count,
                       const struct sync_frame *frame)
{
    buf_auto struct buf bytes = BUF_INIT;
    sync_frame_encode(&bytes, frame);
    pthread_rwlock_rdlock(&ledger->ops_lock);
    const struct ledger_peer_ops *ops = ledger->ops;
    for (size_t i = 0; ops && ops->send_sync && i < count; i++)
        ops->send_sync(ops->arg, keys + i * TX_KEY_SIZE, bytes.data, bytes.len);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

static int64_t on_timer(void *arg);

/* The lock is held. */
static void wake_timer(struct read_barriers *b)
{
    if (b->timer_started) {
        worker_wake(&b->timer);
        return;
    }
    b->timer_started = true;
    worker_init(&b->timer, on_timer, b);
    worker_start(&b->timer, "read-index");
}

/* Steps the index, releases the lock, and carries out the update. Returns when the timer is due. */
static int64_t step_and_unlock(struct read_barriers *b)
{
    buf_auto struct buf keys = BUF_INIT;
    b->index.alone_us = ledger_contact_deadline_us(b->ledger);
    b->index.distance_us = atomic_load(&b->ledger->contact.distance_us);
    struct read_update update = read_index_step(&b->index, clock_mono_us());
    size_t askable = update.to_metered ? b->index.voter_count : b->index.unmetered;
    for (size_t i = 0; update.question && i < askable; i++)
        if (update.to_all || !b->index.voters[i].in_sync)
            buf_append(&keys, b->index.voters[i].key, TX_KEY_SIZE);
    if (update.wake_us < b->timer_us) {
        b->timer_us = update.wake_us;
        wake_timer(b);
    }
    int64_t timer_us = b->timer_us;
    pthread_mutex_unlock(&b->lock);

    if (keys.len)
        send_frame(b->ledger, (const uint8_t *)keys.data, keys.len / TX_KEY_SIZE,
                   &(struct sync_frame){.type = SYNC_GET_HEAD, .question = update.question});
    if (update.timed_out)
        log_info("ledger", "cannot confirm that this node has the newest writes: requests may see an older "
                           "state until it is in sync with the other servers again");
    for (struct read_waiter *waiter = update.passed, *next; waiter; waiter = next) {
        struct ledger_barrier *barrier = (struct ledger_barrier *)waiter;
        next = waiter->next;
        barrier->passed(barrier);
    }
    return timer_us;
}

static int64_t on_timer(void *arg)
{
    struct read_barriers *b = arg;
    pthread_mutex_lock(&b->lock);
    if (b->timer_us <= clock_mono_us())
        b->timer_us = INT64_MAX;
    int64_t timer_us = step_and_unlock(b);
    return timer_us == INT64_MAX ? WORKER_NEVER : timer_us - clock_mono_us();
}

/* ---- following the ledger ---- */

static void set_voters(struct read_barriers *b, const struct buf *keys, size_t unmetered, uint32_t needed)
{
    pthread_mutex_lock(&b->lock);
    read_index_set_voters(&b->index, (const void *)keys->data, keys->len / TX_KEY_SIZE, unmetered, needed);
    atomic_store(&b->has_voters, unmetered > 0);
    step_and_unlock(b);
}

static bool can_be_asked(struct ledger *ledger, const struct consensus_validator *validator)
{
    size_t count;
    const struct registry_validator *registry = consensus_registry(ledger->core, &count);
    const struct registry_validator *entry = registry_find(registry, count, validator->key);
    return entry && entry->program.level >= PROGRAM_LEVEL_READ_INDEX &&
           ledger_counts_as_live(ledger, validator);
}

void read_barriers_follow_voters(struct ledger *ledger)
{
    mem_auto struct consensus_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    buf_auto struct buf keys = BUF_INIT, metered = BUF_INIT;
    size_t count = consensus_validators(ledger->core, all, REGISTRY_MAX);
    uint32_t needed = consensus_quorum(ledger->core);
    for (size_t i = 0; i < count && i < REGISTRY_MAX && !ledger->stuck_said; i++) {
        if (!all[i].acting)
            continue;
        if (!memcmp(all[i].key, ledger_node_public(ledger), TX_KEY_SIZE))
            needed--;
        else if (can_be_asked(ledger, &all[i]))
            buf_append(all[i].metered ? &metered : &keys, all[i].key, TX_KEY_SIZE);
    }
    size_t unmetered = keys.len / TX_KEY_SIZE;
    buf_append(&keys, metered.data, metered.len);
    set_voters(ledger->barriers, &keys, unmetered, needed);
}

void read_barriers_follow_head(struct ledger *ledger)
{
    struct read_barriers *b = ledger->barriers;
    const struct block_header *header = consensus_head(ledger->core);
    struct read_head *head = &b->index.head; /* only this thread changes it */
    bool merging = ledger->hold.fold != NULL;
    if (head->merging == merging && !memcmp(head->hash, header->hash, HASH_SIZE))
        return;
    pthread_mutex_lock(&b->lock);
    *head = (struct read_head){.height = header->height, .merging = merging};
    memcpy(head->hash, header->hash, HASH_SIZE);
    step_and_unlock(b);
}

void read_barriers_follow_contact(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->barriers->lock);
    step_and_unlock(ledger->barriers);
}

void read_barriers_receive(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE],
                           const struct sync_frame *frame)
{
    struct read_barriers *b = ledger->barriers;
    pthread_mutex_lock(&b->lock);
    if (frame->type == SYNC_HEAD) {
        read_index_hear(&b->index, key, frame->question, &frame->head);
        step_and_unlock(b);
        return;
    }
    const struct sync_frame answer = {.type = SYNC_HEAD, .question = frame->question, .head = b->index.head};
    pthread_mutex_unlock(&b->lock);
    if (!ledger->recovering)
        send_frame(ledger, key, 1, &answer);
}

void read_barriers_free(struct read_barriers *b)
{
    set_voters(b, &(struct buf)BUF_INIT, 0, 0);
    if (b->timer_started) {
        worker_stop(&b->timer);
        worker_free(&b->timer);
    }
    read_index_free(&b->index);
    pthread_mutex_destroy(&b->lock);
    free(b);
}

/* ---- barriers ---- */

bool ledger_needs_barrier(const struct ledger *ledger)
{
    return atomic_load(&ledger->barriers->has_voters);
}

static void add_waiter(struct read_barriers *b, struct ledger_barrier *barrier, uint64_t height)
{
    const struct read_demand demand = {height, barrier->mode, barrier->others};
    pthread_mutex_lock(&b->lock);
    read_index_begin(&b->index, &barrier->waiter, demand, clock_mono_us());
    step_and_unlock(b);
}

void ledger_barrier_begin(struct ledger *ledger, struct ledger_barrier *barrier)
{
    add_waiter(ledger->barriers, barrier, 0);
}

/* The store shows a block a moment before the index knows of it. */
void ledger_barrier_end(struct ledger *ledger, struct ledger_barrier *barrier)
{
    struct blockstore_head head;
    add_waiter(ledger->barriers, barrier,
               blockstore_head(ledger->store, &head, NULL) ? 0 : head.header.height);
}
