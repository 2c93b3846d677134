/*
 * The read index: before a server handles a request, it asks the voters for their heads, and waits until its
 * own chain has those of a quorum. Writes are acknowledged at a quorum, so the request then sees all that
 * were acknowledged before it began (docs/internals/consensus.md#the-read-index).
 *
 * A response may reveal a block that is not acknowledged yet. It waits until a quorum has that block, or a
 * later request could miss what it has shown.
 *
 * A voter is *in sync* while its heads reach this node's chain within READ_INDEX_PATIENCE_US. Only such
 * voters are waited for. One that has just connected is not in sync: either of the two may have to catch up
 * first.
 *
 * A *strict* waiter does not do with fewer voters. It fails instead, and only for its sake are voters behind
 * metered links asked. A *patient* waiter waits for a quorum too, even while none is connected, but passes
 * as soon as this node goes on alone (contact.h).
 *
 * Waiters and questions are numbered by the monotonic clock, and an answer repeats its question's number. It
 * counts for all requests up to that number.
 *
 * Pure; one thread at a time. After any change, call read_index_step.
 */
#ifndef KATENA_CONSENSUS_READ_INDEX_H
#define KATENA_CONSENSUS_READ_INDEX_H

#include "chain/hash.h"
#include "chain/tx.h"

#define READ_INDEX_PATIENCE_US INT64_C(3000000)
#define READ_INDEX_SEEKING_US INT64_C(6000000)   /* longer than it takes a node to find that it is cut off */
#define READ_INDEX_WAIT_MAX_US INT64_C(20000000) /* of a patient waiter, however long the round trip is */
#define READ_INDEX_REPEAT_US INT64_C(50000)      /* a question, while somebody waits */
#define READ_INDEX_METERED_REPEAT_US INT64_C(1500000) /* the same, if no metered voter has answered it */
#define READ_INDEX_RECHECK_MAX_US INT64_C(1000000)    /* between questions to voters that are not in sync */

struct read_head {
    uint64_t height;
    uint8_t hash[HASH_SIZE];
    bool merging; /* a reorg is not published yet, so acknowledged writes may be missing */
};

enum read_mode { READ_LENIENT, READ_PATIENT, READ_STRICT, READ_MODES };

struct read_demand {
    uint64_t height; /* that a quorum must have; 0: it waits for the heads of a quorum */
    enum read_mode mode;
    uint32_t others; /* so many other voters stand for the quorum; 0: it takes the quorum itself */
};

/* Its owner keeps it until it has passed. */
struct read_waiter {
    struct read_waiter *next;
    int64_t number;
    struct read_demand demand;
    bool confirmed; /* it has passed with all that it demanded */
    bool alone;     /* it is patient, and has passed without that since this node goes on alone */
};

struct read_queue {
    struct read_waiter *first, *last;
};

struct read_voter {
    uint8_t key[TX_KEY_SIZE];
    bool metered, in_sync;
    int64_t confirmed; /* the newest question whose answer was on this node's chain */
    int64_t answered;  /* the question that `head` answers; 0: no answer waits for blocks */
    struct read_head head;

    uint64_t held;    /* how much of this node's chain it has */
    bool keeps_up;    /* with that chain, so responses wait for its copy */
    uint64_t overdue; /* a response has waited in vain for its copy of that block */
};

#define READ_QUEUES (2 * READ_MODES) /* for each mode, one of requests and one of responses */

/* Zeroed, with `has` set, it has no voters. */
struct read_index {
    /* Whether this node's chain has a block that is not above its head. */
    bool (*has)(void *arg, uint64_t height, const uint8_t hash[HASH_SIZE]);
    void *arg;

    /* The owner keeps these current. */
    struct read_head head; /* this node's */
    int64_t alone_us;      /* from when on this node goes on alone; INT64_MAX: it has a quorum */
    int64_t distance_us;   /* the round trip to a quorum */

    struct read_voter *voters;
    size_t voter_count, unmetered;
    uint32_t needed;
    struct read_queue queues[READ_QUEUES];
    int64_t numbered, asked, heard; /* the newest number, question, and question that was answered */
    int64_t asked_metered;
    int64_t recheck_us;
};

void read_index_free(struct read_index *index);

/* The other voters that can be asked, the unmetered ones first, and how many of them make a quorum, with this
 * node if it votes. */
void read_index_set_voters(struct read_index *index, const uint8_t (*keys)[TX_KEY_SIZE], size_t count,
                           size_t unmetered, uint32_t needed);

void read_index_begin(struct read_index *index, struct read_waiter *waiter, struct read_demand demand,
                      int64_t now_us);

/* An answer. Those of strangers, and to questions that were not asked, are ignored. */
void read_index_hear(struct read_index *index, const uint8_t key[TX_KEY_SIZE], int64_t question,
                     const struct read_head *head);

struct read_update {
    struct read_waiter *passed; /* a list */
    bool timed_out;             /* some of them, and some voters are no longer waited for */
    int64_t question;           /* to be sent; 0: none */
    bool to_all;                /* otherwise only to the voters that are not in sync */
    bool to_metered;            /* otherwise only to the others */
    int64_t wake_us;            /* when to step at the latest; INT64_MAX: no need */
};
struct read_update read_index_step(struct read_index *index, int64_t now_us);

#endif
