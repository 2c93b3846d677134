/* Which volumes have no copy in any backup, and why. Node "self" asks. */
#include "unit.h"

#include "backup/gaps_plan.h"
#include "backup/volumes_plan.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "json_text.h"
#include "volume/local/local_volume_plan.h"

#define NODE(name, metadata, status)                                                         \
    "{'metadata':{'name':'" name "','labels':{'kubernetes.io/hostname':'" name "'}" metadata \
    "},'status':{" status "}}"
#define HAS_BACKUP "'conditions':[{'type':'BackupLate','status':'False'}]"

static json_t *volume_on(const char *node, const char *name)
{
    json_t *volume = jq("{'metadata':{'name':'%s'},'spec':{'claimRef':{'namespace':'shop','name':'db'}},"
                        "'status':{'phase':'Bound'}}",
                        name);
    local_volume_place(volume, node, "/data");
    return volume;
}

/* Takes the volume. reason NULL: it is no gap. */
static void assert_gap(json_t *volume, const char *reason, const char *part)
{
    json_auto_t *owned = volume, *point = jq("{'volumes':{'copied':{}}}"),
                *problems = jq("{'failed':'disk error'}");
    json_auto_t *nodes = jq("[" NODE("self", "", "") "," NODE("other", "", HAS_BACKUP) "," NODE(
        "bare", "", "") "," NODE("till", ",'annotations':{'" AGENT_KEY "':'00'}", HAS_BACKUP) "]");
    json_auto_t *gap = backup_gap(&(struct gap_view){nodes, "self", point, problems}, owned, NULL);
    assert_string_equal(json_str_or_empty(gap, "reason"), reason ?: "");
    assert_non_null(strstr(json_str_or_empty(gap, "message"), part));
}

static void each_volume_without_a_copy_has_its_reason(void **state)
{
    (void)state;
    assert_gap(volume_on("self", "copied"), NULL, "");
    assert_gap(volume_on("other", "v"), NULL, "");
    assert_gap(volume_on("self", "new"), "NoCopy", "not copied it yet");
    assert_gap(volume_on("self", "failed"), "NoCopy", "disk error");
    assert_gap(volume_on("till", "copied"), NULL, "");
    assert_gap(volume_on("till", "failed"), "NoCopy", "disk error");
    assert_gap(volume_on("bare", "v"), "NodeWithoutBackup", "node bare");
    assert_gap(volume_on("removed", "v"), "NoNode", "");
}

static void only_wanted_data_is_missed(void **state)
{
    (void)state;
    json_t *excluded = volume_on("till", "v"), *released = volume_on("till", "v");
    json_set_str(json_object_ensure(json_at(excluded, "metadata"), "annotations"), BACKUP_ANNOTATION,
                 "false");
    assert_gap(excluded, NULL, "");
    json_set_str(json_at(released, "status"), "phase", "Released");
    assert_gap(json_incref(released), NULL, "");
    json_set_str(json_at(released, "spec"), "persistentVolumeReclaimPolicy", "Retain");
    assert_gap(released, "NoCopy", "");
}

#define CONDITIONS(ready, late) \
    "'conditions':[{'type':'Ready','status':'" ready "'},{'type':'BackupLate','status':'" late "'}]"

static void the_first_working_server_copies_the_agents(void **state)
{
    (void)state;
    json_auto_t *nodes =
        jq("[" NODE("a", ",'annotations':{'" AGENT_KEY "':'00'}", CONDITIONS("True", "False")) "," NODE(
            "b", "",
            CONDITIONS("Unknown", "False")) "," NODE("c", "",
                                                     CONDITIONS("True",
                                                                "True")) "," NODE("d", "",
                                                                                  CONDITIONS("True",
                                                                                             "False")) "]");
    assert_true(backup_copies_agents(nodes, "d"));
    assert_false(backup_copies_agents(nodes, "e"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(the_first_working_server_copies_the_agents),
    cmocka_unit_test(each_volume_without_a_copy_has_its_reason),
    cmocka_unit_test(only_wanted_data_is_missed),
};
UNIT_MAIN(tests)
