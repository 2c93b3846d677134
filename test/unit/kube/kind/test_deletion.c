/* What a deletion comes to: gone, marked, or nothing new. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/deletion.h"
#include "object/registry.h"

#define NOW_US 1767323045000000 /* 2026-01-02T03:04:05Z */
#define MARK "'deletionTimestamp':'2026-01-02T03:04:35Z','deletionGracePeriodSeconds':30"

/* Returns the metadata that the object is marked with. */
static json_t *decide(enum deletion expected, const char *kind, const char *object, int64_t grace_s,
                      const char *policy)
{
    json_auto_t *live = jq("%s", object), *before = json_deep_copy(live), *marked = NULL;
    const struct deletion_wish wish = {grace_s, policy};
    assert_int_equal(deletion_decide(registry_by_kind("", "v1", kind), live, &wish, NOW_US, &marked),
                     expected);
    assert_true(json_equal(live, before));
    return json_incref(json_object_get(marked, "metadata"));
}

static void expect(const char *expected, json_t *metadata)
{
    json_auto_t *wanted = jq("%s", expected);
    if (!json_equal(wanted, metadata))
        fail_msg("%s", json_dumps(metadata, 0));
    json_decref(metadata);
}

static void test_what_nothing_holds_goes(void **state)
{
    (void)state;
    json_decref(decide(DELETION_NOW, "ConfigMap", "{'metadata':{}}", -1, ""));
    json_decref(decide(DELETION_NOW, "Pod", "{'metadata':{}}", -1, "Background"));
    json_decref(decide(DELETION_NOW, "Pod", "{'metadata':{},'spec':{'nodeName':'n'}}", 0, ""));
    json_decref(decide(DELETION_NOW, "Pod",
                       "{'metadata':{},'spec':{'nodeName':'n'},'status':{'phase':'Failed'}}", -1, ""));
}

static void test_a_mark_counts_as_a_generation(void **state)
{
    (void)state;
    expect("{'generation':4,'finalizers':['x/y'],'deletionTimestamp':'2026-01-02T03:04:05Z',"
           "'deletionGracePeriodSeconds':0}",
           decide(DELETION_MARK, "ConfigMap", "{'metadata':{'generation':3,'finalizers':['x/y']}}", -1, ""));
    expect("{" MARK "}", decide(DELETION_MARK, "Pod", "{'metadata':{},'spec':{'nodeName':'n'}}", -1, ""));
    expect(
        "{'deletionTimestamp':'2026-01-02T03:04:05Z','deletionGracePeriodSeconds':0}",
        decide(DELETION_MARK, "Namespace", "{'metadata':{},'spec':{'finalizers':['kubernetes']}}", -1, ""));
}

/* Clients can read no time after the year 9999, and no list with such a time. */
static void test_endless_time_has_a_date(void **state)
{
    (void)state;
    static const char endless[] =
        "{'metadata':{},'spec':{'nodeName':'n','terminationGracePeriodSeconds':9223372036854775807}}";
    static const char *const expected =
        "{'deletionTimestamp':'2094-01-20T06:18:12Z','deletionGracePeriodSeconds':2147483647}";
    expect(expected, decide(DELETION_MARK, "Pod", endless, -1, ""));
    expect(expected, decide(DELETION_MARK, "Pod", endless, 1000000000000, ""));
}

static void test_time_gets_only_shorter(void **state)
{
    (void)state;
    static const char pod[] = "{'metadata':{'generation':2," MARK "},'spec':{'nodeName':'n'}}";
    json_decref(decide(DELETION_NOTHING, "Pod", pod, -1, ""));
    json_decref(decide(DELETION_NOTHING, "Pod", pod, 60, ""));
    expect("{'generation':2,'deletionTimestamp':'2026-01-02T03:04:10Z','deletionGracePeriodSeconds':5}",
           decide(DELETION_MARK, "Pod", pod, 5, ""));
    json_decref(decide(DELETION_NOW, "Pod", pod, 0, ""));
}

static void test_the_policy_is_a_finalizer(void **state)
{
    (void)state;
    expect("{'finalizers':['x/y','orphan'],'deletionTimestamp':'2026-01-02T03:04:05Z',"
           "'deletionGracePeriodSeconds':0}",
           decide(DELETION_MARK, "ConfigMap", "{'metadata':{'finalizers':['foregroundDeletion','x/y']}}", -1,
                  "Orphan"));
    json_decref(
        decide(DELETION_NOW, "ConfigMap", "{'metadata':{'finalizers':['orphan']}}", -1, "Background"));
    /* Also of a Pod that still has time. */
    expect("{" MARK "}", decide(DELETION_MARK, "Pod",
                                "{'metadata':{'finalizers':['orphan']," MARK "},'spec':{'nodeName':'n'}}", -1,
                                "Background"));
}

static void test_replication_controllers_leave_their_pods(void **state)
{
    (void)state;
    static const char rc[] = "ReplicationController",
                      waiting[] = "{'metadata':{'finalizers':['foregroundDeletion']}}";
    static const char orphan[] = "{'finalizers':['orphan'],'deletionTimestamp':'2026-01-02T03:04:05Z',"
                                 "'deletionGracePeriodSeconds':0}";
    expect(orphan, decide(DELETION_MARK, rc, "{'metadata':{}}", -1, ""));
    json_decref(decide(DELETION_NOW, rc, "{'metadata':{}}", -1, "Background"));
    expect("{'finalizers':['foregroundDeletion'],'deletionTimestamp':'2026-01-02T03:04:05Z',"
           "'deletionGracePeriodSeconds':0}",
           decide(DELETION_MARK, rc, waiting, -1, ""));
}

static bool due(const char *kind, const char *object)
{
    json_auto_t *value = jq("%s", object);
    return deletion_due(registry_by_kind("", "v1", kind), value);
}

static void test_the_last_hold_lets_it_go(void **state)
{
    (void)state;
    static const char mark[] = "'deletionTimestamp':'2026-01-02T03:04:05Z','deletionGracePeriodSeconds':0";
    mem_auto char *marked = mem_printf("{'metadata':{%s}}", mark);
    mem_auto char *finalizer = mem_printf("{'metadata':{%s,'finalizers':['x/y']}}", mark);
    mem_auto char *full = mem_printf("{'metadata':{%s},'spec':{'finalizers':['kubernetes']}}", mark);
    assert_true(due("ConfigMap", marked));
    assert_false(due("ConfigMap", "{'metadata':{}}"));
    assert_false(due("ConfigMap", finalizer));
    assert_false(due("Pod", "{'metadata':{" MARK "}}"));
    assert_false(due("Namespace", full));
    assert_true(due("Namespace", marked));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_nothing_holds_goes),
    cmocka_unit_test(test_a_mark_counts_as_a_generation),
    cmocka_unit_test(test_endless_time_has_a_date),
    cmocka_unit_test(test_time_gets_only_shorter),
    cmocka_unit_test(test_the_policy_is_a_finalizer),
    cmocka_unit_test(test_replication_controllers_leave_their_pods),
    cmocka_unit_test(test_the_last_hold_lets_it_go),
};
UNIT_MAIN(tests)
