/*
 * Detects writes made with a token that the prevailing side has revoked, by deleting its service account or
 * its Secret. The chain's rules check a user's permissions by name only. So replay searches the chain since
 * the fork for such deletions: by the uids in the intent, or by the account's name if that has none (release
 * 0.2.0 and earlier, an impersonated account).
 *
 * A token's pod or node does not count: the prevailing side deletes those for being unreachable. The Node of
 * an agent does, for the agent's own writes and for the tokens that it was given.
 *
 * A write with a client certificate has its serial number in place of a token.
 */
#include "merge/replayer_internal.h"

#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "context/agent_identity.h"
#include "context/internal_object.h"
#include "context/tenant.h"
#include "ledger/stamp.h"
#include "merge/replayer_draft.h"

struct search {
    struct api_server *server;
    json_t *deleted; /* their uids, and the user names of the accounts */
};

/* A deletion that came back from an abandoned branch follows the writes that the account made there. */
static bool was_abandoned(struct api_server *server, const uint8_t id[TX_ID_SIZE])
{
    struct tx *tx;
    if (orphan_tx_read(server, id, &tx))
        return false;
    bool abandoned = orphan_came_back(server, tx);
    tx_free(tx);
    return abandoned;
}

static bool note_deletion(void *arg, const struct state_change *change)
{
    const struct search *search = arg;
    const struct resource_key *key = &change->object.key;
    bool is_account = !strcmp(key->resource, "serviceaccounts");
    if (change->type != STATE_DELETED || *key->group ||
        (!is_account && strcmp(key->resource, "secrets") != 0 && strcmp(key->resource, "nodes") != 0) ||
        was_abandoned(search->server, change->object.tx_id))
        return true;
    mem_auto char *user = mem_printf(TENANT_ACCOUNT_PREFIX "%s:%s", key->namespace, key->name);
    if (is_account)
        json_object_set_new_nocheck(search->deleted, user, json_true());
    json_object_set_new_nocheck(search->deleted, change->object.uid, json_true());
    return true;
}

/* The accounts, Secrets and Nodes that were deleted in (fork_rv, head_rv]; borrowed from cache, which spares
 * further orphans from reading the same blocks. */
static const json_t *deleted_since(struct api_server *server, json_t *cache, uint64_t fork_rv,
                                   uint64_t head_rv)
{
    struct ledger *ledger = server->ledger;
    mem_auto char *name = mem_printf("accounts deleted since %llu on %llu", (unsigned long long)fork_rv,
                                     (unsigned long long)ledger_switches(ledger));
    json_t *known = json_object_ensure(cache, name);
    uint64_t read_rv = (uint64_t)json_int_or((int64_t)fork_rv, known, "until");
    struct search search = {server, json_object_ensure(known, "users")};
    struct err err;
    if (read_rv < head_rv && !ledger_history(ledger, read_rv, head_rv, note_deletion, &search, &err))
        json_set_int(known, "until", (int64_t)head_rv);
    return search.deleted;
}

struct suspect {
    struct api_server *server;
    struct ledger *ledger;
    struct orphan_conflicts *conflicts;
    const struct tx *tx;
    uint64_t fork_rv;
};

/* uid NULL: the account of the transaction's user, as it was at the fork. */
static bool was_deleted(const struct suspect *s, const struct resource_key *key, const char *uid)
{
    const struct state_store_ops *ops = ledger_store_ops(s->ledger);
    struct blockstore *store = ledger_store(s->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    struct state_object object;
    uint64_t fork_rv = s->fork_rv, head_rv = ops->snapshot_rv(snapshot);
    bool lives =
        !ops->get(snapshot, key, &object, NULL) && (uid ? !strcmp(object.uid, uid) : object.rv <= fork_rv);
    ops->snapshot_end(snapshot);
    if (lives)
        return false;
    /* After a restart fork_rv is a guess that may be too late. A uid can be looked for in all that is
     * retained. */
    if (uid)
        fork_rv = ledger_orphan_fork(s->ledger, blockstore_orphan_number(store, s->tx->id), 0) ?: fork_rv;
    json_t *cache = orphan_conflicts_steps(s->conflicts);
    return json_at(deleted_since(s->server, cache, fork_rv, head_rv), uid ?: s->tx->user);
}

static bool is_by_account(const struct tx *tx)
{
    return tenant_is_namespace(tx->user) && !orphan_is_by_controller(tx);
}

static bool user_was_deleted(const struct suspect *s, const char *uid)
{
    if (!is_by_account(s->tx))
        return false;
    mem_auto char *text = mem_strdup(s->tx->user + strlen(TENANT_ACCOUNT_PREFIX));
    char *name = text;
    const char *namespace = strsep(&name, ":");
    return was_deleted(s, &(struct resource_key){"", "serviceaccounts", namespace, name}, uid);
}

static bool bound_was_deleted(const struct suspect *s, const json_t *token, const char *claim,
                              const char *resource)
{
    const struct resource_key key = {"", resource, json_str_or_empty(token, "namespace"),
                                     json_str(token, claim, "name")};
    return key.name && was_deleted(s, &key, json_str_or_empty(token, claim, "uid"));
}

static struct api_user user_of(const struct tx *tx)
{
    return (struct api_user){.name = tx->user, .groups = tx->groups, .group_count = tx->group_count};
}

static bool agent_was_removed(const struct suspect *s, const json_t *token)
{
    const struct api_user user = user_of(s->tx);
    const json_t *node = json_at(token, "agent") ? json_at(token, "node") : NULL;
    const struct resource_key key = {"", "nodes", "", json_str(node, "name") ?: agent_name(&user)};
    return key.name && was_deleted(s, &key, json_str(node, "uid") ?: agent_uid(&user));
}

static bool certificate_was_revoked(struct api_server *server, const char *serial)
{
    uint8_t tx_id[TX_ID_SIZE];
    json_auto_t *record =
        serial ? internal_object_get(server->ledger, INTERNAL_REVOCATIONS, serial, tx_id) : NULL;
    return record && !was_abandoned(server, tx_id);
}

bool orphan_is_revocable(const struct tx *tx, const json_t *intent)
{
    const struct api_user user = user_of(tx);
    return is_by_account(tx) || json_at(intent, "token") || agent_name(&user);
}

const char *orphan_revoked(struct api_server *server, struct orphan_conflicts *conflicts, const struct tx *tx,
                           const json_t *intent, uint64_t fork_rv)
{
    const struct suspect s = {server, server->ledger, conflicts, tx, fork_rv};
    const json_t *token = json_at(intent, "token");
    if (certificate_was_revoked(server, json_str(token, "certificate")))
        return "its client certificate was revoked";
    if (!ledger_has_stamp(server->ledger, tx))
        return "it was accepted with compromised keys, which the cluster has replaced";
    if (!fork_rv)
        return NULL;
    if (agent_was_removed(&s, token))
        return "its agent was removed";
    if (user_was_deleted(&s, json_str(intent, "accountUID")) ||
        bound_was_deleted(&s, token, "serviceaccount", "serviceaccounts"))
        return "its service account was deleted";
    return bound_was_deleted(&s, token, "secret", "secrets") ? "the Secret of its token was deleted" : NULL;
}
