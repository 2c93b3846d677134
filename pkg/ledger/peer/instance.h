/*
 * The number that a node draws when it starts and tells in HELLO, so that others know a new start from a
 * second connection. Its lower half follows from the upper one and the node's key: so others see that this
 * process says in the chain what its program can (validator/program.h). The first release draws both halves.
 */
#ifndef KATENA_PEER_INSTANCE_H
#define KATENA_PEER_INSTANCE_H

#include "peer/peer.h"

uint64_t instance_draw(const uint8_t key[PEER_KEY_SIZE]);
bool instance_says_program(uint64_t instance, const uint8_t key[PEER_KEY_SIZE]);

#endif
