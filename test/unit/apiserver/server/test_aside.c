/* Requests that cost much hold up nobody else: they are held at a gate, on the thread that works on them,
 * while others are served. */
#include "unit.h"

#include "http/http_internal.h"
#include "base/clock.h"
#include "http/http.h"
#include "http_fixture.h"
#include "json_text.h"
#include "pki/pki_internal.h"
#include "pki/rotation.h"

#include <errno.h>
#include <semaphore.h>

#define CONFIGMAPS "/api/v1/namespaces/default/configmaps"
#define REVIEWS "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"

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
    http_fixture_open(&f);
    sem_init(&arrived, 0, 0);
    sem_init(&opened, 0, 0);
    f.server->http->on_aside = gate;
    return 0;
}

static int group_teardown(void **state)
{
    (void)state;
    http_fixture_close(&f);
    return 0;
}

/* Sends a request without waiting for its answer. */
static void begin(struct http_client *c, gnutls_certificate_credentials_t who, const char *method,
                  const char *path, const char *headers, const char *body)
{
    http_connect(c, &f, who);
    mem_auto char *text =
        mem_printf("%s %s HTTP/1.1\r\nHost: a\r\n%sContent-Type: application/json\r\n"
                   "Content-Length: %zu\r\n\r\n%s",
                   method, path, headers ? headers : "", strlen(body ? body : ""), body ? body : "");
    assert_true(http_send_text(c, text));
}

static char *large_configmap(const char *name)
{
    mem_auto char *filler = mem_zalloc(40001);
    memset(filler, 'x', 40000);
    return mem_printf("{\"metadata\":{\"name\":\"%s\"},\"data\":{\"x\":\"%s\"}}", name, filler);
}

static char *large_review(void)
{
    mem_auto char *name = mem_zalloc(40001);
    memset(name, 'x', 40000);
    return mem_printf("{\"spec\":{\"resourceAttributes\":{\"verb\":\"get\",\"name\":\"%s\"}}}", name);
}

static void assert_others_are_served(void)
{
    for (int i = 0; i < 20; i++) /* more than there are threads */
        json_decref(http_json(&f, 200, "GET", "/api/v1/namespaces/default", NULL, NULL));
    json_decref(http_json(&f, 201, "POST", CONFIGMAPS, NULL, "{\"metadata\":{\"generateName\":\"other-\"}}"));
}

static void test_others_are_served_meanwhile(void **state)
{
    (void)state;
    mem_auto char *large = large_configmap("large"), *review = large_review();
    struct http_client reviews[4], write;
    atomic_store(&gated, true);
    for (size_t i = 0; i < 4; i++)
        begin(&reviews[i], f.stranger, "POST", REVIEWS, NULL, review);
    begin(&write, f.admin, "POST", CONFIGMAPS, NULL, large);
    for (int i = 0; i < FAIR_QUEUE_THREADS_PER_USER + 1; i++)
        sem_wait(&arrived);
    assert_others_are_served();
    atomic_store(&gated, false);
    for (int i = 0; i < FAIR_QUEUE_THREADS_PER_USER + 1; i++)
        sem_post(&opened);
    assert_true(http_receive(&write));
    assert_int_equal(write.status, 201);
    http_disconnect(&write);
    for (size_t i = 0; i < 4; i++) {
        assert_true(http_receive(&reviews[i]));
        assert_int_equal(reviews[i].status, 201);
        http_disconnect(&reviews[i]);
    }
}

static void open_gate(void)
{
    atomic_store(&gated, false);
    sem_post(&opened);
}

static void open_gate_when_ended(void)
{
    for (bool ended = false; !ended; usleep(1000)) { /* the poller notices */
        pthread_mutex_lock(&f.server->http->lock);
        const struct http_stream *stream = f.server->http->streams;
        ended = stream && atomic_load(&stream->ended);
        pthread_mutex_unlock(&f.server->http->lock);
    }
    open_gate();
}

/* What its client does not wait for any more is not done. */
static void test_work_ends_when_its_client_leaves(void **state)
{
    (void)state;
    mem_auto char *large = large_configmap("left");
    struct http_client c;
    atomic_store(&gated, true);
    begin(&c, f.admin, "POST", CONFIGMAPS, NULL, large);
    sem_wait(&arrived);
    http_disconnect(&c);
    open_gate_when_ended();
    while (atomic_load(&f.server->http->active) > 0)
        usleep(1000);
    json_decref(http_json(&f, 404, "GET", CONFIGMAPS "/left", NULL, NULL));
}

static void test_work_ends_with_its_budget(void **state)
{
    (void)state;
    mem_auto char *large = large_configmap("late");
    struct http_client c;
    atomic_store(&gated, true);
    begin(&c, f.admin, "POST", CONFIGMAPS "?timeout=1.5ms", NULL, large);
    sem_wait(&arrived);
    usleep(2000);
    open_gate();
    assert_true(http_receive(&c));
    assert_int_equal(c.status, 504);
    http_disconnect(&c);
    json_decref(http_json(&f, 400, "POST", CONFIGMAPS "?timeout=soon", NULL, large));
    json_decref(http_json(&f, 201, "POST", CONFIGMAPS "?timeout=0s", NULL, large));
}

static void test_a_list_ends_with_its_budget(void **state)
{
    (void)state;
    for (char name[] = "a"; *name < 'd'; ++*name) {
        mem_auto char *large = large_configmap(name);
        json_decref(http_json(&f, 201, "POST", CONFIGMAPS, NULL, large));
    }
    struct http_client c;
    atomic_store(&gated, true);
    for (bool begun = false; !begun;) { /* on a busy machine the time may be over before */
        begin(&c, f.admin, "GET", CONFIGMAPS "?timeout=50ms", NULL, NULL);
        assert_true(http_receive_head(&c));
        begun = c.status != 504;
        if (!begun)
            http_disconnect(&c);
    }
    sem_wait(&arrived);
    open_gate_when_ended();
    size_t lines = 0;
    for (; http_line(&c, &c.body); lines++)
        assert_string_not_equal(c.body.data, "0"); /* the last chunk, which would say that all is well */
    assert_true(lines > 0);                        /* the first item needs no other thread */
    http_disconnect(&c);
}

static void retire_keys_at_gate(void)
{
    sem_wait(&arrived);
    pki_retire(f.server->pki);
    open_gate();
}

static void test_retired_keys_end_requests_in_flight(void **state)
{
    (void)state;
    mem_auto char *large = large_configmap("retired");
    struct http_client c;
    atomic_store(&gated, true);
    begin(&c, f.admin, "POST", CONFIGMAPS, NULL, large);
    retire_keys_at_gate();
    assert_true(http_receive(&c));
    assert_int_equal(c.status, 503);
    http_disconnect(&c);
    f.server->pki->retired = false;

    atomic_store(&gated, true);
    begin(&c, f.admin, "GET", CONFIGMAPS, NULL, NULL);
    assert_true(http_receive_head(&c));
    retire_keys_at_gate();
    while (http_line(&c, &c.body))
        assert_null(strstr(buf_str(&c.body), "retired"));
    http_disconnect(&c);
    f.server->pki->retired = false;
}

static void configure(const char *resource, json_t *object)
{
    mem_auto char *path = mem_printf("/apis/admissionregistration.k8s.io/v1/%s", resource),
                  *text = json_dumps(object, 0);
    json_decref(object);
    json_decref(http_json(&f, 201, "POST", path, NULL, text));
}

/* That the first try is ended is no failure of the policy, which would be ignored. */
static void test_a_costly_rule_is_computed_aside(void **state)
{
    (void)state;
    struct http_client c;
    configure(
        "validatingadmissionpolicies",
        jq("{'metadata':{'name':'p'},'spec':{'failurePolicy':'Ignore','matchConstraints':{'resourceRules':["
           "{'apiGroups':[''],'apiVersions':['v1'],'resources':['configmaps'],'operations':['*']}]},"
           "'validations':[{'expression':'!has(object.data) || lists.range(200).exists(a, "
           "lists.range(200).exists(b, a + b < 0))'}]}}"));
    configure("validatingadmissionpolicybindings",
              jq("{'metadata':{'name':'b'},'spec':{'policyName':'p','validationActions':['Deny']}}"));
    atomic_store(&gated, true);
    begin(&c, f.admin, "POST", CONFIGMAPS, NULL, "{\"metadata\":{\"name\":\"dear\"},\"data\":{\"a\":\"b\"}}");
    sem_wait(&arrived);
    assert_others_are_served();
    atomic_store(&gated, false);
    sem_post(&opened);
    assert_true(http_receive(&c));
    assert_int_equal(c.status, 422);
    http_disconnect(&c);
}

static void *hand_over(void *fd)
{
    *(atomic_int *)fd = api_http_hand_over(f.server->http);
    return NULL;
}

static void *stop(void *unused)
{
    (void)unused;
    http_fixture_close(&f);
    return NULL;
}

/* What SIGTERM does. libmicrohttpd aborts when it is stopped under a suspended connection. */
static void test_a_stop_waits_for_a_request_that_computes(void **state)
{
    enum { COMPUTES_S = 13 }; /* beyond all shorter waits of a stop */
    mem_auto char *large = large_configmap("stopped");
    struct http_client c;
    pthread_t thread;
    while (!sem_trywait(&arrived) || !sem_trywait(&opened))
        ; /* what earlier tests have left */
    atomic_store(&gated, true);
    begin(&c, f.admin, "POST", CONFIGMAPS, NULL, large);
    sem_wait(&arrived);
    assert_int_equal(pthread_create(&thread, NULL, stop, NULL), 0);
    sleep(COMPUTES_S);
    assert_int_equal(pthread_tryjoin_np(thread, NULL), EBUSY);
    open_gate();
    pthread_join(thread, NULL);
    http_disconnect(&c);
    group_setup(state);
}

/* The last one: the server has no port afterwards. */
static void test_the_port_stays_for_a_slow_request(void **state)
{
    (void)state;
    mem_auto char *review = large_review();
    struct http_client slow;
    pthread_t thread;
    atomic_int fd = 0;
    api_http_drain(f.server->http);
    atomic_store(&gated, true);
    begin(&slow, f.stranger, "POST", REVIEWS, NULL, review);
    sem_wait(&arrived);
    assert_int_equal(pthread_create(&thread, NULL, hand_over, &fd), 0);
    for (int round = 0; round < 2; round++)
        json_decref(http_json(&f, 200, "GET", "/api/v1/namespaces/default", NULL, NULL));
    assert_int_equal(fd, 0);
    open_gate();
    assert_true(http_receive(&slow));
    assert_int_equal(slow.status, 201);
    http_disconnect(&slow);
    pthread_join(thread, NULL);
    close(fd);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_others_are_served_meanwhile),
        cmocka_unit_test(test_work_ends_when_its_client_leaves),
        cmocka_unit_test(test_work_ends_with_its_budget),
        cmocka_unit_test(test_a_list_ends_with_its_budget),
        cmocka_unit_test(test_retired_keys_end_requests_in_flight),
        cmocka_unit_test(test_a_costly_rule_is_computed_aside),
        cmocka_unit_test(test_a_stop_waits_for_a_request_that_computes),
        cmocka_unit_test(test_the_port_stays_for_a_slow_request),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, group_setup, group_teardown);
}
