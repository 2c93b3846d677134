/*
 * Startup, liveness and readiness probes. Each is a separate task, which runs every periodSeconds while its
 * container runs, and wakes the pod when its result changes. Liveness and readiness wait for the startup
 * probe.
 */
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "cgroup/pod_freeze.h"
#include "codec/json.h"
#include "kubelet/container/grpc_health.h"
#include "kubelet/container/http_get.h"
#include "kubelet/container/pod_env.h"
#include "kubelet/kubelet_internal.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* For so long after its start a container may fail without consequence, and is asked again soon: Kubernetes,
 * which looks at its containers once a second, would not have asked yet. */
#define EARLY_US 1000000
#define EARLY_RETRY_MIN_US 50000

#define OUTPUT_MAX 1024

#define TRIES_MAX 3 /* of a probe that gives no result; then it counts as not done */

/* What one probe says. UNKNOWN: nothing, since it could not be carried out. */
enum verdict { HEALTHY, WARNED, SICK, UNKNOWN };

static const char *const members[PROBE_KINDS] = {"startupProbe", "livenessProbe", "readinessProbe"};
static const char *const titles[PROBE_KINDS] = {"Startup", "Liveness", "Readiness"};

static void wake_pod(struct kubelet_pod *pod)
{
    pool_schedule(pod->kubelet->pool, &pod->task, 0);
}

/* The startup probe until it has succeeded, then the others. */
static void probe_container_schedule(struct kubelet_container *c)
{
    int64_t due_us[PROBE_KINDS];
    pod_lock(c->pod);
    for (int kind = 0; kind < PROBE_KINDS; kind++) {
        const struct kubelet_probe *probe = &c->probes[kind];
        due_us[kind] = probe->active && (kind == PROBE_STARTUP || c->started) ? probe->first_us : POOL_NEVER;
    }
    pod_unlock(c->pod);
    for (int kind = 0; kind < PROBE_KINDS; kind++)
        if (due_us[kind] != POOL_NEVER)
            pool_schedule(c->pod->kubelet->pool, &c->probes[kind].task, due_us[kind]);
}

void probe_container_resumed(struct kubelet_container *c, const json_t *spec, struct probe_history history)
{
    int64_t now = clock_mono_us();
    pod_lock(c->pod);
    c->started = history.started || !json_object_get(spec, members[PROBE_STARTUP]);
    c->ready = history.ready || !json_object_get(spec, members[PROBE_READINESS]);
    c->unhealthy = false;
    for (int kind = 0; kind < PROBE_KINDS; kind++) {
        struct kubelet_probe *probe = &c->probes[kind];
        const json_t *definition = json_object_get(spec, members[kind]);
        int64_t delay_us = json_int_or(0, definition, "initialDelaySeconds") * 1000000;
        probe->active = definition && !(kind == PROBE_STARTUP && c->started);
        probe->attempt = c->now.attempt;
        probe->successes = probe->failures = 0;
        probe->first_us = now + MAX(delay_us - history.ran_us, 0);
    }
    pod_unlock(c->pod);
    probe_container_schedule(c);
}

void probe_container_ended(struct kubelet_container *c)
{
    pod_lock(c->pod);
    c->started = c->ready = c->unhealthy = false;
    for (int kind = 0; kind < PROBE_KINDS; kind++)
        c->probes[kind].active = false;
    pod_unlock(c->pod);
}

char *probe_output(const Cri__ExecSyncResponse *response)
{
    const ProtobufCBinaryData *text = response->stderr.len ? &response->stderr : &response->stdout;
    struct buf out = BUF_INIT;
    for (size_t i = 0; i < text->len && i < OUTPUT_MAX; i++)
        if (text->data[i])
            buf_putc(&out, (char)text->data[i]);
        else
            buf_puts(&out, "\xef\xbf\xbd");
    return out.len ? buf_steal(&out) : mem_strdup("");
}

/* As in Kubernetes, $(NAME) stands for the literal value of a variable; one from elsewhere counts as empty.
 * The caller's; NULL: it is too long. */
static json_t *expand_command(const json_t *command, const json_t *spec)
{
    json_auto_t *env = json_object(), *expanded = json_array();
    size_t i, bytes = 0;
    json_t *item;
    json_array_foreach(json_at(spec, "env"), i, item)
        json_set_str(env, json_str_or_empty(item, "name"), json_str_or_empty(item, "value"));
    json_array_foreach(command, i, item)
    {
        buf_auto struct buf word = BUF_INIT;
        if (!fields_expand(&word, json_string_value(item) ?: "", env) ||
            (bytes += word.len) > POD_ENV_BYTES_MAX)
            return NULL;
        json_array_append_new(expanded, json_string(buf_str(&word)));
    }
    return json_incref(expanded);
}

static enum verdict probe_exec(struct kubelet *k, const json_t *action, const json_t *spec, const char *id,
                               int64_t timeout_s, struct err *err)
{
    json_auto_t *command = expand_command(json_at(action, "command"), spec);
    if (!command) {
        err_set(err, ERR_TOO_LARGE, "the command is too long after the expansion of its variables");
        return UNKNOWN;
    }
    size_t count = json_array_size(command);
    const char **argv mem_auto = mem_calloc(count + 1, sizeof(*argv));
    for (size_t i = 0; i < count; i++)
        argv[i] = json_string_value(json_array_get(command, i));
    Cri__ExecSyncResponse *response = NULL;
    int rc = k->rt->ops->exec_sync(k->rt, id, argv, timeout_s, &response, err);
    bool failed = rc == 0 && response->exit_code != 0;
    if (failed) {
        char *output mem_auto = probe_output(response);
        err_set(err, ERR_INTERNAL, "%s", output);
    } else if (rc == ERR_TIMEOUT) {
        err_set(err, rc, "command timed out: \"%s\" timed out after %llds", count ? argv[0] : "",
                (long long)timeout_s);
    }
    cri_free(response);
    return failed || rc == ERR_TIMEOUT ? SICK : rc ? UNKNOWN : HEALTHY;
}

/* An answer that leads to another host is as good as any, and told. */
static enum verdict probe_http(const json_t *action, const json_t *spec, const char *ip,
                               struct probe_limit limit, struct err *err)
{
    struct https_answer answer = {0};
    int rc = http_get(action, spec, ip, limit, &answer, err);
    enum verdict verdict = rc == ERR_INVALID ? UNKNOWN : rc ? SICK : answer.status < 300 ? HEALTHY : WARNED;
    if (rc == 0 && (answer.status < 200 || answer.status >= 400)) {
        err_set(err, ERR_INTERNAL, "HTTP probe failed with statuscode: %d", answer.status);
        verdict = SICK;
    } else if (verdict == WARNED) {
        err_set(err, ERR_INTERNAL, "Probe terminated redirects, Response body: %.1024s",
                buf_str(&answer.body));
    }
    https_answer_free(&answer);
    return verdict;
}

static enum verdict probe_once(struct kubelet_probe *probe, const json_t *spec, const char *id,
                               const char *ip, struct err *err)
{
    const json_t *definition = json_object_get(spec, members[probe->kind]);
    int64_t timeout_s = json_int_or(1, definition, "timeoutSeconds");
    const json_t *exec = json_object_get(definition, "exec"), *http = json_object_get(definition, "httpGet"),
                 *grpc = json_object_get(definition, "grpc"), *tcp = json_object_get(definition, "tcpSocket");
    const struct probe_limit limit = {MAX(timeout_s, 1), &probe->container->cancelled, false};
    if (exec)
        return probe_exec(probe->container->pod->kubelet, exec, spec, id, limit.timeout_s, err);
    if (http)
        return probe_http(http, spec, ip, limit, err);
    int rc = grpc  ? grpc_health(grpc, spec, ip, limit, err)
             : tcp ? tcp_connect(tcp, spec, ip, limit, err)
                   : 0;
    return rc == ERR_INVALID ? UNKNOWN : rc ? SICK : HEALTHY;
}

/* A runtime that restarts says nothing of the container. */
static enum verdict probe_with_retries(struct kubelet_probe *probe, const json_t *spec, const char *id,
                                       const char *ip, struct err *err)
{
    enum verdict verdict = UNKNOWN;
    for (int tries = 0; tries < TRIES_MAX && verdict == UNKNOWN; tries++)
        verdict = probe_once(probe, spec, id, ip, err);
    return verdict;
}

/* Takes one result in; returns whether the pod has to look. */
REQUIRES(pod_locks)
static bool record(struct kubelet_probe *probe, const json_t *definition, bool success)
{
    struct kubelet_container *c = probe->container;
    int64_t need_success = json_int_or(1, definition, "successThreshold");
    int64_t need_failure = json_int_or(3, definition, "failureThreshold");
    probe->successes = success ? probe->successes + 1 : 0;
    probe->failures = success ? 0 : probe->failures + 1;
    bool up = probe->successes >= need_success, down = probe->failures >= need_failure;
    bool before;
    switch (probe->kind) {
    case PROBE_STARTUP:
        before = c->started || c->unhealthy;
        c->started = c->started || up;
        c->unhealthy = c->unhealthy || down;
        probe->active = !c->started && !c->unhealthy;
        return before != (c->started || c->unhealthy);
    case PROBE_LIVENESS:
        before = c->unhealthy;
        c->unhealthy = c->unhealthy || down;
        probe->active = !c->unhealthy;
        return before != c->unhealthy;
    default:
        before = c->ready;
        c->ready = up ? true : down ? false : c->ready;
        return before != c->ready;
    }
}

/* What a probe needs to know, copied so that no lock is held while it runs. */
struct probe_view {
    json_t *object;
    char *id;
    char *ip;
    uint32_t attempt;
    int64_t first_us;
};

/* A container that is ending is not ended again, but may say that it takes no more requests.  */
REQUIRES(pod_locks)
static bool is_heeded(const struct kubelet_probe *probe)
{
    return probe->active && (!probe->container->killing || probe->kind == PROBE_READINESS);
}

static bool view_take(struct probe_view *view, struct kubelet_probe *probe)
{
    struct kubelet_container *c = probe->container;
    struct kubelet_pod *pod = c->pod;
    pod_lock(pod);
    bool wanted = is_heeded(probe) && pod->object && pod->ip && c->now.id &&
                  probe->attempt == c->now.attempt && (probe->kind == PROBE_STARTUP || c->started);
    if (wanted)
        *view = (struct probe_view){json_incref(pod->object), mem_strdup(c->now.id), mem_strdup(pod->ip),
                                    probe->attempt, probe->first_us};
    pod_unlock(pod);
    return wanted;
}

static void view_clear(struct probe_view *view)
{
    json_decref(view->object);
    free(view->id);
    free(view->ip);
}

static void report(struct kubelet_probe *probe, const json_t *object, enum verdict verdict,
                   const struct err *err)
{
    static const char *const formats[] = {
        [WARNED] = "warning: ", [SICK] = "failed: ", [UNKNOWN] = "errored and resulted in unknown state: "};
    container_event(probe->container, object, EVENT_WARNING, verdict == WARNED ? "ProbeWarning" : "Unhealthy",
                    "%s probe %s%s", titles[probe->kind], formats[verdict], err->message);
}

/* A container that the node holds still, as for a copy of its volume, cannot answer. */
static bool is_frozen(const struct probe_view *view)
{
    mem_auto char *cgroup = pod_cgroup_of_container(view->object, view->id);
    mem_auto char *path = mem_printf("%s%s/%s", pod_freezer_mount(), cgroup,
                                     pod_cgroup_v2() ? "cgroup.freeze" : "freezer.self_freezing");
    buf_auto struct buf state = BUF_INIT;
    return !file_read(&state, path, NULL) && *buf_str(&state) == '1';
}

static bool too_early(const struct probe_view *view, const json_t *definition, int64_t start)
{
    return json_int_or(0, definition, "initialDelaySeconds") == 0 && start - view->first_us < EARLY_US;
}

static int64_t next_early(const struct probe_view *view)
{
    int64_t now = clock_mono_us();
    int64_t age = now - view->first_us;
    return now + (age > EARLY_RETRY_MIN_US ? age : EARLY_RETRY_MIN_US);
}

/* Returns when the probe is due again. */
static int64_t run_probe(struct kubelet_probe *probe, const struct probe_view *view)
{
    struct kubelet_container *c = probe->container;
    struct err err = {0};
    int64_t start = clock_mono_us();
    const json_t *spec = pod_container_spec(view->object, c);
    const json_t *definition = json_object_get(spec, members[probe->kind]);
    enum verdict verdict = probe_with_retries(probe, spec, view->id, view->ip, &err);
    bool early = verdict >= SICK && too_early(view, definition, start);
    bool excused = verdict >= SICK && (c->cancelled || is_frozen(view));
    bool changed = false, current, active;
    pod_lock(c->pod);
    current = is_heeded(probe) && view->attempt == probe->attempt && !excused;
    if (current && !early && verdict != UNKNOWN)
        changed = record(probe, definition, verdict != SICK);
    if (current && !early) {
        probe->results[verdict == UNKNOWN ? PROBE_UNKNOWN
                       : verdict == SICK  ? PROBE_FAILED
                                          : PROBE_SUCCESSFUL]++;
        metric_histogram_add(&probe->durations, clock_mono_us() - start);
    }
    active = probe->active;
    pod_unlock(c->pod);
    if (current && verdict != HEALTHY && !early)
        report(probe, view->object, verdict, &err);
    if (changed)
        wake_pod(c->pod);
    if (changed && probe->kind == PROBE_STARTUP)
        probe_container_schedule(c);
    if (!active)
        return POOL_NEVER;
    int64_t period_s = json_int_or(10, definition, "periodSeconds");
    return early ? next_early(view) : start + (period_s > 0 ? period_s : 10) * 1000000;
}

int64_t probe_task(struct task *task)
{
    struct kubelet_probe *probe =
        (struct kubelet_probe *)((char *)task - offsetof(struct kubelet_probe, task));
    struct probe_view view;
    if (!view_take(&view, probe))
        return POOL_NEVER;
    int64_t due_us = clock_mono_us() < view.first_us ? view.first_us : run_probe(probe, &view);
    view_clear(&view);
    return due_us;
}
