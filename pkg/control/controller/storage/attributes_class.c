/* Blocks the deletion of a VolumeAttributesClass while a claim or a volume names it. Keys: its name. */
#include "controller/storage/volume_internal.h"

#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

static const struct client_resource classes = {"storage.k8s.io", "v1", "volumeattributesclasses"};

struct class_controller {
    struct controller base;
    json_t *going; /* the names of those that are being deleted; the dispatcher's thread */
};

static void class_start(struct controller *self)
{
    ((struct class_controller *)self)->going = json_object();
}

static void class_stop(struct controller *self)
{
    json_decref(((struct class_controller *)self)->going);
}

static void class_event(struct controller *self, const struct watched *kind, enum client_event event,
                        const json_t *object)
{
    json_t *going = ((struct class_controller *)self)->going, *value;
    const char *name;
    if (kind == self->own && event != CLIENT_DELETED && kube_deleting(object))
        json_object_set_new(going, kube_name(object), json_true());
    else if (kind == self->own)
        json_object_del(going, kube_name(object));
    else if (kind->id != KIND_PERSISTENTVOLUME && strcmp(kind->resource.resource, kube_claims.resource) != 0)
        return;
    json_object_foreach(going, name, value) controller_add(self, name);
}

static int find_users(struct controller *self, const struct client_resource *resource, const char *class,
                      bool *used, struct err *err)
{
    json_auto_t *all = NULL;
    size_t i;
    json_t *user;
    int rc = client_list(self->client, resource, NULL, NULL, NULL, &all, err);
    json_array_foreach(all, i, user)
    {
        const json_t *status = json_object_get(user, "status");
        *used |= !strcmp(json_str_or_empty(user, "spec", "volumeAttributesClassName"), class) ||
                 !strcmp(json_str_or_empty(status, "currentVolumeAttributesClassName"), class) ||
                 !strcmp(json_str_or_empty(status, "modifyVolumeStatus", "targetVolumeAttributesClassName"),
                         class);
    }
    return rc;
}

static int class_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    (void)again_us;
    json_auto_t *class = NULL;
    bool used = false;
    int rc = client_get(self->client, &classes, NULL, in->key, &class, err);
    if (rc || !kube_deleting(class))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    rc = find_users(self, &kube_claims, in->key, &used, err);
    if (!rc)
        rc = find_users(self, &kube_volumes, in->key, &used, err);
    return rc || used ? rc : volume_let_go(self, &classes, class, STORAGE_ATTRIBUTES_FINALIZER, err);
}

const struct controller_type attributes_class_controller = {
    .name = "volumeattributesclass-protection",
    .account = "volumeattributesclass-protection-controller",
    .size = sizeof(struct class_controller),
    .kind = &classes,
    .start = class_start,
    .stop = class_stop,
    .event = class_event,
    .sync = class_sync,
};
