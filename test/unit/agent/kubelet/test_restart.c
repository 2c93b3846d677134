/* What a kubelet takes over of the containers that an earlier one has left. */
#include "kubelet_fixture.h"

#include "kubelet/state.h"
#include "volume/volume.h"

#include <fcntl.h>
#include <sys/stat.h>

static void test_adoption(void **state)
{
    (void)state;
    create_pod("stay", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    create_pod("orphan", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("stay", 20, "True", ready);
    wait_for("orphan", 20, "True", ready);
    json_auto_t *before = get_pod("stay");
    kubelet_stop(kubelet);
    int writes = api->writes;
    delete_pod("orphan", 0);
    start_kubelet();
    wait_for_sandboxes("orphan", 0);
    assert_int_equal(sandboxes_of("stay"), 1);
    json_auto_t *after = get_pod("stay");
    assert_string_equal(json_str(first_status(before), "containerID"),
                        json_str(first_status(after), "containerID"));
    assert_string_equal(ready(after), "True");
    assert_int_equal(api->writes, writes);
    delete_pod("stay", 0);
    wait_for("stay", 10, NULL, phase);
}

/* It would be removed as an orphan. */
static void test_a_directory_among_the_logs_is_no_pod(void **state)
{
    (void)state;
    mem_auto char *copy = mem_printf("%s/pods-logs/old_logs_saved", fixture.dir);
    kubelet_stop(kubelet);
    assert_int_equal(volume_make_dirs(copy, 0755, NULL), 0);
    own_containerd = true;
    start_kubelet();
    own_containerd = false;
    kubelet_lock(kubelet);
    bool is_pod = kubelet_pod_find(kubelet, "saved") != NULL;
    kubelet_unlock(kubelet);
    assert_false(is_pod);
}

/* Succeeds while that file is in the fixture's directory "flags". */
#define FLAG_PROBE(kind, flag, delay_s) \
    ",'" kind "':{'exec':{'command':['cat','/flags/" flag "']},'initialDelaySeconds':" #delay_s "," TIMING "}"
#define TIMING "'periodSeconds':1,'timeoutSeconds':30,'failureThreshold':1"

static void set_flag(const char *name, bool on)
{
    mem_auto char *dir = mem_printf("%s/flags", fixture.dir), *path = mem_printf("%s/%s", dir, name);
    mkdir(dir, 0755);
    assert_int_equal(on ? close(creat(path, 0644)) : unlink(path), 0);
}

/* members: further ones of the container, each behind a comma. */
static void create_pod_with_flags(const char *name, const char *policy, const char *script,
                                  const char *members)
{
    mem_auto char *spec =
        mem_printf("{'restartPolicy':'%s','terminationGracePeriodSeconds':0,"
                   "'volumes':[{'name':'flags','hostPath':{'path':'%s/flags'}}],"
                   "'containers':[{'name':'c','image':'" FIXTURE_IMAGE "','command':['sh','-c','%s'],"
                   "'volumeMounts':[{'name':'flags','mountPath':'/flags'}]%s}]}",
                   policy, fixture.dir, script, members);
    create_pod(name, spec);
}

static void create_probed_pod(const char *name, const char *probes)
{
    create_pod_with_flags(name, "Always", "exec sleep 1000", probes);
}

static void remove_pod(const char *name)
{
    delete_pod(name, 1);
    wait_for_sandboxes(name, 0);
}

static const char *has_restarted(const json_t *pod)
{
    return json_int_or(0, first_status(pod), "restartCount") ? "yes" : "no";
}

static void test_probes_go_on_after_adoption(void **state)
{
    (void)state;
    set_flag("started", true);
    set_flag("ready", true);
    set_flag("alive", true);
    create_probed_pod("probed", FLAG_PROBE("startupProbe", "started", 0) FLAG_PROBE(
                                    "readinessProbe", "ready", 0) FLAG_PROBE("livenessProbe", "alive", 0));
    wait_for("probed", 30, "True", ready);
    kubelet_stop(kubelet);
    set_flag("started", false); /* which is not asked again */
    set_flag("ready", false);
    start_kubelet();
    wait_for("probed", 30, "False", ready);
    set_flag("ready", true);
    wait_for("probed", 30, "True", ready);
    json_auto_t *pod = get_pod("probed");
    assert_string_equal(has_restarted(pod), "no");
    set_flag("alive", false);
    wait_for("probed", 30, "yes", has_restarted);
    remove_pod("probed");
}

static void test_a_startup_goes_on_after_adoption(void **state)
{
    (void)state;
    set_flag("warm", true);
    set_flag("warm", false);
    create_probed_pod("cold", ",'startupProbe':{'periodSeconds':1,'failureThreshold':1000,"
                              "'exec':{'command':['cat','/flags/warm']}}");
    wait_for("cold", 30, "Running", phase);
    kubelet_stop(kubelet);
    start_kubelet();
    set_flag("warm", true);
    wait_for("cold", 30, "True", ready);
    remove_pod("cold");
}

/* So the adopted container is probed before a new one with a shorter delay. */
static void test_the_initial_delay_counts_from_the_containers_start(void **state)
{
    (void)state;
    set_flag("old", true);
    set_flag("new", true);
    create_probed_pod("old", FLAG_PROBE("readinessProbe", "old", 6));
    wait_for("old", 60, "True", ready);
    kubelet_stop(kubelet);
    set_flag("old", false);
    start_kubelet();
    create_probed_pod("new", FLAG_PROBE("readinessProbe", "new", 3));
    wait_for("new", 60, "True", ready);
    json_auto_t *old = get_pod("old");
    assert_string_equal(ready(old), "False");
    remove_pod("old");
    remove_pod("new");
}

/* The pod's address is not known at once, and nothing listens at the node's. */
static void test_probes_wait_for_the_address_after_adoption(void **state)
{
    (void)state;
    set_flag("serving", true);
    create_pod_with_flags(
        "server", "Always", "httpd -p 8099 && exec sleep 1000",
        ",'startupProbe':{'periodSeconds':1,'failureThreshold':1000,'tcpSocket':{'port':8099}},"
        "'livenessProbe':{'initialDelaySeconds':1,'timeoutSeconds':30,'tcpSocket':{'port':8099}}" FLAG_PROBE(
            "readinessProbe", "serving", 1));
    for (int restarts = 0; restarts < 3; restarts++) {
        wait_for("server", 30, "True", ready);
        kubelet_stop(kubelet);
        set_flag("serving", false);
        start_kubelet();
        wait_for("server", 30, "False", ready);
        set_flag("serving", true);
    }
    assert_false(has_event("127.0.0.1:8099"));
    remove_pod("server");
}

static void wait_for_no_running_container(const char *name)
{
    for (int i = 0;; i++) {
        Cri__ListContainersResponse *list = NULL;
        bool runs = false;
        assert_int_equal(fixture.rt->ops->list_containers(fixture.rt, NULL, &list, NULL), 0);
        for (size_t n = 0; n < list->n_containers; n++) {
            const Cri__Container *c = list->containers[n];
            runs |= c->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING &&
                    !strcmp(cri_pair_get(c->labels, c->n_labels, "io.kubernetes.pod.name"), name);
        }
        cri_free(list);
        if (!runs)
            return;
        assert_true(i < 1500);
        usleep(20000);
    }
}

static void test_termination_messages_are_read_at_adoption(void **state)
{
    (void)state;
    set_flag("working", true);
    set_flag("first", true);
    set_flag("second", true);
    create_pod_with_flags(
        "task", "Never",
        "while [ -e /flags/working ]; do sleep 0.05; done; echo -n result > /dev/termination-log", "");
    create_pod_with_flags("crashed", "Always",
                          "rm /flags/first || exec sleep 1000; echo -n cause > /dev/termination-log; exit 1",
                          FLAG_PROBE("readinessProbe", "second", 0));
    wait_for("task", 30, "Running", phase);
    wait_for("crashed", 30, "yes", has_restarted);
    wait_for("crashed", 30, "True", ready);
    kubelet_stop(kubelet);
    set_flag("working", false);
    set_flag("second", false); /* so that its status is written again */
    wait_for_no_running_container("task");
    start_kubelet();
    wait_for("task", 30, "Succeeded", phase);
    wait_for("crashed", 30, "False", ready);
    json_auto_t *task = get_pod("task"), *crashed = get_pod("crashed");
    assert_string_equal(json_str_or_empty(first_status(task), "state", "terminated", "message"), "result");
    assert_string_equal(json_str_or_empty(first_status(crashed), "lastState", "terminated", "message"),
                        "cause");
    remove_pod("task");
    remove_pod("crashed");
}

static int setup(void **state)
{
    (void)state;
    return kubelet_fixture_start("kattest4", "10.199.4.0/24");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_adoption),
        cmocka_unit_test(test_probes_go_on_after_adoption),
        cmocka_unit_test(test_a_startup_goes_on_after_adoption),
        cmocka_unit_test(test_the_initial_delay_counts_from_the_containers_start),
        cmocka_unit_test(test_probes_wait_for_the_address_after_adoption),
        cmocka_unit_test(test_termination_messages_are_read_at_adoption),
        cmocka_unit_test(test_a_directory_among_the_logs_is_no_pod),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, kubelet_fixture_stop) : 0;
}
