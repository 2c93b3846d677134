/* What servers (node_join.c) and agents (agent_join.c) share to join: finding a server, and verifying it. */
#ifndef KATENA_NODE_JOIN_INTERNAL_H
#define KATENA_NODE_JOIN_INTERNAL_H

#include "cluster/join.h"
#include "https/https.h"
#include "ledger/node_key.h"
#include "node/node_join.h"
#include "pki/server_token.h"

#define JOIN_HOST_MAX 254

/* One address of one server. */
struct join_server {
    char host[JOIN_HOST_MAX];
    char port[8];
    char address[128]; /* this very one, with the port */
};

struct joiner {
    const struct node_join_options *options;
    const char *server_token; /* NULL: the user has given a join token */
    struct join_token token;  /* its id is empty until a server token is exchanged for it */
    struct server_token_verifier verifier;
    bool has_verifier;
    bool mismatched; /* a server has a different server token */
    bool probes;     /* it only compares the server's CA with its own */
    int warned_code;
    int64_t warned_us;
    uint8_t secret_key[NODE_KEY_SIZE];
    struct restored_data data;
    struct https_client *https;
    char *ca; /* the only one that it trusts; NULL: it verifies nothing yet */
    struct https_answer heard;
    struct join_answer answer;

    /* NULL for a server. Sends the last request, when heard has the challenge. */
    int (*as_agent)(struct joiner *joiner, const struct join_server *server, struct err *err);
    bool renews; /* it sends no token, and as_agent verifies the CA, whose hash is in token */
};

/* One request, a POST unless post is NULL. The response is in joiner->heard. */
int joiner_ask(struct joiner *joiner, const struct join_server *server, const char *path,
               const struct buf *post, struct err *err);

/* Tries the servers until one admits the node. *refused: another attempt would not help. */
int joiner_try_all(struct joiner *joiner, bool *refused, struct err *err);
/* Repeats that for some time. */
int joiner_try_patiently(struct joiner *joiner, struct err *err);

void joiner_free(struct joiner *joiner);

#endif
