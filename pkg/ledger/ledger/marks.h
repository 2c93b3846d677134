/*
 * Marks: the objects that rolled-back blocks had changed, and the version of each that clients may have seen.
 * A mark is "in place" when no rolled-back transaction (orphan) changes its object any more, and the object
 * is deleted or has a version no older than the one seen. Marks hold no object content, so they can outlast
 * the hold of watch events in a reorg, and the process.
 *
 * Pure; one thread at a time. A zeroed struct has no marks.
 */
#ifndef KATENA_LEDGER_MARKS_H
#define KATENA_LEDGER_MARKS_H

#include "base/buf.h"
#include "chain/arena.h"
#include "chain/bytemap.h"
#include "state/state_store.h"

#define MARKS_FILE "marks" /* in the store's directory */

enum mark_standing {
    MARK_PLACED,
    MARK_STAYS,     /* in an older version, which no write can or may mend */
    MARK_RETURNING, /* its changes are on their way back */
    MARK_BACKWARD,  /* it is to be written again */
    MARK_STANDINGS
};

struct mark {
    const char *key; /* key bytes, and a NUL */
    size_t key_len;
    uint64_t seen_rv;
    uint8_t seen_hash[HASH_SIZE]; /* of that content; zeros: it was deleted, or that is not known */
    enum mark_standing standing;
    size_t orphans;    /* that change it and are not settled */
    bool written;      /* by a client of this node, who was shown it thereby, whatever is still to come */
    uint64_t least_rv; /* older versions lack some of what has come back */
    uint64_t placing;  /* the number of the one in which its changes were back (ledger_placings) */
    uint64_t hold;     /* the number of the one that knows how it was seen; 0: none does */
    int64_t asked_us;  /* monotonic: since when it is being written again; 0: it is not */
    bool overdue;      /* reads wait for it no longer */
    bool unsaved, doubtful;
    struct mark *next, *next_doubtful;
};

struct marked_orphan {
    uint8_t id[TX_ID_SIZE];
    bool settled;
    uint64_t hold; /* the number of the one that waits for it; 0: none does */
    size_t count;
    struct mark *marks[]; /* of its outputs */
};

/* Things by their names. */
struct marks_index {
    struct bytemap places;
    void **things;
    size_t count, cap;
};

struct marks {
    struct arena arena;
    struct marks_index by_key, by_orphan;
    struct mark *first;
    struct mark *doubtful; /* whose standing may have changed */
    size_t counts[MARK_STANDINGS];
};

/* There are none afterwards. Until then all pointers stay valid. */
void marks_clear(struct marks *marks);

/* NULL: there is none. */
struct mark *marks_find(const struct marks *marks, const struct resource_key *key);
struct mark *marks_find_bytes(const struct marks *marks, const void *key, size_t key_len);
struct marked_orphan *marks_orphan(const struct marks *marks, const uint8_t id[TX_ID_SIZE]);

static inline bool mark_is_open(const struct mark *mark)
{
    return mark->standing == MARK_RETURNING || mark->standing == MARK_BACKWARD;
}

/* A change is undone, the newest first, while the chain's head is still head_rv. Returns whether its object
 * could be shown as the chain had it. */
bool marks_undo(struct marks *marks, const struct state_change *change, uint64_t head_rv, uint64_t hold);

/* A block is given up without being undone, since its store is replaced. */
struct block;
void marks_add_block(struct marks *marks, const struct block *block);

/* An orphan that is not settled. Objects that have no mark may have been seen at seen_rv. */
struct marked_orphan *marks_add_orphan(struct marks *marks, const struct tx *tx, uint64_t seen_rv);
void marks_settle(struct marks *marks, struct marked_orphan *orphan);

/* Its object has changed. */
void marks_doubt(struct marks *marks, struct mark *mark);
/* Takes one of those, whose standing the caller sets; NULL: there is none. */
struct mark *marks_next_doubtful(struct marks *marks);
void marks_set(struct marks *marks, struct mark *mark, enum mark_standing standing);

/* Appends what was undone since the last call. */
void marks_encode(struct marks *marks, struct buf *out);
/* Takes in what those calls gave, as far as it is whole, and says how far that is. *newest_rv is raised to
 * all that was seen. */
size_t marks_decode(struct marks *marks, const struct buf *bytes, uint64_t *newest_rv);

#endif
