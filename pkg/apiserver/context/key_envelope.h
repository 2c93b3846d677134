/*
 * A bundle of keys (pki/rotation.h), encrypted for the node keys of some members:
 *
 *     {"generation": N, "compromisedGeneration": N, "issuer": KEY, "ciphertext": BASE64, "recipients": {KEY:
 * BASE64}}
 *
 * The bundle is in a secretbox, whose key and hash each recipient gets in a box from the issuer. So a
 * recipient also knows who has created the keys. No I/O; any thread.
 */
#ifndef KATENA_CONTEXT_KEY_ENVELOPE_H
#define KATENA_CONTEXT_KEY_ENVELOPE_H

#include "ledger/node_key.h"

#include <jansson.h>

/* The names in `recipients` are public node keys in hexadecimal; invalid ones are skipped. The caller's. */
json_t *key_envelope_make(const json_t *bundle, json_t *recipients, const uint8_t issuer[NODE_KEY_SIZE]);

/* ERR_NOT_FOUND: this node is no recipient. ERR_CORRUPT: the envelope is not what its issuer has made. */
int key_envelope_open(json_t **bundle, const json_t *envelope, const uint8_t node_key[NODE_KEY_SIZE],
                      struct err *err);

#endif
