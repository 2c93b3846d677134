/* See agent_confirm.h. */
#include "cluster/agent_confirm.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "client/stack.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "ledger/node_key.h"

#include <string.h>

#define SERVICE "agent-trust"
#define PATIENCE_S 5
#define QUESTIONS_AT_ONCE 4

int agent_confirm_current(struct api_server *server, struct agent_trust *out, struct err *err)
{
    json_auto_t *members = nodes_list(server);
    const json_t *member;
    uint8_t key[TX_KEY_SIZE];
    size_t i;
    *out = (struct agent_trust){.server_count = 0};
    json_array_foreach(json_at(members, "items"), i, member)
    {
        if (!nodes_is_leaving(member) && hex_decode(key, sizeof(key), json_str_or_empty(member, "key")))
            agent_trust_add(out, key);
    }
    return pki_ca_hash(out->ca_hash, pki_ca_cert(server->pki), err);
}

static int serve(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct api_server *server = arg;
    struct agent_trust trust;
    uint8_t nonce[AGENT_NONCE_SIZE], secret_key[NODE_KEY_SIZE];
    mem_auto char *path = mem_printf("%s/chain/node.key", server->data_dir);
    if (!hex_decode(nonce, sizeof(nonce), json_str_or_empty(question, "nonce")))
        return err_set(err, ERR_BAD_REQUEST, "the request has no nonce");
    if (agent_confirm_current(server, &trust, err) || node_key_load(secret_key, path, err))
        return err->code;
    json_auto_t *signature = agent_trust_sign(&trust, nonce, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    return peer_rpc_write_json(answer, signature, err);
}

struct gathering {
    struct peer_rpc *rpc;
    char nonce[2 * AGENT_NONCE_SIZE + 1];
    const char *names[AGENT_PINS_MAX];
    json_t *answers[AGENT_PINS_MAX];
};

static void ask(void *arg, size_t i)
{
    struct gathering *g = arg;
    json_auto_t *question = json_pack("{ss}", "nonce", g->nonce);
    struct err err;
    if (g->names[i] &&
        peer_rpc_ask_json(g->rpc, g->names[i], SERVICE, question, PATIENCE_S, &g->answers[i], &err))
        log_warn("join", "%s did not confirm the CA for an agent: %s", g->names[i], err.message);
}

/* NULL: no running member has the key. */
static const char *running_member(const json_t *members, const uint8_t key[TX_KEY_SIZE])
{
    char digits[2 * TX_KEY_SIZE + 1];
    const json_t *member;
    size_t i;
    hex_encode(digits, key, TX_KEY_SIZE);
    json_array_foreach(json_at(members, "items"), i, member)
    {
        if (nodes_is_running(member) && !strcmp(json_str_or_empty(member, "key"), digits))
            return json_str(member, "name");
    }
    return NULL;
}

json_t *agent_confirm_gather(struct api_server *server, const struct agent_trust *known,
                             const uint8_t nonce[AGENT_NONCE_SIZE])
{
    json_auto_t *members = nodes_list(server);
    struct gathering g = {.rpc = server->neighbours};
    hex_encode(g.nonce, nonce, AGENT_NONCE_SIZE);
    for (size_t i = 0; i < known->server_count; i++)
        g.names[i] = running_member(members, known->servers[i]);
    thread_parallel_for(THREAD("agent-trust", .stack_size = CLIENT_STACK_SIZE), known->server_count,
                        QUESTIONS_AT_ONCE, ask, &g);
    json_t *signatures = json_object();
    for (size_t i = 0; i < known->server_count; i++) {
        char key[2 * TX_KEY_SIZE + 1];
        hex_encode(key, known->servers[i], TX_KEY_SIZE);
        json_object_set(signatures, key, json_at(g.answers[i], key));
        json_decref(g.answers[i]);
    }
    return signatures;
}

void agent_confirm_start(struct api_server *server)
{
    peer_rpc_serve(server->neighbours, SERVICE, serve, server);
}

void agent_confirm_stop(struct api_server *server)
{
    peer_rpc_withdraw(server->neighbours, SERVICE);
}
