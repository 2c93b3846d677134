/*
 * Detects the node's features for pod isolation: those that its runtime reports, and those of the kernel. The
 * result has the form of a Node, and becomes part of the Node object (helpers/node_features.h).
 */
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"
#include "cri/checkpoint_restore.h"
#include "helpers/move.h"
#include "helpers/node_features.h"
#include "kubelet/kubelet_internal.h"

#include <stdio.h>
#include <unistd.h>

/* As containerd looks for it, which loads its own profile by that program. */
static bool has_apparmor(void)
{
    FILE *file = fopen("/sys/module/apparmor/parameters/enabled", "re");
    bool enabled = file && fgetc(file) == 'Y';
    if (file)
        fclose(file);
    return enabled && access("/sys/kernel/security/apparmor", F_OK) == 0 &&
           access("/sbin/apparmor_parser", F_OK) == 0;
}

static json_t *declared_features(const struct kubelet *k)
{
    json_t *list = json_pack("[sssssss]", NEEDS_VOLUMES, NEEDS_DRIVERS, NEEDS_DISKS, NEEDS_FLEX,
                             NEEDS_RUNTIME_CLASSES, NEEDS_CLAIMS, NEEDS_RESTART_OF_ALL);
    if (k->snapshotter)
        json_array_append_new(list, json_string(NEEDS_IMAGE_VOLUMES));
    if (has_apparmor())
        json_array_append_new(list, json_string(NEEDS_APPARMOR));
    if (k->selinux_label)
        json_array_append_new(list, json_string(NEEDS_SELINUX));
    if (pod_cgroup_usable())
        json_array_append_new(list, json_string(NEEDS_POD_RESOURCES));
    if (k->moves)
        json_array_append_new(list, json_string(MOVE_FEATURE));
    /* A checkpoint has the labels of the node that it comes from. */
    if (k->moves && criu_possible() && !k->selinux_label)
        json_array_append_new(list, json_string(MOVE_FEATURE_MEMORY));
    json_array_extend(list, k->features);
    return list;
}

static json_t *runtime_handlers(const Cri__StatusResponse *status)
{
    json_t *list = json_array();
    for (size_t i = 0; i < status->n_runtime_handlers; i++) {
        static const Cri__RuntimeHandlerFeatures none = CRI__RUNTIME_HANDLER_FEATURES__INIT;
        const Cri__RuntimeHandler *handler = status->runtime_handlers[i];
        const Cri__RuntimeHandlerFeatures *can = handler->features ? handler->features : &none;
        json_array_append_new(list, json_pack("{s:s, s:{s:b, s:b}}", "name", handler->name, "features",
                                              "recursiveReadOnlyMounts", can->recursive_read_only_mounts,
                                              "userNamespaces", can->user_namespaces));
    }
    return list;
}

static char *find_snapshotter(struct kubelet *k)
{
    Cri__ImageFsInfoResponse *info = NULL;
    char *name = k->rt->ops->image_fs_info(k->rt, &info, NULL) ? NULL : mem_strdup(cri_snapshotter(info));
    cri_free(info);
    return name;
}

int kubelet_find_abilities(struct kubelet *k, struct err *err)
{
    Cri__StatusResponse *status = NULL;
    int rc = k->rt->ops->status(k->rt, &status, err);
    if (rc)
        return rc;
    k->snapshotter = find_snapshotter(k);
    bool groups = status->features && status->features->supplemental_groups_policy;
    k->abilities =
        json_pack("{s:{s:{s:s*}}, s:{s:o, s:{s:b}, s:o}}", "metadata", "annotations", NEEDS_SYSCTLS,
                  k->unsafe_sysctls, "status", "runtimeHandlers", runtime_handlers(status), "features",
                  "supplementalGroupsPolicy", groups, "declaredFeatures", declared_features(k));
    cri_free(status);
    k->read_only_trees = needs_handler_can(k->abilities, "recursiveReadOnlyMounts");
    return 0;
}

const struct need *kubelet_unmet(const struct kubelet *k, const json_t *pod)
{
    return needs_unmet(needs_of(pod), pod, k->abilities);
}
