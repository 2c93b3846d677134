/*
 * Node features that a pod may require and not every node has: a user namespace, AppArmor, a device … A node
 * reports its features in its status (runtimeHandlers, features, declaredFeatures) and the annotation
 * NEEDS_SYSCTLS; one that reports nothing supports none of them. The scheduler keeps such pods off nodes that
 * lack a feature, and the kubelet never starts a pod with less than its spec asks for. Pure.
 */
#ifndef KATENA_HELPERS_NODE_FEATURES_H
#define KATENA_HELPERS_NODE_FEATURES_H

#include <jansson.h>
#include <stdbool.h>

/* On a Node: sysctls beyond the safe ones that its pods may set, with commas; a "*" at the end stands for any
 * ending. */
#define NEEDS_SYSCTLS "katena.io/allowed-unsafe-sysctls"
/* On a Pod, with the name of a container behind it: the older form of appArmorProfile. */
#define NEEDS_APPARMOR_ANNOTATION "container.apparmor.security.beta.kubernetes.io/"
/* Among a Node's declaredFeatures. */
#define NEEDS_APPARMOR "AppArmor"
#define NEEDS_SELINUX "SELinux"
#define NEEDS_POD_RESOURCES "PodLevelResources"
#define NEEDS_VOLUMES "PersistentVolumes"
#define NEEDS_CLAIMS "ResourceClaims"
#define NEEDS_RUNTIME_CLASSES "RuntimeClasses"
#define NEEDS_IMAGE_VOLUMES "ImageVolumes"
#define NEEDS_RESTART_OF_ALL "RestartAllContainersOnContainerExits"
#define NEEDS_DRIVERS "VolumeDrivers" /* volumes of CSI and NFS, and raw devices */
#define NEEDS_DISKS "SCSIVolumes"     /* iscsi and fc */
#define NEEDS_FLEX "FlexVolumes"
#define NEEDS_COPIES "VolumeCopies"          /* replicated volumes, and snapshots */
#define NEEDS_MIRRORS "MirroredVolumes"      /* it has DRBD and WireGuard */
#define NEEDS_EXT4_MIRRORS "Ext4Replicas"    /* an agent of 0.11.0 can mount only those of btrfs */
#define NEEDS_OWN_COPIES "AgentVolumeCopies" /* without it, an agent has only the replicas of others */
/* On a Node that katena runs, of whatever release. */
#define NEEDS_OWN_NODE "katena.io/api-endpoint"

struct need {
    const char *reason; /* as Kubernetes' kubelet refuses such a pod */
    const char *unmet;  /* "node(s) didn't support user namespaces" */
    const char *what;   /* "user namespaces" */
};

/* The needs of a pod, as a set; 0: any node will do. */
unsigned needs_of(const json_t *pod);

/* Whether it has volumes that stand for claims. */
bool needs_volumes(const json_t *pod);

/* Whether it has a restart rule with the action RestartAllContainers. */
bool needs_restart_of_all(const json_t *pod);

/* Whether a node can mount the source in a volume of a pod, or in the spec of a PersistentVolume. */
bool needs_source_met(const json_t *source, const json_t *node);

bool needs_copies_met(const json_t *node);
bool needs_mirrors_met(const json_t *node);
bool needs_ext4_mirrors_met(const json_t *node);
/* Whether it can and may hold replicas of other nodes' volumes. */
bool needs_replicas_met(const json_t *node);

/* The first of them that the node does not meet; NULL: it meets all. Static. */
const struct need *needs_unmet(unsigned needs, const json_t *pod, const json_t *node);

/* Whether the node's usual way to run containers has a feature of status.runtimeHandlers. */
bool needs_handler_can(const json_t *node, const char *feature);

/* The part of a Node that needs_unmet looks at. A new object. */
json_t *needs_told(const json_t *node);

/* Whether a sysctl, its name with dots, concerns nobody but the pod. */
bool needs_sysctl_safe(const char *name);

/* The name of a sysctl with dots, though it may be written with slashes. The caller's. */
char *needs_sysctl_name(const char *name);

#define NODE_HOST_DEFECT "HostDefect"          /* a condition, on Nodes that have or had one */
#define NODE_DISK_FAILING "KubeletDiskFailing" /* a reason for DiskPressure, and for not being Ready */

#endif
