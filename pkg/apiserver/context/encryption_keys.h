/*
 * The keys for encryption at rest of Secrets: the cluster's first one (pki.h), and later ones, which are
 * stored in pki/seal-later.json as {"keys": [HEX], "inUse": HEX}. One key encrypts; all decrypt, since the
 * history has data of each.
 *
 * Any thread. Reading takes no lock, and a key stays at its address for the lifetime of the set.
 */
#ifndef KATENA_CONTEXT_ENCRYPTION_KEYS_H
#define KATENA_CONTEXT_ENCRYPTION_KEYS_H

#include "pki/pki.h"

#include <jansson.h>

#define ENCRYPTION_KEYS_MAX 1024
#define ENCRYPTION_KEYS_PLANNED_MAX 256 /* the rest is reserved for compromises */

struct encryption_keys;

int encryption_keys_open(struct encryption_keys **out, const char *data_dir,
                         const uint8_t first[PKI_SEAL_KEY_SIZE], struct err *err);
void encryption_keys_free(struct encryption_keys *keys); /* NULL is fine */

const uint8_t *encryption_keys_in_use(const struct encryption_keys *keys);
size_t encryption_keys_count(const struct encryption_keys *keys);
const uint8_t *encryption_keys_at(const struct encryption_keys *keys, size_t index); /* the oldest first */

/* Adds one unless it is there, and perhaps seals with it from now on, unless a later one is in use. It is on
 * the disk before that. */
int encryption_keys_take(struct encryption_keys *keys, const char *digits, bool use, struct err *err);

/* No key has decrypted an object, so this node may have missed a rotation. */
void encryption_keys_note_missing(const struct encryption_keys *keys);
/* fn is called at each such note, and at once if there has been one. It must not block. NULL ends that. */
void encryption_keys_on_missing(struct encryption_keys *keys, void (*fn)(void *arg), void *arg);

/* Adds those of another node's file, only for decryption and only in memory. */
void encryption_keys_remember(struct encryption_keys *keys, const json_t *later);

/* What the file has, for a node that joins: the caller's; NULL: there are no later keys. */
json_t *encryption_keys_later(struct encryption_keys *keys);
int encryption_keys_store(const char *data_dir, const json_t *later, struct err *err);

#endif
