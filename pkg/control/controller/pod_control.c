/* See pod_control.h. */
#include "controller/pod_control.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/pod_allowance.h"
#include "object/condition.h"

#include <string.h>

static void tell(struct controller *self, const json_t *owner, const struct pod_change *change)
{
    bool creates = !strcmp(change->verb, "create");
    if (self->type->tell)
        self->type->tell(self, owner, change);
    else if (!change->err->code)
        controller_record(self, owner, EVENT_NORMAL, creates ? "SuccessfulCreate" : "SuccessfulDelete",
                          "%s pod: %s", creates ? "Created" : "Deleted", change->pod);
    else
        controller_record(self, owner, EVENT_WARNING, creates ? "FailedCreate" : "FailedDelete",
                          "Error %s: %s", creates ? "creating" : "deleting", change->err->message);
}

/* What came of making a pod. */
static int note_created(struct controller *self, const json_t *owner, struct client_call *call, json_t *pods)
{
    const struct err *err = &call->err;
    const json_t *pod = err->code ? call->request.body : call->out;
    if (!kube_namespace_terminating(err))
        tell(self, owner, &(struct pod_change){"create", kube_name(pod), err});
    if (!err->code)
        json_array_append_new(pods, call->out);
    return err->code;
}

size_t pods_next_batch(size_t batch, size_t left)
{
    size_t next = batch ? batch * 2 : 1;
    return next < left ? next : left;
}

static int create_batch(struct controller *self, const json_t *owner, const json_t *wanted, size_t from,
                        size_t count, json_t *pods, struct err *err)
{
    mem_auto struct client_call *calls = mem_calloc(count, sizeof(*calls));
    for (size_t i = 0; i < count; i++)
        calls[i].request =
            (struct client_request){.verb = CLIENT_CREATE,
                                    .resource = kube_pods,
                                    .namespace = kube_namespace(owner),
                                    .body = json_array_get(wanted, from + i),
                                    .extent = self->type->outlines && from ? CLIENT_OUTLINE : CLIENT_LEAN};
    client_do_all(self->client, calls, count);
    int rc = 0;
    for (size_t i = 0; i < count; i++) {
        if (note_created(self, owner, &calls[i], pods) && !rc)
            rc = err_set(err, calls[i].err.code, "%s", calls[i].err.message);
    }
    return rc;
}

int pods_create(struct controller *self, const json_t *owner, const json_t *wanted, json_t *pods,
                struct err *err)
{
    size_t count = json_array_size(wanted), batch = 0;
    int rc = 0;
    for (size_t done = 0; !rc && done < count; done += batch) {
        batch = pods_next_batch(batch, count - done);
        rc = create_batch(self, owner, wanted, done, batch, pods, err);
        /* Admission may have made it much larger. Its event brings the owner back for the rest. */
        size_t most =
            !rc && !done ? pod_allowance_like(json_array_get(pods, json_array_size(pods) - 1)) : count;
        count = most < count ? most : count;
    }
    return rc;
}

int pods_held_back(struct controller *self, const json_t *owner, struct err *err)
{
    err_set(err, ERR_FORBIDDEN,
            "too many pods of this %s are not running yet, or they are too large; more are created as these "
            "start or are deleted",
            self->own->kind->kind);
    controller_record(self, owner, EVENT_WARNING, "FailedCreate", "Error creating: %s", err->message);
    return err->code;
}

void pods_wait(struct controller *self, const struct start_check *check, int64_t *again_us)
{
    int64_t wait_us = start_check_again_us(check);
    const char *reason = start_reason(check->verdict);
    if (reason && check->news)
        controller_record(self, check->owner, EVENT_WARNING, "WaitingForNodes", "Not starting pods: %s",
                          reason);
    if (wait_us && (!*again_us || wait_us < *again_us))
        *again_us = wait_us;
}

json_t *pods_unreachable(struct controller *self, const json_t *pods)
{
    json_t *unreachable = json_object(), *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        const char *node = json_str_or_empty(pod, "spec", "nodeName");
        if (*node && kube_pod_active(pod) && client_liveness(self->client, node) == CLIENT_DOWN)
            json_object_set(unreachable, kube_uid(pod), pod);
    }
    return unreachable;
}

bool pods_limit(json_t *list, const json_t *owner, const json_t *pods, int64_t now_us)
{
    size_t wanted = json_array_size(list), allowed = wanted ? pod_allowance(owner, pods, now_us) : 0;
    while (json_array_size(list) > allowed)
        json_array_remove(list, json_array_size(list) - 1);
    return wanted > allowed;
}

static int note_removed(struct controller *self, const json_t *owner, const json_t *pod,
                        const struct err *err)
{
    if (err->code == ERR_NOT_FOUND)
        return 0;
    tell(self, owner, &(struct pod_change){"delete", kube_name(pod), err});
    return err->code;
}

int pods_remove(struct controller *self, const json_t *owner, const json_t *chosen, struct err *err)
{
    size_t count = json_array_size(chosen), i;
    mem_auto struct client_call *calls = mem_calloc(count, sizeof(*calls));
    json_auto_t *bodies = json_array();
    json_t *pod;
    json_array_foreach(chosen, i, pod)
    {
        json_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
        json_array_append_new(bodies, options);
        calls[i] = (struct client_call){.no_out = true,
                                        .request = {.verb = CLIENT_DELETE,
                                                    .resource = kube_pods,
                                                    .namespace = kube_namespace(pod),
                                                    .name = kube_name(pod),
                                                    .body = options}};
    }
    client_do_all(self->client, calls, count);
    int rc = 0;
    json_array_foreach(chosen, i, pod)
    {
        if (note_removed(self, owner, pod, &calls[i].err) && !rc)
            rc = err_set(err, calls[i].err.code, "%s", calls[i].err.message);
    }
    return rc;
}

int pod_mark_disrupted(struct controller *self, const json_t *pod, const char *reason, const char *message,
                       int64_t now_us, struct err *err)
{
    if (kube_condition(pod, "DisruptionTarget"))
        return 0;
    json_t *conditions = json_deep_copy(json_at(pod, "status", "conditions"));
    if (!conditions)
        conditions = json_array();
    json_array_append_new(
        conditions,
        condition_new_observed(pod, &(struct condition){"DisruptionTarget", true, reason, message}, now_us));
    json_auto_t *patch =
        json_pack("{s{ss} s{so}}", "metadata", "uid", kube_uid(pod), "status", "conditions", conditions);
    return client_patch(self->client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                        CLIENT_PATCH_MERGE, patch, NULL, err);
}

int pod_delete_disrupted(struct controller *self, const json_t *pod, const char *reason, const char *message,
                         int64_t now_us, struct err *err)
{
    int rc = pod_mark_disrupted(self, pod, reason, message, now_us, err);
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    if (!rc)
        rc = client_delete(self->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}
