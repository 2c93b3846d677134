/*
 * Defaulting. Constant defaults are in the schema (the +default markers and api/defaults.json). A default
 * that depends on other fields is a function: in the rules of the kind, or here if several kinds share the
 * message. Source of the values: pkg/apis/<group>/v1/defaults.go of Kubernetes.
 */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "object/custom/crd.h"
#include "object/encoding/arrange.h"
#include "object/quantity.h"

#include <assert.h>
#include <stdio.h>
#include <ctype.h>
#include <string.h>

void default_text(json_t *object, const char *name, const char *value)
{
    if (!*text_at(object, name))
        json_set_str(object, name, value);
}

#define LOWER "abcdefghijklmnopqrstuvwxyz0123456789"
#define REPOSITORY_MAX 255
#define IMAGE_ID_LEN 64

/* A coarse test of [HOST/]PATH, which spares the API server the runtime's regular expression. */
static bool is_repository(const char *name, size_t len)
{
    const char *slash = memchr(name, '/', len), *end = name + len;
    bool has_host = slash && isalnum((unsigned char)*name) && strcspn(name, ".:") < (size_t)(slash - name);
    if (len + (slash ? 0 : strlen("library/")) > REPOSITORY_MAX ||
        (len == IMAGE_ID_LEN && strspn(name, "0123456789abcdef") == len))
        return false;
    for (const char *part = has_host ? slash + 1 : name, *next; part <= end; part = next + 1) {
        next = part + strspn(part, LOWER "._-");
        if (next == part || (next < end && *next != '/') || !strchr(LOWER, *part) || !strchr(LOWER, next[-1]))
            return false;
    }
    return true;
}

/* The tag of an image reference: "latest" when it names neither a tag nor a digest. One that cannot be parsed
 * has none. */
static bool image_is_latest(const char *image)
{
    const char *digest = strchr(image, '@');
    size_t len = digest ? (size_t)(digest - image) : strlen(image);
    if (!len)
        return false;
    const char *name = memrchr(image, '/', len);
    name = name ? name + 1 : image;
    const char *tag = memchr(name, ':', len - (size_t)(name - image));
    if (!is_repository(image, tag ? (size_t)(tag - image) : len))
        return false;
    if (!tag)
        return !digest;
    tag++;
    return len - (size_t)(tag - image) == 6 && !memcmp(tag, "latest", 6);
}

static void default_pull_policy(json_t *object, const char *policy, const char *image)
{
    default_text(object, policy,
                 image_is_latest(json_str_or_empty(object, image)) ? "Always" : "IfNotPresent");
}

void round_resources(json_t *list)
{
    const char *name;
    json_t *value;
    void *next;
    json_object_foreach_safe(list, next, name, value)
    {
        int64_t milli;
        if (!quantity_is_finer(json_string_value(value), -3) ||
            !quantity_milli(json_string_value(value), &milli))
            continue;
        char in_milli[32];
        char canonical[64];
        snprintf(in_milli, sizeof(in_milli), "%lldm", (long long)milli);
        quantity_canonical(canonical, sizeof(canonical), in_milli);
        json_set_str(list, name, canonical);
    }
}

static void container_defaults(json_t *container)
{
    default_pull_policy(container, "imagePullPolicy", "image");
    round_resources(json_at(container, "resources", "limits"));
    round_resources(json_at(container, "resources", "requests"));
}

static void volume_defaults(json_t *volume)
{
    if (json_object_size(volume) <= (json_object_get(volume, "name") ? 1u : 0u))
        json_object_set_new(volume, "emptyDir", json_object());
    json_t *image = json_object_get(volume, "image");
    if (json_is_object(image))
        default_pull_policy(image, "pullPolicy", "reference");
}

/* serviceAccount is the old name of serviceAccountName; both are shown. */
static void pod_spec_defaults(json_t *spec)
{
    round_resources(json_object_get(spec, "overhead"));
    round_resources(json_at(spec, "resources", "limits"));
    round_resources(json_at(spec, "resources", "requests"));
    if (*text_at(spec, "serviceAccountName"))
        json_set_str(spec, "serviceAccount", json_str(spec, "serviceAccountName"));
    else if (*text_at(spec, "serviceAccount"))
        json_set_str(spec, "serviceAccountName", json_str(spec, "serviceAccount"));
}

static const struct {
    const char *message;
    void (*apply)(json_t *value);
} dependent[] = {
    {"core.v1.Container", container_defaults},
    {"core.v1.EphemeralContainer", container_defaults},
    {"core.v1.Volume", volume_defaults},
    {"core.v1.PodSpec", pod_spec_defaults},
};

#define API_PREFIX "io.k8s.api."

static void message_defaults(const struct schema_message *message, json_t *object);

static void value_defaults(const struct schema_field *field, json_t *value)
{
    size_t i;
    const char *key;
    json_t *item;
    if (field->type != SCHEMA_MESSAGE || !value)
        return;
    if (field->shape == SCHEMA_SINGLE) {
        message_defaults(field->message, value);
        return;
    }
    json_array_foreach(value, i, item) message_defaults(field->message, item);
    json_object_foreach(value, key, item) message_defaults(field->message, item);
}

/* Without presence, a zero value counts as absent. */
static bool is_unset(const struct schema_field *field, const json_t *value)
{
    if (!value)
        return true;
    if (field->pointer || field->shape != SCHEMA_SINGLE)
        return false;
    return (json_is_string(value) && !json_string_length(value)) ||
           (json_is_integer(value) && !json_integer_value(value) && field->type != SCHEMA_INT_OR_STRING);
}

static void message_defaults(const struct schema_message *message, json_t *object)
{
    if (!json_is_object(object))
        return;
    for (size_t i = 0; i < message->member_count; i++) {
        const struct schema_field *field = message->members[i].field;
        if (!field->default_json && field->type != SCHEMA_MESSAGE)
            continue;
        json_t *value = json_object_get(object, message->members[i].name);
        if (field->default_json && is_unset(field, value)) {
            value = json_parse(field->default_json, strlen(field->default_json), NULL);
            assert(value);
            json_object_set_new(object, message->members[i].name, value);
        }
        value_defaults(field, value);
    }
    if (strncmp(message->name, API_PREFIX, sizeof(API_PREFIX) - 1) != 0)
        return;
    const char *name = message->name + sizeof(API_PREFIX) - 1;
    for (size_t i = 0; i < sizeof(dependent) / sizeof(dependent[0]); i++)
        if (!strcmp(dependent[i].message, name))
            dependent[i].apply(object);
}

void defaults_apply(const struct schema_kind *kind, json_t *object)
{
    const struct kind_rules *rules = kind_rules(kind);
    if (kind->custom) {
        structural_default(crd_schema(kind->custom), object);
        return;
    }
    message_defaults(kind->message, object);
    if (rules->defaults && json_is_object(object))
        rules->defaults(object);
    arrange_members(kind->message, object);
}
