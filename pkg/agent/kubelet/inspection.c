/* See inspection.h. */
#include "kubelet/inspection.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/cgroup_stats.h"
#include "cgroup/processes.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "helpers/log_error.h"
#include "kubelet/container/log_read.h"
#include "kubelet/kubelet_internal.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#define SOCKETS_MAX 2000 /* of a table, which begins with the listeners */
#define LISTENING_MAX 128
#define CONNECTING_MAX 8
#define LOG_TAIL_BYTES 32768
#define LOG_ERRORS_MAX 12
#define LOG_SAMPLES 4         /* of each class of errors, … */
#define LOG_SAMPLE_US 4000000 /* … so far apart */
#define LOGS_BYTES (2 << 20)  /* of all pods in one answer */
#define LOG_LINES 5
#define BUDGET_US \
    3000000 /* each socket table takes milliseconds, since the kernel walks that of all namespaces */
#define CONTAINERS_MAX 8

/* ---- sockets ---- */

/* The kernel prints an address as 32-bit words in the host's byte order. */
static void format_address(char out[INET6_ADDRSTRLEN], const char *digits)
{
    struct in6_addr address = {0};
    size_t words = strlen(digits) / 8;
    for (size_t i = 0; i < words; i++) {
        mem_auto char *word = mem_strndup(digits + 8 * i, 8);
        address.s6_addr32[4 - words + i] = (uint32_t)strtoul(word, NULL, 16);
    }
    if (words == 1 || IN6_IS_ADDR_V4MAPPED(&address))
        inet_ntop(AF_INET, &address.s6_addr32[3], out, INET6_ADDRSTRLEN);
    else
        inet_ntop(AF_INET6, &address, out, INET6_ADDRSTRLEN);
}

void kubelet_inspection_add_socket(json_t *report, const char *line)
{
    char local[33], local_port[5], remote[33], remote_port[5], state[3], retransmits[9], ip[INET6_ADDRSTRLEN];
    json_t *listening = json_object_ensure(report, "listening"),
           *connecting = json_array_ensure(report, "connecting");
    if (sscanf(line, "%*s %32[0-9A-F]:%4s %32[0-9A-F]:%4s %2s %*s %*s %8s", local, local_port, remote,
               remote_port, state, retransmits) != 6)
        return;
    bool udp = strtol(state, NULL, 16) == TCP_CLOSE; /* the state of a socket that is only bound */
    if (udp)
        listening = json_object_ensure(report, "listeningUDP");
    if (udp || strtol(state, NULL, 16) == TCP_LISTEN) {
        mem_auto char *port = mem_printf("%ld", strtol(local_port, NULL, 16));
        format_address(ip, local);
        bool loopback = !strncmp(ip, "127.", 4) || !strcmp(ip, "::1");
        json_object_set_new(listening, port, json_boolean(!loopback || json_bool_at(listening, port)));
    } else if (strtol(state, NULL, 16) == TCP_SYN_SENT && strtol(retransmits, NULL, 16) &&
               json_array_size(connecting) < CONNECTING_MAX) {
        format_address(ip, remote);
        json_array_append_new(connecting,
                              json_pack("{ss si}", "ip", ip, "port", (int)strtol(remote_port, NULL, 16)));
    }
}

static void add_socket_table(json_t *report, long long pid, const char *table)
{
    mem_auto char *path = mem_printf("/proc/%lld/net/%s", pid, table);
    FILE *file = fopen(path, "re");
    char line[256];
    if (!file)
        return;
    for (int count = 0; count < SOCKETS_MAX && fgets(line, sizeof(line), file); count++)
        kubelet_inspection_add_socket(report, line);
    fclose(file);
}

/* The host's sockets are not the pod's, and another runtime may have a network stack of its own. */
static void add_sockets(json_t *report, const json_t *pod, const char *sandbox)
{
    json_auto_t *pids = NULL;
    struct err err;
    if (!sandbox || json_bool_at(pod, "spec", "hostNetwork") || json_at(pod, "spec", "runtimeClassName") ||
        processes_list(pod, sandbox, &pids, &err) || !json_array_size(pids))
        return;
    add_socket_table(report, json_integer_value(json_array_get(pids, 0)), "tcp");
    add_socket_table(report, json_integer_value(json_array_get(pids, 0)), "tcp6");
    json_object_ensure(report, "listeningUDP");
    add_socket_table(report, json_integer_value(json_array_get(pids, 0)), "udp");
    add_socket_table(report, json_integer_value(json_array_get(pids, 0)), "udp6");
    if (!json_at(report, "listening") || json_object_size(json_at(report, "listeningUDP")) > LISTENING_MAX)
        json_object_del(report, "listeningUDP");
    if (json_object_size(json_at(report, "listening")) > LISTENING_MAX)
        json_object_del(report, "listening");
}

/* ---- logs ---- */

struct error_samples {
    int total, counts[LOG_ERRORS];
    int64_t oldest_us[LOG_ERRORS];
};

/* For the lines of a log from the last to the first. */
static bool take_sample(struct error_samples *s, const char *text, int64_t time_us)
{
    enum log_error error = s->total < LOG_ERRORS_MAX ? log_error_of(text) : LOG_ERROR_NONE;
    if (!error || s->counts[error] == LOG_SAMPLES ||
        (s->counts[error] && s->oldest_us[error] - time_us < LOG_SAMPLE_US))
        return false;
    s->total++;
    s->counts[error]++;
    s->oldest_us[error] = time_us;
    return true;
}

void kubelet_inspection_add_log(json_t *report, const char *container, char *tail)
{
    json_auto_t *lines = json_array();
    struct error_samples samples = {0};
    for (char *end = strchr(tail, '\0'); end;) {
        buf_auto struct buf text = BUF_INIT;
        struct log_record record;
        *end = '\0';
        end = memrchr(tail, '\n', (size_t)(end - tail));
        const char *line = end ? end + 1 : tail;
        if (!log_parse(&record, line, strlen(line)) || !record.text_len)
            continue;
        utf8_append_mended(&text, record.text, MIN(record.text_len, LOG_ERROR_LINE_MAX));
        if (take_sample(&samples, buf_str(&text), record.time_us) || json_array_size(lines) < LOG_LINES)
            json_array_insert_new(lines, 0,
                                  json_pack("{ss sI ss}", "container", container, "time",
                                            (json_int_t)record.time_us, "text", buf_str(&text)));
    }
    json_array_extend(json_array_ensure(report, "log"), lines);
}

static void add_log(json_t *report, const char *container, const char *path)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    mem_auto char *tail = mem_zalloc(LOG_TAIL_BYTES + 1);
    off_t size = lseek(fd, 0, SEEK_END);
    if (pread(fd, tail, LOG_TAIL_BYTES, MAX(size - LOG_TAIL_BYTES, 0)) > 0)
        kubelet_inspection_add_log(report, container, tail);
    close(fd);
}

/* Drops the first lines until the rest fits. */
static void limit_log(json_t *log, size_t bytes)
{
    for (size_t size = json_dumpb(log, NULL, 0, JSON_COMPACT); size > bytes && json_array_size(log);
         json_array_remove(log, 0))
        size -= json_dumpb(json_array_get(log, 0), NULL, 0, JSON_COMPACT);
}

/* ---- CPU ---- */

static void add_throttling(json_t *report, const json_t *pod, const char *id, int64_t started_us,
                           bool cgroup2)
{
    mem_auto char *cgroup = processes_cgroup(pod, id);
    struct cgroup_stats stats;
    cgroup_stats_read(&stats, CGROUP_MOUNT, cgroup2, cgroup);
    int64_t periods = stats.values[CGROUP_CPU_THROTTLED_PERIODS], ran_us = clock_wall_us() - started_us;
    if (periods > 0 && ran_us > 0)
        json_set_int(report, "throttled",
                     MAX(json_int_or(0, report, "throttled"),
                         periods * stats.values[CGROUP_CPU_PERIOD_US] * 100 / ran_us));
}

/* ---- the service ---- */

/* Under both locks: what is needed to inspect the pod without them. */
REQUIRES(table_lock, pod_locks)
static json_t *describe_pod(const struct kubelet_pod *pod)
{
    json_t *logs = json_object(), *running = json_object();
    for (size_t i = 0; i < MIN(pod->container_count, CONTAINERS_MAX); i++) {
        const struct kubelet_container *c = pod->containers[i];
        mem_auto char *path =
            mem_printf("%s/pods-logs/%s_%s_%s/%s/%u.log", pod->kubelet->data_dir, pod->namespace, pod->name,
                       kube_uid(pod->object), c->name, (c->now.id ? &c->now : &c->last)->attempt);
        json_set_str(logs, c->name, path);
        if (c->now.id && c->now.state == POD_STATE_RUNNING)
            json_set_int(running, c->now.id, c->now.started_us);
    }
    return json_pack("{sO ss* so so}", "object", pod->object, "sandbox",
                     pod->sandbox == POD_SANDBOX_READY ? pod->sandbox_id : NULL, "logs", logs, "running",
                     running);
}

static void inspect(json_t *report, const json_t *pod, size_t log_bytes, bool cgroup2)
{
    const json_t *path, *started;
    const char *container;
    add_sockets(report, json_at(pod, "object"), json_str(pod, "sandbox"));
    json_object_foreach(json_at(pod, "logs"), container, path)
        add_log(report, container, json_or_empty_(path));
    limit_log(json_at(report, "log"), log_bytes);
    json_object_foreach(json_at(pod, "running"), container, started)
        add_throttling(report, json_at(pod, "object"), container, json_integer_value(started), cgroup2);
}

int kubelet_inspection_serve(void *kubelet, const json_t *question, struct sink answer, struct err *err)
{
    struct kubelet *k = kubelet;
    json_auto_t *pods = json_array(), *reports = json_object();
    int64_t until_us = clock_mono_us() + BUDGET_US;
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        bool is_first = !strcmp(pod->namespace, json_str_or_empty(question, "namespace"));
        pod_lock(pod);
        if (pod->object)
            json_array_insert_new(pods, is_first ? 0 : json_array_size(pods), describe_pod(pod));
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        json_t *report = json_object_ensure(reports, kube_uid(json_at(pod, "object")));
        if (clock_mono_us() < until_us)
            inspect(report, pod, LOGS_BYTES / json_array_size(pods), k->cgroup2);
        else
            json_object_set_new(report, "skipped", json_true());
    }
    return peer_rpc_write_json(answer, reports, err);
}
