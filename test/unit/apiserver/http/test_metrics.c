/* The metrics of the process and of requests. */
#include "unit.h"

#include "http/paths/metrics.h"
#include "http/paths/request_metrics.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static double value_of(const struct buf *text, const char *name)
{
    char line[256];
    snprintf(line, sizeof(line), "\n%s ", name);
    const char *at = strstr(buf_str(text), line);
    if (!at)
        fail_msg("no %s in %s", name, buf_str(text));
    return at ? strtod(at + strlen(line), NULL) : 0;
}

static void test_process(void **state)
{
    (void)state;
    struct buf before = BUF_INIT, after = BUF_INIT;
    metrics_process(&before);
    int fd = dup(0);
    metrics_process(&after);
    close(fd);
    assert_true(value_of(&after, "process_open_fds") == value_of(&before, "process_open_fds") + 1);
    assert_true(value_of(&after, "process_max_fds") >= value_of(&after, "process_open_fds"));
    assert_true(value_of(&after, "process_resident_memory_bytes") > 100000);
    assert_true(value_of(&after, "process_virtual_memory_bytes") >
                value_of(&after, "process_resident_memory_bytes"));
    assert_true(value_of(&after, "process_cpu_seconds_total") >=
                value_of(&before, "process_cpu_seconds_total"));
    /* The clocks count whole ticks; an hour is long for a unit test. */
    double age = (double)time(NULL) - value_of(&after, "process_start_time_seconds");
    assert_true(age > -2 && age < 3600);
    buf_free(&before);
    buf_free(&after);
}

#define PODS "{verb=\"GET\",scope=\"resource\",group=\"\",version=\"\",resource=\"pods\",subresource=\"\","

static void test_only_some_requests_count_for_latency(void **state)
{
    (void)state;
    struct request_metrics *metrics = request_metrics_new();
    struct request_sample sample = {
        {"GET", "resource", [REQUEST_RESOURCE] = "pods"}, 200, 1000000, .in_sli = true};
    buf_auto struct buf out = BUF_INIT;
    request_metrics_record(metrics, &sample);
    sample.in_sli = false;
    request_metrics_record(metrics, &sample);
    sample.duration_us = -1;
    sample.code = 429;
    sample.terminated = true;
    request_metrics_record(metrics, &sample);
    request_metrics_put(metrics, &out);
    request_metrics_free(metrics);
    assert_true(value_of(&out, "apiserver_request_total" PODS
                               "dry_run=\"\",component=\"apiserver\",code=\"200\"}") == 2);
    assert_true(value_of(&out, "apiserver_request_terminations_total" PODS
                               "component=\"apiserver\",code=\"429\"}") == 1);
    assert_true(value_of(&out, "apiserver_request_duration_seconds_count" PODS
                               "dry_run=\"\",component=\"apiserver\"}") == 2);
    assert_true(value_of(&out, "apiserver_request_sli_duration_seconds_bucket" PODS
                               "component=\"apiserver\",le=\"1\"}") == 1);
}

static void test_label_sets_are_bounded_and_no_request_is_lost(void **state)
{
    (void)state;
    struct request_metrics *metrics = request_metrics_new();
    buf_auto struct buf out = BUF_INIT;
    for (int i = 0; i < REQUEST_METRICS_MAX + 100; i++) {
        char resource[16];
        snprintf(resource, sizeof(resource), "r%d", i);
        request_metrics_record(
            metrics, &(struct request_sample){
                         {"WATCH", "cluster", [REQUEST_RESOURCE] = resource}, 200, .duration_us = -1});
    }
    request_metrics_put(metrics, &out);
    request_metrics_free(metrics);
    int series = 0;
    for (const char *at = out.data; (at = strstr(at + 1, "\napiserver_request_total{"));)
        series++;
    assert_int_equal(series, REQUEST_METRICS_MAX + 1);
    assert_non_null(strstr(
        out.data, "resource=\"\",subresource=\"\",dry_run=\"\",component=\"apiserver\",code=\"200\"} 100\n"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_process),
    cmocka_unit_test(test_only_some_requests_count_for_latency),
    cmocka_unit_test(test_label_sets_are_bounded_and_no_request_is_lost),
};

UNIT_MAIN(tests)
