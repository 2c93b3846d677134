/* See unit.h: requests, sessions, and what cascades from them. unit_helm.c finds Helm's revisions. */
#include "undo/unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helm/helm.h"
#include "object/custom/crd.h"

#include <string.h>

#define DEFINITIONS CRD_RESOURCE "." CRD_GROUP

int unit_select(struct write_log *log, const struct write *anchor, struct err *err)
{
    struct write *write;
    write_log_each(log, write)
    {
        /* Clients choose their sessions, so only those of one user are the same. */
        write->selected = !memcmp(write->tx_id, anchor->tx_id, TX_ID_SIZE) ||
                          (*anchor->session && !strcmp(write->session, anchor->session) &&
                           !strcmp(write->user, anchor->user));
    }
    return *anchor->session ? 0 : unit_select_helm(log, anchor, err);
}

void unit_select_namespace(struct write_log *log, const char *namespace)
{
    struct write *write;
    write_log_each(log, write)
    {
        write->selected =
            write->actor != HISTORY_CONTROLLER && !strcmp(write_log_namespace(&write->key), namespace);
    }
}

bool unit_is_container(const struct write *write)
{
    return !strcmp(write->resource, "namespaces") || !strcmp(write->resource, DEFINITIONS);
}

bool unit_contains(const struct write *container, const struct write *write)
{
    if (!strcmp(container->resource, "namespaces"))
        return !strcmp(container->key.name, write->key.namespace);
    return !strcmp(container->resource, DEFINITIONS) && !strcmp(container->key.name, write->resource);
}

/* ---- the cascade ---- */

/* What the selected writes have set in motion, at one position of the log. Each member is a set. */
struct cascade {
    struct write_log *log;
    json_t *containers; /* names of the Namespaces and definitions that are being deleted */
    json_t *releases;   /* "NAMESPACE/NAME" of the releases whose HelmCharts are being deleted */
    json_t *deleted;    /* UIDs */
    json_t *scaled;     /* UIDs of changed StatefulSets, and of their pods, which may own claims */
    json_t *scope;      /* the namespaces of all these; "" for all namespaces */
};

static void set_member(json_t *set, const char *name, bool member)
{
    if (member)
        json_object_set_new_nocheck(set, name, json_true());
    else
        json_object_del(set, name);
}

static bool has_owner_in(const json_t *object, const json_t *uids)
{
    const json_t *owner;
    size_t i;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner)
    {
        if (json_object_get(uids, json_str_or_empty(owner, "uid")))
            return true;
    }
    return false;
}

static bool is_uninstalled(const struct cascade *cascade, const struct write *write, const json_t *object)
{
    mem_auto char *recorded = unit_release_of_record(&write->key);
    mem_auto char *release =
        mem_printf("%s/%s", kube_annotation(object, "meta.helm.sh/release-namespace") ?: write->key.namespace,
                   recorded ?: kube_annotation(object, "meta.helm.sh/release-name") ?: "");
    return json_object_get(cascade->releases, release);
}

/* Selects a write if the cascade has caused it. */
static int follow(struct cascade *cascade, struct write *write, struct err *err)
{
    bool by_helm = json_object_size(cascade->releases) && !strcmp(write->user, HELM_USER);
    bool in_scope = json_at(cascade->scope, write->key.namespace) || json_at(cascade->scope, "");
    json_auto_t *object = NULL;
    write->selected =
        write->deletes && (json_at(cascade->containers, write->key.namespace) ||
                           (*write->key.group && json_at(cascade->containers, write->resource)));
    if (write->selected || !(by_helm || (write->deletes && in_scope)))
        return 0;
    int rc = write_log_before(cascade->log, write, &object, err);
    if (rc)
        return rc;
    bool scaled_down = write->deletes && has_owner_in(object, cascade->scaled);
    if (scaled_down)
        set_member(cascade->scaled, write->uid, true);
    write->selected = (by_helm && is_uninstalled(cascade, write, object)) ||
                      (write->deletes && has_owner_in(object, cascade->deleted)) ||
                      (scaled_down && !strcmp(write->resource, "persistentvolumeclaims"));
    return 0;
}

static int track_chart(struct cascade *cascade, const struct write *write, struct err *err)
{
    json_auto_t *chart = NULL;
    int rc = write_log_before(cascade->log, write, &chart, err);
    mem_auto char *release = mem_printf(
        "%s/%s", json_str(chart, "spec", "targetNamespace") ?: write->key.namespace, write->key.name);
    set_member(cascade->releases, release, !write->removes);
    return rc;
}

/* Notes what a write starts or ends. */
static int track(struct cascade *cascade, const struct write *write, struct err *err)
{
    bool scales = !strcmp(write->resource, "statefulsets.apps") && write->actor != HISTORY_CONTROLLER;
    if (scales)
        set_member(cascade->scaled, write->uid, write->selected && !write->creates);
    if (write->selected && (write->deletes || scales))
        set_member(cascade->scope, write->key.namespace, true);
    if (write->selected && write->deletes)
        set_member(cascade->deleted, write->uid, true);
    if (!json_at(cascade->deleted, write->uid))
        return 0;
    if (unit_is_container(write))
        set_member(cascade->containers, write->key.name, !write->removes);
    return strcmp(write->resource, "helmcharts.helm.cattle.io") != 0 ? 0 : track_chart(cascade, write, err);
}

/* The deletion of a dependent begins after that of its owner, so one pass finds all. */
int unit_select_cascade(struct write_log *log, struct err *err)
{
    json_auto_t *containers = json_object(), *releases = json_object(), *deleted = json_object(),
                *scaled = json_object(), *scope = json_object();
    struct cascade cascade = {log, containers, releases, deleted, scaled, scope};
    struct write *write;
    write_log_each(log, write)
    {
        int rc = (write->selected ? 0 : follow(&cascade, write, err)) ?: track(&cascade, write, err);
        if (rc)
            return rc;
    }
    return 0;
}
