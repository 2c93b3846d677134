/* See claims.h. */
#include "scheduler/claims.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"
#include "object/storage.h"

#include <string.h>

static const struct client_resource claim_resource = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volume_resource = {"", "v1", "persistentvolumes"};
static const struct client_resource class_resource = {"storage.k8s.io", "v1", "storageclasses"};

/* Appends the object; one that is not there is no error. */
static int read_one(struct client *client, const struct client_resource *resource, const char *namespace,
                    const char *name, json_t *list, struct err *err)
{
    json_t *object = NULL;
    int rc = client_get(client, resource, namespace, name, &object, err);
    if (object)
        json_array_append_new(list, object);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int read_claims(struct client *client, const json_t *pod, json_t *claims, bool *any, struct err *err)
{
    size_t i;
    json_t *volume;
    int rc = 0;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, volume, &own);
        if (!name)
            continue;
        *any = true;
        rc = rc ? rc : read_one(client, &claim_resource, kube_namespace(pod), name, claims, err);
    }
    return rc;
}

/* All where a claim has none yet, else theirs. */
static int read_volumes(struct client *client, const json_t *claims, json_t **volumes, json_t **classes,
                        struct err *err)
{
    size_t i;
    json_t *claim;
    bool open = false;
    json_array_foreach(claims, i, claim) open |= !kube_annotation(claim, STORAGE_BOUND);
    if (open) {
        int rc = client_list(client, &volume_resource, NULL, NULL, NULL, volumes, err);
        return rc ? rc : client_list(client, &class_resource, NULL, NULL, NULL, classes, err);
    }
    *volumes = json_array();
    int rc = 0;
    json_array_foreach(claims, i, claim) rc =
        rc ? rc
           : read_one(client, &volume_resource, NULL, json_str_or_empty(claim, "spec", "volumeName"),
                      *volumes, err);
    return rc;
}

/* Nothing is read for volumes that are no driver's. */
static int read_drivers(struct sched_claims *claims, struct client *client, struct err *err)
{
    json_auto_t *nodes = NULL;
    int rc = 0;
    for (size_t i = 0; !rc && i < claims->count; i++) {
        struct sched_claim *item = &claims->items[i];
        const char *driver = sched_claim_driver(item);
        json_auto_t *wishes = NULL;
        if (driver && !nodes)
            rc = client_list(client, &kube_csinodes, NULL, NULL, NULL, &nodes, err);
        if (!rc && driver)
            rc = csi_read_wishes(client, driver, &wishes, err);
        if (json_bool_at(wishes, "preventPodSchedulingIfMissing"))
            sched_claim_note_nodes(item, nodes);
        if (item->class && json_bool_at(wishes, "storageCapacity"))
            rc = client_list(client, &kube_csistoragecapacities, NULL, NULL, NULL, &item->capacities, err);
    }
    sched_claims_note_limits(claims, nodes);
    return rc;
}

/* Until the snapshot is made, its claim's node counts. Without the node, only servers and allowed agents do.
 */
static void read_snapshot_node(struct sched_claim *item, struct client *client)
{
    static const struct client_resource snapshots = {STORAGE_SNAPSHOT_GROUP, "v1alpha1", "claimsnapshots"};
    const char *namespace = kube_namespace(item->claim), *name = storage_snapshot_of(item->claim);
    json_auto_t *snapshot = NULL, *source = NULL;
    if (!item->class || !name || client_get(client, &snapshots, namespace, name, &snapshot, NULL))
        return;
    const char *node = json_str(snapshot, "status", "node");
    if (!node)
        client_get(client, &claim_resource, namespace, json_str_or_empty(snapshot, "spec", "claim"), &source,
                   NULL);
    item->snapshot_node = mem_strdup(node ?: kube_annotation(source, STORAGE_SELECTED_NODE));
}

int sched_claims_read_mounted(struct sched_claims *claims, struct client *client, struct err *err)
{
    json_auto_t *pods = NULL, *volumes = NULL;
    int rc = client_list(client, &kube_pods, NULL, NULL, NULL, &pods, err);
    if (!rc)
        rc = client_list(client, &volume_resource, NULL, NULL, NULL, &volumes, err);
    sched_claims_note_mounted(claims, pods, volumes);
    return rc;
}

int sched_claims_read(struct sched_claims **out, struct client *client, const json_t *pod, struct err *err)
{
    json_t *claims = json_array(), *volumes = NULL, *classes = NULL;
    bool any = false;
    *out = NULL;
    int rc = read_claims(client, pod, claims, &any, err);
    if (!rc && any)
        rc = read_volumes(client, claims, &volumes, &classes, err);
    if (!rc && any) {
        *out = sched_claims_new(pod, claims, volumes, classes);
        for (size_t i = 0; i < (*out)->count; i++)
            read_snapshot_node(&(*out)->items[i], client);
        return read_drivers(*out, client, err);
    }
    json_decref(claims);
    json_decref(volumes);
    json_decref(classes);
    return rc;
}

/* ---- asking ---- */

/* The binder completes it. The version that was read is a precondition. */
static int keep_volume(struct client *client, const json_t *chosen, const json_t *claim, struct err *err)
{
    if (json_at(chosen, "spec", "claimRef", "uid"))
        return 0;
    json_auto_t *volume = json_deep_copy(chosen);
    json_t *spec = json_object_get(volume, "spec");
    if (!json_object_get(spec, "claimRef"))
        json_set_str(json_object_ensure(json_object_get(volume, "metadata"), "annotations"), STORAGE_CHOSEN,
                     "yes");
    json_object_set_new(spec, "claimRef",
                        json_pack("{ss ss ss ss ss}", "kind", "PersistentVolumeClaim", "namespace",
                                  kube_namespace(claim), "name", kube_name(claim), "uid", kube_uid(claim),
                                  "apiVersion", "v1"));
    return client_update(client, &volume_resource, NULL, volume, NULL, err);
}

static int select_node(struct client *client, const json_t *claim, const char *node, struct err *err)
{
    const char *selected = kube_annotation(claim, STORAGE_SELECTED_NODE);
    if (selected && !strcmp(selected, node))
        return 0;
    json_auto_t *patch = json_pack("{s{ss ss s{ss}}}", "metadata", "uid", kube_uid(claim), "resourceVersion",
                                   json_str_or_empty(claim, "metadata", "resourceVersion"), "annotations",
                                   STORAGE_SELECTED_NODE, node);
    return client_patch(client, &claim_resource, NULL, kube_namespace(claim), kube_name(claim),
                        CLIENT_PATCH_MERGE, patch, NULL, err);
}

int sched_claims_ask(const struct sched_claims *claims, struct client *client, const struct sched_node *node,
                     struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < claims->count; i++) {
        const struct sched_claim *item = &claims->items[i];
        const json_t *choice = item->class ? sched_claims_choice(claims, i, node) : NULL;
        if (choice)
            rc = keep_volume(client, choice, item->claim, err);
        else if (item->class)
            rc = select_node(client, item->claim, node->name, err);
    }
    return rc;
}
