/*
 * The server token: a secret that the user chooses, as in k3s, and that admits nodes until it is rotated or
 * deleted. It may be weak, so it is never sent or stored (docs/internals/joining.md). Its Secret is that of a
 * join token (join_secret.h) with the id SERVER_TOKEN_ID, and holds a verifier that only nodes can decrypt.
 * The agent token is the same with the id AGENT_TOKEN_ID, and admits only agents.
 *
 * No I/O; any thread. Wipe verifiers after use.
 */
#ifndef KATENA_PKI_SERVER_TOKEN_H
#define KATENA_PKI_SERVER_TOKEN_H

#include "pki/join_token.h"
#include "pki/pki.h"

#include <jansson.h>

#define SERVER_TOKEN_ID "server" /* random ids have no vowels */
#define SERVER_TOKEN_NAME JOIN_TOKEN_NAME_PREFIX SERVER_TOKEN_ID
#define AGENT_TOKEN_ID "agents"
#define AGENT_TOKEN_NAME JOIN_TOKEN_NAME_PREFIX AGENT_TOKEN_ID
#define SERVER_TOKEN_MAX 1024      /* bytes of the text */
#define SERVER_TOKEN_WEAK_BELOW 16 /* a shorter one gets a warning */
#define SERVER_TOKEN_SALT_SIZE 16
#define SERVER_TOKEN_KEY_SIZE 32

struct server_token_verifier {
    uint8_t salt[SERVER_TOKEN_SALT_SIZE];
    uint8_t hash[SERVER_TOKEN_KEY_SIZE];
};

/* Checks the value of --token. *secret points into text, or is NULL if text is a join token (join_token.h).
 * ERR_INVALID does not repeat the text. */
int server_token_parse(const char **secret, const char *text, struct err *err);
/* The same where k3s' form of an agent token is valid, too. */
int agent_token_parse(const char **secret, const char *text, struct err *err);

/* Computes the hash for the verifier's salt. It takes 32 MiB and about a tenth of a second, so it must not
 * run on behalf of a client. Fails only without that memory. */
int server_token_hash(struct server_token_verifier *verifier, const char *secret, struct err *err);

/* The public key for which verifiers are encrypted. It is the same on all nodes. */
void server_token_public_key(uint8_t out[SERVER_TOKEN_KEY_SIZE], const uint8_t seal_key[PKI_SEAL_KEY_SIZE]);

/* A new Secret, with a random salt. As slow as server_token_hash. */
int server_token_make(json_t **out, const char *secret, const uint8_t public_key[SERVER_TOKEN_KEY_SIZE],
                      struct err *err);

/* Turns such a new Secret into that of the agent token. labels and taints may be NULL. */
void server_token_for_agents(json_t *secret, const char *labels, const char *taints);

/* The verifier in a stored Secret, which may be NULL. False: it has none that is intact and of this cluster.
 */
bool server_token_open(struct server_token_verifier *out, const json_t *stored,
                       const uint8_t seal_key[PKI_SEAL_KEY_SIZE]);

/* Sets the id and secret of the join token for a node that has proved the server token. That token is valid
 * only with this node key, and only until the Secret gets another verifier. */
void server_token_grant(struct join_token *token, const json_t *stored,
                        const uint8_t node_key[SERVER_TOKEN_KEY_SIZE],
                        const uint8_t seal_key[PKI_SEAL_KEY_SIZE]);
bool server_token_granted(const struct join_token *token, const json_t *stored,
                          const uint8_t node_key[SERVER_TOKEN_KEY_SIZE],
                          const uint8_t seal_key[PKI_SEAL_KEY_SIZE]);

#endif
