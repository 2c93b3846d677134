/* See storage_class.h. */
#include "cluster/storage_class.h"

#include "base/log.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "cluster/bootstrap.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "object/storage.h"

#define NOTE_NAMESPACE "kube-system"
#define NOTE STORAGE_LOCAL_CLASS "-put-away"

static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

/* Programs tell that they make volumes since they know claims for devices; others may make them. */
static bool may_make_volumes(const json_t *node)
{
    size_t i;
    const json_t *feature;
    json_array_foreach(json_at(node, "status", "declaredFeatures"), i, feature)
    {
        if (!strcmp(json_or_empty_(feature), NEEDS_CLAIMS))
            return needs_copies_met(node) || node_is_agent(node);
    }
    return true;
}

static bool is_of_the_class(const json_t *claim)
{
    return !strcmp(storage_class(claim), STORAGE_LOCAL_CLASS);
}

/* Also when that is not known. */
static bool is_any(struct client *client, const struct client_resource *resource,
                   bool (*fits)(const json_t *))
{
    json_auto_t *items = NULL;
    struct err err;
    size_t i;
    const json_t *item;
    bool found = client_list(client, resource, NULL, NULL, NULL, &items, &err) != 0;
    json_array_foreach(items, i, item) found = found || fits(item);
    return found;
}

/* As the cluster began with it, and so as it would come back. */
static bool is_built_in(const json_t *class)
{
    json_auto_t *first = bootstrap_storage_class(), *rest = json_copy((json_t *)class);
    json_object_del(rest, "apiVersion");
    json_object_del(rest, "kind");
    if (!json_at(rest, "allowVolumeExpansion")) /* as before 0.12.0 */
        json_object_del(first, "allowVolumeExpansion");
    json_object_set_new(rest, "metadata",
                        json_pack("{ss sO* sO*}", "name", kube_name(class), "labels",
                                  json_at(class, "metadata", "labels"), "annotations",
                                  json_at(class, "metadata", "annotations")));
    return json_equal(first, rest);
}

static int put_away(struct client *client, struct err *err)
{
    json_auto_t *class = NULL;
    int rc = client_get(client, &classes, NULL, STORAGE_LOCAL_CLASS, &class, err);
    if (rc || !is_built_in(class) || is_any(client, &kube_nodes, may_make_volumes) ||
        is_any(client, &claims, is_of_the_class))
        return rc;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(class));
    json_auto_t *note = json_pack("{s{ss}}", "metadata", "name", NOTE);
    rc = client_create(client, &kube_configmaps, NOTE_NAMESPACE, note, NULL, err);
    if (!rc || rc == ERR_EXISTS)
        rc = client_delete(client, &classes, NULL, STORAGE_LOCAL_CLASS, options, err);
    if (!rc)
        log_info("node",
                 "no node provisions volumes, so the StorageClass " STORAGE_LOCAL_CLASS " was removed");
    return rc;
}

static int bring_back(struct client *client, struct err *err)
{
    json_auto_t *note = NULL;
    int rc = client_get(client, &kube_configmaps, NOTE_NAMESPACE, NOTE, &note, err);
    if (rc)
        return rc;
    json_auto_t *class = bootstrap_storage_class();
    rc = client_create(client, &classes, NULL, class, NULL, err);
    return rc && rc != ERR_EXISTS ? rc
                                  : client_delete(client, &kube_configmaps, NOTE_NAMESPACE, NOTE, NULL, err);
}

static void *start(const struct node_env *env)
{
    struct client *client = node_env_client(env, "system:katena:storage-class", RIGHTS_OF_ADMIN);
    struct err err;
    int rc = env->has_volumes ? bring_back(client, &err) : put_away(client, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("node",
                 "the StorageClass " STORAGE_LOCAL_CLASS " is left unchanged until the next start: %s",
                 err.message);
    return NULL;
}

const struct node_component storage_class_component = {.start = start};
