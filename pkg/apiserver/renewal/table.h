/*
 * A node's table of in-memory Lease renewals, which are not in the chain, and the rules for accepting them
 * (docs/internals/leases.md).
 *
 * A version in the chain may be open: its renewals are then served without being written. Four rules keep a
 * write from ignoring an acknowledged renewal:
 *
 *   1. A renewal is acknowledged when every member of the cluster serves it (round.h), but for those that
 *      the version excludes: they were unreachable when it was written.
 *   2. A node closes a version before it overwrites it, and accepts no renewal of a closed one.
 *   3. A node that may have missed or forgotten renewals of a version marks it as unsure, permanently.
 *      So does one that is excluded.
 *   4. A node closes a version that excludes members before it lets one of them have that version.
 *
 * The resourceVersions of renewals lie in the gap between the head and the next block, so that they and the
 * chain's are in one order.
 *
 * Pure; one thread at a time. A zeroed table is empty.
 */
#ifndef KATENA_RENEWAL_TABLE_H
#define KATENA_RENEWAL_TABLE_H

#include "renewal/note.h"

#define RENEWAL_OPEN_MAX 256                   /* with so many, a node opens no further version */
#define RENEWAL_PAST_MAX 256                   /* replaced versions, and gaps, that are remembered */
#define RENEWAL_LAPSE_US (120 * 1000 * 1000LL) /* a version that is not renewed for so long is written */
#define RENEWAL_GAP_US 1000 /* of block time: so far past the head do the versions of renewals reach */

enum renewal_state {
    RENEWAL_OPEN,
    RENEWAL_PROPOSING, /* a round of this node is under way */
    RENEWAL_CLOSED,
    RENEWAL_UNSURE,
};

struct renewal_entry {
    char *namespace, *name;
    struct renewal shown;
    enum renewal_state state;
    bool excludes;     /* some members; set by the caller */
    int64_t due_us;    /* monotonic: when it is to be written */
    uint64_t seen;     /* a greater version than this one, which clients may know of the object; 0: none */
    int64_t opened_us; /* monotonic */
};

/* The versions in (head, last] are renewals. */
struct renewal_gap {
    uint64_t head, last;
};

struct renewal_table {
    uint64_t head;                 /* of the chain */
    uint64_t newest;               /* the greatest version that a renewal has had */
    struct renewal_entry *entries; /* the versions at head that are open, or to be written again */
    size_t count;
    struct renewal *replaced; /* for readers of older states; the oldest first, like the gaps */
    size_t replaced_count;
    struct renewal_gap *gaps;
    size_t gap_count;
};

struct renewal_moment {
    uint64_t stored; /* the head that readers find, which may be ahead of the table's; 0: amid a switch */
    int64_t chain_us, mono_us; /* the clock that dates blocks, and a monotonic one */
};

void renewal_table_free(struct renewal_table *table);

/* ---- the chain ---- */

void renewal_advance(struct renewal_table *table, uint64_t head);
/* An object was written or deleted (returns its newest renewal that clients may know, or 0), … */
uint64_t renewal_replace(struct renewal_table *table, const char *namespace, const char *name);
/* … and its version is an open one. witnessed: no renewal of it can have been answered yet. */
void renewal_open(struct renewal_table *table, const char *namespace, const char *name, uint64_t base,
                  bool witnessed, int64_t mono_us);
/* … or, open or not, it may be no greater than one that was seen: it is written again until it is. */
void renewal_outdate(struct renewal_table *table, const char *namespace, const char *name, uint64_t base,
                     uint64_t seen, const struct renewal_moment *now);

/* ---- renewing and writing ---- */

/* NULL: there is none. Valid until the chain changes. */
struct renewal_entry *renewal_find(const struct renewal_table *table, uint64_t base);

/* The answer to a proposal, which is shown from now on if that is RENEWAL_AGREE. own: it is this node's. */
enum renewal_note_type renewal_consider(struct renewal_table *table, const struct renewal_note *note,
                                        bool own, const struct renewal_moment *now);

enum renewal_standing {
    RENEWAL_CURRENT,
    RENEWAL_OVERTAKEN, /* by a renewal or a write */
    RENEWAL_UNKNOWN,   /* it may have been renewed until a moment ago */
};
/* Before a write over the open version base, which its writer has read as rv. */
enum renewal_standing renewal_close(struct renewal_table *table, uint64_t base, uint64_t rv, bool switching);
/* Rule 4: when other members are unreachable than before. */
void renewal_close_excluding(struct renewal_table *table);

/* ---- reading ---- */

/* Whether a read has to wait for an unsure version to be written. "" is any namespace, or any name. */
bool renewal_withholds(const struct renewal_table *table, const char *namespace, const char *name,
                       int64_t mono_us);
struct renewal renewal_shown(const struct renewal_table *table, uint64_t base);
/* The entry with the least renewal in (after, until]; NULL: there is none. */
const struct renewal_entry *renewal_next(const struct renewal_table *table, uint64_t after, uint64_t until);
/* The gap that a version begins or lies in; {rv, rv} where none is known. */
struct renewal_gap renewal_gap_at(const struct renewal_table *table, uint64_t rv);

#endif
