/* See locked_rotation.h. */
#include "cluster/locked_rotation.h"

#include "base/hex.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "context/locked_bytes.h"
#include "ledger/node_key.h"
#include "validator/voiding.h"

#include <sodium.h>
#include <unistd.h>

#define SERVICE "confirm-reencryption"
#define PATIENCE_S 30
#define TRIES_MAX 10
#define PAUSE_US 200000

static void add_write(struct tx *tx, const struct state_object *old,
                      const struct lock_authorization *authorization, const struct lock *next,
                      const struct buf *ciphertext)
{
    buf_auto struct buf lock = BUF_INIT, unlock = BUF_INIT;
    struct tx_index_term terms[TX_INDEX_TERMS_MAX];
    const struct lock_origin_text origin = lock_origin_text(lock_origin_of(old));
    size_t count = 0, position = 0;
    while (count < TX_INDEX_TERMS_MAX && state_term_next(old, &position, &terms[count]))
        count += strcmp(terms[count].name, LOCK_ORIGIN_TERM) != 0;
    if (*origin.text)
        terms[count++] = (struct tx_index_term){LOCK_ORIGIN_TERM, origin.text};
    lock_encode(&lock, next);
    lock_authorization_encode(&unlock, authorization);
    struct tx_input input = {.kind = TX_INPUT_DIRECT,
                             .key = old->key,
                             .unlock = (const uint8_t *)unlock.data,
                             .unlock_len = unlock.len};
    memcpy(input.tx_id, old->tx_id, TX_ID_SIZE);
    tx_add_input(tx, &input);
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = old->key,
                                          .uid = old->uid,
                                          .encoding = TX_CONTENT_SEALED,
                                          .content = (const uint8_t *)ciphertext->data,
                                          .content_len = ciphertext->len,
                                          .rv_offset = old->rv_offset,
                                          .lock = (const uint8_t *)lock.data,
                                          .lock_len = lock.len,
                                          .terms = terms,
                                          .term_count = count});
}

static int reencrypt_state(struct api_server *server, const struct state_object *old, struct tx *tx,
                           uint8_t statement[LOCK_STATEMENT_SIZE], struct err *err)
{
    buf_auto struct buf text = BUF_INIT, ciphertext = BUF_INIT;
    uint8_t salt[LOCK_SALT_SIZE];
    struct lock lock;
    if (!lock_decode(&lock, old->lock, old->lock_len))
        return ERR_NOT_FOUND;
    int rc = locked_decrypt(server->seal_keys, old, salt, &text, err);
    if (rc)
        return rc;
    struct lock_authorization authorization = {.action = LOCK_REENCRYPT, .policy = lock.policy};
    lock_id(authorization.base, &lock);
    memcpy(lock.revision, authorization.base, HASH_SIZE);
    locked_encrypt(server, &old->key, &text, old->rv_offset, &lock, salt, &ciphertext);
    lock_statement(statement, ledger_chain_id(server->ledger), &old->key, &authorization, &lock);
    if (tx)
        add_write(tx, old, &authorization, &lock, &ciphertext);
    return 0;
}

/* Computes the statement to confirm, and adds the write to tx unless that is NULL. */
static int reencrypt(struct api_server *server, const json_t *question, struct tx *tx,
                     uint8_t statement[LOCK_STATEMENT_SIZE], struct err *err)
{
    const struct resource_key key = {"", "secrets", json_str_or_empty(question, "namespace"),
                                     json_str_or_empty(question, "name")};
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_object old;
    int rc = ops->get(snapshot, &key, &old, err) ?: reencrypt_state(server, &old, tx, statement, err);
    ops->snapshot_end(snapshot);
    return rc == ERR_NOT_FOUND ? err_set(err, rc, "the Secret is not locked") : rc;
}

static int on_confirm(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct api_server *server = arg;
    mem_auto char *path = mem_printf("%s/chain/node.key", server->data_dir);
    uint8_t statement[LOCK_STATEMENT_SIZE], secret[NODE_KEY_SIZE], signature[TX_SIGNATURE_SIZE];
    char digits[2 * TX_SIGNATURE_SIZE + 1];
    int rc = reencrypt(server, question, NULL, statement, err) ?: node_key_load(secret, path, err);
    if (rc)
        return rc;
    crypto_sign_detached(signature, NULL, statement, sizeof(statement), secret);
    sodium_memzero(secret, sizeof(secret));
    hex_encode(digits, signature, sizeof(signature));
    json_auto_t *result = json_pack("{ss}", "signature", digits);
    return peer_rpc_write_json(answer, result, err);
}

void locked_rotation_start(struct api_server *server)
{
    peer_rpc_serve(server->neighbours, SERVICE, on_confirm, server);
}

void locked_rotation_stop(struct api_server *server)
{
    peer_rpc_withdraw(server->neighbours, SERVICE);
}

static int add_confirmations(struct api_server *server, json_t *members, const json_t *question,
                             struct tx *tx, struct err *err)
{
    json_auto_t *intent = json_pack("{ss s{}}", "verb", "update", "confirmations");
    buf_auto struct buf text = BUF_INIT;
    const char *name;
    json_t *key;
    json_object_foreach(members, name, key)
    {
        json_auto_t *answer = NULL;
        int rc = peer_rpc_ask_json(server->neighbours, name, SERVICE, question, PATIENCE_S, &answer, err);
        if (rc) {
            err_wrap(err, "%s has not confirmed it", name);
            return rc == ERR_NOT_FOUND ? ERR_STALE : rc;
        }
        json_object_set(json_at(intent, "confirmations"), json_string_value(key),
                        json_at(answer, "signature"));
    }
    json_dump_buf(&text, intent);
    tx_set_intent(tx, text.data, text.len);
    return 0;
}

static int try_once(struct api_server *server, json_t *members, const json_t *question, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    uint8_t statement[LOCK_STATEMENT_SIZE];
    struct tx *tx = tx_new();
    tx_set_user(tx, "system:apiserver", administrators, 1);
    tx_set_verb(tx, "update", "");
    int rc = reencrypt(server, question, tx, statement, err);
    if (!rc)
        rc = add_confirmations(server, members, question, tx, err) ?: ledger_encode(server->ledger, tx, err);
    if (!rc)
        return ledger_submit_wait(server->ledger, tx, NULL, err);
    tx_free(tx);
    return rc;
}

/* A node that is a block behind confirms another version, which the chain refuses. */
int locked_rotation_run(struct api_server *server, json_t *members, const char *namespace, const char *name,
                        struct err *err)
{
    json_auto_t *question = json_pack("{ss ss}", "namespace", namespace, "name", name);
    for (int tries = 1;; tries++) {
        int rc = try_once(server, members, question, err);
        if ((rc != ERR_STALE && rc != ERR_FORBIDDEN) || tries == TRIES_MAX)
            return rc;
        usleep(PAUSE_US);
    }
}
