/* Copies of real folders, and the decisions about kept volumes. */
#include "unit.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "json_text.h"
#include "replication/kept_placement_plan.h"
#include "replication/replication_internal.h"
#include "replication/retained_plan.h"
#include "scratch.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)

static struct blob copy_of(const struct copy_place *at, const char *folder, struct copy_memory *memory)
{
    struct blob index;
    assert_int_equal(copy_make(at, folder, memory, 0, &index, NULL), 0);
    assert_int_equal(copy_commit(at, memory, NULL), 0);
    return index;
}

static void a_second_copy_adds_what_has_changed(void **state)
{
    (void)state;
    struct scratch dir;
    atomic_bool stopping = false;
    struct copy_memory memory = {0};
    scratch_make_in_memory(&dir);
    assert_int_equal(chdir(dir.path), 0);
    struct copy_place at = {.blobs = blobs_new(dir.path, NULL), .shelf = "s", .stopping = &stopping};
    sh("mkdir a b; head -c 4M /dev/urandom >a/large; head -c 3M /dev/urandom | split -b 8k - a/small; "
       "truncate -s 1M a/hole");
    struct blob first = copy_of(&at, "a", &memory);
    assert_in_range(memory.bytes, 7 << 20, 15 << 19); /* without the hole */
    sh("cat blobs/s/* | wc -c >size; echo new >a/first; echo changed | dd of=a/large seek=3000 conv=notrunc "
       "status=none");
    struct blob second = copy_of(&at, "a", &memory);
    sh("[ $(($(cat blobs/s/* | wc -c) - $(cat size))) -lt 2000000 ]");

    mem_auto char *id = copy_id(&second);
    json_auto_t *ids = json_pack("[s]", id);
    assert_true(copy_is_whole(&at, &first));
    copy_keep_only(&at, ids);
    assert_false(copy_is_whole(&at, &first));
    assert_int_equal(copy_restore(&at, &second, "b", NULL), 0);
    sh("diff -r a b");
    copy_forget(&memory);
    struct blob again = copy_of(&at, "b", &memory);
    assert_string_equal(again.digest, second.digest);

    assert_int_equal(copy_make(&at, "b", &memory, clock_wall_us(), &again, NULL), 0);
    assert_int_equal(copy_make(&at, "b", &memory, 1, &again, NULL), ERR_CONFLICT);
    at.deadline_us = 1;
    assert_int_equal(copy_make(&at, "b", &memory, clock_wall_us(), &again, NULL), ERR_TIMEOUT);
    blobs_free(at.blobs);
    scratch_remove(&dir);
}

/* Node a holds the volume and is lost; b has the newest copy, c an older one, d has an older program. */
static struct kept_view v;

static int begin(void **state)
{
    (void)state;
    v.volume = jq("{'metadata':{'name':'v'},'spec':{}}");
    local_volume_place(v.volume, "a", "/a/v_0");
    v.state =
        jq("{'on':{'c':{'id':'old','number':9,'of':'/c/v_x'},'b':{'id':'new','number':10,'of':'/a/v_0'}}}");
    v.pods = jq("[{'metadata':{},'spec':{'nodeName':'a'}}]");
    v.nodes = jq("{'a':{},'d':{},'b':{'status':{'declaredFeatures':['VolumeCopies']}},"
                 "'c':{'metadata':{'labels':{'gpu':'yes'}},'status':{'declaredFeatures':['VolumeCopies']}}}");
    v.live = jq("{'b':true,'c':true,'d':true}");
    v.partition = (struct partition_view){0};
    return 0;
}

static int end(void **state)
{
    (void)state;
    json_decref(json_pack("[ooooo]", v.volume, v.state, v.pods, v.nodes, v.live));
    json_decref(v.placement);
    v.placement = NULL;
    return 0;
}

static void only_the_pods_from_before_are_left_behind(void **state)
{
    (void)state;
    json_t *pod = json_array_get(v.pods, 0);
    json_set_str(json_at(pod, "metadata"), "creationTimestamp", "2026-01-01T10:00:00Z");
    json_object_set_new(v.state, "failed", jq("{'b':true}"));
    assert_false(kept_is_abandoned(v.volume, v.state));
    json_object_set_new(v.state, "failed", jq("{'a':true}"));
    assert_true(kept_is_abandoned(v.volume, v.state));
    json_object_set_new(v.live, "a", json_true());
    kept_note_leaving(&v, "new");
    assert_false(kept_is_abandoned(v.volume, v.state));
    assert_true(json_bool_at(v.state, "from", "lost"));
    local_volume_place(v.volume, "b", "/b/v_1");
    assert_false(kept_pod_is_left_behind(&v, pod, "a")); /* its replica may still win a comparison */
    json_set_str(json_at(v.state, "from"), "abandoned", "2026-01-01T10:00:00Z");
    assert_true(kept_pod_is_left_behind(&v, pod, "a"));
    assert_false(kept_pod_is_left_behind(&v, pod, "c"));
    local_volume_place(v.volume, "a", "/a/v_1");
    assert_false(kept_pod_is_left_behind(&v, pod, "a"));
    local_volume_place(v.volume, "b", "/b/v_1");
    json_set_str(json_at(pod, "metadata"), "creationTimestamp", "2026-01-01T10:01:00Z");
    assert_false(kept_pod_is_left_behind(&v, pod, "a"));
}

static void it_follows_an_evicted_pod_to_where_that_may_run(void **state)
{
    (void)state;
    json_t *pod = json_array_get(v.pods, 0);
    assert_false(kept_wanted_elsewhere(&v));
    json_set_str(json_at(pod, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    assert_true(kept_wanted_elsewhere(&v));
    assert_int_equal(kept_rank(&v, "b") + kept_rank(&v, "c"), 1);
    assert_int_equal(kept_rank(&v, "d"), -1);
    json_object_set_new(json_at(pod, "spec"), "nodeSelector", jq("{'gpu':'yes'}"));
    assert_int_equal(kept_rank(&v, "b"), -1);
    assert_int_equal(kept_rank(&v, "c"), 0);
    json_object_set_new(v.live, "a", json_true());
    assert_false(kept_wanted_elsewhere(&v)); /* it still ends there */

    /* One that has moved is followed, but only from the directory that it left. */
    json_array_set_new(
        v.pods, 0, jq("{'metadata':{'annotations':{'katena.io/brings':'w_0,v_0'}},'spec':{'nodeName':'b'}}"));
    assert_false(kept_drained(&v)); /* any user can write that */
    json_object_set_new(json_array_get(v.pods, 0), "status",
                        jq("{'conditions':[{'type':'PodScheduled','reason':'Moved'}]}"));
    assert_true(kept_drained(&v));
    assert_int_equal(kept_rank(&v, "b"), 0);
    assert_int_equal(kept_rank(&v, "c"), -1);
    local_volume_place(v.volume, "a", "/a/v_0x");
    assert_false(kept_drained(&v));
}

static void an_unused_volume_leaves_a_cordoned_node_for_where_its_last_pod_may_run(void **state)
{
    (void)state;
    json_auto_t *pod = jq("{'spec':{'nodeSelector':{'gpu':'yes'}}}"), *local = jq("{'spec':{}}");
    json_object_set_new(v.live, "a", json_true());
    json_object_set_new(json_at(v.nodes, "a"), "spec", jq("{'unschedulable':true}"));
    assert_false(kept_drained(&v));
    json_array_clear(v.pods);
    assert_true(kept_drained(&v));
    v.placement = json_array();
    kept_placement_add_pod(v.placement, pod);
    assert_int_equal(kept_rank(&v, "b"), -1);
    assert_int_equal(kept_rank(&v, "c"), 0);
    local_volume_place(local, "a", "/a/other"); /* the pod could not follow */
    kept_placement_add_volume(v.placement, local);
    assert_int_equal(kept_rank(&v, "c"), -1);
}

static void assert_condition(const char *status, const char *reason, const char *part)
{
    json_auto_t *condition = kept_condition(&v, NULL);
    assert_string_equal(json_str(condition, "status"), status);
    assert_string_equal(json_str(condition, "reason"), reason);
    assert_non_null(strstr(json_str(condition, "message"), part));
}

static void kept_means_that_some_node_could_take_over(void **state)
{
    (void)state;
    json_object_set_new(v.state, "lacking", jq("{'c':3000000}"));
    assert_condition("True", "Copied", "copied to b");
    assert_int_equal(kept_rank(&v, "c"), 1);
    json_object_set_new(v.state, "lacking", jq("{'b':3000000}"));
    assert_int_equal(kept_rank(&v, "c"), 0);

    json_object_set_new(v.state, "lacking", jq("{'c':3000000}"));
    json_object_set_new(json_at(json_array_get(v.pods, 0), "spec"), "nodeSelector", jq("{'gpu':'yes'}"));
    assert_condition("False", "NoSpace", "c lacks 3 MiB");
    json_object_del(v.state, "lacking");
    assert_condition("True", "Copied", "copied to b");
    json_object_set_new(json_at(v.nodes, "c"), "spec", jq("{'taints':[{'key':'k','effect':'NoSchedule'}]}"));
    assert_condition("False", "NoEligibleNode", "cannot fail over");
}

static void assert_nodes(json_t *names, const char *expected)
{
    json_auto_t *wanted = jq("%s", expected);
    assert_true(json_equal(names, wanted));
    json_decref(names);
}

static void a_backup_is_compared_with_the_newest_reachable_copy(void **state)
{
    (void)state;
    json_set_str(json_at(v.state, "on", "c"), "time", "2026-01-01T10:00:00Z");
    json_set_str(json_at(v.state, "on", "b"), "time", "2026-01-01T12:00:00Z");
    assert_int_equal(kept_source_time_us(&v), kube_time("2026-01-01T12:00:00Z"));
    json_object_del(v.live, "b");
    assert_int_equal(kept_source_time_us(&v), kube_time("2026-01-01T10:00:00Z"));
    json_object_del(v.live, "c");
    assert_int_equal(kept_source_time_us(&v), 0);
}

static void an_allowed_agent_holds_copies_after_servers_and_never_the_volume(void **state)
{
    (void)state;
    json_t *agent = json_object_ensure(json_at(v.nodes, "b"), "metadata"), *on = json_at(v.state, "on");
    json_set_str(json_object_ensure(agent, "annotations"), AGENT_KEY, "00");
    json_object_del(on, "c");
    assert_true(kept_is_barred(&v, "b"));
    assert_false(kept_is_barred(&v, "c"));
    assert_nodes(kept_keepers(&v), "['c']");
    assert_nodes(kept_sources(&v), "['b']");

    json_set_str(json_object_ensure(agent, "labels"), AGENT_ALLOW_REPLICAS, "true");
    assert_nodes(kept_keepers(&v), "['c','b']");
    assert_int_equal(kept_rank(&v, "b"), -1);
    assert_int_equal(kept_rank(&v, "c"), 0);
    json_object_set(on, "c", json_at(on, "b"));
    assert_nodes(kept_sources(&v), "['c','b']");
}

static void an_agent_does_not_take_the_place_of_a_server(void **state)
{
    (void)state;
    json_auto_t *have = jq("['d']"), *copy = jq("{'id':'newer'}");
    json_object_set_new(v.nodes, "d", jq("{'metadata':{'annotations':{'" AGENT_KEY "':'00'}}}"));
    kept_note_copies(&v, have, copy, 1);
    assert_nodes(kept_sources(&v), "['d','b']");
    json_object_set(json_at(v.state, "on"), "b", json_at(v.state, "on", "d"));
    kept_note_copies(&v, NULL, copy, 1); /* or each round would list the agent again */
    assert_nodes(kept_sources(&v), "['b','d']");
    json_array_set_new(have, 0, json_string("c"));
    kept_note_copies(&v, have, copy, 1);
    assert_nodes(kept_sources(&v), "['c']");
}

static void the_policy_says_which_side_fails_over(void **state)
{
    (void)state;
    json_t *holder = json_at(v.nodes, "a");
    assert_int_equal(kept_failover_delay(&v, 7), 7);
    for (v.partition.policy = PARTITION_SAFE; v.partition.policy <= PARTITION_STRICT; v.partition.policy++) {
        v.partition.majority = false;
        assert_int_equal(kept_failover_delay(&v, 7), KEPT_NEVER);
        v.partition.majority = true;
        assert_int_equal(kept_failover_delay(&v, 7), 7);
    }
    v.partition.policy = PARTITION_SAFE;
    json_object_set_new(holder, "metadata", jq("{'annotations':{'" PARTITION_AUTONOMOUS "':'true'}}"));
    assert_int_equal(kept_failover_delay(&v, 7), KEPT_NEVER);
    json_object_set_new(holder, "spec", jq("{'taints':[{'key':'" PARTITION_OUT_OF_SERVICE "'}]}"));
    assert_int_equal(kept_failover_delay(&v, 7), 0);
    json_object_set_new(v.live, "a", json_true());
    assert_int_equal(kept_failover_delay(&v, 7), KEPT_NEVER);
}

static void under_strict_a_pod_counts_until_it_is_gone(void **state)
{
    (void)state;
    json_t *pod = json_array_get(v.pods, 0);
    json_set_str(json_at(pod, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    v.partition = (struct partition_view){.policy = PARTITION_STRICT, .majority = true};
    assert_false(kept_wanted_elsewhere(&v));
    local_volume_place(v.volume, "b", "/b/v_x");
    assert_false(kept_pod_is_stranded(&v, pod));
    v.partition.policy = PARTITION_SAFE;
    assert_true(kept_pod_is_stranded(&v, pod));

    v.partition.policy = PARTITION_STRICT;
    local_volume_place(v.volume, "a", "/a/v_0");
    json_array_set_new(v.pods, 0, jq("{'metadata':{},'spec':{}}"));
    assert_true(kept_wanted_elsewhere(&v));
}

static void an_own_directory_counts_unless_a_copy_is_newer(void **state)
{
    (void)state;
    json_auto_t *earlier = jq("{'held':true}"), *undone = jq("{'held':true,'base':'new'}");
    assert_false(kept_is_ahead(&v, "/c/v_x", earlier));
    assert_true(kept_is_ahead(&v, "/c/v_y", undone));
    json_object_del(v.live, "b");
    assert_true(kept_is_ahead(&v, "/c/v_x", earlier));
}

static void without_a_copy_an_undecided_replica_counts(void **state)
{
    (void)state;
    json_auto_t *held = jq("{'held':true}"), *unused = jq("{}"), *stale = jq("{'held':true,'stale':true}");
    json_auto_t *reverted = jq("{'held':true,'lineage':{'reverted':true}}");
    assert_false(kept_is_ahead(&v, "/c/v_y", held));
    kept_set_copies(&v, json_object());
    assert_true(kept_is_ahead(&v, "/c/v_y", held));
    assert_false(kept_is_ahead(&v, "/c/v_y", unused));
    assert_false(kept_is_ahead(&v, "/c/v_y", stale));
    assert_false(kept_is_ahead(&v, "/c/v_y", reverted));
    json_object_set_new(v.state, "displaced", jq("{'/c/v_y':{'node':'c'}}"));
    assert_false(kept_is_ahead(&v, "/c/v_y", held));
}

/* After a failover the only copy is on the holder, and the first attempt at another fails. */
static void the_numbers_of_copies_never_begin_again(void **state)
{
    (void)state;
    json_auto_t *nobody = json_array(), *a = jq("['a']"), *copy = jq("{'id':'next'}");
    json_object_del(json_object_get(v.state, "on"), "c");
    local_volume_place(v.volume, "b", "/b/v_x");
    kept_note_copies(&v, nobody, copy, 2);
    assert_null(kept_newest_copy(&v));
    for (int repeats = 0; repeats < 2; repeats++) {
        kept_note_copies(&v, a, copy, 2);
        assert_int_equal(json_int_or(0, v.state, "on", "a", "number"), 11);
    }
    kept_set_copies(&v, jq("{'c':{'id':'old','number':9}}"));
    assert_int_equal(kept_last_number(&v), 11);
}

static void only_what_the_volume_has_had_is_spare(void **state)
{
    (void)state;
    json_auto_t *held = jq("{'held':true,'base':'other'}"), *unused = jq("{'base':'other'}");
    assert_true(kept_is_spare(&v, "/c/v_x", held, "new"));
    assert_false(kept_is_spare(&v, "/c/v_x", held, "other"));
    assert_true(kept_is_spare(&v, "/c/v_x", unused, "other"));
    assert_false(kept_is_spare(&v, "/c/v_x", unused, "written"));

    /* It may move on before the node that it has left has looked. */
    for (char id[] = "a"; *id <= 'j'; ++*id)
        kept_note_leaving(&v, id);
    assert_false(kept_is_spare(&v, "/c/v_x", held, "a"));
    assert_true(kept_is_spare(&v, "/c/v_x", held, "b") && kept_is_spare(&v, "/c/v_x", held, "j"));
}

static void an_older_copy_counts_until_there_are_enough(void **state)
{
    (void)state;
    json_auto_t *copy = jq("{'id':'newest'}"), *one = jq("['c']"), *two = jq("['c','d']");
    kept_note_copies(&v, one, copy, 2);
    assert_string_equal(json_str(v.state, "on", "b", "id"), "new");
    kept_note_copies(&v, two, copy, 2);
    assert_null(json_at(v.state, "on", "b"));
    assert_int_equal(json_int_or(0, v.state, "on", "d", "number"), 11);
}

static void bad_parameters_are_refused(void **state)
{
    (void)state;
    static const char *const cases[][2] = {{"copies", "1"},
                                           {"copies", "0"},
                                           {"every", "1ms"},
                                           {"failoverAfter", "soon"},
                                           {"sizeLimit", "Always"}};
    json_auto_t *claim = jq("{'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *class =
            json_pack("{ss s{ss}}", "provisioner", STORAGE_KEPT, "parameters", cases[i][0], cases[i][1]);
        json_auto_t *volume = local_volume_new(claim, class, "/s", "a", NULL);
        assert_int_equal(storage_is_kept(volume), i == 0);
    }
}

static void a_retained_replica_keeps_its_tenant_and_policy(void **state)
{
    (void)state;
    json_auto_t *volume =
        json_pack("{s{ss ss} s{ss}}", "metadata", "name", "v", "creationTimestamp", "2026-02-01T00:00:00Z",
                  "spec", "persistentVolumeReclaimPolicy", "Retain");
    json_auto_t *note = kept_note(volume, NULL, true);
    json_auto_t *why = json_pack("{ss ss}", "node", "a", "time", "2026-04-01T00:00:00Z");
    json_auto_t *replica = retained_replica("/s/v_0", note, why);
    json_auto_t *own = json_pack("{s{ss}}", "metadata", "creationTimestamp", "2026-01-01T00:00:00Z");
    json_auto_t *recreated = json_pack("{s{ss}}", "metadata", "creationTimestamp", "2026-03-01T00:00:00Z");
    assert_true(retained_may_claim(replica, own));
    assert_false(retained_may_claim(replica, recreated));
    retained_unmark(replica);
    assert_string_equal(json_str_or_empty(replica, "spec", "persistentVolumeReclaimPolicy"), "Retain");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static void a_long_name_is_not_shortened_to_a_dot(void **state)
{
    (void)state;
    mem_auto char *claim = mem_printf("%0229d.example", 7),
                  *name = retained_name_beside(claim, "-left-", "pv");
    assert_ptr_equal(strstr(name, "7-left-"), name + 228);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_second_copy_adds_what_has_changed),
    TEST(only_the_pods_from_before_are_left_behind),
    TEST(it_follows_an_evicted_pod_to_where_that_may_run),
    TEST(an_unused_volume_leaves_a_cordoned_node_for_where_its_last_pod_may_run),
    TEST(kept_means_that_some_node_could_take_over),
    TEST(a_backup_is_compared_with_the_newest_reachable_copy),
    TEST(an_allowed_agent_holds_copies_after_servers_and_never_the_volume),
    TEST(an_agent_does_not_take_the_place_of_a_server),
    TEST(the_policy_says_which_side_fails_over),
    TEST(under_strict_a_pod_counts_until_it_is_gone),
    TEST(an_own_directory_counts_unless_a_copy_is_newer),
    TEST(without_a_copy_an_undecided_replica_counts),
    TEST(the_numbers_of_copies_never_begin_again),
    TEST(only_what_the_volume_has_had_is_spare),
    TEST(an_older_copy_counts_until_there_are_enough),
    cmocka_unit_test(bad_parameters_are_refused),
    cmocka_unit_test(a_retained_replica_keeps_its_tenant_and_policy),
    cmocka_unit_test(a_long_name_is_not_shortened_to_a_dot),
};
UNIT_MAIN(tests)
