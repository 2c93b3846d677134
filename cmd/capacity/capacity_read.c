/* See capacity.h. */
#include "capacity.h"
#include "output.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/url.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "kind/kind.h"
#include "object/registry.h"

#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_S 60L
#define PODS_MAX 1000

static void put_path(struct buf *out, const struct client_resource *resource, const char *namespace)
{
    buf_printf(out, "/api%s%s/%s%s", *resource->group ? "s/" : "", resource->group, resource->version,
               *namespace ? "/namespaces/" : "");
    url_put_encoded(out, namespace);
    buf_printf(out, "/%s", resource->resource);
}

static int read_all(struct remote *remote, struct snapshot *world, const struct client_resource *resource,
                    struct err *err)
{
    mem_auto char *from = mem_strdup("");
    do {
        buf_auto struct buf path = BUF_INIT;
        json_auto_t *page = NULL;
        put_path(&path, resource, "");
        buf_puts(&path, "?limit=500&continue=");
        url_put_encoded(&path, from);
        int rc = remote_ask(remote, "GET", buf_str(&path), NULL, ASK_TIMEOUT_S, &page, err);
        if (rc)
            return rc == ERR_NOT_FOUND ? 0 : rc; /* an older program lacks some kinds */
        for (size_t i = 0; i < json_array_size(json_at(page, "items")); i++)
            snapshot_put(world, resource->resource, json_array_get(json_at(page, "items"), i));
        free(from);
        from = mem_strdup(json_str_or_empty(page, "metadata", "continue"));
    } while (*from);
    return 0;
}

int capacity_read_cluster(struct remote *remote, struct snapshot *world, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; !rc && forecast_resources[i]; i++)
        rc = read_all(remote, world, forecast_resources[i], err);
    return rc;
}

/* ---- manifests ---- */

struct reading {
    struct remote *remote;
    struct snapshot *world;
    const char *namespace;
    json_t *pods, *claims;
};

/* The object as it would be stored. It is tried under another name, as its own may be taken, and in `default`
 * where its namespace is yet to be made. */
static int dry_run(const struct reading *r, const struct client_resource *resource, const char *namespace,
                   const json_t *object, json_t **out, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    json_auto_t *trial = json_deep_copy(object);
    json_object_set_new(trial, "metadata",
                        json_pack("{ss sO* sO*}", "generateName", "trial-", "labels",
                                  json_at(object, "metadata", "labels"), "annotations",
                                  json_at(object, "metadata", "annotations")));
    put_path(&path, resource,
             !*namespace || snapshot_get(r->world, "namespaces", NULL, namespace) ? namespace : "default");
    buf_puts(&path, "?dryRun=All&fieldValidation=Strict");
    int rc = remote_ask(r->remote, "POST", buf_str(&path), trial, ASK_TIMEOUT_S, out, err);
    if (rc)
        return rc;
    json_set_str(json_object_ensure(*out, "metadata"), "namespace", namespace);
    if (*kube_name(object))
        json_object_set_new(json_at(*out, "metadata"), "name", json_sprintf("%.253s", kube_name(object)));
    return 0;
}

/* Without what may not be there yet, and has no say in where it goes. */
static json_t *pod_from(const json_t *template, const json_t *workload)
{
    json_t *pod = json_deep_copy(template), *spec = json_object_ensure(pod, "spec"), *claim;
    size_t i;
    json_set_str(pod, "apiVersion", "v1");
    json_set_str(pod, "kind", "Pod");
    json_object_del(spec, "serviceAccountName");
    json_object_del(spec, "serviceAccount");
    json_array_foreach(json_at(workload, "spec", "volumeClaimTemplates"), i, claim) json_array_append_new(
        json_array_ensure(spec, "volumes"), json_pack("{ss s{}}", "name", kube_name(claim), "emptyDir"));
    return pod;
}

/* workload NULL: the template is a pod by itself. */
static int add_pods(const struct reading *r, const char *namespace, const json_t *template,
                    const json_t *workload, struct err *err)
{
    json_auto_t *pod = pod_from(template, workload), *sample = NULL;
    int rc = dry_run(r, &kube_pods, namespace, pod, &sample, err);
    if (rc)
        return rc;
    json_auto_t *pods =
        forecast_pods_of(r->world, workload ?: sample, sample, PODS_MAX - json_array_size(r->pods));
    if (json_array_extend(r->pods, pods))
        return err_set(err, ERR_TOO_LARGE, "the manifest would create more than %d pods", PODS_MAX);
    return 0;
}

/* Whether the scheduler would look at it, and it is not there yet. */
static bool is_news(const struct reading *r, const char *plural, const char *namespace, const char *name)
{
    for (size_t i = 0; forecast_resources[i]; i++)
        if (forecast_resources[i] != &kube_namespaces && forecast_resources[i] != &kube_nodes &&
            !strcmp(forecast_resources[i]->resource, plural))
            return !snapshot_get(r->world, plural, namespace, name);
    return false;
}

static int add_object(const struct reading *r, const struct schema_kind *kind, const json_t *object,
                      struct err *err)
{
    const struct client_resource resource = {kind->group, kind->version, kind->plural};
    const char *namespace = !kind->namespaced         ? ""
                            : *kube_namespace(object) ? kube_namespace(object)
                                                      : r->namespace;
    bool makes_pods = kind->pod_template && strcmp(kind->kind, "PodTemplate") != 0;
    json_auto_t *stored = NULL;
    if (!strcmp(kind->kind, "Pod"))
        return add_pods(r, namespace, object, NULL, err);
    if (!strcmp(kind->kind, "PersistentVolumeClaim"))
        json_array_append_new(r->claims,
                              json_pack("{ss ss}", "namespace", namespace, "name", kube_name(object)));
    if (!makes_pods && !is_news(r, kind->plural, namespace, kube_name(object)))
        return 0;
    int rc = dry_run(r, &resource, namespace, object, &stored, err);
    if (rc || makes_pods)
        return rc ? rc : add_pods(r, namespace, kind_pod_template(kind, stored), stored, err);
    if (!strcmp(kind->kind, "PersistentVolume"))
        json_set_str(json_object_ensure(stored, "status"), "phase", "Available");
    snapshot_put(r->world, kind->plural, stored);
    return 0;
}

static int add_all(const struct reading *r, const json_t *documents, struct err *err)
{
    size_t i;
    json_t *object;
    json_array_foreach(documents, i, object)
    {
        const char *name = json_str_or_empty(object, "kind"),
                   *version = json_str_or_empty(object, "apiVersion"), *slash = strchr(version, '/');
        mem_auto char *group = mem_strndup(version, slash ? (size_t)(slash - version) : 0);
        const struct schema_kind *kind = registry_by_kind(group, slash ? slash + 1 : version, name);
        const json_t *items = json_at(object, "items");
        if (!*name || !*version)
            return err_set(err, ERR_INVALID, "object %zu has no apiVersion or no kind", i + 1);
        if (!kind && !items)
            output_error("%s %s (%s) is not built in: pods that it creates are not counted", name,
                         kube_name(object), version);
        else if (kind ? add_object(r, kind, object, err) : add_all(r, items, err))
            return err_wrap(err, "%s %s", name, kube_name(object));
    }
    return 0;
}

int capacity_read_manifest(struct remote *remote, struct snapshot *world, const char *path,
                           const char *namespace, const struct capacity_manifest *manifest, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = file_read(&text, !strcmp(path, "-") ? "/dev/stdin" : path, err);
    json_auto_t *documents = rc ? NULL : yaml_parse_all(buf_str(&text), text.len, err);
    return documents ? add_all(&(struct reading){remote, world, namespace, manifest->pods, manifest->claims},
                               documents, err)
                     : err->code;
}
