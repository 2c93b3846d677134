/* See read_index.h. */
#include "consensus/read_index.h"

#include "base/mem.h"

#include <string.h>
#include <sys/param.h>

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

void read_index_begin(struct read_index *index, struct read_waiter *waiter, int64_t now_us)
{
    *waiter = (struct read_waiter){.number = next_number(index, now_us)};
    *(index->first ? &index->last->next : &index->first) = waiter;
    index->last = waiter;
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
    }
    voter->answered = 0;
}

/* ---- readers ---- */

/* It has the heads of a quorum, or of all voters that are in sync. */
static bool may_pass(const struct read_index *index, const struct read_waiter *waiter)
{
    uint32_t confirmed = 0, awaited = 0;
    for (const struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++) {
        confirmed += v->confirmed >= waiter->number;
        awaited += v->in_sync && v->confirmed < waiter->number;
    }
    return confirmed >= index->needed || !awaited;
}

static void give_up_on_voters(struct read_index *index, const struct read_waiter *waiter)
{
    for (struct read_voter *v = index->voters; v < index->voters + index->voter_count; v++)
        v->in_sync &= v->confirmed >= waiter->number;
    index->recheck_us = READ_INDEX_REPEAT_US;
}

static void take_passed(struct read_index *index, int64_t now_us, struct read_update *update)
{
    struct read_waiter **end = &update->passed;
    for (struct read_waiter *waiter; (waiter = index->first); end = &waiter->next) {
        if (!may_pass(index, waiter)) {
            if (now_us - waiter->number < READ_INDEX_PATIENCE_US)
                break;
            give_up_on_voters(index, waiter);
            update->timed_out = true;
        }
        index->first = waiter->next;
        *end = waiter;
    }
    *end = NULL;
}

/* ---- questions ---- */

/* Readers that come while a question is open share the next one. */
static int64_t next_question_us(const struct read_index *index)
{
    if (index->first)
        return index->first->number > index->asked ? 0 : index->asked + READ_INDEX_REPEAT_US;
    for (size_t i = 0; i < index->voter_count; i++)
        if (!index->voters[i].in_sync)
            return index->recheck_us ? index->asked + index->recheck_us : 0;
    return INT64_MAX;
}

struct read_update read_index_step(struct read_index *index, int64_t now_us)
{
    struct read_update update = {0};
    for (size_t i = 0; i < index->voter_count; i++)
        check_answer(index, &index->voters[i], now_us);
    take_passed(index, now_us, &update);
    if (next_question_us(index) <= now_us) {
        update.question = index->asked = next_number(index, now_us);
        update.to_all = index->first != NULL;
        index->recheck_us = MIN(MAX(2 * index->recheck_us, READ_INDEX_REPEAT_US), READ_INDEX_RECHECK_MAX_US);
    }
    update.wake_us = next_question_us(index);
    if (index->first)
        update.wake_us = MIN(update.wake_us, index->first->number + READ_INDEX_PATIENCE_US);
    return update;
}
