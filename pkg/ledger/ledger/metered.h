/* The ledger's part in metered links (docs/internals/metered-links.md). Any thread. */
#ifndef KATENA_LEDGER_METERED_H
#define KATENA_LEDGER_METERED_H

#include "ledger/ledger.h"

#include <jansson.h>

/* A peer is unmetered after each ledger_peer_up. */
void ledger_peer_metered(struct ledger *ledger, const uint8_t key[TX_KEY_SIZE], bool metered);

/* Whether a Node may have a mark or a limit, without parsing it. */
bool ledger_may_be_marked(const struct state_object *node);

/* A Node at the head, the caller's, for codec/metered.h. NULL: there is none, or it has no mark although
 * only_marked is set. */
json_t *ledger_read_node(struct ledger *ledger, const char *name, bool only_marked);

/* Where a consensus message or a sync frame is divided for compression, so that no two transactions or
 * objects are compressed together: the end of the segment that begins at `offset`. 0: it must not be
 * compressed. Pure.
 */
size_t ledger_message_segment_end(const uint8_t *bytes, size_t len, size_t offset);
size_t ledger_sync_segment_end(const uint8_t *bytes, size_t len, size_t offset);

#endif
