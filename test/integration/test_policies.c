/* ValidatingAdmissionPolicies through the API. Objects are written in YAML's flow style. */
#include "api_fixture.h"

#include "codec/yaml.h"

#define POLICIES "validatingadmissionpolicies"
#define BINDINGS "validatingadmissionpolicybindings"
#define RULE(more) \
    "[{operations: ['*'], apiGroups: [''], apiVersions: [v1], resources: [serviceaccounts]" more "}]"
#define POLICY(spec) \
    "{metadata: {name: p}, spec: {matchConstraints: {resourceRules: " RULE("") "}, " spec "}}"
#define BINDING(spec) "{metadata: {name: b}, spec: {policyName: p, " spec "}}"
#define DENY "validationActions: [Deny]"
#define WITH_PARAMS                                                                                    \
    POLICY("paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: request.name != " \
           "params.data.taken}]")

static struct api_fixture f;

/* The answer must have the status, and `said` in its message. */
static void ask(int status, const char *said, enum api_verb verb, const char *resource, const char *yaml)
{
    json_auto_t *object = yaml_parse(yaml, strlen(yaml), NULL);
    assert_non_null(object);
    mem_auto char *body = verb == API_DELETE ? NULL : json_dumps(object, 0);
    json_auto_t *answer = api_ok(&f, status, verb, resource, api_kind(resource)->namespaced ? "default" : "",
                                 verb == API_CREATE ? "" : json_str(object, "metadata", "name"), body);
    if (!strstr(json_str_or_empty(answer, "message"), said))
        fail_msg("expected \"%s\" in \"%s\"", said, json_str_or_empty(answer, "message"));
}

static void create(const char *resource, const char *yaml)
{
    ask(201, "", API_CREATE, resource, yaml);
}

/* In the place of those before. */
static void enforce(const char *policy, const char *binding)
{
    api_response_free(api_ask(&f, API_DELETE, POLICIES, "", "p", NULL));
    api_response_free(api_ask(&f, API_DELETE, BINDINGS, "", "b", NULL));
    create(POLICIES, policy);
    if (binding)
        create(BINDINGS, binding);
}

static void try_account(const char *metadata, int status, const char *said)
{
    mem_auto char *yaml = mem_printf("{metadata: {name: %s}}", metadata);
    f.extra.dry_run = true;
    ask(status, said, API_CREATE, "serviceaccounts", yaml);
}

static void test_the_binding_says_what_a_failure_means(void **state)
{
    (void)state;
    const char *policy = POLICY("validations: [{expression: request.name != 'a'}, "
                                "{expression: request.name != 'b', message: not b, reason: Forbidden}]");
    enforce(policy, NULL);
    try_account("a", 201, "");
    enforce(policy, BINDING(DENY));
    try_account("a", 422,
                "serviceaccounts \"a\" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied "
                "request: failed expression: request.name != 'a'");
    try_account("b", 403, "denied request: not b");
    try_account("c", 201, "");
    enforce(policy, BINDING("validationActions: [Warn]"));
    try_account("b", 201, "");
    assert_string_equal(json_or_empty_(json_array_get(f.warnings, 0)),
                        "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': not b");
}

static void test_the_audit_event_is_told(void **state)
{
    (void)state;
    enforce(
        POLICY(
            "validations: [{expression: 'true'}, {expression: 'false', message: m}], auditAnnotations: "
            "[{key: who, valueExpression: request.userInfo.username}, {key: none, valueExpression: 'null'}]"),
        BINDING("validationActions: [Audit]"));
    json_auto_t *notes = f.extra.annotations = json_object();
    try_account("a", 201, "");
    assert_string_equal(json_str_or_empty(notes, "p/who"), "admin");
    assert_null(json_at(notes, "p/none"));
    assert_string_equal(json_str_or_empty(notes, "validation.policy.admission.k8s.io/validation_failure"),
                        "[{\"message\":\"m\",\"policy\":\"p\",\"binding\":\"b\",\"expressionIndex\":1,"
                        "\"validationActions\":[\"Audit\"]}]");
}

static void test_only_what_matches_is_judged(void **state)
{
    (void)state;
    enforce(
        POLICY("matchConditions: [{name: c, expression: request.name != 'c'}], validations: [{expression: "
               "'false'}]"),
        BINDING(DENY ", matchResources: {objectSelector: {matchLabels: {k: v}}, excludeResourceRules: " RULE(
            ", resourceNames: [b]") "}"));
    try_account("a, labels: {k: v}", 422, "");
    try_account("a", 201, "");
    try_account("b, labels: {k: v}", 201, "");
    try_account("c, labels: {k: v}", 201, "");
    create("configmaps", "{metadata: {name: a, labels: {k: v}}}");
}

static void test_updates_and_deletions_have_the_old_object(void **state)
{
    (void)state;
    enforce(POLICY("validations: [{expression: oldObject == null, messageExpression: \"'%s %s %s %s'.format("
                   "[request.operation, namespaceObject.metadata.name, oldObject.metadata.name, object == "
                   "null])\"}]"),
            BINDING(DENY));
    create("serviceaccounts", "{metadata: {name: kept}}");
    ask(422, "UPDATE default kept false", API_UPDATE, "serviceaccounts",
        "{metadata: {name: kept, labels: {k: v}}}");
    ask(422, "DELETE default kept true", API_DELETE, "serviceaccounts", "{metadata: {name: kept}}");
}

static void test_errors_go_by_the_failure_policy(void **state)
{
    (void)state;
#define LAZY                                                                                                 \
    "variables: [{name: k, expression: object.metadata.labels.k}], validations: [{expression: request.name " \
    "== 'a' || variables.k == 'v'}]"
    enforce(POLICY(LAZY), BINDING(DENY));
    try_account("a", 201, "");
    try_account("b, labels: {k: v}", 201, "");
    try_account("b", 422,
                "resulted in error: composited variable \"k\" fails to evaluate: no such key: labels");
    enforce(POLICY("failurePolicy: Ignore, " LAZY), BINDING(DENY));
    try_account("b", 201, "");
    try_account("b, labels: {k: w}", 422, "failed expression");
    enforce(POLICY("variables: [{name: k, expression: dyn(variables).k}], validations: [{expression: "
                   "variables.k == 1}]"),
            BINDING(DENY));
    try_account("a", 422, "its evaluation does not finish");
    enforce(POLICY("paramKind: {apiVersion: a.b/v1, kind: C}, validations: [{expression: 'true'}]"),
            BINDING(DENY));
    try_account("a", 422, "failed to find resource referenced by paramKind: 'a.b/v1, Kind=C'");
}

static void test_each_parameter_has_a_say(void **state)
{
    (void)state;
    enforce(WITH_PARAMS, BINDING(DENY ", paramRef: {name: one, parameterNotFoundAction: Deny}"));
    try_account("b", 422, "failed to configure binding: no params found");
    create("configmaps", "{metadata: {name: one, labels: {list: x}}, data: {taken: a}}");
    create("configmaps", "{metadata: {name: two, labels: {list: x}}, data: {taken: b}}");
    create("configmaps", "{metadata: {name: three}, data: {taken: c}}");
    try_account("a", 422, "failed expression");
    try_account("b", 201, "");
    enforce(WITH_PARAMS,
            BINDING(DENY ", paramRef: {selector: {matchLabels: {list: x}}, parameterNotFoundAction: Deny}"));
    try_account("b", 422, "failed expression");
    try_account("c", 201, "");
    enforce(WITH_PARAMS,
            BINDING(DENY ", paramRef: {selector: {}, namespace: other, parameterNotFoundAction: Allow}"));
    try_account("a", 201, "");
}

static void test_rights_are_those_of_who_asks(void **state)
{
    (void)state;
    const struct api_user admin = f.user, ann = {.name = "ann", .uid = ""};
    create("clusterroles",
           "{metadata: {name: r}, rules: [{verbs: [create], apiGroups: ['*'], resources: ['*']}, "
           "{verbs: [get], apiGroups: [''], resources: [configmaps], resourceNames: [hers]}]}");
    create(
        "clusterrolebindings",
        "{metadata: {name: r}, roleRef: {kind: ClusterRole, name: r}, subjects: [{kind: User, name: ann}]}");
    enforce(POLICY("paramKind: {apiVersion: v1, kind: ConfigMap}, validations: [{expression: "
                   "authorizer.group('').resource('configmaps').name(request.name).check('get').allowed()}]"),
            NULL);
    create("configmaps", "{metadata: {name: hers}}");
    f.user = ann;
    ask(422, "must have \"get\" permission on all objects", API_CREATE, POLICIES, WITH_PARAMS);
    ask(422, "does not have \"get\" permission", API_CREATE, BINDINGS,
        BINDING(DENY ", paramRef: {name: his, parameterNotFoundAction: Deny}"));
    create(BINDINGS, BINDING(DENY ", paramRef: {name: hers, parameterNotFoundAction: Deny}"));
    try_account("hers", 201, "");
    try_account("his", 422, "failed expression");
    f.user = admin;
    try_account("his", 201, "");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_binding_says_what_a_failure_means),
    cmocka_unit_test(test_the_audit_event_is_told),
    cmocka_unit_test(test_only_what_matches_is_judged),
    cmocka_unit_test(test_updates_and_deletions_have_the_old_object),
    cmocka_unit_test(test_errors_go_by_the_failure_policy),
    cmocka_unit_test(test_each_parameter_has_a_say),
    cmocka_unit_test(test_rights_are_those_of_who_asks),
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
