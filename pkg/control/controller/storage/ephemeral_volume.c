/*
 * The ephemeral volume controller: creates a claim for each `ephemeral` volume of a pod, which is deleted
 * with the pod. Keys: "ns/name" of such pods.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

static bool brings_claims(const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (json_object_get(volume, "ephemeral"))
            return true;
    }
    return false;
}

static void ephemeral_event(struct controller *self, const struct watched *kind, enum client_event event,
                            const json_t *object)
{
    bool waits = !strcmp(json_str_or_empty(object, "status", "phase"), "Pending");
    if (kind->id == KIND_POD && event != CLIENT_DELETED && waits && brings_claims(object))
        controller_add_object(self, object);
}

/* One that is there may be somebody else's; then the pod is told so by whoever would mount it. */
static int make_claim(struct controller *self, const json_t *pod, const json_t *volume, const char *name,
                      struct err *err)
{
    const json_t *template = json_at(volume, "ephemeral", "volumeClaimTemplate");
    json_auto_t *there = NULL;
    int rc = client_get(self->client, &claims, kube_namespace(pod), name, &there, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *claim =
        json_pack("{ss ss s{ss sO* sO* s[o]} sO*}", "apiVersion", "v1", "kind", "PersistentVolumeClaim",
                  "metadata", "name", name, "labels", json_at(template, "metadata", "labels"), "annotations",
                  json_at(template, "metadata", "annotations"), "ownerReferences",
                  kube_controller_ref("v1", "Pod", pod), "spec", json_object_get(template, "spec"));
    rc = client_create(self->client, &claims, kube_namespace(pod), claim, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

static int ephemeral_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    (void)again_us;
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    json_auto_t *pod = NULL;
    int rc = client_get(self->client, &kube_pods, namespace, name, &pod, err);
    if (rc || kube_deleting(pod))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, volume, &own);
        rc = rc || !own ? rc : make_claim(self, pod, volume, claim, err);
    }
    return rc;
}

const struct controller_type ephemeral_volume_controller = {
    .name = "ephemeral-volume",
    .account = "ephemeral-volume-controller",
    .size = sizeof(struct controller),
    .kind = &claims, /* which older releases do not make */
    .keys = &kube_pods,
    .event = ephemeral_event,
    .sync = ephemeral_sync,
};
