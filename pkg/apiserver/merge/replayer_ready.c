/*
 * Keeps pods in their Services across a heal. The other side has marked this side's pods as not ready, since
 * it could not reach them, and taken them out of the endpoints. Their kubelets would correct that, but only
 * after watches here have shown it. So it is corrected before the reorg is published. See
 * replayer_internal.h.
 */
#include "merge/replayer_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "context/object_bytes.h"
#include "ledger/merging.h"
#include "merge/replayer_draft.h"
#include "request/local.h"

#define TRIES_MAX 3

const struct resource_key replayer_reviewed_kind = {"", "pods", NULL, NULL};

struct review {
    struct api_server *server;
    struct client *client;
    int64_t running_since_us;
    json_t *serving;  /* {namespace: the set of the UIDs of pods that are ready on this side} */
    struct buf calls; /* struct client_call; their bodies are in `bodies` */
    json_t *bodies;
};

static void update_later(struct review *r, const struct client_resource *resource, const char *subresource,
                         json_t *object)
{
    const struct client_call call = {.request = {.verb = CLIENT_UPDATE,
                                                 .resource = *resource,
                                                 .subresource = subresource,
                                                 .namespace = kube_namespace(object),
                                                 .name = kube_name(object),
                                                 .body = object,
                                                 .in_switch = CLIENT_GO_ON},
                                     .no_out = true};
    json_array_append(r->bodies, object);
    buf_append(&r->calls, &call, sizeof(call));
}

/* ---- pods ---- */

/* A kubelet gives a reason, and the node controller none. What this process showed from before its start may
 * be of a pod that has not survived. */
static bool was_only_unreachable(const struct review *r, const json_t *pod, const json_t *ready)
{
    return !json_at(ready, "reason") && !strcmp(kube_condition_status(pod, "ContainersReady"), "True") &&
           kube_time(json_str(ready, "lastTransitionTime")) >= r->running_since_us &&
           client_liveness(r->client, json_str_or_empty(pod, "spec", "nodeName")) == CLIENT_LIVE;
}

static void review_pod(void *arg, const void *key, size_t key_len, const struct state_object *shown)
{
    struct review *r = arg;
    (void)key, (void)key_len;
    json_auto_t *before = shown ? object_parse(r->server, shown, NULL) : NULL;
    if (!before || !kube_pod_ready(before))
        return;
    json_auto_t *pod = orphan_read_object(r->server, &shown->key);
    json_t *ready = kube_condition(pod, "Ready");
    if (!ready || strcmp(kube_uid(pod), kube_uid(before)) != 0 || kube_deleting(pod))
        return;
    if (!kube_pod_ready(pod)) {
        if (!was_only_unreachable(r, pod, ready))
            return;
        json_object_update(ready, kube_condition(before, "Ready"));
        update_later(r, &kube_pods, "status", pod);
    }
    json_object_set_new(json_object_ensure(r->serving, kube_namespace(pod)), kube_uid(pod), json_true());
}

/* ---- endpoints: the controller gives them their usual form later ---- */

static bool serves(const json_t *uids, const json_t *endpoint)
{
    return json_object_get(uids, json_str_or_empty(endpoint, "targetRef", "uid")) != NULL;
}

static bool correct_slice(json_t *slice, const json_t *uids)
{
    bool changed = false;
    json_t *endpoints = json_at(slice, "endpoints");
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        json_t *endpoint = json_array_get(endpoints, i), *conditions = json_at(endpoint, "conditions");
        if (!serves(uids, endpoint) || !json_is_false(json_at(conditions, "serving")))
            continue;
        json_object_set_new(conditions, "ready", json_true());
        json_object_set_new(conditions, "serving", json_true());
        changed = true;
    }
    return changed;
}

static bool correct_endpoints(json_t *endpoints, const json_t *uids)
{
    bool changed = false;
    json_t *subsets = json_at(endpoints, "subsets");
    for (size_t i = 0; i < json_array_size(subsets); i++) {
        json_t *subset = json_array_get(subsets, i), *waiting = json_at(subset, "notReadyAddresses");
        for (size_t k = json_array_size(waiting); k-- > 0;) {
            if (!serves(uids, json_array_get(waiting, k)))
                continue;
            json_array_append(json_array_ensure(subset, "addresses"), json_array_get(waiting, k));
            json_array_remove(waiting, k);
            changed = true;
        }
    }
    return changed;
}

static void review_kind(struct review *r, const struct client_resource *resource, const char *namespace,
                        const json_t *uids, const char *selector,
                        bool (*correct)(json_t *object, const json_t *uids))
{
    const struct client_request request = {.verb = CLIENT_LIST,
                                           .resource = *resource,
                                           .namespace = namespace,
                                           .label_selector = selector,
                                           .in_switch = CLIENT_GO_ON};
    json_auto_t *list = NULL;
    struct err err;
    if (client_do(r->client, &request, &list, &err))
        log_warn("replay", "cannot list the %s of %s: %s", resource->resource, namespace, err.message);
    const json_t *items = json_at(list, "items");
    for (size_t i = 0; i < json_array_size(items); i++)
        if (correct(json_array_get(items, i), uids))
            update_later(r, resource, NULL, json_array_get(items, i));
}

/* ---- all together ---- */

/* Returns whether it has lost a race. */
static bool review_once(struct review *r, const struct buf *pods)
{
    struct ledger_told told;
    bool raced = false;
    const char *namespace;
    json_t *uids;
    json_object_clear(r->serving);
    json_array_clear(r->bodies);
    buf_clear(&r->calls);
    ledger_told(r->server->ledger, pods->data, pods->len, &told, review_pod, r);
    json_object_foreach(r->serving, namespace, uids)
    {
        review_kind(r, &kube_endpointslices, namespace, uids,
                    "endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io", correct_slice);
        review_kind(r, &kube_endpoints, namespace, uids,
                    "endpoints.kubernetes.io/managed-by=endpoint-controller", correct_endpoints);
    }
    struct client_call *calls = (struct client_call *)r->calls.data;
    size_t count = r->calls.len / sizeof(*calls);
    if (count)
        client_do_all(r->client, calls, count);
    for (size_t i = 0; i < count; i++) {
        raced |= calls[i].err.code == ERR_CONFLICT;
        if (calls[i].err.code && calls[i].err.code != ERR_CONFLICT && calls[i].err.code != ERR_NOT_FOUND)
            log_warn("replay", "cannot keep %s/%s ready: %s", calls[i].request.namespace,
                     calls[i].request.name, calls[i].err.message);
    }
    return raced;
}

void replayer_keep_ready(struct api_server *server, int64_t running_since_us)
{
    static const char *const groups[] = {"system:masters"};
    uint64_t branch = ledger_review_due(server->ledger);
    if (!branch)
        return;
    buf_auto struct buf pods = BUF_INIT;
    key_encode(&pods, &replayer_reviewed_kind);
    struct review r = {.server = server,
                       .client = api_local_client(server, ORPHAN_API_SERVER, groups, 1),
                       .running_since_us = running_since_us,
                       .serving = json_object(),
                       .bodies = json_array()};
    for (int tries = 1; review_once(&r, &pods) && tries < TRIES_MAX;)
        tries++;
    ledger_review_done(server->ledger, branch);
    api_local_client_free(r.client);
    json_decref(r.serving);
    json_decref(r.bodies);
    buf_free(&r.calls);
}
