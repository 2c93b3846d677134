/* See round.h. */
#include "renewal/round.h"

#include <string.h>

#define TRIES_MAX 4
#define PAUSE_US (15 * 1000LL) /* times the tries so far: for a block to reach all disks */
#define PATIENCE_US (1000 * 1000LL)

bool renewal_round_begin(struct renewal_round *round, struct renewal_table *table, uint64_t base,
                         uint64_t read, int64_t time_us)
{
    struct renewal_entry *entry = renewal_find(table, base);
    if (!entry || entry->state != RENEWAL_OPEN || entry->shown.rv != read)
        return false;
    entry->state = RENEWAL_PROPOSING;
    *round = (struct renewal_round){.note = {.type = RENEWAL_PROPOSE, .renewal = {base, read, time_us}}};
    return true;
}

void renewal_round_hear(struct renewal_round *round, size_t place, const struct renewal_note *answer,
                        int64_t mono_us)
{
    const struct renewal *asked = &round->note.renewal;
    if (!round->asking || answer->renewal.base != asked->base || answer->renewal.rv != asked->rv ||
        round->agreed[place])
        return;
    if (answer->type == RENEWAL_AGREE) {
        round->agreed[place] = true;
        round->missing--;
        return;
    }
    round->asking = false;
    round->refused = answer->type == RENEWAL_REFUSE || round->tries == TRIES_MAX;
    round->due_us = mono_us + PAUSE_US * round->tries;
}

/* This node is asked first. Each member has versions of its own, so that none is given twice. */
static void propose(struct renewal_round *round, struct renewal_table *table,
                    const struct renewal_members *members, const struct renewal_moment *now)
{
    uint64_t last = table->newest > table->head ? table->newest : table->head;
    round->note.head = table->head;
    round->note.renewal.rv = (last / members->count + 1) * members->count + members->place;
    memcpy(round->agreed, members->excluded, sizeof(round->agreed));
    round->missing = 0;
    for (size_t place = 0; place < members->count; place++)
        round->missing += !round->agreed[place];
    round->tries++;
    round->asking = true;
    round->due_us = now->mono_us + PATIENCE_US;
    struct renewal_note answer = round->note;
    answer.type = renewal_consider(table, &round->note, true, now);
    renewal_round_hear(round, members->place, &answer, now->mono_us);
}

static enum renewal_step end(const struct renewal_round *round, struct renewal_table *table,
                             enum renewal_step how)
{
    struct renewal_entry *entry = renewal_find(table, round->note.renewal.base);
    if (entry && entry->state == RENEWAL_PROPOSING)
        entry->state = how == RENEWAL_DONE ? RENEWAL_OPEN : RENEWAL_CLOSED;
    return how;
}

enum renewal_step renewal_round_step(struct renewal_round *round, struct renewal_table *table,
                                     const struct renewal_members *members, const struct renewal_moment *now)
{
    if (round->refused || !members->complete)
        return end(round, table, RENEWAL_WRITE);
    if (round->asking && !round->missing)
        return end(round, table, RENEWAL_DONE);
    if (now->mono_us < round->due_us)
        return RENEWAL_WAIT;
    if (round->asking)
        return end(round, table, RENEWAL_SILENT);
    propose(round, table, members, now);
    if (round->refused)
        return end(round, table, RENEWAL_WRITE);
    return round->asking ? RENEWAL_SEND : RENEWAL_WAIT;
}
