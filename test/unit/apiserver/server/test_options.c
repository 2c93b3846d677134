/* What clients ask for beside the object, and what the Status of a failure says that it is about. */
#include "api_fixture.h"

#define MAP "{\"metadata\":{\"name\":\"a\"}}"

/* The request with f->extra fails as invalid options of this kind, with these findings, in order. */
static void refused(struct api_fixture *f, enum api_verb verb, const char *body, const char *kind,
                    const char *findings)
{
    bool collection = verb == API_LIST || verb == API_WATCH || verb == API_CREATE;
    json_t *status = api_ok(f, 422, verb, "configmaps", "default", collection ? "" : "a", body);
    assert_string_equal(json_str_or_empty(status, "details", "group"), "meta.k8s.io");
    assert_string_equal(json_str_or_empty(status, "details", "kind"), kind);
    buf_auto struct buf found = BUF_INIT;
    size_t i;
    const json_t *cause;
    json_array_foreach(json_at(status, "details", "causes"), i, cause) buf_printf(
        &found, "%s: %s\n", json_str_or_empty(cause, "field"), json_str_or_empty(cause, "message"));
    assert_string_equal(buf_str(&found), findings);
    json_decref(status);
}

static void test_options_of_writes(void **state)
{
    (void)state;
    struct api_fixture f;
    char long_name[130];
    memset(long_name, 'x', sizeof(long_name) - 1);
    long_name[sizeof(long_name) - 1] = '\0';
    api_fixture_open(&f);
    f.extra = (struct api_request){.dry_run = true,
                                   .dry_run_unknown = "Some",
                                   .field_validation_unknown = "strict",
                                   .field_manager = long_name};
    refused(&f, API_CREATE, MAP, "CreateOptions",
            "fieldManager: Too long: may not be more than 128 bytes\n"
            "dryRun: Unsupported value: [\"Some\"]: supported values: \"All\"\n"
            "fieldValidation: Unsupported value: \"strict\": supported values: \"\", \"Ignore\", \"Strict\", "
            "\"Warn\"\n");
    f.extra.field_manager = "a\tb";
    refused(&f, API_UPDATE, MAP, "UpdateOptions",
            "fieldManager: Invalid value: \"a\\tb\": invalid character U+0009 (at position 1)\n");
    f.extra = (struct api_request){
        .content_type = "application/merge-patch+json", .force = true, .force_set = true};
    refused(&f, API_PATCH, "{}", "PatchOptions",
            "force: Forbidden: may not be specified for non-apply patch\n");
    f.extra.content_type = "application/apply-patch+yaml";
    refused(&f, API_PATCH, "{}", "PatchOptions",
            "fieldManager: Required value: is required for apply patch\n");
    api_do(&f, 404, API_GET, "configmaps", "default", "a", NULL);
    api_fixture_close(&f);
}

static void test_options_of_deletes(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", MAP);
    refused(
        &f, API_DELETE, "{\"dryRun\":[\"All\",\"Some\"],\"propagationPolicy\":\"Often\"}", "DeleteOptions",
        "propagationPolicy: Unsupported value: \"Often\": supported values: \"Foreground\", \"Background\", "
        "\"Orphan\", \"nil\"\n"
        "dryRun: Unsupported value: [\"Some\"]: supported values: \"All\"\n");
    f.extra = (struct api_request){.propagation_policy = "Orphan", .orphan_dependents_set = true};
    refused(&f, API_DELETE, NULL, "DeleteOptions",
            "propagationPolicy: Invalid value: \"Orphan\": orphanDependents and deletionPropagation cannot "
            "be both "
            "set\n");
    api_do(&f, 200, API_GET, "configmaps", "default", "a", NULL);
    api_fixture_close(&f);
}

static void test_options_of_reads(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    f.extra = (struct api_request){
        .resource_version_match = "Newer", .continue_token = "x", .send_initial_events_set = true};
    refused(&f, API_LIST, NULL, "ListOptions",
            "resourceVersionMatch: Forbidden: resourceVersionMatch is forbidden unless resourceVersion is "
            "provided\n"
            "resourceVersionMatch: Forbidden: resourceVersionMatch is forbidden when continue is provided\n"
            "resourceVersionMatch: Unsupported value: \"Newer\": supported values: \"Exact\", "
            "\"NotOlderThan\", \"\"\n"
            "sendInitialEvents: Forbidden: sendInitialEvents is forbidden for list\n");
    f.extra = (struct api_request){.resource_version_match = "Exact", .resource_version = "0"};
    refused(&f, API_LIST, NULL, "ListOptions",
            "resourceVersionMatch: Forbidden: resourceVersionMatch \"exact\" is forbidden for "
            "resourceVersion \"0\"\n");
    f.extra.send_initial_events_set = true;
    refused(&f, API_WATCH, NULL, "ListOptions",
            "resourceVersionMatch: Forbidden: sendInitialEvents requires setting resourceVersionMatch to "
            "NotOlderThan\n");
    f.extra.resource_version_match = "Exact";
    refused(&f, API_WATCH, NULL, "ListOptions",
            "resourceVersionMatch: Forbidden: resourceVersionMatch is forbidden for watch unless "
            "sendInitialEvents is "
            "provided\n"
            "resourceVersionMatch: Unsupported value: \"Exact\": supported values: \"NotOlderThan\"\n");
    static const enum api_verb reads[] = {API_GET, API_LIST, API_WATCH};
    for (size_t i = 0; i < sizeof(reads) / sizeof(*reads); i++) {
        f.extra.resource_version = "1x";
        api_fails(
            &f, 400,
            "invalid resource version: resourceVersion: Invalid value: \"1x\": strconv.ParseUint: parsing "
            "\"1x\": invalid syntax",
            reads[i], "configmaps", "default", reads[i] == API_GET ? "a" : "", NULL);
    }
    api_fixture_close(&f);
}

/* The details name an object only where the failure is about one: clients take them for it. */
static void test_what_a_failure_is_about(void **state)
{
    (void)state;
    static const struct {
        int code;
        enum api_verb verb;
        const char *resource, *namespace, *name, *body, *details;
    } cases[] = {
        {404, API_GET, "configmaps", "default", "a", NULL, "{\"kind\": \"configmaps\", \"name\": \"a\"}"},
        {404, API_CREATE, "configmaps", "no", "", MAP, "{\"kind\": \"namespaces\", \"name\": \"no\"}"},
        {400, API_CREATE, "configmaps", "default", "", "{", "null"},
        {400, API_UPDATE, "configmaps", "default", "b", MAP, "null"},
        {409, API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"default\"}}",
         "{\"kind\": \"namespaces\", \"name\": \"default\"}"},
    };
    struct api_fixture f;
    api_fixture_open(&f);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_t *status = api_ok(&f, cases[i].code, cases[i].verb, cases[i].resource, cases[i].namespace,
                                cases[i].name, cases[i].body);
        const json_t *details = json_object_get(status, "details");
        char *text = details ? json_dumps(details, JSON_SORT_KEYS) : strdup("null");
        assert_string_equal(text, cases[i].details);
        free(text);
        json_decref(status);
    }
    api_fixture_close(&f);
}

static void test_a_version_that_is_to_come(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    f.extra.resource_version = "9223372036854775807";
    struct api_response *response = api_ask(&f, API_LIST, "configmaps", "default", "", NULL);
    json_auto_t *status = json_loadb(buf_str(&response->body), response->body.len, 0, NULL);
    assert_int_equal(response->status, 504);
    assert_int_equal(response->retry_after_s, 1);
    assert_int_equal(json_int_or(0, status, "details", "retryAfterSeconds"), 1);
    assert_string_equal(json_str(json_array_get(json_at(status, "details", "causes"), 0), "reason"),
                        "ResourceVersionTooLarge");
    api_response_free(response);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_options_of_writes),         cmocka_unit_test(test_options_of_deletes),
    cmocka_unit_test(test_options_of_reads),          cmocka_unit_test(test_what_a_failure_is_about),
    cmocka_unit_test(test_a_version_that_is_to_come),
};

UNIT_MAIN(tests)
