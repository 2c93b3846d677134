/*
 * The service with which nodes give each other old blocks (docs/internals/history.md). Any thread; the calls
 * block. Questions are JSON, and answers are encoded with chain/wire.h:
 *
 *   {"ask": "start"}                 u8 enum history_cause | u64 height | u64 time of the chain
 *   {"ask": "headers", "height": N}  up to HISTORY_PAGE_HEADERS headers, from N downwards
 *   {"ask": "blocks", "height": N}   up to HISTORY_PAGE_BLOCKS blocks, from N downwards. Each is: bytes block
 * | bytes (for each output: bytes of blockstore_undo_at, or none)
 *   {"ask": "find", "id": DIGITS}    u64 height of the block that has this hash or this transaction
 */
#ifndef KATENA_HISTORY_PEERS_H
#define KATENA_HISTORY_PEERS_H

#include "blockstore/blockstore.h"
#include "context/shared.h"

#define HISTORY_PAGE_HEADERS 4096
#define HISTORY_PAGE_BLOCKS 256
#define HISTORY_ANSWER_MAX (2 * (size_t)BLOCK_BYTES_MAX)

void *history_peers_start(struct api_server *server); /* returns server */
void history_peers_stop(void *server);

/* Appends the answer of this store alone. ERR_GONE: it lacks that block. */
int history_peers_answer(struct blockstore *store, const json_t *question, struct buf *answer,
                         struct err *err);

/* Puts a question to a node. ERR_METHOD: it is this node, or runs a release without the service. */
typedef int (*history_ask_fn)(void *arg, const char *node, const json_t *question, struct buf *answer,
                              struct err *err);
/* The one for a struct api_server. It fails at once for a node that is not connected. */
int history_peers_ask(void *server, const char *node, const json_t *question, struct buf *answer,
                      struct err *err);

#endif
