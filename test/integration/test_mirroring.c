/*
 * The servers' side of mirrored volumes under a StatefulSet. The API, admission, the scheduler, the
 * provisioners and the controller of mirror_controller.c are real. The test plays the replicas: it writes
 * their entries and proposals to the record, those of the agent "barn" with that agent's rights.
 *
 * Areas: volumes
 */
#include "controllers_fixture.h"

#include "base/timefmt.h"
#include "client/agent_node.h"
#include "context/agent_identity.h"
#include "context/feature_level.h"
#include "helpers/node_features.h"
#include "mirror/mirror.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/local_volumes.h"

#define CLAIM "data-db-0"
#define AGENT "barn"
#define ALL_FEATURES "'" NEEDS_COPIES "','" NEEDS_OWN_COPIES "','" NEEDS_MIRRORS "','" NEEDS_EXT4_MIRRORS "'"
#define STATE(state) "{'state':'" state "'}"
#define NODES_MAX 4

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

static struct {
    struct mirror_controller *controller;
    struct client *watcher, *agent;
    struct local_volumes *provisioners[NODES_MAX];
    size_t provisioner_count;
} t;

/* ---- nodes ---- */

static uint32_t level_of(void *arg)
{
    (void)arg;
    return STORAGE_EXT4_LEVEL;
}

static bool is_tainted(const char *name)
{
    json_auto_t *node = get(&kube_nodes, NULL, name);
    return json_array_size(json_at(node, "spec", "taints"));
}

/* A new node is no place for pods, and so a worse secondary, until its taint is removed. */
static void equip(const char *node, const char *features)
{
    mem_auto char *dir = mem_printf("%s/host-%s", c.api.dir, node);
    patch(&kube_nodes, NULL, NULL, node, jq("{'metadata':{'labels':{'kubernetes.io/hostname':'%s'}}}", node));
    patch(&kube_nodes, "status", NULL, node, jq("{'status':{'declaredFeatures':[%s]}}", features));
    eventually(!is_tainted(node));
    assert_true(t.provisioner_count < NODES_MAX);
    t.provisioners[t.provisioner_count++] = local_volumes_start(&(struct local_volumes_options){
        .client = c.client, .data_dir = dir, .node_name = node, .level = level_of});
}

static void add_server(const char *name, const char *features)
{
    add_node(name);
    equip(name, features);
}

static void allow_replicas(const char *value)
{
    patch(&kube_nodes, NULL, NULL, AGENT,
          jq("{'metadata':{'labels':{'" AGENT_ALLOW_REPLICAS "':%s}}}", value));
}

static void add_agent(void)
{
    struct client *registrar = api_local_client(c.api.server, AGENT_REGISTRAR, api_masters, 2);
    json_auto_t *node = NULL;
    json_auto_t *wanted = jq("{'metadata':{'name':'" AGENT "','annotations':{'" AGENT_KEY
                             "':'00','" AGENT_SERVER "':'node'}},'status':{"
                             "'capacity':{'cpu':'4','memory':'8Gi','pods':'9'},"
                             "'conditions':[{'type':'Ready','status':'True'}]}}");
    assert_int_equal(client_create(registrar, &kube_nodes, NULL, wanted, &node, NULL), 0);
    api_local_client_free(registrar);
    mem_auto char *own = mem_printf(AGENT_UID_GROUP_PREFIX "%s", kube_uid(node));
    const char *const groups[] = {AGENTS_GROUP, own, "system:authenticated"};
    t.agent = api_local_client(c.api.server, AGENT_USER_PREFIX AGENT, groups, 3);
    equip(AGENT, ALL_FEATURES);
}

static void cordon(const char *node)
{
    patch(&kube_nodes, NULL, NULL, node, jq("{'spec':{'unschedulable':true}}"));
}

static int set_up(void **state)
{
    silent_node_lives_us = 100 * TIMEOUT_US;
    cluster_open(state);
    memset(&t, 0, sizeof(t));
    assert_int_equal(feature_level_raise(c.api.server, STORAGE_EXT4_LEVEL, &(struct err){0}), 0);
    t.watcher = api_local_client(c.api.server, "system:admin", api_masters, 2);
    t.controller = mirror_controller_start(t.watcher);
    equip("node", ALL_FEATURES);
    return 0;
}

static int tear_down(void **state)
{
    while (t.provisioner_count)
        local_volumes_stop(t.provisioners[--t.provisioner_count]);
    mirror_controller_stop(t.controller);
    api_local_client_free(t.watcher);
    if (t.agent)
        api_local_client_free(t.agent);
    return cluster_close(state);
}

/* ---- what the API shows ---- */

static json_t *volume_of(const char *name)
{
    json_auto_t *claim = get(&claims, "default", name);
    const char *volume = json_str_or_empty(claim, "spec", "volumeName");
    return *volume ? get(&volumes, NULL, volume) : NULL;
}

static json_t *record_of(const char *claim)
{
    json_auto_t *volume = volume_of(claim);
    return mirror_record_of(volume);
}

/* "": it lacks that member. */
static bool record_names(const char *claim, const char *member, const char *node)
{
    json_auto_t *record = record_of(claim);
    return !strcmp(json_str_or_empty(record, member), node);
}

static bool record_has(const char *member)
{
    json_auto_t *record = record_of(CLAIM);
    return json_bool_at(record, member);
}

static bool shows(const char *claim, const char *reason, const char *words)
{
    json_auto_t *object = get(&claims, "default", claim);
    const json_t *condition = kube_condition(object, STORAGE_MIRRORED_CONDITION);
    return !strcmp(json_str_or_empty(condition, "reason"), reason) &&
           !strcmp(json_str(condition, "status"), strcmp(reason, "InSync") ? "False" : "True") &&
           strstr(json_str_or_empty(condition, "message"), words);
}

static bool pod_is_on(const char *node)
{
    json_auto_t *pod = get(&kube_pods, "default", "db-0");
    return kube_pod_ready(pod) && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), node);
}

static int evict(void)
{
    json_auto_t *eviction = jq("{'apiVersion':'policy/v1','kind':'Eviction','metadata':{'name':'db-0'}}");
    const struct client_request request = {CLIENT_CREATE, kube_pods, "eviction",
                                           "default",     "db-0",    .body = eviction};
    return client_do(c.client, &request, NULL, &(struct err){0});
}

/* ---- the replicas ---- */

/* As mirror_report.c does, the primary points the volume to itself. change FENCING_IDLE: only the entry. */
static int try_play(const char *claim, const char *node, enum fencing_step change, const char *entry)
{
    char now[TIMEFMT_MAX];
    struct err err;
    int rc = ERR_CONFLICT;
    timefmt_seconds(now, clock_wall_us() / 1000000);
    while (rc == ERR_CONFLICT) {
        json_auto_t *volume = volume_of(claim), *old = mirror_record_of(volume);
        json_auto_t *record =
            json_at(old, "id") ? json_incref(old) : mirror_record_first(volume, node, "abcdefghijkl");
        mem_auto char *path = mem_printf("%s/host-%s/storage/%s_0", c.api.dir, node, kube_name(volume));
        assert_true(change == FENCING_IDLE || mirror_record_apply(record, change, node, now));
        json_object_set_new(json_object_ensure(record, "replicas"), node, jq("%s", entry));
        mirror_record_set(volume, record);
        if (mirror_is_primary(record, node))
            local_volume_place(volume, node, path);
        rc = client_update(strcmp(node, AGENT) ? c.client : t.agent, &volumes, NULL, volume, NULL, &err);
    }
    return rc;
}
#define play(...) assert_int_equal(try_play(__VA_ARGS__), 0)

static void begin_resync(const char *claim, const char *primary, const char *secondary)
{
    eventually(record_names(claim, "secondary", secondary));
    play(claim, secondary, FENCING_IDLE, STATE(MIRROR_INCONSISTENT));
    play(claim, primary, FENCING_IDLE, STATE(MIRROR_RESYNCING));
    eventually(shows(claim, STORAGE_MIRROR_RESYNCING, secondary));
}

static void end_resync(const char *claim, const char *primary, const char *secondary)
{
    mem_auto char *words = mem_printf("On node %s, mirrored to %s", primary, secondary);
    play(claim, secondary, FENCING_IDLE, STATE(MIRROR_CONSISTENT));
    play(claim, primary, FENCING_PROPOSE_IN_SYNC, STATE(MIRROR_REPLICATING));
    eventually(shows(claim, "InSync", words));
}

static void resync(const char *claim, const char *primary, const char *secondary)
{
    begin_resync(claim, primary, secondary);
    end_resync(claim, primary, secondary);
}

static void create_set(const char *size, bool with_log)
{
    json_auto_t *templates = json_array();
    for (int i = 0; i <= with_log; i++)
        json_array_append_new(templates,
                              jq("{'metadata':{'name':'%s'},'spec':{'accessModes':['ReadWriteOnce'],"
                                 "'storageClassName':'" STORAGE_MIRRORED_CLASS
                                 "','resources':{'requests':{'storage':'%s'}}}}",
                                 i ? "log" : "data", size));
    json_t *set =
        jq("{'metadata':{'name':'db'},'spec':{'selector':{'matchLabels':{'app':'db'}},'template':{"
           "'metadata':{'labels':{'app':'db'}},'spec':{'containers':[{'name':'c','image':'i'}]}}}}");
    json_object_set(json_at(set, "spec"), "volumeClaimTemplates", templates);
    create(APPS("statefulsets"), "default", set);
}

/* Other nodes come afterwards, so the pod is on "node". */
static void provision(void)
{
    create_set("1Mi", false);
    eventually(pod_is_on("node") && shows(CLAIM, "Creating", "The first replica"));
}

static void mirror_to_other(void)
{
    provision();
    add_server("other", ALL_FEATURES);
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    resync(CLAIM, "node", "other");
}

static void take_over(const char *claim, const char *node)
{
    play(claim, node, FENCING_PROPOSE_TAKEOVER, STATE(MIRROR_ALONE));
}

/* ---- the secondary ---- */

static void test_the_secondary_is_a_server_that_can_mirror(void **state)
{
    (void)state;
    provision();
    add_server("plain", "'" NEEDS_COPIES "'");
    add_agent();
    allow_replicas("'true'");
    add_server("other", ALL_FEATURES);
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    begin_resync(CLAIM, "node", "other");
    assert_false(record_has("started"));
    end_resync(CLAIM, "node", "other");
}

static void test_a_secondary_that_is_unable_or_removed_is_replaced(void **state)
{
    (void)state;
    provision();
    add_server("full", ALL_FEATURES);
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    eventually(record_names(CLAIM, "secondary", "full"));
    play(CLAIM, "full", FENCING_IDLE, "{'unable':true,'problem':'no space'}");
    eventually(shows(CLAIM, "NoReplica", "Node full cannot have one: no space"));
    assert_true(record_has("started"));

    add_server("other", ALL_FEATURES);
    resync(CLAIM, "node", "other");
    delete (&kube_nodes, NULL, "other", NULL);
    eventually(record_names(CLAIM, "secondary", "full"));
    assert_false(record_has("inSync"));
}

static void test_an_agent_has_a_replica_only_while_it_is_allowed_to(void **state)
{
    (void)state;
    provision();
    add_agent();
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    eventually(shows(CLAIM, "NoReplica", AGENT_ALLOW_REPLICAS));
    assert_int_equal(try_play(CLAIM, AGENT, FENCING_IDLE, STATE(MIRROR_CONSISTENT)), ERR_FORBIDDEN);
    allow_replicas("'true'");
    resync(CLAIM, "node", AGENT);
    allow_replicas("null");
    eventually(shows(CLAIM, "NoReplica", AGENT_ALLOW_REPLICAS));
    assert_false(record_has("inSync"));
    assert_int_equal(try_play(CLAIM, AGENT, FENCING_IDLE, STATE(MIRROR_CONSISTENT)), ERR_FORBIDDEN);
}

static void test_the_volumes_of_a_pod_are_synced_in_turn_to_one_node(void **state)
{
    (void)state;
    create_set("1Mi", true);
    eventually(pod_is_on("node"));
    json_auto_t *data = volume_of(CLAIM), *log = volume_of("log-db-0");
    bool data_leads = strcmp(kube_name(data), kube_name(log)) < 0;
    const char *first = data_leads ? CLAIM : "log-db-0", *second = data_leads ? "log-db-0" : CLAIM;
    add_server("other", ALL_FEATURES);
    play(first, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    begin_resync(first, "node", "other");
    add_server("third", ALL_FEATURES);
    add_server("fourth", ALL_FEATURES);
    play(second, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    eventually(shows(second, "Creating", "The replica on node other waits until"));
    end_resync(first, "node", "other");
    resync(second, "node", "other");

    take_over(first, "other");
    eventually(record_names(second, "target", "other"));
    take_over(second, "other");
    eventually(pod_is_on("other"));
}

static void test_a_volume_returns_to_a_sibling_that_another_pod_uses(void **state)
{
    (void)state;
    create_set("1Mi", true);
    eventually(pod_is_on("node"));
    json_auto_t *data = volume_of(CLAIM), *log = volume_of("log-db-0");
    bool data_leads = strcmp(kube_name(data), kube_name(log)) < 0;
    const char *first = data_leads ? CLAIM : "log-db-0", *second = data_leads ? "log-db-0" : CLAIM;
    add_server("other", ALL_FEATURES);
    play(first, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    resync(first, "node", "other");
    play(second, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    resync(second, "node", "other");
    create(
        &kube_pods, "default",
        jq("{'metadata':{'name':'reader'},'spec':{'nodeName':'node','containers':[{'name':'c','image':'i'}],"
           "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'%s'}}]}}",
           second));
    cordon("node");
    assert_int_equal(evict(), 0);
    eventually(record_names(first, "target", "other"));
    take_over(first, "other");
    resync(first, "other", "node");
    patch(&kube_nodes, NULL, NULL, "node", jq("{'spec':{'unschedulable':null}}"));
    eventually(record_names(first, "target", "node"));
    take_over(first, "node");
    eventually(pod_is_on("node"));
}

/* ---- moves ---- */

static void test_a_drain_waits_for_the_resync_and_then_for_the_pod(void **state)
{
    (void)state;
    provision();
    add_server("other", ALL_FEATURES);
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    begin_resync(CLAIM, "node", "other");
    cordon("node");
    assert_int_equal(evict(), ERR_TOO_MANY);
    end_resync(CLAIM, "node", "other");
    assert_true(record_names(CLAIM, "target", ""));
    assert_int_equal(evict(), 0);
    eventually(record_names(CLAIM, "target", "other"));
    assert_false(record_has("forced"));
    take_over(CLAIM, "other");
    eventually(pod_is_on("other"));
    assert_false(has_event("VolumeFailedOver", ""));
}

static void test_a_drain_goes_by_way_of_a_new_secondary(void **state)
{
    (void)state;
    mirror_to_other();
    add_server("third", ALL_FEATURES);
    cordon("other");
    cordon("node");
    assert_int_equal(evict(), 0);
    begin_resync(CLAIM, "node", "third");
    assert_true(record_names(CLAIM, "replaced", "other"));
    end_resync(CLAIM, "node", "third");
    eventually(record_names(CLAIM, "target", "third"));
    take_over(CLAIM, "third");
    eventually(pod_is_on("third"));
}

static void test_an_agent_takes_over_and_the_pod_follows(void **state)
{
    (void)state;
    provision();
    add_agent();
    allow_replicas("'true'");
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    resync(CLAIM, "node", AGENT);
    take_over(CLAIM, AGENT);
    eventually(pod_is_on(AGENT));
    eventually(has_event("VolumeFailedOver", "Node " AGENT " has taken the volume over from node node"));
    eventually(shows(CLAIM, "Degraded", "Only on node " AGENT));
    resync(CLAIM, AGENT, "node");
}

static void test_a_hung_primary_loses_the_volume_unless_the_secondary_hangs_too(void **state)
{
    (void)state;
    mirror_to_other();
    play(CLAIM, "other", FENCING_IDLE, "{'state':'" MIRROR_CONSISTENT "','hung':true}");
    play(CLAIM, "node", FENCING_IDLE, "{'state':'" MIRROR_REPLICATING "','hung':true}");
    eventually(shows(CLAIM, "ReplicaFailed", "On node node: the replica's I/O hangs"));
    assert_true(record_names(CLAIM, "target", ""));
    play(CLAIM, "other", FENCING_IDLE, STATE(MIRROR_CONSISTENT));
    eventually(record_names(CLAIM, "target", "other"));
    assert_true(record_has("forced") && pod_is_on("node"));
    take_over(CLAIM, "other");
    eventually(pod_is_on("other"));
}

/* ---- the claim ---- */

static void test_a_claim_that_fits_nowhere_gets_no_volume(void **state)
{
    (void)state;
    add_server("other", ALL_FEATURES);
    create_set("1Pi", false);
    eventually(has_event("FailedScheduling", "2 node(s) could not provision a volume"));
    eventually(has_event("ProvisioningFailed", "node node: the volume needs") &&
               has_event("ProvisioningFailed", "node other: the volume needs"));
    assert_int_equal(count(&volumes, NULL), 0);
}

static void test_a_deleted_volume_does_not_hold_up_the_resync_of_the_next(void **state)
{
    (void)state;
    provision();
    add_server("other", ALL_FEATURES);
    play(CLAIM, "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    begin_resync(CLAIM, "node", "other");
    json_auto_t *old = volume_of(CLAIM);
    assert_int_equal(access(local_volume_path(old), F_OK), 0);
    delete (APPS("statefulsets"), "default", "db", NULL);
    eventually(!count(&kube_pods, "default"));

    cordon("other");
    create_set("1Mi", true);
    eventually(pod_is_on("node"));
    play("log-db-0", "node", FENCING_IDLE, STATE(MIRROR_ALONE));
    eventually(shows("log-db-0", "Creating", kube_name(old)));
    delete (APPS("statefulsets"), "default", "db", NULL);
    delete (&claims, "default", CLAIM, NULL);
    eventually(!exists(&volumes, NULL, kube_name(old)));
    assert_int_equal(access(local_volume_path(old), F_OK), -1);
    eventually(record_names("log-db-0", "secondary", "other"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_the_secondary_is_a_server_that_can_mirror),
    TEST(test_a_secondary_that_is_unable_or_removed_is_replaced),
    TEST(test_an_agent_has_a_replica_only_while_it_is_allowed_to),
    TEST(test_the_volumes_of_a_pod_are_synced_in_turn_to_one_node),
    TEST(test_a_volume_returns_to_a_sibling_that_another_pod_uses),
    TEST(test_a_drain_waits_for_the_resync_and_then_for_the_pod),
    TEST(test_a_drain_goes_by_way_of_a_new_secondary),
    TEST(test_an_agent_takes_over_and_the_pod_follows),
    TEST(test_a_hung_primary_loses_the_volume_unless_the_secondary_hangs_too),
    TEST(test_a_claim_that_fits_nowhere_gets_no_volume),
    TEST(test_a_deleted_volume_does_not_hold_up_the_resync_of_the_next),
};
UNIT_MAIN(tests)
