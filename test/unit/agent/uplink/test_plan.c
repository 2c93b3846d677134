/* The decisions of an agent's uplink. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "uplink/uplink_plan.h"

static void the_last_server_comes_first_unless_it_is_silent(void **state)
{
    (void)state;
    json_auto_t *known = json_pack("{ss s{ss ss ss}}", "url", "b", "urls", "1", "a", "2", "b", "3", "c");
    json_auto_t *closed = uplink_plan_round("vip,b", known, false, 2),
                *silent = uplink_plan_round("b", known, true, 0);
    json_auto_t *first = json_pack("[ssss]", "b", "vip", "c", "a"), *last = json_pack("[sss]", "a", "c", "b");
    json_auto_t *none = uplink_plan_round(NULL, NULL, false, 1);
    assert_true(json_equal(closed, first));
    assert_true(json_equal(silent, last));
    assert_int_equal(json_array_size(none), 0);
}

static json_t *pod(const char *phase, const char *ready)
{
    return json_pack("{s{ss} s{ss ss s[{ss}{ss}] s[{ss ss}]}}", "metadata", "uid", "u", "status", "phase",
                     phase, "podIP", "10.42.1.9", "podIPs", "ip", "10.42.1.9", "ip", "fd00::9", "conditions",
                     "type", "Ready", "status", ready);
}

static void only_what_decides_a_reboot_is_saved_at_once(void **state)
{
    (void)state;
    json_auto_t *ready = pod("Running", "True"), *unready = pod("Running", "False"),
                *done = pod("Succeeded", "False");
    assert_false(uplink_plan_is_urgent(ready, unready));
    assert_true(uplink_plan_is_urgent(unready, done));
    assert_true(uplink_plan_is_urgent(NULL, ready));
    assert_true(uplink_plan_is_urgent(ready, NULL));
    assert_true(uplink_plan_save_interval_us(100000) > 10 * uplink_plan_save_interval_us(100));
}

static void endpoints_follow_local_pods(void **state)
{
    (void)state;
    json_auto_t *ready = pod("Running", "True"), *unready = pod("Running", "False");
    json_auto_t *far = json_pack("{sb}", "centre", true);
    json_auto_t *slice =
        json_pack("{ss s[{s{ss}} {ss s{sb}}]}", "addressType", "IPv6", "endpoints", "targetRef", "uid", "u",
                  "nodeName", "centre", "conditions", "ready", true);
    const json_t *local = json_array_get(json_at(slice, "endpoints"), 0);
    const json_t *remote = json_array_get(json_at(slice, "endpoints"), 1);
    uplink_plan_follow_pod(slice, unready, NULL);
    uplink_plan_avoid_nodes(slice, far);
    assert_string_equal(json_or_empty_(json_array_get(json_at(local, "addresses"), 0)), "fd00::9");
    assert_false(json_bool_at(local, "conditions", "ready"));
    assert_true(json_bool_at(remote, "conditions", "ready"));
    uplink_plan_follow_pod(slice, ready, NULL);
    uplink_plan_avoid_nodes(slice, far);
    assert_true(json_bool_at(local, "conditions", "ready"));
    assert_false(json_bool_at(remote, "conditions", "ready"));
}

static void check_query(const json_t *state, bool online, int64_t offline_for_us, const char *expected)
{
    mem_auto char *query = uplink_plan_query(state, online, offline_for_us);
    assert_string_equal(query, expected);
}

static void another_chain_is_the_last_resort(void **state)
{
    (void)state;
    json_auto_t *known = json_pack("{ss}", "chain", "ab");
    check_query(known, false, UPLINK_CHAIN_PATIENCE_US - 1, "?chain=ab");
    check_query(known, false, UPLINK_CHAIN_PATIENCE_US, "");
    check_query(known, true, 2 * UPLINK_CHAIN_PATIENCE_US, "?chain=ab&majority=true");
    check_query(NULL, false, 0, "");
    check_query(NULL, true, 0, "?majority=true");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(another_chain_is_the_last_resort),
    cmocka_unit_test(the_last_server_comes_first_unless_it_is_silent),
    cmocka_unit_test(only_what_decides_a_reboot_is_saved_at_once),
    cmocka_unit_test(endpoints_follow_local_pods),
};
UNIT_MAIN(tests)
