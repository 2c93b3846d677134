/* Processes that really die, and what the next one makes of it. */
#include "json_text.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "codec/json.h"
#include "quarantine/quarantine.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static char dir[64];

static int setup(void **state)
{
    (void)state;
    snprintf(dir, sizeof(dir), "/tmp/katena-quarantine-XXXXXX");
    return !mkdtemp(dir);
}

static int teardown(void **state)
{
    (void)state;
    quarantine_close();
    return tree_remove(dir);
}

static struct quarantine_work pod(const char *key, const char *family)
{
    return (struct quarantine_work){
        .component = "kubelet", .resource = &kube_pods, .key = key, .family = family};
}

static bool is_refused(struct quarantine_work work)
{
    quarantine_auto struct quarantine_mark mark = quarantine_begin(&work);
    return mark.refused;
}

static void get_killed(void)
{
    kill(getpid(), SIGKILL);
}

static void take_all_memory(void)
{
    for (int i = 0; i < 256; i++) {
        explicit_bzero(mem_map(1 << 20), 1 << 20);
        usleep(500);
    }
    get_killed();
}

static void *wait_at_work(void *arg)
{
    (void)arg;
    struct quarantine_work work = pod("n/bystander", NULL);
    quarantine_begin(&work);
    pause();
    return NULL;
}

/* A run that ends in the work, while another thread is at an innocent object. */
static void die_at(struct quarantine_work work, void (*end)(void))
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        pthread_t thread;
        setrlimit(RLIMIT_CORE, &(struct rlimit){0});
        signal(SIGABRT, SIG_DFL);
        quarantine_open(dir);
        pthread_create(&thread, NULL, wait_at_work, NULL);
        if (!quarantine_begin(&work).refused)
            end();
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
}

static size_t listed(void)
{
    json_auto_t *entries = quarantine_list();
    return json_array_size(entries);
}

static void test_three_crashes_quarantine_until_a_change(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++)
        die_at(pod("n/p", NULL), abort);
    quarantine_open(dir);
    json_auto_t *entries = quarantine_list(),
                *object = jq("{'metadata':{'name':'p','namespace':'n'},'spec':{}}");
    assert_int_equal(json_array_size(entries), 1);
    assert_non_null(strstr(json_str(json_array_get(entries, 0), "message"), "kubectl delete pods p -n n"));
    assert_true(is_refused(pod("n/p", NULL)));
    assert_false(is_refused(pod("n/bystander", NULL)));
    assert_false(is_refused((struct quarantine_work){"scheduler", &kube_pods, .key = "n/p"}));
    quarantine_observe(&kube_pods, "n/p", object);

    quarantine_close();
    quarantine_open(dir);
    json_object_set_new(object, "status", jq("{'phase':'Pending'}"));
    quarantine_observe(&kube_pods, "n/p", object);
    assert_true(is_refused(pod("n/p", NULL)));
    json_set_str(json_at(object, "spec"), "hostname", "other");
    quarantine_observe(&kube_pods, "n/p", object);
    assert_false(is_refused(pod("n/p", NULL)));
}

static void test_replicas_that_take_all_memory_go_together(void **state)
{
    (void)state;
    die_at(pod("n/a", "web"), take_all_memory);
    die_at(pod("n/b", "web"), take_all_memory);
    die_at(pod("n/c", "web"), take_all_memory);
    quarantine_open(dir);
    assert_int_equal(listed(), 1);
    assert_true(is_refused(pod("n/d", "web")));
    assert_false(is_refused(pod("n/d", "other")));
    quarantine_observe(&kube_pods, "n/c", NULL);
    assert_false(is_refused(pod("n/d", "web")));
}

static void test_being_killed_at_work_is_no_evidence(void **state)
{
    (void)state;
    for (int i = 0; i < 10; i++)
        die_at(pod("n/p", NULL), get_killed);
    quarantine_open(dir);
    assert_int_equal(listed(), 0);
}

static void test_an_orderly_stop_ends_the_count(void **state)
{
    (void)state;
    for (int i = 0; i < 3; i++) {
        die_at(pod("n/p", NULL), abort);
        die_at(pod("n/p", NULL), abort);
        quarantine_open(dir);
        assert_int_equal(listed(), 0);
        quarantine_close();
    }
}

static void test_a_file(void **state)
{
    (void)state;
    mem_auto char *path = mem_printf("%s/a.yaml", dir);
    const struct quarantine_work work = {.component = "manifests", .key = path};
    close(creat(path, 0600));
    for (int i = 0; i < 3; i++)
        die_at(work, abort);
    quarantine_open(dir);
    assert_true(is_refused(work));
    unlink(path);
    assert_int_equal(listed(), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_three_crashes_quarantine_until_a_change, setup, teardown),
    cmocka_unit_test_setup_teardown(test_replicas_that_take_all_memory_go_together, setup, teardown),
    cmocka_unit_test_setup_teardown(test_being_killed_at_work_is_no_evidence, setup, teardown),
    cmocka_unit_test_setup_teardown(test_an_orderly_stop_ends_the_count, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_file, setup, teardown),
};

UNIT_MAIN(tests)
