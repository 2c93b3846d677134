/*
 * The kubelet with a real containerd and an API in memory.
 *
 * Tier: full
 */
#include "unit.h"

#include "server/server.h"
#include "base/clock.h"
#include "client/partition.h"
#include "kubelet_fixture.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/socket.h>

static const char *has_sandbox(const json_t *pod)
{
    return kube_condition_status(pod, "PodReadyToStartContainers");
}

static const char *waiting_reason(const json_t *pod)
{
    return json_str(first_status(pod), "state", "waiting", "reason");
}

static char *read_logs(const char *name, const char *container, bool previous)
{
    struct err err;
    struct api_pod_log_options options = {
        .container = container, .previous = previous, .tail_lines = -1, .limit_bytes = -1};
    json_auto_t *pod = get_pod(name);
    int fd = -1;
    if (kubelet_api_ops()->logs(kubelet, pod, &options, &fd, &err))
        fail_msg("%s", err.message);
    struct buf out = BUF_INIT;
    char chunk[4096];
    for (ssize_t n; (n = read(fd, chunk, sizeof(chunk))) > 0;)
        buf_append(&out, chunk, (size_t)n);
    close(fd);
    buf_reserve(&out, 1);
    out.data[out.len] = '\0';
    return buf_steal(&out);
}

/* The log of container c once it has the text; the caller's. */
static char *wait_for_log(const char *name, const char *text)
{
    char *logs = read_logs(name, "c", false);
    for (int i = 0; i < 500 && !strstr(logs, text); i++) {
        usleep(20000);
        free(logs);
        logs = read_logs(name, "c", false);
    }
    return logs;
}

static void test_run_and_delete(void **state)
{
    (void)state;
    create_pod("web", "{'containers':[" CONTAINER("c", "trap exit TERM; while :; do sleep 0.05; done") "]}");
    int64_t ms = wait_for("web", 20, "True", ready);
    print_message("pod ready after %lld ms\n", (long long)ms);
    json_auto_t *pod = get_pod("web");
    assert_string_equal(phase(pod), "Running");
    assert_non_null(json_str(pod, "status", "podIP"));
    assert_non_null(strstr(json_str(first_status(pod), "containerID"), "containerd://"));
    delete_pod("web", 10);
    ms = wait_for("web", 20, NULL, phase);
    print_message("pod gone after %lld ms\n", (long long)ms);
    char path[256];
    snprintf(path, sizeof(path), "%s/pods/%s", fixture.dir, kube_uid(pod));
    assert_int_not_equal(access(path, F_OK), 0);
}

static void test_init_containers_and_completion(void **state)
{
    (void)state;
    create_pod("job", "{'restartPolicy':'Never','volumes':[{'name':'v','emptyDir':{}}],'initContainers':["
                      "{'name':'i','image':'" FIXTURE_IMAGE "','command':['sh','-c','echo from-init > /v/f'],"
                      "'volumeMounts':[{'name':'v','mountPath':'/v'}]}],'containers':["
                      "{'name':'c','image':'" FIXTURE_IMAGE "','command':['sh','-c','cat /v/f; echo done > "
                      "/dev/termination-log'],'volumeMounts':[{'name':'v','mountPath':'/v'}]}]}");
    wait_for("job", 20, "Succeeded", phase);
    char *logs mem_auto = read_logs("job", "c", false);
    assert_string_equal(logs, "from-init\n");
    json_auto_t *pod = get_pod("job");
    assert_string_equal(json_str(first_status(pod), "state", "terminated", "reason"), "Completed");
    assert_string_equal(json_str(first_status(pod), "state", "terminated", "message"), "done\n");
    delete_pod("job", 0);
    wait_for("job", 5, NULL, phase);
}

/* The message of a program that has ended. */
static json_t *last_message(const char *name, const char *policy, const char *script)
{
    char *spec mem_auto =
        mem_printf("{'restartPolicy':'Never','containers':[{'name':'c','image':'" FIXTURE_IMAGE
                   "','command':['sh','-c','%s; exit 3'],'terminationMessagePolicy':'%s'}]}",
                   script, policy);
    create_pod(name, spec);
    wait_for(name, 60, "Failed", phase);
    json_auto_t *pod = get_pod(name);
    json_t *message = json_incref(json_at(first_status(pod), "state", "terminated", "message"));
    delete_pod(name, 0);
    wait_for(name, 60, NULL, phase);
    return message;
}

/* Any bytes are taken, and the end is kept, where the cause stands. */
static void test_last_messages(void **state)
{
    (void)state;
    json_auto_t *zero = last_message("zero", "File", "echo -ne a\\\\\\\\0b > /dev/termination-log");
    assert_int_equal(json_string_length(zero), 3);
    assert_memory_equal(json_string_value(zero), "a\0b", 3);
    json_auto_t *cut = last_message("cut", "File",
                                    "i=0; while [ $i -lt 2500 ]; do echo -n \xc3\xbc; i=$((i+1)); done > "
                                    "/dev/termination-log; echo END >> /dev/termination-log");
    assert_int_equal(json_string_length(cut), 2 * 2046 + 4);
    assert_string_equal(json_string_value(cut) + 2 * 2046, "END\n");
    json_auto_t *log =
        last_message("log", "FallbackToLogsOnError",
                     "i=0; while [ $i -lt 2500 ]; do echo -n \xc3\xbc; i=$((i+1)); done; echo END.");
    /* A half character is one that is broken. */
    assert_memory_equal(json_string_value(log), "\xef\xbf\xbd\xc3\xbc", 5);
    assert_non_null(strstr(json_string_value(log), "END.\n"));
}

static void test_environment_and_volumes(void **state)
{
    (void)state;
    struct err err;
    json_auto_t *map = json_pack("{s:{s:s}, s:{s:s}}", "metadata", "name", "conf", "data", "key", "one");
    json_auto_t *secret =
        json_pack("{s:{s:s}, s:{s:s}}", "metadata", "name", "sec", "data", "pass", "aHVzaA==");
    assert_int_equal(client_create(&api->base, &kube_configmaps, "default", map, NULL, &err), 0);
    assert_int_equal(client_create(&api->base, &kube_secrets, "default", secret, NULL, &err), 0);
    create_pod(
        "env",
        "{'containers':[{'name':'c','image':'" FIXTURE_IMAGE "','command':['sh','-c',"
        "'echo $A $B $C $D $(hostname); cat /conf/key /sec/pass; echo; cat /tok/token; echo; "
        "while [ $(cat /conf/key) = one ]; do sleep 0.05; done; cat /conf/key; echo; exec sleep 1000'],"
        "'env':[{'name':'A','value':'a'},{'name':'B','value':'$(A)b'},"
        "{'name':'C','valueFrom':{'fieldRef':{'fieldPath':'metadata.labels[\\u0027app\\u0027]'}}},"
        "{'name':'D','valueFrom':{'secretKeyRef':{'name':'sec','key':'pass'}}}],"
        "'volumeMounts':[{'name':'m','mountPath':'/conf'},{'name':'s','mountPath':'/sec'},"
        "{'name':'t','mountPath':'/tok'}]}],"
        "'volumes':[{'name':'m','configMap':{'name':'conf'}},{'name':'s','secret':{'secretName':'sec'}},"
        "{'name':'t','projected':{'sources':[{'serviceAccountToken':{'path':'token'}}]}}]}");
    wait_for("env", 20, "True", ready);
    free(wait_for_log("env", "the-token"));
    json_auto_t *patch = json_pack("{s:{s:s}}", "data", "key", "two");
    assert_int_equal(client_patch(&api->base, &kube_configmaps, NULL, "default", "conf", CLIENT_PATCH_MERGE,
                                  patch, NULL, &err),
                     0);
    char *logs = wait_for_log("env", "two\n");
    assert_string_equal(logs, "a ab demo hush env\nonehush\nthe-token\ntwo\n");
    free(logs);
    delete_pod("env", 0);
    wait_for("env", 10, NULL, phase);
}

static void test_crash_loop_and_previous_logs(void **state)
{
    (void)state;
    create_pod("crash", "{'containers':[" CONTAINER("c", "echo hello; exit 3") "]}");
    wait_for("crash", 20, "CrashLoopBackOff", waiting_reason);
    json_auto_t *pod = get_pod("crash");
    assert_int_equal(json_int_or(0, first_status(pod), "restartCount"), 1);
    assert_int_equal(json_int_or(0, first_status(pod), "lastState", "terminated", "exitCode"), 3);
    assert_non_null(
        strstr(json_str(first_status(pod), "state", "waiting", "message"), "back-off 10s restarting"));
    char *logs mem_auto = read_logs("crash", "c", true);
    assert_string_equal(logs, "hello\n");
    delete_pod("crash", 0);
    wait_for("crash", 10, NULL, phase);
}

static void test_image_that_is_not_there(void **state)
{
    (void)state;
    create_pod("none",
               "{'containers':[{'name':'c','image':'katena.local/none:1','imagePullPolicy':'Never'}]}");
    wait_for("none", 20, "ErrImageNeverPull", waiting_reason);
    delete_pod("none", 0);
    wait_for("none", 10, NULL, phase);
}

static void test_probes(void **state)
{
    (void)state;
    create_pod(
        "probe",
        "{'containers':[{'name':'c','image':'" FIXTURE_IMAGE "','command':['sh','-c','sleep 1; touch /ready; "
        "sleep 2; touch /sick; exec sleep 1000'],'readinessProbe':{'periodSeconds':1,'exec':{'command':"
        "['cat','/ready']}},'livenessProbe':{'periodSeconds':1,'failureThreshold':1,'exec':{'command':"
        "['sh','-c','test ! -e /sick']},'terminationGracePeriodSeconds':0}}]}");
    wait_for("probe", 10, "False", ready);
    wait_for("probe", 10, "True", ready);
    for (int i = 0;; i++) {
        json_auto_t *pod = get_pod("probe");
        if (json_int_or(0, first_status(pod), "restartCount") == 1)
            break;
        assert_true(i < 1000);
        usleep(10000);
    }
    delete_pod("probe", 0);
    wait_for("probe", 10, NULL, phase);
    wait_for_sandboxes("probe", 0);
}

/* Answers everybody with a redirect to another host. */
static void *lead_away(void *arg)
{
    static const char answer[] = "HTTP/1.1 302 Found\r\nLocation: http://elsewhere.invalid/\r\n"
                                 "Content-Length: 4\r\n\r\naway";
    const int *listener = arg;
    char request[1024];
    for (int fd; (fd = accept(*listener, NULL, NULL)) >= 0; close(fd))
        if (recv(fd, request, sizeof(request), 0) > 0)
            send(fd, answer, sizeof(answer) - 1, MSG_NOSIGNAL);
    return NULL;
}

/* A probe does not follow to another host; it succeeds, and an event tells. */
static void test_a_probe_that_is_led_away(void **state)
{
    (void)state;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    pthread_t thread = 0;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, len) || listen(listener, 8) ||
                         getsockname(listener, (struct sockaddr *)&address, &len) ||
                         pthread_create(&thread, NULL, lead_away, &listener),
                     0);
    char *spec mem_auto =
        mem_printf("{'containers':[{'name':'c','image':'" FIXTURE_IMAGE "','command':['sleep','1000'],"
                   "'readinessProbe':{'httpGet':{'host':'127.0.0.1','port':%d}}}]}",
                   ntohs(address.sin_port));
    create_pod("led", spec);
    wait_for("led", 20, "True", ready);
    for (int i = 0; !has_event("Readiness probe warning: Probe terminated redirects, Response body: away");
         i++) {
        assert_true(i < 1000);
        usleep(20000);
    }
    delete_pod("led", 0);
    wait_for("led", 20, NULL, phase);
    wait_for_sandboxes("led", 0);
    shutdown(listener, SHUT_RDWR);
    pthread_join(thread, NULL);
    close(listener);
}

static void test_a_new_pod_has_a_status_while_the_runtime_hangs(void **state)
{
    (void)state;
    fixture_signal(&fixture, SIGSTOP);
    create_pod("slow", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("slow", 60, "ContainerCreating", waiting_reason);
    fixture_signal(&fixture, SIGCONT);
    wait_for("slow", 60, "True", ready);
    delete_pod("slow", 0);
    wait_for_sandboxes("slow", 0);
}

/* A runtime that does not answer says nothing of a container; what it then says counts. */
static void test_a_runtime_that_restarts_fails_no_probe(void **state)
{
    (void)state;
    create_pod("steady", "{'containers':[{'name':'c','image':'" FIXTURE_IMAGE
                         "','command':['sh','-c','exec sleep 1000'],'livenessProbe':{'periodSeconds':1,"
                         "'failureThreshold':1,'exec':{'command':['true']}}}]}");
    wait_for("steady", 20, "True", ready);
    usleep(1000000); /* until then every failure is forgiven */
    for (int i = 0; !has_event("Liveness probe errored and resulted in unknown state"); i++) {
        assert_true(i < 200);
        if (i % 20 == 0)
            fixture_signal(&fixture, SIGKILL);
        usleep(100000);
    }
    fixture_await(&fixture);
    wait_for("steady", 20, "True", ready);
    assert_false(has_event("Liveness probe failed"));
    json_auto_t *pod = get_pod("steady");
    assert_int_equal(json_int_or(0, first_status(pod), "restartCount"), 0);
    delete_pod("steady", 0);
    wait_for("steady", 20, NULL, phase);
    wait_for_sandboxes("steady", 0);
}

static int try_stop_sandboxes(const char *name, struct err *err)
{
    int rc = 0;
    Cri__ListPodSandboxResponse *list = NULL;
    assert_int_equal(fixture.rt->ops->list_sandboxes(fixture.rt, &list, err), 0);
    for (size_t i = 0; !rc && i < list->n_items; i++)
        if (!strcmp(list->items[i]->metadata->name, name))
            rc = fixture.rt->ops->stop_sandbox(fixture.rt, list->items[i]->id, err);
    cri_free(list);
    return rc;
}

/* The kubelet sees the containers exit and stops the sandbox too. One of two concurrent stops may fail. */
static void stop_sandboxes(const char *name)
{
    struct err err;
    for (int tries = 1; try_stop_sandboxes(name, &err); tries++)
        if (tries == 10)
            fail_msg("%s", err.message);
}

static atomic_bool all_is_final;

static bool is_final(struct client *client, const json_t *object)
{
    (void)client, (void)object;
    return all_is_final;
}

static bool is_created_here(struct client *client, const json_t *object)
{
    return !is_final(client, object);
}

static void view_partition(struct client *client, const char *namespace, struct partition_view *out)
{
    (void)client, (void)namespace;
    *out = (struct partition_view){.members = 3, .reachable = 1};
}

static const char *restarted(const json_t *pod)
{
    return json_int_or(0, first_status(pod), "restartCount") ? "yes" : "no";
}

static void restart_with(const struct client_ops *ops)
{
    kubelet_stop(kubelet);
    api->base.ops = ops;
    start_kubelet();
}

static void test_an_irreversible_pod_waits_for_finality_once(void **state)
{
    (void)state;
    static const struct client_partition_ops minority = {
        .view = view_partition, .created_on_this_side = is_created_here, .is_final = is_final};
    static struct client_ops ops;
    struct err err;
    ops = fake_ops;
    ops.partition = &minority;
    restart_with(&ops);
    json_auto_t *pod =
        json_pack("{ss ss s{ss ss s{ss}} s{ss sb ss s[{ss ss s[ss]}]}}", "apiVersion", "v1", "kind", "Pod",
                  "metadata", "name", "once", "namespace", "default", "annotations", "katena.io/commit",
                  "irreversible", "spec", "nodeName", "node-1", "hostNetwork", true, "restartPolicy",
                  "Always", "containers", "name", "c", "image", FIXTURE_IMAGE, "command", "sleep", "600");
    assert_int_equal(client_create(&api->base, &kube_pods, "default", pod, NULL, &err), 0);
    wait_for("once", 60, "WaitingForFinality", waiting_reason);
    assert_int_equal(sandboxes_of("once"), 0);
    all_is_final = true;
    wait_for("once", 60, "Running", phase);

    /* As after a reboot, in a partition. */
    all_is_final = false;
    kubelet_stop(kubelet);
    stop_sandboxes("once");
    start_kubelet();
    wait_for("once", 60, "yes", restarted);
    delete_pod("once", 1);
    wait_for("once", 60, NULL, phase);
    restart_with(&fake_ops);
}

static void test_a_log_that_a_stop_cuts_short_fails(void **state)
{
    (void)state;
    const struct api_pod_log_options options = {.container = "c", .tail_lines = -1, .limit_bytes = -1};
    struct err err;
    char chunk[4096];
    int fd;
    ssize_t n;
    create_pod("long",
               "{'restartPolicy':'Never','containers':[" CONTAINER("c", "head -c 3000000 /dev/zero") "]}");
    wait_for("long", 20, "Succeeded", phase);
    json_auto_t *pod = get_pod("long");
    for (int stopped = 0; stopped < 2; stopped++) {
        assert_int_equal(kubelet_api_ops()->logs(kubelet, pod, &options, &fd, &err), 0);
        if (stopped) {
            kubelet_stop(kubelet);
            start_kubelet();
        }
        while ((n = read(fd, chunk, sizeof(chunk))) > 0)
            ;
        close(fd);
        assert_int_equal(n, stopped ? -1 : 0);
    }
    delete_pod("long", 0);
    wait_for("long", 10, NULL, phase);
}

static const char *has_logged(const json_t *pod)
{
    char *text mem_auto = read_logs(kube_name(pod), "c", false);
    return text && *text ? "yes" : "no";
}

/* Whoever looks after a restart finds why the pod ended, and what its program said last. */
static void test_an_ended_pod_stays_as_it_was_told(void **state)
{
    (void)state;
    create_pod("late", "{'restartPolicy':'Never','containers':[" CONTAINER(
                           "c", "trap \\\"echo bye > /dev/termination-log; exit 0\\\" TERM; "
                                "echo set; while :; do sleep 0.05; done") "]}");
    wait_for("late", 20, "True", ready);
    wait_for("late", 20, "yes", has_logged);
    struct err err;
    json_auto_t *deadline = json_pack("{s:{s:i}}", "spec", "activeDeadlineSeconds", 1);
    assert_int_equal(client_patch(&api->base, &kube_pods, NULL, "default", "late", CLIENT_PATCH_MERGE,
                                  deadline, NULL, &err),
                     0);
    wait_for("late", 20, "Failed", phase);
    wait_for("late", 20, "False", has_sandbox);
    json_auto_t *before = get_pod("late");
    assert_string_equal(json_str(before, "status", "reason"), "DeadlineExceeded");
    assert_string_equal(json_str(first_status(before), "state", "terminated", "message"), "bye\n");
    kubelet_stop(kubelet);
    start_kubelet();
    create_pod("next", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("next", 20, "True", ready);
    json_auto_t *after = get_pod("late");
    char *text mem_auto = json_dumps(json_object_get(after, "status"), JSON_INDENT(1));
    if (!json_equal(json_object_get(after, "status"), json_object_get(before, "status")))
        fail_msg("%s", text);
    delete_pod("late", 0);
    delete_pod("next", 0);
    wait_for("late", 10, NULL, phase);
    wait_for("next", 10, NULL, phase);
}

/* An object that is away for a moment, as when two histories become one, costs no restart. */
static void test_an_object_may_be_away_for_a_moment(void **state)
{
    (void)state;
    create_pod("away", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("away", 20, "True", ready);
    json_t *object = fake_take_out(api, "pods", "default", "away");
    char *id mem_auto = mem_strdup(json_str(first_status(object), "containerID"));
    usleep(700000);
    assert_int_equal(sandboxes_of("away"), 1);
    fake_put_back(api, "pods", object);
    usleep(2500000);
    json_auto_t *after = get_pod("away");
    assert_string_equal(json_str(first_status(after), "containerID"), id);
    assert_string_equal(ready(after), "True");

    json_decref(fake_take_out(api, "pods", "default", "away"));
    usleep(1000000);
    assert_int_equal(sandboxes_of("away"), 1);
    wait_for_sandboxes("away", 0);
}

static bool node_is_ready(void)
{
    struct err err;
    json_auto_t *node = NULL;
    assert_int_equal(client_get(&api->base, &kube_nodes, NULL, "node-1", &node, &err), 0);
    return !strcmp(kube_condition_status(node, "Ready"), "True");
}

/* After a switch of branches, its name may be that of a pod on another node. */
static void test_a_vanished_pod_writes_no_status(void **state)
{
    (void)state;
    create_pod("twin", "{'restartPolicy':'Never','containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("twin", 60, "True", ready);
    json_decref(fake_take_out(api, "pods", "default", "twin"));
    fake_put_back(api, "pods",
                  json_pack("{s{ss ss ss} s{ss}}", "metadata", "name", "twin", "namespace", "default", "uid",
                            "other", "spec", "nodeName", "node-2"));
    stop_sandboxes("twin");
    wait_for_sandboxes("twin", 0);
    json_auto_t *other = fake_take_out(api, "pods", "default", "twin");
    assert_null(json_object_get(other, "status"));
}

/* Others lost the node for a while and wrote that; it knows better. */
static void test_a_node_says_that_it_is_there(void **state)
{
    (void)state;
    struct err err;
    json_auto_t *patch =
        json_pack("{s:{s:[{s:s, s:s}]}}", "status", "conditions", "type", "Ready", "status", "Unknown");
    assert_true(node_is_ready());
    assert_int_equal(client_patch(&api->base, &kube_nodes, "status", NULL, "node-1", CLIENT_PATCH_STRATEGIC,
                                  patch, NULL, &err),
                     0);
    for (int i = 0; i < 500 && !node_is_ready(); i++)
        usleep(10000);
    assert_true(node_is_ready());
}

static bool is_quiet(void)
{
    int version = api->version;
    usleep(1500000);
    return api->version == version;
}

static void test_idle_writes_nothing(void **state)
{
    (void)state;
    create_pod("idle", "{'containers':[" CONTAINER("c", "exec sleep 1000") "]}");
    wait_for("idle", 20, "True", ready);
    for (int i = 0; i < 10 && !is_quiet(); i++)
        ;
    assert_true(is_quiet());
    delete_pod("idle", 0);
    wait_for("idle", 10, NULL, phase);
}

static int setup(void **state)
{
    (void)state;
    return kubelet_fixture_start("kattest2", "10.199.2.0/24");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_run_and_delete),
        cmocka_unit_test(test_init_containers_and_completion),
        cmocka_unit_test(test_last_messages),
        cmocka_unit_test(test_environment_and_volumes),
        cmocka_unit_test(test_crash_loop_and_previous_logs),
        cmocka_unit_test(test_image_that_is_not_there),
        cmocka_unit_test(test_a_runtime_that_restarts_fails_no_probe),
        cmocka_unit_test(test_probes),
        cmocka_unit_test(test_a_new_pod_has_a_status_while_the_runtime_hangs),
        cmocka_unit_test(test_a_probe_that_is_led_away),
        cmocka_unit_test(test_an_irreversible_pod_waits_for_finality_once),
        cmocka_unit_test(test_a_log_that_a_stop_cuts_short_fails),
        cmocka_unit_test(test_an_ended_pod_stays_as_it_was_told),
        cmocka_unit_test(test_an_object_may_be_away_for_a_moment),
        cmocka_unit_test(test_a_vanished_pod_writes_no_status),
        cmocka_unit_test(test_a_node_says_that_it_is_there),
        cmocka_unit_test(test_idle_writes_nothing),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, kubelet_fixture_stop) : 0;
}
