/* See volumes_plan.h. */
#include "backup/volumes_plan.h"

#include "backup/gaps_plan.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"

#include <string.h>

json_t *backup_agent_volumes(const json_t *volumes, const json_t *nodes)
{
    json_t *agents = json_object(), *volume;
    size_t i;
    json_array_foreach(volumes, i, volume)
    {
        const json_t *node = backup_includes_volume(volume) ? backup_agent_of(volume, nodes) : NULL;
        if (!node)
            continue;
        json_t *agent = json_object_ensure(agents, kube_name(node));
        json_object_set_new(agent, "node", json_pack("{sO}", "metadata", json_at(node, "metadata")));
        json_array_append(json_array_ensure(agent, "volumes"), volume);
    }
    return agents;
}

bool backup_copies_agents(const json_t *nodes, const char *server)
{
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (!node_is_agent(node) && strcmp(kube_name(node), server) < 0 &&
            !strcmp(kube_condition_status(node, "Ready"), "True") &&
            !strcmp(kube_condition_status(node, BACKUP_NODE_CONDITION), "False"))
            return false;
    }
    return true;
}

bool backup_pod_uses(const json_t *pod, const json_t *volume)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return !kube_pod_terminal(pod) && !strcmp(kube_namespace(pod), json_str_or_empty(claim, "namespace")) &&
           storage_pod_uses(pod, json_str_or_empty(claim, "name"));
}

static void move_item(json_t *to, json_t *from, size_t i)
{
    json_array_append(to, json_array_get(from, i));
    json_array_remove(from, i);
}

/* Takes the first volume out of the lists, with all that hangs on it. */
static json_t *take_group(json_t *volumes, json_t *pods)
{
    json_t *own_volumes = json_array(), *own_pods = json_array();
    move_item(own_volumes, volumes, 0);
    for (size_t v = 0, p = 0; v < json_array_size(own_volumes); v++) {
        for (size_t i = json_array_size(pods); i-- > 0;)
            if (backup_pod_uses(json_array_get(pods, i), json_array_get(own_volumes, v)))
                move_item(own_pods, pods, i);
        for (; p < json_array_size(own_pods); p++)
            for (size_t i = json_array_size(volumes); i-- > 0;)
                if (backup_pod_uses(json_array_get(own_pods, p), json_array_get(volumes, i)))
                    move_item(own_volumes, volumes, i);
    }
    return json_pack("{so so}", "volumes", own_volumes, "pods", own_pods);
}

json_t *backup_groups(const json_t *volumes, const json_t *pods, const json_t *node)
{
    json_auto_t *volumes_left = json_array(), *pods_left = json_array();
    json_t *groups = json_array(), *each;
    size_t i;
    json_array_foreach(pods, i, each) json_array_append(pods_left, each);
    json_array_foreach(volumes, i, each)
    {
        if (backup_takes_volume(each, node))
            json_array_append(volumes_left, each);
    }
    while (json_array_size(volumes_left))
        json_array_append_new(groups, take_group(volumes_left, pods_left));
    return groups;
}

static const json_t *named(const json_t *list, const char *name)
{
    for (size_t i = json_array_size(list); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(list, i), "name"), name))
            return json_array_get(list, i);
    return NULL;
}

json_t *backup_commands(const json_t *pod)
{
    json_t *commands = json_object(), *status;
    size_t i;
    json_array_foreach(json_at(pod, "status", "containerStatuses"), i, status)
    {
        const json_t *container =
            named(json_at(pod, "spec", "containers"), json_str_or_empty(status, "name"));
        const char *command = json_str(named(json_at(container, "env"), BACKUP_COMMAND), "value");
        const char *slash = strrchr(json_str_or_empty(status, "containerID"), '/');
        if (command && slash && json_at(status, "state", "running"))
            json_set_str(commands, slash + 1, command);
    }
    return commands;
}

/* ---- finding the copies of a volume ---- */

json_t *backup_names_of(const json_t *volume)
{
    mem_auto char *earlier = mem_strdup(kube_annotation(volume, REBIND_CONVERTED_FROM));
    if ((!earlier && !kube_annotation(volume, TRASH_RESTORED_FROM)) || !backup_includes_volume(volume))
        return NULL;
    json_t *names = json_pack("[s]", kube_name(volume));
    for (char *rest = earlier, *name; (name = strsep(&rest, ","));)
        json_array_append_new(names, json_string(name));
    return names;
}

bool backup_copy_shares_namespace(const json_t *copy, const json_t *volume)
{
    mem_auto char *prefix = mem_printf("%s/", json_str_or_empty(volume, "spec", "claimRef", "namespace"));
    return !strncmp(json_str_or_empty(copy, "claim"), prefix, strlen(prefix));
}

/* ---- restoring into a running cluster ---- */

const char *backup_claim_template(const json_t *set, const char *claim)
{
    const json_t *template;
    size_t i;
    json_array_foreach(json_at(set, "spec", "volumeClaimTemplates"), i, template)
    {
        mem_auto char *prefix = mem_printf("%s-%s-", kube_name(template), kube_name(set));
        const char *ordinal = strncmp(claim, prefix, strlen(prefix)) != 0 ? "" : claim + strlen(prefix);
        if (*ordinal && !ordinal[strspn(ordinal, "0123456789")])
            return kube_name(template);
    }
    return NULL;
}

json_t *backup_restored_class(const json_t *original, const json_t *present)
{
    const char *provisioner = storage_provisioner_for(original);
    bool fits = !strcmp(json_str_or_empty(present, "provisioner"), provisioner);
    return json_pack("{s{ss s{ss}} ss ss sO*}", "metadata", "name", storage_class(original), "annotations",
                     "defaultVolumeType", json_at(original, "spec", "local") ? "local" : "hostPath",
                     "provisioner", provisioner, "reclaimPolicy",
                     json_str_or_empty(original, "spec", "persistentVolumeReclaimPolicy"), "parameters",
                     fits ? json_at(present, "parameters") : NULL);
}

/* The provisioner's limits on access modes and selectors do not apply: the original may be a static volume.
 */
json_t *backup_restored_volume(const json_t *original, const json_t *claim, const json_t *class,
                               const char *root, const char *node, struct err *err)
{
    const char *name = json_str_or_empty(claim, "spec", "volumeName"),
               *pattern = json_str(class, "parameters", "pathPattern");
    if (strchr(name, '/')) {
        err_set(err, ERR_INVALID, "\"%s\" is not a valid volume name", name);
        return NULL;
    }
    json_auto_t *plain = json_pack("{sO s{sO}}", "metadata", json_at(claim, "metadata"), "spec", "resources",
                                   json_at(claim, "spec", "resources"));
    json_t *volume = local_volume_new(plain, class, root, node, err);
    if (!volume)
        return NULL;
    if (local_volume_wants_cow(original))
        json_set_str(json_at(volume, "metadata", "annotations"), LOCAL_COPY_ON_WRITE, "true");
    if (storage_has_ext4(original))
        json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_IMAGE_FORMAT, STORAGE_EXT4);
    if (storage_is_shared(original))
        local_volume_set_shared(volume);
    json_t *spec = json_at(volume, "spec");
    mem_auto char *path =
        mem_printf("%s/%s_%s", json_str(class, "parameters", "nodePath") ?: root, name, kube_uid(claim));
    mem_auto char *link = pattern ? path_link_expand(pattern, claim, name, err) : NULL;
    json_set_str(json_at(volume, "metadata"), "name", name);
    json_set_str(json_at(spec, "local") ?: json_at(spec, "hostPath"), "path", path);
    json_object_set(spec, "accessModes", json_at(claim, "spec", "accessModes"));
    if (storage_size(json_at(original, "spec", "capacity")) > storage_size(json_at(spec, "capacity")))
        json_object_set(spec, "capacity", json_at(original, "spec", "capacity"));
    if (link)
        json_set_str(json_at(volume, "metadata", "annotations"), PATH_LINK, link);
    return volume;
}

char *backup_path_clean(const char *path, struct err *err)
{
    mem_auto char *steps = mem_strdup(path);
    buf_auto struct buf clean = BUF_INIT;
    for (char *rest = steps, *step; (step = strsep(&rest, "/"));) {
        if (!strcmp(step, "..")) {
            err_set(err, ERR_INVALID, "a path in a volume cannot contain \"..\"");
            return NULL;
        }
        if (*step && strcmp(step, ".") != 0)
            buf_printf(&clean, "%s%s", clean.len ? "/" : "", step);
    }
    return mem_strdup(buf_str(&clean));
}

const char *backup_path_below(const char *path, const char *directory)
{
    size_t len = strlen(directory);
    if (strncmp(path, directory, len) != 0)
        return NULL;
    if (!len || !path[len])
        return path + len;
    return path[len] == '/' ? path + len + 1 : NULL;
}
