/* The status of a Job or a CronJob that both sides of a partition have written. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "kind/groups/batch_merge.h"

#define LISTS(outcome, uids) "'uncountedTerminatedPods':{'" outcome "':[" uids "]}"
#define IS(type) "{'type':'" type "','status':'True'}"
#define FAILED "'conditions':[" IS("FailureTarget") "," IS("Failed") "]"
#define COMPLETE "'conditions':[" IS("SuccessCriteriaMet") "," IS("Complete") "]"
#define INDEXED "'completions':4,'completionMode':'Indexed'"

/* Statuses after an empty one at the fork; NULL ends them. */
#define STEPS(...) ((const char *const[]){__VA_ARGS__, NULL})

static void advance(json_t **job, json_t *counted, json_t *status)
{
    json_t *next = json_pack("{sO so}", "spec", json_object_get(*job, "spec"), "status", status);
    job_note_counted(counted, *job, next);
    json_decref(*job);
    *job = next;
}

/* The abandoned branch has evicted the pod "e". */
static void check(const char *spec, const char *const *prevailing, const char *const *abandoned,
                  const char *expected)
{
    json_auto_t *current = jq("{'spec':{%s},'status':{}}", spec), *before = json_incref(current);
    json_auto_t *counted = json_object(), *evicted = jq("{'e':true}"), *wanted = jq("{%s}", expected);
    for (; *prevailing; prevailing++)
        advance(&current, counted, jq("{%s}", *prevailing));
    for (; *abandoned; abandoned++) {
        json_t *after = jq("{'status':{%s}}", *abandoned);
        const struct batch_step step = {before, after, current, counted, evicted};
        advance(&current, counted, job_merge_status(&step));
        json_decref(before);
        before = after;
    }
    mem_auto char *text = json_dumps(json_object_get(current, "status"), JSON_SORT_KEYS);
    mem_auto char *wanted_text = json_dumps(wanted, JSON_SORT_KEYS);
    assert_string_equal(text, wanted_text);
}

static void test_both_sides_count_and_each_pod_once(void **state)
{
    (void)state;
    check("'completions':5", STEPS(LISTS("succeeded", "'a','b'"), "'succeeded':2"),
          STEPS(LISTS("succeeded", "'a'"), "'succeeded':1," LISTS("succeeded", "'c'"), "'succeeded':2"),
          "'succeeded':2," LISTS("succeeded", "'c'"));
    check("'completions':5", STEPS(LISTS("failed", "'a'"), "'failed':1"),
          STEPS(LISTS("failed", "'a','b'"), "'failed':2"), "'failed':1," LISTS("failed", "'b'"));
}

static void test_a_pod_that_the_controller_saw_first_counts_once(void **state)
{
    (void)state;
    check("'completions':5", STEPS("'succeeded':1"), STEPS(LISTS("succeeded", "'a'"), "'succeeded':1"),
          LISTS("succeeded", "'a'"));
}

static void test_success_prevails_over_failure(void **state)
{
    (void)state;
    check("'completions':1", STEPS(LISTS("failed", "'r'"), "'failed':1," FAILED),
          STEPS(LISTS("succeeded", "'a'") ",'conditions':[" IS("SuccessCriteriaMet") "]",
                "'succeeded':1,'completionTime':'t'," COMPLETE),
          "'failed':1,'completionTime':'t'," LISTS("succeeded", "'a'") "," COMPLETE);
    check("'completions':1", STEPS(LISTS("succeeded", "'r'"), "'succeeded':1," COMPLETE),
          STEPS(LISTS("failed", "'a'") ",'conditions':[" IS("FailureTarget") "]", "'failed':1," FAILED),
          "'succeeded':1," LISTS("failed", "'a'") "," COMPLETE);
    check("'completions':2", STEPS(LISTS("succeeded", "'a'"), "'succeeded':1," FAILED),
          STEPS(LISTS("succeeded", "'b'")),
          "'succeeded':1," LISTS("succeeded", "'b'") ",'conditions':[{'type':'SuccessCriteriaMet','status':"
                                                     "'True','reason':'CompletionsReached','message':'"
                                                     "Reached expected number of succeeded pods'}]");
}

static void test_no_more_successes_than_completions(void **state)
{
    (void)state;
    check("'completions':1", STEPS(LISTS("succeeded", "'r'"), "'succeeded':1," COMPLETE),
          STEPS(LISTS("succeeded", "'a'"), "'succeeded':1," COMPLETE), "'succeeded':1," COMPLETE);
}

/* As earlier releases count an evicted pod. */
static void test_a_pod_that_has_succeeded_has_not_failed(void **state)
{
    (void)state;
    check("'completions':2", STEPS(LISTS("failed", "'a'"), "'failed':1," FAILED),
          STEPS(LISTS("succeeded", "'a'")), LISTS("succeeded", "'a'") ",'conditions':[]");
}

static void test_a_real_failure_holds(void **state)
{
    (void)state;
    check("'completions':1", STEPS("'active':1"),
          STEPS(LISTS("failed", "'a'") ",'conditions':[" IS("FailureTarget") "]", "'failed':1," FAILED),
          "'active':1," LISTS("failed", "'a'") "," FAILED);
}

static void test_a_failure_by_eviction_does_not(void **state)
{
    (void)state;
    check("'completions':2", STEPS("'active':1"),
          STEPS(LISTS("failed", "'e','stopped'") ",'conditions':[" IS("FailureTarget") "]",
                "'failed':2," FAILED),
          "'active':1");
    check("'completions':2", STEPS("'active':1"),
          STEPS(LISTS("failed", "'e'"),
                "'failed':1," LISTS("failed", "'a'") ",'conditions':[" IS("FailureTarget") "]"),
          "'active':1," LISTS("failed", "'a'"));
    check(INDEXED, STEPS("'active':1"),
          STEPS(LISTS("failed", "'e'") ",'failedIndexes':'1'", "'failedIndexes':'1'"), "'active':1");
}

static void test_indexes_are_united(void **state)
{
    (void)state;
    check(INDEXED, STEPS("'succeeded':1,'completedIndexes':'0','failedIndexes':'1'"),
          STEPS("'succeeded':2,'completedIndexes':'1-2','failedIndexes':'0,3'"),
          "'succeeded':3,'completedIndexes':'0-2','failedIndexes':'3'");
}

static void test_the_times_of_a_cronjob_only_grow(void **state)
{
    (void)state;
    json_auto_t *current = jq("{'status':{'active':[{'uid':'a'}],'lastScheduleTime':'2026-01-01T00:05:00Z',"
                              "'lastSuccessfulTime':'2026-01-01T00:01:00Z'}}");
    json_auto_t *after = jq("{'status':{'active':[{'uid':'b'}],'lastScheduleTime':'2026-01-01T00:04:00Z',"
                            "'lastSuccessfulTime':'2026-01-01T00:03:00Z'}}");
    json_auto_t *expected = jq("{'active':[{'uid':'a'}],'lastScheduleTime':'2026-01-01T00:05:00Z',"
                               "'lastSuccessfulTime':'2026-01-01T00:03:00Z'}");
    json_auto_t *status = cronjob_merge_status(&(struct batch_step){.after = after, .current = current});
    assert_true(json_equal(status, expected));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_both_sides_count_and_each_pod_once),
    cmocka_unit_test(test_a_pod_that_the_controller_saw_first_counts_once),
    cmocka_unit_test(test_success_prevails_over_failure),
    cmocka_unit_test(test_no_more_successes_than_completions),
    cmocka_unit_test(test_a_pod_that_has_succeeded_has_not_failed),
    cmocka_unit_test(test_a_real_failure_holds),
    cmocka_unit_test(test_a_failure_by_eviction_does_not),
    cmocka_unit_test(test_indexes_are_united),
    cmocka_unit_test(test_the_times_of_a_cronjob_only_grow),
};
UNIT_MAIN(tests)
