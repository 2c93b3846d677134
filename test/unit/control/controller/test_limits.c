/* What one object may make controllers create. */
#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/batch/cronjob_plan.h"
#include "controller/network/endpoints_plan.h"
#include "controller/batch/job_plan.h"
#include "controller/network/mirror_plan.h"
#include "controller/pod_allowance.h"

#define BORN "2026-01-01T00:00:00Z"

/* Takes the item over. */
static json_t *repeated(json_t *item, size_t count)
{
    json_t *list = json_array();
    while (count-- > 0)
        json_array_append(list, item);
    json_decref(item);
    return list;
}

static json_t *text_of_length(size_t len)
{
    mem_auto char *text = mem_alloc(len);
    memset(text, 'x', len);
    return json_stringn(text, len);
}

static json_t *workload(size_t template_len)
{
    return json_pack("{s{ss} s{s{s{s[{s[o]}]}}}}", "metadata", "name", "w", "spec", "template", "spec",
                     "containers", "args", text_of_length(template_len));
}

static size_t allowance(const json_t *owner, size_t count, const char *status, int64_t age_s)
{
    json_auto_t *pods =
        repeated(jq("{'metadata':{'creationTimestamp':'" BORN "'},'status':%s}", status), count);
    return pod_allowance(owner, pods, kube_time(BORN) + age_s * 1000000);
}

static void test_only_pods_that_do_not_run_count(void **state)
{
    (void)state;
    json_auto_t *small = workload(10);
    size_t most = allowance(small, 0, "{}", 0);
    assert_in_range(most, 2000, 5000);
    assert_int_equal(allowance(small, most - 1, "{'phase':'Pending'}", 0), 1);
    assert_int_equal(allowance(small, most + 1, "{'phase':'Pending'}", 0), 0);
    assert_int_equal(allowance(small, 100000, "{'phase':'Running'}", 0), most);
    assert_int_equal(allowance(small, most, "{'phase':'Failed','reason':'OutOfpods'}", 60), 0);
    assert_int_equal(allowance(small, most, "{'phase':'Failed','reason':'OutOfpods'}", 7200), most);
}

static void test_large_templates_get_fewer(void **state)
{
    (void)state;
    json_auto_t *large = workload(2 << 20), *claiming = workload(10);
    assert_in_range(allowance(large, 0, "{}", 0), 10, 16);
    assert_int_equal(allowance(large, 64, "{'phase':'Running'}", 0), 0);
    json_object_set_new(json_at(claiming, "spec"), "volumeClaimTemplates", repeated(json_object(), 10000));
    assert_int_equal(allowance(claiming, 0, "{}", 0), 1);
}

static void test_jobs_keep_to_it(void **state)
{
    (void)state;
    static const char *const modes[] = {"Indexed", "NonIndexed"};
    for (size_t i = 0; i < 2; i++) {
        json_auto_t *job = workload(2 << 20), *none = json_array();
        json_object_update_new(
            json_at(job, "spec"),
            jq("{'parallelism':100000,'completions':100000,'completionMode':'%s'}", modes[i]));
        struct job_plan plan;
        job_plan(&plan, job, none, kube_time(BORN));
        assert_int_equal(json_array_size(plan.create), pod_allowance(job, none, 0));
        assert_true(plan.held_back);
        job_plan_free(&plan);
    }
}

static void test_what_admission_adds_counts(void **state)
{
    (void)state;
    json_auto_t *small = workload(10);
    json_auto_t *pods =
        json_pack("[{s{s[{so}]}}]", "spec", "imagePullSecrets", "name", text_of_length(2 << 20));
    assert_in_range(pod_allowance(small, pods, 0), 10, 15);
    assert_in_range(pod_allowance_like(json_array_get(pods, 0)), 10, 16);
}

static bool starts_beside(int active, int ready)
{
    json_auto_t *cronjob = jq("{'metadata':{'name':'c','creationTimestamp':'" BORN "'},"
                              "'spec':{'schedule':'* * * * *','jobTemplate':{'spec':{}}}}");
    json_auto_t *jobs =
        jq("[{'metadata':{'name':'j','uid':'1'},'status':{'active':%d,'ready':%d}}]", active, ready);
    struct cronjob_plan plan;
    cronjob_plan(&plan, cronjob, jobs, NULL, kube_time(BORN) + 61000000);
    bool starts = plan.create;
    cronjob_plan_free(&plan);
    return starts;
}

static void test_jobs_of_a_cronjob_do_not_pile_up(void **state)
{
    (void)state;
    assert_true(starts_beside(100, 0));
    assert_true(starts_beside(5000, 5000));
    assert_false(starts_beside(3000, 0));
}

static void test_ports_times_pods(void **state)
{
    (void)state;
    json_auto_t *service = json_pack("{s{so}}", "spec", "ports", repeated(jq("{'port':1}"), 50000));
    json_auto_t *pods = repeated(json_object(), 100);
    json_array_append_new(pods, jq("{'status':{'conditions':[{'type':'Ready','status':'True'}]}}"));
    json_auto_t *kept = endpoints_limit_pods(service, pods);
    assert_int_equal(json_array_size(kept), 5);
    assert_true(kube_pod_ready(json_array_get(kept, 0)));
}

static void test_subsets_times_annotations(void **state)
{
    (void)state;
    json_auto_t *service = json_object();
    json_auto_t *endpoints =
        json_pack("{s{ss s{so}} so}", "metadata", "name", "e", "annotations", "a", text_of_length(250000),
                  "subsets", repeated(jq("{'addresses':[{'ip':'10.0.0.1'}]}"), 40000));
    json_auto_t *slices = mirror_slices(endpoints, service);
    assert_in_range(json_array_size(slices), 100, 134);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_pods_that_do_not_run_count),
    cmocka_unit_test(test_large_templates_get_fewer),
    cmocka_unit_test(test_jobs_keep_to_it),
    cmocka_unit_test(test_what_admission_adds_counts),
    cmocka_unit_test(test_jobs_of_a_cronjob_do_not_pile_up),
    cmocka_unit_test(test_ports_times_pods),
    cmocka_unit_test(test_subsets_times_annotations),
};

UNIT_MAIN(tests)
