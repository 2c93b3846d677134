/* See plugin.h. */
#include "cri/plugin.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/grpc.h"

#include <pthread.h>
#include <string.h>
#include <sys/queue.h>

struct call {
    LIST_ENTRY(call) link;
    struct grpc_channel *channel;
};

struct plugin_calls {
    pthread_mutex_t lock;
    LIST_HEAD(, call) active;
    bool aborted;
};

struct plugin_calls *plugin_calls_new(void)
{
    struct plugin_calls *calls = mem_zalloc(sizeof(*calls));
    pthread_mutex_init(&calls->lock, NULL);
    return calls;
}

void plugin_calls_abort(struct plugin_calls *calls)
{
    pthread_mutex_lock(&calls->lock);
    calls->aborted = true;
    for (struct call *call = LIST_FIRST(&calls->active); call; call = LIST_NEXT(call, link))
        grpc_abort(call->channel);
    pthread_mutex_unlock(&calls->lock);
}

void plugin_calls_free(struct plugin_calls *calls)
{
    pthread_mutex_destroy(&calls->lock);
    free(calls);
}

static struct call *begin(struct plugin_calls *calls, const char *socket)
{
    struct call *call = mem_zalloc(sizeof(*call));
    call->channel = grpc_open(socket);
    pthread_mutex_lock(&calls->lock);
    LIST_INSERT_HEAD(&calls->active, call, link);
    if (calls->aborted)
        grpc_abort(call->channel);
    pthread_mutex_unlock(&calls->lock);
    return call;
}

static void end(struct plugin_calls *calls, struct call *call)
{
    pthread_mutex_lock(&calls->lock);
    LIST_REMOVE(call, link);
    pthread_mutex_unlock(&calls->lock);
    grpc_close(call->channel);
    free(call);
}

int plugin_call(struct plugin_calls *calls, const char *socket, const struct plugin_method *method,
                const json_t *request, json_t **out, struct err *err)
{
    if (*socket != '/')
        return err_set(err, ERR_INVALID, "\"%s\" is not the path of a socket", socket);
    ProtobufCMessage *message = plugin_message_new(method->request, request), *answer = NULL;
    struct call *call = begin(calls, socket);
    int rc = grpc_call(call->channel, method->path, message, method->response,
                       method->timeout_s * INT64_C(1000), &answer, err);
    end(calls, call);
    if (out)
        *out = plugin_message_value(answer);
    protobuf_c_message_free_unpacked(answer, NULL);
    protobuf_c_message_free_unpacked(message, NULL);
    return rc;
}

struct stream {
    const struct plugin_method *method;
    plugin_stream_fn *fn;
    void *arg;
};

static bool on_answer(void *arg, const void *message, size_t len)
{
    const struct stream *stream = arg;
    json_auto_t *answer = message ? plugin_message_read(stream->method->response, message, len) : NULL;
    return stream->fn(stream->arg, answer);
}

int plugin_stream(struct plugin_calls *calls, const char *socket, const struct plugin_method *method,
                  plugin_stream_fn *fn, void *arg, struct err *err)
{
    const Plugin__Empty request = PLUGIN__EMPTY__INIT;
    struct call *call = begin(calls, socket);
    int rc = grpc_stream(call->channel, method->path, &request.base, on_answer,
                         &(struct stream){method, fn, arg}, err);
    end(calls, call);
    return rc;
}

json_t *plugin_newest_driver(json_t *drivers, const char *name)
{
    const char *socket;
    json_t *driver, *newest = NULL;
    json_object_foreach(drivers, socket, driver)
    {
        if (!strcmp(json_str_or_empty(driver, "name"), name) &&
            json_int_or(0, driver, "since") >= json_int_or(0, newest, "since"))
            newest = driver;
    }
    return json_deep_copy(newest);
}
