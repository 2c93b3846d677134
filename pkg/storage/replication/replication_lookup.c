/* Lookups of objects, members and pods, shared by the files of pkg/storage/replication. */
#include "replication/replication_internal.h"

#include "base/mem.h"

int replication_get(struct replication *k, const struct client_resource *resource, const char *namespace,
                    const char *name, json_t **out, struct err *err)
{
    int rc = *name ? client_get(k->client, resource, namespace, name, out, err) : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Any tenant can write a claim that names another's volume. */
int replication_volume_of(struct replication *k, const char *namespace, const char *claim, json_t **volume,
                          struct err *err)
{
    json_auto_t *found = NULL, *named = NULL;
    if (replication_get(k, &keep_claims, namespace, claim, &found, err) ||
        replication_get(k, &keep_volumes, NULL, json_str_or_empty(found, "spec", "volumeName"), &named, err))
        return err->code;
    if (named && !strcmp(json_str_or_empty(named, "spec", "claimRef", "uid"), kube_uid(found)))
        *volume = json_incref(named);
    return 0;
}

int replication_siblings(struct replication *k, const json_t *volume, const json_t *pods, json_t *siblings,
                         struct err *err)
{
    json_t *pod, *entry;
    size_t i, n;
    int result = 0;
    json_array_foreach(pods, i, pod)
    {
        json_array_foreach(json_at(pod, "spec", "volumes"), n, entry)
        {
            bool own;
            mem_auto char *claim = storage_pod_claim(pod, entry, &own);
            json_auto_t *other = NULL;
            if (!claim || !strcmp(claim, json_str_or_empty(volume, "spec", "claimRef", "name")))
                continue;
            int rc = replication_volume_of(k, kube_namespace(pod), claim, &other, err);
            if (rc && rc != ERR_FORBIDDEN)
                return rc;
            result = result ?: rc;
            if (other)
                json_object_set(siblings, kube_name(other), other);
        }
    }
    return result;
}

int replication_pods_at(struct replication *k, const json_t *volume, const char *path, json_t **pods,
                        struct err *err)
{
    mem_auto char *here = mem_printf("spec.nodeName=%s", k->node);
    json_auto_t *all = NULL;
    int rc = client_list(k->client, &kube_pods, json_str(volume, "spec", "claimRef", "namespace"), NULL, here,
                         &all, err);
    json_t *pod;
    size_t i;
    *pods = json_array();
    json_array_foreach(all, i, pod)
    {
        if (!kube_pod_terminal(pod) && claim_volume_used_by(k->data_dir, kube_uid(pod), path))
            json_array_append(*pods, pod);
    }
    return rc;
}

bool replication_in_use(struct replication *k, const json_t *volume, const char *path)
{
    json_auto_t *pods = NULL;
    struct err err;
    return claim_volume_used(k->data_dir, path) && (replication_pods_at(k, volume, path, &pods, &err) ||
                                                    json_array_size(pods) || kept_directory_is_mounted(path));
}

struct replication_members replication_members(struct replication *k)
{
    struct replication_members members = {0};
    if (k->cluster.members)
        k->cluster.members(k->cluster.arg, &members);
    return members;
}
