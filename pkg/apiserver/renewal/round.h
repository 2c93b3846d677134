/*
 * A replication round: a node asks the members to serve a Lease renewal. If one of them does not agree, for
 * any reason, the renewal becomes an ordinary write. Pure; one thread at a time.
 */
#ifndef KATENA_RENEWAL_ROUND_H
#define KATENA_RENEWAL_ROUND_H

#include "renewal/table.h"

#define RENEWAL_MEMBERS_MAX 1024

/* The members at the table's head, in an order that all have. */
struct renewal_members {
    size_t count;
    size_t place;                       /* of this node */
    bool complete;                      /* it is among those that are not excluded, and reaches all of them */
    bool excluded[RENEWAL_MEMBERS_MAX]; /* by the version, of which they are unsure (table.h) */
};

struct renewal_round {
    struct renewal_note note; /* of the try under way */
    bool agreed[RENEWAL_MEMBERS_MAX];
    size_t missing;
    unsigned tries;
    bool asking;    /* answers are awaited; otherwise the next try, … */
    int64_t due_us; /* … until then; monotonic */
    bool refused;
};

/* read: the version that the client has renewed. False: it has to be written. */
bool renewal_round_begin(struct renewal_round *round, struct renewal_table *table, uint64_t base,
                         uint64_t read, int64_t time_us);

/* A member's answer. That to another proposal does nothing. */
void renewal_round_hear(struct renewal_round *round, size_t place, const struct renewal_note *answer,
                        int64_t mono_us);

enum renewal_step {
    RENEWAL_WAIT, /* for an answer, or due_us */
    RENEWAL_SEND, /* note to all others; then step again */
    /* These end it. */
    RENEWAL_DONE,   /* the client gets note.renewal.rv */
    RENEWAL_WRITE,  /* the version is closed */
    RENEWAL_SILENT, /* the same, because somebody has not answered */
};
enum renewal_step renewal_round_step(struct renewal_round *round, struct renewal_table *table,
                                     const struct renewal_members *members, const struct renewal_moment *now);

#endif
