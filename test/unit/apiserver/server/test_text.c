/* Texts that C would cut short, and stored objects that nobody can read. */
#include "api_fixture.h"

#include "request/verbs.h"
#include "client/client.h"
#include "object/encoding/decode.h"

/* "a" NUL "b" in every encoding that brings it. */
static void check_text(const json_t *object, const char *member)
{
    const json_t *value = json_at(object, "data", member);
    assert_int_equal(json_string_length(value), 3);
    assert_memory_equal(json_string_value(value), "a\0b", 4);
}

static void test_nul_in_data(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *made = api_ok(&f, 201, API_CREATE, "configmaps", "default", "",
                          "{\"metadata\":{\"name\":\"nul\",\"annotations\":{\"n\":\"a\\u0000b\"}},\"data\":{"
                          "\"f\":\"a\\u0000b\"}}");
    check_text(made, "f");
    json_t *got = api_ok(&f, 200, API_GET, "configmaps", "default", "nul", NULL);
    assert_true(json_equal(made, got));
    json_t *list = api_ok(&f, 200, API_LIST, "configmaps", "default", "", NULL);
    check_text(json_array_get(json_at(list, "items"), 0), "f");
    f.extra.content_type = "application/merge-patch+json";
    json_t *patched =
        api_ok(&f, 200, API_PATCH, "configmaps", "default", "nul", "{\"data\":{\"g\":\"a\\u0000b\"}}");
    check_text(patched, "f");
    check_text(patched, "g");
    f.extra.content_type = "application/yaml";
    json_t *yaml = api_ok(&f, 201, API_CREATE, "configmaps", "default", "",
                          "metadata: {name: yaml}\ndata: {f: \"a\\0b\"}\n");
    check_text(yaml, "f");
    json_decref(made);
    json_decref(got);
    json_decref(list);
    json_decref(patched);
    json_decref(yaml);
    api_do(&f, 200, API_DELETE, "configmaps", "default", "nul", NULL);
    api_fixture_close(&f);
}

/* Where only the beginning would count, the text is refused. */
static void test_nul_in_names(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_fails(&f, 422,
              "ConfigMap \"a\" is invalid: metadata.labels.l: Invalid value: \"x\\x00y\": must not have the "
              "character "
              "U+0000",
              API_CREATE, "configmaps", "default", "",
              "{\"metadata\":{\"name\":\"a\",\"labels\":{\"l\":\"x\\u0000y\"}}}");
    api_fails(
        &f, 422,
        "ClusterRole.rbac.authorization.k8s.io \"r\" is invalid: metadata.annotations.a: Invalid value: "
        "\"x\\x00y\": must not have the character U+0000",
        API_CREATE, "clusterroles", "", "",
        "{\"metadata\":{\"name\":\"r\",\"annotations\":{\"a\":\"x\\u0000y\"}},\"rules\":[]}");
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    api_fails(&f, 400, "preconditions.uid: Invalid value: \"x\\x00y\": must not have the character U+0000",
              API_DELETE, "configmaps", "default", "a", "{\"preconditions\":{\"uid\":\"x\\u0000y\"}}");
    f.extra.content_type = "application/json-patch+json";
    api_do(&f, 422, API_PATCH, "configmaps", "default", "a",
           "[{\"op\":\"remove\",\"path\":\"/metadata\\u0000/x\"}]");
    api_fixture_close(&f);
}

/* Writes content for a ConfigMap past the API, as another program with this cluster's keys could. */
static void put_raw(struct api_fixture *f, const char *name, const char *content)
{
    struct resource_key key = {"", "configmaps", "spoiled", name};
    struct resource_key parent = {"", "namespaces", "", "spoiled"};
    const struct state_store_ops *ops = ledger_store_ops(f->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(f->ledger));
    struct state_object namespace;
    assert_int_equal(ops->get(snapshot, &parent, &namespace, NULL), 0);
    struct tx *tx = tx_new();
    tx_set_user(tx, f->user.name, f->user.groups, f->user.group_count);
    tx_set_verb(tx, "create", "");
    struct tx_input input = {.kind = TX_INPUT_INDIRECT, .key = parent};
    memcpy(input.tx_id, namespace.tx_id, TX_ID_SIZE);
    tx_add_input(tx, &input);
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = key,
                                          .uid = "00000000-0000-4000-8000-000000000001",
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)content,
                                          .content_len = strlen(content)});
    ops->snapshot_end(snapshot);
    struct err err = {0};
    if (ledger_encode(f->ledger, tx, &err) < 0 || ledger_submit_wait(f->ledger, tx, NULL, &err))
        fail_msg("%s", err.message);
}

/* What is no object's text is listed with the reason, and goes, with its namespace. */
static void test_unreadable(void **state)
{
    (void)state;
    static const char *const contents[] = {" ",
                                           "rubbish",
                                           "{}",
                                           "{\"metadata\":{\"name\":\"other\"}}",
                                           "{\"metadata\":{\"name\":\"0\"},\"data\":{\"a\":\"\x01\"}}",
                                           "[1]"};
    const size_t count = sizeof(contents) / sizeof(*contents);
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"spoiled\"}}");
    for (size_t i = 0; i < count; i++)
        put_raw(&f, (const char[]){(char)('0' + i), 0}, contents[i]);
    api_do(&f, 201, API_CREATE, "configmaps", "spoiled", "", "{\"metadata\":{\"name\":\"good\"}}");
    json_t *list = api_ok(&f, 200, API_LIST, "configmaps", "spoiled", "", NULL);
    assert_int_equal(json_array_size(json_at(list, "items")), count + 1);
    json_t *first = json_array_get(json_at(list, "items"), 0);
    assert_string_equal(json_str(first, "metadata", "name"), "0");
    assert_true(object_is_stand_in(first));
    assert_false(object_is_stand_in(json_array_get(json_at(list, "items"), count)));
    json_decref(list);
    api_fails(&f, 500, "stored object 1 cannot be read: invalid character 'r' looking for beginning of value",
              API_GET, "configmaps", "spoiled", "1", NULL);
    api_do(&f, 200, API_DELETE, "configmaps", "spoiled", "1", NULL);
    api_do(&f, 200, API_DELETE_COLLECTION, "configmaps", "spoiled", "", NULL);
    list = api_ok(&f, 200, API_LIST, "configmaps", "spoiled", "", NULL);
    assert_int_equal(json_array_size(json_at(list, "items")), 0);
    json_decref(list);
    api_fixture_close(&f);
}

/* A watch tells of it, and goes on; the node's own components never see it. */
static void test_unreadable_in_watches(void **state)
{
    (void)state;
    static const struct client_resource configmaps = {"", "v1", "configmaps"};
    static const char *const expected[] = {"ADDED spoilt", "ADDED good", "DELETED spoilt"};
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"spoiled\"}}");
    struct api_response *watching = api_ask(&f, API_WATCH, "configmaps", "spoiled", "", NULL);
    put_raw(&f, "spoilt", "rubbish");
    api_do(&f, 201, API_CREATE, "configmaps", "spoiled", "", "{\"metadata\":{\"name\":\"good\"}}");
    struct client *client = api_local_client(f.server, "system:test", api_masters, 1);
    json_t *items = NULL;
    assert_int_equal(client_list(client, &configmaps, "spoiled", NULL, NULL, &items, NULL), 0);
    assert_int_equal(json_array_size(items), 1);
    json_decref(items);
    api_local_client_free(client);
    api_do(&f, 200, API_DELETE, "configmaps", "spoiled", "spoilt", NULL);
    for (size_t i = 0; i < sizeof(expected) / sizeof(*expected); i++) {
        struct api_watch_event event;
        assert_true(api_watch_next(watching->watch, &event));
        json_auto_t *object = json_parse_stored(event.json, event.json_len, NULL);
        buf_auto struct buf told = BUF_INIT;
        buf_printf(&told, "%s %s", event.type, json_str_or_empty(object, "metadata", "name"));
        assert_string_equal(buf_str(&told), expected[i]);
    }
    api_response_free(watching);
    api_fixture_close(&f);
}

/* ---- duplicate keys ---- */

static void check_warnings(const struct api_fixture *f, const char *expected)
{
    buf_auto struct buf text = BUF_INIT;
    size_t i;
    json_t *warning;
    json_array_foreach(f->warnings, i, warning) buf_printf(&text, "%s|", json_string_value(warning));
    assert_string_equal(buf_str(&text), expected);
}

/* The last one counts; who wants to know is told, who is strict is refused. */
static void test_duplicate_keys_in_yaml(void **state)
{
    (void)state;
    static const char body[] = "metadata: {name: twice}\ndata:\n  a: \"1\"\n  a: \"2\"\n";
    struct api_fixture f;
    api_fixture_open(&f);
    f.extra.content_type = "application/yaml";
    f.extra.field_validation = API_FIELDS_STRICT;
    api_fails(&f, 400,
              "ConfigMap in version \"v1\" cannot be handled as a ConfigMap: strict decoding error: yaml: "
              "unmarshal "
              "errors:\n  line 4: key \"a\" already set in map",
              API_CREATE, "configmaps", "default", "", body);
    f.extra.content_type = "application/yaml";
    json_t *made = api_ok(&f, 201, API_CREATE, "configmaps", "default", "", body);
    assert_string_equal(json_str(made, "data", "a"), "2");
    check_warnings(&f, "line 4: key \"a\" already set in map|");
    json_decref(made);
    static const char applied[] = "apiVersion: v1\nkind: ConfigMap\ndata: {a: \"3\", a: \"4\"}\n";
    f.extra.content_type = PATCH_APPLY;
    f.extra.field_manager = "m";
    f.extra.force = true;
    f.extra.field_validation = API_FIELDS_STRICT;
    api_fails(
        &f, 400,
        "error strict decoding YAML: error converting YAML to JSON: yaml: unmarshal errors:\n  line 3: key "
        "\"a\" already set in map",
        API_PATCH, "configmaps", "default", "twice", applied);
    f.extra.content_type = PATCH_APPLY;
    f.extra.field_manager = "m";
    f.extra.force = true;
    json_t *patched = api_ok(&f, 200, API_PATCH, "configmaps", "default", "twice", applied);
    assert_string_equal(json_str(patched, "data", "a"), "4");
    check_warnings(&f, "line 3: key \"a\" already set in map|");
    json_decref(patched);
    api_fixture_close(&f);
}

static void expect_patched(struct api_fixture *f, const char *type, const char *patch, const char *warnings,
                           const char *refusal)
{
    f->extra.content_type = type;
    json_t *patched = api_ok(f, 200, API_PATCH, "configmaps", "default", "c", patch);
    assert_string_equal(json_str(patched, "data", "a"), "2");
    json_decref(patched);
    check_warnings(f, warnings);
    f->extra.content_type = type;
    f->extra.field_validation = API_FIELDS_STRICT;
    json_t *refused = api_ok(f, 422, API_PATCH, "configmaps", "default", "c", patch);
    const char *message = json_str(refused, "message");
    assert_string_equal(strstr(message, "strict decoding error"), refusal);
    json_decref(refused);
}

static void test_duplicate_keys_in_patches(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"c\"}}");
    static const char *const merges[] = {"application/merge-patch+json", PATCH_STRATEGIC};
    for (size_t i = 0; i < 2; i++)
        expect_patched(&f, merges[i], "{\"data\":{\"a\":\"1\",\"a\":\"2\"},\"x\":1}",
                       "duplicate field \"data.a\"|unknown field \"x\"|",
                       "strict decoding error: duplicate field \"data.a\", unknown field \"x\"");
    expect_patched(
        &f, "application/json-patch+json",
        "[{\"op\":\"add\",\"path\":\"/data\",\"value\":{\"a\":\"1\",\"a\":\"2\"},\"why\":1}]",
        "json patch duplicate field \"[0].value.a\"|json patch unknown field \"[0].why\"|",
        "strict decoding error: json patch duplicate field \"[0].value.a\", json patch unknown field "
        "\"[0].why\"");
    api_fixture_close(&f);
}

static void test_same_warning_once(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    buf_auto struct buf body = BUF_INIT;
    buf_puts(&body, "{\"metadata\":{\"name\":\"often\"},\"data\":{\"a\":\"0\"");
    for (int i = 1; i <= 500; i++)
        buf_printf(&body, ",\"a\":\"%d\"", i);
    buf_puts(&body, "}}");
    json_t *made = api_ok(&f, 201, API_CREATE, "configmaps", "default", "", buf_str(&body));
    assert_string_equal(json_str(made, "data", "a"), "500");
    check_warnings(&f, "duplicate field \"data.a\"|");
    json_decref(made);
    api_fixture_close(&f);
}

/* A strategic merge patch goes into the object without being text in between, and says so. */
static void test_wrong_types_in_patches(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"c\"}}");
    f.extra.content_type = PATCH_STRATEGIC;
    api_fails(&f, 422,
              " \"\" is invalid: patch: Invalid value: \"map[metadata:map[labels:invalid]]\": cannot restore "
              "map from "
              "string",
              API_PATCH, "configmaps", "default", "c", "{\"metadata\":{\"labels\":\"invalid\"}}");
    f.extra.content_type = PATCH_STRATEGIC;
    api_fails(&f, 422,
              " \"\" is invalid: patch: Invalid value: \"map[metadata:map[finalizers:5]]\": cannot restore "
              "slice from "
              "int64",
              API_PATCH, "configmaps", "default", "c", "{\"metadata\":{\"finalizers\":5}}");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_nul_in_data),
    cmocka_unit_test(test_nul_in_names),
    cmocka_unit_test(test_unreadable),
    cmocka_unit_test(test_unreadable_in_watches),
    cmocka_unit_test(test_duplicate_keys_in_yaml),
    cmocka_unit_test(test_duplicate_keys_in_patches),
    cmocka_unit_test(test_same_warning_once),
    cmocka_unit_test(test_wrong_types_in_patches),
};

UNIT_MAIN(tests)
