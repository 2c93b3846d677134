/* What the agent "barn" may change in a replicated volume. */
#include "unit.h"

#include "codec/json.h"
#include "json_text.h"
#include "object/storage.h"
#include "replication/kept_rights_plan.h"
#include "volume/local/local_volume_plan.h"

#define ON "'on': {'barn': {'id': 'b', 'number': 2}, 'shed': {'id': 's', 'number': 1}}"

static json_t *volume_at(const char *node, const char *path, const char *state)
{
    json_auto_t *members = jq("{%s}", state);
    json_object_ensure(members, "on");
    json_t *volume = jq("{'metadata': {'name': 'pv', 'annotations': {'" STORAGE_MADE_BY "': '" STORAGE_KEPT
                        "'}}, 'spec': {'claimRef': {'name': 'data'}}}");
    char *text = json_dumps(members, JSON_COMPACT);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_COPIES, text);
    free(text);
    local_volume_place(volume, node, path);
    return volume;
}

/* Takes both volumes. */
static bool may(json_t *old, json_t *volume, bool may_take)
{
    struct err err;
    int rc = kept_check_update(volume, old, "barn", may_take, &err);
    assert_true(!rc || rc == ERR_FORBIDDEN);
    json_decref(old);
    json_decref(volume);
    return !rc;
}

static bool may_change_state(const char *primary, const char *before, const char *after)
{
    return may(volume_at(primary, "/v/pv_1", before), volume_at(primary, "/v/pv_1", after), false);
}

static void a_secondary_changes_only_its_own_entries(void **state)
{
    (void)state;
    assert_true(may_change_state("house", ON, ON ", 'lacking': {'barn': 5}"));
    assert_true(may_change_state("house", ON, "'on': {'shed': {'id': 's', 'number': 1}}, 'number': 2"));
    assert_false(may_change_state("house", ON, ON ", 'lacking': {'shed': 5}"));
    assert_false(may_change_state("house", ON, "'on': {'barn': {'id': 'b', 'number': 2}}"));
    assert_false(may_change_state("house", ON, ON ", 'last': 'b'"));
    assert_false(may_change_state("house", ON, ON ", 'number': 9"));
}

static void a_secondary_cannot_claim_a_newer_copy_or_a_past_as_the_primary(void **state)
{
    (void)state;
    assert_false(may_change_state("house", "'on': {'barn': {'id': 'b'}}", "'on': {'barn': {'id': 'c'}}"));
    assert_false(may_change_state("house", "", "'on': {'barn': {'id': 'b'}}"));
    assert_false(may_change_state("house", "", "'former': {'barn': '/v/pv_0'}"));
    assert_false(may_change_state("house", "", "'displaced': {'/v/pv_1': {'node': 'barn'}}"));
}

static void the_primary_lists_copies_but_no_former_primaries(void **state)
{
    (void)state;
    assert_true(may_change_state("barn", "", ON ", 'last': 's'"));
    assert_false(may_change_state("barn", "", "'former': {'shed': '/v/pv_0'}"));
}

static void the_primary_records_a_round_only_in_its_own_name(void **state)
{
    (void)state;
    const char *of_house = "'round': {'wal': {'node': 'house', " ON "}}";
    assert_true(
        may_change_state("barn", "", "'siblings': ['wal'], 'round': {'wal': {'node': 'barn', " ON "}}"));
    assert_true(
        may_change_state("barn", "'last': 'b', 'round': {'wal': {'node': 'house', " ON "}}", of_house));
    assert_false(may_change_state("barn", "", of_house));
    assert_false(may_change_state("barn", "'round': {'wal': {'node': 'house'}}", of_house));
    assert_false(
        may_change_state("barn", "", "'round': {'wal': {'node': 'barn', 'on': {'shed': {'id': 1}}}}"));
    assert_false(may_change_state("house", "", "'round': {'wal': {'node': 'barn'}}"));
}

static void only_servers_send_a_volume_to_its_siblings(void **state)
{
    (void)state;
    assert_false(may_change_state("barn", "", "'gather': 'shed'"));
    assert_false(may_change_state("house", "", "'gather': 'barn'"));
    assert_true(may_change_state("barn", "'gather': 'shed'", "'gather': 'shed', 'last': 'b'"));
}

static void it_takes_over_only_a_volume_that_needs_a_node(void **state)
{
    (void)state;
    const char *lost = ON ", 'former': {'house': '/v/pv_1'}";
    assert_true(may(volume_at("house", "/v/pv_1", ON), volume_at("barn", "/v/pv_2", lost), true));
    assert_false(may(volume_at("house", "/v/pv_1", ON), volume_at("barn", "/v/pv_2", lost), false));
    assert_false(may(volume_at("house", "/v/pv_1", ON), volume_at("barn", "/etc", lost), true));
}

static void a_former_primary_may_win_the_comparison_once(void **state)
{
    (void)state;
    const char *waiting = "'former': {'barn': '/v/pv_0'}";
    const char *compared = "'former': {'barn': '/v/pv_0'}, 'displaced': {'/v/pv_0': {'node': 'barn'}}";
    assert_true(may(volume_at("house", "/v/pv_1", waiting), volume_at("barn", "/v/pv_0", ""), false));
    assert_false(may(volume_at("house", "/v/pv_1", compared), volume_at("barn", "/v/pv_0", ""), false));
}

static void the_primary_cannot_point_the_volume_to_another_node_or_claim(void **state)
{
    (void)state;
    assert_false(may(volume_at("barn", "/v/pv_1", ""), volume_at("house", "/v/pv_1", ""), true));
    json_t *rebound = volume_at("barn", "/v/pv_1", ""), *labelled = volume_at("barn", "/v/pv_1", "");
    json_set_str(json_at(rebound, "spec", "claimRef"), "name", "other");
    assert_false(may(volume_at("barn", "/v/pv_1", ""), rebound, true));
    json_object_set_new(json_at(labelled, "metadata"), "labels", jq("{'a': 'b'}"));
    assert_false(may(volume_at("barn", "/v/pv_1", ""), labelled, true));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(a_secondary_changes_only_its_own_entries),
    cmocka_unit_test(a_secondary_cannot_claim_a_newer_copy_or_a_past_as_the_primary),
    cmocka_unit_test(the_primary_lists_copies_but_no_former_primaries),
    cmocka_unit_test(the_primary_records_a_round_only_in_its_own_name),
    cmocka_unit_test(only_servers_send_a_volume_to_its_siblings),
    cmocka_unit_test(it_takes_over_only_a_volume_that_needs_a_node),
    cmocka_unit_test(a_former_primary_may_win_the_comparison_once),
    cmocka_unit_test(the_primary_cannot_point_the_volume_to_another_node_or_claim),
};
UNIT_MAIN(tests)
