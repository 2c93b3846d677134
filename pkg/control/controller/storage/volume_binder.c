/*
 * The volume binder: binds PersistentVolumeClaims to PersistentVolumes, and protects both from deletion while
 * they are in use. Keys: "ns/name" of a claim, "name" of a volume.
 */
#include "controller/storage/volume_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

const struct client_resource kube_claims = {"", "v1", "persistentvolumeclaims"};
const struct client_resource kube_volumes = {"", "v1", "persistentvolumes"};
const struct client_resource kube_classes = {"storage.k8s.io", "v1", "storageclasses"};
const struct client_resource kube_claim_snapshots = {STORAGE_SNAPSHOT_GROUP, "v1alpha1", "claimsnapshots"};

bool volume_is_kind(const struct watched *kind, const struct client_resource *resource)
{
    return !strcmp(kind->resource.resource, resource->resource) &&
           !strcmp(kind->resource.group, resource->group);
}

static void binder_start(struct controller *self)
{
    struct volume_binder *b = (struct volume_binder *)self;
    pthread_mutex_init(&b->lock, NULL);
    b->waiting = json_object();
}

static void binder_stop(struct controller *self)
{
    struct volume_binder *b = (struct volume_binder *)self;
    json_decref(b->waiting);
    pthread_mutex_destroy(&b->lock);
}

void volume_binder_expect(struct volume_binder *b, const char *key)
{
    pthread_mutex_lock(&b->lock);
    if (!json_object_get(b->waiting, key))
        json_set_str(b->waiting, key, "");
    pthread_mutex_unlock(&b->lock);
}

bool volume_binder_note(struct volume_binder *b, const char *key, const struct volume_news *news)
{
    pthread_mutex_lock(&b->lock);
    const char *text = news && news->message ? news->message : "";
    const char *told = json_str(b->waiting, key);
    bool is_new = !told || strcmp(told, text) != 0;
    if (news)
        json_set_str(b->waiting, key, text);
    else
        json_object_del(b->waiting, key);
    pthread_mutex_unlock(&b->lock);
    return is_new;
}

/* ---- what to look at ---- */

static void look_at_waiting(struct volume_binder *b)
{
    const char *key;
    json_t *value;
    pthread_mutex_lock(&b->lock);
    json_object_foreach(b->waiting, key, value) controller_add(&b->base, key);
    pthread_mutex_unlock(&b->lock);
}

static void claim_event(struct volume_binder *b, const json_t *claim)
{
    const char *volume = json_str_or_empty(claim, "spec", "volumeName");
    controller_add_object(&b->base, claim);
    if (*volume)
        controller_add(&b->base, volume);
    if (storage_source_of(claim) != STORAGE_FROM_CLAIM)
        return;
    mem_auto char *source =
        mem_printf("%s/%.253s", kube_namespace(claim), json_str(claim, "spec", "dataSourceRef", "name"));
    controller_add(&b->base, source); /* its deletion may wait for this clone */
}

static void volume_event(struct volume_binder *b, const json_t *volume)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    mem_auto char *claim =
        mem_printf("%s/%s", json_str_or_empty(ref, "namespace"), json_str_or_empty(ref, "name"));
    controller_add_object(&b->base, volume);
    if (ref)
        controller_add(&b->base, claim);
    else
        look_at_waiting(b);
}

/* A claim that is deleted waits for the pods that use it. */
static void look_at_claims_of(struct volume_binder *b, const json_t *pod)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, volume, &own);
        if (!claim)
            continue;
        mem_auto char *key = mem_printf("%s/%s", kube_namespace(pod), claim);
        controller_add(&b->base, key);
    }
}

static void binder_event(struct controller *self, const struct watched *kind, enum client_event event,
                         const json_t *object)
{
    struct volume_binder *b = (struct volume_binder *)self;
    if (kind == self->own)
        claim_event(b, object);
    else if (kind->id == KIND_PERSISTENTVOLUME)
        volume_event(b, object);
    else if (kind->id == KIND_STORAGECLASS || volume_is_kind(kind, &kube_claim_snapshots))
        look_at_waiting(b);
    else if (kind->id == KIND_POD && (event == CLIENT_DELETED ||
                                      json_int_or(-1, object, "metadata", "deletionGracePeriodSeconds") == 0))
        look_at_claims_of(b, object);
}

static void binder_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind == self->own || kind->id == KIND_PERSISTENTVOLUME)
        controller_add_object(self, object);
}

static void binder_left_out(struct controller *self, const char *key)
{
    volume_binder_note((struct volume_binder *)self, key, NULL);
}

/* ---- what both have ---- */

void volume_set_annotation(json_t *object, const char *name, const char *value)
{
    json_set_str(json_object_ensure(json_object_ensure(object, "metadata"), "annotations"), name, value);
}

int volume_let_go(struct controller *self, const struct client_resource *resource, json_t *object,
                  const char *finalizer, struct err *err)
{
    json_t *list = json_at(object, "metadata", "finalizers");
    size_t before = json_array_size(list);
    for (size_t i = before; i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(list, i)), finalizer))
            json_array_remove(list, i);
    if (json_array_size(list) == before)
        return 0;
    int rc = client_update(self->client, resource, NULL, object, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Volumes that were for a claim that is gone have to be told so. */
static int claim_gone(struct volume_binder *b, const char *key, struct err *err)
{
    json_auto_t *volumes = NULL;
    size_t i;
    json_t *volume;
    volume_binder_note(b, key, NULL);
    int rc = client_list(b->base.client, &kube_volumes, NULL, NULL, NULL, &volumes, err);
    json_array_foreach(volumes, i, volume)
    {
        const json_t *ref = json_at(volume, "spec", "claimRef");
        mem_auto char *claim =
            mem_printf("%s/%s", json_str_or_empty(ref, "namespace"), json_str_or_empty(ref, "name"));
        if (ref && !strcmp(claim, key))
            controller_add_object(&b->base, volume);
    }
    return rc;
}

static int binder_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    (void)again_us;
    struct volume_binder *b = (struct volume_binder *)self;
    mem_auto char *parts = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(parts, &namespace, &name);
    const struct client_resource *resource = *namespace ? &kube_claims : &kube_volumes;
    json_auto_t *object = NULL;
    int rc = client_get(self->client, resource, *namespace ? namespace : NULL, name, &object, err);
    if (rc == ERR_NOT_FOUND)
        return *namespace ? claim_gone(b, in->key, err) : 0;
    if (rc)
        return rc;
    return *namespace ? volume_sync_claim(b, in->key, object, err) : volume_sync_volume(b, object, err);
}

const struct controller_type volume_binder_controller = {
    .name = "volume-binder",
    .component = "persistentvolume-controller",
    .account = "persistent-volume-binder",
    .needs = NEEDS(KIND_PERSISTENTVOLUME) | NEEDS(KIND_POD),
    .size = sizeof(struct volume_binder),
    .kind = &kube_claims,
    .start = binder_start,
    .stop = binder_stop,
    .event = binder_event,
    .again = binder_again,
    .left_out = binder_left_out,
    .sync = binder_sync,
};
