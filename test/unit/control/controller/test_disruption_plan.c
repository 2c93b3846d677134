/* How many pods a disruption budget allows to evict. */
#include "json_text.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/core/disruption_plan.h"

#define MADE "2026-01-01T00:00:00Z"
#define NOW (kube_time("2026-01-01T01:00:00Z"))

static json_t *pods(int ready, int unready)
{
    json_t *list = json_array();
    for (int i = 0; i < ready + unready; i++)
        json_array_append_new(list, jq("{'metadata':{'name':'p%d','creationTimestamp':'" MADE
                                       "'},'status':{'conditions':[{"
                                       "'type':'Ready','status':'%s'}]}}",
                                       i, i < ready ? "True" : "False"));
    return list;
}

static json_t *status_of(const json_t *budget, const json_t *list, int64_t wanted, int64_t *due_us)
{
    struct disruption_view view = {budget, list, wanted, NOW};
    return disruption_status(&view, due_us);
}

/* "healthy/desired of expected: allowed". */
#define assert_counts(expected, spec, ready, unready, wanted)                                              \
    do {                                                                                                   \
        json_auto_t *budget_ = jq("{'metadata':{'generation':3},'spec':%s}", spec);                        \
        json_auto_t *pods_ = pods(ready, unready);                                                         \
        int64_t due_;                                                                                      \
        json_auto_t *status_ = status_of(budget_, pods_, wanted, &due_);                                   \
        char text_[64];                                                                                    \
        snprintf(text_, sizeof(text_), "%d/%d of %d: %d", (int)json_int_or(-1, status_, "currentHealthy"), \
                 (int)json_int_or(-1, status_, "desiredHealthy"),                                          \
                 (int)json_int_or(-1, status_, "expectedPods"),                                            \
                 (int)json_int_or(-1, status_, "disruptionsAllowed"));                                     \
        assert_string_equal(text_, expected);                                                              \
        assert_int_equal(json_int_or(0, status_, "observedGeneration"), 3);                                \
        assert_int_equal(due_, 0);                                                                         \
    } while (0)

static void test_what_has_to_stay(void **state)
{
    (void)state;
    assert_counts("3/2 of 4: 1", "{'minAvailable':2}", 3, 1, 0);
    assert_counts("1/2 of 1: 0", "{'minAvailable':2}", 1, 0, 0);
    assert_counts("4/3 of 5: 1", "{'minAvailable':'50%'}", 4, 0, 5); /* rounded up, of what is wanted */
    assert_counts("5/4 of 5: 1", "{'maxUnavailable':1}", 5, 0, 5);
    assert_counts("4/4 of 5: 0", "{'maxUnavailable':1}", 4, 1, 5);
    assert_counts("5/3 of 5: 2", "{'maxUnavailable':'30%'}", 5, 0, 5); /* rounded up, too */
    assert_counts("2/0 of 2: 2", "{'maxUnavailable':7}", 2, 0, 2);
    assert_counts("0/0 of 0: 0", "{'minAvailable':0}", 0, 0, 0);
    assert_counts("2/0 of 0: 0", "{'maxUnavailable':1}", 2, 0, 0); /* of nobody */
    assert_counts("2/0 of 0: 0", "{}", 2, 0, 0);
}

static void test_the_condition(void **state)
{
    (void)state;
    json_auto_t *budget = jq("{'metadata':{'generation':1},'spec':{'minAvailable':1}}");
    json_auto_t *two = pods(2, 0), *one = pods(1, 0);
    int64_t due_us;
    json_auto_t *status = status_of(budget, two, 0, &due_us);
    json_auto_t *allowed =
        jq("[{'type':'DisruptionAllowed','status':'True','reason':'SufficientPods','message':"
           "'','lastTransitionTime':'2026-01-01T01:00:00Z','observedGeneration':1}]");
    assert_true(json_equal(json_object_get(status, "conditions"), allowed));
    json_object_set(budget, "status", status);
    json_auto_t *after = status_of(budget, one, 0, &due_us);
    const json_t *condition = json_array_get(json_object_get(after, "conditions"), 0);
    assert_string_equal(json_str(condition, "reason"), "InsufficientPods");
    assert_string_equal(json_str(condition, "status"), "False");
}

/* A pod whose eviction was allowed counts as gone until it is, or until it has not gone for two minutes. */
static void test_pods_that_are_about_to_go(void **state)
{
    (void)state;
    json_auto_t *budget =
        jq("{'spec':{'minAvailable':1},'status':{'disruptedPods':{'p0':'2026-01-01T00:59:30Z',"
           "'p1':'2026-01-01T00:50:00Z','p2':'2025-12-31T23:59:59Z','gone':'2026-01-01T00:59:30Z'}}}");
    json_auto_t *list = pods(4, 0);
    int64_t due_us;
    json_auto_t *status = status_of(budget, list, 0, &due_us);
    json_auto_t *left = jq("{'p0':'2026-01-01T00:59:30Z'}");
    assert_true(json_equal(json_object_get(status, "disruptedPods"), left));
    assert_int_equal(json_int_or(-1, status, "currentHealthy"), 3);
    assert_int_equal(due_us, kube_time("2026-01-01T01:01:30Z") + 1);
    struct disruption_view view = {budget, list, 0, NOW};
    assert_false(disruption_failed(&view, json_array_get(list, 0)));
    assert_true(disruption_failed(&view, json_array_get(list, 1)));
    assert_false(disruption_failed(&view, json_array_get(list, 2))); /* another pod of the same name */

    json_set_str(json_object_get(json_array_get(list, 0), "metadata"), "deletionTimestamp", MADE);
    json_auto_t *going = status_of(budget, list, 0, &due_us);
    assert_null(json_object_get(going, "disruptedPods"));
    assert_int_equal(json_int_or(-1, going, "currentHealthy"), 3);
    assert_int_equal(due_us, 0);
}

static bool is_charged(const char *reason, int bound_s)
{
    json_auto_t *budget =
        jq("{'spec':{'minAvailable':1},'status':{'disruptedPods':{'p0':'2026-01-01T00:59:30Z'}}}");
    json_auto_t *list = pods(2, 0);
    json_array_append_new(
        json_at(json_array_get(list, 0), "status", "conditions"),
        jq("{'type':'PodScheduled','reason':'%s','lastTransitionTime':'2026-01-01T00:59:%dZ'}", reason,
           bound_s));
    int64_t due_us;
    json_auto_t *status = status_of(budget, list, 0, &due_us);
    return json_int_or(-1, status, "disruptionsAllowed") == 0;
}

static void test_only_a_move_uses_an_eviction_up(void **state)
{
    (void)state;
    assert_true(is_charged("", 30));
    assert_true(is_charged("", 31)); /* the scheduler's clock is ahead */
    assert_true(is_charged("Moved", 29));
    assert_false(is_charged("Moved", 30));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_has_to_stay),
    cmocka_unit_test(test_the_condition),
    cmocka_unit_test(test_pods_that_are_about_to_go),
    cmocka_unit_test(test_only_a_move_uses_an_eviction_up),
};
UNIT_MAIN(tests)
