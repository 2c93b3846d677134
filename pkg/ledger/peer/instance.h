/*
 * The instance ID: a random number that a node draws at its start and sends in HELLO, so that peers can
 * distinguish a restart from a second connection. Its lower half is derived from the upper half and the
 * node's key, which signals that this process publishes its binary's capabilities in the chain
 * (validator/program.h). In 0.1.0 both halves are random.
 */
#ifndef KATENA_PEER_INSTANCE_H
#define KATENA_PEER_INSTANCE_H

#include "peer/peer.h"

uint64_t instance_draw(const uint8_t key[PEER_KEY_SIZE]);
bool instance_says_program(uint64_t instance, const uint8_t key[PEER_KEY_SIZE]);

#endif
