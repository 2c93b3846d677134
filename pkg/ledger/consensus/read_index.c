/* See read_index.h. */
#include "consensus/read_index.h"

#include "base/mem.h"

#include <string.h>
#include <sys/param.h>

#define KEEPS_UP_BLOCKS 16
#define POLL_MIN_US 1000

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
                           uint32_t needed)
{
    struct read_voter *voters = mem_calloc(count + 1, sizeof(*voters));
    for (size_t i = 0; i < count; i++) {
        const struct read_voter *known = find_voter(index, keys[i]);
        if (known)
            voters[i] = *known;
        else
            index->recheck_us = 0;
        memcpy(voters[i].key, keys[i], TX_KEY_SIZE);
    }
    free(index->voters);
    index->voters = voters;
    index->voter_count = count;
    index->needed = needed;
}

static int64_t next_number(struct read_index *index, int64_t now_us)
{
    return index->numbered = MAX(now_us, index->numbered + 1);
}

void read_index_begin(struct read_index *index, struct read_waiter *waiter, uint64_t height, int64_t now_us)
{
    struct read_queue *queue = height ? &index->responses : &index->requests;
    *waiter = (struct read_waiter){.number = next_number(index, now_us), .height = height};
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
        voter->in_sync |= now_us - voter->answered < READ_INDEX_PATIENCE_US;
        voter->held = voter->head.height;
        voter->keeps_up |=
            voter->held >= voter->overdue && voter->held + KEEPS_UP_BLOCKS >= index->head.height;
    }
    voter->answered = 0;
}

/* ---- waiters ---- */

static bool is_satisfied_by(const struct read_waiter *waiter, const struct read_voter *voter)
{
    return waiter->height ? voter->held >= waiter->height : voter->confirmed >= waiter->number;
}

/* A quorum will do, or all voters that are waited for. Heights mean nothing across a reorg. */
static bool may_pass(const struct read_index *index, const struct read_waiter *waiter)
{
    if (waiter->height && index->head.merging)
        return true;
    uint32_t satisfying = 0, awaited = 0;
    for (const struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        if (is_satisfied_by(waiter, v))
            satisfying++;
        else
            awaited += v->in_sync && (v->keeps_up || !waiter->height);
    }
    return satisfying >= index->needed || !awaited;
}

static void give_up_on_voters(struct read_index *index, const struct read_waiter *waiter)
{
    for (struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        if (is_satisfied_by(waiter, v))
            continue;
        v->in_sync &= waiter->height != 0;
        v->keeps_up = false;
        v->overdue = waiter->height;
    }
    index->recheck_us = READ_INDEX_REPEAT_US;
}

static void take_passed(struct read_index *index, struct read_queue *queue, int64_t now_us,
                        struct read_update *update)
{
    struct read_waiter *earlier = update->passed, **end = &update->passed;
    for (struct read_waiter *waiter; (waiter = queue->first); end = &waiter->next) {
        if (!may_pass(index, waiter)) {
            if (now_us - waiter->number < READ_INDEX_PATIENCE_US)
                break;
            give_up_on_voters(index, waiter);
            update->timed_out = true;
        }
        queue->first = waiter->next;
        *end = waiter;
    }
    *end = earlier;
}

/* ---- questions ---- */

/* Requests that come while a question is open share the next one. */
static int64_t question_for_requests_us(const struct read_index *index)
{
    const struct read_waiter *first = index->requests.first;
    if (!first)
        return INT64_MAX;
    return first->number > index->asked ? 0 : index->asked + READ_INDEX_REPEAT_US;
}

/* The voters are writing the block, which takes anything from a millisecond on. */
static int64_t question_for_responses_us(const struct read_index *index)
{
    const struct read_waiter *first = index->responses.first;
    if (!first)
        return INT64_MAX;
    if (first->number > index->asked)
        return 0;
    int64_t pause_us = MAX((index->asked - first->number) / 2, POLL_MIN_US);
    return index->asked +
           (index->heard < index->asked ? READ_INDEX_REPEAT_US : MIN(pause_us, READ_INDEX_REPEAT_US));
}

static int64_t next_question_us(const struct read_index *index)
{
    if (index->requests.first || index->responses.first)
        return MIN(question_for_requests_us(index), question_for_responses_us(index));
    for (size_t i = 0; i < index->voter_count; i++)
        if (!index->voters[i].in_sync)
            return index->recheck_us ? index->asked + index->recheck_us : 0;
    return INT64_MAX;
}

static int64_t deadline_us(const struct read_queue *queue)
{
    return queue->first ? queue->first->number + READ_INDEX_PATIENCE_US : INT64_MAX;
}

struct read_update read_index_step(struct read_index *index, int64_t now_us)
{
    struct read_update update = {0};
    for (struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        if (index->head.merging)
            v->held = v->overdue = 0;
        check_answer(index, v, now_us);
    }
    take_passed(index, &index->requests, now_us, &update);
    take_passed(index, &index->responses, now_us, &update);
    if (next_question_us(index) <= now_us) {
        update.question = index->asked = next_number(index, now_us);
        update.to_all = index->requests.first || index->responses.first;
        index->recheck_us = MIN(MAX(2 * index->recheck_us, READ_INDEX_REPEAT_US), READ_INDEX_RECHECK_MAX_US);
    }
    update.wake_us = MIN(deadline_us(&index->requests), deadline_us(&index->responses));
    update.wake_us = MIN(update.wake_us, next_question_us(index));
    return update;
}
