/* For how long a claim or a snapshot is kept for those that need its data. */
#include "json_text.h"

#include "codec/json.h"
#include "controller/storage/source_plan.h"
#include "object/storage.h"
#include "object/storage_source.h"

#define DELETING ",'deletionTimestamp':'2026-01-01T00:00:00Z'"
#define SNAPSHOT(metadata, claim, status) \
    "{'metadata':{'name':'s'" metadata "},'spec':{'claim':'" claim "'},'status':{" status "}}"
#define FROM(source, metadata, spec) \
    "{'metadata':{'name':'new'" metadata "},'spec':{'dataSourceRef':" source spec "}}"
#define CLONE(metadata, class, spec) \
    FROM("{'kind':'PersistentVolumeClaim','name':'db'}", metadata, ",'storageClassName':'" class "'" spec)
#define RESTORE(metadata, spec) \
    FROM("{'apiGroup':'katena.io','kind':'ClaimSnapshot','name':'s'}", metadata, spec)
#define RESOLVED ",'annotations':{'" STORAGE_SOURCE_SNAPSHOT "':'s'}"

static bool is_held(const char *maker, const char *snapshot_text, const char *claim_text)
{
    json_auto_t *claim = jq("{'metadata':{'name':'db','namespace':'n','uid':'u'}}");
    json_auto_t *volume = jq("{'metadata':{'annotations':{'" STORAGE_MADE_BY "':'%s'}},"
                             "'spec':{'claimRef':{'name':'db','namespace':'n','uid':'u'}}}",
                             maker);
    json_auto_t *snapshots = jq("[%s]", snapshot_text), *claims = jq("[%s]", claim_text);
    json_auto_t *classes = jq("[{'metadata':{'name':'kept'},'provisioner':'" STORAGE_KEPT "'},"
                              "{'metadata':{'name':'driver'},'provisioner':'example.com/disk'}]");
    return source_claim_awaited_by(claim, volume, snapshots, claims, classes);
}

static void test_a_claim_stays_for_its_snapshot(void **state)
{
    (void)state;
    assert_true(is_held(STORAGE_LOCAL, SNAPSHOT("", "db", ""), ""));
    assert_true(is_held(STORAGE_LOCAL, SNAPSHOT("", "db", "'message':'No space left on device'"), ""));
    assert_false(is_held(STORAGE_LOCAL, SNAPSHOT("", "db", "'message':'" SOURCE_TOO_SLOW ": run'"), ""));
    assert_false(is_held(STORAGE_LOCAL, SNAPSHOT("", "db", "'copy':'c'"), ""));
    assert_false(is_held(STORAGE_LOCAL, SNAPSHOT(DELETING, "db", ""), ""));
    assert_false(is_held(STORAGE_LOCAL, SNAPSHOT("", "other", ""), ""));
    assert_false(is_held("example.com/disk", SNAPSHOT("", "db", ""), ""));
}

static void test_a_claim_stays_for_its_clone(void **state)
{
    (void)state;
    assert_true(is_held(STORAGE_LOCAL, "", CLONE("", "kept", "")));
    assert_false(is_held(STORAGE_LOCAL, "", CLONE(RESOLVED, "kept", "")));
    assert_false(is_held(STORAGE_LOCAL, "", CLONE(DELETING, "kept", "")));
    assert_false(is_held(STORAGE_LOCAL, "", CLONE("", "kept", ",'volumeName':'v'")));
    assert_false(is_held(STORAGE_LOCAL, "", CLONE("", "driver", "")));
    assert_false(is_held(STORAGE_LOCAL, "", CLONE("", "missing", "")));
}

static bool is_needed(const char *snapshot_text, const char *claim_text)
{
    json_auto_t *snapshot = jq("%s", snapshot_text), *claims = jq("[%s]", claim_text);
    return source_snapshot_is_needed(snapshot, claims);
}

static void test_a_snapshot_stays_for_a_claim(void **state)
{
    (void)state;
    static const char ready[] = SNAPSHOT(DELETING, "db", "'readyToUse':true");
    assert_true(is_needed(ready, RESTORE("", "")));
    assert_true(
        is_needed(ready, FROM("{'apiGroup':'snapshot.storage.k8s.io','kind':'VolumeSnapshot','name':'v'}",
                              RESOLVED, "")));
    assert_true(is_needed(SNAPSHOT("", "db", ""), RESTORE("", "")));
    assert_false(is_needed(SNAPSHOT(DELETING, "db", ""), RESTORE("", "")));
    assert_false(is_needed(ready, RESTORE(DELETING, "")));
    assert_false(is_needed(ready, RESTORE("", ",'volumeName':'v'")));
    assert_false(is_needed(ready, ""));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_claim_stays_for_its_snapshot),
    cmocka_unit_test(test_a_claim_stays_for_its_clone),
    cmocka_unit_test(test_a_snapshot_stays_for_a_claim),
};
UNIT_MAIN(tests)
