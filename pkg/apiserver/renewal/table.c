/* See table.h. */
#include "renewal/table.h"

#include "base/mem.h"
#include "chain/block.h"

#include <string.h>

#define CLOCK_WAIT_US (9 * 1000 * 1000LL) /* for a clock to pass a version that was seen */
#define WITHHOLD_US (60 * 1000 * 1000LL)  /* a node that cannot write is to serve reads in the end */

void renewal_table_free(struct renewal_table *table)
{
    for (size_t i = 0; i < table->count; i++) {
        free(table->entries[i].namespace);
        free(table->entries[i].name);
    }
    free(table->entries);
    free(table->replaced);
    free(table->gaps);
    *table = (struct renewal_table){0};
}

/* Appends an item, for which the oldest may have to go. Returns the array. */
static void *remember(void *items, size_t *count, const void *item, size_t size)
{
    char *bytes = *count < RENEWAL_PAST_MAX ? mem_reallocarray(items, ++*count, size)
                                            : memmove(items, (char *)items + size, (*count - 1) * size);
    memcpy(bytes + (*count - 1) * size, item, size);
    return bytes;
}

/* NULL: no renewal has followed the head. */
static struct renewal_gap *head_gap(const struct renewal_table *table)
{
    struct renewal_gap *last = table->gap_count ? &table->gaps[table->gap_count - 1] : NULL;
    return last && last->head == table->head ? last : NULL;
}

/* ---- the chain ---- */

void renewal_advance(struct renewal_table *table, uint64_t head)
{
    /* After a switch, or by a clock that was set back, blocks may come to lie where renewals were. */
    while (head != table->head && table->gap_count && table->gaps[table->gap_count - 1].last >= head)
        table->gap_count--;
    table->head = head;
}

uint64_t renewal_replace(struct renewal_table *table, const char *namespace, const char *name)
{
    for (size_t i = 0; i < table->count; i++) {
        struct renewal_entry *entry = &table->entries[i];
        if (strcmp(entry->name, name) != 0 || strcmp(entry->namespace, namespace) != 0)
            continue;
        uint64_t seen = entry->shown.rv != entry->shown.base && entry->shown.rv > entry->seen
                            ? entry->shown.rv
                            : entry->seen;
        table->replaced =
            remember(table->replaced, &table->replaced_count, &entry->shown, sizeof(entry->shown));
        free(entry->namespace);
        free(entry->name);
        *entry = table->entries[--table->count];
        return seen;
    }
    return 0;
}

void renewal_open(struct renewal_table *table, const char *namespace, const char *name, uint64_t base,
                  bool witnessed, int64_t mono_us)
{
    struct renewal_entry entry = {.namespace = mem_strdup(namespace),
                                  .name = mem_strdup(name),
                                  .shown = renewal_shown(table, base), /* a switch may bring one back */
                                  .state = witnessed ? RENEWAL_OPEN : RENEWAL_UNSURE,
                                  .due_us = witnessed ? mono_us + RENEWAL_LAPSE_US : mono_us,
                                  .opened_us = mono_us};
    table->entries = mem_reallocarray(table->entries, table->count + 1, sizeof(entry));
    table->entries[table->count++] = entry;
}

void renewal_outdate(struct renewal_table *table, const char *namespace, const char *name, uint64_t base,
                     uint64_t seen, const struct renewal_moment *now)
{
    renewal_open(table, namespace, name, base, false, now->mono_us);
    struct renewal_entry *entry = &table->entries[table->count - 1];
    int64_t seen_us = block_time_of_rv(seen);
    int64_t wait_us = seen_us > block_time_of_rv(table->head) ? seen_us + 1 - now->chain_us : 0;
    if (wait_us > CLOCK_WAIT_US)
        return; /* no block gets there: one write, and no more */
    entry->seen = seen;
    entry->due_us += wait_us > 0 ? wait_us : 0;
}

/* ---- renewing and writing ---- */

struct renewal_entry *renewal_find(const struct renewal_table *table, uint64_t base)
{
    for (size_t i = 0; i < table->count; i++)
        if (table->entries[i].shown.base == base)
            return &table->entries[i];
    return NULL;
}

static const struct renewal *find_replaced(const struct renewal_table *table, uint64_t base)
{
    for (size_t i = table->replaced_count; i-- > 0;)
        if (table->replaced[i].base == base)
            return &table->replaced[i];
    return NULL;
}

/* A block is later than its parent, and no earlier than its producer's clock. */
static bool fits_gap(const struct renewal_table *table, uint64_t rv, int64_t chain_us)
{
    int64_t time_us = block_time_of_rv(rv), head_us = block_time_of_rv(table->head);
    return (head_gap(table) || table->newest < table->head) && time_us < head_us + RENEWAL_GAP_US &&
           (time_us == head_us || time_us < chain_us);
}

enum renewal_note_type renewal_consider(struct renewal_table *table, const struct renewal_note *note,
                                        bool own, const struct renewal_moment *now)
{
    if (note->head != table->head || now->stored != table->head)
        return RENEWAL_NOT_NOW;
    uint64_t rv = note->renewal.rv;
    struct renewal_entry *entry = renewal_find(table, note->renewal.base);
    if (!entry || entry->state != (own ? RENEWAL_PROPOSING : RENEWAL_OPEN) ||
        note->renewal.time_us < entry->shown.time_us || !fits_gap(table, rv, now->chain_us))
        return RENEWAL_REFUSE;
    if (rv <= table->newest)
        return RENEWAL_NOT_NOW;
    entry->shown = note->renewal;
    entry->due_us = now->mono_us + RENEWAL_LAPSE_US;
    table->newest = rv;
    struct renewal_gap *known = head_gap(table), gap = {table->head, rv};
    if (known)
        *known = gap;
    else
        table->gaps = remember(table->gaps, &table->gap_count, &gap, sizeof(gap));
    return RENEWAL_AGREE;
}

enum renewal_standing renewal_close(struct renewal_table *table, uint64_t base, uint64_t rv, bool switching)
{
    struct renewal_entry *entry = renewal_find(table, base);
    if (!entry)
        return !switching && find_replaced(table, base) ? RENEWAL_OVERTAKEN : RENEWAL_UNKNOWN;
    if (entry->state == RENEWAL_UNSURE)
        return RENEWAL_UNKNOWN;
    entry->state = RENEWAL_CLOSED;
    return entry->shown.rv == rv ? RENEWAL_CURRENT : RENEWAL_OVERTAKEN;
}

void renewal_close_excluding(struct renewal_table *table)
{
    for (struct renewal_entry *entry = table->entries; entry < table->entries + table->count; entry++)
        if (entry->excludes && entry->state != RENEWAL_UNSURE)
            entry->state = RENEWAL_CLOSED;
}

/* ---- reading ---- */

bool renewal_withholds(const struct renewal_table *table, const char *namespace, const char *name,
                       int64_t mono_us)
{
    for (size_t i = 0; i < table->count; i++) {
        const struct renewal_entry *entry = &table->entries[i];
        if (entry->state == RENEWAL_UNSURE && mono_us < entry->opened_us + WITHHOLD_US &&
            (!*namespace || !strcmp(entry->namespace, namespace)) && (!*name || !strcmp(entry->name, name)))
            return true;
    }
    return false;
}

struct renewal renewal_shown(const struct renewal_table *table, uint64_t base)
{
    const struct renewal_entry *entry = renewal_find(table, base);
    const struct renewal *shown = entry ? &entry->shown : find_replaced(table, base);
    return shown ? *shown : (struct renewal){base, base, 0};
}

const struct renewal_entry *renewal_next(const struct renewal_table *table, uint64_t after, uint64_t until)
{
    const struct renewal_entry *next = NULL;
    for (size_t i = 0; i < table->count; i++) {
        const struct renewal *shown = &table->entries[i].shown;
        if (shown->rv != shown->base && shown->rv > after && shown->rv <= until) {
            next = &table->entries[i];
            until = shown->rv;
        }
    }
    return next;
}

struct renewal_gap renewal_gap_at(const struct renewal_table *table, uint64_t rv)
{
    for (size_t i = table->gap_count; i-- > 0 && rv <= table->gaps[i].last;)
        if (table->gaps[i].head <= rv)
            return table->gaps[i];
    return (struct renewal_gap){rv, rv};
}
