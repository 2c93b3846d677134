/*
 * Helpers for PersistentVolumes, PersistentVolumeClaims and their classes: the names of their annotations,
 * and which volume a claim may bind to. Pure; strings are borrowed from the objects.
 */
#ifndef KATENA_OBJECT_STORAGE_H
#define KATENA_OBJECT_STORAGE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* On a class: claims that name none get it. */
#define STORAGE_DEFAULT_CLASS "storageclass.kubernetes.io/is-default-class"
/* On a claim: who makes its volume, and for which node. */
#define STORAGE_PROVISIONER "volume.kubernetes.io/storage-provisioner"
#define STORAGE_SELECTED_NODE "volume.kubernetes.io/selected-node"
/* On a claim: it has its volume for good. */
#define STORAGE_BOUND "pv.kubernetes.io/bind-completed"
/* On either: the other one was chosen by the binder, not by a user. */
#define STORAGE_CHOSEN "pv.kubernetes.io/bound-by-controller"
/* On a volume: who made it. */
#define STORAGE_MADE_BY "pv.kubernetes.io/provisioned-by"
/* On a volume: the uid of the claim that was deleted, whose data nobody wants any more. */
#define STORAGE_GIVEN_UP "katena.io/claim-deleted"
/* On a claim from the trash: the claim of its namespace that `katena volume swap` exchanges it with. */
#define STORAGE_RESTORED_FOR "katena.io/restored-for"
/* On a claim whose data source is a claim or a VolumeSnapshot: the ClaimSnapshot that has the data. */
#define STORAGE_SOURCE_SNAPSHOT "katena.io/source-snapshot"
/* On a local volume: what keeps it to its size. Without it, nothing does. */
#define STORAGE_LIMITED_BY "katena.io/size-limit"
/* On a class of replicated volumes: the default of its parameter copyOnWrite. Only 0.11.0 has set it. */
#define STORAGE_COW_DEFAULT "katena.io/copy-on-write"
#define STORAGE_COW_LEVEL 8
/* On a local volume: its images and replicas are made with ext4, and have its capacity. Otherwise btrfs. */
#define STORAGE_IMAGE_FORMAT "katena.io/image-format"
#define STORAGE_EXT4 "ext4"
#define STORAGE_EXT4_LEVEL 9
/* On a local volume: its node is to make it copy-on-write, with the value STORAGE_EXT4 in that format; and
 * why it could not. */
#define STORAGE_CONVERT "katena.io/convert"
#define STORAGE_CONVERT_ERROR "katena.io/convert-error"

/* A label of a volume that waits for a decision (replication/retained_plan.h): the volume whose data it was.
 * The name of its Conflict, which does not expire, begins with the prefix. */
#define STORAGE_RETAINED "katena.io/left-by"
#define STORAGE_CONFLICT_PREFIX "retained-volume."
#define STORAGE_DIFF_SERVICE "volume-diff" /* of its node, for the API */
/* On a driver's volume: a node that has mounted it while a member was unreachable. */
#define STORAGE_MOUNTED_APART "katena.io/mounted-in-partition"

/* The provisioner that every node has, and the name of its class. */
#define STORAGE_LOCAL "rancher.io/local-path"
#define STORAGE_LOCAL_CLASS "local-path"
/* The same for local volumes that are copied to other nodes, and on such a volume: where to
 * (replication/kept_plan.h). */
#define STORAGE_KEPT "katena.io/kept"
#define STORAGE_KEPT_CLASS "kept"
#define STORAGE_COPIES "katena.io/copies"
/* And for those that are mirrored synchronously (mirror/mirror_record.h), with the condition of their claims.
 */
#define STORAGE_MIRRORED "katena.io/mirrored"
#define STORAGE_MIRRORED_CLASS "mirrored"
#define STORAGE_MIRROR "katena.io/mirror"
#define STORAGE_MIRRORED_CONDITION "Mirrored"
/* Its reasons while the volume cannot move yet, but will be able to. */
#define STORAGE_MIRROR_RESYNCING "Resyncing"
#define STORAGE_MIRROR_VERIFYING "Verifying"
#define STORAGE_MIRROR_DEVICE "katenam" /* the network interface of the replicas */
/* On a volume that was made for pods on several nodes; its export (share/share_plan.h), and the TCP ports
 * of exports. */
#define STORAGE_SHARED "katena.io/shared"
#define STORAGE_SHARE "katena.io/share"
#define STORAGE_SNAPSHOT_GROUP "katena.io"
/* The provisioner of classes whose volumes only users make. */
#define STORAGE_NONE "kubernetes.io/no-provisioner"

#define STORAGE_CLAIM_FINALIZER "kubernetes.io/pvc-protection"
#define STORAGE_VOLUME_FINALIZER "kubernetes.io/pv-protection"
#define STORAGE_ATTRIBUTES_FINALIZER "kubernetes.io/vac-protection"
/* Holds a volume until its data is removed. */
#define STORAGE_DATA_FINALIZER "external-provisioner.volume.kubernetes.io/finalizer"

/* The class of a volume or a claim, "" for none; and whether a claim says it: otherwise the default one is
 * for it. */
const char *storage_class(const json_t *object);
bool storage_names_class(const json_t *claim);

/* Whether a provisioner, which may be NULL, is one of the three that nodes have. */
bool storage_is_built_in(const char *provisioner);
/* Whether a claim is bound to a volume that its creator has named, as a restore does. */
bool storage_names_own_volume(const json_t *claim);
bool storage_is_kept(const json_t *volume);
bool storage_is_mirrored(const json_t *volume);
/* Whether a claim's condition Kept, which may be NULL, says that the volume has a replica, but that no node
 * could take it over. */
bool storage_cannot_fail_over(const json_t *condition);
bool storage_has_ext4(const json_t *volume); /* see STORAGE_IMAGE_FORMAT */
/* Whether it is either: the volumes of that provisioner change their node, and are in the data directory. */
bool storage_replicates(const char *provisioner);
bool storage_is_replicated(const json_t *volume);
/* Whether a volume or a claim has an access mode for several nodes; and whether it is such a volume of a
 * built-in class. */
bool storage_is_for_many(const json_t *object);
bool storage_is_shared(const json_t *volume);
/* Its export, the caller's; NULL: it has none. */
json_t *storage_share_of(const json_t *volume);
/* The built-in provisioner that makes a volume like this one. */
const char *storage_provisioner_for(const json_t *volume);
/* Whether a volume is retained, and not being discarded. */
bool storage_awaits_decision(const json_t *volume);
/* The data source of a claim, if it is one in its namespace that the built-in classes know. */
enum storage_source {
    STORAGE_FROM_NONE,
    STORAGE_FROM_CLAIM_SNAPSHOT,
    STORAGE_FROM_CLAIM,
    STORAGE_FROM_VOLUME_SNAPSHOT
};
enum storage_source storage_source_of(const json_t *claim);
/* The ClaimSnapshot that it is to begin with; NULL: none, or not yet known. */
const char *storage_snapshot_of(const json_t *claim);

bool storage_is_default(const json_t *class);
/* Of a list of classes the default one that is newest; NULL: there is none. Borrowed. */
const json_t *storage_default_class(const json_t *classes);
/* Whether claims of the class wait for their first pod. */
bool storage_waits(const json_t *class);

/* The claim that a volume of a pod stands for, a new text; NULL: it is of another kind. *own: it was made for
 * the pod alone. */
char *storage_pod_claim(const json_t *pod, const json_t *volume, bool *own);
bool storage_pod_uses(const json_t *pod, const char *claim);
/* Gives the spec of a pod volumes that stand for claims, in place of others of these names. claims: the name
 * of each volume to that of its claim. */
void storage_mount_claims(json_t *spec, json_t *claims);

/* The mountPath of a volumeMount as an absolute path without empty or "." elements; a new text. */
char *storage_mount_path(const json_t *mount);
/* The mount options of a volume, from the older annotation or else from its spec; a new list. */
json_t *storage_mount_options(const json_t *volume);

/* The amount under "storage" of a list of resources, 0 when there is none. */
int64_t storage_size(const json_t *resources);

/* Whether the volume's claimRef means the claim. */
bool storage_is_for(const json_t *volume, const json_t *claim);
/* Why a claim cannot have a volume that it names; NULL: it can. */
const char *storage_misfit(const json_t *volume, const json_t *claim);
/* Whether a node, which has these labels, can reach the volume. */
typedef bool storage_reach(const json_t *volume, const void *node);
/* The volume that fits the claim best: one that is kept for it, else the smallest. reach NULL: wherever it
 * is; kept_only: only one that is kept for it. NULL: there is none. Borrowed. */
const json_t *storage_best(const json_t *claim, const json_t *volumes, bool kept_only, storage_reach *reach,
                           const void *node);

#endif
