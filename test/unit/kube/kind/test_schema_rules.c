/* x-kubernetes-validations. Schemas and objects are written in YAML's flow style. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "kind/custom/schema_rules.h"

#define RULES "x-kubernetes-validations"
#define INTEGER(rule) "{type: integer, " RULES ": [{" rule "}]}"
#define LIST(more, items) "{type: array, " more "items: " items "}"
#define OBJECT(rule)                                                                                  \
    "{type: object, properties: {a: {type: integer}, m: {type: object, additionalProperties: {type: " \
    "string}}}, " RULES ": [{" rule "}]}"

/* NULL for NULL. */
static json_t *parse(const char *before, const char *text, const char *after)
{
    if (!text)
        return NULL;
    mem_auto char *whole = mem_printf("%s%s%s", before, text, after);
    json_t *value = yaml_parse(whole, strlen(whole), NULL);
    assert_non_null(value);
    return value;
}

static json_t *schema_with(const char *spec)
{
    return parse("{type: object, properties: {spec: ", spec, "}}");
}

/* Takes the errors. "" expects none, anything else is a part of what they say. */
static void assert_said(struct field_errors *errors, const json_t *warnings, const char *expected)
{
    struct buf said buf_auto = BUF_INIT;
    for (size_t i = 0; i < errors->count; i++)
        buf_printf(&said, "error %s: %s;", errors->items[i].field, errors->items[i].message);
    if (!errors->count && json_array_size(warnings))
        buf_printf(&said, "warning %s;", json_string_value(json_array_get(warnings, 0)));
    field_errors_free(errors);
    if (*expected ? !strstr(buf_str(&said), expected) : said.len > 0)
        fail_msg("expected \"%s\" in \"%s\"", expected, buf_str(&said));
}

static void definition(const char *spec_schema, const char *expected)
{
    json_auto_t *schema = schema_with(spec_schema);
    struct field_errors errors = {0};
    schema_rules_check(&errors, AT(NULL, "schema"), schema);
    assert_said(&errors, NULL, expected);
}

static void change(const char *spec_schema, const char *old_spec, const char *spec, const char *expected)
{
    json_auto_t *schema = schema_with(spec_schema), *warnings = json_array();
    json_auto_t *object = parse("{other: 2, spec: ", spec, "}"),
                *old = parse("{other: 1, spec: ", old_spec, "}");
    struct schema_rules *rules = schema_rules_compile(schema);
    struct field_errors errors = {0};
    schema_rules_validate(&errors, warnings, rules, object, old);
    schema_rules_free(rules);
    assert_said(&errors, warnings, expected);
}

static void test_malformed_rules_are_refused(void **state)
{
    (void)state;
    definition(INTEGER("rule: ' '"), "schema.properties[spec]." RULES "[0].rule: Required value");
    definition(INTEGER("rule: self"), "cel expression must evaluate to a bool");
    definition(OBJECT("rule: self.b > 1"), "compilation failed: ERROR: <input>:1:5: undefined field 'b'");
    definition(INTEGER("rule: self > 0, messageExpression: self"),
               "messageExpression must evaluate to a string");
    definition(INTEGER("rule: self > 0, reason: Bad"), "reason: Unsupported value: \"Bad\"");
    definition(INTEGER("rule: self > 0, optionalOldSelf: true"), "may not be set if oldSelf is not used");
    definition(OBJECT("rule: self.a > 0, fieldPath: .a.b"), "must be a valid path");
    definition(LIST("", INTEGER("rule: self == oldSelf")),
               "portion of the schema within schema.properties[spec];");
    definition(LIST("default: [1, 0], ", INTEGER("rule: self > 0")),
               "schema.properties[spec].default[1]: Invalid value: 0: failed rule: self > 0");
    definition("{x-kubernetes-preserve-unknown-fields: true, " RULES ": [{rule: 'true'}]}",
               "unable to convert");
}

static void test_cost_is_estimated_by_the_bounds(void **state)
{
    (void)state;
#define SEARCHED "{type: string, " RULES ": [{rule: self.contains('a')}]}"
    definition(LIST("maxItems: 31, ", SEARCHED), "");
    definition(LIST("maxItems: 32, ", SEARCHED), "estimated rule cost exceeds budget by factor of 1.006637x");
    definition(LIST("", SEARCHED), "rule: Forbidden: contributed to estimated rule cost total");
    definition(LIST("", SEARCHED), "entire OpenAPIv3 schema exceeds budget by factor of more than 100x");
}

static void test_findings_are_worded_by_the_rule(void **state)
{
    (void)state;
    change(INTEGER("rule: self > 0"), NULL, "1", "");
    change(INTEGER("rule: self > 0"), NULL, "null", "");
    change(INTEGER("rule: self > 0"), NULL, "0", "error spec: Invalid value: 0: failed rule: self > 0;");
    change(OBJECT("rule: self.a > 0, message: low"), NULL, "{a: 0}", "error spec: Invalid value: low;");
    change(OBJECT("rule: self.a > 0, message: low"), NULL, "{}",
           "\"object\": no such key: a evaluating rule: low;");
    const char *told = OBJECT("rule: self.a > 0, message: low, messageExpression: self.m.why, reason: "
                              "FieldValueForbidden, fieldPath: \".m['x.y']\"");
    change(told, NULL, "{a: 0, m: {why: because}}", "error spec.m[x.y]: Forbidden: because;");
    change(told, NULL, "{a: 0}", "error spec.m[x.y]: Forbidden: low;");
}

static void test_transitions_need_an_old_value(void **state)
{
    (void)state;
    const char *keyed = LIST("x-kubernetes-list-type: map, x-kubernetes-list-map-keys: [a], ",
                             OBJECT("rule: self.m == oldSelf.m"));
    change(keyed, NULL, "[{a: 1}]", "");
    change(keyed, "[{a: 1, m: {k: v}}]", "[{a: 2}, {a: 1, m: {k: v}}]", "");
    change(keyed, "[{a: 1, m: {k: v}}]", "[{a: 2}, {a: 1, m: {k: w}}]",
           "error spec[1]: Invalid value: failed");
    const char *rising = INTEGER("rule: self > oldSelf.orValue(5), optionalOldSelf: true");
    change(rising, NULL, "3", "error spec");
    change(rising, "2", "3", "");
    change(rising, "3", "3", "error spec");
}

static void test_what_stays_is_forgiven(void **state)
{
    (void)state;
    const char *map = "{type: object, additionalProperties: " INTEGER("rule: self > 0") "}";
    change(map, "{a: 0}", "{a: 0, b: 1}", "warning spec[a]: Invalid value: 0: failed rule: self > 0;");
    change(map, "{a: 0}", "{a: 0, b: 0}", "error spec[b]");
    change(LIST("", INTEGER("rule: self > 0")), "[0]", "[0]", "warning spec[0]");
    change(LIST("", INTEGER("rule: self > 0")), "[0]", "[0, 1]", "error spec[0]");
}

static void test_cost_ends_the_rules(void **state)
{
    (void)state;
    const char *dear = LIST("", INTEGER("rule: 'sets.intersects(lists.range(self), lists.range(self))'"));
    change(dear, NULL, "[1000]", "no further validation rules will be run due to call cost exceeds limit");
    change(dear, NULL, "[990, 990, 990, 990, 990, 990, 990, 990, 990, 990, 990]",
           "error spec[10]: Invalid value: \"integer\": validation failed due to running out of cost budget");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_malformed_rules_are_refused),
    cmocka_unit_test(test_cost_is_estimated_by_the_bounds),
    cmocka_unit_test(test_findings_are_worded_by_the_rule),
    cmocka_unit_test(test_transitions_need_an_old_value),
    cmocka_unit_test(test_what_stays_is_forgiven),
    cmocka_unit_test(test_cost_ends_the_rules),
};
UNIT_MAIN(tests)
