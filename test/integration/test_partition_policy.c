/*
 * The partition policy on three real ledgers: what counts on which side, and from when.
 *
 * Tier: full
 */
#include "api_partition.h"

#include "cluster/partition_agent.h"
#include "kind/kind.h"

#define LABEL(policy) "\"labels\":{\"" PARTITION_POLICY_LABEL "\":" policy "}"
#define TAINTED(name)                                                                                  \
    "{\"metadata\":{\"name\":\"" name "\"},\"spec\":{\"taints\":[{\"key\":\"" PARTITION_OUT_OF_SERVICE \
    "\",\"effect\":\"NoExecute\"}]}}"
#define LONE 2 /* the node that is partitioned from the others */

static struct cluster *cluster;
static struct api_fixture api[API_NODES];

static int set_up(void **state)
{
    (void)state;
    memset(api, 0, sizeof(api));
    cluster = api_cluster_new(api);
    api_cluster_set_policy(cluster, api, PARTITION_SAFE);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    api_cluster_free(cluster, api);
    return 0;
}

static struct partition_view view_of(size_t node, const char *namespace)
{
    struct partition_view view;
    api_partition_view(api[node].server, namespace, &view);
    return view;
}

static bool reaches(struct cluster *unused, void *count)
{
    (void)unused;
    return view_of(LONE, NULL).reachable == *(uint32_t *)count;
}

static void isolate(void)
{
    cluster_link_all(cluster, LONE, false);
    assert_true(cluster_wait(reaches, cluster, &(uint32_t){1}));
}

static void await_policy(const char *namespace, enum partition_policy policy)
{
    assert_true(
        cluster_wait(api_cluster_has_policy, cluster, &(struct expected_policy){api, namespace, policy}));
}

/* It comes back without links. */
static void restart(size_t node)
{
    api_fixture_end(&api[node]);
    cluster_close(&cluster->nodes[node]);
    cluster_open(&cluster->nodes[node]);
    api[node] = (struct api_fixture){.ledger = cluster->nodes[node].ledger};
    snprintf(api[node].dir, sizeof(api[node].dir), "%s", cluster->nodes[node].dir.path);
    api_fixture_serve(&api[node]);
}

static void put_namespace(size_t node, enum api_verb verb, const char *name, const char *labels)
{
    mem_auto char *body = mem_printf("{\"metadata\":{\"name\":\"%s\",%s}}", name, labels);
    api_do(&api[node], verb == API_CREATE ? 201 : 200, verb, "namespaces", "", verb == API_CREATE ? "" : name,
           body);
}

static void check_the_final_policies(void)
{
    assert_int_equal(view_of(LONE, NULL).policy, PARTITION_SAFE);
    assert_int_equal(view_of(LONE, "default").policy, PARTITION_SAFE);
    assert_int_equal(view_of(LONE, "new").policy, PARTITION_SAFE);
    assert_int_equal(view_of(LONE, "loose").policy, PARTITION_AVAILABLE);
}

static void test_a_change_counts_once_it_is_final(void **state)
{
    struct err err;
    json_auto_t *strict = json_pack("{s:s}", "policy", "Strict");
    (void)state;
    put_namespace(0, API_CREATE, "loose", LABEL("\"Available\""));
    await_policy("loose", PARTITION_AVAILABLE);

    isolate();
    put_namespace(LONE, API_CREATE, "new", LABEL("\"Available\""));
    put_namespace(LONE, API_UPDATE, "default", LABEL("\"Available\""));
    put_namespace(LONE, API_UPDATE, "loose", "\"labels\":{}");
    assert_int_equal(
        partition_config_update(api[LONE].ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME, strict, &err),
        0);
    check_the_final_policies();
    restart(LONE);
    check_the_final_policies();

    cluster_link_all(cluster, LONE, true);
    await_policy(NULL, PARTITION_STRICT);
    await_policy("loose", PARTITION_STRICT);
    await_policy("new", PARTITION_AVAILABLE);
    await_policy("default", PARTITION_AVAILABLE);
}

static void test_a_recreated_namespace_keeps_its_final_policy(void **state)
{
    (void)state;
    put_namespace(0, API_CREATE, "again", LABEL("\"Available\""));
    await_policy("again", PARTITION_AVAILABLE);
    isolate();
    api_do(&api[LONE], 200, API_DELETE, "namespaces", "", "again", NULL);
    json_auto_t *deleted = api_ok(&api[LONE], 200, API_GET, "namespaces", "", "again", NULL);
    json_object_set_new(deleted, "spec", json_object());
    mem_auto char *finalized = json_dumps(deleted, 0);
    api_do(&api[LONE], 200, API_UPDATE, "namespaces/finalize", "", "again", finalized);
    put_namespace(LONE, API_CREATE, "again", LABEL("\"Strict\""));
    restart(LONE);
    assert_int_equal(view_of(LONE, "again").policy, PARTITION_AVAILABLE);
}

static void test_an_invalid_label_is_refused(void **state)
{
    (void)state;
    api_fails(&api[0], 422,
              "Namespace \"a\" is invalid: metadata.labels[katena.io/partition-policy]: Unsupported value: "
              "\"safe\": supported values: \"Available\", \"Safe\", \"Strict\"",
              API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"a\"," LABEL("\"safe\"") "}}");

    /* One that an earlier release has stored may stay. */
    json_auto_t *stored = json_loads("{\"metadata\":{\"name\":\"a\"," LABEL("\"safe\"") "}}", 0, NULL);
    struct field_errors errors = {0};
    kind_rules(api_kind("namespaces"))->validate(&errors, stored, stored);
    assert_int_equal(errors.count, 0);
}

static void test_an_earlier_release_suspends_the_policy(void **state)
{
    (void)state;
    cluster_report_level(&cluster->nodes[LONE], PROGRAM_LEVEL_PARTITION - 1);
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
    isolate();
    restart(0);
    assert_int_equal(view_of(0, NULL).policy, PARTITION_AVAILABLE);
    for (size_t i = 0; i < API_NODES; i++)
        cluster_link_all(cluster, i, true);
    cluster_report_level(&cluster->nodes[LONE], PROGRAM_LEVEL_PARTITION);
    await_policy(NULL, PARTITION_SAFE);
}

static int64_t heard_at(void *at_us, const uint8_t key[TX_KEY_SIZE])
{
    (void)key;
    return *(int64_t *)at_us;
}

static bool never(void *arg, const uint8_t key[TX_KEY_SIZE])
{
    (void)arg, (void)key;
    return false;
}

static void test_the_last_contact_outlives_a_restart(void **state)
{
    static int64_t contact_us = 12345;
    (void)state;
    api_partition_attach(
        api[LONE].server,
        &(struct partition_link){.arg = &contact_us, .heard_us = heard_at, .runs_first_release = never});
    assert_true(view_of(LONE, NULL).majority);
    assert_int_equal(view_of(LONE, NULL).minority_since_us, 0);
    assert_int_equal(view_of(LONE, NULL).heard_us, contact_us);
    isolate();
    assert_int_equal(view_of(LONE, NULL).minority_since_us, contact_us);
    restart(LONE);
    assert_false(view_of(LONE, NULL).majority);
    assert_int_equal(view_of(LONE, NULL).minority_since_us, contact_us);
    assert_true(view_of(0, NULL).majority && view_of(0, NULL).quorum);
}

static void count_call(void *calls)
{
    ++*(atomic_int *)calls;
}

static void test_the_last_survivor_is_the_majority(void **state)
{
    atomic_int calls = 0;
    (void)state;
    isolate();
    struct client *client = api_local_client(api[LONE].server, "system:test", api_masters, 2);
    api_do(&api[LONE], 201, API_CREATE, "nodes", "", "", TAINTED("node-0"));
    assert_false(view_of(LONE, NULL).majority);
    client_on_members(client, count_call, &calls);
    api_do(&api[LONE], 201, API_CREATE, "nodes", "", "", TAINTED("node-1"));
    assert_true(view_of(LONE, NULL).majority);
    assert_false(view_of(LONE, NULL).quorum);
    assert_true(calls > 0);
    api_local_client_free(client);
}

static json_t *create_config(size_t node, const char *name)
{
    mem_auto char *body = mem_printf("{\"metadata\":{\"name\":\"%s\"}}", name);
    return api_ok(&api[node], 201, API_CREATE, "configmaps", "default", "", body);
}

static bool is_final(struct cluster *unused, void *object)
{
    (void)unused;
    return api_is_final(api[0].server, object);
}

static bool has_grown(struct cluster *unused, void *height)
{
    struct ledger_state state;
    (void)unused;
    ledger_state(api[LONE].ledger, &state);
    return state.head_height > *(uint64_t *)height;
}

static void *notice_after_a_block(void *height)
{
    cluster_wait(has_grown, cluster, height);
    for (size_t i = 0; i < LONE; i++) {
        cluster_post(&cluster->nodes[i], PARCEL_DOWN, cluster->nodes[LONE].key, NULL, 0);
        cluster_post(&cluster->nodes[LONE], PARCEL_DOWN, cluster->nodes[i].key, NULL, 0);
    }
    return NULL;
}

static void test_an_object_created_before_the_silence_is_noticed(void **state)
{
    struct ledger_state before;
    pthread_t thread;
    (void)state;
    ledger_state(api[LONE].ledger, &before);
    pthread_mutex_lock(&cluster->links_lock);
    for (size_t i = 0; i < LONE; i++)
        cluster->linked[i][LONE] = cluster->linked[LONE][i] = false;
    pthread_mutex_unlock(&cluster->links_lock);
    pthread_create(&thread, NULL, notice_after_a_block, &before.head_height);
    json_auto_t *early = create_config(LONE, "early");
    pthread_join(thread, NULL);
    assert_true(cluster_wait(reaches, cluster, &(uint32_t){1}));
    assert_true(api_created_on_this_side(api[LONE].server, early));
}

static void test_what_was_created_on_this_side(void **state)
{
    (void)state;
    json_auto_t *old = create_config(LONE, "old");
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
    /* Acknowledged by another node, and most likely not final yet. */
    json_auto_t *shared = create_config(LONE, "shared");
    isolate();
    json_auto_t *own = create_config(LONE, "own");
    json_auto_t *changed = api_ok(&api[LONE], 200, API_UPDATE, "configmaps", "default", "old",
                                  "{\"metadata\":{\"name\":\"old\"},\"data\":{\"a\":\"b\"}}");
    for (int run = 0; run < 2; run++) {
        assert_true(api_created_on_this_side(api[LONE].server, own));
        assert_false(api_created_on_this_side(api[LONE].server, shared));
        assert_false(api_created_on_this_side(api[LONE].server, changed));
        assert_true(api_is_final(api[LONE].server, old));
        assert_false(api_is_final(api[LONE].server, changed));
        restart(LONE);
    }

    json_auto_t *winner = create_config(0, "winner");
    assert_true(cluster_wait(is_final, cluster, winner));
    cluster_link_all(cluster, LONE, true);
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
    json_auto_t *merged = api_ok(&api[LONE], 200, API_GET, "configmaps", "default", "own", NULL);
    assert_true(api_is_final(api[LONE].server, merged));
    assert_false(api_is_final(api[LONE].server, own)); /* a version of the abandoned branch */
    assert_false(api_created_on_this_side(api[LONE].server, merged));
}

static bool is_majority(struct cluster *unused, void *arg)
{
    (void)unused, (void)arg;
    return view_of(LONE, NULL).majority;
}

static void test_a_node_that_connects_while_it_starts_catches_up_first(void **state)
{
    (void)state;
    restart(LONE);
    json_decref(create_config(0, "missed"));
    cluster_post(&cluster->nodes[LONE], PARCEL_UP, cluster->nodes[0].key, NULL, 0); /* nothing follows */
    assert_true(cluster_wait(reaches, cluster, &(uint32_t){2}));
    struct partition_agent *agent = partition_agent_start(api[LONE].server);
    assert_false(view_of(LONE, NULL).majority);

    cluster_post(&cluster->nodes[LONE], PARCEL_DOWN, cluster->nodes[0].key, NULL, 0);
    cluster_link_all(cluster, LONE, true);
    assert_true(cluster_wait(is_majority, cluster, NULL));
    json_decref(api_ok(&api[LONE], 200, API_GET, "configmaps", "default", "missed", NULL));
    partition_agent_stop(agent);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    TEST(test_a_change_counts_once_it_is_final),
    TEST(test_a_recreated_namespace_keeps_its_final_policy),
    TEST(test_an_invalid_label_is_refused),
    TEST(test_an_earlier_release_suspends_the_policy),
    TEST(test_the_last_contact_outlives_a_restart),
    TEST(test_the_last_survivor_is_the_majority),
    TEST(test_an_object_created_before_the_silence_is_noticed),
    TEST(test_what_was_created_on_this_side),
    TEST(test_a_node_that_connects_while_it_starts_catches_up_first),
};
UNIT_MAIN(tests)
