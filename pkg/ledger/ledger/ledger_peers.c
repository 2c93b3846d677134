/*
 * Handles messages from peers. The expensive part, decoding and verifying signatures, runs on the thread that
 * delivers them.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "ledger/indirect.h"
#include "ledger/metered.h"

#include <string.h>

#define QUEUED_BYTES_MAX (64u << 20) /* of messages */
#define NEAR_BLOCKS 16               /* blocks overtake each other, and their own write */

void ledger_attach_peers(struct ledger *ledger, const struct ledger_peer_ops *ops)
{
    pthread_rwlock_wrlock(&ledger->ops_lock);
    if (ops) {
        ledger->ops_copy = *ops;
        atomic_store(&ledger->contact.attached_us, clock_mono_us());
    }
    ledger->ops = ops ? &ledger->ops_copy : NULL;
    ledger->has_peers = ops != NULL;
    pthread_rwlock_unlock(&ledger->ops_lock);
}

static struct work *peer_work(enum work_type type, const uint8_t key[TX_KEY_SIZE])
{
    struct work *work = mem_zalloc(sizeof(*work));
    work->type = type;
    memcpy(work->peer, key, TX_KEY_SIZE);
    return work;
}

void ledger_peer_up(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    ledger_enqueue(ledger, peer_work(WORK_PEER_UP, key));
}

void ledger_peer_indirect(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    ledger_enqueue(ledger, peer_work(WORK_PEER_INDIRECT, key));
}

void ledger_peer_down(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE])
{
    ledger_enqueue(ledger, peer_work(WORK_PEER_DOWN, key));
}

void ledger_peer_stuck(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool stuck)
{
    ledger_enqueue(ledger, peer_work(stuck ? WORK_PEER_STUCK : WORK_PEER_FOLLOWS, key));
}

void ledger_peer_metered(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool metered)
{
    ledger_enqueue(ledger, peer_work(metered ? WORK_METERED : WORK_UNMETERED, key));
}

void ledger_peer_merging(struct ledger *ledger)
{
    ledger_enqueue(ledger, peer_work(WORK_PEER_MERGING, ledger_node_public(ledger)));
}

void ledger_peer_distance(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], int64_t round_trip_us)
{
    struct work *work = peer_work(WORK_DISTANCE, key);
    work->round_trip_us = round_trip_us;
    ledger_enqueue(ledger, work);
}

static void blame(struct ledger *ledger, const uint8_t *key, const char *reason)
{
    pthread_rwlock_rdlock(&ledger->ops_lock);
    if (ledger->ops && ledger->ops->blame)
        ledger->ops->blame(ledger->ops->arg, key, true, reason);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

/* Peers send faster than the disk writes. What is dropped is as good as lost on the way. */
static bool has_too_much(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->lock);
    bool too_much = ledger->queued_bytes > QUEUED_BYTES_MAX;
    pthread_mutex_unlock(&ledger->lock);
    return too_much;
}

void ledger_peer_advice(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    if (has_too_much(ledger))
        return;
    struct work *work = peer_work(WORK_ADVICE, key);
    buf_append(&work->advice, bytes, len);
    work->bytes = len;
    ledger_enqueue(ledger, work);
}

void ledger_peer_final(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const struct sync_final *final)
{
    if (has_too_much(ledger))
        return;
    struct work *work = peer_work(WORK_FINAL, key);
    work->final = *final;
    work->bytes = sizeof(*work);
    ledger_enqueue(ledger, work);
}

static bool batch_known(void *arg, const struct tx_batch *batch)
{
    return known_signed_has(arg, batch);
}

struct vote_check {
    struct ledger *ledger;
    const uint8_t *sender; /* as the peer manager has authenticated it */
};

/* Most votes come again: in each round some peer says all that it knows. A vote from its own voter is
 * authentic without its signature. That only has to convince others, and only a Byzantine voter would send a
 * wrong one. */
static bool vote_holds(void *arg, const struct vote *vote)
{
    const struct vote_check *check = arg;
    struct known_signed *known = check->ledger->known_votes;
    uint8_t bytes[VOTE_SIZE];
    vote_encode(bytes, vote);
    if (known_signed_has(known, bytes))
        return true;
    bool is_trusted = !check->ledger->byzantine && !memcmp(vote->validator, check->sender, TX_KEY_SIZE);
    bool holds = is_trusted || vote_verify(vote);
    if (holds)
        known_signed_note(known, bytes);
    return holds;
}

/* What this node has signed itself, or has checked before, needs no check when others put it into their
 * blocks. */
static int verify(struct ledger *ledger, const uint8_t *sender, struct message *message, struct err *err)
{
    struct tx_batches batches = {.known = batch_known, .arg = ledger->known_batches};
    struct message_known known = {&batches, vote_holds, &(struct vote_check){ledger, sender}};
    int rc = message_verify(message, &known, err);
    for (size_t i = 0; i < batches.count && i < TX_BATCHES_SEEN; i++)
        known_signed_note(ledger->known_batches, &batches.seen[i]);
    /* Orphans come by the hundred, each with a signature of its own, and then once more in a block. */
    for (size_t i = 0; !rc && batches.count > TX_BATCHES_SEEN && i < message->tx_count; i++) {
        struct tx_batch batch;
        tx_batch_of(&batch, message->txs[i]);
        known_signed_note(ledger->known_batches, &batch);
    }
    return rc;
}

void ledger_note_height(struct ledger *ledger, uint64_t height)
{
    uint64_t top = atomic_load(&ledger->top_height);
    while (top < height && !atomic_compare_exchange_weak(&ledger->top_height, &top, height))
        continue;
}

/* A block whose parent cannot be here only tells how far its sender is. To check its signatures would keep a
 * node that is far behind as busy as those that are not, with no time left to catch up. */
static void reduce_far_block(struct ledger *ledger, struct message *message)
{
    const struct block_header *header = &message->block->header;
    if (header->height <= atomic_load(&ledger->top_height) + NEAR_BLOCKS) {
        ledger_note_height(ledger, header->height);
        return;
    }
    struct message have = message_have_implied(header);
    message_free(message);
    *message = have;
}

void ledger_peer_message(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct err err = {0};
    ledger_stall_check(ledger);
    if (has_too_much(ledger))
        return;
    struct message *message = mem_zalloc(sizeof(*message));
    if (message_decode(message, bytes, len, &err) < 0) {
        blame(ledger, key, err.message);
        free(message);
        return;
    }
    /* Votes for blocks that cannot be here count for nothing yet, and are said again to who lacks them. */
    uint64_t outrun = atomic_load(&ledger->outrun_height);
    if (message->type == MESSAGE_VOTES && outrun > atomic_load(&ledger->top_height)) {
        message_free(message);
        free(message);
        return;
    }
    if (message->block)
        reduce_far_block(ledger, message);
    if (verify(ledger, key, message, &err) < 0) {
        blame(ledger, key, err.message);
        message_free(message);
        free(message);
        return;
    }
    struct work *work = peer_work(WORK_MESSAGE, key);
    work->message = message;
    work->bytes = len;
    ledger_enqueue(ledger, work);
}
