/* Reads at a node that does not have yet what the client has seen at another one. */
#include "api_fixture.h"
#include "ledger_cluster.h"

#include "request/verbs.h"
#include "server/components.h"
#include "base/clock.h"
#include "context/renewed.h"
#include "chain/block.h"
#include "watch/await.h"

#define FAR_US (600 * 1000 * 1000ll)

struct sides {
    struct cluster *cluster;
    struct api_fixture near, far; /* far is cut off */
    char *version;                /* that only near's side has */
};

static void serve(struct api_fixture *f, struct cluster_node *node)
{
    f->ledger = node->ledger;
    snprintf(f->dir, sizeof(f->dir), "%s", node->dir.path);
    api_fixture_serve(f);
}

static bool near_is_final(struct cluster *cluster, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(cluster->nodes[0].ledger, &state);
    return !state.pending && state.final_height == state.head_height;
}

/* The version is final, so no block that far has made meanwhile can replace it. */
static void sides_open(struct sides *s, int64_t patience_us)
{
    *s = (struct sides){.cluster = cluster_new_bare(3)};
    serve(&s->near, &s->cluster->nodes[0]);
    serve(&s->far, &s->cluster->nodes[2]);
    awaits_set_patience(s->far.server->awaits, patience_us);
    assert_true(cluster_wait(cluster_agrees, s->cluster, NULL));
    cluster_link_all(s->cluster, 2, false);
    json_t *made =
        api_ok(&s->near, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"new\"}}");
    s->version = mem_strdup(json_str(made, "metadata", "resourceVersion"));
    json_decref(made);
    assert_true(cluster_wait(near_is_final, s->cluster, NULL));
}

static void sides_close(struct sides *s)
{
    api_fixture_end(&s->near);
    api_fixture_end(&s->far);
    cluster_free(s->cluster);
    free(s->version);
}

static struct api_request read_of(const struct sides *s, enum api_verb verb)
{
    return (struct api_request){.user = s->far.user,
                                .verb = verb,
                                .kind = api_kind("configmaps"),
                                .subresource = "",
                                .namespace = "default",
                                .name = verb == API_GET ? "new" : "",
                                .resource_version = s->version,
                                .resource_version_match = verb == API_GET ? NULL : "NotOlderThan",
                                .send_initial_events = verb == API_WATCH,
                                .send_initial_events_set = verb == API_WATCH,
                                .allow_bookmarks = verb == API_WATCH,
                                .user_agent = "unit/1.0"};
}

static const enum api_verb reads[] = {API_GET, API_LIST, API_WATCH};
#define READS (sizeof(reads) / sizeof(*reads))

static struct api_response *answer_of(struct api_waiting *w)
{
    pthread_mutex_lock(&w->lock);
    while (!w->response)
        pthread_cond_wait(&w->ready, &w->lock);
    struct api_response *response = w->response;
    w->response = NULL;
    pthread_mutex_unlock(&w->lock);
    return response;
}

static void expect_new(struct api_response *response)
{
    assert_int_equal(response->status, 200);
    struct api_watch_event event;
    struct buf text = BUF_INIT;
    if (response->watch) {
        assert_true(api_watch_next(response->watch, &event));
        assert_string_equal(event.type, "ADDED");
        buf_append(&text, event.json, event.json_len);
    } else if (response->list) {
        assert_true(api_list_next(response->list, &text));
    } else {
        buf_append(&text, response->body.data, response->body.len);
    }
    assert_non_null(strstr(buf_str(&text), "\"name\":\"new\""));
    buf_free(&text);
    api_response_free(response);
}

static void test_reads_wait_for_it(void **state)
{
    (void)state;
    struct sides s;
    sides_open(&s, FAR_US);
    struct api_request requests[READS];
    struct api_waiting waiting[READS];
    for (size_t i = 0; i < READS; i++) {
        waiting[i] = (struct api_waiting){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, NULL};
        requests[i] = read_of(&s, reads[i]);
        api_handle(s.far.server, &requests[i], api_waiting_done, &waiting[i]);
        assert_null(waiting[i].response);
    }
    cluster_link_all(s.cluster, 2, true);
    for (size_t i = 0; i < READS; i++) {
        struct api_response *response = answer_of(&waiting[i]);
        assert_true(response->retry);
        api_response_free(response);
        expect_new(api_run(s.far.server, &requests[i]));
    }
    sides_close(&s);
}

static void test_patience_ends(void **state)
{
    (void)state;
    struct sides s;
    sides_open(&s, 1000);
    for (size_t i = 0; i < READS; i++) {
        struct api_request request = read_of(&s, reads[i]);
        struct api_response *response = api_run(s.far.server, &request);
        assert_int_equal(response->status, 504);
        assert_non_null(strstr(buf_str(&response->body), "Too large resource version"));
        api_response_free(response);
    }
    sides_close(&s);
}

/* A server that stops keeps nobody waiting. */
static void test_stop_ends_waits(void **state)
{
    (void)state;
    struct sides s;
    sides_open(&s, FAR_US);
    struct api_request request = read_of(&s, API_GET);
    struct api_waiting waiting = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, NULL};
    api_handle(s.far.server, &request, api_waiting_done, &waiting);
    api_verbs_quiesce(s.far.server);
    api_response_free(answer_of(&waiting));
    struct api_response *response = api_run(s.far.server, &request);
    assert_int_equal(response->status, 504);
    api_response_free(response);
    sides_close(&s);
}

/* Of the Lease a; 0: it is withheld. */
static uint64_t lease_version(struct api_fixture *f)
{
    struct api_response *response = api_ask(f, API_GET, "leases", "default", "a", NULL);
    assert_true(response->status == 200 || response->status == 429);
    json_auto_t *lease = json_parse_stored(buf_str(&response->body), response->body.len, NULL);
    api_response_free(response);
    return strtoull(json_str_or_empty(lease, "metadata", "resourceVersion"), NULL, 10);
}

/* The table is given what an abandoned branch leaves there: a renewal that is later than the next block. */
static void test_a_lease_ends_above_its_renewals(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "leases", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    uint64_t base = lease_version(&f), seen = block_rv(clock_wall_us() + 200000, 0), version = 0;
    struct api_renewed *renewed = f.server->renewed;
    pthread_mutex_lock(&renewed->lock);
    renewal_open(&renewed->table, "default", "a", base, false, clock_mono_us());
    renewal_find(&renewed->table, base)->shown.rv = seen;
    pthread_mutex_unlock(&renewed->lock);
    for (size_t i = 0; i < READS; i++)
        api_do(&f, 429, reads[i], "leases", "default", reads[i] == API_GET ? "a" : "", NULL);
    api_do(&f, 404, API_GET, "leases", "default", "b", NULL);
    api_do(&f, 200, API_LIST, "leases", "kube-system", "", NULL);

    f.extra.content_type = "application/merge-patch+json";
    api_do(&f, 200, API_PATCH, "leases", "default", "a", "{\"spec\":{\"holderIdentity\":\"other\"}}");
    while (!(version = lease_version(&f)))
        usleep(10000);
    assert_true(version > seen);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_reads_wait_for_it),
    cmocka_unit_test(test_patience_ends),
    cmocka_unit_test(test_stop_ends_waits),
    cmocka_unit_test(test_a_lease_ends_above_its_renewals),
};

UNIT_MAIN(tests)
