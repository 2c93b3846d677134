/* The supervisor and the CRI calls against a real containerd. */
#include "unit.h"

#include "base/clock.h"
#include "containerd_fixture.h"
#include "cri/archive.h"
#include "cri/store.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>

static struct containerd_fixture fixture;

#define OK(call)                                       \
    do {                                               \
        struct err error_ = {0};                       \
        struct err *err = &error_;                     \
        if ((call) != 0)                               \
            fail_msg("%s: %s", #call, error_.message); \
    } while (0)

static const struct cri_ops *ops(void)
{
    return fixture.rt->ops;
}

struct pod {
    Cri__PodSandboxConfig config;
    Cri__PodSandboxMetadata metadata;
    Cri__LinuxPodSandboxConfig linux_config;
    char *id;
};

static void pod_run(struct pod *pod, char *name)
{
    *pod = (struct pod){.config = CRI__POD_SANDBOX_CONFIG__INIT,
                        .metadata = CRI__POD_SANDBOX_METADATA__INIT,
                        .linux_config = CRI__LINUX_POD_SANDBOX_CONFIG__INIT};
    static char logs[96], namespace[] = "default";
    snprintf(logs, sizeof(logs), "%s/logs", fixture.dir);
    pod->metadata.name = pod->metadata.uid = name;
    pod->metadata.namespace_ = namespace;
    pod->config.metadata = &pod->metadata;
    pod->config.log_directory = logs;
    pod->config.linux_config = &pod->linux_config;
    OK(ops()->run_sandbox(fixture.rt, &pod->config, NULL, &pod->id, err));
}

static char *container_run(struct pod *pod, char *script)
{
    Cri__ContainerConfig config = CRI__CONTAINER_CONFIG__INIT;
    Cri__ContainerMetadata metadata = CRI__CONTAINER_METADATA__INIT;
    Cri__ImageSpec image = CRI__IMAGE_SPEC__INIT;
    char shell[] = "sh", flag[] = "-c", name[] = "c", log[] = "c/0.log";
    char *command[] = {shell, flag, script};
    char image_name[] = FIXTURE_IMAGE;
    image.image = image_name;
    metadata.name = name;
    config.metadata = &metadata;
    config.image = &image;
    config.n_command = 3;
    config.command = command;
    config.log_path = log;
    char *id = NULL;
    char dir[128];
    snprintf(dir, sizeof(dir), "mkdir -p %s/c", pod->config.log_directory);
    assert_int_equal(system(dir), 0);
    OK(ops()->create_container(fixture.rt, pod->id, &config, &pod->config, &id, err));
    OK(ops()->start_container(fixture.rt, id, err));
    return id;
}

static void pod_remove(struct pod *pod)
{
    OK(ops()->stop_sandbox(fixture.rt, pod->id, err));
    OK(ops()->remove_sandbox(fixture.rt, pod->id, err));
    free(pod->id);
}

static void test_version_and_latency(void **state)
{
    (void)state;
    Cri__VersionResponse *version = NULL;
    int64_t start = clock_mono_us();
    for (int i = 0; i < 100; i++) {
        cri_free(version);
        OK(ops()->version(fixture.rt, &version, err));
    }
    print_message("one call: %lld us\n", (long long)(clock_mono_us() - start) / 100);
    assert_string_equal(version->runtime_name, "containerd");
    cri_free(version);
    Cri__StatusResponse *status = NULL;
    OK(ops()->status(fixture.rt, &status, err));
    for (size_t i = 0; i < status->status->n_conditions; i++)
        assert_true(status->status->conditions[i]->status);
    cri_free(status);
}

static void test_errors(void **state)
{
    (void)state;
    struct err err;
    Cri__ContainerStatusResponse *status = NULL;
    assert_int_equal(ops()->container_status(fixture.rt, "nothing", &status, &err), ERR_NOT_FOUND);
    assert_non_null(strstr(err.message, "nothing"));
    struct cri_runtime *nowhere = cri_connect("/nowhere/sock");
    Cri__VersionResponse *version = NULL;
    assert_int_equal(nowhere->ops->version(nowhere, &version, &err), ERR_UNAVAILABLE);
    cri_disconnect(nowhere);
}

static atomic_int exits;
static atomic_bool watching, watch_end;

static bool on_ended(void *arg, const char *id)
{
    (void)arg;
    watching = true;
    if (id)
        exits++;
    return !watch_end;
}

static void *watch_thread(void *arg)
{
    struct err err;
    if (fixture.rt->ops->watch_exits(fixture.rt, on_ended, arg, &err))
        print_message("%s\n", err.message);
    return NULL;
}

static void test_pod_and_exit_events(void **state)
{
    (void)state;
    pthread_t thread;
    struct pod pod;
    pthread_create(&thread, NULL, watch_thread, NULL);
    int64_t start = clock_mono_us();
    pod_run(&pod, (char[]){"one"});
    int64_t sandbox = clock_mono_us();
    char *id = container_run(&pod, (char[]){"sleep 2; exit 7"});
    print_message("sandbox %lld ms, container %lld ms\n", (long long)(sandbox - start) / 1000,
                  (long long)(clock_mono_us() - sandbox) / 1000);
    const char *const command[] = {"sh", "-c", "echo out; echo err >&2; exit 3", NULL};
    Cri__ExecSyncResponse *exec = NULL;
    OK(ops()->exec_sync(fixture.rt, id, command, 5, &exec, err));
    assert_int_equal(exec->exit_code, 3);
    assert_int_equal(exec->stdout.len, 4);
    assert_memory_equal(exec->stderr.data, "err\n", 4);
    cri_free(exec);
    for (int i = 0; i < 500 && exits == 0; i++)
        usleep(10000);
    assert_int_equal(exits, 1); /* the exec is not counted */
    Cri__ContainerStatusResponse *status = NULL;
    OK(ops()->container_status(fixture.rt, id, &status, err));
    for (int i = 0; i < 500 && status->status->state != CRI__CONTAINER_STATE__CONTAINER_EXITED; i++) {
        usleep(10000); /* the runtime tells of an end before it has noted it */
        cri_free(status);
        OK(ops()->container_status(fixture.rt, id, &status, err));
    }
    assert_int_equal(exits, 1);
    assert_int_equal(status->status->state, CRI__CONTAINER_STATE__CONTAINER_EXITED);
    assert_int_equal(status->status->exit_code, 7);
    cri_free(status);
    free(id);
    pod_remove(&pod);
    watch_end = true;
    pthread_join(thread, NULL);
}

struct command {
    struct cri_runtime *rt;
    const char *id;
    struct err err;
};

static void *command_run(void *arg)
{
    struct command *c = arg;
    const char *const argv[] = {"true", NULL};
    Cri__ExecSyncResponse *exec = NULL;
    c->rt->ops->exec_sync(c->rt, c->id, argv, 20, &exec, &c->err);
    cri_free(exec);
    return NULL;
}

static void test_an_abort_lets_commands_start(void **state)
{
    (void)state;
    struct pod pod;
    pod_run(&pod, (char[]){"probed"});
    mem_auto char *id = container_run(&pod, (char[]){"sleep 600"});
    const char *socket_path = containerd_endpoint(fixture.containerd);
    for (useconds_t after_us = 0; after_us < 20000; after_us += 4000) {
        pthread_t thread;
        struct command probe = {.rt = cri_connect(socket_path), .id = id};
        int64_t begun_us = clock_mono_us();
        pthread_create(&thread, NULL, command_run, &probe);
        usleep(after_us);
        cri_abort(probe.rt);
        pthread_join(thread, NULL);
        cri_disconnect(probe.rt);
        if (probe.err.code && clock_mono_us() - begun_us < 2000000)
            assert_string_equal(probe.err.message, "katena is stopping"); /* it has not begun */
    }
    pod_remove(&pod);
}

static pid_t fixture_pid(void)
{
    char path[96], text[16] = "";
    snprintf(path, sizeof(path), "%s/containerd/containerd.pid", fixture.dir);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_non_null(fgets(text, sizeof(text), file));
    fclose(file);
    return (pid_t)atoi(text);
}

/* The supervisor gone and back: the same containerd, the same container. */
static void test_attach_and_respawn(void **state)
{
    (void)state;
    struct pod pod;
    pod_run(&pod, (char[]){"two"});
    char *id = container_run(&pod, (char[]){"exec sleep 1000"});
    pid_t before = fixture_pid();
    containerd_release(fixture.containerd);
    struct containerd_options options = {
        .data_dir = fixture.dir, .pod_cidr = "10.199.1.0/24", .bridge = "kattest1"};
    OK(containerd_start(&fixture.containerd, &options, err));
    assert_int_equal(fixture_pid(), before);
    kill(before, SIGKILL);
    struct err ignored;
    Cri__ContainerStatusResponse *status = NULL;
    for (int i = 0; i < 500 && (fixture_pid() == before ||
                                ops()->container_status(fixture.rt, id, &status, &ignored) != 0);
         i++)
        usleep(10000);
    assert_non_null(status);
    assert_int_equal(status->status->state, CRI__CONTAINER_STATE__CONTAINER_RUNNING);
    assert_int_not_equal(fixture_pid(), before);
    cri_free(status);
    OK(ops()->stop_container(fixture.rt, id, 0, err));
    free(id);
    pod_remove(&pod);
}

static void test_attach_without_pid_file(void **state)
{
    (void)state;
    struct containerd_options options = {
        .data_dir = fixture.dir, .pod_cidr = "10.199.1.0/24", .bridge = "kattest1"};
    mem_auto char *path = mem_printf("%s/containerd/containerd.pid", fixture.dir);
    const char *const contents[] = {NULL, "", "1\n"};
    pid_t before = fixture_pid();
    for (size_t i = 0; i < sizeof(contents) / sizeof(*contents); i++) {
        containerd_release(fixture.containerd);
        fixture.containerd = NULL;
        OK(contents[i] ? file_replace_durably(path, contents[i], strlen(contents[i]), err) : unlink(path));
        assert_int_equal(containerd_start_ahead(&options), 0);
        OK(containerd_start(&fixture.containerd, &options, err));
        assert_int_equal(fixture_pid(), before);
    }
}

/* Never a second one, and none by a configuration that is outdated. */
static void test_start_ahead(void **state)
{
    (void)state;
    struct containerd_options options = {.data_dir = fixture.dir, .pod_cidr = "", .bridge = "kattest1"};
    assert_int_equal(containerd_start_ahead(&options), 0);
    containerd_release(fixture.containerd);
    fixture.containerd = NULL;
    OK(containerd_stop_all(fixture.dir, err));
    assert_int_equal(containerd_start_ahead(&(struct containerd_options){.data_dir = fixture.dir}), 0);
    options.ahead = containerd_start_ahead(&options);
    assert_true(options.ahead > 0);
    options.pod_cidr = "10.199.1.0/24";
    OK(containerd_start(&fixture.containerd, &options, err));
    assert_int_equal(fixture_pid(), options.ahead);
    struct pod pod;
    pod_run(&pod, (char[]){"after"});
    pod_remove(&pod);
}

static bool is_pause_image_busybox(void)
{
    Cri__ImageStatusResponse *pause = NULL, *busybox = NULL;
    OK(fixture.rt->ops->image_status(fixture.rt, CONTAINERD_PAUSE_IMAGE, &pause, err));
    OK(fixture.rt->ops->image_status(fixture.rt, FIXTURE_IMAGE, &busybox, err));
    bool is_same = pause->image && !strcmp(pause->image->id, busybox->image->id);
    cri_free(pause);
    cri_free(busybox);
    return is_same;
}

static void test_another_sandbox_image_is_replaced(void **state)
{
    (void)state;
    struct containerd_options options = {
        .data_dir = fixture.dir, .pod_cidr = "10.199.1.0/24", .bridge = "kattest1"};
    OK(store_tag(containerd_endpoint(fixture.containerd), FIXTURE_IMAGE, CONTAINERD_PAUSE_IMAGE, err));
    for (int i = 0; !is_pause_image_busybox(); i++) {
        assert_true(i < 3000);
        usleep(20000);
    }
    containerd_release(fixture.containerd);
    OK(containerd_start(&fixture.containerd, &options, err));
    assert_false(is_pause_image_busybox());
    struct pod pod;
    pod_run(&pod, (char[]){"replaced"});
    pod_remove(&pod);
}

static bool imports(const char *path)
{
    bool imported;
    OK(archive_import_if_new(&(struct archive_target){.endpoint = containerd_endpoint(fixture.containerd)},
                             path, &imported, err));
    return imported;
}

/* CRI learns of a change by an event. */
static void await_app_image(bool wanted)
{
    for (int i = 0;; i++) {
        Cri__ImageStatusResponse *status = NULL;
        OK(ops()->image_status(fixture.rt, "app:1", &status, err));
        bool present = status->image;
        cri_free(status);
        if (present == wanted)
            return;
        assert_true(i < 3000);
        usleep(20000);
    }
}

static void write_older_record(const char *archive)
{
    mem_auto char *path = mem_printf("%s" ARCHIVE_RECORD_SUFFIX, archive);
    json_auto_t *record = json_load_file(path, 0, NULL);
    json_object_set_new(record, "store", json_string("12 1700000000.000000000"));
    json_object_set_new(record, "names", json_pack("[s]", "app:1"));
    assert_int_equal(json_dump_file(record, path, 0), 0);
}

/* It keeps its inode. */
static void empty_database(void)
{
    struct containerd_options options = {
        .data_dir = fixture.dir, .pod_cidr = "10.199.1.0/24", .bridge = "kattest1"};
    mem_auto char *path =
        mem_printf("%s/containerd/root/io.containerd.metadata.v1.bolt/meta.db", fixture.dir);
    containerd_release(fixture.containerd);
    fixture.containerd = NULL;
    OK(containerd_stop_all(fixture.dir, err));
    assert_int_equal(truncate(path, 0), 0);
    OK(containerd_start(&fixture.containerd, &options, err));
}

static void test_archives_are_imported_into_a_new_database(void **state)
{
    (void)state;
    mem_auto char *path = mem_printf("%s/app.tar", fixture.dir);
    buf_auto struct buf archive = BUF_INIT;
    char id[IMAGE_ID_MAX];
    image_pause_archive(&archive, id, "docker.io/library/app:1");
    OK(file_replace_durably(path, archive.data, archive.len, err));
    assert_true(imports(path));
    assert_false(imports(path));
    await_app_image(true);
    write_older_record(path);
    assert_false(imports(path));
    empty_database();
    assert_true(imports(path));
    OK(store_untag(containerd_endpoint(fixture.containerd), "docker.io/library/app:1", err));
    assert_false(imports(path));
    await_app_image(false);
    write_older_record(path);
    assert_true(imports(path));
}

static int setup(void **state)
{
    (void)state;
    struct err err;
    if (fixture_start(&fixture, "kattest1", "10.199.1.0/24", &err) == 0)
        return 0;
    print_message("%s\n", err.message);
    fixture_stop(&fixture);
    return -1;
}

static int teardown(void **state)
{
    (void)state;
    fixture_stop(&fixture);
    return 0;
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_version_and_latency),
        cmocka_unit_test(test_errors),
        cmocka_unit_test(test_pod_and_exit_events),
        cmocka_unit_test(test_an_abort_lets_commands_start),
        cmocka_unit_test(test_attach_and_respawn),
        cmocka_unit_test(test_attach_without_pid_file),
        cmocka_unit_test(test_start_ahead),
        cmocka_unit_test(test_another_sandbox_image_is_replaced),
        cmocka_unit_test(test_archives_are_imported_into_a_new_database),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, teardown) : 0;
}
