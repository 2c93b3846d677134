/* What Jobs need: pods, counts, conditions, and when they end. Time is an argument. */
#include "json_text.h"
#include "unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/batch/job_plan.h"
#include "helpers/partition/eviction.h"

#include <string.h>

#define SECOND 1000000LL
#define NOW (1000000 * SECOND) /* 1970-01-12T13:46:40Z */
#define ENDED_LONG_AGO "1970-01-12T13:00:00Z"

/* A Job with more in its spec; takes spec over. */
static json_t *job_of(json_t *spec)
{
    json_t *job =
        jq("{'metadata':{'name':'sum','namespace':'default','uid':'j'},'spec':{'parallelism':1,"
           "'backoffLimit':6,'template':{'spec':{'restartPolicy':'Never','containers':[{'name':'c'}]"
           "}}},'status':{'startTime':'1970-01-12T13:46:00Z'}}");
    json_object_update_new(json_object_get(job, "spec"), spec);
    return job;
}

static json_t *add_pod(json_t *pods, const char *name, const char *phase, bool tracked)
{
    json_t *pod = jq("{'metadata':{'name':'%s','namespace':'default','uid':'%s','finalizers':[%s]},'status':{"
                     "'phase':'%s'}}",
                     name, name, tracked ? "'" JOB_TRACKING "'" : "", phase);
    if (!strcmp(phase, "Failed") || !strcmp(phase, "Succeeded"))
        json_object_set_new(json_object_get(pod, "status"), "containerStatuses",
                            jq("[{'name':'c','state':{'terminated':{'exitCode':%d,'finishedAt':'%s'}}}]",
                               !strcmp(phase, "Failed"), ENDED_LONG_AGO));
    json_array_append_new(pods, pod);
    return pod;
}

static json_t *add_indexed(json_t *pods, const char *name, const char *phase, const char *index, int failures)
{
    json_t *pod = add_pod(pods, name, phase, true);
    json_object_set_new(json_object_get(pod, "metadata"), "annotations",
                        jq("{'batch.kubernetes.io/job-completion-index':'%s','batch.kubernetes.io/"
                           "job-index-failure-count':'%d'}",
                           index, failures));
    return pod;
}

static void finished_at(json_t *pod, const char *time)
{
    json_t *status = json_array_get(json_at(pod, "status", "containerStatuses"), 0);
    json_set_str(json_at(status, "state", "terminated"), "finishedAt", time);
}

/* The plan's status becomes the Job's, as the controller writes it. */
static void plan(struct job_plan *out, json_t *job, const json_t *pods, int64_t now_us)
{
    job_plan(out, job, pods, now_us);
    json_object_set_new(job, "status", json_deep_copy(out->status));
}

static const char *reason(const json_t *job, const char *type)
{
    return json_str_or_empty(kube_condition(job, type), "reason");
}

static int64_t status_of(const json_t *job, const char *name)
{
    return json_int_or(0, job, "status", name);
}

static void release_all(json_t *pods)
{
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod) json_object_del(json_object_get(pod, "metadata"), "finalizers");
}

static void test_a_pod_is_counted_once(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':2}"));
    json_auto_t *pods = json_array();
    add_pod(pods, "a", "Succeeded", true);
    struct job_plan out;
    for (int again = 0; again < 2; again++) {
        plan(&out, job, pods, NOW);
        assert_int_equal(status_of(job, "succeeded"), 0);
        json_auto_t *uncounted = jq("{'succeeded':['a']}");
        assert_true(json_equal(json_at(job, "status", "uncountedTerminatedPods"), uncounted));
        assert_int_equal(json_array_size(out.release), 1);
        assert_int_equal(json_array_size(out.create), 1);
        assert_int_equal(status_of(job, "active"), 1);
        job_plan_free(&out);
    }
    release_all(pods);
    for (int again = 0; again < 2; again++) {
        plan(&out, job, pods, NOW);
        assert_int_equal(status_of(job, "succeeded"), 1);
        assert_int_equal(json_object_size(json_at(job, "status", "uncountedTerminatedPods")), 0);
        job_plan_free(&out);
        json_array_clear(pods); /* the pod may be deleted now */
    }
}

/* Each side of a partition counted a pod, and only one status prevailed. */
static void test_what_another_history_counted_is_not_forgotten(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':2}"));
    json_object_set_new(json_object_get(job, "status"), "succeeded", json_integer(1));
    json_auto_t *pods = json_array();
    add_pod(pods, "a", "Succeeded", false);
    add_pod(pods, "b", "Succeeded", false);
    struct job_plan out;
    plan(&out, job, pods, NOW);
    assert_int_equal(status_of(job, "succeeded"), 2);
    assert_string_equal(reason(job, "Complete"), "CompletionsReached");
    job_plan_free(&out);
}

static void test_it_completes_after_its_last_pod_is_counted(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_pod(pods, "a", "Succeeded", true);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "SuccessCriteriaMet"), "CompletionsReached");
    assert_null(kube_condition(job, "Complete"));
    job_plan_free(&out);
    release_all(pods);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Complete"), "CompletionsReached");
    assert_string_equal(json_str(job, "status", "completionTime"), "1970-01-12T13:46:40Z");
    job_plan_free(&out);
}

static void test_without_completions_one_success_is_enough(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'parallelism':3}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.create), 3);
    job_plan_free(&out);
    add_pod(pods, "a", "Succeeded", true);
    add_pod(pods, "b", "Running", true);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.create) + json_array_size(out.end) + json_array_size(out.spare), 0);
    assert_null(kube_condition(job, "SuccessCriteriaMet"));
    job_plan_free(&out);
}

static void test_delays_grow_with_failures(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    static const int expected[] = {10, 20, 40, 80};
    for (size_t i = 0; i < 4; i++) {
        char name[] = {(char)('a' + i), 0};
        finished_at(add_pod(pods, name, "Failed", true), "1970-01-12T13:46:40Z");
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.create), 0);
        assert_int_equal((out.due_us - NOW) / SECOND, expected[i]);
        job_plan_free(&out);
        plan(&out, job, pods, NOW + expected[i] * SECOND);
        assert_int_equal(json_array_size(out.create), 1);
        job_plan_free(&out);
    }
}

static void test_too_many_failures_end_it(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':3,'parallelism':2,'backoffLimit':1}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_pod(pods, "a", "Failed", true);
    add_pod(pods, "b", "Failed", true);
    json_t *running = add_pod(pods, "c", "Running", true);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "FailureTarget"), "BackoffLimitExceeded");
    assert_int_equal(json_array_size(out.end), 1);
    assert_null(kube_condition(job, "Failed"));
    job_plan_free(&out);

    json_object_set_new(json_object_get(running, "metadata"), "deletionTimestamp",
                        json_string("1970-01-12T13:47:10Z"));
    json_set_int(json_object_get(running, "metadata"), "deletionGracePeriodSeconds", 30);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.create), 0);
    assert_int_equal(status_of(job, "terminating"), 1);
    assert_null(kube_condition(job, "Failed"));
    job_plan_free(&out);

    json_array_remove(pods, 2);
    release_all(pods);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Failed"), "BackoffLimitExceeded");
    assert_int_equal(status_of(job, "failed"), 3);
    assert_null(json_at(job, "status", "completionTime"));
    job_plan_free(&out);
}

static void test_the_deadline_ends_it(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1,'activeDeadlineSeconds':60}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_pod(pods, "a", "Running", true);
    plan(&out, job, pods, NOW);
    assert_int_equal(out.due_us, NOW + 20 * SECOND);
    job_plan_free(&out);
    plan(&out, job, pods, NOW + 20 * SECOND);
    assert_string_equal(reason(job, "FailureTarget"), "DeadlineExceeded");
    assert_int_equal(json_array_size(out.end), 1);
    job_plan_free(&out);
}

static void test_the_longest_deadline_never_comes(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1,'activeDeadlineSeconds':9223372036854775807}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_pod(pods, "a", "Running", true);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "FailureTarget"), "");
    assert_int_equal(json_array_size(out.end), 0);
    job_plan_free(&out);
}

static void test_it_is_suspended_and_resumed(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1,'suspend':true,'activeDeadlineSeconds':1}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_pod(pods, "a", "Running", true);
    plan(&out, job, pods, NOW);
    assert_string_equal(kube_condition_status(job, "Suspended"), "True");
    assert_int_equal(json_array_size(out.spare), 1);
    assert_int_equal(status_of(job, "active"), 0);
    job_plan_free(&out);
    json_array_clear(pods);
    json_object_set_new(json_object_get(job, "spec"), "suspend", json_false());
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Suspended"), "JobResumed");
    assert_string_equal(json_str(job, "status", "startTime"), "1970-01-12T13:46:40Z");
    assert_int_equal(json_array_size(out.create), 1);
    assert_int_equal(json_array_size(out.events), 1);
    job_plan_free(&out);
}

static void test_each_index_has_a_pod(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':5,'parallelism':3}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "a", "Succeeded", "0", 0);
    add_indexed(pods, "b", "Running", "2", 0);
    add_indexed(pods, "twin", "Running", "2", 0);
    plan(&out, job, pods, NOW);
    assert_string_equal(json_str(job, "status", "completedIndexes"), "0");
    assert_int_equal(status_of(job, "succeeded"), 1);
    assert_int_equal(json_array_size(out.spare), 1);
    assert_int_equal(json_array_size(out.create), 2);
    const json_t *pod = json_array_get(out.create, 0);
    assert_string_equal(json_str(pod, "metadata", "generateName"), "sum-1-");
    assert_string_equal(json_str(pod, "spec", "hostname"), "sum-1");
    assert_string_equal(kube_label(pod, "batch.kubernetes.io/job-completion-index"), "1");
    assert_string_equal(kube_annotation(pod, "batch.kubernetes.io/job-completion-index"), "1");
    json_auto_t *env = jq("[{'name':'JOB_COMPLETION_INDEX','valueFrom':{'fieldRef':{'fieldPath':"
                          "'metadata.labels[\\u0027batch.kubernetes.io/job-completion-index\\u0027]'}}}]");
    assert_true(
        json_equal(json_object_get(json_array_get(json_at(pod, "spec", "containers"), 0), "env"), env));
    assert_string_equal(kube_label(json_array_get(out.create, 1), "batch.kubernetes.io/job-completion-index"),
                        "3");
    job_plan_free(&out);
}

/* What a plan costs follows from the pods that there are. */
static void test_a_huge_job_costs_little(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':2147483647,'parallelism':2,"
                                 "'successPolicy':{'rules':[{'succeededIndexes':'0-2147483646'}]}}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "a", "Succeeded", "2147483646", 0);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.create), 2);
    assert_null(kube_condition(job, "SuccessCriteriaMet"));
    job_plan_free(&out);
}

/* A pod that was deleted says how often its index failed, until the next one does. */
static void test_the_last_failure_of_an_index_is_kept(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':1,'backoffLimitPerIndex':3}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    json_t *pod = add_indexed(pods, "a", "Failed", "0", 1);
    json_set_str(json_object_get(pod, "metadata"), "deletionTimestamp", ENDED_LONG_AGO);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.release), 0);
    job_plan_free(&out);
    add_indexed(pods, "b", "Running", "0", 2);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.release), 1);
    job_plan_free(&out);
}

static void test_indexes_fail_alone(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':2,'parallelism':2,"
                                 "'backoffLimitPerIndex':1,'backoffLimit':2147483647}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "a", "Failed", "0", 0);
    add_indexed(pods, "b", "Succeeded", "1", 0);
    plan(&out, job, pods, NOW);
    assert_string_equal(json_str(job, "status", "failedIndexes"), "");
    assert_int_equal(json_array_size(out.create), 1);
    assert_string_equal(
        kube_annotation(json_array_get(out.create, 0), "batch.kubernetes.io/job-index-failure-count"), "1");
    job_plan_free(&out);
    add_indexed(pods, "c", "Failed", "0", 1);
    plan(&out, job, pods, NOW);
    assert_string_equal(json_str(job, "status", "failedIndexes"), "0");
    assert_string_equal(reason(job, "FailureTarget"), "FailedIndexes");
    job_plan_free(&out);
}

static void test_too_many_failed_indexes_end_it(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':4,'parallelism':2,"
                                 "'backoffLimitPerIndex':0,'maxFailedIndexes':1,'backoffLimit':2147483647}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "a", "Failed", "0", 0);
    add_indexed(pods, "b", "Failed", "2", 0);
    plan(&out, job, pods, NOW);
    assert_string_equal(json_str(job, "status", "failedIndexes"), "0,2");
    assert_string_equal(reason(job, "FailureTarget"), "MaxFailedIndexesExceeded");
    job_plan_free(&out);
}

static void test_the_failure_policy_decides(void **state)
{
    (void)state;
    json_auto_t *job =
        job_of(jq("{'completions':1,'podFailurePolicy':{'rules':[{'action':'Ignore','onPodConditions':[{"
                  "'type':'DisruptionTarget','status':'True'}]},{'action':'FailJob','onExitCodes':{"
                  "'operator':'In','values':[1]}}]}}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    json_t *pod = add_pod(pods, "a", "Failed", true);
    json_object_set_new(json_object_get(pod, "status"), "conditions",
                        jq("[{'type':'DisruptionTarget','status':'True'}]"));
    plan(&out, job, pods, NOW);
    assert_int_equal(json_object_size(json_at(job, "status", "uncountedTerminatedPods")), 0);
    assert_int_equal(json_array_size(out.release), 1);
    assert_int_equal(json_array_size(out.create), 1);
    job_plan_free(&out);
    add_pod(pods, "b", "Failed", true);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "FailureTarget"), "PodFailurePolicy");
    assert_string_equal(
        json_str(kube_condition(job, "FailureTarget"), "message"),
        "Container c for pod default/b failed with exit code 1 matching FailJob rule at index 1");
    job_plan_free(&out);
}

static void test_the_success_policy_decides(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':4,'parallelism':4,"
                                 "'successPolicy':{'rules':[{'succeededIndexes':'0'},{'succeededIndexes':"
                                 "'1-3','succeededCount':2}]}}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "a", "Succeeded", "1", 0);
    add_indexed(pods, "b", "Running", "0", 0);
    plan(&out, job, pods, NOW);
    assert_null(kube_condition(job, "SuccessCriteriaMet"));
    job_plan_free(&out);
    add_indexed(pods, "c", "Succeeded", "3", 0);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "SuccessCriteriaMet"), "SuccessPolicy");
    assert_string_equal(json_str(kube_condition(job, "SuccessCriteriaMet"), "message"),
                        "Matched rules at index 1");
    assert_int_equal(json_array_size(out.end), 1);
    job_plan_free(&out);
}

static void test_a_pod_is_replaced_when_the_policy_says(void **state)
{
    (void)state;
    static const char *const policies[] = {"TerminatingOrFailed", "Failed"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *job = job_of(jq("{'completions':1,'podReplacementPolicy':'%s'}", policies[i]));
        json_auto_t *pods = json_array();
        struct job_plan out;
        json_t *metadata = json_object_get(add_pod(pods, "a", "Running", true), "metadata");
        json_set_str(metadata, "deletionTimestamp", "1970-01-12T13:46:00Z");
        json_set_int(metadata, "deletionGracePeriodSeconds", 30);
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.create), i == 0);
        assert_int_equal(json_array_size(out.release), i == 0);
        assert_int_equal(status_of(job, "terminating"), 1);
        job_plan_free(&out);
    }
}

static void test_it_goes_some_time_after_its_end(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'ttlSecondsAfterFinished':30,'managedBy':'acme.io/foo'}"));
    struct job_plan out;
    plan(&out, job, NULL, NOW);
    assert_int_equal(json_array_size(out.create), 0);
    job_plan_free(&out);
    json_object_set_new(
        json_object_get(job, "status"), "conditions",
        jq("[{'type':'Complete','status':'True','lastTransitionTime':'1970-01-12T13:46:30Z'}]"));
    plan(&out, job, NULL, NOW);
    assert_int_equal(out.due_us, NOW + 20 * SECOND);
    assert_false(out.expired);
    job_plan_free(&out);
    plan(&out, job, NULL, NOW + 20 * SECOND);
    assert_true(out.expired);
    job_plan_free(&out);
}

/* Its kubelet ends a pod that was deleted and let go of. */
static void stop_pod(json_t *pod, const char *phase)
{
    json_t *metadata = json_object_get(pod, "metadata");
    json_object_del(metadata, "finalizers");
    json_set_str(metadata, "deletionTimestamp", ENDED_LONG_AGO);
    json_set_str(json_object_get(pod, "status"), "phase", phase);
}

static void test_pods_that_outlast_a_success_have_not_failed(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':2,'parallelism':2,"
                                 "'successPolicy':{'rules':[{'succeededIndexes':'0'}]}}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    add_indexed(pods, "leader", "Succeeded", "0", 0);
    json_t *worker = add_indexed(pods, "worker", "Running", "1", 0);
    plan(&out, job, pods, NOW);
    assert_int_equal(json_array_size(out.end), 1);
    assert_int_equal(json_array_size(out.release), 2);
    job_plan_free(&out);
    release_all(pods);
    stop_pod(worker, "Failed");
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Complete"), "SuccessPolicy");
    assert_int_equal(status_of(job, "failed"), 0);
    job_plan_free(&out);
}

static void test_pods_that_a_failure_ends_count_and_their_indexes_do_not(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':3,'parallelism':3,"
                                 "'backoffLimitPerIndex':0,'maxFailedIndexes':0}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    json_t *killed = add_indexed(pods, "a", "Running", "0", 0);
    add_indexed(pods, "b", "Failed", "1", 0);
    json_t *polite = add_indexed(pods, "c", "Running", "2", 0);
    for (int again = 0; again < 2; again++) {
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.release), 3);
        job_plan_free(&out);
    }
    release_all(pods);
    stop_pod(killed, "Failed");
    stop_pod(polite, "Succeeded");
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Failed"), "MaxFailedIndexesExceeded");
    assert_string_equal(json_str(job, "status", "failedIndexes"), "1");
    assert_int_equal(status_of(job, "failed"), 3);
    assert_int_equal(status_of(job, "succeeded"), 0);
    job_plan_free(&out);
}

/* Many programs end with 0 when they are told to stop. */
static void test_an_index_that_was_suspended_is_not_done(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completionMode':'Indexed','completions':1}"));
    json_auto_t *pods = json_array();
    struct job_plan out;
    stop_pod(add_indexed(pods, "a", "Running", "0", 0), "Succeeded");
    plan(&out, job, pods, NOW);
    assert_null(json_at(job, "status", "completedIndexes"));
    assert_int_equal(json_array_size(out.create), 1);
    job_plan_free(&out);
}

static void evict(json_t *pod)
{
    json_object_update_new(
        json_object_get(pod, "metadata"),
        jq("{'deletionTimestamp':'1970-01-12T13:46:00Z','deletionGracePeriodSeconds':30}"));
    json_object_set_new(json_object_get(pod, "status"), "conditions",
                        jq("[{'type':'" EVICTION_CONDITION "','status':'True'}]"));
}

static size_t uncounted_failures(const json_t *job)
{
    return json_array_size(json_at(job, "status", "uncountedTerminatedPods", "failed"));
}

static void test_an_evicted_pod_is_replaced_and_no_failure(void **state)
{
    (void)state;
    static const char *const specs[] = {
        "'backoffLimit':0", "'completionMode':'Indexed','backoffLimitPerIndex':0",
        "'backoffLimit':0,'podFailurePolicy':{'rules':[{'action':'FailJob','onPodConditions':[{'type':"
        "'" EVICTION_CONDITION "','status':'True'}]}]}"};
    for (size_t i = 0; i < 3; i++) {
        json_auto_t *job = job_of(jq("{'completions':1,%s}", specs[i])), *pods = json_array();
        json_t *pod = add_indexed(pods, "a", "Running", "0", 0);
        struct job_plan out;
        evict(pod);
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.create), i < 2); /* a failure policy waits for its end */
        assert_int_equal(json_array_size(out.release), 0);
        assert_int_equal(status_of(job, "terminating"), 1);
        job_plan_free(&out);

        /* Its node is out of service. */
        json_set_str(json_object_get(pod, "status"), "phase", "Failed");
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.create), 1);
        assert_int_equal(json_array_size(out.release), 1);
        assert_int_equal(status_of(job, "failed") + (int64_t)uncounted_failures(job), 0);
        assert_null(kube_condition(job, "FailureTarget"));
        job_plan_free(&out);
    }
}

static void test_a_node_that_never_returns_does_not_hold_a_job(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1}")), *pods = json_array();
    struct job_plan out;
    evict(add_pod(pods, "a", "Running", true));
    add_pod(pods, "b", "Succeeded", false);
    plan(&out, job, pods, NOW);
    assert_string_equal(reason(job, "Complete"), "CompletionsReached");
    assert_int_equal(status_of(job, "terminating"), 0);
    assert_string_equal(kube_name(json_array_get(out.release, 0)), "a");
    job_plan_free(&out);
}

static void test_the_replacement_goes_when_the_original_is_back(void **state)
{
    (void)state;
    static const char *const modes[] = {"NonIndexed", "Indexed"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *job = job_of(jq("{'completions':1,'completionMode':'%s'}", modes[i])),
                    *pods = json_array();
        json_t *replacement = add_indexed(pods, "a", "Running", "0", 0);
        json_t *original = add_indexed(pods, "b", "Running", "0", 0);
        struct job_plan out;
        json_set_str(json_object_get(original, "metadata"), "creationTimestamp", "1970-01-12T13:00:00Z");
        json_set_str(json_object_get(replacement, "metadata"), "creationTimestamp", "1970-01-12T13:05:00Z");
        json_object_set_new(json_object_get(replacement, "status"), "conditions",
                            jq("[{'type':'Ready','status':'True'}]"));
        plan(&out, job, pods, NOW);
        assert_int_equal(json_array_size(out.spare), 1);
        assert_ptr_equal(json_array_get(out.spare, 0), replacement);
        assert_int_equal(uncounted_failures(job), 0);
        job_plan_free(&out);
    }
}

static void test_a_job_that_a_merge_has_ended_stops_its_pods(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1}")), *pods = json_array();
    json_object_update_new(json_object_get(job, "status"),
                           jq("{'active':1,'ready':1,'uncountedTerminatedPods':{'succeeded':['a']},"
                              "'conditions':[{'type':'Complete','status':'True'}]}"));
    json_t *done = add_pod(pods, "a", "Succeeded", true), *running = add_pod(pods, "b", "Running", true);
    struct job_plan out;
    plan(&out, job, pods, NOW);
    assert_ptr_equal(json_array_get(out.release, 0), done);
    assert_ptr_equal(json_array_get(out.spare, 0), running);
    assert_int_equal(status_of(job, "succeeded"), 1);
    assert_int_equal(status_of(job, "active") + status_of(job, "ready"), 0);
    job_plan_free(&out);
}

static void test_a_success_that_returns_overrules_failure(void **state)
{
    (void)state;
    for (int completions = 1; completions <= 2; completions++) {
        json_auto_t *job = job_of(jq("{'completions':%d,'backoffLimit':0}", completions)),
                    *pods = json_array();
        json_t *original = add_pod(pods, "a", "Running", false);
        struct job_plan out;
        evict(original);
        add_pod(pods, "b", "Failed", false);
        plan(&out, job, pods, NOW);
        assert_string_equal(reason(job, "Failed"), "BackoffLimitExceeded");
        job_plan_free(&out);
        json_object_del(json_object_get(original, "metadata"), "deletionTimestamp");
        json_set_str(json_object_get(original, "status"), "phase", "Succeeded");
        plan(&out, job, pods, NOW);
        assert_int_equal(kube_condition(job, "Complete") != NULL, completions == 1);
        assert_int_equal(kube_condition(job, "Failed") != NULL, completions == 2);
        job_plan_free(&out);
    }
}

static void test_a_job_that_waits_has_not_started(void **state)
{
    (void)state;
    json_auto_t *job = job_of(jq("{'completions':1}"));
    struct job_plan out;
    json_object_clear(json_object_get(job, "status"));
    job_plan(&out, job, NULL, NOW);
    job_plan_hold(&out, job);
    assert_int_equal(json_array_size(out.create), 0);
    assert_true(kube_equal(out.status, json_object_get(job, "status")));
    job_plan_free(&out);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_pod_is_counted_once),
    cmocka_unit_test(test_what_another_history_counted_is_not_forgotten),
    cmocka_unit_test(test_it_completes_after_its_last_pod_is_counted),
    cmocka_unit_test(test_without_completions_one_success_is_enough),
    cmocka_unit_test(test_delays_grow_with_failures),
    cmocka_unit_test(test_too_many_failures_end_it),
    cmocka_unit_test(test_the_deadline_ends_it),
    cmocka_unit_test(test_the_longest_deadline_never_comes),
    cmocka_unit_test(test_it_is_suspended_and_resumed),
    cmocka_unit_test(test_each_index_has_a_pod),
    cmocka_unit_test(test_a_huge_job_costs_little),
    cmocka_unit_test(test_the_last_failure_of_an_index_is_kept),
    cmocka_unit_test(test_indexes_fail_alone),
    cmocka_unit_test(test_too_many_failed_indexes_end_it),
    cmocka_unit_test(test_the_failure_policy_decides),
    cmocka_unit_test(test_the_success_policy_decides),
    cmocka_unit_test(test_a_pod_is_replaced_when_the_policy_says),
    cmocka_unit_test(test_it_goes_some_time_after_its_end),
    cmocka_unit_test(test_pods_that_outlast_a_success_have_not_failed),
    cmocka_unit_test(test_pods_that_a_failure_ends_count_and_their_indexes_do_not),
    cmocka_unit_test(test_an_index_that_was_suspended_is_not_done),
    cmocka_unit_test(test_an_evicted_pod_is_replaced_and_no_failure),
    cmocka_unit_test(test_a_node_that_never_returns_does_not_hold_a_job),
    cmocka_unit_test(test_the_replacement_goes_when_the_original_is_back),
    cmocka_unit_test(test_a_job_that_a_merge_has_ended_stops_its_pods),
    cmocka_unit_test(test_a_success_that_returns_overrules_failure),
    cmocka_unit_test(test_a_job_that_waits_has_not_started),
};
UNIT_MAIN(tests)
