/*
 * The authenticated encryption of one request and its response between two clusters:
 *
 *     request:   the client's public key | nonce | XChaCha20-Poly1305 of a JSON object
 *     response:  nonce | the same
 *
 * Each direction has its own key. The request's nonce is the associated data of both, so a response fits only
 * its request. Any thread.
 */
#ifndef KATENA_LINKS_ENVELOPE_H
#define KATENA_LINKS_ENVELOPE_H

#include "base/buf.h"
#include "object/link_identity.h"

#include <jansson.h>

#define ENVELOPE_NONCE_SIZE 24

struct envelope {
    uint8_t send_key[LINK_KEY_SIZE], receive_key[LINK_KEY_SIZE], request_nonce[ENVELOPE_NONCE_SIZE];
};

/* The client's side. False: the server's key is invalid. Opening returns the caller's object, or NULL. */
bool envelope_write_request(struct envelope *envelope, const struct link_keys *own,
                            const uint8_t server[LINK_KEY_SIZE], const json_t *message, struct buf *out);
json_t *envelope_open_response(const struct envelope *envelope, const struct buf *bytes);

/* The server's side. The sender is only claimed until the request opens; NULL: the bytes are too short. */
const uint8_t *envelope_sender(const struct buf *bytes);
json_t *envelope_open_request(struct envelope *envelope, const struct link_keys *own,
                              const struct buf *bytes);
void envelope_write_response(const struct envelope *envelope, const json_t *message, struct buf *out);

#endif
