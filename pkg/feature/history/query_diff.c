/*
 * The net difference since a moment. See query.h.
 *
 * One walk notes the oldest and the newest change of each object, without parsing any. Then only the version
 * before the one and the version after the other are read.
 */
#include "history/query.h"

#include "base/hex.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "chain/bytemap.h"
#include "codec/json.h"
#include "history/history_internal.h"
#include "history/resource.h"
#include "validator/registry.h"

#define OBJECTS_MAX 131072
#define CONTENTS_BYTES ((size_t)8 << 20) /* items beyond this have only their summary */
#define ANSWER_BYTES ((size_t)40 << 20)

struct changed {
    struct resource_key key;       /* points into key_bytes */
    bool existed, exists, deleted; /* then, now, and at some time between */
    bool meant;                    /* somebody other than a controller changed it */
    uint8_t before_id[TX_ID_SIZE], after_id[TX_ID_SIZE];
    uint64_t first_height, first_rv; /* of the oldest change */
    uint64_t visible_rv;             /* history_rights_begin */
    /* The change that the item names: the newest that was meant, or else the newest. For an object that is
     * gone, it is one that deleted it. */
    bool explained; /* no older one can take its place */
    uint8_t id[TX_ID_SIZE];
    int64_t time_us;
    char *user;
    char *item; /* JSON; NULL: it is not listed */
    char key_bytes[];
};

struct diff {
    struct history *history;
    const struct history_query *query;
    struct history_resource resource;
    struct changed **objects;
    size_t count, capacity, bytes;
    struct bytemap places;
    struct buf key;
    bool names_users, overflow;
};

/* ---- which objects changed ---- */

/* Such as the validators: they are in the chain, but not in the API. */
static bool is_internal(const struct resource_key *key)
{
    return !strcmp(key->group, REGISTRY_GROUP) &&
           !kind_set_by_resource(kind_set_built_in(), key->group, NULL, key->resource);
}

static bool is_asked(const struct diff *diff, const struct resource_key *key)
{
    const struct history_query *query = diff->query;
    bool in_namespace = !*query->namespace || !strcmp(query->namespace, history_namespace_of(key));
    if (*query->name && strcmp(query->name, key->name) != 0)
        return false;
    if (*query->resource)
        return !strcmp(diff->resource.plural, key->resource) && !strcmp(diff->resource.group, key->group) &&
               (in_namespace || !diff->resource.namespaced);
    return in_namespace && !is_internal(key) && (query->all || !history_is_report(key));
}

static struct changed *add_object(struct diff *diff)
{
    struct changed *object = mem_zalloc(sizeof(*object) + diff->key.len + 1);
    memcpy(object->key_bytes, diff->key.data, diff->key.len);
    key_decode(&object->key, object->key_bytes, diff->key.len);
    if (diff->count == diff->capacity) {
        diff->capacity = diff->capacity ? 2 * diff->capacity : 256;
        diff->objects = mem_reallocarray(diff->objects, diff->capacity, sizeof(struct changed *));
    }
    bytemap_set(&diff->places, object->key_bytes, diff->key.len, (uint32_t)diff->count);
    diff->objects[diff->count++] = object;
    diff->overflow = diff->count > OBJECTS_MAX;
    return object;
}

/* NULL: the user may not see this change. */
static struct changed *object_of(struct diff *diff, const struct resource_key *key, uint64_t rv)
{
    buf_clear(&diff->key);
    key_encode(&diff->key, key);
    uint32_t place = bytemap_get(&diff->places, diff->key.data, diff->key.len);
    if (place != BYTEMAP_NONE)
        return rv >= diff->objects[place]->visible_rv ? diff->objects[place] : NULL;
    if (!history_has_rights(diff->history, diff->query->user, key))
        return NULL;
    uint64_t visible_rv = history_rights_begin(diff->history, diff->query->user, key);
    struct changed *object = rv >= visible_rv ? add_object(diff) : NULL;
    if (object)
        object->visible_rv = visible_rv;
    return object;
}

static void note_change(struct changed *object, const struct history_entry *entry, size_t output)
{
    const struct tx *tx = entry->tx;
    const struct tx_input *input = history_input_of(tx, output);
    bool newest = !object->user, deletes = tx->outputs[output].op == TX_OUTPUT_DELETE;
    if (newest) {
        object->exists = !deletes;
        memcpy(object->after_id, tx->id, TX_ID_SIZE);
    }
    bool meant = history_actor_of(tx) != HISTORY_CONTROLLER;
    bool asks_deletion = deletes || !strcmp(tx->verb, "delete") || !strcmp(tx->subresource, "eviction");
    bool explains = !object->explained && meant && (object->exists || asks_deletion);
    object->meant |= meant;
    object->explained |= explains || (!object->exists && !input);
    if (newest || explains) {
        object->time_us = entry->time_us;
        memcpy(object->id, tx->id, TX_ID_SIZE);
        free(object->user);
        object->user = mem_strdup(tx->user);
    }
    object->deleted |= deletes;
    object->existed = input;
    object->first_height = entry->height;
    object->first_rv = entry->rv + output;
    if (input)
        memcpy(object->before_id, input->tx_id, TX_ID_SIZE);
}

static bool visit(void *arg, const struct history_entry *entry)
{
    struct diff *diff = arg;
    for (size_t i = entry->tx->output_count; i-- > 0;) {
        const struct resource_key *key = &entry->tx->outputs[i].key;
        struct changed *object = is_asked(diff, key) ? object_of(diff, key, entry->rv + i) : NULL;
        if (object)
            note_change(object, entry, i);
    }
    return !diff->overflow;
}

/* ---- how each changed ---- */

static int read_versions(struct diff *diff, const struct changed *object, json_t **before, json_t **after,
                         struct err *err)
{
    struct history *history = diff->history;
    struct tx_input version = {.key = object->key};
    struct state_object state;
    int rc = 0;
    memcpy(version.tx_id, object->before_id, TX_ID_SIZE);
    if (object->existed)
        rc = history_replaced(history, &version, object->first_height, object->first_rv, &state, err)
                 ?: history_parse(history, &state, before, err);
    memcpy(version.tx_id, object->after_id, TX_ID_SIZE);
    if (!rc && object->exists)
        rc = history_recent(history, &version, &state, err) ?: history_parse(history, &state, after, err);
    history_strip(*before, diff->query->all);
    history_strip(*after, diff->query->all);
    return rc;
}

/* Whether a controller makes it again by itself. */
static bool is_derived(const json_t *object)
{
    const json_t *owners = json_at(object, "metadata", "ownerReferences");
    for (size_t i = 0; i < json_array_size(owners); i++)
        if (json_bool_at(json_array_get(owners, i), "controller"))
            return true;
    const char *kind = json_str_or_empty(object, "kind"),
               *name = json_str_or_empty(object, "metadata", "name");
    return !strcmp(kind, "Endpoints") || !strcmp(kind, "IPAddress") ||
           (!strcmp(kind, "ConfigMap") && !strcmp(name, "kube-root-ca.crt")) ||
           (!strcmp(kind, "ServiceAccount") && !strcmp(name, "default"));
}

/* As kubectl diff does it. */
static void mask_secret(json_t *before, json_t *after)
{
    json_t *old = json_at(before, "data"), *new = json_at(after, "data"), *value;
    const char *name;
    json_object_foreach(new, name, value)
    {
        json_t *other = json_object_get(old, name);
        bool differs = other && !json_equal(other, value);
        json_set_str(new, name, differs ? "*** (after)" : "***");
        if (other)
            json_set_str(old, name, differs ? "*** (before)" : "***");
    }
    json_object_foreach(old, name, value)
    {
        if (!json_object_get(new, name))
            json_set_str(old, name, "***");
    }
}

static json_t *describe(const struct diff *diff, const struct changed *object)
{
    const struct resource_key *key = &object->key;
    const char *change = !object->existed  ? "created"
                         : !object->exists ? "deleted"
                         : object->deleted ? "recreated"
                                           : "modified";
    char id[2 * TX_ID_SIZE + 1], when[TIMEFMT_MAX];
    hex_encode(id, object->id, TX_ID_SIZE);
    timefmt_micro(when, object->time_us);
    json_t *item =
        json_pack("{ss ss ss ss ss ss ss}", "group", key->group, "resource", key->resource, "namespace",
                  key->namespace, "name", key->name, "change", change, "transaction", id, "time", when);
    if (diff->names_users || !strcmp(object->user, diff->query->user->name))
        json_set_str(item, "user", object->user);
    return item;
}

/* *out stays NULL for an object that is not listed. What controllers deleted is listed, because that is how
 * the contents of a namespace go. */
static int make_item(struct diff *diff, const struct changed *object, json_t **out, struct err *err)
{
    bool wanted = diff->query->all || *diff->query->resource || object->meant;
    bool contents = !diff->query->summary && diff->bytes < CONTENTS_BYTES;
    if (wanted ? !object->existed && !object->exists : !object->existed || !object->deleted)
        return 0;
    json_auto_t *before = NULL, *after = NULL;
    bool reads = contents || !wanted || (object->existed && object->exists);
    int rc = reads ? read_versions(diff, object, &before, &after, err) : 0;
    if (rc && rc != ERR_EXPIRED && rc != ERR_CORRUPT)
        return rc;
    if (json_equal(before, after) || (!wanted && is_derived(before)))
        return 0;
    *out = describe(diff, object);
    if (rc) {
        json_set_str(*out, "error", err->message);
        return 0;
    }
    buf_auto struct buf summary = BUF_INIT;
    history_summarize_stripped(&summary, before, after);
    if (summary.len)
        json_set_str(*out, "summary", summary.data);
    if (!contents)
        return 0;
    if (!*object->key.group && !strcmp(object->key.resource, "secrets"))
        mask_secret(before, after);
    json_object_set(*out, "before", before ?: json_null());
    json_object_set(*out, "after", after ?: json_null());
    return 0;
}

/* In the order of the chain, so that each block is decoded about once. */
static int make_items(struct diff *diff, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < diff->count && !diff->overflow; i++) {
        json_auto_t *item = NULL;
        int rc = make_item(diff, diff->objects[i], &item, err);
        if (rc)
            return rc;
        if (!item)
            continue;
        buf_clear(&text);
        json_dump_buf(&text, item);
        diff->objects[i]->item = mem_strdup(text.data);
        diff->bytes += text.len;
        diff->overflow = diff->bytes > ANSWER_BYTES;
    }
    return diff->overflow
               ? err_set(err, ERR_TOO_LARGE,
                         "too many objects have changed; name a namespace, a resource or a later time")
               : 0;
}

/* ---- the answer ---- */

static int by_namespace(const void *a, const void *b)
{
    const struct resource_key *x = &(*(struct changed *const *)a)->key,
                              *y = &(*(struct changed *const *)b)->key;
    return strcmp(x->namespace, y->namespace) ?: key_compare(x, y);
}

static void put_answer(struct diff *diff, struct buf *out)
{
    const char *comma = "";
    struct block_header genesis;
    char when[TIMEFMT_MAX];
    if (diff->count)
        qsort(diff->objects, diff->count, sizeof(struct changed *), by_namespace);
    buf_puts(out, "{\"items\":[");
    for (size_t i = 0; i < diff->count; i++)
        if (diff->objects[i]->item) {
            buf_puts(out, comma);
            buf_puts(out, diff->objects[i]->item);
            comma = ",";
        }
    buf_putc(out, ']');
    if (!blockstore_header_at(diff->history->source.store, 0, &genesis, NULL) &&
        history_rv_at(diff->history, diff->query->time_us) < block_rv(genesis.time_us, 0)) {
        timefmt_seconds(when, (genesis.time_us - diff->history->source.ahead_us) / 1000000);
        buf_printf(out, ",\"clusterCreated\":\"%s\"", when);
    }
    buf_putc(out, '}');
}

int history_query_diff(struct history *history, const struct history_query *query, struct buf *out,
                       struct err *err)
{
    struct diff diff = {
        .history = history, .query = query, .names_users = history_may_see_users(history, query->user)};
    int rc = *query->resource
                 ? history_resource_find(history, query->resource, query->time_us, &diff.resource, err)
                 : 0;
    if (!rc)
        rc = history_walk(history, query->time_us, visit, &diff, err) ?: make_items(&diff, err);
    if (!rc)
        put_answer(&diff, out);
    for (size_t i = 0; i < diff.count; i++) {
        free(diff.objects[i]->user);
        free(diff.objects[i]->item);
        free(diff.objects[i]);
    }
    free(diff.objects);
    bytemap_free(&diff.places);
    buf_free(&diff.key);
    return rc;
}
