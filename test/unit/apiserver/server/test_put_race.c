/* Two updates that race, mostly to create the object. The ledger takes neither until it has both. */
#include "api_fixture.h"

#include "base/clock.h"
#include "ledger/ledger_internal.h"

struct racer {
    struct api_request request;
    struct api_waiting waiting;
    int status;
    json_t *answer;
};

static struct {
    struct api_fixture f;
    struct racer racers[2], *winner, *loser;
    int tries;        /* that each has had before */
    int64_t until_us; /* their deadline */
    bool expires;     /* it passes while they wait for the ledger */
} t;

static int set_up(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    api_fixture_open(&t.f);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_decref(t.racers[0].answer);
    json_decref(t.racers[1].answer);
    api_fixture_close(&t.f);
    return 0;
}

static void stand_still(struct ledger *ledger, void *barrier)
{
    (void)ledger;
    pthread_barrier_wait(barrier);
    pthread_barrier_wait(barrier);
}

static void *keep_core(void *barrier)
{
    ledger_call(t.f.ledger, stand_still, barrier);
    return NULL;
}

static void start(struct racer *r, const char *resource, const char *body)
{
    r->request = (struct api_request){.user = t.f.user,
                                      .verb = API_UPDATE,
                                      .kind = api_kind(resource),
                                      .subresource = "",
                                      .namespace = "default",
                                      .name = "a",
                                      .body = body,
                                      .body_len = strlen(body),
                                      .grace_period_s = -1,
                                      .tries = t.tries,
                                      .until_us = t.until_us,
                                      .user_agent = "unit/1.0"};
    r->waiting = (struct api_waiting){.lock = PTHREAD_MUTEX_INITIALIZER, .ready = PTHREAD_COND_INITIALIZER};
    api_handle(t.f.server, &r->request, api_waiting_done, &r->waiting);
}

static void finish(struct racer *r)
{
    pthread_mutex_lock(&r->waiting.lock);
    while (!r->waiting.response)
        pthread_cond_wait(&r->waiting.ready, &r->waiting.lock);
    pthread_mutex_unlock(&r->waiting.lock);
    struct api_response *response = r->waiting.response;
    if (response->retry) {
        api_response_free(response);
        response = api_run(t.f.server, &r->request);
    }
    r->status = response->status;
    r->answer = json_parse_stored(buf_str(&response->body), response->body.len, NULL);
    api_response_free(response);
}

static void run_both(const char *resource, const char *one, const char *other)
{
    pthread_barrier_t barrier;
    pthread_t keeper;
    pthread_barrier_init(&barrier, NULL, 2);
    assert_int_equal(pthread_create(&keeper, NULL, keep_core, &barrier), 0);
    pthread_barrier_wait(&barrier);
    start(&t.racers[0], resource, one);
    start(&t.racers[1], resource, other);
    bool raced = t.racers[0].request.submitted && t.racers[1].request.submitted;
    if (t.expires)
        t.racers[0].request.until_us = t.racers[1].request.until_us = clock_mono_us();
    pthread_barrier_wait(&barrier);
    pthread_join(keeper, NULL);
    pthread_barrier_destroy(&barrier);
    finish(&t.racers[0]);
    finish(&t.racers[1]);
    assert_true(raced);
}

/* Which of them makes it is open. Returns the object as it is afterwards. */
static json_t *race(const char *resource, const char *one, const char *other, int loser_status)
{
    run_both(resource, one, other);
    t.winner = &t.racers[t.racers[0].status != 201];
    t.loser = &t.racers[t.racers[0].status == 201];
    assert_int_equal(t.winner->status, 201);
    assert_int_equal(t.loser->status, loser_status);
    json_t *now = api_ok(&t.f, 200, API_GET, resource, "default", "a", NULL);
    assert_string_equal(json_str(now, "metadata", "uid"), json_str(t.winner->answer, "metadata", "uid"));
    return now;
}

static void assert_same_spec(const json_t *object, const struct racer *r)
{
    assert_true(json_equal(json_at(object, "spec"), json_at(r->answer, "spec")));
}

#define LEASE(metadata, holder) \
    "{\"metadata\":{\"name\":\"a\"" metadata "},\"spec\":{\"holderIdentity\":\"" holder "\"}}"

/* Candidates that go on with a Lease which was deleted: only one may believe that it leads. */
static void test_leases_that_name_a_version(void **state)
{
    (void)state;
    json_auto_t *lease = race("leases", LEASE(",\"resourceVersion\":\"7\"", "ann"),
                              LEASE(",\"resourceVersion\":\"7\"", "bob"), 409);
    assert_string_equal(json_str(t.loser->answer, "reason"), "Conflict");
    assert_same_spec(lease, t.winner);
}

static void test_leases_that_name_none(void **state)
{
    (void)state;
    json_auto_t *lease = race("leases", LEASE("", "ann"), LEASE("", "bob"), 422);
    assert_same_spec(lease, t.winner);
}

#define SERVICE(spec, port)                                                                                \
    "{\"metadata\":{\"name\":\"a\"},\"spec\":{\"type\":\"NodePort\"," spec ",\"ports\":[{\"port\":80" port \
    "}]}}"

/* The later one becomes a change of what the other has made, and keeps its address and port. */
static void test_services(void **state)
{
    (void)state;
    json_auto_t *service = race("services", SERVICE("\"selector\":{\"of\":\"ann\"}", ""),
                                SERVICE("\"selector\":{\"of\":\"bob\"}", ""), 200);
    const json_t *made = json_at(t.winner->answer, "spec");
    assert_same_spec(service, t.loser);
    assert_false(json_equal(json_at(service, "spec", "selector"), json_at(made, "selector")));
    assert_string_equal(json_str(service, "spec", "clusterIP"), json_str(made, "clusterIP"));
    assert_true(json_equal(json_at(service, "spec", "ports"), json_at(made, "ports")));
}

/* An address cannot be changed. Who is refused gives back what he had reserved. */
static void test_services_with_other_addresses(void **state)
{
    (void)state;
    json_auto_t *service = race("services", SERVICE("\"clusterIP\":\"10.43.0.21\"", ",\"nodePort\":30021"),
                                SERVICE("\"clusterIP\":\"10.43.0.22\"", ",\"nodePort\":30022"), 422);
    assert_same_spec(service, t.winner);
    json_auto_t *renamed = json_loads(t.loser->request.body, 0, NULL);
    json_set_str(json_at(renamed, "metadata"), "name", "b");
    mem_auto char *body = json_dumps(renamed, 0);
    api_do(&t.f, 201, API_CREATE, "services", "default", "", body);
}

#define CONFIG_MAP(value) "{\"metadata\":{\"name\":\"a\"},\"data\":{\"by\":\"" value "\"}}"

/* Returns the higher status of two updates that name no version, and have lost many races already. */
static int race_once_more(void)
{
    api_do(&t.f, 201, API_CREATE, "configmaps", "default", "", CONFIG_MAP("nobody"));
    t.tries = 1000;
    run_both("configmaps", CONFIG_MAP("ann"), CONFIG_MAP("bob"));
    return t.racers[t.racers[0].status == 200].status;
}

/* A distant server loses most races for an object that the near ones keep changing. */
static void test_a_client_retries_until_its_timeout(void **state)
{
    (void)state;
    t.until_us = clock_mono_us() + INT64_C(3600000000);
    assert_int_equal(race_once_more(), 200);
}

static void test_the_timeout_ends_the_retries(void **state)
{
    (void)state;
    t.until_us = clock_mono_us() + INT64_C(3600000000);
    t.expires = true;
    assert_int_equal(race_once_more(), 504);
}

static void test_retries_are_limited_without_a_timeout(void **state)
{
    (void)state;
    assert_int_equal(race_once_more(), 409);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_leases_that_name_a_version),
    TEST(test_leases_that_name_none),
    TEST(test_services),
    TEST(test_services_with_other_addresses),
    TEST(test_a_client_retries_until_its_timeout),
    TEST(test_the_timeout_ends_the_retries),
    TEST(test_retries_are_limited_without_a_timeout),
};

UNIT_MAIN(tests)
