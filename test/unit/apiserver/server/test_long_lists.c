/* Lists that are made while they are sent: the same in every form, and nobody waits for them. */
#include "unit.h"

#include "http/http_internal.h"
#include "codec/yaml.h"
#include "http_fixture.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <semaphore.h>

#define CONFIGMAPS "/api/v1/namespaces/default/configmaps"
#define COUNT 160 /* of 12 KB: more than a list in protobuf may keep without asking */

static struct http_fixture f;

static sem_t arrived, opened;
static atomic_bool gated;

static void gate(void *arg)
{
    (void)arg;
    if (!atomic_load(&gated))
        return;
    sem_post(&arrived);
    sem_wait(&opened);
}

static int group_setup(void **state)
{
    (void)state;
    struct http_client c;
    mem_auto char *filler = mem_zalloc(12001);
    memset(filler, 'x', 12000);
    http_fixture_open(&f);
    sem_init(&arrived, 0, 0);
    sem_init(&opened, 0, 0);
    f.server->http->on_aside = gate;
    http_connect(&c, &f, f.admin);
    for (int i = 0; i < COUNT; i++) {
        mem_auto char *body = mem_printf("{\"metadata\":{\"name\":\"long-%d\",\"labels\":{\"third\":\"%d\"}},"
                                         "\"data\":{\"x\":\"%s\",\"lines\":\"a\\nb\\n\"}}",
                                         i, i % 3, filler);
        http_ask(&c, "POST", CONFIGMAPS, NULL, body);
        assert_int_equal(c.status, 201);
    }
    http_disconnect(&c);
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    http_fixture_close(&f);
    return 0;
}

static json_t *read_protobuf(const struct buf *body)
{
    char api_version[32], kind[64];
    const uint8_t *raw;
    size_t len;
    json_t *list = NULL;
    struct err err = {0};
    if (protobuf_open((const uint8_t *)body->data, body->len, api_version, sizeof(api_version), kind,
                      sizeof(kind), &raw, &len, &err) ||
        protobuf_decode(registry_message("io.k8s.api.core.v1.ConfigMapList"), raw, len, &list, &err))
        fail_msg("%s", err.message);
    assert_string_equal(api_version, "v1");
    assert_string_equal(kind, "ConfigMapList");
    return list;
}

/* The list as a value; the caller's. */
static json_t *list_as(const char *media, const char *query)
{
    struct http_client c;
    mem_auto char *accept = mem_printf("Accept: %s\r\n", media);
    mem_auto char *path = mem_printf("%s%s", CONFIGMAPS, query);
    http_connect(&c, &f, f.admin);
    http_ask(&c, "GET", path, accept, NULL);
    assert_int_equal(c.status, 200);
    assert_non_null(strcasestr(c.headers.data, "Transfer-Encoding: chunked"));
    json_t *list = strstr(media, "protobuf") ? read_protobuf(&c.body)
                   : strstr(media, "yaml")   ? yaml_parse(c.body.data, c.body.len, NULL)
                                             : json_loadb(c.body.data, c.body.len, 0, NULL);
    http_disconnect(&c);
    assert_non_null(list);
    if (json_at(list, "metadata", "continue")) /* it has the time in it */
        json_set_str(json_at(list, "metadata"), "continue", "a token");
    return list;
}

static void expect_the_same_in_all_forms(void)
{
    static const struct {
        const char *query;
        size_t count;
    } cases[] = {{"", COUNT}, {"?labelSelector=third%3D1", 53}, {"?limit=120", 120}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *json = list_as("application/json", cases[i].query);
        json_auto_t *yaml = list_as("application/yaml", cases[i].query);
        json_auto_t *protobuf = list_as("application/vnd.kubernetes.protobuf", cases[i].query);
        assert_int_equal(json_array_size(json_at(json, "items")), cases[i].count);
        assert_true(json_equal(json, yaml));
        assert_true(json_equal(json_at(json, "metadata"), json_at(protobuf, "metadata")));
        assert_int_equal(json_array_size(json_at(protobuf, "items")), cases[i].count);
        for (size_t k = 0; k < cases[i].count; k++) {
            json_t *one = json_array_get(json_at(json, "items"), k),
                   *other = json_array_get(json_at(protobuf, "items"), k);
            assert_true(json_equal(json_at(one, "metadata", "name"), json_at(other, "metadata", "name")));
            assert_true(json_equal(json_at(one, "data"), json_at(other, "data")));
        }
    }
}

static void test_all_forms_say_the_same(void **state)
{
    (void)state;
    expect_the_same_in_all_forms();
    while (atomic_load(&f.server->http->kept) > 0) /* it is given back */
        usleep(1000);
}

/* Then protobuf is measured first. */
static void test_where_others_keep_too_much(void **state)
{
    (void)state;
    atomic_fetch_add(&f.server->http->kept, HTTP_KEPT_MAX);
    expect_the_same_in_all_forms();
    atomic_fetch_sub(&f.server->http->kept, HTTP_KEPT_MAX);
}

static void test_a_table_in_yaml(void **state)
{
    (void)state;
    json_auto_t *json = list_as("application/json;as=Table;v=v1;g=meta.k8s.io", "");
    json_auto_t *yaml = list_as("application/yaml;as=Table;v=v1;g=meta.k8s.io", "");
    assert_true(json_equal(json_at(json, "columnDefinitions"), json_at(yaml, "columnDefinitions")));
    assert_int_equal(json_array_size(json_at(yaml, "rows")), COUNT);
    for (size_t i = 0; i < COUNT; i++) /* the cells tell ages, too */
        assert_true(json_equal(json_at(json_array_get(json_at(json, "rows"), i), "object"),
                               json_at(json_array_get(json_at(yaml, "rows"), i), "object")));
}

/* ---- others ---- */

static void test_others_are_served_meanwhile(void **state)
{
    (void)state;
    struct http_client c;
    atomic_store(&gated, true);
    http_connect(&c, &f, f.admin);
    assert_true(
        http_send_text(&c, "GET " CONFIGMAPS " HTTP/1.1\r\nHost: a\r\nAccept: application/yaml\r\n\r\n"));
    sem_wait(&arrived);
    for (int i = 0; i < 20; i++)
        json_decref(http_json(&f, 200, "GET", "/api/v1/namespaces/default", NULL, NULL));
    atomic_store(&gated, false);
    sem_post(&opened);
    assert_true(http_receive(&c));
    assert_int_equal(c.status, 200);
    http_disconnect(&c);
}

/* The help that a list in protobuf asks for gets its turn when the list is whole. */
static void test_a_list_needs_no_second_thread(void **state)
{
    (void)state;
    struct http_client c;
    atomic_store(&gated, true);
    http_connect(&c, &f, f.admin);
    assert_true(http_send_text(&c, "GET " CONFIGMAPS " HTTP/1.1\r\nHost: a\r\n\r\n"));
    sem_wait(&arrived);
    atomic_store(&gated, false);
    expect_the_same_in_all_forms();
    sem_post(&opened);
    assert_true(http_receive(&c));
    http_disconnect(&c);
}

/* A client that goes in the middle leaves nothing behind. */
static void test_a_list_ends_with_its_client(void **state)
{
    (void)state;
    static const char *const media[] = {"json", "vnd.kubernetes.protobuf"};
    for (size_t i = 0; i < 2; i++) {
        struct http_client c;
        mem_auto char *request =
            mem_printf("GET " CONFIGMAPS " HTTP/1.1\r\nHost: a\r\nAccept: application/%s\r\n\r\n", media[i]);
        http_connect(&c, &f, f.admin);
        assert_true(http_send_text(&c, request));
        assert_true(http_receive_head(&c));
        http_disconnect(&c);
    }
    while (atomic_load(&f.server->http->active) > 0 || atomic_load(&f.server->http->kept) > 0)
        usleep(1000);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_forms_say_the_same),
        cmocka_unit_test(test_where_others_keep_too_much),
        cmocka_unit_test(test_a_table_in_yaml),
        cmocka_unit_test(test_others_are_served_meanwhile),
        cmocka_unit_test(test_a_list_needs_no_second_thread),
        cmocka_unit_test(test_a_list_ends_with_its_client),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
