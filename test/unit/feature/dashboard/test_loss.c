/* What a claim would lose with its node. */
#include "json_text.h"

#include "dashboard/loss_plan.h"
#include "codec/json.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#define READY "{'type': 'Ready', 'status': 'True'}"
#define LATE(status) "{'type': 'BackupLate', 'status': '" status "'}"

static json_t *volume_on_a(const char *provisioner)
{
    json_t *volume = jq(
        "{'metadata': {'name': 'v', 'annotations': {'" STORAGE_MADE_BY "': '%s'}}, 'spec': {}}", provisioner);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_COPIES,
                 "{\"on\": {\"b\": {\"id\": \"2\", \"number\": 2, \"time\": \"noon\"},"
                 " \"c\": {\"id\": \"1\", \"number\": 1, \"time\": \"dawn\"}}}");
    local_volume_place(volume, "a", "/storage/v_0");
    return volume;
}

static json_t *node(const char *name, const char *conditions)
{
    return jq("{'metadata': {'name': '%s', 'labels': {'kubernetes.io/hostname': '%s'}}, 'status': "
              "{'conditions': [%s]}}",
              name, name, conditions);
}

/* a, b and c: the conditions of those nodes. */
static void check(const json_t *volume, const char *of_claim, const char *a, const char *b, const char *c,
                  const char *message)
{
    json_auto_t *claim = jq("{'status': {'conditions': [%s]}}", of_claim);
    json_auto_t *nodes = json_pack("[ooo]", node("a", a), node("b", b), node("c", c));
    json_auto_t *loss = claim_loss(claim, volume, nodes);
    assert_string_equal(json_str(loss, "message"), message);
}

static void only_replicas_on_ready_nodes_count(void **state)
{
    json_auto_t *volume = volume_on_a(STORAGE_KEPT);
    (void)state;
    check(volume, "", READY, READY, READY, "changes since noon");
    check(volume, "", READY, "", READY, "changes since dawn");
    check(volume, "{'type': 'Kept', 'reason': 'NoSpace'}", READY, READY, "",
          "changes since noon, and no node could take it over");
    check(volume, "", LATE("False"), "", "", "changes since the last backup");
}

static void only_a_backup_that_has_it_counts(void **state)
{
    json_auto_t *volume = volume_on_a(STORAGE_LOCAL);
    (void)state;
    check(volume, "", LATE("True"), READY, READY, "changes since the last backup, which is overdue");
    check(volume, "", READY, LATE("False"), READY, "everything: it has no replica and no backup");
    check(volume, "{'type': 'BackedUp', 'status': 'False'}", LATE("False"), "", "",
          "everything: it has no replica and no backup");
    check(volume, "{'type': 'BackedUp', 'status': 'False', 'reason': 'NoNode'}", "", LATE("False"), "",
          "all that the backup lacks: its node has left the cluster");
}

static void other_volumes_are_not_on_a_node(void **state)
{
    json_auto_t *nfs = jq("{'spec': {'nfs': {}}}"), *csi = jq("{'spec': {'csi': {}}}");
    (void)state;
    check(NULL, "", "", "", "", "nothing: it has no volume");
    check(nfs, "", "", "", "", "nothing: its data is on a storage server");
    check(csi, "", "", "", "", "that depends on its driver");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(only_replicas_on_ready_nodes_count),
    cmocka_unit_test(only_a_backup_that_has_it_counts),
    cmocka_unit_test(other_volumes_are_not_on_a_node),
};

UNIT_MAIN(tests)
