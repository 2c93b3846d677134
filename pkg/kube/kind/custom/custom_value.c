/*
 * Validates values against structural schemas. Errors are worded like those of Kubernetes' OpenAPI validator,
 * which repeats the field path. See custom.h.
 */
#include "kind/custom/custom.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/custom/format.h"
#include "object/quote.h"
#include "pattern/pattern.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Alternatives multiply the work: a large schema and a large object could take hours. The largest object
 * takes less than a tenth of this without them. */
#define STEPS_MAX 20000000
#define STEPS_PER_FINDING 20
#define BYTES_PER_STEP 16

struct work {
    int64_t steps;  /* that are left */
    int64_t values; /* that were held against a schema */
};

struct checking {
    struct field_errors *errors;
    const struct where *root; /* is blamed for alternatives that do not fit */
    struct work *work;
};

static void check(const struct checking *c, const struct where *at, const struct structural *node,
                  const json_t *value, const json_t *old);

static bool is_spent(const struct checking *c)
{
    return c->work->steps <= 0;
}

/* ---- findings ---- */

static char *path_text(const struct where *at, const char *for_root)
{
    struct buf path = BUF_INIT;
    where_append(&path, at);
    buf_puts(&path, at ? "" : for_root);
    return buf_steal(&path);
}

static void put_value(struct buf *out, const json_t *value)
{
    if (json_is_string(value))
        quote_append_n(out, json_string_value(value), json_string_length(value));
    else
        json_dump_buf(out, value);
}

static void should(const struct checking *c, const struct where *at, const json_t *value, const char *format,
                   ...) __attribute__((format(printf, 4, 5)));

static void should(const struct checking *c, const struct where *at, const json_t *value, const char *format,
                   ...)
{
    char what[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    mem_auto char *path = path_text(at, ""), *detail = mem_printf("%s in body should %s", path, what);
    error_invalid(c->errors, at ? at : AT(NULL, "<nil>"), value, detail);
}

static void wrong_type(const struct checking *c, const struct where *at, const char *type, const char *found)
{
    mem_auto char *path = path_text(at, ""), *shown = quote_text(found);
    field_errors_add(c->errors, "FieldValueTypeInvalid", path,
                     "Invalid value: %s: %s in body must be of type %s: %s", shown, path, type, shown);
}

/* ---- single values ---- */

static enum structural_type type_of(const json_t *value)
{
    static const enum structural_type types[] = {
        [JSON_OBJECT] = STRUCTURAL_OBJECT, [JSON_ARRAY] = STRUCTURAL_ARRAY,
        [JSON_STRING] = STRUCTURAL_STRING, [JSON_INTEGER] = STRUCTURAL_INTEGER,
        [JSON_REAL] = STRUCTURAL_NUMBER,   [JSON_TRUE] = STRUCTURAL_BOOLEAN,
        [JSON_FALSE] = STRUCTURAL_BOOLEAN, [JSON_NULL] = STRUCTURAL_ANY};
    return types[json_typeof(value)];
}

static bool has_type(const struct structural *node, const json_t *value)
{
    if (node->type == STRUCTURAL_ANY || node->type == type_of(value) ||
        (json_is_null(value) && node->nullable))
        return true;
    if (node->type == STRUCTURAL_INT_OR_STRING)
        return json_is_integer(value) || json_is_string(value);
    return node->type == STRUCTURAL_NUMBER && json_is_integer(value);
}

static void check_text(const struct checking *c, const struct where *at,
                       const struct structural_limits *limits, const json_t *value)
{
    const char *text = json_string_value(value);
    size_t len = json_string_length(value);
    int64_t characters = 0;
    c->work->steps -= (int64_t)(len / BYTES_PER_STEP);
    for (size_t i = 0; i < len; i++)
        characters += (text[i] & 0xc0) != 0x80;
    if (characters > limits->length.max)
        error_too_long(c->errors, at, (int)limits->length.max);
    else if (characters < limits->length.min)
        should(c, at, value, "be at least %lld chars long", (long long)limits->length.min);
    else if (limits->pattern && !pattern_matches(limits->pattern, text, len))
        should(c, at, value, "match '%s'", limits->pattern_text);
    if (limits->format && !format_fits(limits->format, json_string_value(value), json_string_length(value)))
        wrong_type(c, at, limits->format, text);
}

/* Whole numbers have more digits than a double. */
static int compare_numbers(const json_t *a, const json_t *b)
{
    if (json_is_integer(a) && json_is_integer(b))
        return (json_integer_value(a) > json_integer_value(b)) -
               (json_integer_value(a) < json_integer_value(b));
    return (json_number_value(a) > json_number_value(b)) - (json_number_value(a) < json_number_value(b));
}

static bool is_multiple(const json_t *value, const json_t *factor)
{
    if (json_number_value(factor) <= 0)
        return false;
    if (json_is_integer(value) && json_is_integer(factor))
        return json_integer_value(value) % json_integer_value(factor) == 0;
    double times = json_number_value(value) / json_number_value(factor);
    return fabs(times - round(times)) <= 1e-9 * fabs(times); /* 0.3 is one of 0.1 */
}

static void should_be(const struct checking *c, const struct where *at, const json_t *value, const char *how,
                      const json_t *bound)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, bound);
    should(c, at, value, "be %s %s", how, buf_str(&text));
}

static void check_number(const struct checking *c, const struct where *at,
                         const struct structural_limits *limits, const json_t *value)
{
    if (limits->multiple_of && !is_multiple(value, limits->multiple_of))
        should_be(c, at, value, "a multiple of", limits->multiple_of);
    if (limits->minimum && compare_numbers(value, limits->minimum) < (limits->above_minimum ? 1 : 0))
        should_be(c, at, value, limits->above_minimum ? "greater than" : "greater than or equal to",
                  limits->minimum);
    if (limits->maximum && compare_numbers(limits->maximum, value) < (limits->below_maximum ? 1 : 0))
        should_be(c, at, value, limits->below_maximum ? "less than" : "less than or equal to",
                  limits->maximum);
}

static void check_enumerated(const struct checking *c, const struct where *at, const json_t *values,
                             const json_t *value)
{
    size_t i;
    json_t *allowed;
    json_array_foreach(values, i, allowed)
    {
        --c->work->steps;
        if (json_is_number(value) && json_is_number(allowed) ? !compare_numbers(value, allowed)
                                                             : json_equal(value, allowed))
            return;
    }
    buf_auto struct buf text = BUF_INIT;
    put_value(&text, value);
    json_array_foreach(values, i, allowed)
    {
        buf_auto struct buf plain = BUF_INIT;
        json_dump_buf(&plain, allowed);
        buf_puts(&text, i ? ", " : ": supported values: ");
        quote_append(&text, json_is_string(allowed) ? json_string_value(allowed) : buf_str(&plain));
    }
    c->work->steps -= (int64_t)text.len;
    mem_auto char *path = path_text(at, "<nil>");
    field_errors_add(c->errors, "FieldValueNotSupported", path, "Unsupported value: %s", buf_str(&text));
}

static void check_count(const struct checking *c, const struct where *at, struct structural_range range,
                        size_t count, const char *what)
{
    if ((int64_t)count < range.min) {
        json_auto_t *shown = json_integer((json_int_t)count);
        should(c, at, shown, "have at least %lld %s", (long long)range.min, what);
    }
    if ((int64_t)count > range.max)
        error_too_many(c->errors, at, count, (int)range.max);
}

/* ---- alternatives ---- */

/* How many of them the value fits; *nearest is the one among the others that got furthest into it. */
static size_t count_fitting(const struct checking *c, const struct where *at, struct structural_list list,
                            const json_t *value, const struct structural **nearest)
{
    size_t fitting = 0;
    int64_t furthest = 0;
    for (size_t i = 0; i < list.count && !is_spent(c); i++) {
        struct field_errors found = {0};
        int64_t before = c->work->values;
        check(&(struct checking){&found, c->root, c->work}, at, &list.nodes[i], value, NULL);
        c->work->steps -= (int64_t)(found.count + found.more) * STEPS_PER_FINDING;
        fitting += !found.count;
        if (found.count && c->work->values - before > furthest) {
            furthest = c->work->values - before;
            *nearest = &list.nodes[i];
        }
        field_errors_free(&found);
    }
    return fitting;
}

static void must(const struct checking *c, const struct where *at, const char *what, const char *found)
{
    mem_auto char *root = path_text(c->root, "<nil>"), *path = path_text(at, "");
    field_errors_add(c->errors, "FieldValueInvalid", root, "Invalid value: \"\": \"%s\" must %s%s", path,
                     what, found);
}

static void check_alternatives(const struct checking *c, const struct where *at,
                               const struct structural_limits *limits, const json_t *value)
{
    const struct structural *nearest = NULL;
    if (limits->any_of.count && !count_fitting(c, at, limits->any_of, value, &nearest)) {
        must(c, at, "validate at least one schema (anyOf)", "");
        check(c, at, nearest, value, NULL);
    }
    size_t fitting = count_fitting(c, at, limits->one_of, value, &nearest);
    if (limits->one_of.count && fitting != 1) {
        mem_auto char *several = mem_printf("%zu valid alternatives", fitting);
        must(c, at, "validate one and only one schema (oneOf). Found ", fitting ? several : "none valid");
        check(c, at, fitting ? NULL : nearest, value, NULL);
    }
    fitting = count_fitting(c, at, limits->all_of, value, &nearest);
    if (fitting < limits->all_of.count) {
        for (size_t i = 0; i < limits->all_of.count; i++)
            check(c, at, &limits->all_of.nodes[i], value, NULL);
        must(c, at, "validate all the schemas (allOf)", fitting ? "" : ". None validated");
    }
    if (limits->excluded &&
        count_fitting(c, at, (struct structural_list){limits->excluded, 1}, value, &nearest))
        must(c, at, "not validate the schema (not)", "");
}

/* ---- lists ---- */

/* What tells an item from the others of a set or a list by key; its text replaces what is in out. */
static json_t *identity_of(struct buf *out, const struct structural *list, const json_t *item)
{
    bool by_key = list->list_type == SCHEMA_LIST_MAP;
    json_t *identity = by_key ? json_object() : json_deep_copy(item);
    for (const char *const *key = list->map_keys; by_key && *key; key++)
        json_object_set_new(identity, *key, json_deep_copy(json_object_get(item, *key)));
    buf_clear(out);
    json_put_identity(out, identity);
    return identity;
}

/* The place of the first item with each identity. Further ones are findings, where errors is given. */
static json_t *index_items(struct field_errors *errors, const struct where *at, const struct structural *node,
                           const json_t *list)
{
    buf_auto struct buf text = BUF_INIT;
    json_t *places = json_object(), *item;
    size_t i;
    json_array_foreach(list, i, item)
    {
        json_auto_t *identity = identity_of(&text, node, item);
        if (!json_object_getn(places, text.data, text.len))
            json_object_setn_new_nocheck(places, text.data, text.len, json_integer((json_int_t)i));
        else if (errors)
            error_duplicate(errors, AT_INDEX(at, i), identity);
    }
    return places;
}

static const json_t *old_item(const struct structural *node, const json_t *item, const json_t *old,
                              const json_t *places)
{
    if (node->list_type != SCHEMA_LIST_MAP || !places)
        return NULL;
    buf_auto struct buf text = BUF_INIT;
    json_decref(identity_of(&text, node, item));
    const json_t *place = json_object_getn(places, text.data, text.len);
    return place ? json_array_get(old, (size_t)json_integer_value(place)) : NULL;
}

static void check_list(const struct checking *c, const struct where *at, const struct structural *node,
                       const json_t *list, const json_t *old)
{
    bool unique = node->list_type != SCHEMA_LIST_ATOMIC;
    json_auto_t *places = unique && old ? index_items(NULL, at, node, old) : NULL;
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
        check(c, AT_INDEX(at, i), node->items, item, old_item(node, item, old, places));
    if (node->limits)
        check_count(c, at, node->limits->items, json_array_size(list), "items");
    if (unique && json_array_size(list) > 1 && json_object_size(places) == json_array_size(old))
        json_decref(index_items(c->errors, at, node, list));
}

/* ---- objects ---- */

/* NULL: there is a finding. */
static const char *type_text(const struct checking *c, const struct where *at, const json_t *object,
                             const char *name)
{
    const json_t *value = json_object_get(object, name);
    if (!value)
        error_required(c->errors, AT(at, name), "");
    else if (!json_string_length(value))
        error_invalid(c->errors, AT(at, name), value,
                      json_is_string(value) ? "must not be empty" : "must be a string");
    return json_string_length(value) ? json_string_value(value) : NULL;
}

static void check_embedded(const struct checking *c, const struct where *at, const json_t *object)
{
    const char *api_version = type_text(c, at, object, "apiVersion"),
               *kind = type_text(c, at, object, "kind");
    if (api_version && strchr(api_version, '/') != strrchr(api_version, '/')) {
        mem_auto char *detail = mem_printf("unexpected GroupVersion string: %s", api_version);
        error_invalid_text(c->errors, AT(at, "apiVersion"), api_version, detail);
    }
    if (kind)
        check_kind_name(c->errors, AT(at, "kind"), kind);
    check_embedded_metadata(c->errors, AT(at, "metadata"), json_object_get(object, "metadata"));
}

static void forbid_member(const struct checking *c, const struct where *at, const char *name)
{
    mem_auto char *path = path_text(AT(at, name), "");
    mem_auto char *detail = mem_printf("%s in body is a forbidden property", path);
    error_invalid_text(c->errors, at, name, detail);
}

static void check_object(const struct checking *c, const struct where *at, const struct structural *node,
                         const json_t *object, const json_t *old)
{
    const char *name;
    json_t *value;
    if (node->limits)
        check_count(c, at, node->limits->properties, json_object_size(object), "properties");
    json_object_foreach((json_t *)object, name, value)
    {
        if (node->closed)
            forbid_member(c, at, name);
        check(c, AT(at, name), structural_member(node, name), value, json_object_get(old, name));
    }
    for (const char *const *key = node->limits ? node->limits->required : NULL; key && *key;
         key++, --c->work->steps)
        if (!json_object_get(object, *key))
            error_required(c->errors, AT(at, *key), "");
    if (node->resource && at)
        check_embedded(c, at, object);
}

/* node NULL: nothing is said of the value. */
static void check(const struct checking *c, const struct where *at, const struct structural *node,
                  const json_t *value, const json_t *old)
{
    if (--c->work->steps <= 0 || !node || (old && at && json_equal(value, old)))
        return;
    const struct structural_limits *limits = node->limits;
    c->work->values++;
    if (!has_type(node, value))
        wrong_type(c, at, structural_type_name(node->type),
                   json_is_null(value) ? "null" : structural_type_name(type_of(value)));
    if (limits && !json_is_null(value))
        check_alternatives(c, at, limits, value);
    if (limits && json_is_string(value))
        check_text(c, at, limits, value);
    if (limits && json_is_number(value))
        check_number(c, at, limits, value);
    if (json_is_array(value))
        check_list(c, at, node, value, old);
    if (limits && limits->values)
        check_enumerated(c, at, limits->values, value);
    if (json_is_object(value))
        check_object(c, at, node, value, old);
}

void custom_check_value(struct field_errors *errors, const struct where *at, const struct structural *node,
                        const json_t *value, const json_t *old)
{
    struct work work = {.steps = STEPS_MAX};
    check(&(struct checking){errors, at, &work}, at, node, value, old);
    if (work.steps <= 0)
        error_forbidden(errors, at ? at : AT(NULL, "<nil>"),
                        "validating the value against its schema takes too long");
}
