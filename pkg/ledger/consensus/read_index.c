/* See read_index.h. */
#include "consensus/read_index.h"

#include "base/mem.h"

#include <string.h>
#include <sys/param.h>

#define KEEPS_UP_BLOCKS 16
#define POLL_MIN_US 1000
#define STRICT_ROUND_TRIPS 4
#define PATIENT_ROUND_TRIPS 24 /* a connection is silent for 16 before it is given up */

void read_index_free(struct read_index *index)
{
    free(index->voters);
}

static struct read_voter *find_voter(const struct read_index *index, const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < index->voter_count; i++)
        if (!memcmp(index->voters[i].key, key, TX_KEY_SIZE))
            return &index->voters[i];
    return NULL;
}

void read_index_set_voters(struct read_index *index, const uint8_t (*keys)[TX_KEY_SIZE], size_t count,
                           size_t unmetered, uint32_t needed)
{
    struct read_voter *voters = mem_calloc(count + 1, sizeof(*voters));
    for (size_t i = 0; i < count; i++) {
        const struct read_voter *known = find_voter(index, keys[i]);
        if (known)
            voters[i] = *known;
        else
            index->recheck_us = 0;
        memcpy(voters[i].key, keys[i], TX_KEY_SIZE);
        voters[i].metered = i >= unmetered;
        voters[i].in_sync &= !voters[i].metered;
    }
    free(index->voters);
    index->voters = voters;
    index->voter_count = count;
    index->unmetered = unmetered;
    index->needed = needed;
}

static int64_t next_number(struct read_index *index, int64_t now_us)
{
    return index->numbered = MAX(now_us, index->numbered + 1);
}

void read_index_begin(struct read_index *index, struct read_waiter *waiter, struct read_demand demand,
                      int64_t now_us)
{
    struct read_queue *queue = &index->queues[2 * demand.mode + (demand.height != 0)];
    *waiter = (struct read_waiter){.number = next_number(index, now_us), .demand = demand};
    *(queue->first ? &queue->last->next : &queue->first) = waiter;
    queue->last = waiter;
    index->recheck_us = MIN(index->recheck_us, READ_INDEX_REPEAT_US);
}

/* ---- answers ---- */

/* A node that lags would never reach a target that moves on with each answer. So an answer that waits is
 * replaced only by one that can be checked no later. */
void read_index_hear(struct read_index *index, const uint8_t key[TX_KEY_SIZE], int64_t question,
                     const struct read_head *head)
{
    struct read_voter *voter = find_voter(index, key);
    if (!voter || head->merging || question > index->asked ||
        question <= MAX(voter->confirmed, voter->answered))
        return;
    index->heard = MAX(index->heard, question);
    if (voter->answered && head->height > MAX(voter->head.height, index->head.height))
        return;
    voter->answered = question;
    voter->head = *head;
}

/* A head on another branch is dropped. One of the two nodes will reorg, and the question is repeated. */
static void check_answer(const struct read_index *index, struct read_voter *voter, int64_t now_us)
{
    if (!voter->answered || index->head.merging || voter->head.height > index->head.height)
        return;
    if (index->has(index->arg, voter->head.height, voter->head.hash)) {
        voter->confirmed = voter->answered;
        voter->in_sync |= !voter->metered && now_us - voter->answered < READ_INDEX_PATIENCE_US;
        voter->held = voter->head.height;
        voter->keeps_up |=
            voter->held >= voter->overdue && voter->held + KEEPS_UP_BLOCKS >= index->head.height;
    }
    voter->answered = 0;
}

/* ---- waiters ---- */

static bool is_satisfied_by(const struct read_waiter *waiter, const struct read_voter *voter)
{
    return waiter->demand.height ? voter->held >= waiter->demand.height : voter->confirmed >= waiter->number;
}

static uint32_t needed_by(const struct read_index *index, const struct read_waiter *waiter)
{
    return waiter->demand.others ?: index->needed;
}

static bool is_confirmed(const struct read_index *index, const struct read_waiter *waiter)
{
    uint32_t satisfying = 0;
    for (const struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++)
        satisfying += is_satisfied_by(waiter, v);
    return satisfying >= needed_by(index, waiter);
}

/* Of one that is not confirmed. Heights mean nothing across a reorg. */
static bool is_worth_waiting(const struct read_index *index, const struct read_waiter *waiter)
{
    if (waiter->demand.height && index->head.merging)
        return false;
    if (waiter->demand.mode == READ_PATIENT)
        return !waiter->alone;
    if (waiter->demand.mode == READ_STRICT)
        return index->voter_count >= needed_by(index, waiter);
    for (const struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++)
        if (!is_satisfied_by(waiter, v) && v->in_sync && (v->keeps_up || !waiter->demand.height))
            return true;
    return false;
}

static void give_up_on_voters(struct read_index *index, const struct read_waiter *waiter)
{
    for (struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        if (is_satisfied_by(waiter, v))
            continue;
        v->in_sync &= waiter->demand.height != 0;
        v->keeps_up = false;
        v->overdue = waiter->demand.height;
    }
    index->recheck_us = READ_INDEX_REPEAT_US;
}

/* The round trip of a link that is full of blocks says little, and clients have timeouts of their own. */
static int64_t patient_wait_us(const struct read_index *index)
{
    return MIN(READ_INDEX_SEEKING_US + PATIENT_ROUND_TRIPS * index->distance_us, READ_INDEX_WAIT_MAX_US);
}

static int64_t deadline_us(const struct read_index *index, const struct read_waiter *waiter)
{
    switch (waiter->demand.mode) {
    case READ_PATIENT:
        return MIN(waiter->number + patient_wait_us(index), index->alone_us);
    case READ_STRICT:
        return waiter->number + READ_INDEX_PATIENCE_US + STRICT_ROUND_TRIPS * index->distance_us;
    default:
        return waiter->number + READ_INDEX_PATIENCE_US;
    }
}

static void take_passed(struct read_index *index, struct read_queue *queue, int64_t now_us,
                        struct read_update *update)
{
    struct read_waiter *earlier = update->passed, **end = &update->passed;
    for (struct read_waiter *waiter; (waiter = queue->first); end = &waiter->next) {
        waiter->confirmed = is_confirmed(index, waiter);
        waiter->alone =
            !waiter->confirmed && waiter->demand.mode == READ_PATIENT && now_us >= index->alone_us;
        bool waits = !waiter->confirmed && is_worth_waiting(index, waiter);
        if (waits && now_us < deadline_us(index, waiter))
            break;
        if (waits && waiter->demand.mode == READ_LENIENT) {
            give_up_on_voters(index, waiter);
            update->timed_out = true;
        }
        queue->first = waiter->next;
        *end = waiter;
    }
    *end = earlier;
}

/* ---- questions ---- */

/* Waiters that come while a question is open share the next one. A response waits for voters that are writing
 * its block, which takes anything from a millisecond on. */
static int64_t question_for_us(const struct read_index *index, const struct read_waiter *first)
{
    if (first->number > index->asked)
        return 0;
    if (!first->demand.height || index->heard < index->asked)
        return index->asked + READ_INDEX_REPEAT_US;
    int64_t pause_us = MAX((index->asked - first->number) / 2, POLL_MIN_US);
    return index->asked + MIN(pause_us, READ_INDEX_REPEAT_US);
}

static int64_t next_question_us(const struct read_index *index)
{
    int64_t next_us = INT64_MAX;
    for (const struct read_queue *q = index->queues; q < index->queues + READ_QUEUES; q++)
        if (q->first)
            next_us = MIN(next_us, question_for_us(index, q->first));
    for (size_t i = 0; next_us == INT64_MAX && i < index->unmetered; i++)
        if (!index->voters[i].in_sync)
            return index->recheck_us ? index->asked + index->recheck_us : 0;
    return next_us;
}

/* A slow link would carry many repetitions before the first answer. */
static bool takes_metered_voters(const struct read_index *index, const struct read_waiter *first)
{
    if (first->demand.mode != READ_STRICT || index->unmetered >= needed_by(index, first))
        return false;
    for (size_t i = index->unmetered; i < index->voter_count; i++)
        if (index->voters[i].confirmed >= index->asked_metered && !is_satisfied_by(first, &index->voters[i]))
            return true;
    return first->number > index->asked_metered ||
           index->asked - index->asked_metered >= READ_INDEX_METERED_REPEAT_US;
}

static void ask(struct read_index *index, int64_t now_us, struct read_update *update)
{
    update->question = index->asked = next_number(index, now_us);
    for (const struct read_queue *q = index->queues; q < index->queues + READ_QUEUES; q++) {
        update->to_all |= q->first != NULL;
        update->to_metered |= q->first && takes_metered_voters(index, q->first);
    }
    if (update->to_metered)
        index->asked_metered = index->asked;
    index->recheck_us = MIN(MAX(2 * index->recheck_us, READ_INDEX_REPEAT_US), READ_INDEX_RECHECK_MAX_US);
}

struct read_update read_index_step(struct read_index *index, int64_t now_us)
{
    struct read_update update = {0};
    for (struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        if (index->head.merging)
            v->held = v->overdue = 0;
        check_answer(index, v, now_us);
    }
    for (struct read_queue *q = index->queues; q < index->queues + READ_QUEUES; q++)
        take_passed(index, q, now_us, &update);
    if (next_question_us(index) <= now_us)
        ask(index, now_us, &update);
    update.wake_us = next_question_us(index);
    for (const struct read_queue *q = index->queues; q < index->queues + READ_QUEUES; q++)
        if (q->first)
            update.wake_us = MIN(update.wake_us, deadline_us(index, q->first));
    return update;
}
