/* What `katena chain` needs beside history.h: a reader without an API server, and whole blocks. */
#ifndef KATENA_HISTORY_BLOCKS_H
#define KATENA_HISTORY_BLOCKS_H

#include "history/history.h"
#include "history/peers.h"

struct history_source {
    struct blockstore *store;
    int64_t ahead_us; /* how far the chain's time is ahead of the wall clock */
    history_ask_fn ask;
    void (*close)(void *arg); /* with the reader; may be NULL */
    void *arg;
};

/* Such a reader has no keys: encrypted objects are ERR_FORBIDDEN. Nor can it check permissions. */
struct history *history_open_source(const struct history_source *source);

/* The ahead_us of a running node. */
int64_t history_ahead_us(const struct api_server *server);

/* After history_start: whether a peer that did not answer may have older blocks. */
bool history_has_silent_peer(const struct history *history);

/* The block is the caller's. */
int history_block_at(struct history *history, uint64_t height, struct block **out, struct err *err);

/* The block that has the transaction with these first digits, or whose hash has them. In that case *index is
 * HISTORY_WHOLE_BLOCK. It does not search an archive. */
#define HISTORY_WHOLE_BLOCK UINT32_MAX
int history_block_find(struct history *history, const char *digits, struct block **out, uint32_t *index,
                       struct err *err);

/* The entry borrows from the block. */
struct history_entry history_entry_in(const struct history *history, const struct block *block,
                                      uint32_t index);

#endif
