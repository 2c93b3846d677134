/* See verbs_lock.h. */
#include "request/verbs_lock.h"

#include "codec/base64.h"
#include "context/custom.h"
#include "context/locked_bytes.h"
#include "validator/program.h"
#include "context/feature_level.h"
#include "validator/voiding.h"

void locked_write_free(struct locked_write *write)
{
    buf_free(&write->lock);
    buf_free(&write->authorization);
    buf_free(&write->ciphertext);
}

static struct lock live_lock(const struct api_call *call)
{
    struct lock lock;
    lock_decode(&lock, call->live_state.lock, call->live_state.lock_len);
    return lock;
}

static int refuse_unsigned(struct api_call *call)
{
    buf_auto struct buf holders = BUF_INIT;
    const struct lock lock = live_lock(call);
    lock_describe(&holders, &lock.policy);
    return call_forbidden(call, call->live_state.key.name,
                          "%s: sign the change with `katena apply --key`, or use `katena unlock`",
                          buf_str(&holders));
}

static int refuse_content(struct api_call *call)
{
    return call_forbidden(
        call, call->live_state.key.name,
        "a locked object must not be terminating, be nested more than %d levels deep, or have "
        "quotes, backslashes or control characters in its name",
        JSON_DEPTH_MAX);
}

static void write_text(struct api_call *call, const json_t *object)
{
    buf_clear(&call->text);
    object_write(&call->text, object, true, &call->rv_offset);
}

/* ---- unsigned writes ---- */

static bool is_migration(struct api_call *call, const json_t *object)
{
    buf_auto struct buf name = BUF_INIT;
    const struct resource_key key = lock_definition_key(&name, &call->live_state.key);
    struct state_object state;
    if (ledger_store_ops(call->server->ledger)->get(call_snapshot(call), &key, &state, NULL))
        return false;
    json_auto_t *definition = object_parse(call->server, &state, NULL),
                *old = object_parse(call->server, &call->live_state, NULL);
    return lock_is_migration(old, object, definition);
}

static int prepare_unsigned(struct api_call *call, const struct call_write *write, struct locked_write *out)
{
    struct lock lock = live_lock(call);
    if (write->remove || (call->kind->sealed && !meta_same(write->object, call->live)))
        return refuse_unsigned(call);
    write_text(call, write->object);
    if (call->kind->sealed) {
        buf_append(&out->ciphertext, call->live_state.content, call->live_state.content_len);
    } else {
        json_auto_t *object = lock_parse(call->text.data, call->text.len, call->rv_offset);
        if (!lock_matches(&lock, object, NULL)) {
            const struct lock old = lock;
            if (!is_migration(call, object))
                return refuse_unsigned(call);
            lock_id(lock.revision, &old);
            lock_digest(lock.digest, object, NULL);
        }
    }
    lock_encode(&out->lock, &lock);
    return 0;
}

/* The protected fields stay as they were signed, even if there are new defaults or another storage version by
 * now. Otherwise their controllers could no longer write the status. */
static int commit_free_fields(struct api_call *call, const struct call_write *plan)
{
    struct call_write write = *plan;
    json_auto_t *stored = object_parse_shown(call->server, &call->live_state),
                *converted = json_deep_copy(write.object);
    struct crd_version *version = call->kind->custom ? crd_version_of(call->kind->custom->crd, stored) : NULL;
    int rc = version ? custom_convert(call, version, converted) : 0;
    if (rc) {
        json_decref(write.reply);
        return rc;
    }
    if (version && !write.reply) {
        write.reply = json_deep_copy(write.object);
        json_set_str(json_at(write.reply, "metadata"), "resourceVersion",
                     json_str_or_empty(stored, "metadata", "resourceVersion"));
    }
    json_auto_t *object = lock_combine(stored, converted);
    write.object = object;
    json_decref(call->live); /* the intent records what changes in the stored object */
    call->live = json_incref(stored);
    return commit_stored(call, &write);
}

int lock_commit_unsigned(struct api_call *call, const struct call_write *write)
{
    json_auto_t *live = json_deep_copy(call->live);
    defaults_apply(call->kind, live);
    if (write->remove || !lock_same_protected(write->object, live)) {
        json_decref(write->reply);
        return refuse_unsigned(call);
    }
    bool migrates = call->live_outdated && !*write->subresource && meta_same(write->object, call->live);
    return migrates ? custom_commit(call, write) : commit_free_fields(call, write);
}

/* ---- writes with an authorization ---- */

/* The chain would allow these, but replication, reclaiming and expiry have to write them. */
static bool is_maintained_by_nodes(const struct resource_key *key)
{
    return !*key->group && (!strcmp(key->resource, "persistentvolumes") || !strcmp(key->resource, "events"));
}

static bool lists_api_servers(const struct resource_key *key, const json_t *object)
{
    const char *service = "";
    if (!*key->group && !strcmp(key->resource, "endpoints"))
        service = key->name;
    else if (!strcmp(key->group, "discovery.k8s.io"))
        service = json_str_or_empty(object, "metadata", "labels", "kubernetes.io/service-name");
    return !strcmp(key->namespace, "default") && !strcmp(service, "kubernetes");
}

static int check_lockable(struct api_call *call)
{
    const struct resource_key *key = &call->live_state.key;
    const struct rbac_attributes attributes = {.verb = LOCK_VERB,
                                               .group = key->group,
                                               .resource = key->resource,
                                               .subresource = "",
                                               .namespace = key->namespace,
                                               .name = key->name};
    if (api_authorize(call->server, &call->request->user, &attributes, &call->err))
        return call->err.code;
    if (!call_require_level(call, PROGRAM_LEVEL_LOCKS))
        return err_set(&call->err, ERR_CONFLICT, "locks require feature level %d, and " FEATURE_LEVEL_ADVICE,
                       PROGRAM_LEVEL_LOCKS);
    if (!lock_is_allowed(key) || is_maintained_by_nodes(key))
        return call_forbidden(call, key->name, "%s cannot be locked, because the cluster has to change them",
                              key->resource);
    if (lists_api_servers(key, call->live))
        return call_forbidden(call, key->name,
                              "it cannot be locked, because nodes publish their addresses in it");
    return call->live_state.lock_len ? call_conflict(call, key->name, "it is already locked") : 0;
}

static int check_authorization(struct api_call *call, const struct call_write *write,
                               const struct lock_authorization *authorization)
{
    uint8_t id[HASH_SIZE];
    if (authorization->action == LOCK_REENCRYPT ||
        (authorization->action == LOCK_DELETE) != !strcmp(write->verb, "delete"))
        return err_set(&call->err, ERR_BAD_REQUEST, "lock: the action \"%s\" does not fit this request",
                       lock_action_name(authorization->action));
    if (authorization->action == LOCK_CREATE)
        return check_lockable(call);
    const struct lock lock = live_lock(call);
    lock_id(id, &lock);
    if (memcmp(id, authorization->base, HASH_SIZE) != 0)
        return call_conflict(call, call->live_state.key.name,
                             "the object or its lock has changed since this change was signed");
    return 0;
}

/* The times of field managers are left out: the write has to produce the bytes that its dry run did. */
static bool encrypt_object(struct api_call *call, const json_t *object, struct lock *next,
                           struct locked_write *out)
{
    json_auto_t *copy = json_deep_copy(object);
    json_t *entry;
    size_t i;
    json_array_foreach(json_at(copy, "metadata", "managedFields"), i, entry) json_object_del(entry, "time");
    write_text(call, copy);
    return locked_encrypt(call->server, &call->live_state.key, &call->text, call->rv_offset, next, out->salt,
                          &out->ciphertext);
}

static bool digest_object(struct api_call *call, const json_t *object, struct lock *next)
{
    write_text(call, object);
    json_auto_t *parsed = lock_parse(call->text.data, call->text.len, call->rv_offset);
    if (parsed)
        lock_digest(next->digest, parsed, NULL);
    return parsed != NULL;
}

int lock_prepare(struct api_call *call, const struct call_write *write, struct locked_write *out)
{
    struct lock_authorization authorization;
    if (!call->request->lock)
        return prepare_unsigned(call, write, out);
    if (!base64_decode(&out->authorization, call->request->lock) ||
        !lock_authorization_decode(&authorization, out->authorization.data, out->authorization.len))
        return err_set(&call->err, ERR_BAD_REQUEST,
                       "lock: Invalid value: must be an authorization in base64");
    if (!call->has_live)
        return call_not_found(call, call->kind, call->request->name);
    int rc = check_authorization(call, write, &authorization);
    if (rc || lock_action_ends(authorization.action))
        return rc;
    struct lock next = {.policy = authorization.policy};
    memcpy(next.revision, authorization.action == LOCK_CREATE ? call->live_state.tx_id : authorization.base,
           HASH_SIZE);
    if (!(call->kind->sealed ? encrypt_object(call, write->object, &next, out)
                             : digest_object(call, write->object, &next)))
        return refuse_content(call);
    lock_encode(&out->lock, &next);
    return 0;
}

/* ---- checks ---- */

int lock_check_request(struct api_call *call)
{
    const struct api_request *request = call->request;
    bool shows = request->verb == API_GET && !strcmp(request->lock, "show");
    bool writes = request->verb == API_UPDATE || request->verb == API_PATCH || request->verb == API_DELETE;
    if ((shows || writes) && !*request->subresource && !call->kind->virtual_)
        return 0;
    return err_set(
        &call->err, ERR_BAD_REQUEST,
        "lock: must be \"show\" in a get, or an authorization in an update, patch or delete of one object");
}

int lock_check_deletion(struct api_call *call)
{
    const struct resource_key *key = &call->live_state.key;
    if (call_is_locked(call) && !call->request->lock)
        return refuse_unsigned(call);
    if (!lock_is_container(key))
        return 0;
    const struct state_store_ops *ops = ledger_store_ops(call->server->ledger);
    struct state_iter *iter = ops->iter_index(call_snapshot(call), LOCK_TERM, LOCK_TERM_VALUE);
    bool found = false;
    for (struct state_object object; !found && ops->iter_next(iter, &object);)
        found = lock_has_keys(object.lock, object.lock_len) && lock_contains(key, &object.key);
    ops->iter_end(iter);
    return found ? call_forbidden(
                       call, key->name,
                       "it has locked objects: find them with `katena lock --list`, and unlock them first")
                 : 0;
}

/* ---- responses ---- */

static json_t *base64_json(const void *bytes, size_t len)
{
    buf_auto struct buf text = BUF_INIT;
    if (len)
        base64_encode(&text, bytes, len);
    return json_string(buf_str(&text));
}

/* Takes the object, which may be NULL. */
static int respond(struct api_call *call, json_t *object, const void *lock, size_t lock_len,
                   const uint8_t salt[LOCK_SALT_SIZE], int64_t locked_us)
{
    call_reply_object(
        call, 200,
        json_pack("{ss ss so so so so* so*}", "kind", "LockedObject", "apiVersion", "katena.io/v1", "chain",
                  base64_json(ledger_chain_id(call->server->ledger), TX_ID_SIZE), "lock",
                  base64_json(lock, lock_len), "salt", base64_json(salt, LOCK_SALT_SIZE), "object", object,
                  "lockedAtMicros", locked_us ? json_integer(locked_us) : NULL));
    return 0;
}

/* An object that cannot be read is left out, so that its deletion can still be signed. */
int lock_show(struct api_call *call)
{
    buf_auto struct buf text = BUF_INIT;
    uint8_t salt[LOCK_SALT_SIZE] = {0};
    struct state_object state;
    int rc = call_find(call, call->kind, call->request->namespace, call->request->name, &state);
    if (rc)
        return rc == ERR_NOT_FOUND ? call_not_found(call, call->kind, call->request->name) : rc;
    if (state.encoding == TX_CONTENT_SEALED && lock_has_keys(state.lock, state.lock_len))
        locked_decrypt(call->server->seal_keys, &state, salt, &text, NULL);
    return respond(call, object_parse(call->server, &state, NULL), state.lock, state.lock_len, salt,
                   lock_origin_of(&state).time_us);
}

int lock_propose(struct api_call *call, const struct call_write *write)
{
    locked_write_auto struct locked_write locked = {0};
    json_decref(write->reply);
    int rc = lock_prepare(call, write, &locked);
    if (rc)
        return rc;
    json_t *object = locked.lock.len ? json_parse(call->text.data, call->text.len, NULL) : NULL;
    return respond(call, object, locked.lock.data, locked.lock.len, locked.salt, 0);
}
