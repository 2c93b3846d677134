/*
 * Keeps a late copy of a transaction out of the chain, since another producer may have rejected it meanwhile
 * (docs/internals/consensus.md#late-copies).
 *
 * A change *unblocks* a transaction if it may remove a reason for rejecting it, as the deletion of an object
 * does for its creation. This table has the height of the latest such change for each hash of what it
 * concerns. So its size is fixed, and a collision only makes a transaction seem unblocked. Pure; one thread.
 */
#ifndef KATENA_FACTORY_UNBLOCKING_H
#define KATENA_FACTORY_UNBLOCKING_H

#include "state/state.h"

/* The text of the rejection of such a copy, with ERR_UNAVAILABLE. Its origin sends it again if it still
 * waits. */
#define UNBLOCKING_SEND_AGAIN "the state has changed since the transaction was sent"

/* The changes up to that height are unknown. Freed with free. */
struct unblocking *unblocking_new(uint64_t height);

void unblocking_note(struct unblocking *u, const struct state_change *changes, size_t count, uint64_t height);

/* Whether a change after tx->sent_height may have unblocked a transaction that is valid in the view. */
bool unblocking_concerns(const struct unblocking *u, const struct tx *tx, struct state_view *view);

#endif
