/*
 * Authorization of join tokens. A join token gives access to the cluster's keys, so it requires more than
 * permission to write its Secret: the verb "post" on JOIN_TOKENS_PATH. The Secret's writer is checked for
 * that permission, and the node that accepts the write adds its approval: a keyed hash over the Secret's uid
 * and everything that the token allows (pki/join_secret.h). So a copy of a deleted token's Secret is valid
 * only if a user with that permission created it.
 *
 * A node of 0.1.0 adds no approval. Without one, the permission of the Secret's last writer counts, for as
 * long as the chain retains that transaction.
 */
#include "admission/join_approval.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "context/call.h"
#include "object/quote.h"
#include "pki/join_secret.h"
#include "pki/pki.h"
#include "pki/rotation.h"

static const struct rbac_attributes right = {.verb = "post", .path = JOIN_TOKENS_PATH};

static bool writer_has_right(struct api_server *server, const uint8_t tx_id[TX_ID_SIZE])
{
    struct tx *tx = NULL;
    struct err err;
    if (blockstore_tx(ledger_store(server->ledger), tx_id, &tx, &err))
        return false;
    const struct api_user user = {
        .name = tx->user, .uid = "", .groups = tx->groups, .group_count = tx->group_count};
    bool allowed = api_authorize(server, &user, &right, &err) == 0;
    tx_free(tx);
    return allowed;
}

bool join_approved(struct api_server *server, const json_t *secret, const uint8_t tx_id[TX_ID_SIZE])
{
    switch (join_secret_approval(secret, pki_seal_key(server->pki))) {
    case JOIN_APPROVED:
        return true;
    case JOIN_REFUSED:
        return false;
    case JOIN_UNDECIDED:
        break;
    }
    /* An approval by a stolen key looks like none. */
    return !pki_compromised_generation(server->pki) && !join_secret_is_for_agents(secret) &&
           writer_has_right(server, tx_id);
}

static bool lets_join(const json_t *object)
{
    return !strcmp(json_str_or_empty(object, "metadata", "namespace"), JOIN_TOKEN_NAMESPACE) &&
           join_secret_is_token(object);
}

int admission_join_token(struct api_call *call, json_t *object)
{
    const uint8_t *key = pki_seal_key(call->server->pki);
    struct err err;
    if (!lets_join(object))
        return 0;
    /* Labels and the description are anybody's who may write the Secret, and change nothing here. */
    if (call->live && join_secret_same(object, call->live)) {
        join_secret_decide(object, key, join_approved(call->server, call->live, call->live_state.tx_id));
        return 0;
    }
    if (api_authorize(call->server, &call->request->user, &right, &err)) {
        mem_auto char *shown = quote_text(call->request->user.name);
        return call_forbidden(
            call, admission_name(object),
            "it allows nodes to join the cluster and receive its keys: User %s cannot %s path \"%s\"", shown,
            right.verb, right.path);
    }
    join_secret_decide(object, key, true);
    return 0;
}
