/*
 * The objects of one kind as they were at an older position, with the later changes undone. A continued page
 * of a list, or a list at an exact resourceVersion, is the newest snapshot with these overlaid.
 */
#ifndef KATENA_WATCH_LIST_PAST_H
#define KATENA_WATCH_LIST_PAST_H

#include "context/call.h"

struct list_past_entry {
    struct buf key;  /* key bytes */
    bool present;    /* false: it did not exist then */
    struct buf text; /* as it stood, when present */
    uint64_t rv;     /* of that; only call_told tells it */
};

/* The order of lists. */
int key_bytes_compare(const struct buf *a, const struct buf *b);

struct list_past {
    struct list_past_entry *entries; /* sorted by key bytes */
    size_t count;
    uint64_t fork_rv; /* of call_told: up to here both branches are one */
};

/* Fills *out from the changes in (since, until] of a kind. ERR_EXPIRED when they are no longer kept. The
 * caller frees it in any case. */
int list_past_read(struct api_server *server, const struct schema_kind *kind, uint64_t since, uint64_t until,
                   struct list_past *out, struct err *err);

void list_past_free(struct list_past *past);

/* For a client's request that names no version, so that nobody is shown an older state after a newer one.
 * While a switch of chains is not told to watches: the objects of key (as for key_encode) as they know them,
 * where the call's snapshot has an older state, and *rv, the position that they know; else that is 0. 429
 * where some are older and it is not known any more how they were seen. */
int call_told(struct api_call *call, const struct resource_key *key, struct list_past *past, uint64_t *rv);

/* The same for what can only show the chain as it is: 429 where that may be older. */
int call_check_placed(struct api_call *call);

/* The position that a list for this request has to have at least, if its snapshot begins after this. */
uint64_t call_least_position(const struct api_call *call);

#endif
