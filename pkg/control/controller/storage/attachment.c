/*
 * The attach/detach controller: maintains a VolumeAttachment for each volume of a CSI driver and each node
 * where a pod needs it. The driver's attacher does the rest. Keys: names of such PersistentVolumes.
 */
#include "controller/storage/attachment_plan.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/storage/volume_internal.h"
#include "helpers/csi.h"
#include "object/storage.h"

#include <string.h>

/* What leads from a change to its keys. Only the dispatcher's thread has it. */
struct attachment_controller {
    struct controller base;
    json_t *claims;      /* by volume: its claimRef */
    json_t *attachments; /* by name: the spec */
};

static void attachment_start(struct controller *self)
{
    struct attachment_controller *c = (struct attachment_controller *)self;
    c->claims = json_object();
    c->attachments = json_object();
}

static void attachment_stop(struct controller *self)
{
    struct attachment_controller *c = (struct attachment_controller *)self;
    json_decref(c->claims);
    json_decref(c->attachments);
}

/* ---- what to look at ---- */

static void learn(json_t *known, enum client_event event, const json_t *object, const json_t *value)
{
    if (event == CLIENT_DELETED || !value)
        json_object_del(known, kube_name(object));
    else
        json_object_set_new(known, kube_name(object), json_deep_copy(value));
}

/* pod NULL: of all pods. */
static void look_at_claimed(struct attachment_controller *c, const json_t *pod)
{
    const char *volume;
    json_t *ref;
    json_object_foreach(c->claims, volume, ref)
    {
        if (!pod || (!strcmp(json_str_or_empty(ref, "namespace"), kube_namespace(pod)) &&
                     storage_pod_uses(pod, json_str_or_empty(ref, "name"))))
            controller_add(&c->base, volume);
    }
}

static void look_at_attached(struct attachment_controller *c, const json_t *node)
{
    const char *name;
    json_t *spec;
    json_object_foreach(c->attachments, name, spec)
    {
        if (!strcmp(json_str_or_empty(spec, "nodeName"), kube_name(node)))
            controller_add(&c->base, json_str_or_empty(spec, "source", "persistentVolumeName"));
    }
}

static void attachment_event(struct controller *self, const struct watched *kind, enum client_event event,
                             const json_t *object)
{
    struct attachment_controller *c = (struct attachment_controller *)self;
    const char *volume =
        kind == self->own ? json_str(object, "spec", "source", "persistentVolumeName") : NULL;
    if (volume) {
        learn(c->attachments, event, object, json_object_get(object, "spec"));
        controller_add(self, volume);
    } else if (kind->id == KIND_PERSISTENTVOLUME && csi_driver_of(object)) {
        learn(c->claims, event, object, json_at(object, "spec", "claimRef"));
        controller_add_object(self, object);
    } else if (kind->id == KIND_POD) {
        look_at_claimed(c, object);
    } else if (kind->id == KIND_NODE) {
        look_at_attached(c, object);
    } else if (!strcmp(kind->resource.resource, kube_csidrivers.resource)) {
        look_at_claimed(c, NULL);
    }
}

static void attachment_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    if (kind->id == KIND_PERSISTENTVOLUME && csi_driver_of(object))
        controller_add_object(self, object);
}

/* ---- a volume ---- */

/* wanted gets, by the name of its node, the pods that need the volume attached there. */
static int find_wanted(struct controller *self, const json_t *volume, json_t *wanted, struct err *err)
{
    const char *namespace = json_str(volume, "spec", "claimRef", "namespace");
    json_auto_t *wishes = NULL, *pods = NULL;
    size_t i;
    json_t *pod;
    int rc = csi_read_wishes(self->client, csi_driver_of(volume), &wishes, err);
    if (!rc && namespace && csi_attaches(wishes))
        rc = client_list(self->client, &kube_pods, namespace, NULL, NULL, &pods, err);
    json_array_foreach(pods, i, pod)
    {
        if (attachment_wanted_by(volume, pod))
            json_array_append(json_array_ensure(wanted, json_str_or_empty(pod, "spec", "nodeName")), pod);
    }
    return rc;
}

/* pods: those that wait for it there. */
static int tell_node(struct controller *self, const json_t *node, const json_t *volume, bool attached,
                     const json_t *pods, struct err *err)
{
    json_auto_t *list = attachment_list(node, volume, attached);
    if (!node || kube_equal(list, json_at(node, "status", "volumesAttached")))
        return 0;
    json_auto_t *patch =
        json_pack("{s{sO} s{sO}}", "metadata", "resourceVersion",
                  json_at(node, "metadata", "resourceVersion"), "status", "volumesAttached", list);
    int rc = client_patch(self->client, &kube_nodes, "status", NULL, kube_name(node), CLIENT_PATCH_MERGE,
                          patch, NULL, err);
    for (size_t i = 0; !rc && attached && i < json_array_size(pods); i++)
        event_record(self->events, json_array_get(pods, i), EVENT_NORMAL, "SuccessfulAttachVolume",
                     "AttachVolume.Attach succeeded for volume \"%s\"", kube_name(volume));
    return rc;
}

static void tell_failure(struct controller *self, const json_t *volume, const json_t *attachment,
                         const json_t *pods)
{
    const char *why = json_str(attachment, "status", "attachError", "message");
    for (size_t i = 0; why && i < json_array_size(pods); i++)
        event_record(self->events, json_array_get(pods, i), EVENT_WARNING, "FailedAttachVolume",
                     "AttachVolume.Attach failed for volume \"%s\" : %s", kube_name(volume), why);
}

/* volume NULL: it is gone, or another one has its name. pods NULL: none wants it there. */
static int keep_or_detach(struct controller *self, const json_t *volume, const json_t *attachment,
                          const json_t *pods, struct err *err)
{
    const char *name = json_str_or_empty(attachment, "spec", "nodeName");
    json_auto_t *node = NULL;
    int rc = client_get(self->client, &kube_nodes, NULL, name, &node, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *lost = volume ? NULL : attachment_lost_volume(attachment, node);
    volume = volume ?: lost;
    if (!volume)
        return 0;
    bool detach =
        !pods && attachment_may_detach(volume, node, client_liveness(self->client, name) == CLIENT_DOWN);
    bool attached = json_bool_at(attachment, "status", "attached");
    if (!attached)
        tell_failure(self, volume, attachment, pods);
    rc = tell_node(self, node, volume, attached && !detach && !kube_deleting(attachment), pods, err);
    if (!rc && detach && !kube_deleting(attachment))
        rc = client_delete(self->client, &kube_volumeattachments, NULL, kube_name(attachment), NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Takes the nodes that have the volume out of wanted. Attachments that others have made for reasons of their
 * own have other names. volume NULL: no driver has one with that key. */
static int look_at_present(struct controller *self, const char *key, const json_t *volume, json_t *wanted,
                           bool *any, struct err *err)
{
    json_auto_t *all = NULL;
    int rc = client_list(self->client, &kube_volumeattachments, NULL, NULL, NULL, &all, err);
    for (size_t i = 0; !rc && i < json_array_size(all); i++) {
        const json_t *attachment = json_array_get(all, i);
        const char *node = json_str_or_empty(attachment, "spec", "nodeName");
        mem_auto char *name = volume ? csi_attachment_name(volume, node) : NULL;
        bool same = name && !strcmp(kube_name(attachment), name);
        /* Two PersistentVolumes may stand for one volume of the driver. */
        if (!strcmp(json_str_or_empty(attachment, "spec", "source", "persistentVolumeName"), key))
            rc = keep_or_detach(self, same ? volume : NULL, attachment,
                                same ? json_object_get(wanted, node) : NULL, err);
        if (!same)
            continue;
        json_object_del(wanted, node);
        *any = true;
    }
    return rc;
}

static int attach(struct controller *self, const json_t *volume, const char *node, struct err *err)
{
    mem_auto char *name = csi_attachment_name(volume, node);
    json_auto_t *attachment =
        json_pack("{ss ss s{ss} s{ss ss s{ss}}}", "apiVersion", self->own->api_version, "kind",
                  "VolumeAttachment", "metadata", "name", name, "spec", "attacher", csi_driver_of(volume),
                  "nodeName", node, "source", "persistentVolumeName", kube_name(volume));
    int rc = client_create(self->client, &kube_volumeattachments, NULL, attachment, NULL, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

static int attachment_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                           struct err *err)
{
    (void)again_us;
    json_auto_t *volume = NULL, *wanted = json_object();
    bool any = false;
    const char *node;
    json_t *pods;
    int rc = client_get(self->client, &kube_volumes, NULL, in->key, &volume, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (!csi_driver_of(volume))
        return look_at_present(self, in->key, NULL, wanted, &any, err);
    rc = find_wanted(self, volume, wanted, err);
    if (!rc)
        rc = look_at_present(self, in->key, volume, wanted, &any, err);
    json_object_foreach(wanted, node, pods)
    {
        if (rc)
            break;
        bool may = !any || attachment_may_share(volume);
        if (may)
            rc = attach(self, volume, node, err);
        for (size_t i = 0; !may && i < json_array_size(pods); i++)
            event_record(self->events, json_array_get(pods, i), EVENT_WARNING, "FailedAttachVolume",
                         "Multi-Attach error for volume \"%s\" Volume is already exclusively attached to one "
                         "node and can't be attached to another",
                         in->key);
        any = true;
    }
    return rc;
}

const struct controller_type attachment_controller = {
    .name = "attachdetach",
    .component = "attachdetach-controller",
    .account = "attachdetach-controller",
    .size = sizeof(struct attachment_controller),
    .kind = &kube_volumeattachments,
    .keys = &kube_volumes,
    .start = attachment_start,
    .stop = attachment_stop,
    .event = attachment_event,
    .again = attachment_again,
    .sync = attachment_sync,
};
