/* See replayer_cause.h. */
#include "merge/replayer_cause.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/csi.h"
#include "helpers/partition/eviction.h"
#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_grant.h"
#include "merge/replayer_finalizer.h"
#include "object/custom/crd.h"
#include "object/storage.h"
#include "object/volume_snapshot.h"

#define OWNERS_MAX 32    /* that are read for one object; with more, it counts as staying */
#define VERSIONS_MAX 256 /* of a terminating object that are read back */

/* ---- what the merged state keeps ---- */

/* An eviction from an unreachable node is revoked when the node returns. */
static bool is_terminating(const json_t *object)
{
    return kube_deleting(object) && !pod_evicted_as_unreachable(object);
}

/* The caller's; NULL: it is gone or terminating. uid NULL: any object of the name. */
static json_t *read_undeleted(const struct cause_search *s, const struct resource_key *key, const char *uid)
{
    json_auto_t *object = orphan_read_object(s->server, key);
    bool deleted = !object || is_terminating(object) || (uid && strcmp(kube_uid(object), uid) != 0);
    cause_visit(s, key, deleted);
    return deleted ? NULL : json_incref(object);
}

static bool is_undeleted(const struct cause_search *s, const struct resource_key *key, const char *uid)
{
    json_auto_t *object = read_undeleted(s, key, uid);
    return object != NULL;
}

/* For effects that follow only the removal of an object, which finalizers may delay. */
static bool is_present(const struct cause_search *s, const struct resource_key *key, const char *uid)
{
    bool present = orphan_exists(s->server, key, uid);
    cause_visit(s, key, !present);
    return present;
}

static bool namespace_stays(const struct cause_search *s, const struct resource_key *key)
{
    struct resource_key namespace;
    return !key_parent(&namespace, key) || is_undeleted(s, &namespace, NULL);
}

/* Its branch deleted it in the background, but here it waits for a finalizer, and so do its dependents. One
 * that orphans them keeps them from being deleted, but not from being released. */
static bool holds_dependents(const struct cause_search *s, const struct resource_key *key, const char *uid,
                             bool releases)
{
    json_auto_t *owner = orphan_read_object(s->server, key);
    if (strcmp(kube_uid(owner), uid) != 0 || kube_has_finalizer(owner, FINALIZER_FOREGROUND))
        return false;
    return kube_has_finalizer(owner, FINALIZER_ORPHAN) ? !releases
                                                       : orphan_has_new_finalizer(s->server, key, s->fork_rv);
}

/* Whether one of these owners stays. An owner whose own owners are deleted is only not collected yet.
 * releases: the effect in question releases a dependent, rather than deleting it. */
static bool any_owner_stays(const struct cause_search *s, const char *namespace, json_t *references,
                            bool releases)
{
    kind_set_auto const struct kind_set *kinds = kinds_now(s->server->kinds);
    json_auto_t *queue = json_copy(references);
    for (size_t i = 0; i < json_array_size(queue) && i < OWNERS_MAX; i++) {
        const json_t *reference = json_array_get(queue, i);
        const char *uid = json_str_or_empty(reference, "uid");
        const struct schema_kind *kind = kind_set_by_api_version(
            kinds, json_str_or_empty(reference, "apiVersion"), json_str_or_empty(reference, "kind"));
        if (!kind)
            continue;
        kind = schema_stored(kind);
        const struct resource_key key = {kind->group, kind->plural, kind->namespaced ? namespace : "",
                                         json_str_or_empty(reference, "name")};
        json_auto_t *owner = read_undeleted(s, &key, uid);
        json_t *further = json_at(owner, "metadata", "ownerReferences");
        if ((owner && !json_array_size(further)) || holds_dependents(s, &key, uid, releases))
            return true;
        json_array_extend(queue, further);
    }
    return json_array_size(queue) > OWNERS_MAX;
}

/* Whether neither an object is deleted, nor its namespace, nor all its owners. */
static bool stays(const struct cause_search *s, const struct resource_key *key, const char *uid)
{
    json_auto_t *object = read_undeleted(s, key, uid);
    json_t *owners = json_at(object, "metadata", "ownerReferences");
    return object && namespace_stays(s, key) &&
           (!json_array_size(owners) || any_owner_stays(s, key->namespace, owners, false));
}

/* ---- effects of a deletion ---- */

/* The garbage collector takes the reference to a deleted owner from the dependents that stay. */
static bool disowns_without_cause(const struct cause_search *s, const struct orphan_part *part)
{
    json_auto_t *removed = json_array(), *kept = json_object();
    size_t i;
    json_t *reference;
    json_array_foreach(json_at(part->orphan, "metadata", "ownerReferences"), i, reference)
        json_object_set(kept, json_str_or_empty(reference, "uid"), reference);
    json_array_foreach(json_at(part->base, "metadata", "ownerReferences"), i, reference)
    {
        if (!json_at(kept, json_str_or_empty(reference, "uid")))
            json_array_append(removed, reference);
    }
    return any_owner_stays(s, part->output->key.namespace, removed, true);
}

/* Whether the VolumeSnapshot of a VolumeSnapshotContent stays, or that of the ClaimSnapshot with its data.
 * Both are named after its UID. */
static bool snapshot_stays(const struct cause_search *s, const json_t *object)
{
    static const char prefix[] = "snapshot-";
    json_auto_t *content = NULL;
    if (*kube_namespace(object) && !strncmp(kube_name(object), prefix, strlen(prefix))) {
        mem_auto char *name = mem_printf("snapcontent-%s", kube_name(object) + strlen(prefix));
        content = read_undeleted(
            s, &(struct resource_key){VOLUME_SNAPSHOT_GROUP, VOLUME_SNAPSHOT_CONTENTS, "", name}, NULL);
    }
    const json_t *reference = json_at(content ?: object, "spec", "volumeSnapshotRef");
    const struct resource_key key = {VOLUME_SNAPSHOT_GROUP, VOLUME_SNAPSHOTS,
                                     json_str_or_empty(reference, "namespace"),
                                     json_str_or_empty(reference, "name")};
    return reference && stays(s, &key, json_str(reference, "uid"));
}

/* A driver would detach the volume while the node has it mounted. */
static bool detaches_volume_in_use(const struct cause_search *s, const json_t *attachment)
{
    const struct resource_key key = {"", "nodes", "", json_str_or_empty(attachment, "spec", "nodeName")};
    json_auto_t *node = orphan_read_object(s->server, &key);
    json_auto_t *volume = csi_find_attached_volume(json_at(node, "status", "volumesInUse"), attachment);
    bool in_use = volume && !csi_node_given_up(node);
    cause_visit(s, &key, !in_use);
    return in_use;
}

static bool deletes_without_cause(const struct cause_search *s, const struct orphan_part *part,
                                  const json_t *object)
{
    const struct resource_key *key = &part->output->key;
    const char *account = kube_annotation(object, "kubernetes.io/service-account.name");
    if (orphan_is_by(part->tx, "namespace-controller"))
        return *key->namespace && namespace_stays(s, key);
    if (orphan_is_by(part->tx, "crd-controller")) {
        mem_auto char *name = mem_printf("%s.%s", key->resource, key->group);
        return is_undeleted(s, &(struct resource_key){CRD_GROUP, CRD_RESOURCE, "", name}, NULL);
    }
    if (orphan_is_by(part->tx, "generic-garbage-collector"))
        return json_at(object, "metadata", "ownerReferences") && stays(s, key, part->output->uid);
    if (orphan_is_by(part->tx, "volume-snapshot-controller"))
        return snapshot_stays(s, object);
    if (orphan_is_by(part->tx, "attachdetach-controller"))
        return detaches_volume_in_use(s, object);
    if (part->kind->after_partition == SCHEMA_AFTER_DERIVED && *key->namespace) {
        const char *service = kube_label(object, "kubernetes.io/service-name") ?: key->name;
        return is_present(s, &(struct resource_key){"", "services", key->namespace, service}, NULL);
    }
    return account && is_present(s, &(struct resource_key){"", "serviceaccounts", key->namespace, account},
                                 kube_annotation(object, "kubernetes.io/service-account.uid"));
}

static bool is_released(const json_t *volume)
{
    return !strcmp(json_str_or_empty(volume, "status", "phase"), "Released");
}

/* A provisioner would delete the data of a released volume. A volume is given up when its claim is deleted,
 * and released when that is gone. One that its claim does not name is released for that reason. */
static bool releases_without_cause(const struct cause_search *s, const struct orphan_part *part,
                                   const json_t *volume)
{
    const json_t *reference = json_at(volume, "spec", "claimRef");
    const struct resource_key key = {"", "persistentvolumeclaims", json_str_or_empty(reference, "namespace"),
                                     json_str_or_empty(reference, "name")};
    const char *uid = json_str_or_empty(reference, "uid");
    bool releases = part->verb == REPLAY_DELETE || (is_released(volume) && !is_released(part->base));
    bool gives_up =
        kube_annotation(volume, STORAGE_GIVEN_UP) && !kube_annotation(part->base, STORAGE_GIVEN_UP);
    if (!reference || part->verb == REPLAY_CREATE ||
        !(releases ? is_present(s, &key, uid) : gives_up && stays(s, &key, uid)))
        return false;
    json_auto_t *claim = orphan_read_object(s->server, &key);
    return !strcmp(json_str_or_empty(claim, "spec", "volumeName"), part->output->key.name);
}

static bool is_disposable(const json_t *volume)
{
    return !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete");
}

static bool reclaims_without_cause(const struct cause_search *s, const struct orphan_part *part)
{
    json_auto_t *volume = orphan_read_object(s->server, &part->output->key);
    return part->verb == REPLAY_DELETE && is_disposable(part->base) && volume && !is_disposable(volume);
}

/* ---- all effects ---- */

/* A server that is cut off follows its own clock. If that was ahead, its controllers have seen deadlines pass
 * and times to live expire. What they have created may be running, and stays. */
static bool acts_in_the_future(const struct cause_search *s, const struct orphan_part *part)
{
    struct orphan_writer writer;
    if (part->verb == REPLAY_CREATE || !orphan_is_by_controller(part->tx))
        return false;
    orphan_writer_of(&writer, part->tx);
    return orphan_time_is_ahead(s->server, writer.time_us);
}

static bool acts_without_cause(const struct cause_search *s, const struct orphan_part *part)
{
    /* Of a deletion whose base is pruned only the UID is known. */
    json_auto_t *object = part->orphan || *kube_name(part->base)
                              ? json_incref(part->orphan ?: part->base)
                              : orphan_read_object(s->server, &part->output->key);
    if (acts_in_the_future(s, part) || cause_spec_is_lost(s, part, object))
        return true;
    if (branch_workload_of(part->tx))
        return false;
    if (merge_class_of(&part->output->key) == MERGE_VOLUME &&
        (releases_without_cause(s, part, object) || reclaims_without_cause(s, part)))
        return true;
    if (part->verb == REPLAY_DELETE)
        return orphan_is_by_controller(part->tx) && deletes_without_cause(s, part, object);
    return orphan_is_by(part->tx, "generic-garbage-collector") && disowns_without_cause(s, part);
}

/* Whether the deletion that made the part's base terminating was dropped. A controller's deletion that was
 * only no longer valid does not count: the controller is going to repeat it. */
static bool ends_dropped_deletion(const struct cause_search *s, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    const struct tx_input *input = orphan_direct_input(part->tx, key);
    struct tx *tx = NULL;
    bool dropped = false;
    if (!is_undeleted(s, key, part->output->uid))
        return false;
    for (int i = 0; input && i < VERSIONS_MAX; i++) {
        struct orphan_part earlier;
        struct tx *later = tx;
        tx = orphan_part_read(s->server, &earlier, input->tx_id, key);
        tx_free(later);
        if (!tx)
            break;
        input = kube_deleting(earlier.base) ? orphan_direct_input(tx, key) : NULL;
        if (!input)
            dropped = earlier.policy == ORPHAN_MERGE || acts_without_cause(s, &earlier);
        orphan_part_close(&earlier);
    }
    tx_free(tx);
    return dropped;
}

static bool lacks_cause(const struct cause_search *s, const struct orphan_part *part)
{
    struct resource_key role;
    if (orphan_granted_role(&role, part)) /* if the chain refuses the role, the binding is decided again */
        cause_visit(s, &role, true);
    /* A node may have acknowledged writes because of a fencing state. */
    if (!part->kind || replay_fencing_differs(part->kind, part->base, part->orphan))
        return false;
    if (kube_deleting(part->base))
        return orphan_finalizes_early(s->server, part) ||
               ((part->policy != ORPHAN_MERGE || orphan_finalizes(part)) && ends_dropped_deletion(s, part));
    return part->policy != ORPHAN_MERGE && acts_without_cause(s, part);
}

bool orphan_lacks_cause(const struct cause_search *search, const struct tx *tx)
{
    bool lacks = false;
    for (size_t i = 0; !lacks && i < tx->output_count; i++) {
        struct orphan_part part;
        orphan_part_open(search->server, &part, tx, i);
        lacks = lacks_cause(search, &part);
        orphan_part_close(&part);
    }
    return lacks;
}
