/* Wakes workloads for the activator, which has to go on releasing packets while a write waits. */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#define RETRY_US SLEEP_SECOND

static void write_statuses(struct client *client, const json_t *workloads)
{
    mem_auto struct client_call *calls = mem_calloc(json_array_size(workloads), sizeof(*calls));
    const json_t *workload;
    size_t i;
    json_array_foreach(workloads, i, workload)
    {
        calls[i].no_out = true;
        calls[i].request = (struct client_request){.verb = CLIENT_UPDATE,
                                                   .resource = *sleep_cache_resource(workload),
                                                   .subresource = "status",
                                                   .namespace = kube_namespace(workload),
                                                   .name = kube_name(workload),
                                                   .body = workload};
    }
    client_do_all(client, calls, json_array_size(workloads));
    json_array_foreach(workloads, i, workload)
    {
        if (calls[i].err.code)
            sleeper_log_failure(workload, &calls[i].err);
    }
}

/* Returns the record of the attempt. However many connections come, a version is tried once a second. */
static json_t *add_attempt(json_t *batch, const json_t *workload, json_t *last)
{
    json_t *version = json_at(workload, "metadata", "resourceVersion");
    if (json_equal(version, json_at(last, "resourceVersion")) &&
        clock_mono_us() - json_int_or(0, last, "at") < RETRY_US)
        return json_incref(last);
    json_array_append_new(batch, sleeper_with_condition(workload, SLEEP_ACTIVE, SLEEP_ACTIVE_MESSAGE));
    return json_pack("{sO sI}", "resourceVersion", version, "at", (json_int_t)clock_mono_us());
}

int64_t waker_pass(void *sleeper)
{
    struct sleeper *s = sleeper;
    pthread_mutex_lock(&s->lock);
    json_auto_t *due = json_incref(s->due);
    pthread_mutex_unlock(&s->lock);
    json_auto_t *before = s->wakes, *batch = json_array();
    const json_t *item;
    const char *uid;
    s->wakes = json_object();
    json_object_foreach(due, uid, item)
    {
        json_object_set_new(s->wakes, uid,
                            add_attempt(batch, json_at(item, "object"), json_object_get(before, uid)));
    }
    if (json_array_size(batch))
        write_statuses(s->options.writer, batch);
    return json_object_size(due) ? RETRY_US : SLEEP_NEVER;
}
