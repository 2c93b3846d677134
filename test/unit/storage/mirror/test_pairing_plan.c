/* What the servers decide for a mirrored volume, and what agents may do to its record. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "mirror/mirror_record.h"
#include "mirror/pairing_plan.h"
#include "mirror/replica.h"
#include "replication/kept_placement_plan.h"
#include "volume/local/local_volume_plan.h"

static struct pairing_view v;
static json_t *pods, *placement;

static void add_node(const char *name, const char *ready)
{
    json_object_set_new(
        v.nodes, name,
        jq("{'metadata':{'name':'%s'},'spec':{},'status':{'declaredFeatures':['VolumeCopies',"
           "'AgentVolumeCopies','MirroredVolumes'],'conditions':[{'type':'Ready','status':'%s'}]}}",
           name, ready));
}

static void make_agent(const char *name, const char *allowed)
{
    json_object_update_new(
        json_at(v.nodes, name, "metadata"),
        jq("{'annotations':{'katena.io/agent-key':'00'},'labels':{'katena.io/allow-replicas':'%s'}}",
           allowed));
}

static void change(json_t *members)
{
    json_object_update_recursive(v.record, members);
    json_decref(members);
}

static int begin(void **state)
{
    (void)state;
    pods = json_array();
    placement = kept_placement_default();
    v = (struct pairing_view){.nodes = json_object(), .pods = pods, .placement = placement, .servers = 3};
    v.leader = v.record = jq(
        "{'id':'abcdefghijkl','epoch':3,'pair':1,'primary':'a','secondary':'b','inSync':true,'started':true,"
        "'replicas':{'a':{'state':'Replicating'},'b':{'state':'Consistent'}}}");
    add_node("a", "True");
    add_node("b", "True");
    add_node("c", "True");
    return 0;
}

static int end(void **state)
{
    (void)state;
    json_decref(v.record);
    json_decref(v.nodes);
    json_decref(pods);
    json_decref(placement);
    return 0;
}

static const char *after_update(const char *member)
{
    pairing_update(&v);
    return json_str_or_empty(v.record, member);
}

static void assert_condition(const char *reason, const char *text)
{
    struct pairing_condition condition = pairing_condition(&v);
    mem_auto char *message = condition.message;
    assert_string_equal(condition.reason, reason);
    assert_int_equal(condition.holds, !strcmp(reason, "InSync") || !strcmp(reason, "Verifying"));
    assert_non_null(strstr(message, text));
}

static void degrade(void)
{
    change(jq("{'inSync':false,'replicas':{'a':{'state':'Alone'}}}"));
}

static void test_a_healthy_volume_is_left_alone(void **state)
{
    (void)state;
    json_auto_t *before = json_deep_copy(v.record);
    assert_int_equal(pairing_update(&v), 0);
    assert_true(json_equal(before, v.record));
    assert_condition("InSync", "Any one node");
    v.servers = 2;
    assert_condition("InSync", "add a third server");
}

static void test_a_lost_secondary_is_replaced_after_ten_minutes(void **state)
{
    (void)state;
    degrade();
    add_node("b", "Unknown");
    v.unpaired_us = PAIRING_REPLACE_US - 5;
    assert_int_equal(pairing_update(&v), 5);
    assert_condition("Degraded", "node b is not connected");
    v.unpaired_us = PAIRING_REPLACE_US;
    add_node("c", "False");
    assert_string_equal(after_update("secondary"), "b");
    add_node("c", "True");
    assert_string_equal(after_update("secondary"), "c");
    assert_int_equal(json_int_or(0, v.record, "pair"), 2);
    assert_null(json_at(v.record, "replicas", "b"));
}

static void test_an_old_replica_stays_while_the_primary_is_lost(void **state)
{
    (void)state;
    degrade();
    add_node("a", "Unknown");
    make_agent("b", "false");
    v.unpaired_us = PAIRING_REPLACE_US;
    assert_string_equal(after_update("secondary"), "b");
    assert_condition("PrimaryLost", "katena volume promote");
}

static void test_nodes_that_cannot_are_not_paired(void **state)
{
    (void)state;
    degrade();
    json_object_del(v.record, "started");
    change(jq("{'replicas':{'b':{'unable':true,'problem':'no space'}}}"));
    assert_string_equal(after_update("secondary"), "c");
    assert_null(json_at(v.record, "started"));
    assert_true(pairing_awaits_connection(&v));
    v.awaited_us = PAIRING_CONNECT_US;
    assert_string_equal(after_update("secondary"), "");
    assert_true(json_bool_at(v.record, "started"));
    assert_non_null(strstr(json_str(v.record, "refused", "c"), "51822"));
    assert_condition("NoReplica", "Node b cannot have one: no space");
    v.unpaired_us = PAIRING_REPLACE_US;
    assert_string_not_equal(after_update("secondary"), "");
}

static void test_a_node_fills_one_new_replica_at_a_time(void **state)
{
    (void)state;
    json_auto_t *resyncs = v.resyncs = jq("{'pv':{'primary':'a','secondary':'b','storage':'4Gi'}}");
    json_t *other = json_at(resyncs, "pv");
    json_object_clear(v.record);
    change(jq("{'id':'abcdefghijkl','primary':'a','storage':'1Gi'}"));
    assert_true(pairing_resyncs(other));
    assert_string_equal(after_update("secondary"), "");
    assert_null(json_at(v.record, "started"));
    assert_condition("Creating", "waits until the volume pv is in sync");

    /* The candidate's resync counts as well. */
    json_set_str(other, "primary", "c");
    assert_string_equal(after_update("secondary"), "");
    /* That of a much larger volume does not, nor one that cannot proceed. */
    json_set_str(other, "storage", "5Gi");
    assert_string_not_equal(after_update("secondary"), "");
    assert_true(pairing_resyncs(v.record));
    json_object_del(v.record, "secondary");
    json_set_str(other, "storage", "1Gi");
    add_node("c", "Unknown");
    assert_string_equal(after_update("secondary"), "b");
    change(jq("{'replicas':{'b':{'state':'Inconsistent','problem':'I/O error'}}}"));
    assert_false(pairing_resyncs(v.record));
}

static void test_a_lost_secondary_stays_until_its_replacement_can_be_filled(void **state)
{
    (void)state;
    json_auto_t *resyncs = v.resyncs = jq("{'pv':{'primary':'a','secondary':'c'}}");
    assert_false(pairing_resyncs(v.record));
    degrade();
    assert_false(pairing_resyncs(v.record));
    add_node("b", "Unknown");
    v.unpaired_us = PAIRING_REPLACE_US;
    assert_string_equal(after_update("secondary"), "b");
    json_object_clear(resyncs);
    assert_string_equal(after_update("secondary"), "c");
    assert_true(pairing_resyncs(v.record));
}

static void test_a_returning_secondary_gets_time_to_connect(void **state)
{
    (void)state;
    degrade();
    assert_false(pairing_awaits_connection(&v));
    v.unpaired_us = 2 * PAIRING_CONNECT_US;
    change(jq("{'replicas':{'b':{'state':'Inconsistent'}}}"));
    assert_string_equal(after_update("secondary"), "b");
    assert_int_equal(pairing_update(&v), PAIRING_CONNECT_US);
}

static void test_an_agent_needs_the_permission(void **state)
{
    (void)state;
    make_agent("b", "false");
    make_agent("c", "false");
    assert_string_equal(after_update("secondary"), "");
    assert_false(json_bool_at(v.record, "inSync"));
    make_agent("c", "true");
    assert_string_equal(after_update("secondary"), "c");
}

static void assert_waits_for_a_quorum(void)
{
    json_auto_t *before = json_deep_copy(v.record);
    v.lacks_quorum = true;
    pairing_update(&v);
    assert_true(json_equal(before, v.record));
    v.lacks_quorum = false;
    assert_string_equal(after_update("secondary"), "c");
}

static void test_a_deleted_node_is_replaced_only_with_a_quorum(void **state)
{
    (void)state;
    json_object_del(v.nodes, "b");
    assert_waits_for_a_quorum();
}

static void test_a_withdrawn_permission_counts_only_with_a_quorum(void **state)
{
    (void)state;
    make_agent("b", "false");
    assert_waits_for_a_quorum();
}

static void test_an_unreachable_primary_gets_a_secondary_only_with_a_quorum(void **state)
{
    (void)state;
    mirror_record_set_secondary(v.record, NULL);
    json_object_del(v.nodes, "b");
    add_node("a", "Unknown");
    assert_waits_for_a_quorum();
}

static void test_a_primary_that_writes_alone_gets_a_secondary_without_a_quorum(void **state)
{
    (void)state;
    degrade();
    add_node("b", "Unknown");
    v.lacks_quorum = true;
    v.unpaired_us = PAIRING_REPLACE_US;
    assert_string_equal(after_update("secondary"), "c");
}

static void test_a_volume_leaves_a_cordoned_node_after_its_pod(void **state)
{
    (void)state;
    json_object_set_new(json_at(v.nodes, "a", "spec"), "unschedulable", json_true());
    json_array_append_new(
        pods, jq("{'metadata':{'deletionTimestamp':'2026-01-01T00:00:00Z'},'spec':{'nodeName':'a'}}"));
    assert_string_equal(after_update("target"), "");
    json_array_clear(pods);
    assert_string_equal(after_update("target"), "b");
    assert_null(json_at(v.record, "forced"));
    add_node("b", "False");
    assert_string_equal(after_update("target"), "");
}

static void test_only_a_failover_goes_to_a_replica_that_is_not_verified(void **state)
{
    (void)state;
    json_object_set_new(json_at(v.nodes, "a", "spec"), "unschedulable", json_true());
    change(jq("{'replicas':{'b':{'attachment':'second','verified':'first '}}}"));
    assert_string_equal(after_update("target"), "b"); /* the primary's release cannot verify */
    change(jq("{'replicas':{'a':{'attachment':''}}}"));
    assert_string_equal(after_update("target"), "");
    assert_condition("Verifying", "a drain waits");
    change(jq("{'replicas':{'b':{'verified':'second '}}}"));
    assert_string_equal(after_update("target"), "b");
    assert_condition("InSync", "Any one node");

    change(jq("{'replicas':{'b':{'attachment':'third'}}}"));
    add_node("a", "Unknown");
    json_array_append_new(pods, jq("{'metadata':{},'spec':{}}"));
    assert_string_equal(after_update("target"), "b");
}

static void test_a_volume_returns_only_to_an_intact_former_primary(void **state)
{
    (void)state;
    static const char *const obstacles[] = {"{'inSync':true}",
                                            "{'stale':true}",
                                            "{'former':'c'}",
                                            "{'replicas':{'a':{'state':'Alone'}}}",
                                            "{'replicas':{'b':{'state':'Inconsistent'}}}",
                                            "{'replicas':{'b':{'state':'Replicating'}}}"};
    change(jq("{'inSync':false,'former':'b','replicas':{'a':{'state':'Waiting'}}}"));
    for (size_t i = 0; i < sizeof(obstacles) / sizeof(*obstacles); i++) {
        json_auto_t *record = json_deep_copy(v.record), *obstacle = jq("%s", obstacles[i]);
        json_object_update_recursive(record, obstacle);
        assert_false(mirror_record_apply(record, FENCING_PROPOSE_RETURN, "a", "t"));
    }
    assert_false(mirror_record_apply(v.record, FENCING_PROPOSE_RETURN, "b", "t"));
    assert_true(mirror_record_apply(v.record, FENCING_PROPOSE_RETURN, "a", "t"));
    assert_true(mirror_is_primary(v.record, "b") && !json_bool_at(v.record, "inSync"));
}

static void test_a_node_that_is_not_ready_loses_it_with_the_eviction(void **state)
{
    (void)state;
    add_node("a", "Unknown");
    json_array_append_new(pods, jq("{'metadata':{},'spec':{'nodeName':'a'}}"));
    assert_string_equal(after_update("target"), "");
    json_set_str(json_at(json_array_get(pods, 0), "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    assert_string_equal(after_update("target"), "b");
    assert_true(json_bool_at(v.record, "forced"));
}

static void set_ready(const char *name, const char *ready, const char *time)
{
    add_node(name, ready);
    json_set_str(json_array_get(json_at(v.nodes, name, "status", "conditions"), 0), "lastTransitionTime",
                 time);
}

static void test_a_node_that_is_not_ready_loses_it_whatever_its_pods_tolerate(void **state)
{
    (void)state;
    json_array_append_new(pods, jq("{'metadata':{},'spec':{'nodeName':'a'}}"));
    set_ready("a", "Unknown", "2026-01-01T00:00:00Z");
    set_ready("b", "True", "2026-01-01T00:10:00Z"); /* it was away too */
    v.now_us = kube_time("2026-01-01T00:10:00Z") + 1;
    assert_int_equal(pairing_update(&v), PAIRING_DOWN_US - 1);
    assert_null(json_at(v.record, "target"));
    v.now_us += PAIRING_DOWN_US;
    assert_string_equal(after_update("target"), "b");
    assert_true(json_bool_at(v.record, "forced"));
    json_object_set_new(json_at(v.nodes, "b", "spec"), "unschedulable",
                        json_true()); /* the pod may still serve */
    assert_string_equal(after_update("target"), "");
}

static void test_a_primary_whose_disk_hangs_loses_it_to_a_current_replica(void **state)
{
    (void)state;
    json_array_append_new(pods, jq("{'metadata':{},'spec':{'nodeName':'a'}}"));
    change(jq("{'replicas':{'a':{'hung':true}}}"));
    assert_condition("ReplicaFailed", "On node a: the replica's I/O hangs or fails");
    assert_string_equal(after_update("target"), "b");
    assert_true(json_bool_at(v.record, "forced"));
    change(jq("{'inSync':false}"));
    assert_string_equal(after_update("target"), "");
}

/* The pod has been evicted, since the condition no longer says that it is verifying. */
static void test_a_move_does_not_wait_for_a_verification_that_fails(void **state)
{
    (void)state;
    json_object_set_new(json_at(v.nodes, "a", "spec"), "unschedulable", json_true());
    change(jq("{'replicas':{'a':{'attachment':''},'b':{'attachment':'booted'}}}"));
    assert_string_equal(after_update("target"), "");
    change(jq("{'replicas':{'b':{'problem':'drbdsetup has failed'}}}"));
    assert_string_equal(after_update("target"), "b");
}

static void test_an_agent_of_an_earlier_release_gets_no_replica_with_ext4(void **state)
{
    (void)state;
    v.is_ext4 = true;
    mirror_record_set_secondary(v.record, NULL);
    assert_string_equal(after_update("secondary"), "");
    json_array_append_new(json_at(v.nodes, "c", "status", "declaredFeatures"), json_string("Ext4Replicas"));
    assert_string_equal(after_update("secondary"), "c");
}

static void test_the_volumes_of_a_pod_stay_together(void **state)
{
    (void)state;
    json_auto_t *leader = jq("{'id':'x','primary':'b','secondary':'c'}");
    v.leader = leader;
    json_array_append_new(pods, jq("{'spec':{}}"));
    assert_string_equal(after_update("target"), "b");
}

static void cordon(const char *name, bool is_cordoned)
{
    json_object_set_new(json_at(v.nodes, name, "spec"), "unschedulable", json_boolean(is_cordoned));
}

static void test_a_volume_leaves_two_cordoned_nodes_for_a_pending_pod(void **state)
{
    (void)state;
    cordon("a", true);
    cordon("b", true);
    assert_string_equal(after_update("secondary"), "b");
    json_array_append_new(pods, jq("{'spec':{'nodeName':'a'}}"));
    json_array_append_new(pods, jq("{'spec':{}}"));
    assert_string_equal(after_update("secondary"), "b");
    json_array_remove(pods, 0);
    cordon("c", true);
    assert_string_equal(after_update("secondary"), "b");
    cordon("c", false);
    v.lacks_quorum = true;
    assert_string_equal(after_update("secondary"), "b");
    v.lacks_quorum = false;
    assert_string_equal(after_update("secondary"), "c");
    assert_string_equal(after_update("replaced"), "b");
    assert_true(mirror_record_apply(v.record, FENCING_PROPOSE_IN_SYNC, "a", ""));
    assert_string_equal(after_update("replaced"), "");
    assert_string_equal(after_update("target"), "c");
}

static void test_a_replaced_secondary_keeps_its_replica_if_the_new_one_fails(void **state)
{
    (void)state;
    cordon("a", true);
    cordon("b", true);
    json_array_append_new(pods, jq("{'spec':{}}"));
    assert_string_equal(after_update("secondary"), "c");
    change(jq("{'replicas':{'c':{'unable':true,'problem':'no space'}}}"));
    assert_string_equal(after_update("secondary"), "");
    assert_string_equal(after_update("replaced"), "b");
    assert_condition("NoReplica", "Node c cannot have one: no space");
    cordon("a", false);
    assert_string_equal(after_update("secondary"), "b");
    assert_string_equal(after_update("replaced"), "");
}

static void test_a_volume_follows_the_others_of_its_pod_to_a_third_node(void **state)
{
    (void)state;
    json_auto_t *leader = jq("{'id':'x','primary':'d','secondary':'c'}");
    v.leader = leader;
    add_node("d", "True");
    make_agent("d", "true");
    json_array_append_new(pods, jq("{'spec':{}}"));
    assert_string_equal(after_update("secondary"), "d");
}

static void test_only_pods_from_before_the_failover_are_removed(void **state)
{
    (void)state;
    json_auto_t *old =
        jq("{'metadata':{'creationTimestamp':'2026-01-01T00:00:00Z'},'spec':{'nodeName':'a'}}");
    json_auto_t *late =
        jq("{'metadata':{'creationTimestamp':'2026-01-01T00:02:00Z'},'spec':{'nodeName':'a'}}");
    assert_false(pairing_pod_is_stranded(v.record, old));
    assert_true(mirror_record_apply(v.record, FENCING_PROPOSE_TAKEOVER, "b", "2026-01-01T00:01:00Z"));
    assert_true(pairing_pod_is_stranded(v.record, old));
    assert_false(pairing_pod_is_stranded(v.record, late));
}

/* ---- agents ---- */

static json_t *volume_on(const char *node, const char *path)
{
    json_t *volume = jq("{'metadata':{'name':'pv','annotations':{'pv.kubernetes.io/"
                        "provisioned-by':'katena.io/mirrored'}},'spec':{}}");
    local_volume_place(volume, node, path);
    mirror_record_set(volume, v.record);
    return volume;
}

/* Takes the members that the agent changes in the record. */
static bool may(const char *agent, json_t *members, const char *node, const char *path)
{
    json_auto_t *old = volume_on("a", "/s/pv_1"), *before = json_deep_copy(v.record);
    change(members);
    json_auto_t *volume = volume_on(node, path);
    json_object_clear(v.record);
    json_object_update(v.record, before);
    return !mirror_check_update(volume, old, agent, &(struct err){0});
}

static void test_an_agent_makes_only_the_changes_of_a_replica(void **state)
{
    (void)state;
    const char *takeover = "{'epoch':4,'primary':'b','secondary':'a','former':'a','inSync':false,"
                           "'time':'2027-01-01T00:00:00Z'}";
    assert_true(may("b", jq("%s", takeover), "b", "/t/pv_1"));
    assert_false(may("b", jq("%s", takeover), "b", "/etc"));
    assert_false(may("a", jq("%s", takeover), "b", "/t/pv_1"));
    assert_true(may("b", jq("{'replicas':{'b':{'state':'x'}}}"), "a", "/s/pv_1"));
    assert_false(may("b", jq("{'replicas':{'a':{'key':'x'}}}"), "a", "/s/pv_1"));
    assert_false(may("b", jq("{}"), "b", "/t/pv_1"));
    assert_false(may("c", jq("{'replicas':{'c':{}}}"), "a", "/s/pv_1"));
    assert_false(may("a", jq("{'secondary':'c'}"), "a", "/s/pv_1"));
    assert_false(may("a", jq("{'id':'../../../etc'}"), "a", "/s/pv_1"));
    assert_true(may("a", jq("{'epoch':4,'inSync':false}"), "a", "/s/pv_1"));
    degrade();
    assert_false(may("b", jq("%s", takeover), "b", "/t/pv_1"));
    assert_false(may("b", jq("{'epoch':4,'inSync':true}"), "a", "/s/pv_1"));
}

static void test_the_status_of_drbd_is_parsed(void **state)
{
    (void)state;
    const char *text =
        "exists resource name:r1 role:Primary suspended:no\n"
        "exists connection name:r1 peer-node-id:0 conn-name:peer connection:Connected role:Secondary\n"
        "exists device name:r1 volume:0 minor:1 disk:UpToDate\n"
        "exists peer-device name:r1 volume:0 replication:SyncSource peer-disk:Inconsistent "
        "resync-suspended:no\n"
        "exists resource name:r11 role:Primary suspended:fencing\n"
        "exists connection name:r11 conn-name:peer connection:Connecting role:Unknown\n"
        "exists device name:r11 volume:0 minor:2 disk:Diskless\nexists -\n";
    struct drbd_status one = drbd_status_parse(text, "r1"), other = drbd_status_parse(text, "r11");
    assert_true(one.primary && !one.peer_primary && !one.suspended && !one.replicated);
    assert_true(one.link == DRBD_CONNECTED && one.disk == DRBD_UP_TO_DATE &&
                one.peer_disk == DRBD_INCONSISTENT);
    assert_true(other.suspended && other.link == DRBD_CONNECTING && other.disk == DRBD_DISKLESS);
    assert_int_equal(drbd_status_parse(text, "r").disk, DRBD_NO_DISK);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, begin, end)

static void test_an_expansion_that_fails_can_be_taken_back(void **state)
{
    (void)state;
    json_auto_t *claim = jq("{'spec':{'resources':{'requests':{'storage':'9Ti'}}}}"),
                *capacity = jq("{'storage':'2Gi'}");
    json_t *requests = json_at(claim, "spec", "resources", "requests");
    v.claim = claim;
    v.capacity = capacity;
    assert_string_equal(after_update("storage"), "9Ti");
    json_set_str(requests, "storage", "3Gi");
    assert_string_equal(after_update("storage"), "9Ti");
    change(jq("{'replicas':{'b':{'problem':'no space'}}}"));
    assert_string_equal(after_update("storage"), "3Gi");
    json_set_str(requests, "storage", "1Gi");
    assert_string_equal(after_update("storage"), "2Gi");

    /* A secondary gets the size that the primary's device has reached, up to what was ever requested. */
    assert_int_equal(mirror_image_size(v.record), replica_size(INT64_C(2) << 30));
    change(jq("{'replicas':{'a':{'size':4000000000}}}"));
    assert_int_equal(mirror_image_size(v.record), 4000000000);
    change(jq("{'replicas':{'a':{'size':4000000000000000}}}"));
    assert_int_equal(mirror_image_size(v.record), replica_size(INT64_C(9) << 40));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_returning_secondary_gets_time_to_connect, begin, end),
    cmocka_unit_test_setup_teardown(test_an_expansion_that_fails_can_be_taken_back, begin, end),
    TEST(test_a_healthy_volume_is_left_alone),
    TEST(test_a_lost_secondary_is_replaced_after_ten_minutes),
    TEST(test_an_old_replica_stays_while_the_primary_is_lost),
    TEST(test_nodes_that_cannot_are_not_paired),
    TEST(test_a_node_fills_one_new_replica_at_a_time),
    TEST(test_a_lost_secondary_stays_until_its_replacement_can_be_filled),
    TEST(test_an_agent_needs_the_permission),
    TEST(test_a_deleted_node_is_replaced_only_with_a_quorum),
    TEST(test_a_withdrawn_permission_counts_only_with_a_quorum),
    TEST(test_an_unreachable_primary_gets_a_secondary_only_with_a_quorum),
    TEST(test_a_primary_that_writes_alone_gets_a_secondary_without_a_quorum),
    TEST(test_a_volume_leaves_a_cordoned_node_after_its_pod),
    TEST(test_a_node_that_is_not_ready_loses_it_with_the_eviction),
    TEST(test_a_node_that_is_not_ready_loses_it_whatever_its_pods_tolerate),
    TEST(test_a_primary_whose_disk_hangs_loses_it_to_a_current_replica),
    TEST(test_a_move_does_not_wait_for_a_verification_that_fails),
    TEST(test_an_agent_of_an_earlier_release_gets_no_replica_with_ext4),
    TEST(test_only_a_failover_goes_to_a_replica_that_is_not_verified),
    TEST(test_a_volume_returns_only_to_an_intact_former_primary),
    TEST(test_the_volumes_of_a_pod_stay_together),
    TEST(test_a_volume_leaves_two_cordoned_nodes_for_a_pending_pod),
    TEST(test_a_replaced_secondary_keeps_its_replica_if_the_new_one_fails),
    TEST(test_a_volume_follows_the_others_of_its_pod_to_a_third_node),
    TEST(test_only_pods_from_before_the_failover_are_removed),
    TEST(test_an_agent_makes_only_the_changes_of_a_replica),
    TEST(test_the_status_of_drbd_is_parsed),
};

UNIT_MAIN(tests)
