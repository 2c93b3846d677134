/*
 * A kubelet on an external runtime removes its own sandboxes, and never those of another kubelet.
 *
 * Tier: full
 */
#include "kubelet_fixture.h"

#include "kubelet/container/pod_config.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/pod_origin.h"

#define OTHER_DATA_DIR "/var/lib/other"

/* Starts a sandbox as the node with that data directory would. The id is the caller's. */
static char *run_sandbox(const char *data_dir, const char *name, uint32_t attempt)
{
    json_auto_t *pod = json_pack("{s{ssssss} s{sb}}", "metadata", "name", name, "namespace", "default", "uid",
                                 name, "spec", "hostNetwork", true);
    const struct pod_config_context context = {.pod = pod, .log_directory = "", .data_dir = data_dir};
    Cri__PodSandboxConfig *config = pod_config_sandbox(&context, attempt);
    struct err err;
    char *id = NULL;
    if (fixture.rt->ops->run_sandbox(fixture.rt, config, NULL, &id, &err))
        fail_msg("%s", err.message);
    cri_free(config);
    return id;
}

/* A stopped sandbox and its running successor. Garbage collection removes the first. */
static void run_replaced_sandbox(const char *data_dir, const char *name)
{
    mem_auto char *first = run_sandbox(data_dir, name, 0);
    assert_int_equal(fixture.rt->ops->stop_sandbox(fixture.rt, first, NULL), 0);
    free(run_sandbox(data_dir, name, 1));
}

static bool has_others(void)
{
    return pod_origin_has_others(fixture.dir, containerd_endpoint(fixture.containerd));
}

static void test_an_own_sandbox_without_its_directory_is_removed(void **state)
{
    (void)state;
    kubelet_stop(kubelet);
    free(run_sandbox(fixture.dir, "lost", 0));
    assert_false(has_others());
    start_kubelet();
    wait_for_sandboxes("lost", 0);
}

static void test_the_sandboxes_of_another_kubelet_stay(void **state)
{
    (void)state;
    kubelet_stop(kubelet);
    run_replaced_sandbox(OTHER_DATA_DIR, "foreign");
    free(run_sandbox(fixture.dir, "orphan", 0));
    assert_true(has_others());
    start_kubelet();
    wait_for_sandboxes("orphan", 0);

    run_replaced_sandbox(fixture.dir, "own");
    kubelet_sweep(&kubelet->sweep_task);
    assert_int_equal(sandboxes_of("own"), 1);
    assert_int_equal(sandboxes_of("foreign"), 2);
}

/* A node asks before it serves the API. */
static void test_a_runtime_that_hangs_is_not_waited_for(void **state)
{
    (void)state;
    fixture_signal(&fixture, SIGSTOP);
    alarm(60);
    bool found = has_others();
    alarm(0);
    fixture_signal(&fixture, SIGCONT);
    assert_false(found);
}

static int setup(void **state)
{
    (void)state;
    return kubelet_fixture_start("kattest8", "10.199.8.0/24");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_own_sandbox_without_its_directory_is_removed),
        cmocka_unit_test(test_the_sandboxes_of_another_kubelet_stay),
        cmocka_unit_test(test_a_runtime_that_hangs_is_not_waited_for),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, kubelet_fixture_stop) : 0;
}
