/* A client's watch shows only blocks that a quorum has, so it never shows the loser of a short fork. */
#include "api_cluster.h"
#include "ledger_barriers.h"

struct test {
    struct cluster *cluster;
    struct api_fixture api[API_NODES];
    struct api_watch *watch; /* on node 0 */
    struct buf events;
};

static void test_begin(struct test *t)
{
    *t = (struct test){.events = BUF_INIT};
    t->cluster = api_cluster_new(t->api);
    cluster_enable_barriers(t->cluster);
    assert_true(cluster_wait(api_cluster_rests, t->cluster, t->api));
    json_auto_t *list = api_ok(&t->api[0], 200, API_LIST, "configmaps", "default", "", NULL);
    t->watch = api_watch_configs(&t->api[0], json_str(list, "metadata", "resourceVersion"));
}

static void test_end(struct test *t)
{
    api_watch_close(t->watch);
    buf_free(&t->events);
    api_cluster_free(t->cluster, t->api);
}

static void put(struct api_fixture *f, const char *name, const char *value)
{
    fixture_must_put(f->ledger, "configmaps", name, value);
}

static void ignore_result(void *arg, const struct ledger_result *result)
{
    (void)arg;
    (void)result;
}

static bool is_on_first_node(struct cluster *cluster, void *name)
{
    uint8_t id[TX_ID_SIZE];
    const struct resource_key key = fixture_key("configmaps", name);
    return fixture_find(cluster->nodes[0].ledger, &key, id, NULL);
}

/* Node 0 hears nothing, so it produces the block itself, and acknowledges nothing. */
static void put_unconfirmed(struct test *t, const char *name, const char *value)
{
    struct ledger *ledger = t->api[0].ledger;
    ledger_submit(ledger, fixture_tx(ledger, "configmaps", name, value), ignore_result, NULL);
    assert_true(cluster_wait(is_on_first_node, t->cluster, (void *)name));
}

/* Takes the events that are there. */
static bool has_seen_end(struct cluster *cluster, void *arg)
{
    struct test *t = arg;
    struct api_watch_event event;
    (void)cluster;
    while (api_watch_next(t->watch, &event)) {
        const json_t *object = api_watch_value(t->watch, &event);
        buf_printf(&t->events, "%s %s=%s, ", event.type, json_str_or_empty(object, "metadata", "name"),
                   json_str_or_empty(object, "data", "value"));
    }
    return strstr(buf_str(&t->events), " end=") || api_watch_ended(t->watch);
}

static void on_ready(void *semaphore)
{
    sem_post(semaphore);
}

static void test_an_event_waits_for_a_quorum(void **state)
{
    (void)state;
    struct test t;
    sem_t ready;
    test_begin(&t);
    sem_init(&ready, 0, 0);
    api_watch_on_ready(t.watch, on_ready, &ready);
    set_delivery(&t.cluster->nodes[0], false);
    put_unconfirmed(&t, "end", "1");
    bool early = has_seen_end(t.cluster, &t);
    set_delivery(&t.cluster->nodes[0], true);
    assert_false(early);
    do
        sem_wait(&ready);
    while (!has_seen_end(t.cluster, &t));
    assert_string_equal(buf_str(&t.events), "ADDED end=1, ");
    test_end(&t);
    sem_destroy(&ready);
}

/* Messages are lost, and no node notices. */
static void set_links(struct cluster *cluster, bool carry)
{
    pthread_mutex_lock(&cluster->links_lock);
    for (size_t i = 1; i < API_NODES; i++)
        cluster->linked[0][i] = cluster->linked[i][0] = carry;
    pthread_mutex_unlock(&cluster->links_lock);
}

static void test_a_watch_follows_the_winning_branch(void **state)
{
    (void)state;
    struct test t;
    test_begin(&t);
    uint64_t branch = ledger_branch(t.api[0].ledger);
    set_links(t.cluster, false);
    put_unconfirmed(&t, "a", "loses");
    put(&t.api[1], "a", "1");
    put(&t.api[1], "a", "2");
    set_links(t.cluster, true);
    put(&t.api[1], "a", "3");
    assert_true(cluster_wait(api_cluster_rests, t.cluster, t.api));
    assert_true(ledger_branch(t.api[0].ledger) > branch);
    put(&t.api[1], "end", "1");
    assert_true(cluster_wait(has_seen_end, t.cluster, &t));
    assert_string_equal(buf_str(&t.events), "ADDED a=1, MODIFIED a=2, MODIFIED a=3, ADDED end=1, ");
    test_end(&t);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_event_waits_for_a_quorum),
    cmocka_unit_test(test_a_watch_follows_the_winning_branch),
};

UNIT_MAIN(tests)
