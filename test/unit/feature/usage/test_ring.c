/*
 * The usage ring under a virtual clock: rates, gaps, workloads, and its size.
 *
 * Tier: full
 */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "usage/ring.h"

#include <malloc.h>
#include <math.h>

#define SECOND INT64_C(1000000)
#define MIDNIGHT_S INT64_C(1798416000)
#define DAY (USAGE_COARSE_SPAN_S / USAGE_FINE_STEP_S) /* samples */
#define MEMORY 1000                                   /* of each container */
#define GAP (-1)

static struct usage_ring *ring;
static struct readings next;
static int64_t sampled_s;

static char *workload_of(void *arg, const json_t *pod)
{
    (void)arg;
    return mem_strdup(json_str(pod, "workload"));
}

static void begin_sample(int64_t wall_us, int64_t mono_us)
{
    next = (struct readings){.wall_us = wall_us, .mono_us = mono_us, .cpus = 2};
    struct reading *host = readings_add(&next, NULL, "/");
    host->cpu_ns = mono_us * 500; /* half a core */
    host->memory = 4096;
}

static void sample(void)
{
    sampled_s = next.wall_us / SECOND;
    usage_ring_record(ring, next);
    begin_sample(next.wall_us + 10 * SECOND, next.mono_us + 10 * SECOND);
}

static int set_up(void **state)
{
    (void)state;
    ring = usage_ring_new("barn", workload_of, NULL);
    begin_sample(MIDNIGHT_S * SECOND, SECOND);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    readings_free(&next);
    usage_ring_free(ring);
    return 0;
}

static json_t *pod_of(int workload, int number)
{
    return jq("{'workload':'Deployment/w%d','metadata':{'namespace':'shop','name':'p%d','uid':'%-36d',"
              "'ownerReferences':[{'controller':true,'kind':'ReplicaSet','name':'r%d'}]}}",
              workload, number, number, number);
}

static struct reading *run(json_t *pod, const char *container, int64_t cpu_ns)
{
    struct reading *reading = readings_add(&next, pod, container);
    reading->cpu_ns = cpu_ns;
    reading->memory = MEMORY;
    return reading;
}

static struct usage_result ask(struct usage_query query, int64_t span_s)
{
    query.window = usage_window_last(span_s, sampled_s);
    json_auto_t *sent = usage_query_to_json(&query);
    assert_true(usage_query_from_json(&query, sent));
    return usage_ring_query(ring, &query);
}

/* The newest points of the only series, as another node receives them. */
static void check(struct usage_query query, int64_t span_s, enum usage_metric metric, const int *want,
                  size_t count)
{
    struct usage_result result = ask(query, span_s);
    size_t points = usage_window_last(span_s, sampled_s).points;
    assert_int_equal(result.count, 1);
    json_auto_t *sent = usage_series_to_json(result.series, points);
    struct usage_series series = usage_series_from_json(sent, points);
    const float *values = series.values[metric] + points - count;
    for (size_t i = 0; i < count; i++)
        assert_int_equal(isnan(values[i]) ? GAP : (int)values[i], want[i]);
    usage_series_free(&series);
    usage_result_free(&result);
}
#define CHECK(query, span_s, metric, ...) \
    check(query, span_s, metric, (int[]){__VA_ARGS__}, sizeof((int[]){__VA_ARGS__}) / sizeof(int))
#define NODE ((struct usage_query){.subject = USAGE_OF_NODES})
#define PODS(...) ((struct usage_query){.subject = USAGE_OF_PODS, __VA_ARGS__})
#define SUM(...) ((struct usage_query){.subject = USAGE_OF_POD_SUM, __VA_ARGS__})

static size_t count_of(struct usage_query query, bool truncated)
{
    struct usage_result result = ask(query, USAGE_COARSE_SPAN_S);
    size_t count = result.count;
    assert_int_equal(result.sources->truncated, truncated);
    usage_result_free(&result);
    return count;
}

static void check_whole_day(struct usage_query query, int memory)
{
    int want[USAGE_COARSE_SPAN_S / USAGE_COARSE_STEP_S];
    for (size_t i = 0; i < sizeof(want) / sizeof(*want); i++)
        want[i] = memory;
    check(query, USAGE_COARSE_SPAN_S, USAGE_MEMORY, want, sizeof(want) / sizeof(*want));
}

static void test_a_rate_needs_a_known_baseline(void **state)
{
    (void)state;
    json_auto_t *pod = pod_of(0, 0);
    run(pod, "adopted", 900000)->started_us = 1;
    sample();
    run(pod, "adopted", 900100);
    sample();
    run(pod, "restarted", 50)->started_us = next.wall_us - SECOND;
    sample();
    run(pod, "restarted", 20); /* reset */
    sample();
    run(pod, "restarted", 40);
    run(pod, "sidecar", 10)->started_us = next.wall_us - SECOND;
    sample();
    CHECK(PODS(), 60, USAGE_CPU, GAP, 10, 5, GAP, 3);
    CHECK(PODS(), 60, USAGE_MEMORY, GAP, MEMORY, MEMORY, MEMORY, MEMORY, 2 * MEMORY);
    CHECK(PODS(), 60, USAGE_NETWORK_RECEIVE, GAP, GAP, GAP, GAP, GAP);
    CHECK(PODS(), 7200, USAGE_CPU, GAP, 6);
}

static void test_steps_of_the_clock_leave_gaps_and_no_spikes(void **state)
{
    (void)state;
    sample();
    sample();
    next.wall_us += 20 * SECOND;
    sample();
    CHECK(NODE, 60, USAGE_CPU, 500000000, GAP, GAP, 500000000);
    next.wall_us -= 600 * SECOND;
    sample();
    CHECK(NODE, 60, USAGE_CPU, GAP, 500000000);
    next.wall_us += 590 * SECOND;
    sample();
    CHECK(NODE, 60, USAGE_MEMORY, GAP, GAP, GAP, GAP, GAP, 4096);
}

static void test_a_replaced_pod_stays_in_its_workload_for_a_day(void **state)
{
    (void)state;
    json_auto_t *old = pod_of(0, 1), *new = pod_of(0, 2), *other = pod_of(1, 3);
    for (int i = 0; i < 30; i++) {
        run(i < 28 ? old : new, "a", 0);
        run(other, "b", 0);
        sample();
    }
    CHECK(SUM(.owner = "Deployment/w0"), 60, USAGE_MEMORY, MEMORY, MEMORY, MEMORY);
    CHECK(SUM(.owner = "Deployment/w0"), 7200, USAGE_MEMORY, GAP, MEMORY);
    CHECK(SUM(.owner = "ReplicaSet/r1"), 60, USAGE_MEMORY, MEMORY, GAP, GAP);
    CHECK(SUM(.namespace = "shop"), 60, USAGE_MEMORY, 2 * MEMORY);
    CHECK(PODS(.pod = "p2"), 7200, USAGE_MEMORY, MEMORY);
    assert_int_equal(count_of(SUM(.namespace = "other"), false), 0);
    assert_int_equal(count_of(PODS(), false), 3);
    assert_int_equal(count_of(PODS(.not_before_s = MIDNIGHT_S + 1), false), 1);
    for (int i = 0; i <= DAY; i++)
        sample();
    assert_int_equal(count_of(PODS(), false), 0);
    assert_in_range(usage_ring_bytes(ring), 1, 32 * 1024);
}

/* A day of so many pods, one of which is new in every sample. workloads: how many those belong to. */
static void churn(int pods, int workloads)
{
    json_auto_t *steady = json_array();
    for (int i = 1; i < pods; i++)
        json_array_append_new(steady, pod_of(-1, -i));
    size_t heap = mallinfo2().uordblks;
    for (int i = 0; i < DAY; i++) {
        json_auto_t *brief = pod_of(i % workloads, i);
        for (size_t k = 0; k < json_array_size(steady); k++)
            run(json_array_get(steady, k), "c", 0);
        run(brief, "c", 0);
        sample();
    }
    size_t limit = (size_t)pods * 4 * 1024 * 1024 / 110;
    assert_in_range(usage_ring_bytes(ring), limit / 2, limit);
    assert_in_range(mallinfo2().uordblks - heap, 0, limit); /* 0 under a sanitizer */
    check_whole_day(PODS(.pod = "p-1"), MEMORY);
    check_whole_day(SUM(.owner = "Deployment/w-1"), (pods - 1) * MEMORY);
}

static void test_churn_keeps_the_bound_and_the_sums(void **state)
{
    (void)state;
    churn(110, 1);
    check_whole_day(SUM(.owner = "Deployment/w0"), MEMORY);
    assert_int_equal(count_of(SUM(.owner = "Deployment/w0"), false), 1);
    assert_int_equal(count_of(SUM(.owner = "Deployment/w0", .not_before_s = MIDNIGHT_S + 1), true), 1);
    assert_int_equal(count_of(PODS(.pod = "p0"), true), 0);
    assert_int_equal(count_of(PODS(), true), USAGE_ANSWER_POINTS_MAX / 289);
}

static void test_churn_of_workloads_takes_nothing_from_running_pods(void **state)
{
    (void)state;
    churn(160, DAY);
    assert_int_equal(count_of(SUM(.owner = "Deployment/w0"), true), 0);
}

static void test_impossible_queries_are_refused(void **state)
{
    (void)state;
    static const int bad[][4] = {{3, 0, 10, 1}, {0, 5, 10, 1}, {0, 0, 0, 1}, {0, 0, 10, 0}, {0, 0, 10, 362}};
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        json_auto_t *json =
            jq("{'subject':%d,'start':%d,'step':%d,'points':%d}", bad[i][0], bad[i][1], bad[i][2], bad[i][3]);
        assert_false(usage_query_from_json(&(struct usage_query){0}, json));
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_a_rate_needs_a_known_baseline),
    CASE(test_steps_of_the_clock_leave_gaps_and_no_spikes),
    CASE(test_a_replaced_pod_stays_in_its_workload_for_a_day),
    CASE(test_churn_keeps_the_bound_and_the_sums),
    CASE(test_churn_of_workloads_takes_nothing_from_running_pods),
    CASE(test_impossible_queries_are_refused),
};
UNIT_MAIN(tests)
