/*
 * Commits a write: builds its transaction and its response.
 *
 * One write is one transaction with one output. The content in the chain has a placeholder for the
 * resourceVersion; the response is the same text with the version that the block assigned.
 */
#include "request/verbs.h"

#include "admission/admission.h"
#include "admission/counters.h"
#include "admission/quotas.h"
#include "base/clock.h"
#include "base/mem.h"
#include "codec/json_plain.h"
#include "context/agent_identity.h"
#include "context/partition_advice.h"
#include "context/tenant.h"
#include "ledger/quorum.h"
#include "ledger/readiness.h"
#include "object/quote.h"
#include "request/renewals.h"
#include "request/verbs_lock.h"
#include "request/verbs_partition.h"
#include "validator/program.h"
#include "context/feature_level.h"
#include "context/lock_terms.h"

#include <sodium.h>
#include <stdio.h>

/* A longer intent is cut to its short facts: the chain is no place for a second copy of a large patch. */
#define INTENT_MAX (32 * 1024)

/* About what a server adds to an object: metadata with managedFields. */
#define TEXT_ADDED 640

static void write_name(struct buf *out, const char *name)
{
    buf_puts(out, out->len > 1 ? ",\"" : "\"");
    buf_puts(out, name);
    buf_puts(out, "\":");
}

/* Left out when the value is no text. */
static void write_fact(struct buf *out, const char *name, const char *value)
{
    size_t len = value ? strlen(value) : 0;
    if (value && json_plain_len(value, len, 1) == len) {
        write_name(out, name);
        buf_putc(out, '"');
        buf_append(out, value, len);
        buf_putc(out, '"');
        return;
    }
    json_auto_t *text = json_string(value);
    if (!text)
        return;
    write_name(out, name);
    object_write_value(out, text);
}

static const char *patch_type(const struct api_call *call)
{
    return call->request->verb == API_PATCH && call->request->content_type ? call->request->content_type : "";
}

/* By which replay finds that they were revoked: merge/replayer_account.c. */
static void write_credentials(struct buf *out, const struct ledger *ledger, const struct api_user *user)
{
    const char *account = user->uid && tenant_is_namespace(user->name) ? user->uid : "";
    if (*account)
        write_fact(out, "accountUID", account);
    bool impersonates =
        user->token && strcmp(json_str_or_empty(user->token, "serviceaccount", "uid"), account) != 0;
    bool revocable = json_at(user->token, "certificate")
                         ? ledger_available_level(ledger) >= PROGRAM_LEVEL_KEYS
                         : impersonates || json_at(user->token, "secret") || json_at(user->token, "agent");
    if (revocable) {
        write_name(out, "token");
        object_write_value(out, user->token);
    }
}

/* What a replay after a chain switch needs to know: who changed which fields, from what. Contents that are
 * sealed leave no trace here. */
static void write_intent(struct api_call *call, const struct call_write *write, const char *uid, bool sealed,
                         struct buf *out)
{
    buf_puts(out, call->wait_final || call->request->commit_final ? LEDGER_INTENT_FINAL : "{");
    write_fact(out, "verb", write->verb);
    write_fact(out, "session", call->request->session);
    write_fact(out, "fieldManager", call->manager);
    write_fact(out, "uid", uid);
    write_credentials(out, call->server->ledger, write->user ?: &call->request->user);
    if (*patch_type(call))
        write_fact(out, "patchType", patch_type(call));
    if (partition_is_exact(call, write))
        buf_puts(out, ",\"exact\":true");
    size_t short_len = out->len;
    if (write->patch && !sealed) {
        buf_puts(out, ",\"patch\":");
        object_write_value(out, write->patch);
    }
    if (call->live && write->object && !sealed) {
        json_auto_t *base = meta_base(call->live, write->object);
        buf_puts(out, ",\"base\":");
        object_write_value(out, base);
    }
    if (out->len > INTENT_MAX)
        out->len = short_len;
    buf_putc(out, '}');
}

static void add_indirect(struct tx *tx, const struct state_object *parent)
{
    struct tx_input input = {.kind = TX_INPUT_INDIRECT, .key = parent->key};
    memcpy(input.tx_id, parent->tx_id, TX_ID_SIZE);
    tx_add_input(tx, &input);
}

/* The namespace that a new object lives in; its absence is found by admission, before. */
static int add_namespace(struct api_call *call, struct tx *tx, const struct resource_key *key)
{
    struct resource_key parent;
    if (!key_parent(&parent, key))
        return 0;
    struct state_object other;
    const struct state_object *state = &other;
    int rc = 0;
    if (call->parent && !strcmp(call->request->namespace, parent.name))
        state = call->parent;
    else
        rc = ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &parent, &other, &call->err);
    if (rc == ERR_NOT_FOUND) {
        mem_auto char *shown = quote_text(parent.name);
        return err_set(&call->err, ERR_NOT_FOUND, "namespaces %s not found", shown);
    }
    if (!rc)
        add_indirect(tx, state);
    return rc;
}

/* A claim on a node that the live object does not hold already reads the node, unless it is the node's own.
 * Without a node there is nothing to claim. */
static int add_claim(struct api_call *call, struct tx *tx, const json_t *object, struct tx_output *output)
{
    const struct kind_rules *rules = kind_rules(call->kind);
    struct tx_claim *claim = &output->claim;
    if (!rules->claim || !rules->claim(object, claim))
        return 0;
    const char *held = call->has_live ? call->live_state.claim.node : NULL;
    struct resource_key key = {"", "nodes", "", claim->node};
    struct state_object node;
    if ((held && !strcmp(held, claim->node)) || key_compare(&key, &output->key) == 0)
        return 0;
    int rc = ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &key, &node, &call->err);
    if (rc == ERR_NOT_FOUND) {
        *claim = (struct tx_claim){0};
        return 0;
    }
    if (!rc)
        add_indirect(tx, &node);
    return rc;
}

/* An agent's write reads its Node, so that the chain refuses the write once the agent is removed. */
static int add_agent(struct api_call *call, struct tx *tx)
{
    const struct api_user *user = &call->request->user;
    const struct resource_key key = {"", "nodes", "", agent_name(user)};
    struct state_object node;
    if (!key.name)
        return 0;
    if (ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &key, &node, NULL) ||
        strcmp(node.uid, agent_uid(user)) != 0)
        return agent_refuse_removed(user, &call->err);
    for (size_t i = 0; i < tx->input_count; i++)
        if (!key_compare(&tx->inputs[i].key, &key))
            return 0;
    add_indirect(tx, &node);
    return 0;
}

struct term_texts {
    struct counter_texts counters;
    struct lock_origin_text origin;
};

/* The output borrows terms and texts. */
static int add_terms(struct api_call *call, const struct tx *tx, const json_t *object,
                     struct tx_output *output, struct kind_terms *terms, struct term_texts *texts)
{
    kind_terms_collect(terms, call->kind, object);
    if (call->renewal.opens)
        kind_terms_add(terms, RENEWED_TERM, RENEWED_TERM_VALUE);
    if (call->renewal.opens && *call->renewal.without)
        kind_terms_add(terms, RENEWED_WITHOUT_TERM, call->renewal.without);
    if (renewed_kind(call->kind))
        election_add_terms(call, terms);
    bool replayed = !sodium_is_zero(tx->original, TX_ID_SIZE);
    int rc = counters_claim(call, object, replayed, terms, &texts->counters);
    if (lock_has_keys(output->lock, output->lock_len) &&
        !lock_terms_add(call, &call->live_state, terms, &texts->origin))
        return call_forbidden(call, output->key.name, "it has too many ports or owners to be locked");
    counters_claim_exclusive(call, replayed, terms, &texts->counters);
    output->terms = terms->items;
    output->term_count = terms->count;
    return rc;
}

static void add_direct(struct api_call *call, struct tx *tx, const struct buf *unlock)
{
    struct tx_input input = {.kind = TX_INPUT_DIRECT,
                             .key = call->live_state.key,
                             .unlock = (const uint8_t *)unlock->data,
                             .unlock_len = unlock->len};
    memcpy(input.tx_id, call->live_state.tx_id, TX_ID_SIZE);
    tx_add_input(tx, &input);
}

/* The output borrows from the call and from locked. */
static void set_content(struct api_call *call, struct tx_output *output, struct locked_write *locked)
{
    bool sealed = call->kind->sealed;
    if (sealed && !locked->ciphertext.len)
        object_seal(call->server, &output->key, call->text.data, call->text.len, &locked->ciphertext);
    const struct buf *content = sealed ? &locked->ciphertext : &call->text;
    output->encoding = sealed ? TX_CONTENT_SEALED : TX_CONTENT_PLAIN;
    output->rv_offset = call->rv_offset;
    output->content = (const uint8_t *)content->data;
    output->content_len = content->len;
}

bool commit_wants_final(const json_t *object)
{
    return !strcmp(json_str_or_empty(object, "metadata", "annotations", "katena.io/commit"), "irreversible");
}

int commit_add(struct api_call *call, const struct call_write *write, struct tx *tx)
{
    const json_t *object = write->object;
    if (partition_check_write(call, write) ||
        (call->has_live && renewed_kind(call->kind) && commit_renewal(call, write)))
        return call->err.code;
    if (object) {
        buf_clear(&call->text);
        buf_reserve(&call->text,
                    (call->has_live ? call->live_state.content_len : call->request->body_len) + TEXT_ADDED);
        object_write(&call->text, object, true, &call->rv_offset);
        if (call->text.len > TX_CONTENT_MAX)
            return err_set(&call->err, ERR_TOO_LARGE, "Request entity too large: limit is %u",
                           TX_CONTENT_MAX);
    }
    const json_t *named = object ? object : call->live;
    call->wait_final |= commit_wants_final(named);
    struct resource_key key = {call->kind->group, call->kind->plural,
                               call->kind->namespaced ? json_str_or_empty(named, "metadata", "namespace")
                                                      : "",
                               json_str_or_empty(named, "metadata", "name")};
    const char *uid = json_str_or_empty(named, "metadata", "uid");
    bool sealed = call->kind->sealed;
    struct kind_terms terms;
    struct term_texts texts;
    struct tx_output output = {
        .op = write->remove ? TX_OUTPUT_DELETE : TX_OUTPUT_PUT, .key = key, .uid = uid};
    locked_write_auto struct locked_write locked = {0};
    if (call_involves_lock(call)) {
        if (lock_prepare(call, write, &locked))
            return call->err.code;
        output.lock = (const uint8_t *)locked.lock.data;
        output.lock_len = locked.lock.len;
    } else if (call->has_live && !write->remove) {
        output.lock = call->live_state.lock;
        output.lock_len = call->live_state.lock_len;
    }
    if (object)
        set_content(call, &output, &locked);
    if (call->has_live)
        add_direct(call, tx, &locked.authorization);
    int rc = call->has_live ? 0 : add_namespace(call, tx, &key);
    if (!rc && object && !write->remove)
        rc = add_terms(call, tx, object, &output, &terms, &texts);
    if (!rc && object && !write->remove)
        rc = add_claim(call, tx, object, &output);
    if (rc)
        return rc;
    tx_add_output(tx, &output);
    buf_auto struct buf intent = BUF_INIT;
    buf_reserve(&intent, 200);
    write_intent(call, write, uid, sealed, &intent);
    tx_set_intent(tx, intent.data, intent.len);
    return 0;
}

/* The chain asks for the right to what is stored. A user may have it only to another group's form of that. */
static void set_user(const struct api_call *call, const struct api_user *user, struct tx *tx)
{
    const char *form = call_form(call)->group;
    tx_set_user(tx, user->name, user->groups, user->group_count);
    if (strcmp(form, call->kind->group) != 0)
        call_vouch(tx, form);
}

struct tx *commit_begin(struct api_call *call, const struct call_write *write)
{
    struct tx *tx = tx_new();
    const struct api_user *user = write->user ? write->user : &call->request->user;
    set_user(call, user, tx);
    tx_set_verb(tx, write->verb, write->subresource);
    tx->strict = write->strict;
    call->reply = write->reply;
    call->status = write->status;
    call->strict = write->strict;
    return tx;
}

/* A lost race is run again from the start, unless the client asked for exactly this version. As in
 * Kubernetes, only its timeout ends that for a request that has one. */
static bool may_retry(struct api_call *call, const struct ledger_result *result)
{
    int code = result->code;
    bool has_tries = call->request->tries < VERBS_TRIES_MAX;
    if (code == ERR_STALE)
        return !call->strict && (has_tries || call->request->until_us);
    if (!has_tries)
        return false;
    if (code == ERR_EXISTS)
        return call->creating &&
               (call->generated || call->request->verb == API_PATCH || call->request->verb == API_UPDATE);
    /* Of a strict write it may be a quota's version that was another one. */
    if (code == ERR_CONFLICT && call->strict && call->quota.line)
        return true;
    return code == ERR_NOT_FOUND || (code == ERR_CONFLICT && admission_pod_lacks(call, result->message));
}

static void answer_rejected(struct api_call *call, const struct ledger_result *result)
{
    switch (result->code) {
    case ERR_STALE:
        call_conflict(call, call->name, NULL);
        break;
    case ERR_EXISTS:
        call_exists(call, call->name);
        break;
    case ERR_NOT_FOUND:
        call_not_found(call, call->kind, call->name);
        break;
    default:
        if (ledger_is_unconfirmed(result))
            partition_unconfirmed(call);
        else if (ledger_readiness(call->server->ledger) == LEDGER_REMOVED) /* another server may accept it */
            partition_refuse_unready(call->server, &call->err);
        else
            err_set(&call->err, result->code, "%s",
                    result->message ? result->message : err_reason(result->code));
    }
    call_reply_error(call);
}

void commit_answer(struct api_call *call, uint64_t rv)
{
    call->rv = rv;
    call->as_written = !call->reply;
    if (call->reply) {
        bool named = json_at(call->reply, "metadata", "name") != NULL;
        buf_clear(&call->text);
        call->rv_offset = 0;
        object_write(&call->text, call->reply, named, &call->rv_offset);
    }
    if (call->rv_offset)
        object_splice(&call->text, call->rv_offset, rv);
    struct buf text = call->text;
    call->text = (struct buf)BUF_INIT;
    call_reply_text(call, call->status, &text);
}

static void leave_ledger(struct api_verbs *verbs)
{
    pthread_mutex_lock(&verbs->lock);
    if (--verbs->calls == 0)
        pthread_cond_broadcast(&verbs->idle);
    pthread_mutex_unlock(&verbs->lock);
}

/* The write is in a block, at call->rv. */
static void on_confirmed(void *arg, bool confirmed)
{
    struct api_call *call = arg;
    struct api_verbs *verbs = call->server->verbs;
    partition_warn(call);
    /* The warning promises a merge, which a removed server never takes part in. */
    if (!confirmed || (call->partition.warned && ledger_readiness(call->server->ledger) == LEDGER_REMOVED)) {
        call->rv = 0;
        partition_unconfirmed(call);
        call_reply_error(call);
    } else if (call->more) {
        call_reply_retry(call);
    } else {
        commit_answer(call, call->rv);
    }
    leave_ledger(verbs);
}

static void on_accepted(struct api_call *call, const struct ledger_result *result)
{
    if (result->height || !call->renewal.time_us) {
        call->has_tx = true;
        call->height = result->height;
        memcpy(call->tx_id, result->tx_id, TX_ID_SIZE);
    }
    call->request->deleted += (int64_t)call->deleting;
    call->rv = result->rv;
    if (call->partition.confirms && call->has_tx) /* see is_confirmed_by for a renewal in memory */
        ledger_confirm(call->server->ledger, call->tx_id, call->partition.holders, on_confirmed, call);
    else
        on_confirmed(call, true);
}

static void on_done(void *arg, const struct ledger_result *result)
{
    struct api_call *call = arg;
    struct api_verbs *verbs = call->server->verbs;
    if (call->quota.line)
        quotas_done(call, result);
    if (!result->code) {
        on_accepted(call, result);
        return;
    }
    if (may_retry(call, result))
        call_reply_retry(call);
    else
        answer_rejected(call, result);
    leave_ledger(verbs);
}

/* A dry run answers with what would have been written: at the live version, or at none. */
static int answer_dry_run(struct api_call *call, const struct call_write *write)
{
    locked_write_auto struct locked_write locked = {0};
    if (call_is_locked(call) && lock_prepare(call, write, &locked)) {
        json_decref(write->reply);
        return call->err.code;
    }
    if (write->reply) {
        call_reply_object(call, write->status, write->reply);
        return 0;
    }
    json_t *metadata = json_object_get(write->object, "metadata");
    if (metadata && call->live)
        json_object_set(metadata, "resourceVersion", json_at(call->live, "metadata", "resourceVersion"));
    call_reply_object(call, write->status, json_incref(write->object));
    return 0;
}

static void submit(struct api_call *call, struct tx *tx)
{
    struct err err;
    if (call->level && feature_level_require(call->server, call->level, call->kind->plural, &err)) {
        tx_free(tx);
        on_done(call, &(struct ledger_result){.code = err.code, .message = err.message});
    } else if (call->renewal.overtaken) {
        tx_free(tx);
        on_done(call, &(struct ledger_result){.code = ERR_STALE});
    } else if (call->renewal.time_us) {
        struct renewal wish = {call->renewal.base, call->live_state.rv, call->renewal.time_us};
        renewals_submit(call->server, &wish, call->renewal.without, tx, on_done, call);
    } else if (call->request->may_block) {
        ledger_submit_inline(call->server->ledger, tx, on_done, call);
    } else {
        ledger_submit(call->server->ledger, tx, on_done, call);
    }
}

int commit_end(struct api_call *call, struct tx *tx)
{
    call->request->submitted = true;
    tx->staged = call->partition.staged ? TX_STAGED : TX_UNSTAGED;
    int rc = add_agent(call, tx);
    if (!rc)
        rc =
            call->quota.names ? quotas_encode(call, tx) : ledger_encode(call->server->ledger, tx, &call->err);
    if (rc) {
        tx_free(tx);
        return rc;
    }
    for (size_t i = 0; i < tx->output_count; i++)
        if (tx->outputs[i].content_len)
            object_note_sound(tx->outputs[i].content_hash);
    /* The snapshot must not be held while the block is made; what live_state points to ends with it. The live
     * object shares parts with the new one, which stays with this thread. */
    call_snapshot_end(call);
    json_decref(call->live);
    call->live = NULL;
    struct api_verbs *verbs = call->server->verbs;
    pthread_mutex_lock(&verbs->lock);
    verbs->calls++;
    pthread_mutex_unlock(&verbs->lock);
    submit(call, tx);
    return 0;
}

int commit_stored(struct api_call *call, const struct call_write *write)
{
    const json_t *named = write->object ? write->object : call->live;
    call->creating = !call->has_live;
    if (!call->name)
        call->name = mem_strdup(json_str_or_empty(named, "metadata", "name"));
    if (call->dry_run)
        return call->request->lock ? lock_propose(call, write) : answer_dry_run(call, write);
    struct tx *tx = commit_begin(call, write);
    int rc = call_check_left(call);
    if (!rc)
        rc = commit_add(call, write, tx);
    if (rc) {
        tx_free(tx);
        return rc;
    }
    return commit_end(call, tx);
}

int call_commit(struct api_call *call, const struct call_write *write)
{
    if (call_is_locked(call) && !call->request->lock)
        return lock_commit_unsigned(call, write);
    return call->kind->custom ? custom_commit(call, write) : commit_stored(call, write);
}

static struct tx *make_again(struct api_call *call, const struct resource_key *key)
{
    call->kind = kind_set_by_resource(call->kinds, key->group, NULL, key->resource);
    if (!call->kind || call_find(call, call->kind, key->namespace, key->name, &call->live_state))
        return NULL;
    call->live = object_parse(call->server, &call->live_state, &call->err);
    call->has_live = call->live != NULL;
    const struct call_write write = {.verb = "update", .subresource = "", .object = call->live};
    if (!call->live)
        return NULL;
    struct tx *tx = commit_begin(call, &write);
    if (!commit_add(call, &write, tx) && !ledger_encode(call->server->ledger, tx, &call->err))
        return tx;
    tx_free(tx);
    return NULL;
}

struct tx *commit_again(struct api_server *server, const struct buf *key_bytes)
{
    static const char *const groups[] = {"system:masters"};
    struct api_request request = {
        .user = {.name = "system:apiserver", .uid = "", .groups = groups, .group_count = 1},
        .verb = API_UPDATE,
        .subresource = "",
        .namespace = "",
        .name = ""};
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    struct api_call call = {.server = server, .request = &request, .kinds = kinds, .now_us = clock_wall_us()};
    struct resource_key key;
    struct tx *tx = key_decode(&key, key_bytes->data, key_bytes->len) ? make_again(&call, &key) : NULL;
    call_clear(&call);
    return tx;
}
