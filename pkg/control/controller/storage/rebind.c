/*
 * Converts a claim to another class, or swaps the volumes of two claims, as rebind_plan.h decides. Keys: the
 * name of a volume with REBIND_RECORD, and "ns/name" of a temporary claim.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "controller/storage/rebind_plan.h"
#include "controller/storage/volume_internal.h"
#include "object/storage_rebind.h"

#include <string.h>

#define LOOK_US INT64_C(500000) /* for pods and Events, only while a request is in progress */

static void rebind_event(struct controller *self, const struct watched *kind, enum client_event event,
                         const json_t *object)
{
    bool is_claim = volume_is_kind(kind, &kube_claims);
    if (event == CLIENT_DELETED)
        return;
    if (kind == self->own ? kube_annotation(object, REBIND_RECORD) != NULL
                          : is_claim && rebind_is_temporary(object))
        controller_add_object(self, object);
    const char *converted = is_claim || volume_is_kind(kind, &kube_claim_snapshots)
                                ? kube_annotation(object, REBIND_CONVERTS)
                                : NULL;
    if (converted && strlen(converted) < KUBE_KEY_MAX)
        controller_add(self, converted);
}

/* ---- reading ---- */

/* One sync. It owns the objects that it has read, and reads nothing after the first failure. */
struct pass {
    struct controller *self;
    json_t *objects;
    struct err *err;
    int rc;
};

static const json_t *own(struct pass *p, json_t *object)
{
    if (object)
        json_array_append_new(p->objects, object);
    return object;
}

/* A name from an annotation may be no valid one. */
static const json_t *get(struct pass *p, const struct client_resource *resource, const char *namespace,
                         const char *name)
{
    json_t *object = NULL;
    if (p->rc || !name || !*name || (namespace && !*namespace))
        return NULL;
    int rc = client_get(p->self->client, resource, namespace, name, &object, p->err);
    p->rc = rc == ERR_NOT_FOUND || rc == ERR_BAD_REQUEST ? 0 : rc;
    return own(p, object);
}

static const json_t *list(struct pass *p, const struct client_resource *resource, const char *namespace,
                          const char *fields)
{
    json_t *items = NULL;
    p->rc = p->rc ?: client_list(p->self->client, resource, namespace, NULL, fields, &items, p->err);
    return own(p, items);
}

static struct rebind_view read_view(struct pass *p, const json_t *volume, const json_t *record)
{
    const char *namespace = json_str_or_empty(volume, "spec", "claimRef", "namespace");
    mem_auto char *other = rebind_other_name(record);
    struct partition_view side;
    client_partition(p->self->client, NULL, &side);
    struct rebind_view v = {.volume = volume, .majority = side.majority};
    v.claim = get(p, &kube_claims, namespace, json_str(volume, "spec", "claimRef", "name"));
    v.other = get(p, &kube_claims, namespace, other);
    v.new_volume = get(p, &kube_volumes, NULL, rebind_new_volume_name(record, v.other));
    v.class = get(p, &kube_classes, NULL, json_str(record, "class"));
    v.pods = v.other ? list(p, &kube_pods, namespace, NULL) : NULL;
    if (v.class && v.other) {
        mem_auto char *fields =
            mem_printf("reason=ProvisioningFailed,involvedObject.uid=%s", kube_uid(v.other));
        v.snapshot = get(p, &kube_claim_snapshots, namespace, other);
        v.failures = list(p, &kube_events, namespace, fields);
    }
    return v;
}

/* ---- writing ---- */

static int write_step(struct controller *self, const struct rebind_step *step, struct err *err)
{
    static const struct client_resource *const resources[] = {[REBIND_VOLUME] = &kube_volumes,
                                                              [REBIND_CLAIM] = &kube_claims,
                                                              [REBIND_SNAPSHOT] = &kube_claim_snapshots,
                                                              [REBIND_POD] = &kube_pods};
    const struct client_resource *resource = resources[step->kind];
    const char *namespace = kube_namespace(step->object);
    if (step->verb == REBIND_CREATE)
        return client_create(self->client, resource, namespace, step->object, NULL, err);
    if (step->verb == REBIND_UPDATE)
        return client_update(self->client, resource, NULL, step->object, NULL, err);
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(step->object));
    return client_delete(self->client, resource, namespace, kube_name(step->object), options, err);
}

/* Frees the step. claim: for its news; may be NULL. */
static int take_step(struct pass *p, struct rebind_step step, const json_t *claim, int64_t *again_us)
{
    int rc = p->rc ?: step.verb == REBIND_WAIT ? 0 : write_step(p->self, &step, p->err);
    if (!rc && claim && step.news.reason)
        event_record_kind(p->self->events, "v1", "PersistentVolumeClaim", claim, step.news.type,
                          step.news.reason, "%s", step.news.message);
    *again_us = step.verb == REBIND_WAIT ? LOOK_US : 1;
    rebind_step_free(&step);
    return rc;
}

/* ---- a key ---- */

static int sync_request(struct pass *p, const json_t *volume, const json_t *record, int64_t *again_us)
{
    struct rebind_view v = read_view(p, volume, record);
    int rc = p->rc ?: take_step(p, rebind_decide(&v), v.claim, again_us);
    if (p->rc || (rc != ERR_FORBIDDEN && rc != ERR_INVALID && rc != ERR_BAD_REQUEST && rc != ERR_TOO_LARGE))
        return rc;
    mem_auto char *refusal = mem_strdup(p->err->message);
    v.refusal = refusal;
    return take_step(p, rebind_decide(&v), v.claim, again_us);
}

/* The old volume is read before the claim, which has its final volume by the time that the request ends. */
static int sync_volume(struct pass *p, const char *name, int64_t *again_us)
{
    const json_t *volume = get(p, &kube_volumes, NULL, name);
    json_auto_t *record = rebind_record(volume);
    if (!kube_annotation(volume, REBIND_RECORD))
        return p->rc;
    if (!json_str(record, "replaces"))
        return sync_request(p, volume, record, again_us);
    const json_t *old = get(p, &kube_volumes, NULL, json_str(record, "replaces"));
    const json_t *claim = get(p, &kube_claims, json_str_or_empty(volume, "spec", "claimRef", "namespace"),
                              json_str(record, "claim"));
    return take_step(p, rebind_clean_volume(volume, old, claim), NULL, again_us);
}

static int sync_claim(struct pass *p, const char *namespace, const char *name, int64_t *again_us)
{
    const json_t *claim = get(p, &kube_claims, namespace, name);
    if (!rebind_is_temporary(claim) || kube_deleting(claim))
        return p->rc;
    const json_t *old = get(p, &kube_volumes, NULL, kube_annotation(claim, REBIND_CONVERTS));
    const json_t *volume = get(p, &kube_volumes, NULL, json_str(claim, "spec", "volumeName"));
    return take_step(p, rebind_clean_claim(claim, old, volume), NULL, again_us);
}

static int rebind_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    mem_auto char *key = mem_strdup(in->key);
    json_auto_t *objects = json_array();
    struct pass p = {.self = self, .objects = objects, .err = err};
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    return *namespace ? sync_claim(&p, namespace, name, again_us) : sync_volume(&p, name, again_us);
}

const struct controller_type volume_rebind_controller = {
    .name = "volume-rebind",
    .component = REBIND_ACCOUNT,
    .account = REBIND_ACCOUNT,
    .size = sizeof(struct controller),
    .kind = &kube_volumes,
    .event = rebind_event,
    .sync = rebind_sync,
};
