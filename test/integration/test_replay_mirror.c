/* A mirrored volume in a merge: what the abandoned branch has decided about its replicas stays, unless the
 * other branch has decided too. */
#include "replay_sides.h"

#include "agents/agents.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "context/agent_identity.h"
#include "json_text.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"
#include "request/authn.h"
#include "volume/local/local_volume_plan.h"

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};

static char agent_uid_group[80]; /* of node b; "": that is a server */

static struct client *client_of(struct api_fixture *side, const char *node)
{
    static const char *const groups[] = {"system:authenticated", AGENTS_GROUP, agent_uid_group};
    return *agent_uid_group && !strcmp(node, "b")
               ? api_local_client(side->server, "system:node:b", groups, 3)
               : api_local_client(side->server, "system:kube-controller-manager", groups, 1);
}

/* Updates the volume as a replica does. step: FENCING_IDLE for a report without a proposal. */
static void write_as_replica(struct api_fixture *side, const char *node, enum fencing_step step,
                             const char *state)
{
    static int proposals;
    struct client *client = client_of(side, node);
    struct err err = {0};
    json_auto_t *volume = NULL;
    assert_int_equal(client_get(client, &volumes, NULL, "v", &volume, &err), 0);
    json_auto_t *record = mirror_record_of(volume);
    json_t *report = json_object_ensure(json_object_ensure(record, "replicas"), node);
    json_set_str(report, "state", state);
    if (step != FENCING_IDLE) {
        assert_true(mirror_record_apply(record, step, node, "2027-01-01T00:00:00Z"));
        json_object_set_new(report, "token", json_sprintf("token%d", ++proposals));
    }
    mirror_record_set(volume, record);
    if (step == FENCING_PROPOSE_TAKEOVER)
        local_volume_place(volume, node, "/data/v_1");
    if (client_update(client, &volumes, NULL, volume, NULL, &err))
        fail_msg("%s", err.message);
    api_local_client_free(client);
}

/* On node a, and in sync on b. */
static void make_volume(struct api_fixture *f)
{
    *agent_uid_group = '\0';
    json_auto_t *volume = jq("{'metadata':{'name':'v','annotations':{'" STORAGE_MADE_BY "':'" STORAGE_MIRRORED
                             "'}},'spec':{'accessModes':['ReadWriteOnce'],'capacity':{'storage':'1Gi'}}}");
    json_auto_t *record = mirror_record_first(volume, "a", "abcdefghijkl");
    mirror_record_set_secondary(record, "b");
    mirror_record_set(volume, record);
    local_volume_place(volume, "a", "/data/v_1");
    mem_auto char *body = json_dumps(volume, 0);
    api_do(f, 201, API_CREATE, "persistentvolumes", "", "", body);
    write_as_replica(f, "a", FENCING_PROPOSE_IN_SYNC, MIRROR_REPLICATING);
}

static void make_volume_with_agent(struct api_fixture *f)
{
    make_volume(f);
    struct client *client = api_local_client(f->server, AGENT_REGISTRAR, api_masters, 2);
    struct err err = {0};
    json_auto_t *node = jq("{'metadata':{'name':'b','annotations':{'" AGENT_KEY "':'00','" AGENT_SERVER
                           "':'a'},'labels':{'" AGENT_ALLOW_REPLICAS "':'true'}}}"),
                *created = NULL;
    if (client_create(client, &kube_nodes, NULL, node, &created, &err))
        fail_msg("%s", err.message);
    api_local_client_free(client);
    snprintf(agent_uid_group, sizeof(agent_uid_group), AGENT_UID_GROUP_PREFIX "%s", kube_uid(created));
}

static void assert_volume(const char *primary, bool in_sync)
{
    json_auto_t *volume = get("persistentvolumes", "v"), *record = mirror_record_of(volume);
    assert_string_equal(json_str_or_empty(record, "primary"), primary);
    assert_string_equal(local_volume_node(volume), primary);
    assert_int_equal(json_bool_at(record, "inSync"), in_sync);
}

static void test_a_takeover_outlasts_a_report(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "b", FENCING_IDLE, MIRROR_CONSISTENT);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    write_as_replica(&s.winner, "a", FENCING_IDLE, MIRROR_WAITING);
    heal();
    assert_volume("b", false);
    end();
}

static void test_a_takeover_by_an_agent_outlasts_a_report(void **state)
{
    (void)state;
    cut(make_volume_with_agent);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    write_as_replica(&s.winner, "a", FENCING_IDLE, MIRROR_WAITING);
    heal();
    assert_volume("b", false);
    end();
}

static void test_a_takeover_by_an_agent_yields_to_another_decision(void **state)
{
    (void)state;
    cut(make_volume_with_agent);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    write_as_replica(&s.winner, "a", FENCING_PROPOSE_ALONE, MIRROR_WAITING);
    heal();
    assert_volume("a", false);
    end();
}

static void test_not_in_sync_outlasts_an_edit(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "a", FENCING_PROPOSE_ALONE, MIRROR_WAITING);
    patch(&s.winner, "persistentvolumes", "v", "{'metadata':{'labels':{'tier':'gold'}}}");
    heal();
    assert_volume("a", false);
    json_auto_t *volume = get("persistentvolumes", "v");
    assert_string_equal(json_str_or_empty(volume, "metadata", "labels", "tier"), "gold");
    end();
}

static void test_all_steps_of_a_branch_are_replayed(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    write_as_replica(&s.loser, "b", FENCING_IDLE, MIRROR_ALONE);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_IN_SYNC, MIRROR_REPLICATING);
    write_as_replica(&s.winner, "a", FENCING_IDLE, MIRROR_WAITING);
    heal();
    assert_volume("b", true);
    end();
}

static void test_a_report_does_not_undo_a_takeover(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "a", FENCING_IDLE, MIRROR_WAITING);
    write_as_replica(&s.winner, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    heal();
    assert_volume("b", false);
    end();
}

static void test_of_two_decisions_the_prevailing_one_stays(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_TAKEOVER, MIRROR_WAITING);
    write_as_replica(&s.loser, "b", FENCING_PROPOSE_ALONE, MIRROR_WAITING);
    write_as_replica(&s.winner, "a", FENCING_PROPOSE_ALONE, MIRROR_WAITING);
    heal();
    assert_volume("a", false);
    end();
}

/* After their first steps, the two branches have the same epoch and the same roles. */
static void test_in_sync_does_not_undo_a_withdrawal(void **state)
{
    (void)state;
    cut(make_volume);
    write_as_replica(&s.loser, "a", FENCING_PROPOSE_ALONE, MIRROR_WAITING);
    write_as_replica(&s.loser, "a", FENCING_PROPOSE_IN_SYNC, MIRROR_REPLICATING);
    write_as_replica(&s.winner, "b", FENCING_PROPOSE_WITHDRAW, MIRROR_INCONSISTENT);
    heal();
    assert_volume("a", false);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_takeover_outlasts_a_report),
    cmocka_unit_test(test_a_takeover_by_an_agent_outlasts_a_report),
    cmocka_unit_test(test_a_takeover_by_an_agent_yields_to_another_decision),
    cmocka_unit_test(test_not_in_sync_outlasts_an_edit),
    cmocka_unit_test(test_all_steps_of_a_branch_are_replayed),
    cmocka_unit_test(test_a_report_does_not_undo_a_takeover),
    cmocka_unit_test(test_of_two_decisions_the_prevailing_one_stays),
    cmocka_unit_test(test_in_sync_does_not_undo_a_withdrawal),
};
UNIT_MAIN(tests)
