/*
 * The secret of a dashboard session, and what a node stores in its place: a hash that identifies the session,
 * and the user's token encrypted with a key that only the secret gives. Any thread.
 */
#ifndef KATENA_SESSIONS_SESSION_SECRET_H
#define KATENA_SESSIONS_SESSION_SECRET_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define SESSIONS_PREFIX "katena-ui-" /* of all secrets */
#define SESSION_RANDOM_BYTES 16
#define SESSION_SECRET_SIZE (sizeof(SESSIONS_PREFIX) + (size_t)2 * SESSION_RANDOM_BYTES)
#define SESSION_ID_SIZE 32

void session_secret_draw(char out[SESSION_SECRET_SIZE]);
void session_secret_id(uint8_t out[SESSION_ID_SIZE], const char *secret);

/* Copies of a credential, the caller's, in which "encryptedToken" replaces "token", or the reverse. NULL: it
 * does not decrypt. */
json_t *session_secret_encrypt(const json_t *credential, const char *secret);
json_t *session_secret_decrypt(const json_t *credential, const char *secret);

#endif
