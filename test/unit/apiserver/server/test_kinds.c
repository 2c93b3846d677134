/* Other kinds are published while the API runs: what is asked from then on sees them, and what has begun goes
 * on. */
#include "unit.h"

#include "client/client.h"
#include "crates.h"
#include "http_fixture.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <pthread.h>

#define CRATES "/apis/test.katena.io/v1/namespaces/default/crates"
#define CRATES_V2 "/apis/test.katena.io/v2/namespaces/default/crates"
#define CRATE(name) "{\"metadata\": {\"name\": \"" name "\"}, \"size\": 3}"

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

static void serve_crates(void)
{
    kinds_publish(api_server_kinds(f.server), crates_set());
}

static void serve_built_in(void)
{
    kinds_publish(api_server_kinds(f.server), kind_set_hold(kind_set_built_in()));
}

static void expect(int status, const char *path)
{
    json_decref(http_json(&f, status, "GET", path, NULL, NULL));
}

/* ---- what is served ---- */

static void expect_served(int status)
{
    expect(status, "/apis/test.katena.io");
    expect(status, "/apis/test.katena.io/v2");
    expect(status, "/openapi/v3/apis/test.katena.io/v1");
    expect(status, CRATES);
}

static bool discovered(void)
{
    json_auto_t *all =
        http_json(&f, 200, "GET", "/apis",
                  "Accept: application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList\r\n", NULL);
    size_t i;
    json_t *group;
    bool found = false;
    json_array_foreach(json_at(all, "items"), i, group) found |=
        !strcmp(json_str_or_empty(group, "metadata", "name"), "test.katena.io");
    return found;
}

static void test_kinds_come_and_go(void **state)
{
    (void)state;
    expect_served(404);
    assert_false(discovered());
    serve_crates();
    expect_served(200);
    assert_true(discovered());
    serve_built_in();
    expect_served(404);
    assert_false(discovered());
}

/* ---- objects of such a kind ---- */

static void test_versions_show_the_same_objects(void **state)
{
    (void)state;
    serve_crates();
    json_decref(http_json(&f, 201, "POST", CRATES_V2, NULL, CRATE("shown")));
    json_auto_t *first = http_json(&f, 200, "GET", CRATES "/shown", NULL, NULL);
    assert_string_equal(json_str_or_empty(first, "apiVersion"), "test.katena.io/v1");
    assert_int_equal(json_int_or(0, first, "size"), 3);
    json_auto_t *second = http_json(&f, 200, "GET", CRATES_V2, NULL, NULL);
    assert_string_equal(json_str_or_empty(second, "kind"), "CrateList");
    const json_t *item = json_array_get(json_at(second, "items"), 0);
    assert_string_equal(json_str_or_empty(item, "apiVersion"), "test.katena.io/v2");
    assert_string_equal(json_str_or_empty(item, "metadata", "uid"),
                        json_str_or_empty(first, "metadata", "uid"));
    json_decref(http_json(&f, 200, "DELETE", CRATES "/shown", NULL, NULL));
    serve_built_in();
}

/* It has no form in protobuf: who would rather have that is answered in JSON. */
static void test_answers_without_protobuf(void **state)
{
    (void)state;
    serve_crates();
    json_decref(http_json(&f, 200, "GET", CRATES,
                          "Accept: application/vnd.kubernetes.protobuf,application/json\r\n", NULL));
    json_decref(http_json(&f, 406, "GET", CRATES, "Accept: application/vnd.kubernetes.protobuf\r\n", NULL));
    serve_built_in();
}

/* The metadata of the answer's object, or of its first item. */
static json_t *metadata_in_protobuf(const char *path, const char *as)
{
    struct http_client c;
    struct err err;
    char version[64], kind[64];
    const uint8_t *raw;
    size_t len;
    json_auto_t *object = NULL;
    mem_auto char *accept = mem_printf("Accept: " PROTOBUF_MEDIA_TYPE ";g=meta.k8s.io;v=v1;as=%s\r\n", as);
    http_connect(&c, &f, f.admin);
    http_ask(&c, "GET", path, accept, NULL);
    assert_int_equal(c.status, 200);
    assert_int_equal(protobuf_open((const uint8_t *)c.body.data, c.body.len, version, sizeof(version), kind,
                                   sizeof(kind), &raw, &len, &err),
                     0);
    assert_string_equal(kind, as);
    mem_auto char *name = mem_printf("io.k8s.apimachinery.pkg.apis.meta.v1.%s", kind);
    assert_int_equal(protobuf_decode(registry_message(name), raw, len, &object, &err), 0);
    http_disconnect(&c);
    return json_incref(json_at(json_array_get(json_at(object, "items"), 0) ?: object, "metadata"));
}

static void test_metadata_has_a_form_in_protobuf(void **state)
{
    (void)state;
    serve_crates();
    json_auto_t *made = http_json(&f, 201, "POST", CRATES_V2, NULL, CRATE("bare"));
    json_auto_t *one = metadata_in_protobuf(CRATES_V2 "/bare", "PartialObjectMetadata");
    json_auto_t *item = metadata_in_protobuf(CRATES_V2, "PartialObjectMetadataList");
    assert_true(json_equal(one, json_at(made, "metadata")));
    assert_true(json_equal(item, one));
    json_decref(http_json(&f, 200, "DELETE", CRATES "/bare", NULL, NULL));
    serve_built_in();
}

/* ---- what has begun goes on ---- */

static void watch_until(struct http_client *c, const char *text)
{
    while (c->body.len == 0 || !memmem(c->body.data, c->body.len, text, strlen(text)))
        if (!http_chunk(c, &c->body))
            fail_msg("the watch ended without %s: %s", text, buf_str(&c->body));
}

static void test_a_watch_outlives_its_set(void **state)
{
    (void)state;
    struct http_client watch;
    serve_crates();
    http_connect(&watch, &f, f.admin);
    assert_true(http_send_text(&watch, "GET " CRATES_V2 "?watch=true HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    assert_true(http_receive_head(&watch));
    serve_built_in();
    expect(404, CRATES);
    serve_crates(); /* another set, with kinds of its own */
    json_decref(http_json(&f, 201, "POST", CRATES, NULL, CRATE("late")));
    watch_until(&watch,
                "{\"type\":\"ADDED\",\"object\":{\"kind\":\"Crate\",\"apiVersion\":\"test.katena.io/v2\"");
    http_disconnect(&watch);
    json_decref(http_json(&f, 200, "DELETE", CRATES "/late", NULL, NULL));
    serve_built_in();
}

static const struct client_resource crates = {"test.katena.io", "v1", "crates"};

static struct client *new_client(void)
{
    return api_local_client(f.server, "system:admin", (const char *const[]){"system:masters"}, 1);
}

#define LARGE_COUNT 300
#define LARGE_SIZE 40000

static void create_large(struct client *client)
{
    static struct client_call calls[LARGE_COUNT];
    mem_auto char *fill = mem_alloc(LARGE_SIZE + 1);
    memset(fill, 'x', LARGE_SIZE);
    fill[LARGE_SIZE] = '\0';
    json_auto_t *crate =
        json_pack("{s:{s:s, s:{s:s}}}", "metadata", "generateName", "large-", "annotations", "fill", fill);
    for (int i = 0; i < LARGE_COUNT; i++)
        calls[i] = (struct client_call){
            .request = {.verb = CLIENT_CREATE, .resource = crates, .namespace = "default", .body = crate},
            .no_out = true};
    client_do_all(client, calls, LARGE_COUNT);
    for (int i = 0; i < LARGE_COUNT; i++)
        assert_int_equal(calls[i].err.code, 0);
}

/* It is longer than what a connection buffers, so most of it is read and shown when its set is not served. */
static void test_a_list_outlives_its_set(void **state)
{
    (void)state;
    struct http_client list;
    struct client *client = new_client();
    serve_crates();
    create_large(client);
    http_connect(&list, &f, f.admin);
    assert_true(http_send_text(&list, "GET " CRATES_V2 " HTTP/1.1\r\nHost: localhost\r\n\r\n"));
    assert_true(http_receive_head(&list));
    serve_built_in();
    while (http_chunk(&list, &list.body))
        ;
    json_auto_t *value = json_loadb(buf_str(&list.body), list.body.len, 0, NULL);
    assert_int_equal(json_array_size(json_at(value, "items")), LARGE_COUNT);
    http_disconnect(&list);
    serve_crates();
    json_decref(http_json(&f, 200, "DELETE", CRATES, NULL, NULL));
    serve_built_in();
    api_local_client_free(client);
}

/* ---- all at once ---- */

#define THREADS 3
#define ROUNDS 100

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    (void)arg, (void)event, (void)object;
}

struct asker {
    struct client *client;
    struct err err; /* the first that is neither success nor that there are no crates */
};

static void note(struct asker *asker, const char *what, const struct err *err, int rc)
{
    if (rc && rc != ERR_UNAVAILABLE && !asker->err.code)
        err_set(&asker->err, rc, "%s: %s", what, err->message);
}

/* Lists, writes and watches crates, whether they are served or not. */
static void *ask_often(void *arg)
{
    struct asker *asker = arg;
    struct client *client = asker->client;
    for (int i = 0; i < ROUNDS; i++) {
        json_auto_t *crate = json_pack("{s:{s:s}}", "metadata", "generateName", "crate-");
        json_t *made = NULL, *items = NULL;
        struct err err = {0};
        struct client_watch *watch = client_watch_start(client, &crates, "default", NULL, on_event, NULL);
        note(asker, "create", &err, client_create(client, &crates, "default", crate, &made, &err));
        note(asker, "list", &err, client_list(client, &crates, "default", NULL, NULL, &items, &err));
        client_watch_stop(watch);
        json_decref(made);
        json_decref(items);
    }
    return NULL;
}

static void test_publishing_under_load(void **state)
{
    (void)state;
    struct client *client = new_client();
    pthread_t threads[THREADS];
    struct asker askers[THREADS] = {0};
    for (int i = 0; i < THREADS; i++) {
        askers[i].client = client;
        assert_int_equal(pthread_create(&threads[i], NULL, ask_often, &askers[i]), 0);
    }
    for (int i = 0; i < ROUNDS; i++) {
        serve_crates();
        expect(200, "/apis");
        serve_built_in();
    }
    for (int i = 0; i < THREADS; i++) {
        pthread_join(threads[i], NULL);
        if (askers[i].err.code)
            fail_msg("%s", askers[i].err.message);
    }
    api_local_client_free(client);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_kinds_come_and_go),
    cmocka_unit_test(test_versions_show_the_same_objects),
    cmocka_unit_test(test_answers_without_protobuf),
    cmocka_unit_test(test_a_watch_outlives_its_set),
    cmocka_unit_test(test_metadata_has_a_form_in_protobuf),
    cmocka_unit_test(test_a_watch_outlives_its_set),
    cmocka_unit_test(test_a_list_outlives_its_set),
    cmocka_unit_test(test_publishing_under_load),
};

int main(int argc, char **argv)
{
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
