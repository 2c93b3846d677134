/* What the files of the reader share. */
#ifndef KATENA_HISTORY_HISTORY_INTERNAL_H
#define KATENA_HISTORY_HISTORY_INTERNAL_H

#include "history/blocks.h"

#define HISTORY_CACHED_BLOCKS 8

struct history {
    struct api_server *server; /* NULL: opened on a store */
    struct history_source source;
    struct history_archive archive;
    struct older *older; /* NULL until a block is missing */
    /* Neighbouring changes replace versions of the same few blocks. */
    struct block *cached[HISTORY_CACHED_BLOCKS];
    unsigned turn;
    struct buf record;  /* the bytes of what history_replaced gave last */
    json_t *node_names; /* by the digits of their keys */
    json_t *births;     /* by namespace: the position from which the present one is known to exist */
};

/* ---- store.c: the node's own store; times are the chain's ---- */

int history_store_start(struct blockstore *store, struct history_start *out, struct err *err);
/* The height of what has these digits, as for history_block_find. */
int history_store_find(struct blockstore *store, const char *digits, uint64_t *height, struct err *err);
/* Copies the present version of an object into record, into which *out points. False: there is none. */
bool history_store_object(struct blockstore *store, const struct resource_key *key, struct buf *record,
                          struct state_object *out);

/* ---- older.c: the peers' blocks from before this node joined. ERR_GONE (err not set): no peer has it ----
 */

int older_open(struct older **out, const struct history_source *source, struct err *err);
void older_close(struct older *older);
/* Where the history begins with the peers' help, in the chain's time. */
struct history_start older_start(const struct older *older);
/* A peer that did not answer and might have more; NULL: none. */
const char *older_silent_peer(const struct older *older);
int older_block_at(struct older *older, uint64_t height, struct block **out, struct err *err);
int older_find(struct older *older, const char *digits, uint64_t *height, struct err *err);
/* As blockstore_undo_at, for the output at rv in the block of that height. */
int older_undo_at(struct older *older, uint64_t height, uint64_t rv, struct buf *record, struct err *err);

/* ---- reader.c ---- */

/* The error for what lies before the kept history. */
int history_fail_too_old(struct history *history, const char *what, struct err *err);
/* An entry that is valid until the next such call. ERR_GONE (err not set): it is not kept. */
int history_peek(struct history *history, const uint8_t id[TX_ID_SIZE], bool ask_peers,
                 struct history_entry *out, struct err *err);

/* ---- objects.c ---- */

/* The version that the output at rv, in the block of that height, has replaced. Valid until the next call of
 * the reader. */
int history_replaced(struct history *history, const struct tx_input *input, uint64_t height, uint64_t rv,
                     struct state_object *out, struct err *err);
/* The same for a version whose block is kept, and which may still be the present one. */
int history_recent(struct history *history, const struct tx_input *version, struct state_object *out,
                   struct err *err);
int history_parse(struct history *history, const struct state_object *state, json_t **out, struct err *err);

/* ---- summary.c ---- */

/* As history_summarize, for objects that the caller has stripped. */
void history_summarize_stripped(struct buf *out, json_t *before, json_t *after);

/* ---- actor.c ---- */

/* Remembers the name for a node key that this entry retires. */
void history_note_retired_key(struct history *history, const struct history_entry *entry);

/* ---- access.c ---- */

/* The two halves of history_may_read: the present rights, and the first position that they are good for. */
bool history_has_rights(struct history *history, const struct api_user *user, const struct resource_key *key);
uint64_t history_rights_begin(struct history *history, const struct api_user *user,
                              const struct resource_key *key);

#endif
