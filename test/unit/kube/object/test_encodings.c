/*
 * Whatever one encoding can carry, the others give back: random objects of all kinds, full of odd texts,
 * through protobuf, JSON and YAML.
 *
 * Tier: full
 */
#include "unit.h"
#include "protobuf_reference.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_clone.h"
#include "codec/yaml.h"
#include "object/encoding/decode.h"
#include "object/encoding/protobuf_memo.h"
#include "object/registry.h"

#include <stdlib.h>

#define OBJECTS_OF_A_KIND 60
#define DEPTH_MAX 7

#define TEXT(literal)                \
    {                                \
        literal, sizeof(literal) - 1 \
    }
static const struct {
    const char *text;
    size_t len;
} odd_texts[] = {
    TEXT("a\0b"),
    TEXT("\0"),
    TEXT("\x01\x1b[31m\x7f"),
    TEXT("\xc2\x80\xc2\x85\xc2\x9b"),
    TEXT("a\xe2\x80\xa8\xe2\x80\xa9z"),
    TEXT("\xef\xbb\xbfmark"),
    TEXT("\xef\xbf\xbd\xef\xbf\xbe\xef\xbf\xbf"),
    TEXT("\xf0\x9f\x98\x80 \xf4\x8f\xbf\xbf"),
    TEXT("\xc2\xa0"),
    TEXT("\xed\x9f\xbf\xee\x80\x80"),
    TEXT("1"),
    TEXT("-0"),
    TEXT("1.5"),
    TEXT("1e3"),
    TEXT("0x1F"),
    TEXT("0o17"),
    TEXT("017"),
    TEXT("0b1"),
    TEXT("1_000"),
    TEXT(".5"),
    TEXT("+1"),
    TEXT(".inf"),
    TEXT(".nan"),
    TEXT("12:30:45"),
    TEXT("190:20:30.15"),
    TEXT("2026-12-18"),
    TEXT("2026-12-18T01:02:03Z"),
    TEXT("true"),
    TEXT("No"),
    TEXT("y"),
    TEXT("ON"),
    TEXT("null"),
    TEXT("~"),
    TEXT(""),
    TEXT("="),
    TEXT("<<"),
    TEXT(" x"),
    TEXT("x "),
    TEXT("\tx"),
    TEXT("x\t"),
    TEXT(" "),
    TEXT("\n"),
    TEXT("\n\n"),
    TEXT("\r"),
    TEXT("a\r\nb\r"),
    TEXT("a\nb"),
    TEXT("a\nb\n"),
    TEXT("a\nb\n\n"),
    TEXT("\na"),
    TEXT(" a\nb"),
    TEXT("a \nb"),
    TEXT("a\n b\n"),
    TEXT("a\n "),
    TEXT("a\n\tb"),
    TEXT("a\n\nb\n# c"),
    TEXT("a\n---\nb"),
    TEXT("a\0\nb\n"),
    TEXT("---"),
    TEXT("..."),
    TEXT("- a"),
    TEXT("-"),
    TEXT("? a"),
    TEXT("a: b"),
    TEXT("a:"),
    TEXT(": a"),
    TEXT("a #b"),
    TEXT("#a"),
    TEXT("%a"),
    TEXT("@a"),
    TEXT("`a"),
    TEXT("!a"),
    TEXT("&a"),
    TEXT("*a"),
    TEXT("|"),
    TEXT(">"),
    TEXT("{a}"),
    TEXT("[a]"),
    TEXT("a, b"),
    TEXT("'a'"),
    TEXT("\"a\""),
    TEXT("a\\nb"),
    TEXT("\\"),
};
#define ODD_TEXTS (sizeof(odd_texts) / sizeof(*odd_texts))

static unsigned pick(unsigned *seed, unsigned count)
{
    return (unsigned)rand_r(seed) % count;
}

static json_t *random_text(unsigned *seed)
{
    if (pick(seed, 40) == 0) { /* a very long line with blanks */
        char line[5000];
        for (size_t i = 0; i < sizeof(line); i++)
            line[i] = "abc xyz.:"[pick(seed, 9)];
        return json_stringn(line, sizeof(line));
    }
    size_t i = pick(seed, ODD_TEXTS);
    return json_stringn(odd_texts[i].text, odd_texts[i].len);
}

/* Any JSON that FieldsV1 or a RawExtension may be. */
static json_t *random_raw(unsigned *seed, int depth)
{
    json_t *out = json_object();
    for (unsigned n = pick(seed, 4); n > 0; n--) {
        json_t *text = random_text(seed);
        const char *name = json_has_nul(text) ? "x" : json_string_value(text);
        json_object_set_new(out, name,
                            depth > 0 && pick(seed, 2) ? random_raw(seed, depth - 1)
                            : pick(seed, 2)            ? random_text(seed)
                                                       : json_integer(rand_r(seed)));
        json_decref(text);
    }
    return out;
}

static json_t *random_message(unsigned *seed, const struct schema_message *message, int depth);

static json_t *random_value(unsigned *seed, const struct schema_field *field, int depth)
{
    switch ((enum schema_type)field->type) {
    case SCHEMA_MESSAGE:
        return random_message(seed, field->message, depth);
    case SCHEMA_CHOICE:
        return random_value(seed, schema_choose(field->message, NULL), depth);
    case SCHEMA_STRING:
        return random_text(seed);
    case SCHEMA_INT32:
        return json_integer(rand_r(seed) - RAND_MAX / 2);
    case SCHEMA_INT64:
        return json_integer((json_int_t)rand_r(seed) * rand_r(seed));
    case SCHEMA_BOOL:
        return json_boolean(pick(seed, 2));
    case SCHEMA_DOUBLE:
        return json_real(rand_r(seed) / 7.0);
    case SCHEMA_BYTES:
        return json_string(pick(seed, 2) ? "AP8=" : "YQBi");
    case SCHEMA_QUANTITY:
        return json_string(pick(seed, 2) ? "1500m" : "2Gi");
    case SCHEMA_INT_OR_STRING:
        return pick(seed, 2) ? random_text(seed) : json_integer(pick(seed, 70000));
    case SCHEMA_TIME:
        return json_string("2026-12-18T23:59:59Z");
    case SCHEMA_MICRO_TIME:
        return json_string("2026-12-18T23:59:59.000001Z");
    case SCHEMA_ANY:
    case SCHEMA_RAW:
    case SCHEMA_FIELDS_V1:
        return random_raw(seed, 2);
    case SCHEMA_STRINGS:
        return json_pack("[o, o]", random_text(seed), random_text(seed));
    case SCHEMA_DURATION:
        return NULL; /* no message of the API has this in protobuf */
    }
    return NULL;
}

static json_t *random_member(unsigned *seed, const struct schema_field *field, int depth)
{
    if (field->shape == SCHEMA_SINGLE)
        return random_value(seed, field, depth);
    json_t *out = field->shape == SCHEMA_LIST ? json_array() : json_object();
    for (unsigned n = 1 + pick(seed, 3); n > 0; n--) { /* protobuf knows no empty list */
        json_t *value = random_value(seed, field, depth);
        if (field->shape == SCHEMA_LIST) {
            json_array_append_new(out, value);
            continue;
        }
        json_auto_t *key = random_text(seed);
        json_object_set_new(out, json_has_nul(key) ? "x" : json_string_value(key), value);
    }
    return out;
}

static json_t *random_message(unsigned *seed, const struct schema_message *message, int depth)
{
    json_t *out = json_object();
    for (size_t i = 0; depth > 0 && i < message->member_count; i++) {
        const struct schema_field *field = message->members[i].field;
        unsigned chance = message->member_count > 12 ? 4 : 2;
        json_t *value =
            field->number && pick(seed, chance) == 0 ? random_member(seed, field, depth - 1) : NULL;
        if (value)
            json_object_set_new(out, message->members[i].name, value);
    }
    return out;
}

/* The internal form of a value, which is what all encodings are read to. */
static json_t *read_value(const struct schema_message *message, json_t *value, const struct err *err)
{
    json_t *out = NULL;
    struct err why = {0};
    if (!value || decode_json(message, value, &out, NULL, &why))
        fail_msg("%s: %s%s", message->name, err->message, why.message);
    json_decref(value);
    return out;
}

static void check_equal(const char *encoding, const struct schema_message *message, const json_t *object,
                        json_t *back, unsigned seed)
{
    if (!json_equal(object, back)) {
        buf_auto struct buf a = BUF_INIT, b = BUF_INIT;
        json_dump_buf(&a, object);
        json_dump_buf(&b, back);
        fail_msg("%s of %s, seed %u:\n%s\n%s", encoding, message->name, seed, buf_str(&a), buf_str(&b));
    }
    json_decref(back);
}

static void check_object(const struct schema_message *message, unsigned seed)
{
    struct err err = {0};
    unsigned draws = seed;
    json_auto_t *object = read_value(message, random_message(&draws, message, DEPTH_MAX), &err);
    if (message->kind) { /* what protobuf has in its envelope */
        char api_version[128];
        snprintf(api_version, sizeof(api_version), "%s%s%s", message->group, *message->group ? "/" : "",
                 message->version);
        json_set_str(object, "kind", message->kind);
        json_set_str(object, "apiVersion", api_version);
    }
    buf_auto struct buf json = BUF_INIT, yaml = BUF_INIT, protobuf = BUF_INIT;
    json_dump_buf(&json, object);
    yaml_dump(&yaml, object);
    protobuf_encode(&protobuf, message, object);
    check_equal("JSON", message, object, read_value(message, json_parse(json.data, json.len, &err), &err),
                seed);
    check_equal("YAML", message, object, read_value(message, yaml_parse(yaml.data, yaml.len, &err), &err),
                seed);
    json_t *back = NULL;
    if (protobuf_decode(message, (const uint8_t *)buf_str(&protobuf), protobuf.len, &back, &err))
        fail_msg("protobuf of %s, seed %u: %s", message->name, seed, err.message);
    check_equal("protobuf", message, object, back, seed);
}

static void test_every_encoding_gives_back_the_others(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_count(); i++)
        for (unsigned seed = 0; seed < OBJECTS_OF_A_KIND; seed++)
            check_object(registry_at(i)->message, seed);
}

static void check_bytes_with(struct protobuf_memo *memo, const struct schema_message *message,
                             const char *text, const json_t *value)
{
    buf_auto struct buf got = BUF_INIT, wanted = BUF_INIT;
    buf_puts(&got, "before");
    buf_puts(&wanted, "before");
    protobuf_encode_text(&got, message, text, strlen(text), memo);
    reference_message(&wanted, message, value);
    if (got.len != wanted.len || memcmp(got.data, wanted.data, got.len + 1) != 0)
        fail_msg("protobuf of %s: %s", message->name, text);
}

/* Also as the first of a list, and behind one like itself. */
static void check_bytes(const struct schema_message *message, const char *text, const json_t *value)
{
    struct protobuf_memo memo = {0};
    check_bytes_with(NULL, message, text, value);
    check_bytes_with(&memo, message, text, value);
    check_bytes_with(&memo, message, text, value);
    protobuf_memo_free(&memo);
}

/* With its members in another order, some that no schema has, and some values of other types. */
static json_t *disordered(unsigned *seed, json_t *value)
{
    static const char *const strays[] = {"null", "true", "-7", "1.5", "\"}\"", "[[],{},1]", "{\"name\":[]}"};
    const char *stray = strays[pick(seed, sizeof(strays) / sizeof(*strays))];
    size_t count;
    if (pick(seed, 25) == 0)
        return json_parse(stray, strlen(stray), NULL);
    json_t *out = json_is_object(value) ? json_object() : json_copy(value);
    for (size_t i = 0; i < json_array_size(value); i++)
        json_array_set_new(out, i, disordered(seed, json_array_get(value, i)));
    mem_auto const char **names = json_sorted_keys(value, &count);
    while (count) {
        size_t i = pick(seed, (unsigned)count);
        if (pick(seed, 10) == 0)
            json_object_set_new(out, "unknown", json_parse(stray, strlen(stray), NULL));
        json_object_set_new(out, names[i], disordered(seed, json_object_get(value, names[i])));
        names[i] = names[--count];
    }
    return out;
}

static void test_protobuf_is_the_same_bytes_in_whatever_order_the_text_is(void **state)
{
    (void)state;
    for (size_t i = 0; i < registry_message_count(); i++) {
        const struct schema_message *message = registry_message_at(i);
        for (unsigned round = 0, seed = 0; round < OBJECTS_OF_A_KIND; round++) {
            json_auto_t *object = random_message(&seed, message, 4); /* what lies deeper has its own turn */
            json_auto_t *value = round % 2 ? disordered(&seed, object) : json_incref(object);
            buf_auto struct buf text = BUF_INIT;
            json_dump_buf(&text, value);
            check_bytes(message, text.data, value);
        }
    }
}

/* Some member or item, somewhere within it, goes or gets another value. */
static void vary(unsigned *seed, json_t *value)
{
    size_t count = json_array_size(value);
    mem_auto const char **names = count ? NULL : json_sorted_keys(value, &count);
    if (!count)
        return;
    size_t i = pick(seed, (unsigned)count);
    json_t *part = names ? json_object_get(value, names[i]) : json_array_get(value, i);
    if (json_is_string(part))
        json_string_set(part, pick(seed, 2) ? "one" : "two");
    else if (pick(seed, 4))
        vary(seed, part);
    else if (names)
        json_object_del(value, names[i]);
    else
        json_array_remove(value, i);
}

static void test_neighbours_in_a_list_change_no_byte_of_protobuf(void **state)
{
    (void)state;
    struct protobuf_memo memo = {0}; /* one for all, so that places of different kinds meet */
    for (unsigned i = 0, seed = 0; i < registry_count(); i++) {
        const struct schema_message *message = registry_at(i)->message;
        json_auto_t *object = random_message(&seed, message, DEPTH_MAX);
        for (unsigned round = 0; round < OBJECTS_OF_A_KIND; round++, vary(&seed, object)) {
            buf_auto struct buf text = BUF_INIT;
            json_dump_buf(&text, object);
            check_bytes_with(&memo, message, text.data, object);
        }
    }
    assert_true(memo.size > 0);
    protobuf_memo_free(&memo);
}

static void test_a_memo_has_a_bound_and_tells_fields_apart(void **state)
{
    (void)state;
    static const struct schema_field fields[2];
    static const char bytes[4096];
    const struct json_text text = {"{}", 2};
    struct protobuf_memo memo = {0};
    buf_auto struct buf out = BUF_INIT;
    for (uint32_t path = 0; path < 1000; path++)
        protobuf_memo_note(&memo, (struct protobuf_place){fields, path}, text, bytes, sizeof(bytes));
    assert_in_range(memo.size, 128 * 1024, 256 * 1024);
    struct json_cursor in = json_cursor_of("{} ,1", 5), cut = json_cursor_of("{}", 1);
    assert_false(protobuf_memo_repeat(&memo, (struct protobuf_place){fields, 999}, &in, &out));
    assert_false(protobuf_memo_repeat(&memo, (struct protobuf_place){fields + 1, 0}, &in, &out));
    assert_false(protobuf_memo_repeat(&memo, (struct protobuf_place){fields, 0}, &cut, &out));
    assert_true(protobuf_memo_repeat(&memo, (struct protobuf_place){fields, 0}, &in, &out));
    assert_int_equal(out.len, sizeof(bytes));
    assert_int_equal(json_cursor_integer(&in), 1);
    protobuf_memo_free(&memo);
}

static void test_in_protobuf_the_last_of_a_name_counts(void **state)
{
    (void)state;
    static const char text[] =
        " { \"spec\" : {\"nodeName\": \"a\"}, \"metadata\": {\"name\": \"a\", \"n\\u0061me\": \"bb\",\n"
        " \"labels\": {\"a\": \"1\", \"\\u0061\": \"2\", \"b\": \"3\"}, \"finalizers\": [\"x\"], "
        "\"finalizers\": []},"
        " \"spec\": {\"volumes\": [{\"emptyDir\": {\"medium\": \"m\"}, \"name\": \"v\", \"emptyDir\": { }}]} "
        "} ";
    json_auto_t *value = json_parse_stored(text, strlen(text), NULL);
    assert_non_null(value);
    check_bytes(registry_message("io.k8s.api.core.v1.Pod"), text, value);
}

static void test_a_clone_is_the_same_and_its_own(void **state)
{
    (void)state;
    assert_null(json_clone(NULL));
    for (unsigned i = 0, seed = 0; i < registry_count(); i++) {
        json_t *object = random_message(&seed, registry_at(i)->message, DEPTH_MAX);
        json_t *text = json_string("a"), *list = json_pack("[o]", text);
        json_object_set_new(object, "list", list);
        json_auto_t *clone = json_clone(object);
        buf_auto struct buf before = BUF_INIT, after = BUF_INIT;
        json_dump_buf(&before, object);
        json_string_set(text, "b");
        json_array_clear(list);
        json_decref(object);
        json_dump_buf(&after, clone);
        assert_string_equal(before.data, after.data);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_protobuf_is_the_same_bytes_in_whatever_order_the_text_is),
    cmocka_unit_test(test_neighbours_in_a_list_change_no_byte_of_protobuf),
    cmocka_unit_test(test_a_memo_has_a_bound_and_tells_fields_apart),
    cmocka_unit_test(test_in_protobuf_the_last_of_a_name_counts),
    cmocka_unit_test(test_a_clone_is_the_same_and_its_own),
    cmocka_unit_test(test_every_encoding_gives_back_the_others),
};

UNIT_MAIN(tests)
