/* The watchdog notices a deadlock of a running kubelet, and leaves an idle one alone. */
#include "kubelet_fixture.h"
#include "watchdog_fixture.h"

#include "base/log.h"
#include "kubelet/kubelet_internal.h"

#define INTERVAL_US 20000
#define CHECKS_TO_SURVIVE 20

static void stay_idle(void)
{
    log_set_level(LOG_LEVEL_ERROR);
    watchdog_start(INTERVAL_US);
    api = fake_client_new();
    start_kubelet();
    await_checks(CHECKS_TO_SURVIVE);
}

static void keep_the_lock(void)
{
    stay_idle();
    pthread_mutex_lock(&kubelet->lock);
    pause();
}

static void be_stopped(void)
{
    stay_idle();
    kubelet_stop(kubelet);
    await_checks(CHECKS_TO_SURVIVE);
}

static void test_only_a_deadlock_ends_the_process(void **state)
{
    (void)state;
    expect_survival(be_stopped);
    expect_abort(keep_the_lock, "the kubelet");
}

static int setup(void **state)
{
    (void)state;
    struct err err;
    pod_cidr = "10.199.19.0/24";
    return fixture_start(&fixture, "kattest19", pod_cidr, &err);
}

static int teardown(void **state)
{
    (void)state;
    fixture_stop(&fixture);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_deadlock_ends_the_process)};
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, teardown) : 0;
}
