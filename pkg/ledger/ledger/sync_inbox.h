/*
 * The queue from the network's thread to the thread that fetches a snapshot (ledger/sync.h). Checking a
 * manifest, writing a chunk and building the store can take seconds, and a network thread that waited for
 * them would lose its connections.
 *
 * Threads: any may put, and never waits for the one that takes.
 */
#ifndef KATENA_LEDGER_SYNC_INBOX_H
#define KATENA_LEDGER_SYNC_INBOX_H

#include "chain/tx.h"

#include <pthread.h>
#include <stddef.h>
#include <stdint.h>

#define SYNC_INBOX_BYTES_MAX (32u << 20)

enum sync_event_type { SYNC_EVENT_UP, SYNC_EVENT_DOWN, SYNC_EVENT_FRAME };

struct sync_event {
    struct sync_event *next;
    enum sync_event_type type;
    uint8_t key[TX_KEY_SIZE]; /* of the peer */
    int64_t arrived_us;       /* monotonic */
    size_t len;
    uint8_t bytes[]; /* of a frame */
};

struct sync_inbox {
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct sync_event *first, **end;
    size_t bytes;
};

void sync_inbox_init(struct sync_inbox *inbox);
void sync_inbox_free(struct sync_inbox *inbox);

/* Copies the bytes. A frame is dropped once SYNC_INBOX_BYTES_MAX are queued. A peer's DOWN replaces its
 * earlier events. */
void sync_inbox_put(struct sync_inbox *inbox, enum sync_event_type type, const uint8_t key[TX_KEY_SIZE],
                    const void *bytes, size_t len);

/* Returns all events, oldest first, or NULL if there is none until that monotonic time. The caller frees each
 * with free(). */
struct sync_event *sync_inbox_take(struct sync_inbox *inbox, int64_t until_us);

#endif
