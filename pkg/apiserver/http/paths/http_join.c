/* /katena/v1/ca and /katena/v1/join (join.h). What they give is public, or guarded by a token in the body. */
#include "http/http_internal.h"

#include "agents/agents.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "cluster/agent_admit.h"
#include "cluster/agent_request.h"
#include "cluster/join_admit.h"
#include "cluster/join_exchange.h"
#include "pki/rotation.h"

#include <string.h>

/* ?hash= asks for the former CA that a join token names, during its overlap. */
static int get_ca(struct api_exchange *x)
{
    const struct pki *pki = x->server->pki;
    uint8_t hash[PKI_HASH_SIZE];
    bool named = hex_decode(hash, sizeof(hash), exchange_argument(x, "hash", ""));
    buf_puts(x->out, (named ? pki_trusted_ca_by_hash(pki, hash) : NULL) ?: pki_ca_cert(pki));
    x->type = "application/x-pem-file";
    return 0;
}

static int get_challenge(struct api_exchange *x)
{
    uint8_t challenge[JOIN_CHALLENGE_SIZE];
    join_challenge_make(challenge, pki_seal_key(x->server->pki), clock_wall_us() / 1000000);
    join_challenge_encode(x->out, challenge);
    return 0;
}

static int admit(struct api_exchange *x)
{
    mem_auto struct join_request *join = mem_zalloc(sizeof(*join));
    struct join_answer answer;
    char address[HTTP_ADDRESS_MAX];
    int code = join_request_decode(join, buf_str(x->body), x->body->len, &x->err);
    if (!code)
        code = join_admit(x->server, join, http_client_address(x->request, address), &answer, &x->err);
    explicit_bzero(&join->token, sizeof(join->token));
    if (code)
        return code;
    join_answer_encode(x->out, &answer);
    join_answer_free(&answer);
    return 0;
}

static int admit_agent(struct api_exchange *x)
{
    char address[HTTP_ADDRESS_MAX];
    struct api_server *server = x->server;
    return agent_admit(server, agents_renewal_limit(server->agents), x->body,
                       http_client_address(x->request, address), x->out, &x->err);
}

static const char *exchanged_token(const struct api_exchange *x)
{
    return !strcmp(x->name, JOIN_EXCHANGE_NAME) ? SERVER_TOKEN_ID : AGENT_TOKEN_ID;
}

static int get_salt(struct api_exchange *x)
{
    return join_admit_salt(x->server, exchanged_token(x), x->out, &x->err);
}

static int exchange_token(struct api_exchange *x)
{
    char address[HTTP_ADDRESS_MAX];
    return join_admit_exchange(x->server, exchanged_token(x), x->body,
                               http_client_address(x->request, address), x->out, &x->err);
}

const struct api_endpoint http_join_endpoints[] = {
    {"GET", "ca", "", get_ca, .flags = ENDPOINT_PUBLIC | ENDPOINT_LOCAL},
    {"GET", "join", "", get_challenge, .flags = ENDPOINT_PUBLIC},
    {"POST", "join", "", admit, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {"POST", "join", AGENT_JOIN_NAME, admit_agent, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {"GET", "join", JOIN_EXCHANGE_NAME, get_salt, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {"POST", "join", JOIN_EXCHANGE_NAME, exchange_token, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {"GET", "join", JOIN_AGENT_EXCHANGE_NAME, get_salt, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {"POST", "join", JOIN_AGENT_EXCHANGE_NAME, exchange_token, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD},
    {0},
};
