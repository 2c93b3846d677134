/*
 * What the node's own components are shown during a chain switch. The ConfigMap "passing" is there only in
 * the middle of one, so no watch ever tells of it: who saw it would be wrong for good.
 *
 * Tier: full
 */
#include "api_switch.h"

#include "base/file.h"
#include "client/kube.h"
#include "client/worker_group.h"
#include "manifest/manifest.h"
#include "manifest/plan.h"

#include <sys/stat.h>

#define PASSING "{\"metadata\":{\"name\":\"passing\"}}"

/* Somebody who asks the loser. */
static struct asker {
    struct api_switch *t;
    struct client *client;
    const struct client_ops *real;
    struct client_ops ops;
    struct client_request request;
    pthread_t thread;
    atomic_bool tried; /* it has its answer, or has waited for long */
    int rc;
    json_t *out;
} a;

static void note_try(void *arg)
{
    (void)arg;
    a.tried = true;
}

static bool has_tried(struct cluster *cluster, void *arg)
{
    (void)cluster, (void)arg;
    return a.tried;
}

static int noted_request(struct client *client, const struct client_request *request, json_t **out,
                         struct err *err)
{
    worker_group_on_wait(note_try, NULL);
    int rc = a.real->request(client, request, out, err);
    note_try(NULL);
    return rc;
}

static int set_up(void **state)
{
    switch_set_up(state);
    a = (struct asker){.t = *state};
    a.client = api_local_client(a.t->loser->server, "system:test", api_masters, 2);
    a.real = a.client->ops;
    a.ops = *a.real;
    a.ops.request = noted_request;
    a.client->ops = &a.ops;
    return 0;
}

static int tear_down(void **state)
{
    json_decref(a.out);
    api_local_client_free(a.client);
    return switch_tear_down(state);
}

static void begin_switch(const char *passing)
{
    switch_hold(a.t);
    api_do(a.t->loser, 201, API_CREATE, "configmaps", "default", "", passing);
}

static void end_switch(void)
{
    api_do(a.t->loser, 200, API_DELETE, "configmaps", "default", "passing", NULL);
    switch_tell(a.t);
}

/* ---- requests ---- */

static struct client_request request_of(enum client_verb verb, const json_t *body)
{
    return (struct client_request){.verb = verb,
                                   .resource = kube_configmaps,
                                   .namespace = "default",
                                   .name = verb == CLIENT_LIST || verb == CLIENT_CREATE ? NULL : "passing",
                                   .body = body,
                                   .patch = CLIENT_PATCH_MERGE};
}

static void *ask(void *arg)
{
    (void)arg;
    a.rc = client_do(a.client, &a.request, &a.out, NULL);
    return NULL;
}

static void start_asking(void *(*how)(void *arg), enum client_verb verb, const json_t *body)
{
    a.request = request_of(verb, body);
    a.tried = false;
    assert_int_equal(pthread_create(&a.thread, NULL, how, NULL), 0);
}

static int answer_after_switch(void)
{
    assert_true(cluster_wait(has_tried, a.t->cluster, NULL));
    end_switch();
    pthread_join(a.thread, NULL);
    return a.rc;
}

static void test_a_get_in_a_switch(void **state)
{
    (void)state;
    begin_switch(PASSING);
    start_asking(ask, CLIENT_GET, NULL);
    assert_int_equal(answer_after_switch(), ERR_NOT_FOUND);
}

static void *count(void *arg)
{
    (void)arg;
    worker_group_on_wait(note_try, NULL);
    a.out = client_contents(a.client, "default");
    note_try(NULL);
    return NULL;
}

static void test_the_contents_of_a_namespace_in_a_switch(void **state)
{
    (void)state;
    begin_switch(PASSING);
    start_asking(count, CLIENT_LIST, NULL);
    answer_after_switch();
    assert_int_equal(json_int_or(0, a.out, "secrets."), 2);
    assert_int_equal(json_int_or(0, a.out, "configmaps."), 0);
}

static void test_who_cannot_wait(void **state)
{
    (void)state;
    begin_switch(PASSING);
    struct client_request request = request_of(CLIENT_GET, NULL);
    request.in_switch = CLIENT_FAIL;
    assert_int_equal(client_do(a.client, &request, NULL, NULL), ERR_UNAVAILABLE);
    request.in_switch = CLIENT_GO_ON;
    assert_int_equal(client_do(a.client, &request, NULL, NULL), 0);
    end_switch();
}

static void test_a_node_that_stops_waits_for_no_switch(void **state)
{
    (void)state;
    begin_switch(PASSING);
    start_asking(ask, CLIENT_GET, NULL);
    assert_true(cluster_wait(has_tried, a.t->cluster, NULL));
    api_server_end_waits(a.t->loser->server);
    pthread_join(a.thread, NULL);
    assert_int_equal(a.rc, ERR_UNAVAILABLE);
    assert_false(api_is_told(a.t->loser));
    end_switch();
}

/* ---- a switch that begins when the request is on its way ---- */

static atomic_bool delays, delayed;

void __real_api_handle(struct api_server *server, struct api_request *request, api_done_fn done, void *arg);
void __wrap_api_handle(struct api_server *server, struct api_request *request, api_done_fn done, void *arg);
void __wrap_api_handle(struct api_server *server, struct api_request *request, api_done_fn done, void *arg)
{
    while (delays && !strcmp(request->user.name, "system:test")) {
        delayed = true;
        usleep(1000);
    }
    __real_api_handle(server, request, done, arg);
}

static bool is_delayed(struct cluster *cluster, void *arg)
{
    (void)cluster, (void)arg;
    return atomic_exchange(&delayed, false);
}

static int overtaken(enum client_verb verb, const char *text)
{
    json_auto_t *body = text ? json_loads(text, 0, NULL) : NULL;
    delayed = false;
    delays = true;
    start_asking(ask, verb, body);
    assert_true(cluster_wait(is_delayed, a.t->cluster, NULL));
    begin_switch(PASSING);
    delays = false;
    return answer_after_switch();
}

static void test_a_list_that_a_switch_overtakes(void **state)
{
    (void)state;
    assert_int_equal(overtaken(CLIENT_LIST, NULL), 0);
    assert_int_equal(json_array_size(json_at(a.out, "items")), 0);
}

static void test_a_write_that_is_refused_for_what_passes(void **state)
{
    (void)state;
    assert_int_equal(overtaken(CLIENT_CREATE, PASSING), 0);
    api_do(a.t->loser, 200, API_GET, "configmaps", "default", "passing", NULL);
}

static void test_a_write_that_changes_nothing_of_what_passes(void **state)
{
    (void)state;
    assert_int_equal(overtaken(CLIENT_PATCH, "{}"), ERR_NOT_FOUND);
}

static void test_a_write_that_was_made_is_not_made_again(void **state)
{
    (void)state;
    assert_int_equal(overtaken(CLIENT_CREATE, "{\"metadata\":{\"name\":\"lasting\"}}"), 0);
}

/* ---- watches ---- */

static atomic_int events_before_sync;

static void on_config(void *arg, enum client_event event, const json_t *object)
{
    (void)object;
    if (event == CLIENT_SYNCED)
        *(atomic_bool *)arg = true;
    else if (!*(atomic_bool *)arg)
        events_before_sync++;
}

static bool is_set(struct cluster *cluster, void *flag)
{
    (void)cluster;
    return *(atomic_bool *)flag;
}

/* A kubelet that starts removes the pods which are not among the first objects, and the proxy their rules. */
static void test_a_watch_that_begins_in_a_switch(void **state)
{
    (void)state;
    static atomic_bool synced;
    begin_switch(PASSING);
    struct client_watch *watch =
        client_watch_start(a.client, &kube_configmaps, "default", NULL, on_config, &synced);
    start_asking(ask, CLIENT_GET, NULL); /* which leaves the watch time to begin */
    answer_after_switch();
    assert_true(cluster_wait(is_set, a.t->cluster, &synced));
    client_watch_stop(watch);
    assert_int_equal(events_before_sync, 0);
}

/* ---- a component ---- */

static bool is_applied(struct cluster *cluster, void *arg)
{
    (void)cluster, (void)arg;
    struct api_response *response = api_ask(a.t->loser, API_GET, "configmaps", "default", "passing", NULL);
    int status = response->status;
    api_response_free(response);
    return status == 200;
}

/* A file that loses against a newer one of another node is not applied again. */
static void test_a_manifest_does_not_give_way_to_what_passes(void **state)
{
    (void)state;
    static const char text[] =
        "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"passing\"}}";
    json_auto_t *newer =
        json_pack("{s{ss s{ss}}}", "metadata", "name", "passing", "annotations", MANIFEST_MARK,
                  "{\"node\":\"other\",\"file\":\"f\",\"modified\":\"9999\"}");
    mem_auto char *passing = json_dumps(newer, 0),
                  *folder = mem_printf("%s/" MANIFEST_FOLDER, a.t->loser->dir),
                  *file = mem_printf("%s/config.json", folder);
    assert_int_equal(mkdir(folder, 0700), 0);
    assert_int_equal(file_replace(file, text, strlen(text), NULL), 0);
    begin_switch(passing);
    struct manifests *m = manifests_start(
        &(struct manifests_options){.client = a.client, .data_dir = a.t->loser->dir, .node_name = "node"});
    assert_true(cluster_wait(has_tried, a.t->cluster, NULL));
    end_switch();
    bool applied = cluster_wait(is_applied, a.t->cluster, NULL);
    manifests_stop(m);
    assert_true(applied);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_a_get_in_a_switch),
    TEST(test_the_contents_of_a_namespace_in_a_switch),
    TEST(test_who_cannot_wait),
    TEST(test_a_node_that_stops_waits_for_no_switch),
    TEST(test_a_list_that_a_switch_overtakes),
    TEST(test_a_write_that_is_refused_for_what_passes),
    TEST(test_a_write_that_changes_nothing_of_what_passes),
    TEST(test_a_write_that_was_made_is_not_made_again),
    TEST(test_a_watch_that_begins_in_a_switch),
    TEST(test_a_manifest_does_not_give_way_to_what_passes),
};

UNIT_MAIN(tests)
