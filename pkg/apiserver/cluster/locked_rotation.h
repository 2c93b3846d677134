/*
 * Re-encrypts a locked Secret with the key in use. Its key holders are not involved. Instead every validator
 * computes the new ciphertext itself, and signs it (rule L8 in docs/internals/chain-format.md).
 */
#ifndef KATENA_CLUSTER_LOCKED_ROTATION_H
#define KATENA_CLUSTER_LOCKED_ROTATION_H

#include "context/shared.h"

/* Serve the other nodes. No thread runs until one asks. */
void locked_rotation_start(struct api_server *server);
void locked_rotation_stop(struct api_server *server);

/* Blocks. members is {NAME: key}. ERR_NOT_FOUND: there is no such Secret, or it is not locked. */
int locked_rotation_run(struct api_server *server, json_t *members, const char *namespace, const char *name,
                        struct err *err);

#endif
