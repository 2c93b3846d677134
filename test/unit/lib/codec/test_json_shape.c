/* Types and bounds of JSON without a schema. */
#include "json_text.h"
#include "unit.h"

#include "codec/json_shape.h"

static const struct json_shape flag = {.type = JSON_SHAPE_BOOL};
static const struct json_shape flags[] = {{.type = JSON_SHAPE_NAME, .max = 1}, {.type = JSON_SHAPE_BOOL}};
static const struct json_shape members[] = {
    {"count", JSON_SHAPE_COUNT, .max = 9},
    {"name", JSON_SHAPE_NAME, .max = 3},
    {"hex", JSON_SHAPE_HEX, .max = 2},
    {"text", JSON_SHAPE_TEXT, .max = 3},
    {"path", JSON_SHAPE_PATH, .max = 3},
    {"time", .type = JSON_SHAPE_TIME},
    {"ip", .type = JSON_SHAPE_IP},
    {"opaque", JSON_SHAPE_OPAQUE, .max = 7},
    {"map", JSON_SHAPE_MAP, 1, flags},
    {"list", JSON_SHAPE_LIST, 1, &flag},
    {0},
};
static const struct json_shape shape = {.type = JSON_SHAPE_OBJECT, .inner = members};

static bool fits(const char *members_now, const char *members_before)
{
    struct err err;
    json_auto_t *value = jq("{%s}", members_now), *before = jq("{%s}", members_before);
    return !json_shape_check(value, before, &shape, &err);
}

static void each_type_has_its_bounds(void **state)
{
    (void)state;
    static const char *const cases[][5] = {
        /* one that fits, and some that do not */
        {"'count':9", "'count':10", "'count':-1", "'count':1.0", "'count':'1'"},
        {"'name':'A.-'", "'name':'abcd'", "'name':'a/b'", "'name':1", "'name':null"},
        {"'hex':'0f'", "'hex':'0'", "'hex':'0f0'", "'hex':'0F'"},
        {"'text':'\\u00e4 '", "'text':'abcd'", "'text':'\\n'", "'text':'\\u007f'"},
        {"'path':'/ab'", "'path':'/abc'", "'path':'ab'", "'path':''", "'path':'/\\t'"},
        {"'time':'2027-01-01T00:00:00Z'", "'time':''", "'time':'2027-01-01T00:00:00.000000000000000000000Z'"},
        {"'ip':'fd00::1'", "'ip':'host'", "'ip':'10.0.0.0/8'"},
        {"'opaque':{'a':1}", "'opaque':{'a':10}", "'opaque':[]"},
        {"'map':{'a':true}", "'map':{'a':true,'b':true}", "'map':{'ab':true}", "'map':{'a':1}", "'map':[]"},
        {"'list':[true]", "'list':[true,true]", "'list':[1]", "'list':{}"},
        {"", "'other':1"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        for (size_t k = 0; k < 5 && cases[i][k]; k++)
            if (fits(cases[i][k], "") != (k == 0))
                fail_msg("wrong result for %s", cases[i][k]);
}

static void what_another_writer_has_left_passes(void **state)
{
    (void)state;
    assert_true(fits("'other':1,'count':1", "'other':1"));
    assert_true(fits("'map':{'ab':1,'c':true}", "'map':{'ab':1,'c':false}"));
    assert_false(fits("'map':{'ab':2}", "'map':{'ab':1}"));
}

static void the_error_names_the_member(void **state)
{
    (void)state;
    struct err err;
    json_auto_t *value = json_pack("{s{ss#}}", "map", "a", "x", 1),
                *nul = json_pack("{ss#}", "text", "a\0b", 3);
    assert_int_equal(json_shape_check(value, NULL, &shape, &err), ERR_INVALID);
    assert_string_equal(err.message, "map: a: wrong type, form or size");
    assert_int_equal(json_shape_check(nul, NULL, &shape, &err), ERR_INVALID);
}

static void a_padded_text_is_not_compact(void **state)
{
    (void)state;
    json_auto_t *value = jq("{'a':1}");
    assert_true(json_is_compact_text_of("{\"a\":1}", value));
    assert_false(json_is_compact_text_of("{\"a\": 1}", value));
    assert_false(json_is_compact_text_of("{\"a\":2}", value));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(each_type_has_its_bounds),
    cmocka_unit_test(what_another_writer_has_left_passes),
    cmocka_unit_test(the_error_names_the_member),
    cmocka_unit_test(a_padded_text_is_not_compact),
};
UNIT_MAIN(tests)
