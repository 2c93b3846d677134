/*
 * The kubelet dies before and after each of its requests to the runtime, and each of its writes of a pod, in
 * turn. From then on nothing that it sends arrives. A new one starts on the same directory, and the pod's
 * life has to end as Kubernetes allows. The same is tried with a kubelet that survives, and only misses an
 * answer.
 */
#include "unit.h"

#include "base/file.h"
#include "fake_client.h"
#include "fake_runtime.h"
#include "json_text.h"
#include "kubelet/kubelet_internal.h"
#include "scratch.h"

#include <dirent.h>

#define TIMEOUT_US INT64_C(45000000) /* less than the time until a relist */
#define CONTAINER(name, program) "'name':'" name "','image':'app:1','command':['" program "']"
#define HOOK(kind, command) ",'lifecycle':{'" kind "':{'exec':{'command':['" command "']}}}"
#define INIT CONTAINER("init", "exit")
#define SIDECAR CONTAINER("sidecar", "serve") ",'restartPolicy':'Always'"
#define SHORT_APP CONTAINER("app", "exit")
#define SERVER_APP CONTAINER("app", "serve")
#define HANGING_APP CONTAINER("app", "hang")
#define SECOND_APP CONTAINER("second", "serve")
#define THIRD_APP CONTAINER("third", "serve")
#define DONE_APP CONTAINER("done", "exit")
#define PRE_STOP HOOK("preStop", "drain")
#define FAILING_POST_START HOOK("postStart", "false")

static struct fake_client *api;
static struct kubelet *kubelet;
static struct scratch dir;

/* ---- the fault, under fake.lock ---- */

static enum fault { CRASH, LOST_ANSWER } fault;
static int points_left; /* until the fault; -1: it is over */
static bool is_dead;
static bool is_offline; /* no write of a pod arrives */
static bool is_slow;    /* requests that change something wait meanwhile */

static bool fails(bool changes, bool is_done)
{
    while (is_slow && changes)
        pthread_cond_wait(&fake.changed, &fake.lock);
    if (is_dead)
        return true;
    if (points_left < 0 || (fault == LOST_ANSWER && !(changes && is_done)) || points_left-- > 0)
        return false;
    is_dead = fault == CRASH;
    return true;
}

static int fail_write(bool is_done, struct err *err)
{
    pthread_mutex_lock(&fake.lock);
    bool failed = is_offline || fails(false, is_done);
    pthread_mutex_unlock(&fake.lock);
    return failed ? fake_unavailable(err) : 0;
}

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's names
__typeof__(client_patch) __real_client_patch, __wrap_client_patch;
__typeof__(client_delete) __real_client_delete, __wrap_client_delete;
__typeof__(cri_connect) __wrap_cri_connect;
__typeof__(cri_abort) __wrap_cri_abort, __wrap_cri_disconnect;

int __wrap_client_patch(struct client *client, const struct client_resource *resource,
                        const char *subresource, const char *namespace, const char *name,
                        enum client_patch type, const json_t *patch, json_t **out, struct err *err)
{
    json_auto_t *answer = NULL;
    if (resource != &kube_pods)
        return __real_client_patch(client, resource, subresource, namespace, name, type, patch, out, err);
    int rc = fail_write(false, err)
                 ?: __real_client_patch(client, resource, subresource, namespace, name, type, patch, &answer, err)
                 ?: fail_write(true, err);
    if (!rc && out)
        *out = json_incref(answer);
    return rc;
}

int __wrap_client_delete(struct client *client, const struct client_resource *resource, const char *namespace,
                         const char *name, const json_t *options, struct err *err)
{
    return fail_write(false, err)
               ?: __real_client_delete(client, resource, namespace, name, options, err) ?: fail_write(true, err);
}

struct cri_runtime *__wrap_cri_connect(const char *socket_path)
{
    (void)socket_path;
    return fake_runtime();
}

void __wrap_cri_abort(struct cri_runtime *rt)
{
    (void)rt;
    pthread_mutex_lock(&fake.lock);
    fake.aborted = true;
    pthread_cond_broadcast(&fake.changed);
    pthread_mutex_unlock(&fake.lock);
}

void __wrap_cri_disconnect(struct cri_runtime *rt)
{
    (void)rt;
}

static void delete_pod(void)
{
    assert_int_equal(__real_client_delete(&api->base, &kube_pods, "default", "p", NULL, NULL), 0);
}

static void patch_pod(const char *subresource, const json_t *patch)
{
    assert_int_equal(__real_client_patch(&api->base, &kube_pods, subresource, "default", "p",
                                         CLIENT_PATCH_STRATEGIC, patch, NULL, NULL),
                     0);
}
// NOLINTEND(bugprone-reserved-identifier)

/* ---- the node ---- */

static void start_kubelet(void)
{
    const struct kubelet_options options = {.client = &api->base,
                                            .endpoint = "none",
                                            .data_dir = dir.path,
                                            .node_name = "node-1",
                                            .node_address = "127.0.0.1",
                                            .pod_cidr = "10.42.0.0/24"};
    for (int tries = 0; tries < 2; tries++) {
        is_dead = fake.aborted = false;
        if (!kubelet_start(&kubelet, &options, &(struct err){0}))
            return;
    }
    fail_msg("the kubelet does not start");
}

/* change runs while there is no kubelet. */
static void restart_after(void (*change)(void))
{
    kubelet_stop(kubelet);
    if (change)
        change();
    start_kubelet();
}

static void cut_power(void)
{
    fake_each_sandbox(s)
    {
        fake_end_sandbox(s, 255);
    }
}

static void empty_runtime(void)
{
    fake_each_sandbox(s)
    {
        fake_forget_sandbox(s);
    }
}

static void kill_sandbox_process(void)
{
    fake.sandboxes[0].ready = false;
}

/* ---- the pod ---- */

static void create_pod(const char *spec)
{
    json_auto_t *pod =
        jq("{'metadata':{'name':'p','namespace':'default'},'spec':{'nodeName':'node-1',%s}}", spec);
    assert_int_equal(client_create(&api->base, &kube_pods, "default", pod, NULL, NULL), 0);
}

static json_t *get_pod(void)
{
    json_t *pod = NULL;
    return client_get(&api->base, &kube_pods, "default", "p", &pod, NULL) ? NULL : pod;
}

static const json_t *app_status(const json_t *pod)
{
    return json_array_get(json_at(pod, "status", "containerStatuses"), 0);
}

static bool is_ready(const json_t *pod)
{
    return kube_pod_ready(pod);
}

static bool is_ready_again(const json_t *pod)
{
    return kube_pod_ready(pod) && json_int_or(0, app_status(pod), "restartCount") > 0;
}

static bool is_gone(const json_t *pod)
{
    return !pod;
}

static char *copy_log(void)
{
    pthread_mutex_lock(&fake.lock);
    char *log = mem_strdup(fake.log);
    pthread_mutex_unlock(&fake.lock);
    return log;
}

/* Replaces a dead kubelet meanwhile. Returns the pod. */
static json_t *await(bool (*is_done)(const json_t *pod))
{
    for (int64_t until_us = clock_mono_us() + TIMEOUT_US;; usleep(500)) {
        pthread_mutex_lock(&fake.lock);
        bool has_died = is_dead;
        pthread_mutex_unlock(&fake.lock);
        if (has_died)
            restart_after(NULL);
        json_auto_t *pod = get_pod();
        if (is_done(pod))
            return json_incref(pod);
        if (clock_mono_us() > until_us)
            fail_msg("after \"%s\" the pod stays %s", copy_log(),
                     pod ? json_dumps(pod, JSON_INDENT(1)) : "gone");
    }
}

static void expect_end(const char *phase, int restarts)
{
    json_auto_t *pod = await(kube_pod_terminal);
    assert_string_equal(json_str(pod, "status", "phase"), phase);
    assert_int_equal(json_int_or(-1, app_status(pod), "restartCount"), restarts);
}

static void expect_log(const char *wanted)
{
    mem_auto char *log = copy_log();
    assert_string_equal(log, wanted);
}

static size_t count_entries(const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", dir.path, name);
    DIR *entries = opendir(path);
    size_t count = 0;
    for (const struct dirent *entry; entries && (entry = readdir(entries));)
        count += *entry->d_name != '.';
    if (entries)
        closedir(entries);
    return count;
}

static void remove_pod(void)
{
    delete_pod();
    await(is_gone);
    assert_int_equal(count_entries("pods") + count_entries("pods-logs"), 0);
    pthread_mutex_lock(&fake.lock);
    size_t left = 0;
    fake_each_sandbox(s)
    {
        left++;
    }
    pthread_mutex_unlock(&fake.lock);
    assert_int_equal(left, 0);
}

/* Returns whether the life was long enough for the fault. point -1: there is none. */
static bool live(void (*life)(void), int point)
{
    scratch_make_in_memory(&dir);
    api = fake_client_new();
    fake.sandbox_count = fake.container_count = 0;
    *fake.log = '\0';
    fake.fails = fails;
    points_left = point;
    start_kubelet();
    life();
    kubelet_stop(kubelet);
    empty_runtime();
    fake_client_free(api);
    scratch_remove(&dir);
    return points_left < 0;
}

static void live_with_each_fault(void (*life)(void))
{
    for (fault = CRASH; fault <= LOST_ANSWER; fault++) {
        int points = 0;
        while (live(life, points))
            points++;
        print_message("%d %s\n", points, fault == CRASH ? "crashes" : "lost answers");
        assert_true(points >= (fault == CRASH ? 30 : 5));
    }
}

/* ---- lives ---- */

static void run_once(void)
{
    create_pod("'restartPolicy':'Never','initContainers':[{" INIT "}],"
               "'containers':[{" SHORT_APP "}]");
    expect_end("Succeeded", 0);
    remove_pod();
    expect_log("start init, start app, ");
}

static void test_each_container_of_a_job_runs_once(void **state)
{
    (void)state;
    live_with_each_fault(run_once);
}

static void lose_sandbox(void)
{
    create_pod("'restartPolicy':'OnFailure','containers':[{" HANGING_APP "}]");
    json_decref(await(is_ready));
    restart_after(kill_sandbox_process);
    expect_end("Succeeded", 1);
    expect_log("start app, stop app, start app, ");
}

static void test_work_that_was_interrupted_is_repeated(void **state)
{
    (void)state;
    live_with_each_fault(lose_sandbox);
}

static void reboot(void)
{
    create_pod("'initContainers':[{" INIT "}],"
               "'containers':[{" SERVER_APP "}]");
    json_decref(await(is_ready));
    restart_after(cut_power);
    json_auto_t *pod = await(is_ready_again);
    assert_string_equal(json_str(pod, "status", "podIP"), "10.42.0.3");
    remove_pod();
    expect_log("start init, start app, start init, start app, stop app, ");
}

static void test_init_containers_run_once_after_a_reboot(void **state)
{
    (void)state;
    live_with_each_fault(reboot);
}

/* As in Kubernetes, a crash may repeat preStop. */
static void terminate(void)
{
    create_pod("'initContainers':[{" SIDECAR "}],"
               "'containers':[{" SERVER_APP PRE_STOP "}]");
    json_decref(await(is_ready));
    remove_pod();
    mem_auto char *log = copy_log();
    if (strcmp(log, "start sidecar, start app, drain app, drain app, stop app, stop sidecar, ") != 0)
        expect_log("start sidecar, start app, drain app, stop app, stop sidecar, ");
}

static void test_a_pod_terminates_in_order(void **state)
{
    (void)state;
    live_with_each_fault(terminate);
}

/* ---- single faults ---- */

static void fail_liveness(void)
{
    create_pod("'restartPolicy':'OnFailure','containers':[{" HANGING_APP
               ",'livenessProbe':{'failureThreshold':1,'exec':{'command':['false']}}}]");
    expect_end("Succeeded", 1);
    expect_log("start app, stop app, start app, ");
}

static void fail_post_start(void)
{
    create_pod("'restartPolicy':'OnFailure','containers':[{" HANGING_APP FAILING_POST_START "}]");
    expect_end("Succeeded", 1);
    expect_log("start app, stop app, start app, ");
}

static void lose_only_sandbox(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" SERVER_APP ",'restartPolicy':'Always'}]");
    json_decref(await(is_ready));
    restart_after(kill_sandbox_process);
    expect_end("Failed", 0);
}

static void test_a_container_that_was_stopped_has_not_succeeded(void **state)
{
    (void)state;
    live(lose_only_sandbox, -1);
    live(fail_liveness, -1);
    live(fail_post_start, -1);
}

static bool has_exited(const json_t *pod)
{
    return !json_at(app_status(pod), "state", "running");
}

static void crash(const char *container, bool with_sandbox)
{
    pthread_mutex_lock(&fake.lock);
    if (with_sandbox)
        kill_sandbox_process();
    for (struct fake_container *c = fake.containers; c < fake.containers + fake.container_count; c++)
        if (fake_runs(c) && !strcmp(c->config->metadata->name, container))
            fake_exit(c, 1);
    pthread_mutex_unlock(&fake.lock);
}

static const char *pod_policy;

/* The hook of the second container makes the stop last. The exit of the third makes the kubelet notice that
 * the sandbox has died. */
static void lose_sandbox_after_crash(void)
{
    mem_auto char *spec = mem_printf("'restartPolicy':'%s','terminationGracePeriodSeconds':600,"
                                     "'containers':[{" SERVER_APP ",'restartPolicy':'Always'},"
                                     "{" SECOND_APP ",'lifecycle':{'preStop':{'sleep':{'seconds':600}}}},"
                                     "{" THIRD_APP "}]",
                                     pod_policy);
    create_pod(spec);
    json_decref(await(is_ready));
    crash("app", false);
    json_decref(await(is_ready_again));
    crash("third", true);
    json_auto_t *pod = await(has_exited), *events = NULL;
    assert_string_equal(json_str_or_empty(app_status(pod), "state", "waiting", "reason"), "");
    assert_int_equal(json_int_or(-1, app_status(pod), "state", "terminated", "exitCode"), 0);
    assert_int_equal(json_int_or(-1, app_status(pod), "lastState", "terminated", "exitCode"), 1);
    event_recorder_flush(kubelet->events);
    assert_int_equal(client_list(&api->base, &kube_events, "default", NULL, NULL, &events, NULL), 0);
    for (size_t i = 0; i < json_array_size(events); i++)
        assert_string_not_equal(json_str(json_array_get(events, i), "reason"), "BackOff");
}

static void test_a_container_that_stops_with_its_pod_is_in_no_crash_loop(void **state)
{
    (void)state;
    pod_policy = "Never";
    live(lose_sandbox_after_crash, -1);
    pod_policy = "Always";
    live(lose_sandbox_after_crash, -1);
}

static const char *start_error;

static void fail_start(void)
{
    fake.containers[0].start_error = start_error;
    fake_exit(&fake.containers[0], 128);
}

static void cancel_start(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" HANGING_APP "}]");
    json_decref(await(is_ready));
    restart_after(fail_start);
    bool may_have_run = strstr(start_error, "failed to start");
    expect_end(may_have_run ? "Failed" : "Succeeded", !may_have_run);
}

static void test_a_cancelled_start_is_repeated_if_nothing_has_run(void **state)
{
    (void)state;
    start_error = "failed to create containerd task: failed to create shim task: context canceled";
    live(cancel_start, -1);
    start_error = "failed to start containerd task \"container1\": context canceled";
    live(cancel_start, -1);
}

static void delete_config_and_exit(void)
{
    assert_int_equal(client_delete(&api->base, &kube_configmaps, "default", "m", NULL, NULL), 0);
    fake_exit(&fake.containers[0], 1);
}

static void lose_config(void)
{
    json_auto_t *config = jq("{'metadata':{'name':'m','namespace':'default'},'data':{'a':'1'}}");
    assert_int_equal(client_create(&api->base, &kube_configmaps, "default", config, NULL, NULL), 0);
    create_pod("'containers':[{" SERVER_APP ",'volumeMounts':[{'name':'m','mountPath':'/"
               "m'}]}],'volumes':[{'name':'m','configMap':{'name':'m'}}]");
    json_decref(await(is_ready));
    restart_after(delete_config_and_exit);
    json_decref(await(is_ready_again));
}

static void test_a_container_restarts_with_the_files_of_a_deleted_config_map(void **state)
{
    (void)state;
    live(lose_config, -1);
}

static void lose_job(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" SERVER_APP "}]");
    json_decref(await(is_ready));
    restart_after(empty_runtime);
    expect_end("Failed", 0);
    expect_log("start app, ");
}

static void lose_server(void)
{
    create_pod("'initContainers':[{" INIT "}],"
               "'containers':[{" SERVER_APP "}]");
    json_decref(await(is_ready));
    restart_after(empty_runtime);
    json_auto_t *pod = await(is_ready_again);
    assert_string_equal(json_str_or_empty(app_status(pod), "lastState", "terminated", "reason"),
                        "ContainerStatusUnknown");
    expect_log("start init, start app, start init, start app, ");
}

static void test_the_status_tells_what_the_runtime_has_lost(void **state)
{
    (void)state;
    live(lose_job, -1);
    live_with_each_fault(lose_server);
}

static void exit_slowly(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" SERVER_APP "}]");
    json_decref(await(is_ready));
    pthread_mutex_lock(&fake.lock);
    fake.containers[0].stale_listings = 14;
    fake_exit(&fake.containers[0], 1);
    pthread_mutex_unlock(&fake.lock);
    expect_end("Failed", 0);
}

static void test_a_listing_that_lags_behind_an_exit_is_repeated(void **state)
{
    (void)state;
    live(exit_slowly, -1);
}

static void add_sandbox(void)
{
    Cri__PodSandboxConfig *config = fake_copy(fake.sandboxes[0].config);
    mem_auto char *id = NULL;
    config->metadata->attempt++;
    assert_int_equal(fake_add_sandbox(config, &id, NULL), 0);
    cri_free(config);
}

static bool has_one_sandbox(const json_t *pod)
{
    pthread_mutex_lock(&fake.lock);
    bool has = fake.sandboxes[0].ready && !fake.sandboxes[1].ready;
    pthread_mutex_unlock(&fake.lock);
    return has && is_ready(pod);
}

static void find_second_sandbox(void)
{
    create_pod("'containers':[{" SERVER_APP "}]");
    json_decref(await(is_ready));
    restart_after(add_sandbox);
    json_decref(await(has_one_sandbox));
    remove_pod();
    expect_log("start app, stop app, ");
}

static void test_a_second_sandbox_is_stopped(void **state)
{
    (void)state;
    live(find_second_sandbox, -1);
}

/* The kubelet dies before it has reported anything of that. */
static void evict(void)
{
    create_pod("'containers':[{" SERVER_APP "}]");
    json_auto_t *pod = await(is_ready);
    pthread_mutex_lock(&fake.lock);
    is_dead = true;
    pthread_mutex_unlock(&fake.lock);
    mem_auto char *record = mem_printf("%s/pods/%s/ended.json", dir.path, kube_uid(pod));
    kubelet_evict(kubelet, pod, EVICTION_HARD, mem_strdup("The node was low on memory"));
    for (int64_t until_us = clock_mono_us() + TIMEOUT_US; access(record, F_OK); usleep(500))
        assert_true(clock_mono_us() < until_us);
    json_auto_t *ended = await(kube_pod_terminal);
    assert_string_equal(json_str(ended, "status", "reason"), "Evicted");
    expect_log("start app, stop app, ");
}

static void set_offline(bool offline)
{
    pthread_mutex_lock(&fake.lock);
    is_offline = offline;
    pthread_mutex_unlock(&fake.lock);
}

static bool has_lost_files(const json_t *pod)
{
    mem_auto char *name = mem_printf("pods/%s", kube_uid(pod));
    return count_entries(name) <= 1;
}

static bool has_ended_without_trace(const json_t *pod)
{
    return kube_pod_terminal(pod) && count_entries("pods") + count_entries("pods-logs") == 0;
}

static void go_online(void)
{
    is_offline = false;
}

static void evict_offline(void)
{
    create_pod("'containers':[{" SERVER_APP "}]");
    json_auto_t *pod = await(is_ready);
    set_offline(true);
    kubelet_evict(kubelet, pod, EVICTION_OVER_LIMIT, mem_strdup("It exceeds its limit"));
    json_decref(await(has_lost_files));
    restart_after(go_online);
    json_auto_t *ended = await(has_ended_without_trace);
    assert_string_equal(json_str(ended, "status", "reason"), "Evicted");
    assert_null(kube_condition(ended, "DisruptionTarget"));
    expect_log("start app, stop app, ");
}

static void test_an_eviction_survives_a_crash(void **state)
{
    (void)state;
    live(evict, -1);
    live(evict_offline, -1);
}

static bool has_completed_second(const json_t *pod)
{
    return json_at(json_array_get(json_at(pod, "status", "containerStatuses"), 1), "state", "terminated");
}

static bool has_restarted_app(const json_t *pod)
{
    return json_int_or(0, app_status(pod), "restartCount") > 0 &&
           json_at(app_status(pod), "state", "running");
}

static void change_image(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" SERVER_APP "},{" DONE_APP "}]");
    json_decref(await(has_completed_second));
    json_auto_t *patch = jq("{'spec':{'containers':[{'name':'app','image':'app:2','command':['serve']},"
                            "{'name':'done','image':'app:2','command':['exit']}]}}");
    patch_pod(NULL, patch);
    json_decref(await(has_restarted_app));
    remove_pod();
    mem_auto char *log = copy_log();
    if (strcmp(log, "start done, start app, stop app, start app, stop app, ") != 0)
        expect_log("start app, start done, stop app, start app, stop app, ");
}

static void test_another_image_restarts_only_what_runs(void **state)
{
    (void)state;
    live_with_each_fault(change_image);
}

static bool has_one_address(const json_t *pod)
{
    const json_t *list = json_at(pod, "status", "podIPs");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(list); i++)
        count += json_str(json_array_get(list, i), "ip") != NULL;
    return count == 1;
}

static void pile_up_addresses(void)
{
    json_auto_t *patch = jq("{'status':{'podIPs':[{'ip':'10.42.0.2'},{'ip':'10.42.0.9'}]}}");
    patch_pod("status", patch);
}

static void correct_addresses(void)
{
    create_pod("'restartPolicy':'Never','containers':[{" SHORT_APP "}]");
    expect_end("Succeeded", 0);
    restart_after(pile_up_addresses);
    json_auto_t *pod = await(has_one_address);
    assert_string_equal(json_str(json_array_get(json_at(pod, "status", "podIPs"), 0), "ip"), "10.42.0.2");
}

static void test_a_terminated_pod_loses_surplus_addresses(void **state)
{
    (void)state;
    live(correct_addresses, -1);
}

static bool has_started_app(const json_t *pod)
{
    return json_str(app_status(pod), "containerID") != NULL;
}

static void delete_during_hook(void)
{
    create_pod("'containers':[{" SERVER_APP ",'lifecycle':{'postStart':{'sleep':{'seconds':1000}}},'"
               "readinessProbe':{'exec':{'command':['probe']}}},{" SECOND_APP "}]");
    json_auto_t *pod = await(has_started_app);
    assert_string_equal(json_str(pod, "status", "phase"), "Pending");
    assert_string_equal(json_str(app_status(pod), "state", "waiting", "reason"), "ContainerCreating");
    remove_pod();
    expect_log("start app, stop app, ");
}

static void test_post_start_delays_probes_and_containers_but_no_deletion(void **state)
{
    (void)state;
    live(delete_during_hook, -1);
}

static void probe_with_variables(void)
{
    create_pod("'containers':[{" SERVER_APP ",'env':[{'name':'USER','value':'shop'}],'startupProbe':{'exec':{"
               "'command':['$(USER)-$$(USER)-$(OTHER)']}}}]");
    json_decref(await(is_ready));
    expect_log("start app, shop-$(USER)-$(OTHER) app, ");
}

static void test_variables_in_a_probe(void **state)
{
    (void)state;
    live(probe_with_variables, -1);
}

static bool is_being_created(const json_t *pod)
{
    return !strcmp(json_str_or_empty(app_status(pod), "state", "waiting", "reason"), "ContainerCreating");
}

static void set_slow(bool slow)
{
    pthread_mutex_lock(&fake.lock);
    is_slow = slow;
    pthread_cond_broadcast(&fake.changed);
    pthread_mutex_unlock(&fake.lock);
}

static void wait_for_sandbox(void)
{
    set_slow(true);
    create_pod("'containers':[{" SERVER_APP "}]");
    json_decref(await(is_being_created));
    set_slow(false);
    json_decref(await(is_ready));
}

static void test_a_pod_has_a_status_while_its_sandbox_takes_long(void **state)
{
    (void)state;
    live(wait_for_sandbox, -1);
}

static bool shows_label(const json_t *pod)
{
    mem_auto char *path =
        mem_printf("%s/pods/%s/volumes/kubernetes.io~downward-api/d/labels", dir.path, kube_uid(pod));
    buf_auto struct buf text = BUF_INIT;
    return !file_read(&text, path, NULL) && strstr(buf_str(&text), "late");
}

static void label_during_sync(void)
{
    set_slow(true);
    create_pod("'containers':[{" SERVER_APP "}],'volumes':[{'name':'d','downwardAPI':{'items':[{'path':'"
               "labels','fieldRef':{'fieldPath':'metadata.labels'}}]}}]");
    json_decref(await(is_being_created));
    json_auto_t *patch = jq("{'metadata':{'labels':{'late':'true'}}}");
    patch_pod(NULL, patch);
    set_slow(false);
    json_decref(await(shows_label));
    remove_pod();
}

static void test_a_label_that_changes_during_a_sync_reaches_its_volume(void **state)
{
    (void)state;
    live(label_during_sync, -1);
}

static bool is_refused(const json_t *pod)
{
    return strstr(json_str_or_empty(app_status(pod), "state", "waiting", "message"), "invalid user ID") !=
           NULL;
}

static void refuse_user(void)
{
    create_pod("'securityContext':{'runAsNonRoot':true},'containers':[{" SERVER_APP "}]");
    json_decref(await(is_refused));
    expect_log("");
}

static void test_an_image_whose_user_wraps_around(void **state)
{
    (void)state;
    fake.image_user = INT64_C(1) << 32;
    live(refuse_user, -1);
    fake.image_user = 0;
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_container_of_a_job_runs_once),
    cmocka_unit_test(test_work_that_was_interrupted_is_repeated),
    cmocka_unit_test(test_init_containers_run_once_after_a_reboot),
    cmocka_unit_test(test_a_pod_terminates_in_order),
    cmocka_unit_test(test_a_container_that_was_stopped_has_not_succeeded),
    cmocka_unit_test(test_a_container_that_stops_with_its_pod_is_in_no_crash_loop),
    cmocka_unit_test(test_a_cancelled_start_is_repeated_if_nothing_has_run),
    cmocka_unit_test(test_a_container_restarts_with_the_files_of_a_deleted_config_map),
    cmocka_unit_test(test_the_status_tells_what_the_runtime_has_lost),
    cmocka_unit_test(test_a_listing_that_lags_behind_an_exit_is_repeated),
    cmocka_unit_test(test_a_second_sandbox_is_stopped),
    cmocka_unit_test(test_an_eviction_survives_a_crash),
    cmocka_unit_test(test_another_image_restarts_only_what_runs),
    cmocka_unit_test(test_a_terminated_pod_loses_surplus_addresses),
    cmocka_unit_test(test_post_start_delays_probes_and_containers_but_no_deletion),
    cmocka_unit_test(test_variables_in_a_probe),
    cmocka_unit_test(test_a_pod_has_a_status_while_its_sandbox_takes_long),
    cmocka_unit_test(test_a_label_that_changes_during_a_sync_reaches_its_volume),
    cmocka_unit_test(test_an_image_whose_user_wraps_around),
};
UNIT_MAIN(tests)
