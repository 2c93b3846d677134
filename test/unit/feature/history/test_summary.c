/* One-line differences, and who counts as a person. */
#include "unit.h"

#include "base/mem.h"
#include "codec/yaml.h"
#include "history/history.h"

static void expect(const char *before, const char *after, const char *wanted)
{
    struct err err;
    json_auto_t *old = yaml_parse(before, strlen(before), &err),
                *new = yaml_parse(after, strlen(after), &err);
    buf_auto struct buf line = BUF_INIT;
    assert_true(old && new);
    history_summarize(&line, old, new);
    assert_string_equal(buf_str(&line), wanted);
}

static void test_fields(void **state)
{
    (void)state;
    expect("spec: {a: 2, b: 1}", "spec: {a: 3, c: {d: x}}", "spec.a: 2 -> 3, +spec.c.d: \"x\", -spec.b");
    expect("{}", "{a: 1, b: {}, c: [], d: 4, e: 5}", "+a: 1, +b: {}, +c: [], and 2 more");
    expect("c: [{name: a}, {name: b, image: v1}]", "c: [{name: b, image: v2}]",
           "c[b].image: \"v1\" -> \"v2\", -c[a]");
    expect("p: [{port: 80}]", "p: [{port: 81}]", "p[0].port: 80 -> 81");
    expect("args: [1, 2]", "args: [2, 1]", "args: [1,2] -> [2,1]");
}

static void test_noise(void **state)
{
    (void)state;
    expect("{metadata: {generation: 1}, a: 1, status: 1}",
           "{metadata: {generation: 2, resourceVersion: x, managedFields: [1], annotations: "
           "{kubectl.kubernetes.io/last-applied-configuration: x}}, a: 2, status: 2}",
           "a: 1 -> 2");
    expect("status: 1", "status: 2", "status: 1 -> 2");
    expect("a: 1", "a: 1", "");
}

static void test_values(void **state)
{
    (void)state;
    mem_auto char *before = mem_printf("a: x%0100d", 1), *after = mem_printf("a: x%0100d", 2);
    expect(before, after, "a: ...00000000000000001\" -> ...00000000000000002\"");
    expect("{}", "\"\\e\": \"\\n\\u202e\"", "+\\u001b: \"\\n\\u202e\"");
    expect("{kind: Secret, data: {a: b}}", "{kind: Secret, data: {a: c, d: e}}", "data.a, +data.d");
}

static enum history_actor actor(const char *user, const char *group, const char *resource,
                                const char *subresource)
{
    const struct tx_output output = {.key = {"", resource, "shop", "web"}};
    return history_actor_of(&(struct tx){.user = user,
                                         .groups = &group,
                                         .group_count = 1,
                                         .subresource = subresource,
                                         .outputs = &output,
                                         .output_count = 1});
}

static void test_actors(void **state)
{
    (void)state;
    const char *account = "system:serviceaccount:kube-system:x";
    assert_int_equal(actor("system:admin", "system:masters", "pods", "eviction"), HISTORY_PERSON);
    assert_int_equal(actor(account, "", "pods", ""), HISTORY_PERSON);
    assert_int_equal(actor(account, "system:katena:controllers", "pods", ""), HISTORY_CONTROLLER);
    assert_int_equal(actor(account, "", "pods", "status"), HISTORY_CONTROLLER);
    assert_int_equal(actor("alice", "", "events", ""), HISTORY_CONTROLLER);
    assert_int_equal(actor("system:node:barn", "", "pods", ""), HISTORY_CONTROLLER);
    assert_int_equal(actor("system:katena:manifests", "", "pods", ""), HISTORY_DEPLOYER);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_fields),
    cmocka_unit_test(test_noise),
    cmocka_unit_test(test_values),
    cmocka_unit_test(test_actors),
};

UNIT_MAIN(tests)
