/* Container lifecycle hooks: postStart and preStop. */
#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "kubelet/container/http_get.h"
#include "kubelet/kubelet_internal.h"

#include <poll.h>
#include <string.h>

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

static int run_http(struct kubelet_pod *pod, const json_t *spec, const json_t *action, int64_t limit_s,
                    struct err *err)
{
    pthread_mutex_lock(&pod->lock);
    mem_auto char *ip = mem_strdup(pod->ip);
    pthread_mutex_unlock(&pod->lock);
    if (!ip && !*json_str_or_empty(action, "host"))
        return err_set(err, ERR_UNAVAILABLE, "the pod has no address");
    struct https_answer answer = {0};
    int rc = http_get(action, spec, ip, limit_s > 0 ? limit_s : 30, &answer, err);
    if (rc == 0 && answer.status >= 400)
        rc = err_set(err, ERR_INTERNAL, "HTTP hook failed with statuscode: %d", answer.status);
    https_answer_free(&answer);
    return rc;
}

int hook_run(struct kubelet_pod *pod, const struct kubelet_container *c, const json_t *spec,
             const json_t *hook, const char *container_id, int64_t limit_s, struct err *err)
{
    const json_t *exec = json_object_get(hook, "exec");
    const json_t *http = json_object_get(hook, "httpGet");
    const json_t *sleep = json_object_get(hook, "sleep");
    (void)c;
    if (exec)
        return run_exec(pod->kubelet, json_object_get(exec, "command"), container_id, limit_s, err);
    if (http)
        return run_http(pod, spec, http, limit_s, err);
    if (sleep) {
        int64_t seconds = json_int_or(0, sleep, "seconds");
        if (limit_s > 0 && seconds > limit_s)
            seconds = limit_s;
        int64_t end = clock_mono_us() + seconds * 1000000;
        while (!pod->kubelet->stopping && clock_mono_us() < end)
            poll(NULL, 0, 50);
        return 0;
    }
    return json_object_get(hook, "tcpSocket") ? 0 : err_set(err, ERR_INVALID, "invalid handler");
}
