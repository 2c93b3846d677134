/* Nodes whose programs differ: who says what in the chain, and whose work is whose. */
#include "ledger_cluster.h"

#define NODES 3
#define WORKS 100

static const struct ledger_kind pods = {"", "pods"}, jobs = {"batch", "jobs"},
                                things = {"example.com", "things"};

/* A node of the first release: it says nothing, whatever the chain has of it. */
static _Atomic int silent = -1;

static bool says_program(void *arg, const uint8_t *key)
{
    const struct cluster_node *node = arg;
    return silent < 0 || memcmp(node->cluster->nodes[silent].key, key, TX_KEY_SIZE) != 0;
}

static int open_cluster(void **state)
{
    struct cluster *cluster = cluster_new(NODES);
    silent = -1;
    for (size_t i = 0; i < NODES; i++) {
        cluster->nodes[i].ops.says_program = says_program;
        ledger_attach_peers(cluster->nodes[i].ledger, &cluster->nodes[i].ops);
    }
    *state = cluster;
    return 0;
}

static int close_cluster(void **state)
{
    cluster_free(*state);
    return 0;
}

/* As a node does when it starts. */
static void say(struct cluster *cluster, size_t i, const char *kinds)
{
    struct err err;
    struct registry_validator v = cluster_validator(&cluster->nodes[i]);
    v.program.level = 1;
    snprintf(v.program.kinds, sizeof(v.program.kinds), "%s", kinds);
    if (ledger_ensure_registered(cluster->nodes[i].ledger, &v, &err))
        fail_msg("%s", err.message);
}

/* Which nodes have a part of such work, as digits; "?" when any piece has not exactly one owner. */
static void owners(struct cluster *cluster, const struct ledger_kind *kind, char out[NODES + 1])
{
    bool owns[NODES] = {false};
    size_t count = 0;
    for (int work = 0; work < WORKS; work++) {
        int found = 0;
        for (size_t i = 0; i < NODES; i++) {
            bool mine = ledger_owns(cluster->nodes[i].ledger, kind, &work, sizeof(work));
            found += mine;
            owns[i] |= mine;
        }
        if (found != 1) {
            snprintf(out, NODES + 1, "?");
            return;
        }
    }
    for (size_t i = 0; i < NODES; i++)
        if (owns[i])
            out[count++] = (char)('0' + i);
    out[count] = '\0';
}

struct expectation {
    const struct ledger_kind *kind;
    const char *owners;
};

static bool is_met(struct cluster *cluster, void *arg)
{
    const struct expectation *expected = arg;
    char found[NODES + 1];
    owners(cluster, expected->kind, found);
    return !strcmp(found, expected->owners);
}

static void expect_owners(struct cluster *cluster, const struct ledger_kind *kind, const char *wanted)
{
    struct expectation expected = {kind, wanted};
    char found[NODES + 1];
    if (!cluster_wait(is_met, cluster, &expected)) {
        owners(cluster, kind, found);
        fail_msg("%s: \"%s\", not \"%s\"", kind ? kind->resource : "all", found, wanted);
    }
}

static void test_work_goes_to_those_who_can_do_it(void **state)
{
    struct cluster *cluster = *state;
    expect_owners(cluster, &pods, "012");
    expect_owners(cluster, NULL, "012");
    say(cluster, 1, "batch:jobs");
    say(cluster, 2, "batch:jobs example.com:things");
    expect_owners(cluster, &pods, "012");
    expect_owners(cluster, &jobs, "12");
    expect_owners(cluster, &things, "2");
    expect_owners(cluster, NULL, "2");
}

/* What the nodes that are not silent say. */
static bool overlook_jobs(struct cluster *cluster, void *arg)
{
    const bool *wanted = arg;
    return ledger_overlooks(cluster->nodes[0].ledger, &jobs) == *wanted &&
           ledger_overlooks(cluster->nodes[1].ledger, &jobs) == *wanted;
}

/* The chain has what the later program said; it is not there any more. */
static void test_a_node_that_went_back(void **state)
{
    struct cluster *cluster = *state;
    say(cluster, 1, "batch:jobs");
    say(cluster, 2, "batch:jobs");
    expect_owners(cluster, &jobs, "12");
    say(cluster, 0, "");
    assert_true(cluster_wait(overlook_jobs, cluster, &(bool){false}));
    cluster_link_all(cluster, 2, false);
    silent = 2;
    cluster_link_all(cluster, 2, true);
    assert_true(cluster_wait(overlook_jobs, cluster, &(bool){true}));
    assert_false(ledger_overlooks(cluster->nodes[0].ledger, &pods));
    struct ledger *others[] = {cluster->nodes[0].ledger, cluster->nodes[1].ledger};
    int64_t end = clock_mono_us() + CLUSTER_PATIENCE_US;
    for (int work = 0; work < WORKS; work++)
        while (ledger_owns(others[0], &jobs, &work, sizeof(work)) ||
               !ledger_owns(others[1], &jobs, &work, sizeof(work))) {
            assert_true(clock_mono_us() < end);
            usleep(2000);
        }
}

static bool has_kinds(struct cluster *cluster, void *arg)
{
    struct registry_validator *all;
    const struct cluster_node *node = arg;
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(cluster->nodes[0].ledger->store);
    size_t count = registry_load(&all, ops, snapshot);
    ops->snapshot_end(snapshot);
    const struct registry_validator *found = registry_find(all, count, node->key);
    bool has =
        found && !strcmp(found->program.kinds, "batch:jobs") && !strcmp(found->addresses[0], "moved:1");
    free(all);
    return has;
}

/* The first release writes what it knows of the object. */
static void test_what_is_dropped_is_said_again(void **state)
{
    struct err err;
    struct cluster *cluster = *state;
    say(cluster, 1, "batch:jobs");
    struct registry_validator v = cluster_validator(&cluster->nodes[1]);
    snprintf(v.addresses[0], sizeof(v.addresses[0]), "moved:1");
    assert_int_equal(ledger_register_validator(cluster->nodes[0].ledger, &v, &err), 0);
    assert_true(cluster_wait(has_kinds, cluster, &cluster->nodes[1]));
    expect_owners(cluster, &jobs, "1");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_work_goes_to_those_who_can_do_it, open_cluster, close_cluster),
    cmocka_unit_test_setup_teardown(test_a_node_that_went_back, open_cluster, close_cluster),
    cmocka_unit_test_setup_teardown(test_what_is_dropped_is_said_again, open_cluster, close_cluster),
};
UNIT_MAIN(tests)
