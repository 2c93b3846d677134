/*
 * A release manifest: a text that names binaries, and an Ed25519 signature of it by a key that no node has.
 * Pure.
 *
 *   {"version": "0.4.0", "signed": MICROSECONDS, "programs": {"amd64": {"digest": SHA-256, "size": N}}}
 *
 * Keys and signatures are written in hexadecimal.
 */
#ifndef KATENA_AUTOUPGRADE_RELEASE_H
#define KATENA_AUTOUPGRADE_RELEASE_H

#include "blob/blob.h"

#define RELEASE_KEY_SIZE 32
#define RELEASE_KEY_MAX (2 * RELEASE_KEY_SIZE + 1)
#define RELEASE_SIGNATURE_MAX 129

/* Debian's names. */
#define RELEASE_ARCHITECTURES 2
extern const char *const release_architectures[RELEASE_ARCHITECTURES];

void release_public_key(char out[RELEASE_KEY_MAX], const uint8_t secret[RELEASE_KEY_SIZE]);
void release_sign(char out[RELEASE_SIGNATURE_MAX], const char *text, const uint8_t secret[RELEASE_KEY_SIZE]);

/* The caller's; NULL, with nothing of the text read, unless that key has signed it. */
json_t *release_open(const char *text, const char *signature, const char *public_key, struct err *err);

/* False: it has none for that architecture. */
bool release_program(struct blob *out, const json_t *release, const char *architecture);

/* Whether a node may go on to it. A signature holds for ever, so whoever may write the API could otherwise
 * bring back a program with known holes. signed_us: of the release that runs; 0: none. */
int release_check_later(const json_t *release, const char *version, int64_t signed_us, struct err *err);

#endif
