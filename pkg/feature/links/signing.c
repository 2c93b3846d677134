/* Collects the validators' signatures of a statement. Each signs only what its own final state confirms. */
#include "links/links_internal.h"

#include "base/log.h"
#include "client/stack.h"
#include "ledger/node_key.h"
#include "links/bundle.h"
#include "validator/registry.h"

#define PATIENCE_S 5
#define CATCH_UP_STEP_MS 50
#define CATCH_UP_STEPS 60
#define WIDTH 8

static json_t *sign(struct links *links, const json_t *statement, struct err *err)
{
    uint8_t secret_key[NODE_KEY_SIZE];
    mem_auto char *path = mem_printf("%s/chain/node.key", api_data_dir(links->server));
    if (node_key_load(secret_key, path, err))
        return NULL;
    json_t *proof = json_pack("{so}", "statement", json_deep_copy(statement));
    statement_sign(proof, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    return proof;
}

/* ---- for another node ---- */

static int check_history(struct links *links, const json_t *statement, struct err *err)
{
    const char *holder = json_str_or_empty(statement, "holder");
    json_auto_t *receipts = links_receipts(links_store(links), holder);
    json_auto_t *header = links_block(links, (uint64_t)json_int_or(-1, statement, "height"), err);
    const json_t *block = header ?: anchor_last(receipts);
    bool same = !strcmp(json_str_or_empty(statement, "chain"), links->chain.text) &&
                json_equal(json_at(block, "height"), json_at(statement, "height")) &&
                json_equal(json_at(block, "hash"), json_at(statement, "hash")) &&
                json_equal(json_at(block, "time"), json_at(statement, "time")) &&
                links_extends(links, holder, statement) == json_bool_at(statement, "extends");
    return same ? 0 : err_set(err, ERR_CONFLICT, "the nodes have different blocks");
}

static int check(struct links *links, const json_t *statement, struct err *err)
{
    const char *type = json_str_or_empty(statement, "type");
    if (!strcmp(type, "validators"))
        return links_check_set(links, statement, err);
    if (!strcmp(type, "anchor"))
        return check_history(links, statement, err);
    if (!strcmp(type, "export"))
        return check_history(links, statement, err) ?: links_check_export(links, statement, err);
    return err_set(err, ERR_BAD_REQUEST, "unknown type of statement");
}

int links_sign_serve(void *links, const json_t *statement, struct sink answer, struct err *err)
{
    uint64_t height = (uint64_t)json_int_or(-1, statement, "height");
    for (int i = 0; links_final_height(links) < height; i++)
        if (i == CATCH_UP_STEPS || peer_rpc_linger(answer, CATCH_UP_STEP_MS, err))
            return err_set(err, ERR_UNAVAILABLE, "the block is not final on this node");
    json_auto_t *proof = check(links, statement, err) ? NULL : sign(links, statement, err);
    return proof ? peer_rpc_write_json(answer, json_at(proof, "signatures"), err) : err->code;
}

/* ---- from other nodes ---- */

struct signer {
    struct links *links;
    const struct ledger_validator *node;
    json_t *statement, *signatures;
};

static void ask(void *signers, size_t index)
{
    struct signer *signer = (struct signer *)signers + index;
    struct err err;
    if (peer_rpc_ask_json(api_peer_rpc(signer->links->server), signer->node->name, LINKS_SIGN_SERVICE,
                          signer->statement, PATIENCE_S, &signer->signatures, &err))
        log_debug("links", "node %s did not sign a statement: %s", signer->node->name, err.message);
}

static void collect(json_t *proof, struct signer *signers, size_t count)
{
    thread_parallel_for(THREAD("link-sign", .stack_size = CLIENT_STACK_SIZE), count, WIDTH, ask, signers);
    for (size_t i = 0; i < count; i++) {
        struct link_hex key = link_hex(signers[i].node->key);
        const char *signature = json_str_or_empty(signers[i].signatures, key.text);
        if (strlen(signature) == (size_t)2 * TX_SIGNATURE_SIZE)
            json_set_str(json_at(proof, "signatures"), key.text, signature);
        json_decref(signers[i].signatures);
        json_decref(signers[i].statement);
    }
}

json_t *links_prove(struct links *links, json_t *statement, const json_t *set, size_t needed, struct err *err)
{
    mem_auto struct ledger_validator *nodes = mem_alloc(REGISTRY_MAX * sizeof(*nodes));
    size_t count = ledger_validators(api_ledger(links->server), nodes, REGISTRY_MAX), next = 0;
    json_auto_t *proof = sign(links, statement, err);
    for (size_t have; proof && (have = statement_signers(proof, set)) < needed;) {
        struct signer signers[WIDTH];
        size_t asked = 0;
        for (; next < count && asked < WIDTH && have + asked < needed; next++)
            if (nodes[next].live && !nodes[next].self &&
                bundle_lists(json_at(set, "keys"), link_hex(nodes[next].key).text))
                signers[asked++] = (struct signer){links, &nodes[next], json_deep_copy(statement), NULL};
        if (!asked) {
            err_set(err, ERR_UNAVAILABLE, "%zu of the %zu nodes that a proof needs have signed it", have,
                    needed);
            return NULL;
        }
        collect(proof, signers, asked);
    }
    return json_incref(proof);
}
