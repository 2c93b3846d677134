/*
 * Exchanges the server token (pki/server_token.h) for a join token, without sending it
 * (docs/internals/joining.md). The joining node sends, over TLS that is verified by a CA that it does not
 * trust yet:
 *
 *     GET  /katena/v1/join/exchange    the response has the salt
 *     POST /katena/v1/join/exchange    join_exchange_request; the response has the join token, encrypted
 *
 * Both sides run CPace with the hash of that CA as the channel. The joining node can decrypt the response
 * only if the server has the same token and the same CA. Uses random bytes, and does no I/O.
 */
#ifndef KATENA_CLUSTER_JOIN_EXCHANGE_H
#define KATENA_CLUSTER_JOIN_EXCHANGE_H

#include "base/buf.h"
#include "pki/cpace.h"
#include "pki/server_token.h"

#define JOIN_EXCHANGE_NAME "exchange"
#define JOIN_EXCHANGE_PATH "/katena/v1/join/" JOIN_EXCHANGE_NAME
#define JOIN_AGENT_EXCHANGE_NAME "agent-exchange" /* the same for the agent token */
#define JOIN_AGENT_EXCHANGE_PATH "/katena/v1/join/" JOIN_AGENT_EXCHANGE_NAME
#define JOIN_EXCHANGE_SESSION_SIZE 16

struct join_exchange_request {
    uint8_t key[SERVER_TOKEN_KEY_SIZE]; /* the public key of the joining node */
    uint8_t session[JOIN_EXCHANGE_SESSION_SIZE];
    uint8_t share[CPACE_SHARE_SIZE];
};

/* The joining node's state, for one request. Wipe it. */
struct join_exchange {
    struct join_exchange_request request;
    struct cpace cpace;
};

/* ---- the joining node ---- */

int join_exchange_salt_decode(uint8_t salt[SERVER_TOKEN_SALT_SIZE], const struct buf *text, struct err *err);

/* Appends the request to out. */
void join_exchange_begin(struct join_exchange *exchange, struct buf *out,
                         const struct server_token_verifier *verifier, const uint8_t ca_hash[PKI_HASH_SIZE],
                         const uint8_t key[SERVER_TOKEN_KEY_SIZE]);

/* Sets the id and secret of *token. False: the server has another token or CA, or the response is malformed.
 */
bool join_exchange_finish(const struct join_exchange *exchange, const struct buf *response,
                          struct join_token *token);

/* ---- the server ---- */

void join_exchange_salt_encode(struct buf *out, const uint8_t salt[SERVER_TOKEN_SALT_SIZE]);

/* Both fail with ERR_BAD_REQUEST. Each response lets the client test one guess. */
int join_exchange_request_decode(struct join_exchange_request *out, const struct buf *text, struct err *err);
int join_exchange_respond(struct buf *out, const struct join_exchange_request *request,
                          const struct server_token_verifier *verifier, const struct join_token *token,
                          struct err *err);

#endif
