/* Pruning and defaulting of custom objects. See structural.h. */
#include "object/custom/structural.h"

#include "codec/json.h"
#include "codec/json_clone.h"
#include "object/encoding/decode_internal.h"

#include <string.h>

/* A list of a million empty items, each with a large default, would take all memory. */
#define DEFAULTS_BYTES_MAX (4u << 20)

/* ---- pruning ---- */

struct pruning {
    enum structural_source source;
    json_t *unknown;
    struct err *err;
    bool taken, failed;
};

static void prune(struct pruning *p, const struct decode__frame *frame, const struct structural *node,
                  json_t *value, bool preserves);

static void decode_metadata(struct pruning *p, const struct decode__frame *frame, json_t *resource)
{
    const json_t *sent = json_object_get(resource, "metadata");
    if (!sent || p->source == STRUCTURAL_STORED || p->failed)
        return;
    if (json_is_null(sent)) {
        json_object_del(resource, "metadata");
        return;
    }
    struct decode__frame at = {.parent = frame, .name = "metadata"};
    json_t *metadata =
        decode__message(&at, structural_metadata(), sent, p->source == STRUCTURAL_SENT, p->unknown, p->err);
    p->failed = !metadata;
    json_object_set_new(resource, "metadata", metadata);
}

/* A default takes the place of null later. */
static bool is_stray_null(const struct pruning *p, const struct structural *node, const json_t *value)
{
    return json_is_null(value) && !node->nullable && !node->default_value && p->source != STRUCTURAL_APPLIED;
}

static void prune_members(struct pruning *p, const struct decode__frame *frame, const struct structural *node,
                          json_t *object, bool preserves)
{
    const char *name;
    json_t *value;
    void *next;
    if (node->resource)
        decode_metadata(p, frame, object);
    json_object_foreach_safe(object, next, name, value)
    {
        if (structural_is_meta(node, name))
            continue;
        const struct structural *member = structural_member(node, name);
        if (!member && preserves)
            member = &structural_any;
        if (!member)
            decode__unknown(p->unknown, frame, name);
        if (!member || is_stray_null(p, member, value)) {
            json_object_del(object, name);
            p->taken = true;
        } else if (json_is_real(value)) {
            json_object_set_new_nocheck(object, name, decode__number(value));
        } else {
            prune(p, &(struct decode__frame){.parent = frame, .name = name}, member, value, false);
        }
    }
}

/* preserves: the list that it is an item of does. */
static void prune(struct pruning *p, const struct decode__frame *frame, const struct structural *node,
                  json_t *value, bool preserves)
{
    static const struct structural unsaid = {.type = STRUCTURAL_ANY};
    size_t i;
    json_t *item;
    preserves |= node->preserves;
    if (json_is_object(value))
        prune_members(p, frame, node, value, preserves);
    json_array_foreach(value, i, item)
    {
        struct decode__frame at = {.parent = frame, .index = i};
        if (json_is_real(item))
            json_array_set_new(value, i, decode__number(item));
        else
            prune(p, &at, node->items ? node->items : &unsaid, item, preserves);
    }
}

int structural_prune(const struct structural *node, json_t *value, enum structural_source source,
                     json_t *unknown, struct err *err)
{
    struct pruning p = {.source = source, .unknown = unknown, .err = err};
    struct decode__frame root = {0};
    prune(&p, &root, node, value, false);
    return p.failed ? ERR_BAD_REQUEST : p.taken;
}

/* ---- defaults ---- */

/* A copy of the default, where value (NULL: absent) calls for it. *added counts bytes of text. */
static json_t *default_for(const struct structural *node, const json_t *value, size_t *added)
{
    if (!node->default_value || (value && (!json_is_null(value) || node->nullable)) ||
        *added > DEFAULTS_BYTES_MAX)
        return NULL;
    *added += node->default_size + (value ? 0 : strlen(node->name) + strlen("\"\":"));
    return json_clone(node->default_value);
}

static void fill(const struct structural *node, json_t *value, size_t *added);

static void fill_member(const struct structural *member, json_t *object, const char *name, size_t *added)
{
    if (!member->default_value && !member->defaults)
        return;
    json_t *value = json_object_get(object, name), *made = default_for(member, value, added);
    if (made)
        json_object_set_new_nocheck(object, name, made);
    fill(member, made ? made : value, added);
}

static void fill(const struct structural *node, json_t *value, size_t *added)
{
    const char *name;
    json_t *member;
    if (!node->defaults)
        return;
    for (size_t i = 0; json_is_object(value) && i < node->properties.count; i++)
        fill_member(&node->properties.nodes[i], value, node->properties.nodes[i].name, added);
    if (node->additional)
        json_object_foreach(value, name, member) fill_member(node->additional, value, name, added);
    for (size_t i = 0; node->items && i < json_array_size(value); i++) {
        json_t *made = default_for(node->items, json_array_get(value, i), added);
        if (made)
            json_array_set_new(value, i, made);
        fill(node->items, json_array_get(value, i), added);
    }
}

bool structural_default(const struct structural *node, json_t *value)
{
    size_t added = 0;
    fill(node, value, &added);
    return added > 0;
}
