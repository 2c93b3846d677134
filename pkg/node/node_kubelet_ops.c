/* The kubelet's API, called in the control plane's process and served in the kubelet's. See node_processes.h.
 */
#include "node/node_processes.h"

#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <string.h>

enum call { LOGS, EXEC, ATTACH, PORT_FORWARD, USAGE, SUMMARY, RUNNING, PODS, METRICS };

/* ---- calling ---- */

/* Takes the arguments, which may be NULL. */
static int call(void *ipc, enum call what, json_t *arguments, struct ipc_reply *reply, struct err *err)
{
    return ipc_call(ipc, json_pack("{ss si so*}", "op", KUBELET_OPS_OP, "call", what, "arguments", arguments),
                    IPC_WAIT, reply, err);
}

static int call_for_value(void *ipc, enum call what, json_t *arguments, json_t **out, struct err *err)
{
    struct ipc_reply reply;
    int rc = call(ipc, what, arguments, &reply, err);
    if (!rc)
        *out = reply.value;
    return rc;
}

static int call_for_url(void *ipc, enum call what, json_t *arguments, char **url, struct err *err)
{
    json_auto_t *value = NULL;
    int rc = call_for_value(ipc, what, arguments, &value, err);
    if (!rc)
        *url = mem_strdup(json_or_empty_(value));
    return rc;
}

static json_t *target(const json_t *pod, const char *container)
{
    return json_pack("{sO so*}", "pod", pod, "container", container ? json_string_nocheck(container) : NULL);
}

static int logs(void *ipc, const json_t *pod, const struct api_pod_log_options *o, int *fd, struct err *err)
{
    json_t *arguments = target(pod, o->container);
    struct ipc_reply reply;
    json_object_update_new(arguments,
                           json_pack("{sb sb sb sI sI sI}", "follow", o->follow, "previous", o->previous,
                                     "timestamps", o->timestamps, "tailLines", (json_int_t)o->tail_lines,
                                     "limitBytes", (json_int_t)o->limit_bytes, "sinceTime",
                                     (json_int_t)o->since_time_us));
    int rc = call(ipc, LOGS, arguments, &reply, err);
    if (!rc)
        *fd = reply.fds.fd[0];
    return rc;
}

static json_t *streams(const json_t *pod, const char *container, bool in, bool out, bool errors, bool tty)
{
    json_t *arguments = target(pod, container);
    json_object_update_new(
        arguments, json_pack("{sb sb sb sb}", "stdin", in, "stdout", out, "stderr", errors, "tty", tty));
    return arguments;
}

static int exec(void *ipc, const json_t *pod, const char *container, const char *const *command, bool in,
                bool out, bool errors, bool tty, char **url, struct err *err)
{
    json_t *arguments = streams(pod, container, in, out, errors, tty);
    json_t *words = json_array_ensure(arguments, "command");
    for (; *command; command++) { /* an argument need not be UTF-8 */
        buf_auto struct buf word = BUF_INIT;
        base64_encode(&word, *command, strlen(*command));
        json_array_append_new(words, json_string(buf_str(&word)));
    }
    return call_for_url(ipc, EXEC, arguments, url, err);
}

static int attach(void *ipc, const json_t *pod, const char *container, bool in, bool out, bool errors,
                  bool tty, char **url, struct err *err)
{
    return call_for_url(ipc, ATTACH, streams(pod, container, in, out, errors, tty), url, err);
}

static int port_forward(void *ipc, const json_t *pod, const int *ports, size_t count, char **url,
                        struct err *err)
{
    json_t *arguments = target(pod, NULL), *numbers = json_array_ensure(arguments, "ports");
    for (size_t i = 0; i < count; i++)
        json_array_append_new(numbers, json_integer(ports[i]));
    return call_for_url(ipc, PORT_FORWARD, arguments, url, err);
}

static int usage(void *ipc, json_t **out, struct err *err)
{
    return call_for_value(ipc, USAGE, NULL, out, err);
}

static int summary(void *ipc, bool volumes, json_t **out, struct err *err)
{
    return call_for_value(ipc, SUMMARY, json_pack("{sb}", "volumes", volumes), out, err);
}

static int running(void *ipc, json_t **out, struct err *err)
{
    return call_for_value(ipc, RUNNING, NULL, out, err);
}

static int pods(void *ipc, json_t **out, struct err *err)
{
    return call_for_value(ipc, PODS, NULL, out, err);
}

static void metrics(void *ipc, enum api_kubelet_metrics which, struct buf *out)
{
    json_auto_t *text = NULL;
    call_for_value(ipc, METRICS, json_pack("{si}", "which", which), &text, NULL);
    buf_puts(out, json_or_empty_(text));
}

const struct api_kubelet_ops kubelet_link_ops = {.logs = logs,
                                                 .exec = exec,
                                                 .attach = attach,
                                                 .port_forward = port_forward,
                                                 .usage = usage,
                                                 .summary = summary,
                                                 .running = running,
                                                 .pods = pods,
                                                 .metrics = metrics};

/* ---- serving ---- */

struct serving {
    const struct api_kubelet_ops *ops;
    void *kubelet;
    const json_t *arguments, *pod;
    const char *container;
    json_t *value;
    char *url; /* instead of the value */
    struct ipc_fds fds;
    struct err err;
};

static int serve_logs(struct serving *s)
{
    const json_t *a = s->arguments;
    const struct api_pod_log_options options = {.container = s->container,
                                                .follow = json_bool_at(a, "follow"),
                                                .previous = json_bool_at(a, "previous"),
                                                .timestamps = json_bool_at(a, "timestamps"),
                                                .tail_lines = json_int_or(-1, a, "tailLines"),
                                                .limit_bytes = json_int_or(-1, a, "limitBytes"),
                                                .since_time_us = json_int_or(0, a, "sinceTime")};
    int fd = 0, rc = s->ops->logs(s->kubelet, s->pod, &options, &fd, &s->err);
    s->fds.fd[0] = rc ? 0 : fd;
    return rc;
}

static int serve_streams(struct serving *s)
{
    const json_t *a = s->arguments, *words = json_at(a, "command");
    bool in = json_bool_at(a, "stdin"), out = json_bool_at(a, "stdout"), errors = json_bool_at(a, "stderr"),
         tty = json_bool_at(a, "tty");
    if (!words)
        return s->ops->attach(s->kubelet, s->pod, s->container, in, out, errors, tty, &s->url, &s->err);
    size_t count = json_array_size(words);
    mem_auto struct buf *texts = mem_calloc(count + 1, sizeof(*texts));
    mem_auto const char **command = mem_calloc(count + 1, sizeof(*command));
    for (size_t i = 0; i < count; i++) {
        base64_decode(&texts[i], json_or_empty_(json_array_get(words, i)));
        command[i] = buf_str(&texts[i]);
    }
    int rc = s->ops->exec(s->kubelet, s->pod, s->container, command, in, out, errors, tty, &s->url, &s->err);
    for (size_t i = 0; i < count; i++)
        buf_free(&texts[i]);
    return rc;
}

static int serve_port_forward(struct serving *s)
{
    const json_t *numbers = json_at(s->arguments, "ports");
    mem_auto int *ports = mem_calloc(json_array_size(numbers) + 1, sizeof(*ports));
    for (size_t i = 0; i < json_array_size(numbers); i++)
        ports[i] = (int)json_integer_value(json_array_get(numbers, i));
    return s->ops->port_forward(s->kubelet, s->pod, ports, json_array_size(numbers), &s->url, &s->err);
}

static int serve_metrics(struct serving *s)
{
    buf_auto struct buf text = BUF_INIT;
    s->ops->metrics(s->kubelet, json_int_or(0, s->arguments, "which"), &text);
    s->value = json_string_nocheck(buf_str(&text));
    return 0;
}

static int serve(struct serving *s, enum call what)
{
    switch (what) {
    case LOGS:
        return serve_logs(s);
    case EXEC:
    case ATTACH:
        return serve_streams(s);
    case PORT_FORWARD:
        return serve_port_forward(s);
    case USAGE:
        return s->ops->usage(s->kubelet, &s->value, &s->err);
    case SUMMARY:
        return s->ops->summary(s->kubelet, json_bool_at(s->arguments, "volumes"), &s->value, &s->err);
    case RUNNING:
        return s->ops->running(s->kubelet, &s->value, &s->err);
    case PODS:
        return s->ops->pods(s->kubelet, &s->value, &s->err);
    default:
        return serve_metrics(s);
    }
}

void kubelet_ops_serve(const struct api_kubelet_ops *ops, void *kubelet, const json_t *request, int fd)
{
    const json_t *arguments = json_at(request, "arguments");
    struct serving s = {ops, kubelet, arguments, json_at(arguments, "pod"),
                        .container = json_str(arguments, "container")};
    int rc = serve(&s, json_int_or(0, request, "call"));
    ipc_reply(fd, rc, s.url ? json_string(s.url) : s.value, &s.fds, &s.err);
    free(s.url);
}
