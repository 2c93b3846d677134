/* MutatingAdmissionPolicies through the API. Objects are written in YAML's flow style. */
#include "api_fixture.h"

#include "codec/yaml.h"

#define POLICIES "mutatingadmissionpolicies"
#define BINDINGS "mutatingadmissionpolicybindings"
#define APPLY(cel) "{patchType: ApplyConfiguration, applyConfiguration: {expression: \"" cel "\"}}"
#define PATCH(cel) "{patchType: JSONPatch, jsonPatch: {expression: \"" cel "\"}}"
#define LABEL(key, value) APPLY("Object{metadata: Object.metadata{labels: {'" key "': " value "}}}")
#define ONCE "reinvocationPolicy: Never"

static struct api_fixture f;

static json_t *create(int status, const char *resource, const char *yaml)
{
    json_auto_t *object = yaml_parse(yaml, strlen(yaml), NULL);
    assert_non_null(object);
    mem_auto char *body = json_dumps(object, 0);
    return api_ok(&f, status, API_CREATE, resource, api_kind(resource)->namespaced ? "default" : "", "",
                  body);
}

static void remove_policy(const char *name)
{
    api_response_free(api_ask(&f, API_DELETE, POLICIES, "", name, NULL));
    api_response_free(api_ask(&f, API_DELETE, BINDINGS, "", name, NULL));
}

/* A policy for pods and its binding, in the place of those with that name. */
static void enforce(const char *name, const char *mutations, const char *more, const char *binding)
{
    mem_auto char *policy_yaml =
        mem_printf("{metadata: {name: %s}, spec: {matchConstraints: {resourceRules: [{operations: ['*'], "
                   "apiGroups: [''], apiVersions: [v1], resources: [pods]}]}, mutations: [%s], %s}}",
                   name, mutations, more);
    mem_auto char *binding_yaml =
        mem_printf("{metadata: {name: %s}, spec: {policyName: %s, %s}}", name, name, binding);
    remove_policy(name);
    json_decref(create(201, POLICIES, policy_yaml));
    json_decref(create(201, BINDINGS, binding_yaml));
}

static json_t *try_pod(int status)
{
    f.extra.dry_run = true;
    return create(
        status, "pods",
        "{metadata: {name: x, labels: {own: a}}, spec: {containers: [{name: c, image: i, args: [a]}]}}");
}

static void expect_label(const char *key, const char *value)
{
    json_auto_t *pod = try_pod(201);
    assert_string_equal(json_str_or_empty(pod, "metadata", "labels", key), value);
}

static void expect_refusal(const char *mutation, const char *said)
{
    enforce("p", mutation, ONCE, "");
    json_auto_t *answer = try_pod(422);
    const char *message = json_str_or_empty(answer, "message");
    if (!strstr(message, "policy 'p' with binding 'p' denied request: ") || !strstr(message, said))
        fail_msg("expected \"%s\" in \"%s\"", said, message);
}

static void test_an_added_container_is_merged_and_completed(void **state)
{
    (void)state;
    enforce("p",
            APPLY("Object{spec: Object.spec{containers: [Object.spec.containers{name: 'side', image: "
                  "object.spec.containers[0].image + ':2', ?workingDir: object.metadata.?nothing}]}}"),
            ONCE, "");
    json_auto_t *pod = try_pod(201);
    const json_t *containers = json_at(pod, "spec", "containers"), *added = json_array_get(containers, 1);
    assert_int_equal(json_array_size(containers), 2);
    assert_int_equal(json_array_size(json_at(json_array_get(containers, 0), "args")), 1);
    assert_string_equal(json_str_or_empty(added, "image"), "i:2");
    assert_string_equal(json_str_or_empty(added, "imagePullPolicy"), "IfNotPresent");
    assert_int_equal(json_array_size(json_at(added, "volumeMounts")), 1); /* the token */
    assert_null(json_at(added, "workingDir"));
}

static void test_json_patches(void **state)
{
    (void)state;
    enforce("p",
            PATCH("[JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey('a.io/b'), value: "
                  "variables.v}]") "," PATCH("[JSONPatch{op: 'remove', path: '/metadata/labels/own'}, "
                                             "JSONPatch{op: 'test', path: '/metadata/name', value: 'y'}]"),
            ONCE ", variables: [{name: v, expression: request.userInfo.username}]", "");
    expect_label("a.io/b", "admin");
    expect_label("own", "a");
}

static void test_each_mutation_sees_those_before(void **state)
{
    (void)state;
    enforce("p", LABEL("own", "object.metadata.labels.own + 'b'") "," LABEL("own", "variables.own + 'c'"),
            ONCE ", variables: [{name: own, expression: object.metadata.labels.own}]", "");
    expect_label("own", "abc");
}

static void test_reinvocation(void **state)
{
    (void)state;
    const char *copy = LABEL("copy", "object.metadata.labels.own");
    enforce("q", LABEL("own", "object.metadata.labels.own + 'b'"), ONCE, "");
    enforce("p", copy, ONCE, "");
    expect_label("copy", "a");
    enforce("p", copy, "reinvocationPolicy: IfNeeded", "");
    expect_label("copy", "ab");
    remove_policy("q");
}

static void test_conditions_and_parameters(void **state)
{
    (void)state;
    json_decref(create(201, "configmaps", "{metadata: {name: one, labels: {for: p}}, data: {v: '1'}}"));
    json_decref(create(201, "configmaps", "{metadata: {name: two, labels: {for: p}}, data: {v: '2'}}"));
    json_decref(create(201, "configmaps", "{metadata: {name: zero, labels: {for: p}}, data: {v: '0'}}"));
    const char *append = LABEL("own", "object.metadata.labels.own + params.data.v");
    const char *more = ONCE ", paramKind: {apiVersion: v1, kind: ConfigMap}, "
                            "matchConditions: [{name: c, expression: params.data.v != '0'}]";
    enforce("p", append, more,
            "paramRef: {selector: {matchLabels: {for: p}}, parameterNotFoundAction: Deny}");
    expect_label("own", "a12");
    enforce("p", append, more, "paramRef: {name: none, parameterNotFoundAction: Deny}");
    json_auto_t *answer = try_pod(422);
    assert_non_null(strstr(json_str_or_empty(answer, "message"), "no params found"));
}

static void test_failures(void **state)
{
    (void)state;
    expect_refusal(LABEL("k", "object.nothing"), "no such key: nothing");
    expect_refusal(APPLY("Object{spec: Object.spec{nothing: 1}}"), ".spec.nothing: field not declared");
    expect_refusal(
        APPLY("Object{spec: Object.spec{containers: [Object.spec.containers{name: 'c', args: ['b']}]}}"),
        "may not mutate atomic arrays, maps or structs: .spec.containers[0].args");
    expect_refusal(APPLY("Object{kind: 'Secret'}"), "it changes kind or apiVersion");
    expect_refusal(APPLY("Object{spec: Object.spec{priority: 1.0 / 0.0}}"), "a number is not finite");
    expect_refusal(PATCH("[JSONPatch{op: 'add', path: '/spec/nothing', value: 1}]"), "field not declared");
    expect_refusal(PATCH("[JSONPatch{op: 'remove', path: '/spec/nothing'}]"), "JSON Patch");
    expect_refusal(PATCH("[JSONPatch{op: 'add', path: '/a', value: [lists.range(999)].map(a, [a.map(i, "
                         "a)].map(b, a.map(i, b)))}]"),
                   "larger than a request may be");
    enforce("p", LABEL("k", "object.nothing") "," LABEL("own", "'b'"), ONCE ", failurePolicy: Ignore", "");
    expect_label("own", "b");
}

static void test_deletions_are_not_mutated(void **state)
{
    (void)state;
    remove_policy("p");
    json_decref(create(201, "pods", "{metadata: {name: old}, spec: {containers: [{name: c, image: i}]}}"));
    enforce("p", LABEL("k", "object.nothing"), ONCE, "");
    json_decref(api_ok(&f, 200, API_DELETE, "pods", "default", "old", NULL));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_added_container_is_merged_and_completed),
    cmocka_unit_test(test_json_patches),
    cmocka_unit_test(test_each_mutation_sees_those_before),
    cmocka_unit_test(test_reinvocation),
    cmocka_unit_test(test_conditions_and_parameters),
    cmocka_unit_test(test_failures),
    cmocka_unit_test(test_deletions_are_not_mutated),
};

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    api_fixture_open(&f);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    api_fixture_close(&f);
    return failed;
}
