/* See partition_config.h. */
#include "context/partition_config.h"

#include "base/mem.h"
#include "codec/json.h"
#include "context/internal_object.h"
#include "helpers/partition/partition_rule.h"
#include "validator/registry.h"

#include <stdio.h>
#include <string.h>

#define UPDATE_TRIES 8

enum { NAMESPACES, ACCOUNTS, SETTINGS, GATEWAYS, VALIDATORS, KINDS };
static const struct resource_key kinds[KINDS] = {
    [NAMESPACES] = {"", "namespaces", NULL, NULL},
    [ACCOUNTS] = {"", "serviceaccounts", NULL, NULL},
    [SETTINGS] = {REGISTRY_GROUP, PARTITION_SETTINGS, NULL, NULL},
    [GATEWAYS] = {REGISTRY_GROUP, PARTITION_GATEWAYS, NULL, NULL},
    [VALIDATORS] = {REGISTRY_GROUP, REGISTRY_VALIDATORS, NULL, NULL},
};

/* KINDS: the object has no part in a config. */
static int kind_of(const struct state_object *object)
{
    int kind = 0;
    while (kind < KINDS && (strcmp(object->key.resource, kinds[kind].resource) != 0 ||
                            strcmp(object->key.group, kinds[kind].group) != 0))
        kind++;
    bool unlabelled =
        (kind == NAMESPACES || kind == ACCOUNTS) &&
        !memmem(object->content, object->content_len, PARTITION_POLICY_LABEL, strlen(PARTITION_POLICY_LABEL));
    return unlabelled ? KINDS : kind;
}

bool partition_config_concerns(const struct state_change *change)
{
    return kind_of(&change->object) != KINDS || (change->has_old && kind_of(&change->old) != KINDS);
}

/* ---- reading ---- */

static void read_member(struct partition_config *config, const struct state_object *object)
{
    struct registry_validator v;
    if (!registry_parse(&v, object->key.name, object->content, object->content_len, NULL))
        json_object_set_new(config->members, v.name,
                            json_pack("{s:I, s:b, s:b}", "level", (json_int_t)v.program.level, "voting",
                                      registry_votes(&v), "standby", v.seat != SEAT_VOTER));
}

static void read_settings(struct partition_config *config, const json_t *settings)
{
    const char *consistency = json_str(settings, "consistency");
    config->chosen = partition_policy_parse(&config->policy, json_str(settings, "policy"));
    snprintf(config->witness, sizeof(config->witness), "%s",
             json_str(settings, "witness") ?: PARTITION_WITNESS_GATEWAY);
    if (consistency)
        config->consistency = strcmp(consistency, "on") ? CONSISTENCY_OFF : CONSISTENCY_ON;
}

static void read_object(void *arg, const struct state_object *object)
{
    struct partition_config *config = arg;
    enum partition_policy policy;
    int kind = kind_of(object);
    if (kind == VALIDATORS)
        read_member(config, object);
    if (kind == VALIDATORS || kind == KINDS)
        return;
    json_auto_t *value = json_parse_stored(object->content, object->content_len, NULL);
    json_t *label = json_at(value, "metadata", "labels", PARTITION_POLICY_LABEL);
    bool labelled = partition_policy_parse(&policy, json_string_value(label));
    if (kind == NAMESPACES && labelled)
        json_object_set(config->namespaces, object->key.name, label);
    if (kind == ACCOUNTS && labelled && policy == PARTITION_AVAILABLE) {
        mem_auto char *user =
            mem_printf("system:serviceaccount:%s:%s", object->key.namespace, object->key.name);
        json_object_set_new(config->accounts, user, json_true());
    }
    if (kind == GATEWAYS)
        json_object_set(config->gateways, object->key.name, value);
    if (kind == SETTINGS)
        read_settings(config, value);
}

int partition_config_load(struct partition_config *out, struct blockstore *store, uint64_t height,
                          struct err *err)
{
    *out = (struct partition_config){.height = height,
                                     .policy = PARTITION_AVAILABLE,
                                     .witness = PARTITION_WITNESS_GATEWAY,
                                     .namespaces = json_object(),
                                     .accounts = json_object(),
                                     .members = json_object(),
                                     .gateways = json_object()};
    const struct blockstore_final_read read = {kinds, KINDS, read_object, out};
    return blockstore_read_final(store, &read, &out->height, err);
}

void partition_config_free(struct partition_config *config)
{
    json_decref(config->namespaces);
    json_decref(config->accounts);
    json_decref(config->members);
    json_decref(config->gateways);
}

enum partition_policy partition_config_policy(const struct partition_config *config, const char *namespace)
{
    enum partition_policy policy = config->policy;
    if (namespace)
        partition_policy_parse(&policy, json_str(config->namespaces, namespace));
    return policy;
}

bool partition_config_uses(const struct partition_config *config, enum partition_policy policy)
{
    const char *name;
    json_t *label;
    json_object_foreach(config->namespaces, name, label)
    {
        if (!strcmp(json_string_value(label), partition_policy_name(policy)))
            return true;
    }
    return config->policy == policy;
}

static const char *shared_gateway(const struct partition_config *config)
{
    const json_t *shared = NULL;
    const char *name;
    json_t *member;
    json_object_foreach(config->members, name, member)
    {
        const json_t *own = json_object_get(config->gateways, name);
        if (!json_bool_at(member, "voting"))
            continue;
        if (!own || (shared && !json_equal(own, shared)))
            return NULL;
        shared = own;
    }
    return json_str(shared, "gateway");
}

bool partition_config_has_standby(const struct partition_config *config)
{
    const char *name;
    json_t *member;
    json_object_foreach(config->members, name, member)
    {
        if (json_bool_at(member, "standby"))
            return true;
    }
    return false;
}

const char *partition_config_witness(const struct partition_config *config)
{
    if (partition_config_has_standby(config))
        return NULL;
    if (!strcmp(config->witness, PARTITION_WITNESS_GATEWAY))
        return shared_gateway(config);
    return strcmp(config->witness, PARTITION_WITNESS_NONE) != 0 ? config->witness : NULL;
}

json_t *partition_config_witness_users(struct ledger *ledger, int64_t after_us)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object object;
    json_t *names = json_array();
    key_encode(&prefix, &(struct resource_key){REGISTRY_GROUP, PARTITION_WITNESS_USES, NULL, NULL});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    while (ops->iter_next(iter, &object)) {
        json_auto_t *use = json_parse_without_nul(object.content, object.content_len, NULL);
        if (json_int_or(0, use, "time") > after_us)
            json_array_append_new(names, json_string(object.key.name));
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return names;
}

/* ---- writing ---- */

static int try_update(struct ledger *ledger, const struct resource_key *key, json_t *members, struct err *err)
{
    uint8_t tx_id[TX_ID_SIZE];
    json_auto_t *before = internal_object_get(ledger, key->resource, key->name, tx_id);
    json_auto_t *after = before ? json_copy(before) : json_object();
    const char *name;
    json_t *value;
    json_object_foreach(members, name, value)
    {
        if (json_is_null(value))
            json_object_del(after, name);
        else
            json_object_set(after, name, value);
    }
    if (before ? json_equal(before, after) : !json_object_size(after))
        return 0;
    return internal_object_put(ledger, key->resource, key->name, after, before ? tx_id : NULL, err);
}

int partition_config_update(struct ledger *ledger, const char *resource, const char *name, json_t *members,
                            struct err *err)
{
    const struct resource_key key = {REGISTRY_GROUP, resource, "", name};
    int rc = ERR_STALE;
    for (int tries = 0; (rc == ERR_STALE || rc == ERR_EXISTS) && tries < UPDATE_TRIES; tries++) {
        err_clear(err);
        rc = try_update(ledger, &key, members, err);
    }
    return rc;
}
