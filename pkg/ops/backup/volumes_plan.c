/* See volumes_plan.h. */
#include "backup/volumes_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/storage.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

bool backup_volume_is_on(const json_t *volume, const json_t *node)
{
    const json_t *terms = json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), *term;
    bool reached = !terms;
    size_t i;
    json_array_foreach(terms, i, term) reached |=
        placement_term_matches(term, kube_name(node), json_at(node, "metadata", "labels"));
    return reached && *local_volume_path(volume) == '/' &&
           strcmp(json_str_or_empty(volume, "spec", "volumeMode"), "Block") != 0;
}

bool backup_takes_volume(const json_t *volume, const json_t *node)
{
    const char *wish = kube_annotation(volume, BACKUP_ANNOTATION);
    bool usual = json_at(volume, "spec", "local") || local_volume_has_own_directory(volume);
    return (wish ? strcmp(wish, "false") != 0 : usual) && backup_volume_is_on(volume, node);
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
