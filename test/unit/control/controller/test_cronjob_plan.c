/* What CronJobs need, at a time that is an argument. */
#include "json_text.h"
#include "unit.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/batch/cronjob_plan.h"

#include <string.h>

#define SECOND 1000000LL
#define SCHEDULED "batch.kubernetes.io/cronjob-scheduled-timestamp"
#define NOW (1000000 * SECOND) /* 1970-01-12T13:46:40Z */

/* One that is due every five minutes and was last at 13:40; takes spec over. */
static json_t *cronjob_of(json_t *spec)
{
    json_t *cronjob =
        jq("{'metadata':{'name':'tidy','namespace':'default','uid':'c','creationTimestamp':"
           "'1970-01-01T00:00:00Z'},'spec':{'schedule':'*/5 * * * *','jobTemplate':{'metadata':{"
           "'labels':{'a':'b'}},'spec':{'parallelism':2}}},'status':{'lastScheduleTime':"
           "'1970-01-12T13:40:00Z'}}");
    json_object_update_new(json_object_get(cronjob, "spec"), spec);
    return cronjob;
}

static void add_job(json_t *jobs, const char *name, const char *end)
{
    json_array_append_new(
        jobs, jq("{'metadata':{'name':'%s','namespace':'default','uid':'%s','annotations':{'" SCHEDULED
                 "':'x'}},'status':{"
                 "'startTime':'1970-01-12T13:%s:00Z','completionTime':'1970-01-12T13:%s:30Z',"
                 "'conditions':[{'type':'%s','status':'True'}]}}",
                 name, name, name, name, end));
}

static void test_a_job_is_named_after_its_minute(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{}"));
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, NULL, NULL, NOW);
    assert_string_equal(kube_name(plan.create), "tidy-16665");
    assert_string_equal(kube_label(plan.create, "a"), "b");
    assert_string_equal(kube_annotation(plan.create, "batch.kubernetes.io/cronjob-scheduled-timestamp"),
                        "1970-01-12T13:45:00Z");
    assert_true(kube_controlled_by(plan.create, "c"));
    assert_int_equal(json_int_or(0, plan.create, "spec", "parallelism"), 2);
    assert_string_equal(json_str(plan.status, "lastScheduleTime"), "1970-01-12T13:45:00Z");
    assert_int_equal(plan.due_us, 1000200 * SECOND); /* 13:50 */
    json_object_set(cronjob, "status", plan.status);
    cronjob_plan_free(&plan);
    cronjob_plan(&plan, cronjob, NULL, NULL, NOW);
    assert_null(plan.create);
    cronjob_plan_free(&plan);
}

static void expect_create(bool expected, const char *reason, json_t *spec, const json_t *jobs)
{
    json_auto_t *cronjob = cronjob_of(spec);
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, jobs, NULL, NOW);
    assert_int_equal(plan.create != NULL, expected);
    const json_t *event = json_array_get(plan.events, 0);
    assert_string_equal(json_or_empty_(json_array_get(event, 1)), reason);
    cronjob_plan_free(&plan);
}

static void test_a_job_that_is_gone_is_told(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{'suspend':true}")),
                *told = jq("[['Normal','MissingJob','Active job went missing: 40']]");
    struct cronjob_plan plan;
    json_object_set_new(json_at(cronjob, "status"), "active", jq("[{'name':'40','uid':'40'}]"));
    cronjob_plan(&plan, cronjob, NULL, NULL, NOW);
    assert_true(json_equal(plan.events, told));
    assert_int_equal(json_array_size(json_at(plan.status, "active")), 0);
    cronjob_plan_free(&plan);
}

static void test_when_none_is_made(void **state)
{
    (void)state;
    json_auto_t *running = json_array();
    add_job(running, "40", "Suspended");
    expect_create(false, "InvalidSchedule", jq("{'schedule':'59 23 31 2 *'}"), NULL);
    expect_create(false, "", jq("{'suspend':true}"), NULL);
    expect_create(false, "", jq("{'startingDeadlineSeconds':30}"), NULL);
    expect_create(true, "", jq("{'startingDeadlineSeconds':100}"), NULL);
    expect_create(true, "", jq("{'concurrencyPolicy':'Allow'}"), running);
    expect_create(false, "JobAlreadyActive", jq("{'concurrencyPolicy':'Forbid'}"), running);
    expect_create(true, "", jq("{'schedule':'@every 1m'}"), NULL);
    json_object_del(json_object_get(json_array_get(running, 0), "metadata"), "annotations");
    expect_create(true, "", jq("{'concurrencyPolicy':'Forbid'}"), running); /* made by hand */
}

static void test_a_running_job_is_replaced(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{'concurrencyPolicy':'Replace'}"));
    json_auto_t *jobs = json_array();
    add_job(jobs, "40", "Suspended");
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, jobs, NULL, NOW);
    assert_int_equal(json_array_size(plan.remove), 1);
    assert_non_null(plan.create);
    cronjob_plan_free(&plan);
}

static void test_many_missed_times_are_told(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{}"));
    json_object_del(cronjob, "status");
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, NULL, NULL, NOW);
    assert_string_equal(json_string_value(json_array_get(json_array_get(plan.events, 0), 1)),
                        "TooManyMissedTimes");
    assert_string_equal(kube_name(plan.create), "tidy-16665");
    cronjob_plan_free(&plan);
}

static void test_old_jobs_go(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{'successfulJobsHistoryLimit':1,'failedJobsHistoryLimit':0}"));
    json_auto_t *jobs = json_array();
    add_job(jobs, "30", "Complete");
    add_job(jobs, "10", "Complete");
    add_job(jobs, "20", "Failed");
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, jobs, NULL, NOW);
    assert_int_equal(json_array_size(plan.remove), 2);
    assert_string_equal(kube_name(json_array_get(plan.remove, 0)), "10");
    assert_string_equal(kube_name(json_array_get(plan.remove, 1)), "20");
    assert_string_equal(json_str(plan.status, "lastSuccessfulTime"), "1970-01-12T13:30:30Z");
    cronjob_plan_free(&plan);
}

static void test_a_clock_that_was_ahead_holds_nothing_up(void **state)
{
    (void)state;
    json_auto_t *cronjob = cronjob_of(jq("{'successfulJobsHistoryLimit':1}")), *jobs = json_array();
    json_object_set_new(cronjob, "status",
                        jq("{'lastScheduleTime':'1970-01-12T13:55:00Z',"
                           "'lastSuccessfulTime':'1970-01-12T13:55:30Z'}"));
    add_job(jobs, "45", "Complete");
    add_job(jobs, "55", "Complete");
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, jobs, NULL, NOW);
    assert_null(plan.create);
    assert_int_equal(plan.due_us, 1000200 * SECOND); /* 13:50 */
    assert_string_equal(kube_name(json_array_get(plan.remove, 0)), "55");
    assert_string_equal(json_str(plan.status, "lastSuccessfulTime"), "1970-01-12T13:45:30Z");
    json_object_set(cronjob, "status", plan.status);
    cronjob_plan_free(&plan);
    cronjob_plan(&plan, cronjob, NULL, NULL, 1000200 * SECOND);
    assert_string_equal(kube_name(plan.create), "tidy-16670");
    cronjob_plan_free(&plan);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_clock_that_was_ahead_holds_nothing_up),
    cmocka_unit_test(test_a_job_is_named_after_its_minute),
    cmocka_unit_test(test_a_job_that_is_gone_is_told),
    cmocka_unit_test(test_when_none_is_made),
    cmocka_unit_test(test_a_running_job_is_replaced),
    cmocka_unit_test(test_many_missed_times_are_told),
    cmocka_unit_test(test_old_jobs_go),
};
UNIT_MAIN(tests)
