/* See content.h. */
#include "lock/content.h"

#include "base/mem.h"
#include "chain/wire.h"
#include "codec/json.h"

#define FREE_PREFIX "status.katena.io/"
#define DEFINITION_GROUP "apiextensions.k8s.io"
#define DEFINITION_RESOURCE "customresourcedefinitions"

static const char *const free_metadata[] = {"resourceVersion", "generation",      "managedFields",
                                            "finalizers",      "ownerReferences", NULL};

static const char *const free_annotations[] = {
    "deployment.kubernetes.io/revision",
    "deployment.kubernetes.io/revision-history",
    "deployment.kubernetes.io/desired-replicas",
    "deployment.kubernetes.io/max-replicas",
    "deprecated.daemonset.template.generation",
    "volume.kubernetes.io/storage-resizer",
    NULL,
};

/* ---- protected and free fields ---- */

static bool is_free_annotation(const char *name)
{
    for (const char *const *known = free_annotations; *known; known++)
        if (!strcmp(name, *known))
            return true;
    return !strncmp(name, FREE_PREFIX, strlen(FREE_PREFIX));
}

static void copy_annotations(json_t *to, const json_t *object, bool free_ones)
{
    const char *name;
    json_t *value;
    json_object_foreach(json_at(object, "metadata", "annotations"), name, value)
    {
        if (is_free_annotation(name) == free_ones)
            json_object_set(to, name, value);
    }
}

static void put_member(json_t *object, const char *name, json_t *value)
{
    if (value)
        json_object_set(object, name, value);
    else
        json_object_del(object, name);
}

json_t *lock_combine(const json_t *protected_from, const json_t *free_from)
{
    json_t *object = json_copy((json_t *)protected_from);
    json_auto_t *metadata = json_copy(json_at(object, "metadata")), *annotations = json_object();
    put_member(object, "metadata", metadata);
    put_member(object, "status", json_at(free_from, "status"));
    for (const char *const *name = free_metadata; *name; name++)
        put_member(metadata, *name, json_at(free_from, "metadata", *name));
    copy_annotations(annotations, protected_from, false);
    copy_annotations(annotations, free_from, true);
    if (!json_at(metadata, "annotations") || json_is_object(json_at(metadata, "annotations")))
        put_member(metadata, "annotations", json_object_size(annotations) ? annotations : NULL);
    return object;
}

json_t *lock_protected(const json_t *object)
{
    return lock_combine(object, NULL);
}

bool lock_same_protected(const json_t *a, const json_t *b)
{
    json_auto_t *first = lock_protected(a), *second = lock_protected(b);
    return json_equal(first, second);
}

/* ---- the digest ---- */

static void put_value(struct buf *out, const json_t *value);

static void put_members(struct buf *out, const json_t *object)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(object, &count);
    wire_put_varint(out, count);
    for (size_t i = 0; i < count; i++) {
        wire_put_string(out, names[i]);
        put_value(out, json_object_get(object, names[i]));
    }
}

/* Unlike JSON text, this does not depend on how a library prints numbers and escapes strings. */
static void put_value(struct buf *out, const json_t *value)
{
    static const char tags[] = {
        [JSON_OBJECT] = 'o', [JSON_ARRAY] = 'a', [JSON_STRING] = 's', [JSON_INTEGER] = 'i',
        [JSON_REAL] = 'd',   [JSON_TRUE] = 't',  [JSON_FALSE] = 'f',  [JSON_NULL] = 'n'};
    buf_putc(out, tags[json_typeof(value)]);
    if (json_is_object(value)) {
        put_members(out, value);
    } else if (json_is_array(value)) {
        wire_put_varint(out, json_array_size(value));
        for (size_t i = 0; i < json_array_size(value); i++)
            put_value(out, json_array_get(value, i));
    } else if (json_is_string(value)) {
        wire_put_bytes(out, json_string_value(value), json_string_length(value));
    } else if (json_is_integer(value)) {
        wire_put_u64(out, (uint64_t)json_integer_value(value));
    } else if (json_is_real(value)) {
        double real = json_real_value(value);
        uint64_t bits;
        memcpy(&bits, &real, sizeof(bits));
        wire_put_u64(out, bits);
    }
}

void lock_digest(uint8_t out[HASH_SIZE], const json_t *object, const uint8_t *salt)
{
    static const uint8_t zeros[LOCK_SALT_SIZE];
    buf_auto struct buf bytes = BUF_INIT;
    json_auto_t *fields = lock_protected(object);
    buf_append(&bytes, salt ?: zeros, LOCK_SALT_SIZE);
    put_value(&bytes, fields);
    hash_content(out, bytes.data, bytes.len);
}

bool lock_matches(const struct lock *lock, const json_t *object, const uint8_t *salt)
{
    uint8_t digest[HASH_SIZE];
    if (!json_is_object(object))
        return false;
    lock_digest(digest, object, salt);
    return !memcmp(digest, lock->digest, HASH_SIZE);
}

/* ---- the stored text ---- */

static void expect_string(struct buf *out, const json_t *object, const char *name)
{
    if (json_at(object, name))
        buf_printf(out, "\"%s\":\"%s\",", name, json_str_or_empty(object, name));
}

/* Lists and watches find the name and the labels by scanning the text. Returns the rv offset. */
static size_t expect_beginning(struct buf *out, const json_t *object)
{
    json_t *metadata = json_at(object, "metadata"), *labels = json_at(metadata, "labels"), *value;
    const char *name;
    buf_putc(out, '{');
    expect_string(out, object, "kind");
    expect_string(out, object, "apiVersion");
    buf_puts(out, "\"metadata\":{");
    expect_string(out, metadata, "name");
    expect_string(out, metadata, "generateName");
    expect_string(out, metadata, "namespace");
    expect_string(out, metadata, "uid");
    buf_puts(out, "\"resourceVersion\":\"");
    size_t rv_offset = out->len;
    buf_puts(out, TX_RV_PLACEHOLDER "\",");
    if (json_at(metadata, "generation"))
        buf_printf(out, "\"generation\":%lld,", (long long)json_int_or(0, metadata, "generation"));
    expect_string(out, metadata, "creationTimestamp");
    if (json_object_size(labels))
        buf_puts(out, "\"labels\":{");
    json_object_foreach(labels, name, value) expect_string(out, labels, name);
    out->len--; /* the last comma */
    return rv_offset;
}

json_t *lock_parse(const void *text, size_t len, uint32_t rv_offset)
{
    buf_auto struct buf beginning = BUF_INIT;
    json_auto_t *object = json_parse(text, len, NULL);
    bool valid = object && expect_beginning(&beginning, object) == rv_offset && beginning.len < len &&
                 !memcmp(text, beginning.data, beginning.len) &&
                 !json_at(object, "metadata", "deletionTimestamp");
    return valid ? json_incref(object) : NULL;
}

/* ---- namespaces and definitions ---- */

bool lock_is_migration(const json_t *old, const json_t *object, const json_t *definition)
{
    json_auto_t *migrated = json_copy((json_t *)old);
    const json_t *version;
    size_t i;
    if (!old || !strcmp(json_str_or_empty(definition, "spec", "conversion", "strategy"), "Webhook"))
        return false;
    json_array_foreach(json_at(definition, "spec", "versions"), i, version)
    {
        struct lock expected;
        if (!json_bool_at(version, "storage"))
            continue;
        json_object_set_new(migrated, "apiVersion",
                            json_sprintf("%s/%s", json_str_or_empty(definition, "spec", "group"),
                                         json_str_or_empty(version, "name")));
        lock_digest(expected.digest, migrated, NULL);
        return lock_matches(&expected, object, NULL);
    }
    return false;
}

bool lock_is_container(const struct resource_key *key)
{
    return !*key->namespace &&
           (*key->group ? !strcmp(key->resource, DEFINITION_RESOURCE) && !strcmp(key->group, DEFINITION_GROUP)
                        : !strcmp(key->resource, "namespaces"));
}

struct resource_key lock_definition_key(struct buf *name, const struct resource_key *object)
{
    buf_printf(name, "%s.%s", object->resource, object->group);
    return (struct resource_key){DEFINITION_GROUP, DEFINITION_RESOURCE, "", buf_str(name)};
}

bool lock_contains(const struct resource_key *container, const struct resource_key *object)
{
    buf_auto struct buf name = BUF_INIT;
    return !strcmp(container->name,
                   *container->group ? lock_definition_key(&name, object).name : object->namespace);
}
