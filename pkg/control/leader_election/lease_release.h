/*
 * What a guard tells the voting nodes when its katena has ended and the file says false, so that they need
 * not let their promises run out. Nothing depends on its arrival.
 */
#ifndef KATENA_LEADER_ELECTION_LEASE_RELEASE_H
#define KATENA_LEADER_ELECTION_LEASE_RELEASE_H

#include "base/buf.h"

/* text: JSON, the directions of struct components_options with a "question". Waits 2 s at most. */
void lease_release_send(const struct buf *text);

#endif
