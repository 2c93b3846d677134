/*
 * The messages with which an agent joins, and renews its certificate (docs/internals/joining.md#agents). They
 * take the place of the third request of join.h. Pure.
 */
#ifndef KATENA_CLUSTER_AGENT_REQUEST_H
#define KATENA_CLUSTER_AGENT_REQUEST_H

#include "cluster/join.h"

#define AGENT_JOIN_NAME "agent"
#define AGENT_JOIN_PATH JOIN_PATH "/" AGENT_JOIN_NAME
#define AGENT_NONCE_SIZE 32
#define AGENT_PINS_MAX 15
#define AGENT_LIST_MAX 4096

/* What an agent trusts: a CA, and the node keys of the servers that can confirm the next one. */
struct agent_trust {
    uint8_t ca_hash[PKI_HASH_SIZE];
    uint8_t servers[AGENT_PINS_MAX][TX_KEY_SIZE]; /* ascending */
    size_t server_count;
};

/* Adds a server. The lowest keys stay, so that all servers choose the same ones. */
void agent_trust_add(struct agent_trust *trust, const uint8_t key[TX_KEY_SIZE]);
bool agent_trust_equal(const struct agent_trust *a, const struct agent_trust *b);
json_t *agent_trust_encode(const struct agent_trust *trust);
bool agent_trust_decode(struct agent_trust *out, const json_t *value);

/* A server's confirmation: a new object with one member, from its key to its signature. */
json_t *agent_trust_sign(const struct agent_trust *trust, const uint8_t nonce[AGENT_NONCE_SIZE],
                         const uint8_t secret_key[64]);
/* Whether at least half of the servers of known have signed next, in an object of such members. */
bool agent_trust_confirmed(const struct agent_trust *known, const struct agent_trust *next,
                           const uint8_t nonce[AGENT_NONCE_SIZE], const json_t *signatures);

struct agent_join_request {
    char name[REGISTRY_NAME_MAX];
    uint8_t key[TX_KEY_SIZE];  /* by which it is registered */
    char certificate_key[512]; /* pki/client_key.h */
    uint8_t challenge[JOIN_CHALLENGE_SIZE], nonce[AGENT_NONCE_SIZE];

    struct join_token token;                             /* without an id, this is a renewal */
    char labels[AGENT_LIST_MAX], taints[AGENT_LIST_MAX]; /* kubelet/node/registration.h; may be empty */

    struct agent_trust trust; /* for a renewal: what it has */
    int64_t joined_rv;        /* likewise, from the response to its join */
};

/* Sets the key, and signs. The text has the token: wipe it. */
void agent_join_request_encode(struct buf *out, struct agent_join_request *request,
                               const uint8_t secret_key[64]);
/* ERR_BAD_REQUEST or ERR_INVALID: it is malformed. ERR_UNAUTHORIZED: it is not signed by its key. */
int agent_join_request_decode(struct agent_join_request *out, const void *text, size_t len, struct err *err);

#endif
