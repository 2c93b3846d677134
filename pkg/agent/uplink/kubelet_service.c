/* See kubelet_service.h. The server has authorized the request, and negotiated the protocol with its client.
 */
#include "uplink/kubelet_service.h"

#include "base/mem.h"
#include "codec/json.h"
#include "mux/reply.h"
#include "stream/stream.h"

#include <unistd.h>

static void serve_log(const struct kubelet_service *s, const json_t *request, int fd)
{
    const struct api_pod_log_options options = {.container = json_str_or_empty(request, "container"),
                                                .follow = json_bool_at(request, "follow"),
                                                .previous = json_bool_at(request, "previous"),
                                                .timestamps = json_bool_at(request, "timestamps"),
                                                .tail_lines = json_int_or(-1, request, "tailLines"),
                                                .limit_bytes = json_int_or(-1, request, "limitBytes"),
                                                .since_time_us = json_int_or(0, request, "sinceTime")};
    struct err err = {0};
    int log = -1, rc = s->ops->logs(s->kubelet, json_at(request, "pod"), &options, &log, &err);
    mux_reply(fd, rc, NULL, &err);
    if (rc)
        return;
    mux_copy(fd, log);
    close(log);
}

static int find_urls(const struct kubelet_service *s, const json_t *request, const struct stream_request *r,
                     char **url, char **stderr_url, struct err *err)
{
    const json_t *pod = json_at(request, "pod"), *words = json_at(request, "command");
    const char *container = json_str_or_empty(request, "container");
    bool apart = json_bool_at(request, "stderrApart");
    if (r->use == STREAM_PORTS)
        return s->ops->port_forward(s->kubelet, pod, r->ports, r->port_count, url, err);
    if (!json_array_size(words)) {
        int rc = s->ops->attach(s->kubelet, pod, container, r->stdin_, r->stdout_, r->stderr_ && !apart,
                                r->tty, url, err);
        return rc || !apart
                   ? rc
                   : s->ops->attach(s->kubelet, pod, container, false, false, true, false, stderr_url, err);
    }
    mem_auto const char **command = mem_calloc(json_array_size(words) + 1, sizeof(*command));
    for (size_t i = 0; i < json_array_size(words); i++)
        command[i] = json_or_empty_(json_array_get(words, i));
    return s->ops->exec(s->kubelet, pod, container, command, r->stdin_, r->stdout_, r->stderr_, r->tty, url,
                        err);
}

static void serve_stream(const struct kubelet_service *s, const json_t *request, enum stream_use use, int fd)
{
    const json_t *numbers = json_at(request, "ports");
    mem_auto int *ports = mem_calloc(json_array_size(numbers) + 1, sizeof(*ports));
    for (size_t i = 0; i < json_array_size(numbers); i++)
        ports[i] = (int)json_integer_value(json_array_get(numbers, i));
    struct stream_request stream = {.protocol =
                                        json_bool_at(request, "websocket") ? STREAM_WEBSOCKET : STREAM_SPDY,
                                    .use = use,
                                    .subprotocol = json_str_or_empty(request, "subprotocol"),
                                    .ports = ports,
                                    .port_count = json_array_size(numbers),
                                    .stdin_ = json_bool_at(request, "stdin"),
                                    .stdout_ = json_bool_at(request, "stdout"),
                                    .stderr_ = json_bool_at(request, "stderr"),
                                    .tty = json_bool_at(request, "tty"),
                                    .stop = s->stopping,
                                    .client_fd = fd};
    mem_auto char *url = NULL, *stderr_url = NULL;
    struct err err = {0};
    int rc = find_urls(s, request, &stream, &url, &stderr_url, &err);
    mux_reply(fd, rc, NULL, &err);
    stream.url = url;
    stream.stderr_url = stderr_url;
    if (!rc)
        stream_serve(&stream);
}

static void serve_usage(const struct kubelet_service *s, int fd)
{
    json_auto_t *usage = NULL;
    struct err err = {0};
    int rc = s->ops->usage ? s->ops->usage(s->kubelet, &usage, &err)
                           : err_set(&err, ERR_UNAVAILABLE, "metrics are disabled on this node");
    mux_reply(fd, rc, usage, &err);
}

void kubelet_service_serve(const struct kubelet_service *s, const json_t *request, int fd)
{
    const char *op = json_str_or_empty(request, "op");
    struct err err;
    if (!strcmp(op, "log"))
        serve_log(s, request, fd);
    else if (!strcmp(op, "exec") || !strcmp(op, "attach"))
        serve_stream(s, request, STREAM_COMMAND, fd);
    else if (!strcmp(op, "portforward"))
        serve_stream(s, request, STREAM_PORTS, fd);
    else if (!strcmp(op, "usage"))
        serve_usage(s, fd);
    else
        mux_reply(fd, err_set(&err, ERR_METHOD, "this agent does not know the operation \"%.40s\"", op), NULL,
                  &err);
}
