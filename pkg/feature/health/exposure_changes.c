/* The changes by which an intruder could keep access. See exposure.h. */
#include "health/exposure.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "context/internal_object.h"
#include "context/partition_config.h"
#include "health/visible_objects.h"
#include "validator/committee.h"
#include "validator/registry.h"
#include "validator/voiding.h"
#include "validator/upgrade.h"

#include <string.h>

#define RBAC "rbac.authorization.k8s.io"
#define ADMISSION "admissionregistration.k8s.io"

/* In the order of the report. */
static const struct {
    const char *category, *group, *resource;
} watched[] = {
    {"members", REGISTRY_GROUP, REGISTRY_VALIDATORS},
    {"members", "", "nodes"},
    {"settings", REGISTRY_GROUP, COMMITTEE_SETTINGS},
    {"settings", REGISTRY_GROUP, PARTITION_SETTINGS},
    {"settings", REGISTRY_GROUP, INTERNAL_POD_RANGES},
    {"settings", REGISTRY_GROUP, INTERNAL_REVOCATIONS},
    {"access", RBAC, "clusterrolebindings"},
    {"access", RBAC, "clusterroles"},
    {"access", RBAC, "rolebindings"},
    {"access", RBAC, "roles"},
    {"access", "", "namespaces"},
    {"access", "", "serviceaccounts"},
    {"access", "", "secrets"},
    {"access", "certificates.k8s.io", "certificatesigningrequests"},
    {"access", "certificates.k8s.io", "clustertrustbundles"},
    {"extensions", ADMISSION, "mutatingwebhookconfigurations"},
    {"extensions", ADMISSION, "validatingwebhookconfigurations"},
    {"extensions", ADMISSION, "mutatingadmissionpolicies"},
    {"extensions", ADMISSION, "mutatingadmissionpolicybindings"},
    {"extensions", ADMISSION, "validatingadmissionpolicies"},
    {"extensions", ADMISSION, "validatingadmissionpolicybindings"},
    {"extensions", "apiregistration.k8s.io", "apiservices"},
    {"extensions", "apiextensions.k8s.io", "customresourcedefinitions"},
    {"extensions", REGISTRY_GROUP, "clusterlinks"},
    {"extensions", REGISTRY_GROUP, "linkexports"},
    {"extensions", REGISTRY_GROUP, "linksubscriptions"},
    {"workloads", "helm.cattle.io", "helmcharts"},
    {"workloads", "helm.cattle.io", "helmchartconfigs"},
    {"workloads", REGISTRY_GROUP, "componentnetworks"},
    {"workloads", "apps", "daemonsets"},
    {"workloads", "apps", "deployments"},
    {"workloads", "apps", "statefulsets"},
    {"workloads", "apps", "replicasets"},
    {"workloads", "", "replicationcontrollers"},
    {"workloads", "batch", "cronjobs"},
    {"workloads", "batch", "jobs"},
    {"workloads", "", "pods"},
    {"workloads", "", "persistentvolumes"},
};
#define WATCHED (sizeof(watched) / sizeof(*watched))

struct changes {
    struct ledger *ledger;
    struct history *history;
    uint64_t since_rv;
    json_t *items[WATCHED]; /* NAMESPACE/NAME -> its item in the report */
    bool truncated[WATCHED];
};

/* WATCHED: it is none of them. */
static size_t row_of(const struct resource_key *key)
{
    size_t row = 0;
    while (row < WATCHED &&
           (strcmp(watched[row].resource, key->resource) != 0 || strcmp(watched[row].group, key->group) != 0))
        row++;
    return row;
}

/* An object that still exists is always listed, so that later changes cannot hide it. */
static bool has_room(struct changes *c, const struct resource_key *key)
{
    size_t row = row_of(key);
    mem_auto char *name = mem_printf("%s/%s", key->namespace, key->name);
    if (json_object_size(c->items[row]) < EXPOSURE_ITEMS_MAX || json_at(c->items[row], name))
        return true;
    const struct state_store_ops *ops = ledger_store_ops(c->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(c->ledger));
    bool exists = !ops->get(snapshot, key, &(struct state_object){0}, NULL);
    ops->snapshot_end(snapshot);
    c->truncated[row] |= !exists;
    return exists;
}

/* Borrowed; a new one is "unknown". */
static json_t *ensure_item(struct changes *c, const struct resource_key *key)
{
    size_t row = row_of(key);
    mem_auto char *name = mem_printf("%s/%s", key->namespace, key->name);
    if (!json_at(c->items[row], name))
        json_object_set_new(c->items[row], name,
                            json_pack("{ss ss ss ss ss ss}", "category", watched[row].category, "group",
                                      key->group, "resource", key->resource, "namespace", key->namespace,
                                      "name", key->name, "change", "unknown"));
    return json_at(c->items[row], name);
}

/* Removes what changes by itself, and gives no access. */
static void strip(json_t *object)
{
    json_t *annotations = json_at(object, "metadata", "annotations");
    json_object_del(annotations, "katena.io/sealed-at");
    json_object_del(annotations, AGENT_SERVER);
    json_object_del(annotations, AGENT_SITE);
    json_object_del(annotations, AGENT_CLOCK);
    history_strip(object, false);
    if (!json_object_size(json_at(object, "metadata", "annotations")))
        json_object_del(json_at(object, "metadata"), "annotations");
}

/* What cannot be read counts as changed. A member keeps its key for life. */
static bool is_change(struct changes *c, const struct history_entry *entry, size_t output)
{
    json_auto_t *before = NULL, *after = NULL;
    struct err err;
    if (registry_is_key(&entry->tx->outputs[output].key))
        return false;
    if (history_before(c->history, entry, output, &before, &err) ||
        history_after(c->history, entry, output, &after, &err))
        return true;
    strip(before);
    strip(after);
    return !json_equal(before, after);
}

/* Newest first, so an item ends with the time and the author of its first change. */
static bool note_transaction(void *arg, const struct history_entry *entry)
{
    struct changes *c = arg;
    char time[TIMEFMT_MAX];
    for (size_t i = 0; i < entry->tx->output_count; i++) {
        const struct tx_output *output = &entry->tx->outputs[i];
        if (row_of(&output->key) == WATCHED)
            continue;
        bool deletes = output->op == TX_OUTPUT_DELETE, adds = !history_input_of(entry->tx, i);
        if (!(deletes || adds || is_change(c, entry, i)) || !has_room(c, &output->key))
            continue;
        json_t *item = ensure_item(c, &output->key);
        if (!json_at(item, "time"))
            json_object_set_new(item, "deleted", json_boolean(deletes));
        timefmt_seconds(time, entry->time_us / 1000000);
        json_set_str(item, "change",
                     adds                                       ? "added"
                     : deletes && json_bool_at(item, "deleted") ? "deleted"
                                                                : "changed");
        json_set_str(item, "time", time);
        json_set_str(item, "user", entry->tx->user);
        json_set_str(item, "node", history_node_name(c->history, entry->tx->node_key) ?: "");
    }
    return true;
}

/* Without the history, an object's position still shows that it was written. */
static void note_if_written(void *arg, const struct state_object *state)
{
    struct changes *c = arg;
    if (state->rv > c->since_rv)
        ensure_item(c, &state->key);
}

/* A lock without a date is older than the level. Within that, it may be new if its object was written since.
 */
static void add_locks(json_t *report, const struct changes *c, int64_t since_us)
{
    const struct state_store_ops *ops = ledger_store_ops(c->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(c->ledger));
    struct state_object level;
    bool all_dated =
        !ops->get(snapshot, &upgrade_key, &level, NULL) && upgrade_voiding_since_us(&level) < since_us;
    struct state_iter *iter = ops->iter_index(snapshot, LOCK_TERM, LOCK_TERM_VALUE);
    json_t *locks = json_array_ensure(report, "locks");
    for (struct state_object object; ops->iter_next(iter, &object);) {
        const struct resource_key *key = &object.key;
        int64_t time_us = lock_origin_of(&object).time_us;
        char time[TIMEFMT_MAX];
        struct lock lock;
        if (!lock_decode(&lock, object.lock, object.lock_len) ||
            (time_us ? time_us < since_us : all_dated || object.rv <= c->since_rv))
            continue;
        timefmt_seconds(time, time_us / 1000000);
        json_t *item =
            json_pack("{ss ss ss ss ss*}", "group", key->group, "resource", key->resource, "namespace",
                      key->namespace, "name", key->name, "time", time_us ? time : NULL);
        json_object_update_new(item, lock_policy_json(&lock.policy));
        json_array_append_new(locks, item);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

void exposure_add_changes(json_t *report, struct api_server *server, struct history *history,
                          int64_t since_us)
{
    struct changes c = {
        .ledger = api_ledger(server), .history = history, .since_rv = history_rv_at(history, since_us)};
    json_t *all = json_array_ensure(report, "changes"), *warnings = json_at(report, "warnings");
    char since[TIMEFMT_MAX];
    struct err err;
    timefmt_seconds(since, since_us / 1000000);
    json_set_str(report, "since", since);
    add_locks(report, &c, since_us);
    for (size_t row = 0; row < WATCHED; row++)
        c.items[row] = json_object();
    bool has_gap = history_walk(history, since_us, note_transaction, &c, &err);
    if (has_gap)
        json_array_append_new(
            warnings,
            json_sprintf("not all changes since %s are known: %s. Other objects that were written since are "
                         "listed as \"unknown\", and deleted ones are missing",
                         since, err.message));
    for (size_t row = 0, count; row < WATCHED; row++) {
        if (has_gap)
            visible_objects_each(&(struct visible_objects){server, NULL}, watched[row].group,
                                 watched[row].resource, note_if_written, &c);
        mem_auto const char **names = json_sorted_keys(c.items[row], &count);
        for (size_t i = 0; i < count; i++)
            json_array_append(all, json_at(c.items[row], names[i]));
        if (c.truncated[row])
            json_array_append_new(
                warnings,
                json_sprintf(
                    "too many %s have changed: the oldest deleted ones are only in `katena chain log`",
                    watched[row].resource));
        json_decref(c.items[row]);
    }
}
