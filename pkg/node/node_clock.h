/*
 * Keeps a server's time (base/clock_agreed.h) at the one that it agrees on with its peers
 * (docs/internals/clocks.md). While all clocks agree, it sends nothing. It has no thread or timer: heartbeats
 * drive it.
 *
 * Any thread; no call waits for a disk, except node_clock_start.
 */
#ifndef KATENA_NODE_CLOCK_H
#define KATENA_NODE_CLOCK_H

#include "node/node_record.h"

#define NODE_CLOCK_FRAME 14 /* the first byte of a report, on the sync channel */

struct node_clock;

/* Sends a frame to all connected peers. It may be called until node_clock_detach. */
typedef void node_clock_send_fn(void *arg, const uint8_t *key, const void *bytes, size_t len);

/* Before certificates are checked and the store is opened: if the host's date is far from the chain's, the
 * time continues from the chain's. All other functions take NULL, and then do nothing. */
struct node_clock *node_clock_start(const char *data_dir, const struct node_record *record);
void node_clock_stop(struct node_clock *clock);

/* Without the chain's lead (ledger_ahead_us). final_us 0: it is unchanged. */
void node_clock_note_chain(struct node_clock *clock, int64_t head_us, int64_t final_us);

void node_clock_attach(struct node_clock *clock, node_clock_send_fn *send, void *arg);
void node_clock_detach(struct node_clock *clock);

/* At a peer's connection and with each heartbeat: the offset of its host's clock from this one's. */
void node_clock_sample(struct node_clock *clock, const uint8_t key[TX_KEY_SIZE], int64_t offset_us,
                       int64_t round_trip_us);
void node_clock_peer_down(struct node_clock *clock, const uint8_t key[TX_KEY_SIZE]);
void node_clock_receive(struct node_clock *clock, const uint8_t key[TX_KEY_SIZE], const void *bytes,
                        size_t len);

/* When the host's clock has been set, or clock_set_fd is readable. That also happens after the time has
 * jumped. */
void node_clock_check(struct node_clock *clock);

#endif
