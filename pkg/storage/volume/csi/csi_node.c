/* Publishes this node's CSI drivers in the API, for provisioners, attachers and the scheduler. */
#include "volume/csi/csi_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/csi.h"

#define ANNOTATION_IDS "csi.volume.kubernetes.io/nodeid"

static json_t *segments_of(const json_t *driver)
{
    return json_at(driver, "accessible_topology", "segments");
}

static json_t *entry_of(const json_t *driver)
{
    json_t *entry = json_pack("{ss ss}", "name", json_str_or_empty(driver, "name"), "nodeID",
                              json_str_or_empty(driver, "node_id"));
    int64_t most = json_int_or(0, driver, "max_volumes_per_node");
    size_t count;
    mem_auto const char **keys = json_sorted_keys(segments_of(driver), &count);
    for (size_t i = 0; i < count; i++)
        json_array_append_new(json_array_ensure(entry, "topologyKeys"), json_string(keys[i]));
    if (most > 0)
        json_set_int(json_object_ensure(entry, "allocatable"), "count", most < INT32_MAX ? most : INT32_MAX);
    return entry;
}

/* Labels stay when their driver goes: volumes are bound to them. */
static int add_labels(json_t *missing, const json_t *node, const json_t *driver, struct err *err)
{
    const char *key;
    json_t *value;
    json_object_foreach(segments_of(driver), key, value)
    {
        const json_t *has = json_at(node, "metadata", "labels", key);
        if (!has)
            json_object_set(missing, key, value);
        else if (!json_equal(has, value))
            return err_set(
                err, ERR_INVALID,
                "detected topology value collision: driver reported %s=%s but existing label is %s", key,
                json_or_empty_(value), json_or_empty_(has));
    }
    return 0;
}

static int write_node(const struct volume_host *host, const json_t *node, json_t *labels, const json_t *ids,
                      struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (json_object_size(ids))
        json_dump_buf(&text, ids);
    json_auto_t *annotation = text.len ? json_string(buf_str(&text)) : json_null();
    if (!json_object_size(labels) &&
        kube_equal(annotation, json_at(node, "metadata", "annotations", ANNOTATION_IDS)))
        return 0;
    json_auto_t *patch =
        json_pack("{s{sO s{sO}}}", "metadata", "labels", labels, "annotations", ANNOTATION_IDS, annotation);
    return client_patch(host->client, &kube_nodes, NULL, NULL, host->node_name, CLIENT_PATCH_MERGE, patch,
                        NULL, err);
}

/* Those of entries that are in others, too. */
static json_t *common(const json_t *entries, const json_t *others)
{
    json_t *both = json_array();
    for (size_t i = 0; i < json_array_size(entries); i++)
        for (size_t j = 0; j < json_array_size(others); j++)
            if (kube_equal(json_array_get(entries, i), json_array_get(others, j)))
                json_array_append(both, json_array_get(entries, i));
    return both;
}

static int set_entries(const struct volume_host *host, json_t *entries, struct err *err)
{
    json_auto_t *patch = json_pack("{s{sO}}", "spec", "drivers", entries);
    return client_patch(host->client, &kube_csinodes, NULL, NULL, host->node_name, CLIENT_PATCH_MERGE, patch,
                        NULL, err);
}

static int write_csi_node(const struct volume_host *host, const json_t *node, json_t *entries,
                          struct err *err)
{
    json_auto_t *old = NULL;
    int rc = client_get(host->client, &kube_csinodes, NULL, host->node_name, &old, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (kube_equal(json_at(old, "spec", "drivers"), entries))
        return 0;
    if (!old) {
        json_auto_t *object = json_pack(
            "{ss ss s{ss s[{ss ss ss ss}]} s{sO}}", "apiVersion", "storage.k8s.io/v1", "kind", "CSINode",
            "metadata", "name", host->node_name, "ownerReferences", "apiVersion", "v1", "kind", "Node",
            "name", host->node_name, "uid", kube_uid(node), "spec", "drivers", entries);
        return client_create(host->client, &kube_csinodes, NULL, object, NULL, err);
    }
    rc = set_entries(host, entries, err);
    if (rc != ERR_INVALID)
        return rc;
    /* An entry cannot change, but it can go and come. */
    json_auto_t *unchanged = common(entries, json_at(old, "spec", "drivers"));
    rc = set_entries(host, unchanged, err);
    return rc ? rc : set_entries(host, entries, err);
}

int csi__announce(const struct volume_host *host, json_t *drivers, struct err *err)
{
    json_auto_t *node = NULL, *entries = json_array(), *labels = json_object(), *ids = json_object();
    size_t count;
    mem_auto const char **sockets = json_sorted_keys(drivers, &count);
    int rc = client_get(host->client, &kube_nodes, NULL, host->node_name, &node, err);
    for (size_t i = 0; !rc && i < count; i++) {
        const json_t *driver = json_object_get(drivers, sockets[i]);
        const char *name = json_str_or_empty(driver, "name");
        if (json_object_get(ids, name))
            continue; /* it is there twice while it is upgraded */
        json_set_str(ids, name, json_str_or_empty(driver, "node_id"));
        json_array_append_new(entries, entry_of(driver));
        rc = add_labels(labels, node, driver, err);
    }
    if (!rc)
        rc = write_node(host, node, labels, ids, err);
    return rc ? rc : write_csi_node(host, node, entries, err);
}
