/*
 * The objects of one kind as they stood at an older position: what has changed since, undone. A page of a
 * list that continues, or a list at an exact resourceVersion, is the newest snapshot with these laid over it.
 */
#ifndef KATENA_WATCH_LIST_PAST_H
#define KATENA_WATCH_LIST_PAST_H

#include "call/call.h"

struct list_past_entry {
    struct buf key;  /* key bytes */
    bool present;    /* false: it did not exist then */
    struct buf text; /* as it stood, when present */
};

struct list_past {
    struct list_past_entry *entries; /* sorted by key bytes */
    size_t count;
};

/* Fills *out from the changes in (since, until] of a kind. ERR_EXPIRED when they are no longer kept. The
 * caller frees it in any case. */
int list_past_read(struct api_server *server, const struct schema_kind *kind, uint64_t since, uint64_t until,
                   struct list_past *out, struct err *err);

/* While a switch of chains is not told to watches: the objects whose key bytes begin with prefix as they know
 * them, where the snapshot has an older version, so that nobody is shown one after a newer one. rv: the
 * position that they know. False: there is no such switch. */
bool list_past_told(struct api_server *server, struct state_snapshot *snapshot, const struct buf *prefix,
                    struct list_past *out, uint64_t *rv);
void list_past_free(struct list_past *past);

/* As list_past_told, for a request that names no version, with a snapshot that belongs to it. */
bool call_told(struct api_call *call, const struct buf *prefix, struct list_past *past, uint64_t *rv);

/* The position that a list for this request has to have at least. Ends a snapshot of the call that is older.
 */
uint64_t call_least_position(struct api_call *call);

#endif
