/* See agent_value_plan.h. */
#include "admission/agent_value_plan.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "codec/json_shape.h"
#include "helpers/claim_refusals.h"
#include "helpers/network.h"
#include "helpers/node_features.h"
#include "mirror/mirror_network.h"
#include "mirror/mirror_record.h"
#include "object/patch/patch.h"
#include "object/storage.h"
#include "replication/copy.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define KIB 1024
#define NAME_LENGTH_MAX 253
#define NEW_VOLUME_MAX_KIB 16
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static int check_shape(const char *what, const json_t *value, const json_t *before,
                       const struct json_shape *shape, struct err *err)
{
    struct err why;
    return json_shape_check(value, before, shape, &why)
               ? err_set(err, ERR_FORBIDDEN, "write this value to %s: %s", what, why.message)
               : 0;
}

static int check_annotation(const json_t *object, const json_t *old, const struct json_shape *shape,
                            struct err *err)
{
    return check_shape(shape->name, json_at(object, "metadata", "annotations", shape->name),
                       json_at(old, "metadata", "annotations", shape->name), shape, err);
}

/* ---- sizes ---- */

static const struct size_limit_of_kind {
    const char *resource;
    bool only_status; /* else the whole object is the agent's */
    size_t max_kib, managed_max_kib;
} size_limits[] = {
    {"claimsnapshots", true, 16, 256},
    {"csinodes", false, 256, 256},
    {"leases", false, 16, 16},
    {"nodes", true, 256, 512},
    {"persistentvolumeclaims", true, 32, 256},
    {"persistentvolumes", true, 16, 256},
    {"podcertificaterequests", false, 512, 512},
    {"pods", true, 1024, 1024},
};

static int check_growth(const char *what, const json_t *value, const json_t *before, size_t max_kib,
                        struct err *err)
{
    size_t len = json_compact_length(value);
    return len > max_kib * KIB && len > json_compact_length(before)
               ? err_set(err, ERR_FORBIDDEN, "make %s larger than %zu KiB", what, max_kib)
               : 0;
}

int agent_check_size(const char *resource, const json_t *object, const json_t *old, struct err *err)
{
    for (const struct size_limit_of_kind *l = size_limits; l < size_limits + COUNT(size_limits); l++) {
        if (strcmp(l->resource, resource) != 0)
            continue;
        int rc = l->only_status ? check_growth("the status", json_at(object, "status"),
                                               json_at(old, "status"), l->max_kib, err)
                                : check_growth("the object", object, old, l->max_kib, err);
        return rc
                   ?: check_growth("metadata.managedFields", json_at(object, "metadata", "managedFields"),
                                   json_at(old, "metadata", "managedFields"), l->managed_max_kib, err);
    }
    return 0;
}

/* ---- its Node ---- */

/* Together they leave space for those of servers. admission_node_billing bounds the others. */
static const struct json_shape node_annotations[] = {
    {NETWORK_LINK, JSON_SHAPE_TEXT, .max = 1024},
    {NETWORK_INGRESS_PORTS, JSON_SHAPE_TEXT, .max = 1024},
    {NETWORK_INGRESS_YIELDS, JSON_SHAPE_TEXT, .max = 1024},
    {NETWORK_GATEWAY_PORTS, JSON_SHAPE_TEXT, .max = 2048},
    {NEEDS_OWN_NODE, JSON_SHAPE_TEXT, .max = 512},
    {NEEDS_SYSCTLS, JSON_SHAPE_TEXT, .max = 16384},
    {PARTITION_PROBE, JSON_SHAPE_TEXT, .max = 512},
    {"katena.io/hardware-labels", JSON_SHAPE_TEXT, .max = 16384},
    {"csi.volume.kubernetes.io/nodeid", JSON_SHAPE_TEXT, .max = 16384},
    {"volumes.kubernetes.io/controller-managed-attach-detach", JSON_SHAPE_NAME, .max = 8},
};

int agent_check_node_annotations(const json_t *node, const json_t *old, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && i < COUNT(node_annotations); i++)
        rc = check_annotation(node, old, &node_annotations[i], err);
    return rc;
}

/* The caller's; NULL: it has none. */
static char *wireguard_key_of(const json_t *node)
{
    const char *mark = strstr(kube_annotation(node, NETWORK_LINK) ?: "", NETWORK_LINK_WIREGUARD);
    const char *key = mark ? mark + strlen(NETWORK_LINK_WIREGUARD) : NULL;
    return key ? mem_strndup(key, strspn(key, "0123456789abcdef")) : NULL;
}

/* No node uses a key that two Nodes have. That of another agent is not refused, because an agent that has
 * joined again under a new name would not start. */
int agent_check_node_key(const json_t *node, const json_t *nodes, struct err *err)
{
    mem_auto char *key = wireguard_key_of(node);
    for (size_t i = 0; key && i < json_array_size(nodes); i++) {
        const json_t *other = json_array_get(nodes, i);
        mem_auto char *taken = node_is_agent(other) ? NULL : wireguard_key_of(other);
        if (taken && !strcmp(taken, key))
            return err_set(err, ERR_FORBIDDEN, "have the WireGuard key of server %s", kube_name(other));
    }
    return 0;
}

/* ---- claims and snapshots ---- */

/* Those of a claim that no agent writes; a new array. */
static json_t *conditions_of_others(const json_t *claim)
{
    json_t *others = json_array(), *condition;
    size_t i;
    json_array_foreach(json_at(claim, "status", "conditions"), i, condition)
    {
        const char *type = json_str_or_empty(condition, "type");
        if (strcmp(type, "Kept") != 0 && !strstr(type, "Resiz")) /* as csi_expanded_claim tells them */
            json_array_append(others, condition);
    }
    return others;
}

static bool changes(const json_t *object, const json_t *old, const char *part, const char *member)
{
    return !kube_equal(json_at(object, part, member), json_at(old, part, member));
}

bool agent_only_refuses(const json_t *claim, const json_t *old, const char *agent)
{
    static const char *const of_server[] = {"managedFields", "resourceVersion"};
    bool refuses = local_volume_wanted(old, agent);
    if (!claim || (!refuses && !local_volume_refused(old, agent)))
        return false;
    json_auto_t *patch = refuses ? claim_refusal_patch(old, agent) : claim_withdrawal_patch(old, agent);
    json_auto_t *patched = NULL;
    if (patch_merge(old, patch, &patched, &(struct err){0}))
        return false;
    json_auto_t *expected = json_deep_copy(patched), *actual = json_deep_copy(claim);
    for (size_t i = 0; i < COUNT(of_server); i++) {
        json_object_del(json_at(expected, "metadata"), of_server[i]);
        json_object_del(json_at(actual, "metadata"), of_server[i]);
    }
    return json_equal(actual, expected);
}

/* A ResourceQuota counts allocatedResources, and a request cannot be lowered to the capacity or below. */
int agent_check_claim_status(const json_t *claim, const json_t *old, const json_t *volume, struct err *err)
{
    const json_t *capacity = json_at(claim, "status", "capacity");
    json_auto_t *now = conditions_of_others(claim), *before = conditions_of_others(old);
    if (!json_equal(now, before))
        return err_set(err, ERR_FORBIDDEN, "modify conditions other than Kept and those of a resize");
    if (changes(claim, old, "status", "allocatedResources"))
        return err_set(err, ERR_FORBIDDEN, "modify status.allocatedResources");
    if (changes(claim, old, "status", "capacity") &&
        (json_object_size(capacity) != 1 ||
         storage_size(capacity) < storage_size(json_at(old, "status", "capacity")) ||
         storage_size(capacity) > storage_size(json_at(volume, "spec", "capacity"))))
        return err_set(err, ERR_FORBIDDEN, "modify status.capacity, except to raise it to the volume's");
    return 0;
}

int agent_check_snapshot_status(const json_t *snapshot, const json_t *old, const json_t *volume,
                                struct err *err)
{
    const char *copy = json_str(snapshot, "status", "copy");
    json_auto_t *size = json_pack("{sO*}", "storage", json_at(snapshot, "status", "restoreSize"));
    if (copy && changes(snapshot, old, "status", "copy") && !copy_named(&(struct blob){0}, copy))
        return err_set(err, ERR_FORBIDDEN, "put anything but the id of a copy into status.copy");
    if (changes(snapshot, old, "status", "restoreSize") &&
        (storage_size(size) < 0 || storage_size(size) > storage_size(json_at(volume, "spec", "capacity"))))
        return err_set(err, ERR_FORBIDDEN, "set a status.restoreSize beyond the volume's capacity");
    return 0;
}

/* ---- volumes ---- */

static const struct json_shape retained_members[] = {
    {"reason", JSON_SHAPE_NAME, .max = 64},
    {"claim", JSON_SHAPE_NAME, .max = NAME_LENGTH_MAX},
    {"claimUID", JSON_SHAPE_NAME, .max = NAME_LENGTH_MAX},
    {"namespaceUID", JSON_SHAPE_NAME, .max = NAME_LENGTH_MAX},
    {"node", JSON_SHAPE_NAME, .max = NAME_LENGTH_MAX},
    {"time", .type = JSON_SHAPE_TIME},
    {"bytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"changedBytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"volumeChangedBytes", JSON_SHAPE_COUNT, .max = INT64_MAX},
    {"reclaimPolicy", JSON_SHAPE_NAME, .max = 16},
    {"keptClass", JSON_SHAPE_NAME, .max = NAME_LENGTH_MAX},
    {"volumeCreated", .type = JSON_SHAPE_TIME},
    {"swapped", .type = JSON_SHAPE_BOOL},
    {0},
};

/* Those that hold no JSON, and that an update may change. */
static const struct json_shape volume_annotations[] = {
    {RETAINED_SWAP_ERROR, JSON_SHAPE_TEXT, .max = ERR_MESSAGE_MAX},
    {STORAGE_CONVERT_ERROR, JSON_SHAPE_TEXT, .max = ERR_MESSAGE_MAX},
    {LOCAL_COPY_ON_WRITE, JSON_SHAPE_NAME, .max = 16},
    {STORAGE_IMAGE_FORMAT, JSON_SHAPE_NAME, .max = 16},
};

static int check_retained_record(const json_t *volume, const json_t *old, struct err *err)
{
    static const struct json_shape shape = {.type = JSON_SHAPE_OBJECT, .inner = retained_members};
    const char *text = kube_annotation(volume, RETAINED_RECORD);
    if (!text || !strcmp(text, kube_annotation(old, RETAINED_RECORD) ?: ""))
        return 0;
    json_auto_t *record = retained_record(volume), *before = old ? retained_record(old) : NULL;
    if (!json_is_compact_text_of(text, record))
        return err_set(err, ERR_FORBIDDEN, "write anything but a record in compact JSON to " RETAINED_RECORD);
    return check_shape(RETAINED_RECORD, record, before, &shape, err);
}

/* Other nodes name files after its last component. */
static int check_path(const json_t *volume, const json_t *old, struct err *err)
{
    static const struct json_shape shape = {.type = JSON_SHAPE_PATH, .max = PATH_MAX};
    const json_t *path =
        json_at(volume, "spec", "local", "path") ?: json_at(volume, "spec", "hostPath", "path");
    if (old && !strcmp(local_volume_path(volume), local_volume_path(old)))
        return 0;
    if (!local_volume_has_own_directory(volume))
        return err_set(err, ERR_FORBIDDEN, "point a volume to a directory that is not named after it");
    return check_shape("the path", path, NULL, &shape, err);
}

/* The tenant is charged for it. mirror_check_update decides for a mirrored volume. */
static int check_capacity(const json_t *volume, const json_t *old, const json_t *claim, struct err *err)
{
    int64_t size = storage_size(json_at(volume, "spec", "capacity"));
    if (!old || storage_is_mirrored(old) || !changes(volume, old, "spec", "capacity"))
        return 0;
    return storage_is_for(old, claim) && size >= storage_size(json_at(old, "spec", "capacity")) &&
                   size <= storage_size(json_at(claim, "spec", "resources", "requests"))
               ? 0
               : err_set(err, ERR_FORBIDDEN,
                         "modify spec.capacity, except to raise it to the claim's request");
}

int agent_check_volume_values(const json_t *volume, const json_t *old, const json_t *claim, struct err *err)
{
    int rc = check_path(volume, old, err) ?: check_capacity(volume, old, claim, err);
    for (size_t i = 0; !rc && i < COUNT(volume_annotations); i++)
        rc = check_annotation(volume, old, &volume_annotations[i], err);
    if (!rc && !old && json_array_size(json_at(volume, "metadata", "ownerReferences")))
        return err_set(err, ERR_FORBIDDEN, "set metadata.ownerReferences on a volume");
    return rc ?: check_retained_record(volume, old, err)
                  ?: check_growth("the spec", json_at(volume, "spec"), json_at(old, "spec"),
                                  NEW_VOLUME_MAX_KIB, err);
}

/* These decide how much other nodes store and copy, and when they take over. */
static bool has_parameters_of(const json_t *volume, const json_t *class)
{
    static const char *const names[] = {"copies", "every", "failoverAfter", "freezeAtMost"};
    for (size_t i = 0; i < COUNT(names); i++) {
        mem_auto char *key = mem_printf("kept.katena.io/%s", names[i]);
        if (!kube_equal(json_at(volume, "metadata", "annotations", key),
                        json_at(class, "parameters", names[i])))
            return false;
    }
    return true;
}

/* A claim that names its volume gets it back from the trash, with whatever that had. */
int agent_check_provisioned(const json_t *volume, const json_t *claim, const json_t *class, struct err *err)
{
    const json_t *spec = json_at(volume, "spec"), *wanted = json_at(claim, "spec");
    if (*json_str_or_empty(wanted, "volumeName"))
        return 0;
    if (storage_size(json_at(spec, "capacity")) != storage_size(json_at(wanted, "resources", "requests")) ||
        !json_equal(json_at(spec, "accessModes"), json_at(wanted, "accessModes")) ||
        !strcmp(json_str_or_empty(spec, "volumeMode"), "Block") ||
        strcmp(storage_class(volume), storage_class(claim)) != 0)
        return err_set(err, ERR_FORBIDDEN, "create a volume of another size, mode or class than its claim");
    if (!json_equal(json_at(spec, "persistentVolumeReclaimPolicy"), json_at(class, "reclaimPolicy")) ||
        !has_parameters_of(volume, class))
        return err_set(err, ERR_FORBIDDEN,
                       "create a volume with another reclaim policy or other parameters than its class");
    return check_growth("the metadata", json_at(volume, "metadata"), NULL, NEW_VOLUME_MAX_KIB, err);
}

/* The replicas on other nodes would be deleted with it. */
int agent_check_volume_deletion(const json_t *volume, const json_t *claim, struct err *err)
{
    bool has_claim = claim && storage_is_for(volume, claim) &&
                     (!kube_deleting(claim) || *json_str_or_empty(claim, "spec", "volumeName"));
    return has_claim ? err_set(err, ERR_FORBIDDEN, "delete a volume whose claim exists") : 0;
}

/* ---- mirrored volumes ---- */

static bool changes_id(const json_t *record, const json_t *before)
{
    return !kube_equal(json_at(record, "id"), json_at(before, "id"));
}

static bool changes_key(const json_t *record, const json_t *before, const char *agent)
{
    const json_t *key = json_at(record, "replicas", agent, "key");
    return key && !json_equal(key, json_at(before, "replicas", agent, "key"));
}

bool agent_changes_mirror_identity(const json_t *volume, const json_t *old, const char *agent)
{
    json_auto_t *record = mirror_record_of(volume), *before = mirror_record_of(old);
    return changes_id(record, before) || changes_key(record, before, agent);
}

/* Another node whose replica has a key with that address; NULL: none. The entry of a Node that is gone does
 * not count, since the agent may have joined again under a new name. */
static const char *node_with_address(const json_t *record, const char *address, const char *agent,
                                     const json_t *nodes)
{
    for (size_t i = 0; address && json_at(record, "replicas") && i < json_array_size(nodes); i++) {
        const char *name = kube_name(json_array_get(nodes, i));
        mem_auto char *taken = mirror_network_address(json_str(record, "replicas", name, "key"));
        if (taken && !strcmp(taken, address) && strcmp(name, agent) != 0)
            return name;
    }
    return NULL;
}

/* A secondary names its files after the id. It routes to a peer by the address that follows from the key, and
 * has one such route for all its volumes. */
int agent_check_mirror_identity(const json_t *volume, const json_t *old, const char *agent,
                                const json_t *volumes, const json_t *nodes, struct err *err)
{
    json_auto_t *record = mirror_record_of(volume), *before = mirror_record_of(old);
    mem_auto char *address = changes_key(record, before, agent)
                                 ? mirror_network_address(json_str(record, "replicas", agent, "key"))
                                 : NULL;
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        json_auto_t *other = mirror_record_of(json_array_get(volumes, i));
        const char *owner = node_with_address(other, address, agent, nodes);
        if (changes_id(record, before) && json_equal(json_at(record, "id"), json_at(other, "id")))
            return err_set(err, ERR_FORBIDDEN, "give a mirrored volume the id of another one");
        if (owner)
            return err_set(err, ERR_FORBIDDEN, "give its replica a key that collides with that of node %s",
                           owner);
    }
    return 0;
}
