/* Metrics in Prometheus' text format. */
#include "unit.h"

#include "base/metric.h"

static void test_label_values_are_escaped(void **state)
{
    (void)state;
    static const struct metric labelled = METRIC("a", "gauge", "x y", "A."),
                               plain = METRIC("b", "gauge", "", "B.");
    buf_auto struct buf out = BUF_INIT;
    metric_put(&out, &labelled, METRIC_LABELS("q\"\\\nz", ""), 0.25);
    metric_put(&out, &plain, NULL, 123456789012345);
    assert_string_equal(out.data, "a{x=\"q\\\"\\\\\\nz\",y=\"\"} 0.25\nb 123456789012345\n");
}

static void test_a_counter_has_a_series_for_each_value(void **state)
{
    (void)state;
    static struct metric calls = METRIC("calls_total", "counter", "kind", "Calls.");
    buf_auto struct buf out = BUF_INIT;
    metric_count(&calls, METRIC_LABELS("a"));
    metric_count(&calls, METRIC_LABELS("b"));
    metric_count(&calls, METRIC_LABELS("a"));
    metric_put_recorded(&out, &calls);
    assert_string_equal(out.data, "# HELP calls_total Calls.\n# TYPE calls_total counter\n"
                                  "calls_total{kind=\"a\"} 2\ncalls_total{kind=\"b\"} 1\n");
}

static void test_buckets_are_cumulative_and_include_their_bound(void **state)
{
    (void)state;
    static struct metric waits = METRIC("w", "histogram", "", "Waits.");
    buf_auto struct buf out = BUF_INIT;
    metric_observe(&waits, NULL, 5000);
    metric_observe(&waits, NULL, 5001);
    metric_observe(&waits, NULL, 601000000);
    metric_put_recorded(&out, &waits);
    assert_non_null(strstr(out.data, "\nw_bucket{le=\"0.005\"} 1\nw_bucket{le=\"0.01\"} 2\n"));
    assert_non_null(
        strstr(out.data, "\nw_bucket{le=\"600\"} 2\nw_bucket{le=\"+Inf\"} 3\nw_sum 601.010001\nw_count 3\n"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_label_values_are_escaped),
    cmocka_unit_test(test_a_counter_has_a_series_for_each_value),
    cmocka_unit_test(test_buckets_are_cumulative_and_include_their_bound),
};
UNIT_MAIN(tests)
