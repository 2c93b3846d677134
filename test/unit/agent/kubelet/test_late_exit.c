/* A runtime whose status of a container lags behind its exit event. */
#include "unit.h"

#include "kubelet/kubelet_internal.h"

static int unchanged_status(struct cri_runtime *rt, const char *id, Cri__ContainerStatusResponse **out,
                            struct err *err)
{
    (void)rt, (void)id, (void)err;
    *out = cri__container_status_response__unpack(NULL, 0, (const uint8_t *)"");
    return 0;
}

static void test_the_status_is_queried_until_the_next_relist(void **state)
{
    (void)state;
    const struct cri_ops ops = {.container_status = unchanged_status};
    struct cri_runtime rt = {&ops};
    struct kubelet kubelet = {.rt = &rt};
    struct kubelet_pod pod = {.kubelet = &kubelet, .lock = PTHREAD_MUTEX_INITIALIZER};
    struct kubelet_container container = {.pod = &pod, .now.state = POD_STATE_RUNNING, .refresh_tries = 1};
    int total_ms = 0;
    for (int ms; total_ms < 120000 && (ms = instance_refresh(&container)) > 0; total_ms += ms)
        assert_in_range(ms, 1, 1000);
    assert_in_range(total_ms, 60000, 65000);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_status_is_queried_until_the_next_relist)};
UNIT_MAIN(tests)
