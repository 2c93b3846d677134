/*
 * Early lease release: the message that a guard (guard.h) sends to the voting nodes after katena has exited
 * and the leader file says false, so that they need not wait for their promises to expire. Delivery is best
 * effort: nothing depends on it.
 */
#ifndef KATENA_LEADER_ELECTION_LEASE_RELEASE_H
#define KATENA_LEADER_ELECTION_LEASE_RELEASE_H

#include "base/buf.h"

/* text: JSON, the directions of struct components_options with a "question". Waits 2 s at most. */
void lease_release_send(const struct buf *text);

#endif
