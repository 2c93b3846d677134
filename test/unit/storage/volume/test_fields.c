/* The downward API: the fields and resources that a pod can read, and the expansion of variables. */
#include "json_text.h"

#include "volume/fields.h"

static void expect_expanded(const char *text, const char *wanted)
{
    struct buf out buf_auto = BUF_INIT;
    json_auto_t *env = jq("{'A':'x','B_1':''}");
    fields_expand(&out, text, env);
    assert_string_equal(buf_str(&out), wanted);
}

static void test_expand(void **state)
{
    (void)state;
    expect_expanded("$(A)/$(B_1)/$(C)", "x//$(C)");
    expect_expanded("$$(A) $A $(A", "$(A) $A $(A");
    expect_expanded("$", "$");
    expect_expanded("$$$(A)", "$x");
}

static void expect_field(const json_t *pod, const char *path, const char *wanted)
{
    struct buf out buf_auto = BUF_INIT;
    struct err err = {0};
    struct fields_context context = {.pod = pod, .pod_ip = "10.0.0.5", .host_ip = "192.0.2.1"};
    int rc = fields_value(&out, &context, path, &err);
    if (!wanted)
        assert_int_not_equal(rc, 0);
    else
        assert_string_equal(buf_str(&out), wanted);
}

static void test_fields(void **state)
{
    (void)state;
    json_auto_t *pod = jq("{'metadata':{'name':'p','labels':{'a/b':'1','c':'2'}},'spec':{'nodeName':'n'}}");
    expect_field(pod, "metadata.name", "p");
    expect_field(pod, "metadata.labels['a/b']", "1");
    expect_field(pod, "metadata.labels['none']", "");
    expect_field(pod, "metadata.labels", "a/b=\"1\"\nc=\"2\"");
    expect_field(pod, "spec.nodeName", "n");
    expect_field(pod, "spec.host", "n");
    expect_field(pod, "status.podIP", "10.0.0.5");
    expect_field(pod, "status.hostIP", "192.0.2.1");
    expect_field(pod, "spec.hostname", NULL);
    expect_field(pod, "metadata.labels['", NULL);
}

static void test_resource_fields(void **state)
{
    (void)state;
    struct buf out buf_auto = BUF_INIT;
    struct err err;
    json_auto_t *container = jq("{'resources':{'limits':{'cpu':'1500m','memory':'64Mi'}}}");
    json_auto_t *cpu = jq("{'resource':'limits.cpu'}");
    json_auto_t *milli = jq("{'resource':'limits.cpu','divisor':'1m'}");
    json_auto_t *memory = jq("{'resource':'limits.memory','divisor':'1Mi'}");
    json_auto_t *storage = jq("{'resource':'limits.ephemeral-storage','divisor':'1Gi'}");
    struct fields_context context = {
        .pod = container, .node_memory_bytes = 1LL << 30, .node_storage_bytes = 9LL << 30};
    assert_int_equal(fields_resource(&out, &context, container, cpu, &err), 0);
    buf_putc(&out, ' ');
    assert_int_equal(fields_resource(&out, &context, container, milli, &err), 0);
    buf_putc(&out, ' ');
    assert_int_equal(fields_resource(&out, &context, container, memory, &err), 0);
    buf_putc(&out, ' ');
    assert_int_equal(fields_resource(&out, &context, container, storage, &err), 0);
    assert_string_equal(out.data, "2 1500 64 9"); /* rounded up */
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_expand),
    cmocka_unit_test(test_fields),
    cmocka_unit_test(test_resource_fields),
};

UNIT_MAIN(tests)
