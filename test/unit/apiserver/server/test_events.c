/* Events by both of their groups: what one writes is read, selected, watched, changed and deleted by the
 * other. */
#include "unit.h"

#include "http_fixture.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#define CORE "/api/v1/namespaces/default/events"
#define EVENTS "/apis/events.k8s.io/v1/namespaces/default/events"
#define PROTOBUF "Accept: " PROTOBUF_MEDIA_TYPE "\r\n"
#define OF_POD "{\"kind\":\"Pod\",\"namespace\":\"default\",\"name\":\"p\"}"

static struct http_fixture f;

static int group_setup(void **state)
{
    (void)state;
    http_fixture_open(&f);
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    http_fixture_close(&f);
    return 0;
}

/* A request with a body of any type, on an open connection. */
static void send_as(struct http_client *c, const char *method, const char *path, const char *type,
                    const void *body, size_t len)
{
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %zu\r\n\r\n",
               method, path, type, len);
    buf_append(&text, body, len);
    assert_true(http_send(c, text.data, text.len));
    assert_true(http_receive(c));
}

static json_t *patch(const char *path, const char *type, const char *body)
{
    struct http_client c;
    http_connect(&c, &f, f.admin);
    send_as(&c, "PATCH", path, type, body, strlen(body));
    json_t *value = json_loadb(buf_str(&c.body), c.body.len, 0, NULL);
    if (c.status / 100 != 2)
        fail_msg("%s: %s", path, buf_str(&c.body));
    http_disconnect(&c);
    return value;
}

/* An event as recorders of today write it. */
static void create_new(const char *name)
{
    mem_auto char *body = mem_printf(
        "{\"kind\":\"Event\",\"apiVersion\":\"events.k8s.io/v1\",\"metadata\":{\"name\":\"%s\"},"
        "\"eventTime\":\"2026-01-02T03:04:05.000006Z\",\"reportingController\":\"example.com/c\","
        "\"reportingInstance\":\"c-0\",\"action\":\"Bind\",\"reason\":\"Bound\",\"type\":\"Normal\","
        "\"note\":\"It is bound.\",\"regarding\":" OF_POD "}",
        name);
    json_decref(http_json(&f, 201, "POST", EVENTS, NULL, body));
}

/* One as those of before do. */
static void create_old(const char *name)
{
    mem_auto char *body = mem_printf(
        "{\"metadata\":{\"name\":\"%s\"},\"reason\":\"Pulled\",\"message\":\"It is here.\",\"count\":3,"
        "\"type\":\"Normal\",\"firstTimestamp\":\"2026-01-02T03:04:05Z\","
        "\"source\":{\"component\":\"kubelet\"},\"involvedObject\":" OF_POD "}",
        name);
    json_decref(http_json(&f, 201, "POST", CORE, NULL, body));
}

static json_t *get(const char *collection, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", collection, name);
    return http_json(&f, 200, "GET", path, NULL, NULL);
}

static void delete_event(const char *collection, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", collection, name);
    json_decref(http_json(&f, 200, "DELETE", path, NULL, NULL));
}

static void test_new_events_are_read_in_the_old_form(void **state)
{
    (void)state;
    create_new("new");
    json_auto_t *event = get(CORE, "new");
    assert_string_equal(json_str(event, "apiVersion"), "v1");
    assert_string_equal(json_str(event, "message"), "It is bound.");
    assert_string_equal(json_str(event, "involvedObject", "name"), "p");
    assert_string_equal(json_str(event, "reportingComponent"), "example.com/c");
    assert_null(json_object_get(event, "note"));
    delete_event(CORE, "new");
    http_expect_status(http_json(&f, 404, "GET", EVENTS "/new", NULL, NULL), "NotFound",
                       "events.events.k8s.io \"new\" not found");
}

static void test_old_events_are_read_in_the_new_form(void **state)
{
    (void)state;
    create_old("old");
    json_auto_t *event = get(EVENTS, "old");
    assert_string_equal(json_str(event, "apiVersion"), "events.k8s.io/v1");
    assert_string_equal(json_str(event, "note"), "It is here.");
    assert_string_equal(json_str(event, "regarding", "name"), "p");
    assert_string_equal(json_str(event, "deprecatedSource", "component"), "kubelet");
    assert_string_equal(json_str(event, "deprecatedFirstTimestamp"), "2026-01-02T03:04:05Z");
    assert_int_equal(json_int_or(0, event, "deprecatedCount"), 3);
    assert_null(json_object_get(event, "message"));
    assert_null(json_object_get(event, "reportingController"));
    delete_event(EVENTS, "old");
    json_decref(http_json(&f, 404, "GET", CORE "/old", NULL, NULL));
}

static void expect_selected(const char *path, size_t count)
{
    json_auto_t *list = http_json(&f, 200, "GET", path, NULL, NULL);
    if (json_array_size(json_object_get(list, "items")) != count)
        fail_msg("%s: %zu", path, json_array_size(json_object_get(list, "items")));
}

static void test_both_forms_are_listed_and_selected(void **state)
{
    (void)state;
    create_new("a");
    create_old("b");
    json_auto_t *list = http_json(&f, 200, "GET", EVENTS, NULL, NULL);
    assert_string_equal(json_str(list, "kind"), "EventList");
    assert_string_equal(json_str(list, "apiVersion"), "events.k8s.io/v1");
    assert_string_equal(json_str(json_array_get(json_object_get(list, "items"), 1), "note"), "It is here.");
    expect_selected(EVENTS "?fieldSelector=regarding.name%3Dp", 2);
    expect_selected(EVENTS "?fieldSelector=regarding.name%3Dq", 0);
    expect_selected(EVENTS "?fieldSelector=reportingController%3Dexample.com/c,type%3DNormal", 1);
    expect_selected(EVENTS "?fieldSelector=reason%3DPulled", 1);
    expect_selected(CORE "?fieldSelector=reportingComponent%3Dexample.com/c", 1);
    expect_selected(CORE "?fieldSelector=source%3Dexample.com/c", 1);
    expect_selected(CORE "?fieldSelector=source%3Dkubelet", 1);
    http_expect_status(http_json(&f, 400, "GET", EVENTS "?fieldSelector=involvedObject.name%3Dp", NULL, NULL),
                       "BadRequest", "field label not supported: involvedObject.name");
    json_decref(http_json(&f, 200, "DELETE", EVENTS "?fieldSelector=regarding.name%3Dp", NULL, NULL));
    expect_selected(CORE, 0);
}

static void test_changes_are_made_in_either_form(void **state)
{
    (void)state;
    create_new("c");
    json_auto_t *repeated =
        patch(EVENTS "/c", "application/strategic-merge-patch+json",
              "{\"series\":{\"count\":2,\"lastObservedTime\":\"2026-01-02T03:05:05.000000Z\"}}");
    assert_int_equal(json_int_or(0, repeated, "series", "count"), 2);
    assert_string_equal(json_str(repeated, "note"), "It is bound.");
    json_auto_t *tested = patch(EVENTS "/c", "application/json-patch+json",
                                "[{\"op\":\"test\",\"path\":\"/note\",\"value\":\"It is bound.\"},"
                                "{\"op\":\"add\",\"path\":\"/metadata/labels\",\"value\":{\"a\":\"b\"}}]");
    assert_string_equal(json_str(tested, "metadata", "labels", "a"), "b");
    json_auto_t *older = patch(CORE "/c", "application/merge-patch+json", "{\"message\":\"It was bound.\"}");
    assert_string_equal(json_str(older, "message"), "It was bound.");
    json_auto_t *event = get(EVENTS, "c");
    assert_string_equal(json_str(event, "note"), "It was bound.");
    mem_auto char *same = json_dumps(event, 0);
    json_decref(http_json(&f, 200, "PUT", EVENTS "/c", NULL, same));
    json_set_str(event, "note", "Other");
    mem_auto char *other = json_dumps(event, 0);
    http_expect_status(http_json(&f, 422, "PUT", EVENTS "/c", NULL, other), "Invalid",
                       "Event \"c\" is invalid: message: Invalid value: \"Other\": field is immutable");
    json_set_str(event, "note", "It was bound.");
    json_set_str(event, "reportingController", "d");
    mem_auto char *reported = json_dumps(event, 0);
    http_expect_status(
        http_json(&f, 422, "PUT", EVENTS "/c", NULL, reported), "Invalid",
        "Event \"c\" is invalid: reportingController: Invalid value: \"d\": field is immutable");
    delete_event(EVENTS, "c");
}

static void test_events_are_applied(void **state)
{
    (void)state;
    static const char config[] =
        "{\"kind\":\"Event\",\"apiVersion\":\"events.k8s.io/v1\",\"metadata\":{\"name\":\"d\"},"
        "\"eventTime\":\"2026-01-02T03:04:05.000006Z\",\"reportingController\":\"example.com/c\","
        "\"reportingInstance\":\"c-0\",\"action\":\"Bind\",\"reason\":\"Bound\",\"type\":\"Normal\","
        "\"note\":\"It is bound.\",\"regarding\":" OF_POD "}";
    for (int i = 0; i < 2; i++) {
        json_auto_t *event = patch(EVENTS "/d?fieldManager=m", "application/apply-patch+yaml", config);
        assert_string_equal(json_str(event, "apiVersion"), "events.k8s.io/v1");
        assert_string_equal(json_str(event, "note"), "It is bound.");
    }
    struct http_client c;
    static const char foreign[] =
        "{\"kind\":\"Event\",\"apiVersion\":\"events.k8s.io/v1\",\"message\":\"x\"}";
    http_connect(&c, &f, f.admin);
    send_as(&c, "PATCH", EVENTS "/d?fieldManager=m", "application/apply-patch+yaml", foreign,
            strlen(foreign));
    assert_int_equal(c.status, 500);
    assert_non_null(strstr(buf_str(&c.body), ".message: field not declared in schema"));
    http_disconnect(&c);
    delete_event(CORE, "d");
}

static json_t *decode(const struct http_client *c, const char *message)
{
    char api_version[64], kind[64];
    const uint8_t *raw;
    size_t len;
    json_t *value = NULL;
    struct err err = {0};
    if (protobuf_open((const uint8_t *)c->body.data, c->body.len, api_version, sizeof(api_version), kind,
                      sizeof(kind), &raw, &len, &err) ||
        protobuf_decode(registry_message(message), raw, len, &value, &err))
        fail_msg("%s", err.message);
    assert_string_equal(api_version, "events.k8s.io/v1");
    return value;
}

static void test_events_in_protobuf(void **state)
{
    (void)state;
    create_new("e");
    struct http_client c;
    http_connect(&c, &f, f.admin);
    http_ask(&c, "GET", EVENTS "/e", PROTOBUF, NULL);
    json_auto_t *event = decode(&c, "io.k8s.api.events.v1.Event");
    assert_string_equal(json_str(event, "note"), "It is bound.");
    http_ask(&c, "GET", EVENTS, PROTOBUF, NULL);
    json_auto_t *list = decode(&c, "io.k8s.api.events.v1.EventList");
    assert_string_equal(json_str(json_array_get(json_object_get(list, "items"), 0), "regarding", "name"),
                        "p");
    json_object_set_new(event, "metadata", json_pack("{s:s}", "name", "sent"));
    buf_auto struct buf raw = BUF_INIT, body = BUF_INIT;
    protobuf_encode(&raw, registry_message("io.k8s.api.events.v1.Event"), event);
    protobuf_seal(&body, "events.k8s.io/v1", "Event", raw.data, raw.len);
    send_as(&c, "POST", EVENTS, PROTOBUF_MEDIA_TYPE, body.data, body.len);
    assert_int_equal(c.status, 201);
    http_disconnect(&c);
    json_auto_t *sent = get(CORE, "sent");
    assert_string_equal(json_str(sent, "message"), "It is bound.");
    json_decref(http_json(&f, 200, "DELETE", CORE, NULL, NULL));
}

static void test_tables_are_the_same(void **state)
{
    (void)state;
    static const char accept[] = "Accept: application/json;as=Table;v=v1;g=meta.k8s.io\r\n";
    create_old("t");
    json_auto_t *core = http_json(&f, 200, "GET", CORE, accept, NULL);
    json_auto_t *events = http_json(&f, 200, "GET", EVENTS "?includeObject=Object", accept, NULL);
    const json_t *row = json_array_get(json_object_get(events, "rows"), 0);
    assert_true(
        json_equal(json_object_get(core, "columnDefinitions"), json_object_get(events, "columnDefinitions")));
    assert_string_equal(json_string_value(json_array_get(json_object_get(row, "cells"), 3)), "pod/p");
    assert_string_equal(json_str(row, "object", "note"), "It is here.");
    delete_event(CORE, "t");
}

static void test_events_are_watched(void **state)
{
    (void)state;
    struct http_client c;
    http_connect(&c, &f, f.admin);
    assert_true(http_send_text(&c, "GET " EVENTS "?watch=1&fieldSelector=regarding.name%3Dp HTTP/1.1\r\n"
                                   "Host: localhost\r\n\r\n"));
    assert_true(http_receive_head(&c));
    create_old("w");
    while (!strchr(buf_str(&c.body), '\n'))
        assert_true(http_chunk(&c, &c.body));
    json_auto_t *event = json_loadb(c.body.data, c.body.len, JSON_DISABLE_EOF_CHECK, NULL);
    assert_string_equal(json_str(event, "type"), "ADDED");
    assert_string_equal(json_str(event, "object", "apiVersion"), "events.k8s.io/v1");
    assert_string_equal(json_str(event, "object", "note"), "It is here.");
    http_disconnect(&c);
    delete_event(CORE, "w");
}

/* Who may write events of the new group alone, may do so, and no others. */
static void test_the_right_to_one_group_is_enough(void **state)
{
    (void)state;
    json_decref(
        http_json(&f, 201, "POST", "/apis/rbac.authorization.k8s.io/v1/clusterroles", NULL,
                  "{\"metadata\":{\"name\":\"recorder\"},\"rules\":[{\"apiGroups\":[\"events.k8s.io\"],"
                  "\"resources\":[\"events\"],\"verbs\":[\"create\",\"patch\"]}]}"));
    json_decref(http_json(&f, 201, "POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", NULL,
                          "{\"metadata\":{\"name\":\"recorder\"},\"roleRef\":{\"apiGroup\":"
                          "\"rbac.authorization.k8s.io\",\"kind\":\"ClusterRole\",\"name\":\"recorder\"},"
                          "\"subjects\":[{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":\"User\","
                          "\"name\":\"stranger\"}]}"));
    static const char body[] =
        "{\"metadata\":{\"name\":\"r\"},\"eventTime\":\"2026-01-02T03:04:05.000006Z\","
        "\"reportingController\":"
        "\"c\",\"reportingInstance\":\"c-0\",\"action\":\"Bind\",\"reason\":\"Bound\",\"type\":\"Normal\","
        "\"regarding\":" OF_POD "}";
    struct http_client c;
    http_connect(&c, &f, f.stranger);
    http_ask(&c, "POST", EVENTS, NULL, body);
    assert_int_equal(c.status, 201);
    http_ask(&c, "POST", CORE, NULL, "{\"metadata\":{\"name\":\"s\"},\"involvedObject\":" OF_POD "}");
    assert_int_equal(c.status, 403);
    http_disconnect(&c);
    delete_event(CORE, "r");
}

static void test_both_groups_tell_of_one_store(void **state)
{
    (void)state;
    const char *const paths[] = {"/api/v1", "/apis/events.k8s.io/v1"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *list = http_json(&f, 200, "GET", paths[i], NULL, NULL);
        const char *hash = NULL;
        size_t k;
        const json_t *item;
        json_array_foreach(json_object_get(list, "resources"), k,
                           item) if (!strcmp(json_str_or_empty(item, "name"), "events")) hash =
            json_str(item, "storageVersionHash");
        assert_string_equal(hash, "r2yiGXH7wu8=");
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_new_events_are_read_in_the_old_form),
    cmocka_unit_test(test_old_events_are_read_in_the_new_form),
    cmocka_unit_test(test_both_forms_are_listed_and_selected),
    cmocka_unit_test(test_changes_are_made_in_either_form),
    cmocka_unit_test(test_events_are_applied),
    cmocka_unit_test(test_events_in_protobuf),
    cmocka_unit_test(test_tables_are_the_same),
    cmocka_unit_test(test_events_are_watched),
    cmocka_unit_test(test_the_right_to_one_group_is_enough),
    cmocka_unit_test(test_both_groups_tell_of_one_store),
};

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
