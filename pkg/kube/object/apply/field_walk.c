/*
 * Builds field sets and compares values; see field_walk.h. An absent list or map that Kubernetes encodes as
 * null (no omitempty) counts as null rather than as absent, as in Kubernetes. So creating a Pod owns
 * `f:containers` without the "." of a new field.
 */
#include "object/apply/field_walk.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/apply/field_place.h"
#include "object/quote.h"

#include <string.h>

/* ---- The set of a value ---- */

static void walk_set(struct field_arena *arena, struct field_set *set, struct field_place place,
                     const json_t *value, const struct field_path *path)
{
    struct buf element buf_auto = BUF_INIT;
    place = field_place_for(place, value);
    if (!field_place_is_map(place) && !field_place_is_list(place)) {
        field_set_insert(arena, set, path);
    } else if (field_place_is_map(place)) {
        const char *name;
        json_t *member;
        json_object_foreach((json_t *)value, name, member)
        {
            struct field_place at;
            if (!field_place_member(place, name, &at))
                continue;
            struct field_path here = field_path_member(path, &element, name);
            walk_set(arena, set, at, member, &here);
            bool empty = json_is_null(member) || (json_is_object(member) && !json_object_size(member));
            if (empty || !field_place_declares(place, name))
                field_set_insert(arena, set, &here);
        }
    } else {
        size_t i;
        json_t *item;
        json_array_foreach(value, i, item)
        {
            /* An item without identity counts by its place, so that its list is not taken for empty. */
            if (!field_place_element(place, item, &element)) {
                buf_clear(&element);
                buf_printf(&element, "i:%zu", i);
            }
            struct field_path here = field_path_item(path, &element);
            walk_set(arena, set, field_place_item(place), item, &here);
            field_set_insert(arena, set, &here);
        }
    }
}

struct field_set *field_walk_set(struct field_arena *arena, const struct schema_message *message,
                                 const json_t *value)
{
    struct field_set *set = field_set_new(arena);
    walk_set(arena, set, field_place_of_message(message), value, NULL);
    return set;
}

/* ---- Comparison ---- */

static void compare(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                    const json_t *a, const json_t *b, const struct field_path *path);

static void compare_leaf(struct field_arena *arena, struct field_comparison *out, const json_t *a,
                         const json_t *b, const struct field_path *path)
{
    if (!a)
        field_set_insert(arena, out->added, path);
    else if (!b)
        field_set_insert(arena, out->removed, path);
    else if (!json_equal(a, b))
        field_set_insert(arena, out->modified, path);
}

/* What Kubernetes encodes for an absent field of a struct that is there: null for lists and maps without
 * omitempty, else nothing. */
static const json_t *member_or_null(struct field_place place, const json_t *parent, const json_t *value)
{
    const struct schema_field *field = place.field;
    if (parent && !value && field && field->shape != SCHEMA_SINGLE && !field->omit_empty && !field->pointer)
        return json_null();
    return value;
}

static void compare_member(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                           const char *name, const json_t *in_a, const json_t *in_b, const json_t *a,
                           const json_t *b, const struct field_path *path)
{
    struct field_place at;
    if (a == b || !field_place_member(place, name, &at))
        return;
    char stack[256] = "f:";
    size_t len = strlen(name);
    mem_auto char *heap = len + 3 > sizeof(stack) ? mem_printf("f:%s", name) : NULL;
    if (!heap)
        memcpy(stack + 2, name, len + 1);
    struct field_path here = {path, heap ? heap : stack, (uint32_t)len + 2};
    compare(arena, out, at, member_or_null(at, in_a, a), member_or_null(at, in_b, b), &here);
}

static void compare_maps(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                         const json_t *a, const json_t *b, const struct field_path *path)
{
    const char *name;
    json_t *member;
    json_object_foreach((json_t *)a, name, member)
        compare_member(arena, out, place, name, a, b, member, json_object_get(b, name), path);
    json_object_foreach((json_t *)b, name, member) if (!json_object_get(a, name))
        compare_member(arena, out, place, name, a, b, NULL, member, path);
}

/* The items of a list by their path elements. Duplicates are compared as one. */
static json_t *list_index(struct field_place place, const json_t *list)
{
    json_t *index = json_object();
    struct buf element buf_auto = BUF_INIT;
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
    {
        if (!field_place_element(place, item, &element))
            continue;
        json_t *same = json_object_get(index, buf_str(&element));
        if (same) {
            json_array_append(same, item);
        } else {
            same = json_array();
            json_array_append(same, item);
            json_object_set_new_nocheck(index, buf_str(&element), same);
        }
    }
    return index;
}

static void compare_items(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                          const json_t *a, const json_t *b, const struct field_path *here)
{
    size_t a_count = json_array_size(a);
    size_t b_count = json_array_size(b);
    if (a_count < 2 && b_count < 2) {
        compare(arena, out, field_place_item(place), json_array_get(a, 0), json_array_get(b, 0), here);
    } else if (a_count >= 2 && b_count >= 2) {
        if (!json_equal(a, b))
            field_set_insert(arena, out->modified, here);
    } else if (a_count >= 2) {
        if (b_count)
            compare(arena, out, field_place_item(place), NULL, json_array_get(b, 0), here);
        field_set_insert(arena, out->removed, here);
    } else {
        if (a_count)
            compare(arena, out, field_place_item(place), json_array_get(a, 0), NULL, here);
        field_set_insert(arena, out->added, here);
    }
}

static void compare_lists(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                          const json_t *a, const json_t *b, const struct field_path *path)
{
    json_auto_t *a_index = list_index(place, a);
    json_auto_t *b_index = list_index(place, b);
    const char *element;
    json_t *items;
    json_object_foreach(a_index, element, items)
    {
        struct field_path here = {path, element, (uint32_t)strlen(element)};
        compare_items(arena, out, place, items, json_object_get(b_index, element), &here);
    }
    json_object_foreach(b_index, element, items)
    {
        struct field_path here = {path, element, (uint32_t)strlen(element)};
        if (!json_object_get(a_index, element))
            compare_items(arena, out, place, NULL, items, &here);
    }
}

static void compare_parts(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                          const json_t *a, const json_t *b, const struct field_path *path)
{
    if (field_place_is_map(place))
        compare_maps(arena, out, place, a, b, path);
    else if (field_place_is_list(place))
        compare_lists(arena, out, place, a, b, path);
}

/* NULL stands for absent. */
static void compare(struct field_arena *arena, struct field_comparison *out, struct field_place place,
                    const json_t *a, const json_t *b, const struct field_path *path)
{
    if (a == b)
        return;
    struct field_place of_a = field_place_for(place, a), of_b = field_place_for(place, b);
    if (a && b && of_a.shape != of_b.shape) {
        /* Where a schema allows both, parts go or come with the single value that takes their place. */
        compare_parts(arena, out, of_a, a, NULL, path);
        compare_parts(arena, out, of_b, NULL, b, path);
    }
    place = field_place_for(of_a, b);
    bool parts = field_value_has_parts(a) || field_value_has_parts(b);
    if (place.shape == FIELD_LEAF || !parts) {
        compare_leaf(arena, out, a, b, path);
        return;
    }
    compare_parts(arena, out, place, a, b, path);
    if (!a)
        field_set_insert(arena, out->added, path);
    else if (!b)
        field_set_insert(arena, out->removed, path);
}

void field_walk_compare(struct field_arena *arena, const struct schema_message *message, const json_t *a,
                        const json_t *b, struct field_comparison *out)
{
    *out = (struct field_comparison){field_set_new(arena), field_set_new(arena), field_set_new(arena)};
    compare(arena, out, field_place_of_message(message), a, b, NULL);
}
