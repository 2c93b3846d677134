/* See plan.h. */
#include "manifest/plan.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "manifest/documents.h"
#include "object/schema.h"

static const char *what_is_wrong(const json_t *object)
{
    const json_t *labels = json_at(object, "metadata", "labels"),
                 *notes = json_at(object, "metadata", "annotations");
    if (!json_str(object, "apiVersion") || !json_str(object, "kind") || !*kube_name(object))
        return "needs apiVersion, kind and metadata.name";
    if ((labels && !json_is_null(labels) && !json_is_object(labels)) ||
        (notes && !json_is_null(notes) && !json_is_object(notes)))
        return "has labels or annotations that are not a map";
    return NULL;
}

/* A copy, since an alias of YAML may stand for the same labels in a selector. What `kubectl get` shows of an
 * object's life elsewhere is left out. */
static json_t *marked(const json_t *written, json_t *mark)
{
    static const char *const given[] = {"creationTimestamp", "generation", "managedFields", "resourceVersion",
                                        "uid"};
    json_t *object = json_deep_copy(written), *metadata = json_at(object, "metadata");
    char hash[FINGERPRINT_MAX];
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < sizeof(given) / sizeof(*given); i++)
        json_object_del(metadata, given[i]);
    json_put_identity(&text, object);
    fingerprint(hash, text.data, text.len);
    json_set_str(mark, "digest", hash);
    buf_clear(&text);
    json_dump_buf(&text, mark);
    json_set_str(json_object_ensure(metadata, "annotations"), MANIFEST_MARK, text.data);
    fingerprint(hash, json_str(mark, "file"), json_string_length(json_at(mark, "file")));
    json_set_str(json_object_ensure(metadata, "labels"), MANIFEST_MARK, hash);
    return object;
}

json_t *manifest_objects(const struct buf *text, const char *node, const char *file, int64_t modified_us,
                         struct err *err)
{
    char modified[TIMEFMT_MAX];
    timefmt_micro(modified, modified_us);
    json_auto_t *mark = json_pack("{ss ss ss}", "node", node, "file", file, "modified", modified);
    json_auto_t *objects = manifest_documents(text, err);
    json_t *one;
    size_t i;
    if (!mark)
        err_set(err, ERR_INVALID, "its name is not UTF-8");
    if (!mark || !objects)
        return NULL;
    json_array_foreach(objects, i, one)
    {
        if (what_is_wrong(one)) {
            err_set(err, ERR_INVALID, "object %zu %s", i + 1, what_is_wrong(one));
            return NULL;
        }
        json_array_set_new(objects, i, marked(one, mark));
    }
    return json_incref(objects);
}

json_t *manifest_mark(const json_t *object)
{
    const char *text = kube_annotation(object, MANIFEST_MARK);
    return text ? json_parse(text, strlen(text), NULL) : NULL;
}

static char *index_key(const json_t *object, const char *namespace)
{
    const char *api_version = json_str_or_empty(object, "apiVersion"), *slash = strchr(api_version, '/');
    return mem_printf("%.*s/%s/%s/%s", slash ? (int)(slash - api_version) : 0, api_version,
                      json_str_or_empty(object, "kind"), namespace, kube_name(object));
}

/* Whether a kind has namespaces is not known here, so each object is entered in both ways. */
json_t *manifest_index(const json_t *objects)
{
    json_t *index = json_object();
    for (size_t i = 0; i < json_array_size(objects); i++) {
        const json_t *object = json_array_get(objects, i);
        mem_auto char *without = index_key(object, ""),
                      *with = index_key(object, *kube_namespace(object) ? kube_namespace(object) : "default");
        json_object_set_new(index, without, json_true());
        json_object_set_new(index, with, json_true());
    }
    return index;
}

bool manifest_index_has(const json_t *index, const json_t *live)
{
    mem_auto char *key = index_key(live, kube_namespace(live));
    return json_object_get(index, key);
}

static int compare(const json_t *a, const json_t *b, const char *member)
{
    return strcmp(json_str_or_empty(a, member), json_str_or_empty(b, member));
}

static int compare_places(const json_t *a, const json_t *b)
{
    return compare(a, b, "node") ?: compare(a, b, "file");
}

bool manifest_supersedes(const json_t *ours, const json_t *live)
{
    int place = compare_places(ours, live);
    return live && place && (compare(ours, live, "modified") ?: place) > 0;
}

/* A file may always take the place of what it has said itself, also when an older copy of it is put back. */
enum manifest_verdict manifest_judge(const json_t *ours, const json_t *live)
{
    if (!live || !compare_places(ours, live))
        return MANIFEST_APPLIES;
    bool newer = manifest_supersedes(ours, live),
         renamed = !compare(ours, live, "modified") && !compare(ours, live, "node");
    if (!compare(ours, live, "digest"))
        return newer || renamed ? MANIFEST_APPLIES : MANIFEST_AGREES;
    return newer ? MANIFEST_WINS : MANIFEST_LOSES;
}

/* Only a Job, which holds no data, and only for a new text: a restart must not run it again. */
bool manifest_may_replace(const json_t *object, const json_t *live)
{
    json_auto_t *ours = manifest_mark(object), *theirs = manifest_mark(live);
    return !strcmp(json_str_or_empty(live, "apiVersion"), "batch/v1") &&
           !strcmp(json_str_or_empty(live, "kind"), "Job") && compare(ours, theirs, "digest") != 0;
}

bool manifest_has_name(const char *file, const char *name)
{
    const char *slash = strrchr(file, '/'), *base = slash ? slash + 1 : file;
    size_t len = strlen(name);
    return (!strncmp(file, name, len) && file[len] == '/') ||
           (!strncmp(base, name, len) && base + len == strrchr(base, '.'));
}

/* The kinds of other groups, such as a HelmChart or an operator's database, may own volumes. */
bool manifest_may_delete(const json_t *live)
{
    static const char *const groups[] = {"v1",
                                         "apps",
                                         "batch",
                                         "autoscaling",
                                         "policy",
                                         "networking.k8s.io",
                                         "gateway.networking.k8s.io",
                                         "rbac.authorization.k8s.io",
                                         "admissionregistration.k8s.io",
                                         "apiregistration.k8s.io",
                                         NULL};
    static const char *const except[] = {
        "Namespace", "Node", "PersistentVolume", "PersistentVolumeClaim", "Secret", "NetworkPolicy", NULL};
    const char *version = json_str_or_empty(live, "apiVersion");
    mem_auto char *group = mem_strndup(version, strcspn(version, "/"));
    const json_t *claims = json_at(live, "spec", "persistentVolumeClaimRetentionPolicy");
    return schema_has_text(groups, group) && !schema_has_text(except, json_str_or_empty(live, "kind")) &&
           strcmp(json_str_or_empty(claims, "whenDeleted"), "Delete") != 0;
}

json_t *manifest_request(const json_t *object, const json_t *live, enum manifest_verdict verdict,
                         bool namespaced)
{
    json_t *request = json_deep_copy(object), *metadata = json_at(request, "metadata");
    if (!namespaced)
        json_object_del(metadata, "namespace");
    if (live)
        json_object_set(metadata, "resourceVersion", json_at(live, "metadata", "resourceVersion"));
    if (verdict == MANIFEST_AGREES) {
        json_object_set(json_at(metadata, "labels"), MANIFEST_MARK,
                        json_at(live, "metadata", "labels", MANIFEST_MARK));
        json_set_str(json_at(metadata, "annotations"), MANIFEST_MARK, kube_annotation(live, MANIFEST_MARK));
    }
    return request;
}
