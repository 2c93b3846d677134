/* What a Status tells of a failure: whose it is, every cause, and the whole message. */
#include "api_fixture.h"

static char *details_of(struct api_fixture *f, int status, enum api_verb verb, const char *resource,
                        const char *namespace, const char *name, const char *body)
{
    json_t *answer = api_ok(f, status, verb, resource, namespace, name, body);
    json_t *details = json_object_get(answer, "details");
    json_object_del(details, "causes");
    char *text = details ? json_dumps(details, JSON_COMPACT | JSON_SORT_KEYS) : strdup("none");
    json_decref(answer);
    return text;
}

static void test_details_name_what_a_failure_is_about(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    api_do(
        &f, 201, API_CREATE, "deployments", "default", "",
        "{\"metadata\":{\"name\":\"d\"},\"spec\":{\"selector\":{\"matchLabels\":{\"a\":\"b\"}},\"template\":{"
        "\"metadata\":{\"labels\":{\"a\":\"b\"}},\"spec\":{\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}"
        "}}}");
    static const struct {
        int status;
        enum api_verb verb;
        const char *resource, *namespace, *name, *body, *type, *details;
    } cases[] = {
        {404, API_GET, "deployments", "default", "x", NULL, NULL,
         "{\"group\":\"apps\",\"kind\":\"deployments\",\"name\":\"x\"}"},
        {404, API_CREATE, "configmaps", "nowhere", "", "{\"metadata\":{\"name\":\"a\"}}", NULL,
         "{\"kind\":\"namespaces\",\"name\":\"nowhere\"}"},
        {400, API_CREATE, "configmaps", "default", "", "{", NULL, "none"},
        {422, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"A\"}}", NULL,
         "{\"kind\":\"ConfigMap\",\"name\":\"A\"}"},
        {422, API_PATCH, "configmaps", "default", "a", "[{\"op\":\"remove\",\"path\":\"/x\"}]",
         "application/json-patch+json", "none"},
        {422, API_PATCH, "configmaps", "default", "a", "{\"data\":1}", "application/merge-patch+json", "{}"},
        {422, API_PATCH, "configmaps", "default", "a", "{}", "application/apply-patch+yaml",
         "{\"group\":\"meta.k8s.io\",\"kind\":\"PatchOptions\"}"},
        {422, API_PATCH, "deployments/scale", "default", "d", "{\"spec\":{\"replicas\":-1}}",
         "application/merge-patch+json", "{\"group\":\"autoscaling\",\"kind\":\"Scale\",\"name\":\"d\"}"},
        {422, API_DELETE, "configmaps", "default", "a", "{\"propagationPolicy\":\"x\"}", NULL,
         "{\"group\":\"meta.k8s.io\",\"kind\":\"DeleteOptions\"}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        f.extra.content_type = cases[i].type;
        char *details = details_of(&f, cases[i].status, cases[i].verb, cases[i].resource, cases[i].namespace,
                                   cases[i].name, cases[i].body);
        assert_string_equal(details, cases[i].details);
        free(details);
    }
    api_fixture_close(&f);
}

/* Messages are printed on terminals: what a name has in it may not pass for more of them. */
static void test_names_in_messages_are_quoted(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_fails(&f, 404, "configmaps \"a\\x1b[2J\" not found", API_GET, "configmaps", "default", "a\x1b[2J",
              NULL);
    api_fails(&f, 404, "namespaces \"a\\nb\" not found", API_CREATE, "configmaps", "a\nb", "",
              "{\"metadata\":{\"name\":\"a\"}}");
    f.user.name = "jane\nUser: admin";
    f.user.group_count = 0;
    api_fails(
        &f, 403,
        "pods \"\\u202ea\" is forbidden: User \"jane\\nUser: admin\" cannot get resource \"pods\" in API "
        "group \"\" in the namespace \"a\\tb\"",
        API_GET, "pods", "a\tb", "\u202ea", NULL);
    api_fixture_close(&f);
}

/* kubectl prints the causes, other clients the message: neither may lose any. */
static void test_long_messages_are_whole(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *labels = json_object();
    for (int i = 0; i < 40; i++) {
        char value[64];
        snprintf(value, sizeof(value), "-wrong-%d-", i);
        char key[16];
        snprintf(key, sizeof(key), "k%d", i);
        json_object_set_new(labels, key, json_string(value));
    }
    json_t *object = json_pack("{s:{s:s, s:o}}", "metadata", "name", "a", "labels", labels);
    char *body = json_dumps(object, JSON_COMPACT);
    json_t *answer = api_ok(&f, 422, API_CREATE, "configmaps", "default", "", body);
    assert_int_equal(json_array_size(json_at(answer, "details", "causes")), 40);
    const char *message = json_str(answer, "message");
    assert_non_null(strstr(message, "\"-wrong-39-\""));
    assert_int_equal(message[strlen(message) - 1], ']');
    json_decref(answer);
    json_decref(object);
    free(body);
    api_fixture_close(&f);
}

/* What a patch makes must still be an object of the kind; the answer shows the patch, not the object. */
static void test_patches_that_break_the_type(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    f.extra.content_type = "application/strategic-merge-patch+json";
    api_fails(
        &f, 422,
        " \"\" is invalid: patch: Invalid value: \"map[data:map[k:5]]\": cannot convert int64 to string",
        API_PATCH, "configmaps", "default", "a", "{\"data\":{\"k\":5}}");
    f.extra.content_type = "application/strategic-merge-patch+json";
    api_do(&f, 200, API_PATCH, "configmaps", "default", "a", "{\"kind\":\"Pod\",\"apiVersion\":\"v9\"}");
    api_fixture_close(&f);
}

static void test_field_managers_are_checked(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    f.extra.field_manager = "a\tb";
    api_fails(&f, 422,
              "CreateOptions.meta.k8s.io \"\" is invalid: fieldManager: Invalid value: \"a\\tb\": invalid "
              "character "
              "U+0009 (at position 1)",
              API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    char name[130];
    memset(name, 'x', sizeof(name));
    name[129] = '\0';
    f.extra.field_manager = name;
    api_fails(
        &f, 422,
        "UpdateOptions.meta.k8s.io \"\" is invalid: fieldManager: Too long: may not be more than 128 bytes",
        API_UPDATE, "configmaps", "default", "a", "{\"metadata\":{\"name\":\"a\"}}");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_details_name_what_a_failure_is_about),
    cmocka_unit_test(test_names_in_messages_are_quoted),
    cmocka_unit_test(test_long_messages_are_whole),
    cmocka_unit_test(test_patches_that_break_the_type),
    cmocka_unit_test(test_field_managers_are_checked),
};

UNIT_MAIN(tests)
