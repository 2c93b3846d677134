/*
 * Encryption at rest of locked objects. It is deterministic, so key holders can sign the hash of the
 * ciphertext before it is written, and all nodes can confirm a re-encryption. The digest in the lock has a
 * salt that only holders of the encryption key can derive, so it does not help to guess the content. Any
 * thread.
 */
#ifndef KATENA_CONTEXT_LOCKED_BYTES_H
#define KATENA_CONTEXT_LOCKED_BYTES_H

#include "context/encryption_keys.h"
#include "context/shared.h"
#include "lock/content.h"

/* Appends the ciphertext of an object's text, in the format of object_seal. Reads the lock's revision, and
 * sets its digest and ciphertext hash. False: lock_parse refuses the text. */
bool locked_encrypt(struct api_server *server, const struct resource_key *key, const struct buf *text,
                    uint32_t rv_offset, struct lock *lock, uint8_t salt[LOCK_SALT_SIZE], struct buf *out);

/* Appends the text. ERR_CORRUPT: no key decrypts it, or it is not the content that was signed. */
int locked_decrypt(const struct encryption_keys *keys, const struct state_object *state,
                   uint8_t salt[LOCK_SALT_SIZE], struct buf *out, struct err *err);

#endif
