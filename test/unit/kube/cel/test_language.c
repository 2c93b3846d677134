/*
 * cases.json has expressions with what cel-go 0.26 makes of them under Kubernetes 1.35's options: value or
 * error, type, cost and estimate. Where katena means to differ, a case says why.
 */
#include "unit.h"

#include "base/mem.h"
#include "cel/admission.h"
#include "cel_outcome.h"

static void test_cases(void **state)
{
    (void)state;
    json_auto_t *file = json_load_file(KATENA_SOURCE_DIR "/test/unit/kube/cel/cases.json", 0, NULL);
    const json_t *cases = json_at(file, "cases");
    size_t wrong = 0;
    assert_true(json_array_size(cases) > 0);
    for (size_t i = 0; i < json_array_size(cases); i++) {
        const json_t *source = json_at(json_array_get(cases, i), "expr");
        json_auto_t *outcome = outcome_of(source, json_at(file, "schema"), json_at(file, "self"));
        if (json_equal(outcome, json_at(json_array_get(cases, i), "gives")))
            continue;
        mem_auto char *text = json_dumps(outcome, 0);
        print_error("%s\n  gives %s\n", json_string_value(source), text);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void assert_ends(const char *head, const char *repeated, size_t times, const char *tail,
                        const char *why)
{
    struct buf text buf_auto = BUF_INIT;
    buf_puts(&text, head);
    while (times--)
        buf_puts(&text, repeated);
    buf_puts(&text, tail);
    json_auto_t *source = json_string(buf_str(&text));
    json_auto_t *outcome = outcome_of(source, NULL, NULL);
    const char *said = json_str_or_empty(outcome, json_at(outcome, "error") ? "error" : "refused");
    if (!strstr(said, why))
        fail_msg("%s%s...: %s", head, repeated, said);
}

static void test_all_is_bounded(void **state)
{
    (void)state;
    assert_ends("", "(", 5000, "1", "recursion limit exceeded");
    assert_ends("", "true ? 1 : ", 5000, "1", "recursion limit exceeded");
    assert_ends("1", " + 1", 5000, "", "max recursion depth exceeded");
    assert_ends("1", " ", 100000, "", "code point size exceeds limit");
    assert_ends("[1]", ".map(x, {x: x})", 60, "", "memory limit exceeded");
    assert_ends("optional.of(1)", ".optMap(x, x)", 60, "", "memory limit exceeded");
    assert_ends("[[1]]", ".map(x, x + x)", 60, "", "memory limit exceeded");
    assert_ends("['aaaaaaaaaa']", ".map(x, x.replace('a', x))", 4, "", "memory limit exceeded");
    assert_ends("[1]", ".map(x, dyn([[[[x]]]]))", 100, ".all(x, x == x)", "nesting limit exceeded");
    assert_ends("lists.range(9223372036854775807)", "", 0, "", "cost limit exceeded");
    /* 2^60 comparisons, for which Kubernetes would charge one unit. */
    assert_ends("[lists.range(999).map(i, 'aaaaaaaa').join()]", ".map(x, dyn([x, x]))", 60, ".all(x, x == x)",
                "cost limit exceeded");
}

/* Allows reading, and gives the question for its reason. */
static bool authorize(void *arg, const struct cel_access *a, struct buf *reason)
{
    (void)arg;
    buf_printf(reason, "%s:%s %s %s/%s/%s %s/%s %s %s", a->account_namespace, a->account, a->path, a->group,
               a->resource, a->subresource, a->namespace, a->name, a->field_selector, a->label_selector);
    return !strcmp(a->verb, "get");
}

static int match(const char *first, const char *second, struct err *err)
{
    json_auto_t *list = json_pack("[{ss}{ss}]", "expression", first, "expression", second);
    json_auto_t *object = json_pack("{si}", "size", 3);
    json_auto_t *asked =
        json_pack("{ss ss s{ss}}", "name", "web", "namespace", "edge", "requestResource", "resource", "pods");
    struct cel_conditions *conditions = cel_conditions_compile(list, false);
    int rc = cel_conditions_match(
        conditions, &(struct cel_request){.object = object, .request = asked, .authorize = authorize}, err);
    cel_conditions_free(conditions);
    return rc;
}

static void test_a_false_condition_outweighs_a_failed_one(void **state)
{
    (void)state;
    struct err err;
    assert_int_equal(match("object.size == 3", "oldObject == null && request.namespace == 'edge'", &err), 1);
    assert_int_equal(match("object.x == 3", "false", &err), 0);
    assert_int_equal(match("object.x == 3", "true", &err), ERR_INVALID);
    assert_string_equal(err.message, "expression 'object.x == 3' resulted in error: no such key: x");
    assert_int_equal(match("1", "request.name", &err), ERR_INVALID);
    assert_string_equal(err.message, "[compilation error: must evaluate to bool but got int, compilation "
                                     "error: must evaluate to bool but got string]");
}

static void test_the_authorizer_is_asked(void **state)
{
    (void)state;
    struct err err;
    assert_int_equal(match("authorizer.path('/a').check('get').allowed()",
                           "!authorizer.path('/a').check('put').allowed()", &err),
                     1);
    assert_int_equal(
        match("authorizer.requestResource.subresource('log').check('get').reason() == ':  /pods/log edge/web "
              " '",
              "authorizer.serviceAccount('a', 'b').group('g').resource('r').namespace('n').name('x')"
              ".fieldSelector('f').labelSelector('l').check('get').reason() == 'a:b  g/r/ n/x f l'",
              &err),
        1);
    assert_int_equal(
        match("true", "['/a', '/b', '/c'].all(p, authorizer.path(p).check('get').allowed())", &err),
        ERR_INVALID);
    assert_non_null(strstr(err.message, "cost limit exceeded"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_cases),
    cmocka_unit_test(test_all_is_bounded),
    cmocka_unit_test(test_a_false_condition_outweighs_a_failed_one),
    cmocka_unit_test(test_the_authorizer_is_asked),
};
UNIT_MAIN(tests)
