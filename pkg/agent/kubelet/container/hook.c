/* Container lifecycle hooks: postStart and preStop. */
#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/container/http_get.h"
#include "kubelet/kubelet_internal.h"

#include <poll.h>
#include <stddef.h>
#include <string.h>
#include <sys/param.h>

static int run_exec(struct kubelet *k, const json_t *command, const char *id, int64_t limit_s,
                    struct err *err)
{
    size_t count = json_array_size(command);
    const char **argv mem_auto = mem_calloc(count + 1, sizeof(*argv));
    for (size_t i = 0; i < count; i++)
        argv[i] = json_string_value(json_array_get(command, i));
    Cri__ExecSyncResponse *response = NULL;
    int rc = k->rt->ops->exec_sync(k->rt, id, argv, limit_s, &response, err);
    if (rc == 0 && response->exit_code != 0) {
        char *output mem_auto = probe_output(response);
        rc = err_set(err, ERR_INTERNAL, "command '%s' exited with %d: %s", count ? argv[0] : "",
                     response->exit_code, output);
    }
    cri_free(response);
    return rc;
}

/* As in Kubernetes, any answer is a success. */
static int run_http(const struct kubelet_container *c, const json_t *spec, const json_t *action,
                    int64_t limit_s, struct err *err)
{
    pod_lock(c->pod);
    mem_auto char *ip = mem_strdup(c->pod->ip);
    pod_unlock(c->pod);
    if (!ip && !*json_str_or_empty(action, "host"))
        return err_set(err, ERR_INTERNAL, "the pod has no address");
    https_answer_auto struct https_answer answer = {0};
    const struct probe_limit limit = {limit_s > 0 ? limit_s : 30, &c->cancelled, true};
    if (!http_get(action, spec, ip, limit, &answer, err) || c->cancelled)
        return 0;
    return err->code = ERR_INTERNAL;
}

int hook_run(const struct kubelet_container *c, const json_t *spec, const json_t *hook, const char *id,
             int64_t limit_s, struct err *err)
{
    const json_t *exec = json_object_get(hook, "exec");
    const json_t *http = json_object_get(hook, "httpGet");
    const json_t *sleep = json_object_get(hook, "sleep");
    if (exec)
        return run_exec(c->pod->kubelet, json_object_get(exec, "command"), id, limit_s, err);
    if (http)
        return run_http(c, spec, http, limit_s, err);
    if (sleep) {
        int64_t seconds = json_int_or(0, sleep, "seconds");
        if (limit_s > 0 && seconds > limit_s)
            seconds = limit_s;
        int64_t end = clock_mono_us() + MIN(seconds, INT32_MAX) * 1000000;
        while (!c->cancelled && clock_mono_us() < end)
            poll(NULL, 0, 50);
        return 0;
    }
    return json_object_get(hook, "tcpSocket") ? 0 : err_set(err, ERR_INVALID, "invalid handler");
}

/* ---- postStart ---- */

void hook_begin_post_start(struct kubelet_container *c)
{
    c->in_post_start = true;
    pod_lock(c->pod);
    c->post_start = POST_START_RUNNING;
    pod_unlock(c->pod);
    pool_schedule(c->pod->kubelet->pool, &c->post_start_task, 0);
}

/* As in Kubernetes, a container lives on if the runtime or the kubelet has ended during its hook. */
int64_t hook_post_start_task(struct task *task)
{
    struct kubelet_container *c =
        (struct kubelet_container *)((char *)task - offsetof(struct kubelet_container, post_start_task));
    struct kubelet_pod *pod = c->pod;
    json_auto_t *object = kubelet_pod_object(pod);
    const json_t *spec = pod_container_spec(object, c);
    struct err err;
    pod_lock(pod);
    mem_auto char *id = mem_strdup(c->now.id);
    pod_unlock(pod);
    int rc = id ? hook_run(c, spec, json_at(spec, "lifecycle", "postStart"), id, 0, &err) : 0;
    bool failed = rc && rc != ERR_UNAVAILABLE;
    pod_lock(pod);
    c->post_start = failed ? POST_START_FAILED : POST_START_SUCCEEDED;
    c->post_start_error = failed ? mem_strdup(err.message) : NULL;
    pod_unlock(pod);
    pool_schedule(pod->kubelet->pool, &pod->task, 0);
    return POOL_NEVER;
}

void hook_collect_post_start(struct kubelet_container *c, const json_t *object)
{
    pod_lock(c->pod);
    bool is_done = c->post_start > POST_START_RUNNING;
    mem_auto char *error = c->post_start_error;
    c->post_start_error = NULL;
    if (is_done)
        c->post_start = POST_START_NONE;
    pod_unlock(c->pod);
    if (!is_done)
        return;
    c->in_post_start = false;
    c->hook_failed = error != NULL;
    if (error) {
        container_event(c, object, EVENT_WARNING, "FailedPostStartHook", "PostStartHook failed");
        container_set_wait(c, "PostStartHookError", error);
    } else if (c->now.state == POD_STATE_RUNNING) {
        probe_container_resumed(
            c, pod_container_spec(object, c),
            (struct probe_history){.ran_us = MAX(clock_wall_us() - c->now.started_us, 0)});
    }
}
