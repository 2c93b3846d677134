/* The server side of the join protocol: validates a join request, and builds the response. */
#ifndef KATENA_CLUSTER_JOIN_ADMIT_H
#define KATENA_CLUSTER_JOIN_ADMIT_H

#include "cluster/join.h"
#include "context/shared.h"

/* Registers the node that asks, and fills *out (join_answer_free). Blocks until the registration is in a
 * durable block. A request that was granted before is granted again as long as its token is good. Errors are
 * worded for whoever starts the joining node. address is the client's. */
int join_admit(struct api_server *server, const struct join_request *request, const char *address,
               struct join_answer *out, struct err *err);

/* The responses of join_exchange.h, for SERVER_TOKEN_ID or AGENT_TOKEN_ID. ERR_UNAVAILABLE: the cluster has
 * no such token. ERR_TOO_MANY: there were too many wrong guesses (guess_limit.h). */
int join_admit_salt(struct api_server *server, const char *id, struct buf *out, struct err *err);
int join_admit_exchange(struct api_server *server, const char *id, const struct buf *body,
                        const char *address, struct buf *out, struct err *err);

/* Checks the token of the agent with this key. *secret is its Secret, the caller's, also after a failure. */
int join_admit_agent_token(struct api_server *server, const struct join_token *token,
                           const uint8_t key[TX_KEY_SIZE], const char *address, json_t **secret,
                           struct err *err);
/* Uses up a single-use token, unless the same user has. ERR_CONFLICT: the Secret has changed. */
int join_admit_claim_token(struct client *client, json_t *secret, const char *user, struct err *err);

#endif
