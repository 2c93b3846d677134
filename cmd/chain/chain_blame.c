/*
 * katena chain blame: which transaction last set each field of an object. The newest version is taken apart
 * into fields, and the versions before it are walked, newest first: a field belongs to the oldest version
 * since which it has stayed the same.
 */
#include "chain.h"
#include "output.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

struct field {
    char *path;
    char *value;
    size_t version; /* that it goes back to, so far */
    bool settled;
};

struct fields {
    struct field *list;
    size_t count, cap;
};

/* Who made a version. */
struct version {
    uint8_t tx_id[TX_ID_SIZE];
    char *user;
    int64_t time_us;
};

struct blame {
    struct history *history;
    struct fields fields; /* of the newest version */
    struct version *versions;
    size_t version_count;
    bool sealed;
    bool cut; /* older versions cannot be read */
    struct err why_cut;
};

static void fields_add(struct fields *fields, const char *path, const json_t *value)
{
    if (fields->count == fields->cap) {
        fields->cap = fields->cap ? 2 * fields->cap : 64;
        fields->list = mem_reallocarray(fields->list, fields->cap, sizeof(*fields->list));
    }
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    fields->list[fields->count++] = (struct field){.path = mem_strdup(path), .value = buf_steal(&text)};
}

static void fields_free(struct fields *fields)
{
    for (size_t i = 0; i < fields->count; i++) {
        free(fields->list[i].path);
        free(fields->list[i].value);
    }
    free(fields->list);
}

/* What has no author of its own. */
static bool is_bookkeeping(const char *path)
{
    return !strcmp(path, "metadata.resourceVersion") || !strcmp(path, "metadata.managedFields");
}

/* Items of a list go by their name where they have one, so that a field keeps its path when others come. */
static void item_path(struct buf *out, const char *path, const json_t *item, size_t index)
{
    const char *name = json_str(item, "name");
    if (!name)
        name = json_str(item, "type");
    if (name)
        buf_printf(out, "%s[%s]", path, name);
    else
        buf_printf(out, "%s[%zu]", path, index);
}

static void flatten(struct fields *fields, const char *path, json_t *value)
{
    if (is_bookkeeping(path))
        return;
    if (json_is_object(value) && json_object_size(value)) {
        const char *name;
        json_t *member;
        json_object_foreach(value, name, member)
        {
            buf_auto struct buf inner = BUF_INIT;
            buf_printf(&inner, "%s%s%s", path, *path ? "." : "", name);
            flatten(fields, inner.data, member);
        }
    } else if (json_is_array(value) && json_array_size(value)) {
        size_t index;
        json_t *item;
        json_array_foreach(value, index, item)
        {
            buf_auto struct buf inner = BUF_INIT;
            item_path(&inner, path, item, index);
            flatten(fields, inner.data, item);
        }
    } else {
        fields_add(fields, path, value);
    }
}

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct field *)a)->path, ((const struct field *)b)->path);
}

/* Fields that the older version has too, unchanged, go back to it; the others are settled. */
static void compare_with(struct blame *blame, const uint8_t *content, size_t len, size_t version)
{
    json_auto_t *object = json_parse_stored(content, len, NULL);
    struct fields old = {0};
    if (object)
        flatten(&old, "", object);
    if (old.count)
        qsort(old.list, old.count, sizeof(*old.list), by_path);
    for (size_t i = 0; i < blame->fields.count; i++) {
        struct field *field = &blame->fields.list[i];
        if (field->settled)
            continue;
        const struct field *same =
            old.count ? bsearch(field, old.list, old.count, sizeof(*old.list), by_path) : NULL;
        if (same && !strcmp(same->value, field->value))
            field->version = version;
        else
            field->settled = true;
    }
    fields_free(&old);
}

static void add_version(struct blame *blame, const struct tx *tx, int64_t time_us)
{
    blame->versions = mem_reallocarray(blame->versions, blame->version_count + 1, sizeof(*blame->versions));
    struct version *version = &blame->versions[blame->version_count++];
    *version = (struct version){.user = mem_strdup(tx->user), .time_us = time_us};
    memcpy(version->tx_id, tx->id, TX_ID_SIZE);
}

static bool take_version(void *arg, const struct history_entry *entry, size_t index)
{
    struct blame *blame = arg;
    const struct tx_output *output = &entry->tx->outputs[index];
    add_version(blame, entry->tx, entry->time_us);
    blame->sealed |= output->encoding == TX_CONTENT_SEALED;
    if (!blame->sealed)
        compare_with(blame, output->content, output->content_len, blame->version_count - 1);
    return true;
}

static void print_version(const struct version *version, bool boundary)
{
    char when[TIMEFMT_MAX];
    timefmt_seconds(when, version->time_us / 1000000);
    buf_auto struct buf user = BUF_INIT;
    chain_print_name(&user, version->user);
    printf("%s%s %s %-24s", boundary ? "^" : " ", chain_short_id(version->tx_id), when, buf_str(&user));
}

static void print_blame(const struct blame *blame)
{
    if (blame->sealed) {
        puts("This Secret is encrypted at rest, so only whole versions are listed, newest first:");
        for (size_t i = 0; i < blame->version_count; i++) {
            print_version(&blame->versions[i], false);
            putchar('\n');
        }
    }
    for (size_t i = 0; !blame->sealed && i < blame->fields.count; i++) {
        const struct field *field = &blame->fields.list[i];
        bool oldest = field->version + 1 == blame->version_count;
        print_version(&blame->versions[field->version], blame->cut && oldest);
        buf_auto struct buf text = BUF_INIT;
        chain_print_json(&text, field->path);
        buf_puts(&text, ": ");
        chain_print_json(&text, field->value);
        printf(" %s\n", buf_str(&text));
    }
    if (blame->cut)
        printf("(fields marked with ^ may have been set earlier; %s)\n", blame->why_cut.message);
}

/* version NULL: the transaction is pruned. */
static json_t *version_json(const struct version *version)
{
    return version ? json_pack("{so so so}", "transaction", output_hex(version->tx_id, TX_ID_SIZE), "time",
                               output_time(version->time_us), "user", output_string(version->user))
                   : json_object();
}

static void print_json(const struct blame *blame)
{
    json_auto_t *result =
        json_pack("{sb sb s[] s[]}", "encrypted", blame->sealed, "pruned", blame->cut, "versions", "fields");
    for (size_t i = 0; i < blame->version_count; i++)
        json_array_append_new(json_at(result, "versions"), version_json(&blame->versions[i]));
    for (size_t i = 0; !blame->sealed && i < blame->fields.count; i++) {
        const struct field *field = &blame->fields.list[i];
        json_t *item = version_json(blame->version_count ? &blame->versions[field->version] : NULL);
        json_object_set_new(item, "path", output_string(field->path));
        json_object_set_new(item, "value", json_loads(field->value, JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL));
        json_object_set_new(item, "mayBeOlder",
                            json_boolean(blame->cut && field->version + 1 >= blame->version_count));
        json_array_append_new(json_at(result, "fields"), item);
    }
    output_json(result);
}

/* The one object that the filter means, at the head. The memory of *key is the snapshot's. */
static int find_object(struct state_snapshot *snapshot, const struct chain_filter *filter,
                       struct state_object *out, struct err *err)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct resource_key key = {filter->group, filter->resource, filter->namespace, filter->name};
    if (!filter->any_group)
        return ops->get(snapshot, &key, out, err);
    struct state_iter *iter = ops->iter_begin(snapshot, "", 0, NULL, 0);
    bool found = false;
    while (!found && ops->iter_next(iter, out))
        found = chain_filter_matches(filter, &out->key);
    ops->iter_end(iter);
    return found ? 0 : ERR_NOT_FOUND;
}

static int blame_object(struct blame *blame, const struct state_object *object, struct err *err)
{
    blame->sealed = object->encoding == TX_CONTENT_SEALED;
    if (!blame->sealed) {
        json_auto_t *content = json_parse_stored(object->content, object->content_len, err);
        if (!content)
            return err_wrap(err, "cannot parse the object");
        flatten(&blame->fields, "", content);
    }
    int rc = history_versions(blame->history, &object->key, object->tx_id, take_version, blame, err);
    blame->cut = chain_history_ended(blame->history, rc);
    blame->why_cut = *err;
    return blame->cut ? 0 : rc;
}

int chain_blame(struct blockstore *store, const struct chain_arguments *a)
{
    struct chain_arguments arguments = *a;
    struct chain_filter filter;
    history_auto struct history *history = chain_history_open(store, a);
    struct blame blame = {.history = history};
    struct state_object object;
    struct err err = {0};
    if (!arguments.namespace)
        arguments.namespace = "default";
    if (!chain_filter_parse(&filter, history, &arguments, 0, true))
        return 2;
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(store);
    int rc = find_object(snapshot, &filter, &object, &err);
    if (rc == ERR_NOT_FOUND)
        err_set(&err, rc, "there is no %s \"%s\"%s%s (use `katena chain log` to find deleted objects)",
                filter.resource, filter.name, *filter.namespace ? " in namespace " : "", filter.namespace);
    if (!rc)
        rc = blame_object(&blame, &object, &err);
    if (!rc && output_is_json())
        print_json(&blame);
    else if (!rc && !blame.version_count)
        printf("The history does not have this object; only its current state is stored (%s).\n",
               blame.why_cut.message);
    else if (!rc)
        print_blame(&blame);
    blockstore_ops()->snapshot_end(snapshot);
    fields_free(&blame.fields);
    for (size_t i = 0; i < blame.version_count; i++)
        free(blame.versions[i].user);
    free(blame.versions);
    return rc < 0 ? chain_fail(&err) : 0;
}
