/* The kubelet's parts that need no runtime: environment, configurations, logs, status. */
#include "unit.h"

#include "client/task_pool.h"
#include "codec/json.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "volume/fields.h"
#include "volume/volume.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/container/log_read.h"
#include "cgroup/pod_cgroup.h"
#include "kubelet/container/pod_config.h"
#include "kubelet/container/pod_dns.h"
#include "kubelet/container/pod_env.h"
#include "kubelet/container/pod_hostname.h"
#include "kubelet/pod_status.h"
#include "kubelet/restart_policy.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

/* JSON with ' for ". */
static json_t *parse(const char *text)
{
    struct err err;
    char *copy mem_auto = mem_strdup(text);
    for (char *p = copy; *p; p++)
        if (*p == '\'')
            *p = '"';
    json_t *value = json_parse(copy, strlen(copy), &err);
    if (!value)
        fail_msg("%s", err.message);
    return value;
}

static void test_quality_of_service(void **state)
{
    (void)state;
    json_auto_t *none = parse("{'spec':{'containers':[{'name':'a'}]}}");
    json_auto_t *full = parse("{'spec':{'containers':[{'resources':{'limits':{'cpu':'1','memory':'1Gi'},"
                              "'requests':{'cpu':'1000m','memory':'1024Mi'}}}]}}");
    json_auto_t *some = parse("{'spec':{'containers':[{'resources':{'requests':{'memory':'1Gi'}}}]}}");
    const json_t *container = json_array_get(json_at(some, "spec", "containers"), 0);
    assert_string_equal(fields_qos(none), "BestEffort");
    assert_string_equal(fields_qos(full), "Guaranteed");
    assert_string_equal(fields_qos(some), "Burstable");
    json_auto_t *zero = parse("{'spec':{'containers':[{'resources':{'limits':{'cpu':'1','memory':'1Gi'},"
                              "'requests':{'cpu':'0','memory':'1Gi'}}}]}}");
    assert_string_equal(fields_qos(zero), "Burstable");
    assert_int_equal(pod_config_oom_score(none, container, 4LL << 30), 1000);
    assert_int_equal(pod_config_oom_score(full, container, 4LL << 30), -997);
    assert_int_equal(pod_config_oom_score(some, container, 4LL << 30), 750);
    json_auto_t *critical = parse("{'spec':{'priorityClassName':'system-node-critical','containers':[{}]}}");
    assert_int_equal(pod_config_oom_score(critical, container, 4LL << 30), -997);
}

static void test_limits_of_a_pod_as_a_whole(void **state)
{
    (void)state;
    json_auto_t *pod =
        parse("{'metadata':{'uid':'u'},'spec':{'resources':{'limits':{'cpu':'500m','memory':'64Mi'},"
              "'requests':{'cpu':'250m'}},'containers':[{'resources':{'limits':{'memory':'1Mi'}}}]}}");
    const json_t *whole = json_at(pod, "spec", "resources");
    const json_t *container = json_array_get(json_at(pod, "spec", "containers"), 0);
    struct pod_limits shared = pod_limits(whole, NULL);
    assert_int_equal(shared.memory, 64 << 20);
    assert_int_equal(shared.cpu_quota, 50000);
    assert_int_equal(shared.cpu_shares, 256);
    struct pod_limits own = pod_limits(json_object_get(container, "resources"), whole);
    assert_int_equal(own.memory, 1 << 20);
    assert_int_equal(own.cpu_quota, 50000);
    assert_int_equal(own.cpu_shares, 512);
    assert_string_equal(fields_qos(pod), "Burstable");
    char *path mem_auto = pod_cgroup_path(pod);
    assert_string_equal(path, "/katena/podu");
}

static int64_t run_nothing(struct task *task)
{
    (void)task;
    return POOL_NEVER;
}

/* In the runtime's nanoseconds, the longest time that can be written would be none at all. */
static void test_endless_grace_period(void **state)
{
    (void)state;
    struct kubelet k = {.pool = task_pool_new("test")};
    struct kubelet_pod pod = {.kubelet = &k, .lock = PTHREAD_MUTEX_INITIALIZER};
    struct kubelet_container c = {.pod = &pod};
    task_init(&c.kill_task, run_nothing, NULL);
    pod_kill_container(&pod, NULL, &c, INT64_MAX, "");
    assert_int_equal(c.kill_grace_s, INT32_MAX);
    pool_free(k.pool);
    free(c.kill_id);
    free(c.kill_message);
}

static void test_service_environment(void **state)
{
    (void)state;
    json_auto_t *env = json_object();
    json_auto_t *service = parse("{'metadata':{'name':'my-db'},'spec':{'clusterIP':'10.43.0.9',"
                                 "'ports':[{'name':'sql-main','port':5432,'protocol':'TCP'}]}}");
    json_auto_t *headless = parse("{'metadata':{'name':'none'},'spec':{'clusterIP':'None'}}");
    pod_env_service(env, service);
    pod_env_service(env, headless);
    assert_string_equal(json_str(env, "MY_DB_SERVICE_HOST"), "10.43.0.9");
    assert_string_equal(json_str(env, "MY_DB_SERVICE_PORT"), "5432");
    assert_string_equal(json_str(env, "MY_DB_SERVICE_PORT_SQL_MAIN"), "5432");
    assert_string_equal(json_str(env, "MY_DB_PORT"), "tcp://10.43.0.9:5432");
    assert_string_equal(json_str(env, "MY_DB_PORT_5432_TCP_ADDR"), "10.43.0.9");
    assert_int_equal(json_object_size(env), 8);
}

static void test_container_config(void **state)
{
    (void)state;
    json_auto_t *pod =
        parse("{'metadata':{'name':'p','namespace':'n','uid':'u'},'spec':{'hostNetwork':true,"
              "'securityContext':{'runAsUser':1000,'fsGroup':7},'containers':[{'name':'c','image':'i','"
              "command':['$(A)'],"
              "'resources':{'limits':{'cpu':'250m','memory':'32Mi'},'requests':{'cpu':'100m'}},"
              "'securityContext':{'runAsUser':5,'capabilities':{'drop':['ALL']},'allowPrivilegeEscalation':"
              "false}}]}}");
    json_auto_t *env = parse("{'A':'x'}");
    struct pod_mounts mounts = {0};
    pod_mounts_add(&mounts, "/host", "/inside", true);
    struct pod_config_context context = {
        .pod = pod, .log_directory = "/logs", .node_memory_bytes = 1LL << 30};
    Cri__Image image = CRI__IMAGE__INIT;
    struct pod_config_container container = {.spec = json_array_get(json_at(pod, "spec", "containers"), 0),
                                             .image = &image,
                                             .image_user = "",
                                             .env = env,
                                             .mounts = &mounts,
                                             .attempt = 3,
                                             .restarts = 3,
                                             .log_path = "c/3.log"};
    Cri__ContainerConfig *config = pod_config_container(&context, &container);
    const Cri__LinuxContainerConfig *linux_config = config->linux_config;
    assert_string_equal(config->command[0], "x");
    assert_int_equal(config->metadata->attempt, 3);
    assert_int_equal(linux_config->resources->cpu_shares, 102);
    assert_int_equal(linux_config->resources->cpu_quota, 25000);
    assert_int_equal(linux_config->resources->memory_limit_in_bytes, 32 << 20);
    assert_int_equal(linux_config->security_context->run_as_user->value, 5);
    assert_int_equal(linux_config->security_context->supplemental_groups[0], 7);
    assert_true(linux_config->security_context->no_new_privs);
    assert_int_equal(linux_config->security_context->namespace_options->network, CRI__NAMESPACE_MODE__NODE);
    assert_true(config->mounts[0]->readonly);
    assert_string_equal(cri_pair_get(config->labels, config->n_labels, LABEL_POD_UID), "u");
    assert_string_equal(cri_pair_get(config->annotations, config->n_annotations, ANNOTATION_RESTARTS), "3");
    cri_free(config);
    pod_mounts_free(&mounts);
    Cri__PodSandboxConfig *sandbox = pod_config_sandbox(&context, 1);
    assert_string_equal(sandbox->hostname, ""); /* the host's */
    assert_string_equal(cri_pair_get(sandbox->labels, sandbox->n_labels, LABEL_POD_NAME), "p");
    cri_free(sandbox);
}

static void test_host_ports_of_sidecars(void **state)
{
    (void)state;
    json_auto_t *pod = parse("{'spec':{'initContainers':[{'ports':[{'containerPort':1,'hostPort':81}]},"
                             "{'restartPolicy':'Always','ports':[{'containerPort':2,'hostPort':82}]}]}}");
    Cri__PodSandboxConfig *sandbox =
        pod_config_sandbox(&(struct pod_config_context){.pod = pod, .log_directory = "/logs"}, 0);
    assert_int_equal(sandbox->n_port_mappings, 1);
    assert_int_equal(sandbox->port_mappings[0]->container_port, 2);
    assert_int_equal(sandbox->port_mappings[0]->host_port, 82);
    cri_free(sandbox);
}

/* The user and group that the runtime is asked for, as "user:group". */
static void expect_user(const char *pod_context, const char *context, const char *image_user,
                        const char *wanted)
{
    char got[64];
    char *text mem_auto = mem_printf("{'metadata':{'name':'p'},'spec':{'securityContext':%s,'containers':[{"
                                     "'name':'c','securityContext':%s}]}}",
                                     pod_context, context);
    json_auto_t *pod = parse(text);
    json_auto_t *env = json_object();
    struct pod_mounts mounts = {0};
    struct pod_config_context pod_config = {.pod = pod, .log_directory = "/logs"};
    Cri__Int64Value uid = CRI__INT64_VALUE__INIT;
    Cri__Image image = CRI__IMAGE__INIT;
    char *name mem_auto = mem_strndup(image_user, strcspn(image_user, ":"));
    uid.value = atoi(name);
    if (uid.value)
        image.uid = &uid;
    else
        image.username = name;
    struct pod_config_container container = {.spec = json_array_get(json_at(pod, "spec", "containers"), 0),
                                             .image = &image,
                                             .image_user = image_user,
                                             .env = env,
                                             .mounts = &mounts,
                                             .log_path = "c/0.log"};
    Cri__ContainerConfig *config = pod_config_container(&pod_config, &container);
    const Cri__LinuxContainerSecurityContext *security = config->linux_config->security_context;
    size_t n = 0;
    if (security->run_as_user)
        n = (size_t)snprintf(got, sizeof(got), "%d", (int)security->run_as_user->value);
    n += (size_t)snprintf(got + n, sizeof(got) - n, "%s", security->run_as_username);
    if (security->run_as_group)
        snprintf(got + n, sizeof(got) - n, ":%d", (int)security->run_as_group->value);
    assert_string_equal(got, wanted);
    cri_free(config);
}

static void test_a_group_goes_with_the_user_that_runs(void **state)
{
    (void)state;
    expect_user("{}", "{}", "1000", "1000");
    expect_user("{}", "{}", "1000:2000", "1000:2000");
    expect_user("{}", "{}", "app:staff", "app:staff");
    expect_user("{}", "{}", "", "0");
    expect_user("{}", "{'runAsGroup':3000}", "1000:2000", "1000:3000");
    expect_user("{'runAsUser':5}", "{}", "1000:2000", "5");
    expect_user("{}", "{'runAsGroup':3000}", "1000", "1000:3000");
    expect_user("{'runAsGroup':3000}", "{}", "1000", "1000:3000");
    expect_user("{'runAsGroup':3000}", "{'runAsGroup':4000}", "app", "app:4000");
    expect_user("{}", "{'runAsGroup':3000}", "", "0:3000");
    expect_user("{'runAsUser':5}", "{'runAsGroup':3000}", "1000", "5:3000");
    expect_user("{'runAsUser':5,'runAsGroup':3000}", "{'runAsUser':0}", "app", "0:3000");
    expect_user("{'runAsUser':5}", "{}", "1000", "5");
}

static bool has_text(char *const *list, size_t count, const char *text)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(list[i], text) == 0)
            return true;
    return false;
}

static void test_profiles_and_paths(void **state)
{
    (void)state;
    json_auto_t *pod =
        parse("{'metadata':{'name':'p','annotations':{'" NEEDS_APPARMOR_ANNOTATION "c':'localhost/old'}},"
              "'spec':{'securityContext':{'supplementalGroupsPolicy':'Strict','appArmorProfile':{'type':"
              "'RuntimeDefault'},'seccompProfile':{'type':'Localhost','localhostProfile':'a/b.json'},"
              "'sysctls':[{'name':'net/ipv4/tcp_rmem','value':'1'}]},'containers':[{'name':'c'}]}}");
    Cri__Image image = CRI__IMAGE__INIT;
    struct pod_mounts mounts = {0};
    struct pod_config_context context = {.pod = pod,
                                         .log_directory = "/logs",
                                         .data_dir = "/data",
                                         .cpus = 2,
                                         .cgroup2 = true,
                                         .user_range = 3,
                                         .read_only_trees = true};
    pod_mounts_add(&mounts, "/host", "/inside", true);
    mounts.items[0].read_only_tree = true;
    struct pod_config_container container = {.spec = json_array_get(json_at(pod, "spec", "containers"), 0),
                                             .image = &image,
                                             .image_user = "",
                                             .env = json_null(),
                                             .mounts = &mounts,
                                             .log_path = "c/0.log"};
    Cri__ContainerConfig *config = pod_config_container(&context, &container);
    const Cri__LinuxContainerSecurityContext *security = config->linux_config->security_context;
    const Cri__LinuxContainerResources *resources = config->linux_config->resources;
    assert_string_equal(security->seccomp->localhost_ref, "/data/seccomp/a/b.json");
    assert_string_equal(security->apparmor->localhost_ref, "old");
    assert_int_equal(security->supplemental_groups_policy, CRI__SUPPLEMENTAL_GROUPS_POLICY__Strict);
    assert_true(has_text(security->masked_paths, security->n_masked_paths, "/proc/interrupts"));
    assert_true(has_text(security->masked_paths, security->n_masked_paths, "/sys/devices/virtual/powercap"));
    assert_true(has_text(security->masked_paths, security->n_masked_paths,
                         "/sys/devices/system/cpu/cpu1/thermal_throttle"));
    assert_string_equal(cri_pair_get(resources->unified, resources->n_unified, "memory.oom.group"), "1");
    const Cri__UserNamespace *users = security->namespace_options->userns_options;
    assert_int_equal(users->mode, CRI__NAMESPACE_MODE__POD);
    assert_int_equal(users->uids[0]->host_id, 3 * 65536);
    assert_int_equal(users->gids[0]->length, 65536);
    assert_int_equal(config->mounts[0]->uid_mappings[0]->host_id, 3 * 65536);
    assert_true(config->mounts[0]->recursive_read_only);
    cri_free(config);
    pod_mounts_free(&mounts);
    Cri__PodSandboxConfig *sandbox = pod_config_sandbox(&context, 0);
    const Cri__LinuxPodSandboxConfig *linux_config = sandbox->linux_config;
    assert_int_equal(linux_config->security_context->seccomp->profile_type,
                     CRI__SECURITY_PROFILE__PROFILE_TYPE__RuntimeDefault);
    assert_int_equal(linux_config->security_context->namespace_options->userns_options->uids[0]->host_id,
                     3 * 65536);
    assert_string_equal(cri_pair_get(linux_config->sysctls, linux_config->n_sysctls, "net.ipv4.tcp_rmem"),
                        "1");
    cri_free(sandbox);
}

static void write_host_file(const char *root, const char *name, const char *text)
{
    char *path mem_auto = mem_printf("%s/%s", root, name);
    char *dir mem_auto = mem_strndup(path, (size_t)(strrchr(path, '/') - path));
    struct err err;
    assert_int_equal(volume_make_dirs(dir, 0755, &err), 0);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    fclose(file);
}

static void put_words(struct buf *out, const char *name, char **words, size_t count)
{
    for (size_t i = 0; i < count; i++)
        buf_printf(out, "%s%s", i ? " " : name, words[i]);
    if (count)
        buf_putc(out, ';');
}

static const char *cluster_dns;

/* What the resolv.conf of a pod with this spec says, and whether there is something to know about it. */
static void expect_dns(const char *root, const char *spec, const char *wanted, bool warned)
{
    char *text mem_auto = mem_printf("{'metadata':{'namespace':'n'},'spec':%s}", spec),
               *warning mem_auto = NULL;
    json_auto_t *pod = parse(text);
    struct buf got buf_auto = BUF_INIT;
    Cri__DNSConfig *dns = pod_dns(pod, cluster_dns, root, &warning);
    put_words(&got, "", dns->servers, dns->n_servers);
    put_words(&got, "search ", dns->searches, dns->n_searches);
    put_words(&got, "options ", dns->options, dns->n_options);
    assert_string_equal(buf_str(&got), wanted);
    assert_int_equal(warning != NULL, warned);
    cri_free(dns);
}

#define DNS_CONFIG                                                                                           \
    "'dnsConfig':{'nameservers':['192.0.2.9'],'searches':['b','c'],'options':[{'name':'ndots','value':'2'}," \
    "{'name':'rotate'}]}"

static void test_dns_is_the_hosts_and_the_pods(void **state)
{
    (void)state;
    char root[] = "/tmp/katena-dns-XXXXXX";
    struct err err;
    assert_non_null(mkdtemp(root));
    expect_dns(root, "{}", "127.0.0.1;", false); /* offline */
    write_host_file(
        root, "etc/resolv.conf",
        "# a comment\nnameserver 127.0.0.53\nnameserver\t192.0.2.1\nsearch a b\noptions ndots:1 edns0\n");
    expect_dns(root, "{}", "192.0.2.1;search a b;options ndots:1 edns0;", false);
    expect_dns(root, "{" DNS_CONFIG "}", "192.0.2.1 192.0.2.9;search a b c;options ndots:2 edns0 rotate;",
               false);
    expect_dns(root, "{'dnsPolicy':'None'," DNS_CONFIG "}", "192.0.2.9;search b c;options ndots:2 rotate;",
               false);
    expect_dns(root, "{'dnsConfig':{'nameservers':['192.0.2.2','192.0.2.3','192.0.2.4']}}",
               "192.0.2.1 192.0.2.2 192.0.2.3;search a b;options ndots:1 edns0;", true);
    assert_int_equal(tree_remove(root), 0);
    assert_int_equal(volume_make_dirs(root, 0755, &err), 0);
    write_host_file(root, "etc/resolv.conf", "nameserver 127.0.0.53\noptions trust-ad\n");
    expect_dns(root, "{}", "127.0.0.1;options trust-ad;", true);
    expect_dns(root, "{'hostNetwork':true}", "127.0.0.53;options trust-ad;", false);
    write_host_file(root, "run/systemd/resolve/resolv.conf", "nameserver 192.0.2.7\nsearch home\n");
    expect_dns(root, "{}", "192.0.2.7;search home;", false);
    write_host_file(root, "etc/resolv.conf", "nameserver 0:0::1\nnameserver 2001:DB8::0:1\nsearch .\n");
    expect_dns(root, "{}", "2001:db8::1;", false);
    write_host_file(root, "etc/resolv.conf", "nameserver 192.0.2.1\nsearch lan. . LAN b. # of DHCP\n");
    expect_dns(root, "{'dnsConfig':{'searches':['b.']}}", "192.0.2.1;search lan b;", false);
    mem_auto char *overlong = mem_printf("nameserver 192.0.2.1\nsearch %0254d lan\n", 0);
    write_host_file(root, "etc/resolv.conf", overlong);
    expect_dns(root, "{}", "192.0.2.1;search lan;", true);
    assert_int_equal(tree_remove(root), 0);
}

#define LONG "a-name-that-is-longer-than-a-label-may-be-is-cut-where-it-ends--so"

/* The name and domain that other pods know, and what the pod's own programs are told; NULL: it is too long.
 */
static void expect_hostname(const char *spec, const char *name, const char *domain, const char *kernel)
{
    struct err err;
    json_auto_t *pod = parse("{'metadata':{'name':'" LONG "','namespace':'n'}}");
    json_object_set_new(pod, "spec", parse(spec));
    char *got mem_auto = pod_hostname(pod), *behind mem_auto = pod_domain(pod), *told mem_auto = NULL;
    assert_string_equal(got, name);
    assert_string_equal(behind ? behind : "", domain);
    assert_int_equal(pod_kernel_hostname(&told, pod, &err), kernel ? 0 : ERR_INVALID);
    if (kernel)
        assert_string_equal(told, kernel);
}

#define CLUSTER \
    "10.43.0.10 10.43.0.11;search n.svc.cluster.local svc.cluster.local cluster.local home;options "

static void test_dns_of_the_cluster(void **state)
{
    (void)state;
    char root[] = "/tmp/katena-dns-XXXXXX";
    assert_non_null(mkdtemp(root));
    write_host_file(root, "etc/resolv.conf", "nameserver 192.0.2.1\nsearch home\noptions edns0\n");
    cluster_dns = "10.43.0.10,10.43.0.11";
    expect_dns(root, "{}", CLUSTER "ndots:5;", false);
    expect_dns(root, "{'dnsPolicy':'ClusterFirst','dnsConfig':{'options':[{'name':'ndots','value':'2'}]}}",
               CLUSTER "ndots:2;", false);
    expect_dns(root, "{'dnsPolicy':'ClusterFirstWithHostNet','hostNetwork':true}", CLUSTER "ndots:5;", false);
    expect_dns(root, "{'dnsPolicy':'ClusterFirst','hostNetwork':true}",
               "192.0.2.1;search home;options edns0;", false);
    expect_dns(root, "{'dnsPolicy':'Default'}", "192.0.2.1;search home;options edns0;", false);
    expect_dns(root, "{'dnsPolicy':'None'," DNS_CONFIG "}", "192.0.2.9;search b c;options ndots:2 rotate;",
               false);
    cluster_dns = NULL;
    assert_int_equal(tree_remove(root), 0);
}

static void test_hostnames(void **state)
{
    (void)state;
    static const char cut[] = "a-name-that-is-longer-than-a-label-may-be-is-cut-where-it-ends";
    expect_hostname("{}", cut, "", cut);
    expect_hostname("{'setHostnameAsFQDN':true}", cut, "", cut);
    expect_hostname("{'subdomain':'s','setHostnameAsFQDN':true}", cut, "s.n.svc.cluster.local", NULL);
    expect_hostname("{'hostname':'h','subdomain':'s'}", "h", "s.n.svc.cluster.local", "h");
    expect_hostname("{'hostname':'h','subdomain':'s','setHostnameAsFQDN':true}", "h", "s.n.svc.cluster.local",
                    "h.s.n.svc.cluster.local");
    expect_hostname("{'hostname':'h','subdomain':'s','hostnameOverride':'db.example'}", "db.example", "",
                    "db.example");
}

static void test_a_moved_clock_is_noticed(void **state)
{
    (void)state;
    int64_t offset = 1000000000;
    assert_false(pleg_clock_moved(&offset, 1001000500, 1000000));
    assert_true(pleg_clock_moved(&offset, 4601000000, 1000100)); /* an hour's sleep */
    assert_false(pleg_clock_moved(&offset, 4602000000, 2000100));
    assert_true(pleg_clock_moved(&offset, 1002000000, 2000100));
}

/* What a container can leave: directories so deep that no path names them, and names like those of the
 * removal. */
static void test_remove_deep_tree(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-deep-XXXXXX";
    assert_non_null(mkdtemp(dir));
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; i < 5000; i++) {
        assert_int_equal(mkdirat(fd, i % 2 ? "a" : "..1", 0700), 0);
        if (i % 1000 == 0)
            close(openat(fd, "..0", O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        int next = openat(fd, i % 2 ? "a" : "..1", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        close(fd);
        fd = next;
        assert_true(fd >= 0);
    }
    close(fd);
    assert_int_equal(tree_remove(dir), 0);
    assert_int_not_equal(access(dir, F_OK), 0);
    assert_int_equal(tree_remove(dir), 0);
}

static json_t *waiting_pod(const char *uid, int priority, const char *class, int since)
{
    char *text mem_auto =
        mem_printf("{'metadata':{'uid':'%s'},'spec':{'priority':%d},'status':{'qosClass':'%s','conditions':"
                   "[{'type':'PodResizePending','lastTransitionTime':'2026-01-01T00:00:0%dZ'}]}}",
                   uid, priority, class, since);
    return parse(text);
}

static void test_who_grows_first(void **state)
{
    (void)state;
    json_auto_t *order = json_pack("[ooooo]", waiting_pod("e", 1, "Burstable", 9),
                                   waiting_pod("d", 0, "Guaranteed", 8), waiting_pod("c", 0, "Burstable", 1),
                                   waiting_pod("a", 0, "Burstable", 2), waiting_pod("b", 0, "Burstable", 2));
    for (size_t i = 0; i < 5; i++)
        for (size_t j = 0; j < 5; j++)
            assert_int_equal(pod_resize_precedes(json_array_get(order, i), json_array_get(order, j)), i < j);
}

static json_t *sized_pod(const char *phase, int asked, int granted)
{
    char *text mem_auto =
        mem_printf("{'spec':{'containers':[{'name':'c','resources':{'requests':{'cpu':'%d'}}}]},'status':{"
                   "'phase':'%s','containerStatuses':[{'name':'c','resources':{},"
                   "'allocatedResources':{'cpu':'%d'}}]}}",
                   asked, phase, granted);
    return parse(text);
}

static void test_who_leaves_room(void **state)
{
    (void)state;
    json_auto_t *large = sized_pod("Running", 2, 2), *asks = sized_pod("Running", 1, 2),
                *small = sized_pod("Running", 1, 1), *ended = sized_pod("Failed", 1, 1);
    assert_false(pod_resize_leaves_room(NULL, large));
    assert_false(pod_resize_leaves_room(large, asks));
    assert_true(pod_resize_leaves_room(asks, small));
    assert_true(pod_resize_leaves_room(small, ended));
    assert_false(pod_resize_leaves_room(ended, ended));
}

static void test_log_lines(void **state)
{
    (void)state;
    struct log_record record;
    const char *line = "2016-10-06T00:17:09.669794202Z stderr P some text";
    assert_true(log_parse(&record, line, strlen(line)));
    assert_true(record.is_stderr && record.partial);
    assert_int_equal(record.time_us, 1475713029669794);
    assert_int_equal(record.text_len, 9);
    assert_true(log_parse(&record, "2016-10-06T00:17:09Z stdout F ", 30));
    assert_int_equal(record.text_len, 0);
    assert_true(log_parse(&record, "2016-10-06T00:17:09Z stdout F:x y", 33));
    assert_false(log_parse(&record, "2016-10-06T00:17:09Z stdlog F x", 31));
    assert_false(log_parse(&record, "2016-10-06T00:17:09Z stdout X x", 31));
    assert_false(log_parse(&record, "yesterday stdout F x", 20));
    assert_false(log_parse(&record, "", 0));
}

/* Reads the log at path with options into out. */
static void read_log(struct buf *out, const char *path, const struct log_read_options *options)
{
    int fds[2];
    char chunk[4096];
    assert_int_equal(pipe(fds), 0);
    log_read(path, options, fds[1]);
    close(fds[1]);
    buf_clear(out);
    for (ssize_t n; (n = read(fds[0], chunk, sizeof(chunk))) > 0;)
        buf_append(out, chunk, (size_t)n);
    close(fds[0]);
}

static void test_log_options(void **state)
{
    (void)state;
    char path[] = "/tmp/katena-log-XXXXXX", text[8];
    struct buf out buf_auto = BUF_INIT;
    int fd = mkstemp(path);
    for (int i = 0; i < 3; i++)
        dprintf(fd, "2026-01-01T00:00:0%d.5Z stdout F line %d\n", i, i);
    dprintf(fd, "2026-01-01T00:00:09Z stdout P half \n2026-01-01T00:00:09Z stdout F rest\n");
    close(fd);
    struct log_read_options options = {.tail_lines = -1, .limit_bytes = -1};
    read_log(&out, path, &options);
    assert_string_equal(out.data, "line 0\nline 1\nline 2\nhalf rest\n");
    options.tail_lines = 3;
    read_log(&out, path, &options);
    assert_string_equal(out.data, "line 2\nhalf rest\n");
    options.tail_lines = 0;
    read_log(&out, path, &options);
    assert_int_equal(out.len, 0);
    options.tail_lines = -1;
    options.limit_bytes = 9;
    read_log(&out, path, &options);
    assert_string_equal(out.data, "line 0\nli");
    options.limit_bytes = -1;
    options.since_time_us = 1767225602000000; /* …:02 */
    options.timestamps = true;
    read_log(&out, path, &options);
    assert_string_equal(out.data, "2026-01-01T00:00:02.5Z line 2\n2026-01-01T00:00:09Z half rest\n");
    log_tail_text(text, sizeof(text), path, 1);
    assert_string_equal(text, "rest\n");
    unlink(path);
}

static bool always(void *arg)
{
    (void)arg;
    return true;
}

/* Follows a log where the user has no inotify instance left. */
static void follow_without_inotify(const char *path, int out_fd)
{
    struct log_read_options options = {
        .follow = true, .tail_lines = -1, .limit_bytes = -1, .running = always};
    int fd = unshare(CLONE_NEWUSER) ? -1 : open("/proc/sys/user/max_inotify_instances", O_WRONLY);
    if (fd < 0 || write(fd, "0", 1) != 1)
        _exit(1);
    log_read(path, &options, out_fd);
    _exit(0);
}

static void test_logs_are_followed_without_inotify(void **state)
{
    (void)state;
    char path[] = "/tmp/katena-log-XXXXXX", text[16];
    int fd = mkstemp(path), pipes[2];
    dprintf(fd, "2026-01-01T00:00:00Z stdout F one\n");
    assert_int_equal(pipe(pipes), 0);
    pid_t child = fork();
    if (child == 0) {
        close(pipes[0]);
        follow_without_inotify(path, pipes[1]);
    }
    close(pipes[1]);
    if (read(pipes[0], text, sizeof(text)) == 4) {
        struct pollfd more = {.fd = pipes[0], .events = POLLIN};
        dprintf(fd, "2026-01-01T00:00:01Z stdout F two\n");
        assert_int_equal(poll(&more, 1, 20000), 1);
        assert_int_equal(read(pipes[0], text, sizeof(text)), 4);
        assert_memory_equal(text, "two\n", 4);
    } else {
        print_message("no user namespaces here\n");
    }
    close(pipes[0]);
    close(fd);
    unlink(path);
    waitpid(child, NULL, 0);
}

struct rotation {
    const char *path;
    int count;
};

/* Rotates the log three times while its follower does not look, and ends the container. */
static bool rotate_and_end(void *arg)
{
    struct rotation *r = arg;
    while (r->count < 3) {
        mem_auto char *old = mem_printf("%s.%d", r->path, ++r->count);
        assert_int_equal(rename(r->path, old), 0);
        int fd = open(r->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        dprintf(fd, "2026-01-01T00:00:00Z stdout F %d\n", r->count);
        close(fd);
    }
    return false;
}

static void test_a_follower_skips_no_rotated_log(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-log-XXXXXX";
    buf_auto struct buf out = BUF_INIT;
    assert_non_null(mkdtemp(dir));
    mem_auto char *path = mem_printf("%s/0.log", dir), *earlier = mem_printf("%s.0", path);
    for (int i = 0; i < 2; i++) {
        int fd = open(i ? path : earlier, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        dprintf(fd, "2026-01-01T00:00:00Z stdout F %s\n", i ? "0" : "earlier");
        close(fd);
    }
    struct rotation rotation = {.path = path};
    struct log_read_options options = {
        .follow = true, .tail_lines = -1, .limit_bytes = -1, .running = rotate_and_end, .arg = &rotation};
    read_log(&out, path, &options);
    tree_remove(dir);
    assert_string_equal(out.data, "0\n1\n2\n3\n");
}

static void test_durations(void **state)
{
    (void)state;
    char text[32];
    pod_duration(text, 10);
    assert_string_equal(text, "10s");
    pod_duration(text, 160);
    assert_string_equal(text, "2m40s");
    pod_duration(text, 300);
    assert_string_equal(text, "5m0s");
}

/* A pod with one init and two app containers, whose states the test sets. */
struct status_case {
    struct kubelet kubelet;
    struct kubelet_pod pod;
    struct kubelet_container containers[3], *table[3];
    json_t *object;
};

static void status_case_init(struct status_case *t)
{
    static char address[] = "192.0.2.1", name[] = "p", namespace[] = "n", uid[] = "u", i[] = "i", a[] = "a",
                b[] = "b";
    *t = (struct status_case){.kubelet = {.node_address = address}};
    t->object = parse("{'metadata':{'name':'p'},'spec':{'initContainers':[{'name':'i','image':'x'}],"
                      "'containers':[{'name':'a','image':'x'},{'name':'b','image':'x'}]}}");
    t->pod = (struct kubelet_pod){.kubelet = &t->kubelet,
                                  .name = name,
                                  .namespace = namespace,
                                  .uid = uid,
                                  .containers = t->table,
                                  .container_count = 3};
    char *names[] = {i, a, b};
    for (int n = 0; n < 3; n++) {
        t->table[n] = &t->containers[n];
        t->containers[n] = (struct kubelet_container){.pod = &t->pod,
                                                      .name = names[n],
                                                      .kind = n ? POD_CONTAINER_APP : POD_CONTAINER_INIT,
                                                      .index = n ? (size_t)n - 1 : 0};
    }
}

static json_t *status_of(struct status_case *t, bool over)
{
    struct pod_status_context context = {
        .object = t->object, .over = over, .may_start = !over, .now_us = 1000000};
    return pod_status(&t->pod, &context);
}

static const json_t *condition(const json_t *status, const char *type)
{
    json_auto_t *holder = json_pack("{s:O}", "status", status);
    return kube_condition(holder, type);
}

static void test_status_of_a_start(void **state)
{
    (void)state;
    struct status_case t;
    status_case_init(&t);
    json_auto_t *fresh = status_of(&t, false);
    assert_string_equal(json_str(fresh, "phase"), "Pending");
    const json_t *a = json_array_get(json_at(fresh, "containerStatuses"), 0);
    assert_string_equal(json_str(a, "state", "waiting", "reason"), "PodInitializing");
    assert_string_equal(json_str(condition(fresh, "Initialized"), "message"),
                        "containers with incomplete status: [i]");
    char id[] = "id";
    t.pod.initialized = true;
    t.containers[0].now = (struct kubelet_instance){.id = id, .state = POD_STATE_EXITED};
    t.containers[1].now = (struct kubelet_instance){.id = id, .state = POD_STATE_RUNNING};
    t.containers[2].now = (struct kubelet_instance){.id = id, .state = POD_STATE_RUNNING};
    t.containers[1].started = t.containers[1].ready = t.containers[2].started = true;
    json_auto_t *half = status_of(&t, false);
    assert_string_equal(json_str(half, "phase"), "Running");
    assert_string_equal(json_str(condition(half, "Ready"), "message"), "containers with unready status: [b]");
    t.containers[2].ready = true;
    json_auto_t *ready = status_of(&t, false);
    assert_string_equal(json_str(condition(ready, "Ready"), "status"), "True");
    assert_true(pod_status_covered(ready, ready));
    assert_false(pod_status_covered(half, ready));
    json_decref(t.object);
}

static void test_status_of_an_end(void **state)
{
    (void)state;
    struct status_case t;
    status_case_init(&t);
    char id[] = "id";
    t.pod.initialized = true;
    for (int n = 0; n < 3; n++)
        t.containers[n].now = (struct kubelet_instance){.id = id, .state = POD_STATE_EXITED};
    json_auto_t *done = status_of(&t, true);
    assert_string_equal(json_str(done, "phase"), "Succeeded");
    assert_string_equal(json_str(condition(done, "Ready"), "reason"), "PodCompleted");
    t.containers[2].now.exit_code = 2;
    json_auto_t *failed = status_of(&t, true);
    assert_string_equal(json_str(failed, "phase"), "Failed");
    t.containers[2].crashes = 2;
    json_auto_t *loop = status_of(&t, false); /* restartPolicy Always */
    const json_t *b = json_array_get(json_at(loop, "containerStatuses"), 1);
    assert_string_equal(json_str(b, "state", "waiting", "message"),
                        "back-off 20s restarting failed container=b pod=p_n(u)");
    assert_int_equal(json_int_or(0, b, "lastState", "terminated", "exitCode"), 2);
    json_decref(t.object);
}

static bool restarts(const char *pod, const char *container, int exit_code)
{
    json_auto_t *object = parse(pod), *spec = parse(container);
    struct pod_plan_container c = {
        .kind = POD_CONTAINER_APP, .state = POD_STATE_EXITED, .exit_code = exit_code};
    restart_policy_own(&c, spec);
    return pod_restarts(restart_policy_of(object), &c);
}

#define RULES(operator)                                                                            \
    "{'restartPolicy':'Never','restartPolicyRules':[{'action':'Restart','exitCodes':{'operator':'" \
    operator"','values':[42,43]}}]}"

static void test_restart_policies(void **state)
{
    (void)state;
    assert_true(restarts("{}", "{}", 0));
    assert_false(restarts("{'spec':{'restartPolicy':'OnFailure'}}", "{}", 0));
    assert_true(restarts("{'spec':{'restartPolicy':'OnFailure'}}", "{}", 1));
    assert_false(restarts("{}", "{'restartPolicy':'Never'}", 1));
    assert_true(restarts("{'spec':{'restartPolicy':'Never'}}", "{'restartPolicy':'OnFailure'}", 1));
    assert_true(restarts("{}", RULES("In"), 42));
    assert_false(restarts("{}", RULES("In"), 1));
    assert_true(restarts("{}", RULES("NotIn"), 1));
    assert_false(restarts("{}", RULES("NotIn"), 43));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_quality_of_service),
    cmocka_unit_test(test_limits_of_a_pod_as_a_whole),
    cmocka_unit_test(test_host_ports_of_sidecars),
    cmocka_unit_test(test_endless_grace_period),
    cmocka_unit_test(test_service_environment),
    cmocka_unit_test(test_container_config),
    cmocka_unit_test(test_a_group_goes_with_the_user_that_runs),
    cmocka_unit_test(test_profiles_and_paths),
    cmocka_unit_test(test_dns_is_the_hosts_and_the_pods),
    cmocka_unit_test(test_dns_of_the_cluster),
    cmocka_unit_test(test_hostnames),
    cmocka_unit_test(test_a_moved_clock_is_noticed),
    cmocka_unit_test(test_who_grows_first),
    cmocka_unit_test(test_who_leaves_room),
    cmocka_unit_test(test_remove_deep_tree),
    cmocka_unit_test(test_log_lines),
    cmocka_unit_test(test_log_options),
    cmocka_unit_test(test_logs_are_followed_without_inotify),
    cmocka_unit_test(test_a_follower_skips_no_rotated_log),
    cmocka_unit_test(test_durations),
    cmocka_unit_test(test_status_of_a_start),
    cmocka_unit_test(test_status_of_an_end),
    cmocka_unit_test(test_restart_policies),
};

UNIT_MAIN(tests)
