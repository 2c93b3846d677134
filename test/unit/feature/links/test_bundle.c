/* What an export contains, and what a subscriber accepts. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "links/bundle.h"
#include "links/statement.h"

#define TOKEN "{apiVersion: v1, kind: Secret, type: bootstrap.kubernetes.io/token, metadata: {name: a}}"

static json_t *yaml(const char *text)
{
    return text ? yaml_parse(text, strlen(text), NULL) : NULL;
}

static int add(struct bundle *bundle, const char *rule_text, const char *object_text)
{
    struct err err;
    json_auto_t *rule = yaml(rule_text), *object = yaml(object_text);
    assert_true(rule && object);
    return bundle_add(bundle, rule, object, &err);
}

static void check(const char *rule, const char *object, int code, const char *wanted_text)
{
    json_auto_t *objects = json_object(), *wanted = yaml(wanted_text);
    assert_int_equal(add(&(struct bundle){.objects = objects}, rule, object), code);
    assert_int_equal(json_object_size(objects), wanted_text != NULL);
    assert_true(!wanted_text || json_equal(json_object_iter_value(json_object_iter(objects)), wanted));
}

static void test_what_belongs_to_the_cluster_stays(void **state)
{
    (void)state;
    check("{resource: services}",
          "{apiVersion: v1, kind: Service, status: {}, metadata: {name: a, namespace: b, uid: c, finalizers: "
          "[d], annotations: {e: f, katena.io/subscription: g}, "
          "managedFields: [{fieldsV1: {'f:spec': {'f:ports': {'k:{\"port\":1,\"protocol\":\"TCP\"}': "
          "{'f:nodePort': {}}}}}}]}, "
          "spec: {clusterIP: 10.43.0.9, ports: [{port: 1, protocol: TCP, nodePort: 30001}, {port: 2, "
          "nodePort: 30002}]}}",
          0,
          "{apiVersion: v1, kind: Service, metadata: {name: a, annotations: {e: f}}, spec: {ports: [{port: "
          "1, protocol: TCP, nodePort: 30001}, {port: 2}]}}");
    check("{resource: persistentvolumeclaims}",
          "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a}, spec: {volumeName: b}}", 0,
          "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: a}, spec: {}}");
    check("{resource: oracles, group: katena.io}",
          "{apiVersion: a, kind: B, metadata: {name: c, annotations: {katena.io/asleep: d}}, spec: {author: "
          "e}}",
          0, "{apiVersion: a, kind: B, metadata: {name: c}, spec: {}}");
    check("{resource: pods}",
          "{apiVersion: v1, kind: Pod, metadata: {name: a, ownerReferences: [{controller: true}]}}", 0, NULL);
}

static void test_credentials_are_not_exported(void **state)
{
    (void)state;
    check("{resource: secrets}", TOKEN, 0, NULL);
    check("{resource: secrets}",
          "{apiVersion: v1, kind: Secret, type: helm.sh/release.v1, metadata: {name: a}}", 0, NULL);
    check("{resource: secrets}",
          "{apiVersion: v1, kind: Secret, metadata: {name: a, ownerReferences: [{controller: true}]}}", 0,
          NULL);
    check("{resource: secrets, names: [a]}", TOKEN, ERR_INVALID, NULL);
    check("{resource: configmaps, manifests: true}", "{data: {a: \"---\\n" TOKEN "\"}}", ERR_INVALID, NULL);
}

static void test_limits(void **state)
{
    (void)state;
    json_auto_t *objects = json_object();
    struct bundle bundle = {.objects = objects};
    for (int i = 0; i <= BUNDLE_OBJECTS_MAX; i++) {
        mem_auto char *object = mem_printf("{apiVersion: v1, kind: A, metadata: {name: a%d}}", i);
        assert_int_equal(add(&bundle, "{}", object), i < BUNDLE_OBJECTS_MAX ? 0 : ERR_INVALID);
    }
    assert_int_equal(add(&bundle, "{}", "{apiVersion: v1, kind: A, metadata: {name: a0}}"), 0);
    assert_int_equal(add(&bundle, "{}", "{apiVersion: v1, kind: A, metadata: {name: a0}, b: c}"),
                     ERR_INVALID);
    json_object_clear(objects);
    bundle.bytes = BUNDLE_BYTES_MAX - 1;
    assert_int_equal(add(&bundle, "{}", "{apiVersion: v1, kind: A, metadata: {name: a0}}"), ERR_INVALID);
}

static int open_at(int height, const char *sent, const char *proven)
{
    struct err err = {0};
    json_auto_t *content = json_string(sent), *named = json_string(proven);
    json_auto_t *statement = json_pack("{ss si s{si}}", "digest", statement_digest(named).text, "height",
                                       height, "accepted", "height", 10);
    json_auto_t *objects = bundle_open(content, statement, &err);
    return objects ? (int)json_array_size(objects) : err.code;
}

static void test_only_proven_and_newer_content_opens(void **state)
{
    (void)state;
    const char *one = "{\"a\":{\"apiVersion\":\"v1\",\"kind\":\"A\",\"metadata\":{\"name\":\"a\"}}}";
    json_auto_t *bundle = yaml("{a: " TOKEN "}");
    mem_auto char *token = json_dumps(bundle, 0);
    assert_int_equal(open_at(10, one, one), 1);
    assert_int_equal(open_at(11, "{}", "{}"), 0);
    assert_int_equal(open_at(11, "{}", one), ERR_CORRUPT);
    assert_int_equal(open_at(9, one, one), ERR_STALE);
    assert_int_equal(open_at(11, "[]", "[]"), ERR_INVALID);
    assert_int_equal(open_at(11, token, token), ERR_INVALID);
}

static void check_empty(const char *rule_text, const char *data, const char *wanted)
{
    json_auto_t *objects = json_object(), *rule = yaml(rule_text);
    mem_auto char *object =
        mem_printf("{apiVersion: v1, kind: ConfigMap, metadata: {name: till}, data: {%s}}", data);
    struct bundle bundle = {.objects = objects};
    assert_int_equal(add(&bundle, rule_text, object), 0);
    bundle_end_rule(&bundle, rule, bundle.added);
    assert_string_equal(bundle.empty, wanted);
}

static void test_sources_without_objects_are_named(void **state)
{
#define ONE "a.yaml: '{apiVersion: v1, kind: Service, metadata: {name: a}}'"
    (void)state;
    check_empty("{resource: configmaps, manifests: true}", ONE, "");
    check_empty("{resource: configmaps, manifests: true}", ONE ", b.yaml: ''", "b.yaml in till");
    check_empty("{resource: configmaps, manifests: true}", ONE ", b.yaml: '# failed'", "b.yaml in till");
    check_empty("{resource: configmaps, manifests: true}", "", "ConfigMap till");
    check_empty("{resource: configmaps, manifests: true, allowEmpty: true}", "b.yaml: ''", "");
    check_empty("{resource: configmaps}", "", "");
    check_empty("{resource: configmaps, selector: {matchLabels: {to: shosp}}}", "",
                "the rule for configmaps");
    check_empty("{resource: configmaps, selector: {matchLabels: {to: shosp}}, allowEmpty: true}", "", "");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_sources_without_objects_are_named),
    cmocka_unit_test(test_what_belongs_to_the_cluster_stays),
    cmocka_unit_test(test_credentials_are_not_exported),
    cmocka_unit_test(test_limits),
    cmocka_unit_test(test_only_proven_and_newer_content_opens),
};

UNIT_MAIN(tests)
