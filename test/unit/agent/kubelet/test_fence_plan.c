/* When a node without the majority stops a pod. */
#include "unit.h"

#include "client/partition.h"
#include "kubelet/partition/fence_plan.h"

#include <signal.h>

#define S INT64_C(1000000)

static int64_t toleration_of(const char *tolerations)
{
    json_auto_t *pod = json_pack("{s{so}}", "spec", "tolerations", json_loads(tolerations, 0, NULL));
    assert_non_null(pod);
    return fence_toleration_us(pod);
}

static void test_the_first_fitting_toleration_counts(void **state)
{
    (void)state;
    assert_int_equal(toleration_of("[{\"key\": \"node.kubernetes.io/not-ready\", \"operator\": \"Exists\"},"
                                   " {\"operator\": \"Exists\", \"tolerationSeconds\": 60},"
                                   " {\"operator\": \"Exists\"}]"),
                     60 * S);
    assert_int_equal(toleration_of("[{\"operator\": \"Exists\"}]"), FENCE_NEVER);
    assert_int_equal(
        toleration_of("[{\"operator\": \"Exists\", \"tolerationSeconds\": 9223372036854775806}]"),
        FENCE_NEVER);
    assert_int_equal(
        toleration_of("[{\"operator\": \"Exists\", \"tolerationSeconds\": -9223372036854775807}]"),
        FENCE_TOLERATION_MIN_US);
    assert_int_equal(toleration_of("[]"), FENCE_TOLERATION_MIN_US);
}

static struct fence_contact confirmed_at(int64_t now_us)
{
    struct fence_contact contact = {0};
    fence_poll(&contact, true, now_us, now_us);
    fence_confirm(&contact, now_us);
    return contact;
}

static void test_nothing_runs_before_the_first_contact(void **state)
{
    (void)state;
    struct fence_contact contact = {0};
    fence_poll(&contact, true, 1 * S, 1 * S);
    fence_poll(&contact, true, 2 * S, 2 * S);
    assert_int_equal(fence_deadline_us(&contact, 300 * S), 0);
    assert_int_equal(fence_deadline_us(&contact, FENCE_NEVER), FENCE_NEVER);
}

static void test_a_short_connection_does_not_restart_the_count(void **state)
{
    (void)state;
    struct fence_contact contact = confirmed_at(100 * S);
    fence_poll(&contact, true, 101 * S, 102 * S);
    fence_poll(&contact, false, 101 * S, 103 * S);
    fence_poll(&contact, true, 104 * S, 104 * S);
    assert_int_equal(fence_deadline_us(&contact, 300 * S), 401 * S);
    fence_confirm(&contact, 104 * S);
    fence_poll(&contact, true, 105 * S, 105 * S);
    assert_int_equal(fence_deadline_us(&contact, 300 * S), 405 * S);
}

static void test_a_process_that_hung_confirms_anew(void **state)
{
    (void)state;
    struct fence_contact contact = confirmed_at(100 * S);
    fence_poll(&contact, true, 500 * S, 500 * S);
    assert_int_equal(fence_deadline_us(&contact, 300 * S), 400 * S);
}

static void test_the_watchdog_kills_within_the_margin(void **state)
{
    (void)state;
    struct fence_contact dead = confirmed_at(100 * S), alive = dead;
    alive.polled_us = 400 * S;
    assert_int_equal(fence_watchdog_signal(&dead, 300 * S, 30 * S, 399 * S), 0);
    assert_int_equal(fence_watchdog_signal(&dead, 300 * S, 30 * S, 400 * S), SIGTERM);
    assert_int_equal(fence_watchdog_signal(&alive, 300 * S, 30 * S, 401 * S), 0);
    alive.polled_us = 435 * S;
    assert_int_equal(fence_watchdog_signal(&alive, 300 * S, 30 * S, 435 * S), SIGKILL);
    assert_true(FENCE_TOLERATION_MIN_US + FENCE_KILL_DELAY_US + FENCE_POLL_US < PARTITION_FENCING_MARGIN_US);
}

static void test_only_survivors_start_a_pod_whose_binding_is_not_final(void **state)
{
    (void)state;
    assert_true(fence_needs_final_binding(&(struct partition_view){.quorum = true, .majority = true}));
    assert_true(fence_needs_final_binding(&(struct partition_view){.quorum = false, .majority = false}));
    assert_false(fence_needs_final_binding(&(struct partition_view){.quorum = false, .majority = true}));
}

static void test_a_shorter_toleration_waits_for_a_probe(void **state)
{
    (void)state;
    struct fence_deferral deferral = {0};
    struct fence_contact contact = {.confirmed = true, .last_us = 100 * S};
    assert_false(fence_defers(&deferral, &contact, 300 * S, 16 * S, 102 * S));
    assert_false(fence_defers(&deferral, &contact, 16 * S, 16 * S, 110 * S));
    assert_false(fence_defers(&deferral, &contact, 40 * S, 16 * S, 150 * S));
    assert_true(fence_defers(&deferral, &contact, 300 * S, 16 * S, 150 * S));
    assert_true(fence_defers(&deferral, &contact, FENCE_NEVER, 16 * S, 157 * S));
    assert_false(fence_defers(&deferral, &contact, 300 * S, 16 * S, 158 * S));
    contact.last_us = 200 * S;
    assert_true(fence_defers(&deferral, &contact, 300 * S, 16 * S, 250 * S));
    contact.confirmed = false;
    assert_false(fence_defers(&deferral, &contact, 300 * S, 16 * S, 251 * S));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_shorter_toleration_waits_for_a_probe),
    cmocka_unit_test(test_the_first_fitting_toleration_counts),
    cmocka_unit_test(test_nothing_runs_before_the_first_contact),
    cmocka_unit_test(test_a_short_connection_does_not_restart_the_count),
    cmocka_unit_test(test_a_process_that_hung_confirms_anew),
    cmocka_unit_test(test_the_watchdog_kills_within_the_margin),
    cmocka_unit_test(test_only_survivors_start_a_pod_whose_binding_is_not_final),
};

UNIT_MAIN(tests)
