/* See lock_voiding.h. */
#include "cluster/lock_voiding.h"

#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "context/cluster_keys.h"
#include "context/internal_object.h"
#include "validator/rotation.h"
#include "validator/upgrade.h"
#include "validator/voiding.h"

#define TRIES_MAX 10

struct subject {
    struct resource_key key;
    struct lock_origin origin;
    struct registry_validator *servers;
    size_t server_count;
};

/* The caller frees s->servers in any case. */
static int read_subject(struct subject *s, struct ledger *ledger, struct err *err)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    struct state_object object;
    bool locked = !ops->get(snapshot, &s->key, &object, NULL) && lock_has_keys(object.lock, object.lock_len);
    if (locked)
        s->origin = lock_origin_of(&object);
    int64_t level_us =
        ops->get(snapshot, &upgrade_key, &object, NULL) ? INT64_MAX : upgrade_voiding_since_us(&object);
    s->server_count = registry_load(&s->servers, ops, snapshot);
    ops->snapshot_end(snapshot);
    if (!locked)
        return err_set(err, ERR_CONFLICT, "the object is not locked");
    return voiding_check_origin(s->origin, level_us, s->servers, s->server_count, err);
}

/* An administrator can declare any theft, so this is no rule of the chain. It prevents mistakes. */
static int check_theft(const struct subject *s, struct ledger *ledger, struct err *err)
{
    cluster_keys_auto struct cluster_keys keys;
    cluster_keys_load(&keys, ledger);
    int64_t since_us = json_int_or(0, keys.current.value, "sinceMicros");
    char made[TIMEFMT_MAX], since[TIMEFMT_MAX];
    if (!rotation_compromised_in(keys.current.value))
        return err_set(err, ERR_FORBIDDEN, "no server was removed with `katena node remove --compromised`");
    if (s->origin.time_us >= since_us)
        return 0;
    timefmt_seconds(made, s->origin.time_us / 1000000);
    timefmt_seconds(since, since_us / 1000000);
    return err_set(err, ERR_FORBIDDEN,
                   "the lock was made at %s, before the theft at %s. If that was earlier, first run: katena "
                   "certificate rotate-ca --compromised",
                   made, since);
}

/* Stores the valid confirmations of the request with those of the chain, and lists the other servers. */
static int add_confirmations(const struct subject *s, struct ledger *ledger, const json_t *request,
                             json_t *missing, struct err *err)
{
    const struct voiding voiding = voiding_of(ledger_chain_id(ledger), &s->key, s->origin.time_us);
    uint8_t before[TX_ID_SIZE];
    char digits[2 * TX_KEY_SIZE + 1];
    size_t valid = 0;
    json_auto_t *stored = internal_object_get(ledger, VOIDINGS, voiding.name, before);
    json_auto_t *next = json_pack("{s{} ss ss ss ss}", "confirmations", "group", s->key.group, "name",
                                  s->key.name, "namespace", s->key.namespace, "resource", s->key.resource);
    json_array_clear(missing);
    for (const struct registry_validator *v = s->servers; v < s->servers + s->server_count; v++) {
        json_t *given = voiding_confirmation(request, &voiding, v->key);
        json_t *signature = given ?: voiding_confirmation(stored, &voiding, v->key);
        valid += given != NULL;
        hex_encode(digits, v->key, TX_KEY_SIZE);
        if (signature)
            json_object_set(json_at(next, "confirmations"), digits, signature);
        else
            json_array_append_new(missing, json_string(v->name));
    }
    if (!valid)
        return err_set(err, ERR_FORBIDDEN, "the request is not signed with the node key of a server");
    if (json_equal(stored, next))
        return 0;
    return internal_object_put(ledger, VOIDINGS, voiding.name, next, stored ? before : NULL, err);
}

int lock_voiding_confirm(struct api_server *server, const json_t *request, json_t **out, struct err *err)
{
    struct subject s = {.key = {json_str_or_empty(request, "group"), json_str_or_empty(request, "resource"),
                                json_str_or_empty(request, "namespace"), json_str_or_empty(request, "name")}};
    if (!*s.key.resource || !*s.key.name)
        return err_set(err, ERR_BAD_REQUEST, "specify an object by group, resource, namespace and name");
    json_auto_t *missing = json_array();
    int rc = read_subject(&s, server->ledger, err) ?: check_theft(&s, server->ledger, err) ?: ERR_STALE;
    for (int tries = 0; (rc == ERR_STALE || rc == ERR_EXISTS) && tries < TRIES_MAX; tries++)
        rc = add_confirmations(&s, server->ledger, request, missing, err);
    free(s.servers);
    if (rc)
        return rc;
    err_clear(err);
    log_info("api", "voiding the lock of %s %s: %zu of %zu servers have confirmed", s.key.resource,
             s.key.name, s.server_count - json_array_size(missing), s.server_count);
    *out = json_pack("{sO}", "missing", missing);
    return 0;
}
