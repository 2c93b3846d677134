/* The files and volumes that the kubelet makes for a pod, with real containers. */
#include "kubelet_fixture.h"

#include "base/file.h"
#include "cgroup/pod_cgroup.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#define VOLUMES                                                                                  \
    "'volumes':[{'name':'disk','emptyDir':{}},{'name':'memory','emptyDir':{'medium':'Memory'}}," \
    "{'name':'secrets','projected':{'sources':[]}}]"
#define MOUNTS "'volumeMounts':[{'name':'disk','mountPath':'/disk'},{'name':'memory','mountPath':'/memory'}]"
#define SHELL(name, script) "'name':'" name "','image':'" FIXTURE_IMAGE "','command':['sh','-c','" script "']"

#define IDLE "trap exit TERM; sleep 1000 & wait"

/* members: further ones of the spec and of its one container, each followed by a comma. */
static void create_shell_pod(const char *name, const char *members, const char *container_members,
                             const char *script)
{
    mem_auto char *spec =
        mem_printf("{%s'containers':[{%s" SHELL("c", "%s") "}]}", members, container_members, script);
    create_pod(name, spec);
}

static char *path_in_pod(const char *name, const char *path)
{
    json_auto_t *pod = get_pod(name);
    return mem_printf("%s/pods/%s/%s", fixture.dir, kube_uid(pod), path);
}

static char *volume_path(const char *name, const char *volume)
{
    mem_auto char *path = mem_printf("volumes/kubernetes.io~empty-dir/%s", volume);
    return path_in_pod(name, path);
}

static void expect_mode(const char *name, const char *volume, mode_t mode, gid_t group)
{
    mem_auto char *path = volume_path(name, volume);
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & ALLPERMS, mode);
    assert_int_equal(st.st_gid, group);
}

static void remove_pod(const char *name)
{
    delete_pod(name, 1);
    wait_for(name, 30, NULL, phase);
}

static const char *has_restarted(const json_t *pod)
{
    return json_int_or(0, first_status(pod), "restartCount") && kube_pod_ready(pod) ? "yes" : "no";
}

static const char *has_begun(const json_t *pod)
{
    mem_auto char *path = volume_path(kube_name(pod), "disk/sub/begun");
    return access(path, F_OK) ? "no" : "yes";
}

#define TAKE_VOLUMES                                                        \
    "stat -c %a:%g /disk /memory | xargs | grep -x 2777:2000.3777:2000 && " \
    "chown 999:999 /disk /memory && chmod 00700 /disk /memory"
#define AWAIT_END \
    "rm -f /sub/end; touch /sub/begun; trap exit TERM; until [ -e /sub/end ]; do sleep 0.05; done"
#define SUB_PATH "'volumeMounts':[{'name':'disk','mountPath':'/sub','subPath':'sub'}]"
#define OWNER_INIT "'initContainers':[{" MOUNTS "," SHELL("init", TAKE_VOLUMES) "}]"
#define OWNER_APP "'containers':[{" SUB_PATH "," SHELL("c", AWAIT_END) "}]"

static void test_what_a_pod_has_made_of_its_volumes_stays(void **state)
{
    (void)state;
    create_pod("owner", "{'securityContext':{'fsGroup':2000}," VOLUMES "," OWNER_INIT "," OWNER_APP "}");
    wait_for("owner", 30, "True", ready);
    wait_for("owner", 30, "yes", has_begun);
    kubelet_stop(kubelet);
    mem_auto char *hosts = path_in_pod("owner", "etc-hosts");
    assert_int_equal(unlink(hosts), 0);
    assert_int_equal(mkdir(hosts, 0755), 0);
    mem_auto char *end = volume_path("owner", "disk/sub/end");
    assert_int_equal(file_replace(end, "", 0, NULL), 0);
    start_kubelet();
    wait_for("owner", 60, "yes", has_restarted);
    expect_mode("owner", "disk", 0700, 999);
    expect_mode("owner", "memory", 0700, 999);
    expect_mode("owner", "disk/sub", 0700, 0);
    buf_auto struct buf text = BUF_INIT;
    assert_int_equal(file_read(&text, hosts, NULL), 0);
    assert_non_null(strstr(buf_str(&text), "\towner\n"));
    remove_pod("owner");
}

static const char *has_volumes(const json_t *pod)
{
    mem_auto char *path = path_in_pod(kube_name(pod), "volumes/kubernetes.io~empty-dir");
    return access(path, F_OK) ? "no" : "yes";
}

static void test_a_completed_pod_has_no_volumes(void **state)
{
    (void)state;
    create_shell_pod("done", "'restartPolicy':'Never'," VOLUMES ",", MOUNTS ",",
                     "touch /disk/a /memory/a && echo -n result >/dev/termination-log");
    wait_for("done", 30, "Succeeded", phase);
    wait_for("done", 30, "no", has_volumes);
    json_auto_t *pod = get_pod("done");
    assert_string_equal(json_str_or_empty(first_status(pod), "state", "terminated", "message"), "result");
    remove_pod("done");
}

static void expect_bound(int64_t bytes)
{
    json_auto_t *pod = get_pod("bound");
    mem_auto char *volume = volume_path("bound", "memory"), *cgroup = pod_cgroup_path(pod);
    mem_auto char *file = pod_cgroup_v2()
                              ? mem_printf("/sys/fs/cgroup%s/memory.max", cgroup)
                              : mem_printf("/sys/fs/cgroup/memory%s/memory.limit_in_bytes", cgroup);
    mem_auto char *container =
        pod_cgroup_find(kube_uid(pod), json_str(first_status(pod), "containerID") + strlen("containerd://"));
    buf_auto struct buf limit = BUF_INIT;
    struct statvfs fs;
    assert_int_equal(statvfs(volume, &fs), 0);
    assert_int_equal(fs.f_blocks * fs.f_frsize, bytes);
    assert_int_equal(file_read(&limit, file, NULL), 0);
    assert_int_equal(strtoll(buf_str(&limit), NULL, 10), bytes);
    assert_memory_equal(container, cgroup, strlen(cgroup));
}

static const char *memory_limit(const json_t *pod)
{
    return json_str(first_status(pod), "resources", "limits", "memory");
}

static void test_the_limits_of_containers_bound_a_volume_in_memory(void **state)
{
    (void)state;
    if (!pod_cgroup_usable())
        skip();
    create_shell_pod("bound", VOLUMES ",", MOUNTS ",'resources':{'limits':{'memory':'32Mi'}},", IDLE);
    wait_for("bound", 30, "True", ready);
    expect_bound(32 << 20);
    json_auto_t *pod = get_pod("bound");
    json_set_str(json_at(json_array_get(json_at(pod, "spec", "containers"), 0), "resources", "limits"),
                 "memory", "64Mi");
    json_auto_t *patch = json_pack("{sO}", "spec", json_at(pod, "spec"));
    assert_int_equal(
        client_patch(&api->base, &kube_pods, NULL, "default", "bound", CLIENT_PATCH_MERGE, patch, NULL, NULL),
        0);
    wait_for("bound", 30, "64Mi", memory_limit);
    expect_bound(64 << 20);
    remove_pod("bound");
}

#define WEB_SERVER SHELL("web", "httpd -p 8099; " IDLE)

static void test_any_answer_to_a_hook_is_a_success(void **state)
{
    (void)state;
    static const char sidecar[] = "'initContainers':[{" WEB_SERVER ",'restartPolicy':'Always',"
                                  "'startupProbe':{'periodSeconds':1,'tcpSocket':{'port':8099}}}],";
    create_shell_pod("hooked", sidecar,
                     "'lifecycle':{'postStart':{'httpGet':{'port':8099,'path':'/absent'}}},", IDLE);
    wait_for("hooked", 30, "True", ready);
    assert_false(has_event("PostStartHook failed"));
    remove_pod("hooked");
}

static const char *reason(const json_t *pod)
{
    return json_str(pod, "status", "reason");
}

static void test_all_mounted_files_count_as_storage(void **state)
{
    (void)state;
    create_shell_pod("files", "", "'resources':{'limits':{'ephemeral-storage':'5Mi'}},",
                     "for f in /etc/hosts /etc/resolv.conf /dev/termination-log; do "
                     "head -c 2000000 /dev/zero >>$f; done; " IDLE);
    wait_for("files", 90, "Evicted", reason);
    remove_pod("files");
}

static char *log_path(const json_t *pod)
{
    return mem_printf("%s/pods-logs/default_%s_%s/c/0.log", fixture.dir, kube_name(pod), kube_uid(pod));
}

static const char *has_log(const json_t *pod)
{
    mem_auto char *path = log_path(pod);
    struct stat st;
    return !stat(path, &st) && st.st_size ? "yes" : "no";
}

static void test_a_deleted_log_is_replaced(void **state)
{
    (void)state;
    create_shell_pod("chatty", "", "", "trap exit TERM; while echo line; do sleep 0.2; done");
    wait_for("chatty", 30, "yes", has_log);
    json_auto_t *pod = get_pod("chatty");
    mem_auto char *path = log_path(pod);
    assert_int_equal(unlink(path), 0);
    wait_for("chatty", 60, "yes", has_log);
    remove_pod("chatty");
}

static int setup(void **state)
{
    (void)state;
    return kubelet_fixture_start("kattest6", "10.199.6.0/24");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_a_pod_has_made_of_its_volumes_stays),
        cmocka_unit_test(test_a_completed_pod_has_no_volumes),
        cmocka_unit_test(test_the_limits_of_containers_bound_a_volume_in_memory),
        cmocka_unit_test(test_any_answer_to_a_hook_is_a_success),
        cmocka_unit_test(test_a_deleted_log_is_replaced),
        cmocka_unit_test(test_all_mounted_files_count_as_storage),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return fixture_usable() ? cmocka_run_group_tests(tests, setup, kubelet_fixture_stop) : 0;
}
