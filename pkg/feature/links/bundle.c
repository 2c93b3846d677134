/* See bundle.h. */
#include "links/bundle.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "helpers/revive.h"
#include "links/statement.h"
#include "manifest/documents.h"
#include "manifest/plan.h"
#include "object/selector/selector.h"

#include <fnmatch.h>

#define NAME_BYTES_MAX 253

/* Labels and annotations by which the exporting cluster's components would be confused with the subscriber's.
 */
#define LOCAL_KEYS                                                                                   \
    "@(" BUNDLE_OWNER "|" MANIFEST_MARK                                                              \
    "|katena.io/asleep|kubectl.kubernetes.io/last-applied-configuration|deployment.kubernetes.io/*|" \
    "deprecated.daemonset.template.generation|pv.kubernetes.io/*|volume?(.beta).kubernetes.io/"      \
    "storage-provisioner)"

bool bundle_lists(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (!strcmp(json_or_empty_(json_array_get(names, i)), name))
            return true;
    return false;
}

static bool is_core(const json_t *object, const char *kind)
{
    return !strcmp(json_str_or_empty(object, "apiVersion"), "v1") &&
           !strcmp(json_str_or_empty(object, "kind"), kind);
}

static bool is_credential(const json_t *object)
{
    return !strcmp(json_str_or_empty(object, "kind"), "Secret") &&
           !fnmatch("@(kubernetes.io/service-account-token|bootstrap.kubernetes.io/token)",
                    json_str_or_empty(object, "type"), FNM_EXTMATCH);
}

static bool is_name(const json_t *value)
{
    return json_string_length(value) && json_string_length(value) <= NAME_BYTES_MAX && !json_has_nul(value);
}

static void copy_map(json_t *to, const json_t *from, const char *name)
{
    const char *key;
    json_t *value;
    json_object_foreach(json_at(from, name), key, value)
    {
        if (fnmatch(LOCAL_KEYS, key, FNM_EXTMATCH))
            json_object_set(json_object_ensure(to, name), key, value);
    }
}

static bool is_map_or_absent(const json_t *value)
{
    return !value || json_is_null(value) || json_is_object(value);
}

/* The caller's copy, without a status, and of the metadata only names, labels and annotations. */
static json_t *portable(const json_t *object, struct err *err)
{
    const json_t *from = json_at(object, "metadata");
    const char *namespace = *kube_namespace(object) ? kube_namespace(object) : NULL;
    if (!is_name(json_at(object, "apiVersion")) || !is_name(json_at(object, "kind")) ||
        !is_name(json_at(from, "name")) || (namespace && !is_name(json_at(from, "namespace"))) ||
        !is_map_or_absent(json_at(from, "labels")) || !is_map_or_absent(json_at(from, "annotations"))) {
        err_set(err, ERR_INVALID, "an object lacks a valid apiVersion, kind or metadata");
        return NULL;
    }
    if (is_credential(object)) {
        err_set(err, ERR_INVALID, "the Secret %s is a credential of a cluster, and cannot cross a link",
                kube_name(object));
        return NULL;
    }
    json_t *copy = json_deep_copy(object),
           *metadata = json_pack("{ss ss*}", "name", kube_name(object), "namespace", namespace);
    copy_map(metadata, from, "labels");
    copy_map(metadata, from, "annotations");
    json_object_set_new(copy, "metadata", metadata);
    json_object_del(copy, "status");
    return copy;
}

static int add(struct bundle *bundle, const json_t *object, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *copy = portable(object, err);
    if (!copy)
        return ERR_INVALID;
    const char *kind = json_str_or_empty(copy, "kind");
    mem_auto char *key = mem_printf("%s %s %s/%s", json_str_or_empty(copy, "apiVersion"), kind,
                                    kube_namespace(copy), kube_name(copy));
    const json_t *other = json_object_get(bundle->objects, key);
    bundle->added++;
    if (other)
        return json_equal(other, copy)
                   ? 0
                   : err_set(err, ERR_INVALID, "%s %s is defined twice", kind, kube_name(copy));
    json_dump_buf(&text, copy);
    bundle->bytes += strlen(key) + text.len;
    if (bundle->bytes > BUNDLE_BYTES_MAX || json_object_size(bundle->objects) == BUNDLE_OBJECTS_MAX)
        return err_set(err, ERR_INVALID, "an export may have at most %d objects and %u MiB",
                       BUNDLE_OBJECTS_MAX, BUNDLE_BYTES_MAX >> 20);
    json_object_set(bundle->objects, key, copy);
    return 0;
}

/* Takes the description over. */
static void note_empty(struct bundle *bundle, const json_t *rule, char *source)
{
    if (!*bundle->empty && !json_bool_at(rule, "allowEmpty"))
        snprintf(bundle->empty, sizeof(bundle->empty), "%s", source);
    free(source);
}

static int add_manifests(struct bundle *bundle, const json_t *rule, const json_t *object, const char *member,
                         bool encoded, struct err *err)
{
    const char *key;
    json_t *value;
    json_object_foreach(json_at(object, member), key, value)
    {
        buf_auto struct buf text = BUF_INIT;
        if (encoded)
            base64_decode(&text, json_or_empty_(value));
        else
            buf_append(&text, json_or_empty_(value), json_string_length(value));
        json_auto_t *documents = manifest_documents(&text, err);
        int rc = documents ? 0 : ERR_INVALID;
        if (documents && !json_array_size(documents))
            note_empty(bundle, rule, mem_printf("%s in %s", key, kube_name(object)));
        for (size_t i = 0; !rc && i < json_array_size(documents); i++)
            rc = add(bundle, json_array_get(documents, i), err);
        if (rc) {
            err_wrap(err, "%s in %s", key, kube_name(object));
            return err->code = rc;
        }
    }
    return 0;
}

static int add_all_manifests(struct bundle *bundle, const json_t *rule, const json_t *object, struct err *err)
{
    size_t before = bundle->added;
    int rc = add_manifests(bundle, rule, object, "data", is_core(object, "Secret"), err)
                 ?: add_manifests(bundle, rule, object, "binaryData", true, err);
    if (bundle->added == before)
        note_empty(bundle, rule, mem_printf("%s %s", json_str_or_empty(object, "kind"), kube_name(object)));
    return rc;
}

void bundle_end_rule(struct bundle *bundle, const json_t *rule, size_t added)
{
    if (!added)
        note_empty(bundle, rule, mem_printf("the rule for %.253s", json_str_or_empty(rule, "resource")));
}

/* Whether a user has set the node port: one that the cluster allocated has no field manager. */
static bool is_chosen(const json_t *service, const json_t *port)
{
    const json_t *managers = json_at(service, "metadata", "managedFields");
    mem_auto char *key = mem_printf("k:{\"port\":%d,\"protocol\":\"%s\"}", (int)json_int_or(0, port, "port"),
                                    json_str_or_empty(port, "protocol"));
    for (size_t i = 0; i < json_array_size(managers); i++)
        if (json_at(json_array_get(managers, i), "fieldsV1", "f:spec", "f:ports", key, "f:nodePort"))
            return true;
    return false;
}

static void drop_allocations(json_t *service)
{
    json_t *spec = json_at(service, "spec"), *ports = json_at(spec, "ports");
    if (strcmp(json_str_or_empty(spec, "clusterIP"), "None") != 0)
        json_object_del(spec, "clusterIP");
    json_object_del(spec, "clusterIPs");
    json_object_del(spec, "ipFamilies");
    json_object_del(spec, "healthCheckNodePort");
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (!is_chosen(service, json_array_get(ports, i)))
            json_object_del(json_array_get(ports, i), "nodePort");
}

/* What each cluster has of its own is exported only by name. */
static bool is_selected(const json_t *rule, const char *resource, const json_t *object)
{
    if (json_array_size(json_at(rule, "names")))
        return bundle_lists(json_at(rule, "names"), kube_name(object));
    return !revive_is_derived(resource, object) && !is_credential(object) && !kube_controller(object) &&
           strcmp(json_str_or_empty(object, "type"), "helm.sh/release.v1") != 0 &&
           !(is_core(object, "ServiceAccount") && !strcmp(kube_name(object), "default"));
}

int bundle_add(struct bundle *bundle, const json_t *rule, const json_t *object, struct err *err)
{
    const char *group = json_str_or_empty(rule, "group");
    mem_auto char *resource =
        mem_printf("%s%s%s", json_str_or_empty(rule, "resource"), *group ? "." : "", group);
    if (!is_selected(rule, resource, object))
        return 0;
    if (json_at(rule, "selector")) {
        struct selector *selector;
        if (selector_from_object(&selector, json_at(rule, "selector"), err))
            return err->code;
        bool matches = selector_matches_labels(selector, json_at(object, "metadata", "labels"));
        selector_free(selector);
        if (!matches)
            return 0;
    }
    if (json_bool_at(rule, "manifests") && !is_credential(object))
        return add_all_manifests(bundle, rule, object, err);
    json_auto_t *copy = json_deep_copy(object);
    json_object_del(json_at(copy, "metadata"), "namespace");
    revive_drop_assigned(resource, copy);
    if (is_core(copy, "Service"))
        drop_allocations(copy);
    if (!strcmp(group, "katena.io")) /* a user of this cluster, whom the API server has filled in */
        json_object_del(json_at(copy, "spec"), "author");
    if (is_core(copy, "PersistentVolumeClaim"))
        json_object_del(json_at(copy, "spec"), "volumeName");
    return add(bundle, copy, err);
}

static int check_proven(const json_t *content, const json_t *statement, struct err *err)
{
    if (strcmp(statement_digest(content).text, json_str_or_empty(statement, "digest")) != 0)
        return err_set(err, ERR_CORRUPT, "the content is not what the proof names");
    if (json_int_or(0, statement, "height") < json_int_or(0, statement, "accepted", "height"))
        return err_set(err, ERR_STALE, "the export is older than the one that was accepted before");
    return 0;
}

json_t *bundle_open(const json_t *content, const json_t *statement, struct err *err)
{
    if (check_proven(content, statement, err))
        return NULL;
    const char *text = json_or_empty_(content);
    json_auto_t *members = json_parse(text, strlen(text), NULL), *objects = json_array();
    const char *key;
    json_t *object;
    if (!json_is_object(members) || json_object_size(members) > BUNDLE_OBJECTS_MAX) {
        err_set(err, ERR_INVALID, "the export is malformed, or too large");
        return NULL;
    }
    json_object_foreach(members, key, object)
    {
        if (json_array_append_new(objects, portable(object, err)))
            return NULL;
    }
    return json_incref(objects);
}
