/* Custom objects by their schemas: what is pruned, defaulted, found and owned. Each case has the schema and a
 * value of one member, `a`. */
#include "crates.h"

#include "base/mem.h"
#include "kind/custom/custom.h"
#include "object/apply/apply.h"
#include "object/custom/format.h"
#include "object/encoding/decode.h"
#include "object/custom/jsonpath.h"
#include "object/registry.h"

#define COUNT(list) (sizeof(list) / sizeof((list)[0]))
#define INTEGER "{'type':'integer'}"
#define STRING "{'type':'string'}"
#define OBJECT(properties) "'type':'object','properties':{" properties "}"
#define PRESERVE "'" X_PRESERVE "':true"
#define BY_KEY                                             \
    "'type':'array','" X_LIST_TYPE "':'map','" X_LIST_KEYS \
    "':['k'],'items':{'required':['k']," OBJECT("'k':" STRING ",'v':{'type':'integer','maximum':5}") "}"
#define SET "'type':'array','" X_LIST_TYPE "':'set','items':" INTEGER

static const struct kind_set *with_schema(const struct schema_kind **kind, const char *schema)
{
    mem_auto char *properties = mem_printf("'a':{%s}", schema);
    const struct kind_set *set = crates_set_of(properties);
    *kind = kind_set_by_resource(set, "test.katena.io", NULL, "crates");
    return set;
}

static json_t *crate(const char *value)
{
    return jq(
        "{'apiVersion':'test.katena.io/v1','kind':'Crate','metadata':{'name':'c','namespace':'n'},'a':%s}",
        value);
}

static void assert_value(const json_t *value, const char *text)
{
    json_auto_t *wanted = text ? jq("%s", text) : NULL;
    if (value != wanted && !json_equal(value, wanted))
        fail_msg("%s instead of %s", value ? json_dumps(value, JSON_ENCODE_ANY) : "nothing",
                 text ? text : "nothing");
}

static void test_pruning_and_defaults(void **state)
{
    (void)state;
    static const struct {
        const char *schema, *sent, *kept, *unknown;
    } cases[] = {
        {OBJECT("'b':" INTEGER), "{'b':1.0,'c':2}", "{'b':1}", "a.c"},
        {"'type':'array','items':{'type':'object'}", "[{},{'x':1}]", "[{},{}]", "a[1].x"},
        {PRESERVE "," OBJECT("'b':{'type':'object'}"), "{'b':{'x':1},'c':{'y':null}}",
         "{'b':{},'c':{'y':null}}", "a.b.x"},
        {PRESERVE ",'type':'object','" X_EMBEDDED "':true", "{'metadata':{'name':'n','odd':1}}",
         "{'metadata':{'name':'n'}}", "a.metadata.odd"},
        {"'type':'string'", "null", NULL, NULL},
        {"'type':'string','default':'d'", "null", "'d'", NULL},
        {"'type':'string','default':'d'", "''", "''", NULL},
        {"'type':'string','default':'d','nullable':true", "null", "null", NULL},
        {OBJECT("'b':{'default':{}," OBJECT("'c':{'type':'integer','default':3}") "}"), "{}", "{'b':{'c':3}}",
         NULL},
        {"'type':'object','additionalProperties':{'type':'array','items':{'type':'integer','default':1}}",
         "{'x':[null,2]}", "{'x':[1,2]}", NULL},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct schema_kind *kind;
        kind_set_auto const struct kind_set *set = with_schema(&kind, cases[i].schema);
        json_auto_t *sent = crate(cases[i].sent), *unknown = json_array(), *object = NULL;
        assert_non_null(set);
        assert_int_equal(decode_json(kind->message, sent, &object, unknown, NULL), 0);
        defaults_apply(kind, object);
        assert_value(json_object_get(object, "a"), cases[i].kept);
        mem_auto char *told =
            cases[i].unknown ? mem_printf("['unknown field \\'%s\\'']", cases[i].unknown) : NULL;
        assert_value(unknown, told ? told : "[]");
    }
}

static void test_defaults_stop_before_they_take_all_memory(void **state)
{
    (void)state;
    json_auto_t *schema = jq("{'type':'array','items':{'type':'string','default':'%0100000d'}}", 0);
    json_auto_t *list = json_array();
    for (int i = 0; i < 1000; i++)
        json_array_append(list, json_null());
    struct structural *node = structural_new(schema);
    assert_true(structural_default(node, list));
    assert_true(json_is_string(json_array_get(list, TX_CONTENT_MAX / 100000)));
    assert_true(json_is_null(json_array_get(list, 100)));
    structural_free(node);
}

/* The first finding, with ' for ". */
static void assert_found(const char *schema, const char *value, const char *before, const char *finding)
{
    const struct schema_kind *kind;
    const struct kind_set *set = with_schema(&kind, schema);
    json_auto_t *object = crate(value), *old = before ? crate(before) : NULL;
    struct field_errors errors = {0};
    validate_object(kind, object, old, &errors);
    mem_auto char *found =
        errors.count ? mem_printf("%s: %s", errors.items[0].field, errors.items[0].message) : mem_strdup("");
    for (char *c = found; *c; c++)
        *c = *c == '"' ? '\'' : *c;
    assert_string_equal(found, finding);
    field_errors_free(&errors);
    kind_set_release(set);
}

static void test_findings(void **state)
{
    (void)state;
    static const struct {
        const char *schema, *good, *bad, *finding;
    } cases[] = {
        {"'type':'integer'", "1", "1.5",
         "a: Invalid value: 'number': a in body must be of type integer: 'number'"},
        {"'" X_INT_OR_STRING "':true", "'x'", "true",
         "a: Invalid value: 'boolean': a in body must be of type integer,string: 'boolean'"},
        {"'type':'array','items':" STRING, "[]", "[null]",
         "a[0]: Invalid value: 'null': a[0] in body must be of type string: 'null'"},
        {"'maxLength':2", "'äö'", "'abc'", "a: Too long: may not be more than 2 bytes"},
        {"'minLength':2", "'a\\u0001'", "'ä'",
         "a: Invalid value: 'ä': a in body should be at least 2 chars long"},
        {"'pattern':'^b+'", "'bba'", "'ab'", "a: Invalid value: 'ab': a in body should match '^b+'"},
        {"'format':'date'", "'2024-02-29'", "'x'",
         "a: Invalid value: 'x': a in body must be of type date: 'x'"},
        {"'minimum':1", "1", "0", "a: Invalid value: 0: a in body should be greater than or equal to 1"},
        {"'maximum':1,'exclusiveMaximum':true", "0.5", "1",
         "a: Invalid value: 1: a in body should be less than 1"},
        {"'multipleOf':0.1", "0.3", "0.25", "a: Invalid value: 0.25: a in body should be a multiple of 0.1"},
        {"'enum':['x',1]", "1", "'y'", "a: Unsupported value: 'y': supported values: 'x', '1'"},
        {"'maxItems':2", "[1,2]", "[1,2,3]", "a: Too many: 3: must have at most 2 items"},
        {"'minProperties':1", "{'b':1}", "{}",
         "a: Invalid value: 0: a in body should have at least 1 properties"},
        {"'required':['b']", "{'b':1}", "{}", "a.b: Required value"},
        {"'additionalProperties':false", "{}", "{'b':1}",
         "a: Invalid value: 'b': a.b in body is a forbidden property"},
        {"'anyOf':[{'minimum':5},{'maximum':1}]", "1", "3",
         "<nil>: Invalid value: '': 'a' must validate at least one schema (anyOf)"},
        {"'oneOf':[{'minimum':5},{'minimum':1}]", "1", "5",
         "<nil>: Invalid value: '': 'a' must validate one and only one schema (oneOf). Found 2 valid "
         "alternatives"},
        {"'allOf':[{'minimum':1},{'maximum':2}]", "2", "3",
         "a: Invalid value: 3: a in body should be less than or equal to 2"},
        {"'not':{'enum':[3]}", "2", "3", "<nil>: Invalid value: '': 'a' must not validate the schema (not)"},
        {"'type':'integer','" X_VALIDATIONS "':[{'rule':'self < 3','message':'too big'}]", "2", "3",
         "a: Invalid value: 3: too big"},
        {SET, "[1,2]", "[1,2,1]", "a[2]: Duplicate value: 1"},
        {BY_KEY, "[{'k':'x'},{'k':'y'}]", "[{'k':'x','v':1},{'k':'x'}]", "a[1]: Duplicate value: {'k':'x'}"},
        {"'" X_EMBEDDED "':true", "{'apiVersion':'v1','kind':'Pod'}", "{'apiVersion':'v1'}",
         "a.kind: Required value"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_found(cases[i].schema, cases[i].good, NULL, "");
        assert_found(cases[i].schema, cases[i].bad, NULL, cases[i].finding);
        assert_found(cases[i].schema, cases[i].bad, cases[i].good, cases[i].finding);
        assert_found(cases[i].schema, cases[i].bad, cases[i].bad, "");
    }
}

static void test_items_may_stay_as_they_were_where_keys_tell_them(void **state)
{
    (void)state;
    assert_found(BY_KEY, "[{'k':'y'},{'k':'x','v':9}]", "[{'k':'x','v':9}]", "");
    assert_found("'type':'array','items':{'maximum':5}", "[9,1]", "[9]",
                 "a[0]: Invalid value: 9: a[0] in body should be less than or equal to 5");
}

static void test_the_nearest_alternative_is_explained(void **state)
{
    (void)state;
    json_auto_t *schema =
        jq("{'oneOf':[{'required':['x']},{'properties':{'a':{'minimum':5},'b':{'minimum':5}}}]}");
    json_auto_t *value = jq("{'a':1,'b':1}");
    struct structural *node = structural_new(schema);
    struct field_errors errors = {0};
    custom_check_value(&errors, NULL, node, value, NULL);
    assert_int_equal(errors.count, 3);
    assert_string_equal(errors.items[1].field, "a");
    field_errors_free(&errors);
    structural_free(node);
}

static void test_formats(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"bsonobjectid", "507f1f77bcf86cd799439011", "507f"},
        {"byte", "YWI=", "YWI"},
        {"cidr", "10.0.0.0/8", "10.0.0.0/33"},
        {"creditcard", "4111-1111-1111-1111", "4111-1111-1111-1112"},
        {"date", "2024-02-29", "2023-02-29"},
        {"date-time", "2024-01-02T03:04:05.6+01:00", "2024-01-02T24:00:00Z"},
        {"duration", "1h30m", "30"},
        {"duration", "3 weeks", "3 months"},
        {"email", "A B <a.b@example.com>", "a b@example.com"},
        {"hexcolor", "#a0F", "#a0Ff"},
        {"hostname", "a-b.example.com", "a-.example.com"},
        {"ipv4", "10.0.0.255", "10.0.0.256"},
        {"ipv6", "fd00::1", "10.0.0.1"},
        {"isbn", "0321751043", "0321751044"},
        {"isbn10", "0-8044-2957-X", "978-0321751041"},
        {"isbn13", "978-0321751041", "978-0321751042"},
        {"k8s-long-name", "a.b", "A.b"},
        {"k8s-short-name", "a-b", "a.b"},
        {"mac", "00:00:5e:00:53:01", "00:00:5e:00:53"},
        {"rgbcolor", "rgb(0, 10, 255)", "rgb(0,0,256)"},
        {"ssn", "111-11-1111", "111-11-111"},
        {"uri", "https://example.com/a%20b?c", "example.com"},
        {"uri", "https://example.com/a b", "https://an example.com/"},
        {"uuid", "A8098C1A-f86e-11da-bd1a-00112444be1e", "a8098c1a"},
        {"uuid3", "a8098c1a-f86e-31da-bd1a-00112444be1e", "a8098c1a-f86e-11da-bd1a-00112444be1e"},
        {"uuid4", "a8098c1a-f86e-41da-bd1a-00112444be1e", "a8098c1a-f86e-41da-cd1a-00112444be1e"},
        {"uuid5", "a8098c1a-f86e-51da-bd1a-00112444be1e", "a8098c1a-f86e-41da-bd1a-00112444be1e"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        const char *good = cases[i][1], *bad = cases[i][2];
        if (!format_fits(cases[i][0], good, strlen(good)) || format_fits(cases[i][0], bad, strlen(bad)))
            fail_msg("%s: %s, %s", cases[i][0], cases[i][1], cases[i][2]);
        assert_true(format_fits("unheard-of", bad, strlen(bad)));
    }
}

static json_t *apply(const struct schema_kind *kind, const json_t *live, const char *who, const char *value,
                     int code)
{
    struct apply_manager manager = {who, "test.katena.io/v1", "", "2026-01-01T00:00:00Z", NULL, NULL};
    json_auto_t *config = crate(value ? value : "0");
    json_t *out = NULL;
    if (!value)
        json_object_del(config, "a");
    assert_int_equal(apply_server_side(kind, live, config, &manager, false, &out, NULL, NULL), code);
    return out;
}

/* Two managers apply their values, then the first one none. */
static void test_owners(void **state)
{
    (void)state;
    static const struct {
        const char *schema, *first, *second, *both; /* both NULL: they conflict */
    } cases[] = {
        {BY_KEY, "[{'k':'x','v':1}]", "[{'k':'y'}]", "[{'k':'x','v':1},{'k':'y'}]"},
        {BY_KEY, "[{'k':'x','v':1}]", "[{'k':'x','v':2}]", NULL},
        {SET, "[1]", "[2]", "[1,2]"},
        {"'type':'array','" X_LIST_TYPE "':'set','items':{'type':'object'," PRESERVE "}", "[{'x':1,'y':2}]",
         "[{'y':2,'x':1}]", "[{'x':1,'y':2}]"},
        {"'type':'array','items':" INTEGER, "[1]", "[2]", NULL},
        {"'type':'object','additionalProperties':" INTEGER, "{'x':1}", "{'y':2}", "{'x':1,'y':2}"},
        {"'type':'object','" X_MAP_TYPE "':'atomic','additionalProperties':" INTEGER, "{'x':1}", "{'y':2}",
         NULL},
        {PRESERVE, "{'m':{'x':1}}", "{'m':{'y':[2]}}", "{'m':{'x':1,'y':[2]}}"},
        {PRESERVE, "{'m':[1]}", "{'m':[2]}", NULL},
        {PRESERVE, "{'m':{'x':1}}", "{'m':5}", NULL},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        const struct schema_kind *kind;
        const struct kind_set *set = with_schema(&kind, cases[i].schema);
        json_auto_t *first = apply(kind, NULL, "one", cases[i].first, 0);
        json_auto_t *both = apply(kind, first, "two", cases[i].second, cases[i].both ? 0 : ERR_CONFLICT);
        json_auto_t *second = apply(kind, both ? both : first, "one", NULL, 0);
        assert_value(json_object_get(both, "a"), cases[i].both);
        assert_value(json_object_get(second, "a"), both ? cases[i].second : NULL);
        kind_set_release(set);
    }
}

static void test_nobody_owns_the_parts_of_what_became_a_single_value(void **state)
{
    (void)state;
    const struct schema_kind *kind;
    const struct kind_set *set = with_schema(&kind, PRESERVE);
    json_auto_t *first = apply(kind, NULL, "one", "{'x':1}", 0), *second = apply(kind, first, "two", "5", 0);
    assert_value(json_object_get(second, "a"), "5");
    assert_int_equal(json_array_size(json_at(second, "metadata", "managedFields")), 1);
    json_auto_t *third = apply(kind, second, "two", "{'x':2}", 0);
    assert_value(json_object_get(third, "a"), "{'x':2}");
    kind_set_release(set);
}

static void test_paths_of_columns(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {".l[?(@.t==\"b\")].n", "2"},
        {".l[?(@.t == 'c]')].n", "3"},
        {".l[?(@.n>=2)].t", "'b'"},
        {".l[?(@.t!='a')].n", "2"},
        {".l[?(@.o)].n", "2"},
        {".l[?(@.o==true)].n", "2"},
        {".l[?(@.t==1)]", NULL},
        {".l[-1:].n", "3"},
        {".l[*].o", "true"},
        {".l[5,1].n", "2"},
        {".l[3]", NULL},
        {".l[:].n", "1"},
        {".m.x\\.y/z", "4"},
        {".m['x\\.y/z']", "4"},
        {".m.*", "4"},
        {"..o", "true"},
        {".l[0", NULL},
        {".l[x]", NULL},
        {".none.x", NULL},
    };
    json_auto_t *object =
        jq("{'l':[{'t':'a','n':1},{'t':'b','n':2,'o':true},{'t':'c]','n':3}],'m':{'x.y/z':4}}");
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_value(jsonpath_first(object, cases[i][0]), cases[i][1]);
}

static void test_definitions_are_the_same_in_protobuf(void **state)
{
    (void)state;
    const struct schema_message *message = registry_by_resource(CRD_GROUP, "v1", CRD_RESOURCE)->message;
    json_auto_t *sent = crates_definition(
        "'a':{" BY_KEY "},'b':{'additionalProperties':false,'items':[{}]},"
        "'c':{'additionalProperties':{},'enum':[null,0,{'x':[]}],'default':false,'minimum':0}",
        "'subresources':{'status':{}}");
    json_auto_t *object = NULL, *again = NULL;
    buf_auto struct buf bytes = BUF_INIT;
    assert_int_equal(decode_json(message, sent, &object, NULL, NULL), 0);
    protobuf_encode(&bytes, message, object);
    assert_int_equal(protobuf_decode(message, (const uint8_t *)bytes.data, bytes.len, &again, NULL), 0);
    assert_true(json_equal(json_object_get(again, "spec"), json_object_get(sent, "spec")));
}

static void test_order_of_versions(void **state)
{
    (void)state;
    static const char *const order[] = {"v10",     "v2",        "v1",   "v11beta2", "v3beta10",
                                        "v3beta1", "v12alpha1", "foo1", "v1x"};
    for (size_t i = 1; i < COUNT(order); i++)
        assert_true(schema_version_order(order[i - 1], order[i]) < 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_pruning_and_defaults),
    cmocka_unit_test(test_defaults_stop_before_they_take_all_memory),
    cmocka_unit_test(test_findings),
    cmocka_unit_test(test_items_may_stay_as_they_were_where_keys_tell_them),
    cmocka_unit_test(test_the_nearest_alternative_is_explained),
    cmocka_unit_test(test_formats),
    cmocka_unit_test(test_owners),
    cmocka_unit_test(test_nobody_owns_the_parts_of_what_became_a_single_value),
    cmocka_unit_test(test_paths_of_columns),
    cmocka_unit_test(test_definitions_are_the_same_in_protobuf),
    cmocka_unit_test(test_order_of_versions),
};

UNIT_MAIN(tests)
