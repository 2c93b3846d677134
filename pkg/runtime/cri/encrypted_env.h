/*
 * Encryption at rest for environment variables that hold Secrets, whose plaintext must not reach the disk.
 *
 * CRI can pass a variable only within the container's configuration, which the runtime stores. So the kubelet
 * passes encrypted strings, and the wrapper around runc decrypts them in memory (oci_runtime.h):
 *
 *   katena-sealed: base64(nonce 24 | XChaCha20-Poly1305 of the text)
 *
 * The key is derived from the one that encrypts Secrets at rest.
 */
#ifndef KATENA_CRI_ENCRYPTED_ENV_H
#define KATENA_CRI_ENCRYPTED_ENV_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ENCRYPTED_ENV_KEY_SIZE 32
#define ENCRYPTED_ENV_PREFIX "katena-sealed:"

/* Appends the sealed form of a text. */
void encrypted_env_put(struct buf *out, const uint8_t key[ENCRYPTED_ENV_KEY_SIZE], const char *text,
                       size_t len);

bool encrypted_env_is_encrypted(const char *text);

/* Appends what a sealed text holds. ERR_CORRUPT: it is none, or was made with another key. */
int encrypted_env_decrypt(struct buf *out, const uint8_t key[ENCRYPTED_ENV_KEY_SIZE], const char *text,
                          struct err *err);

#endif
