/* See plan.h: how an object is transformed when it is imported. */
#include "import/plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"
#include "object/storage.h"
#include "volume/local/path_link.h"

#include <string.h>

#define HOSTNAME "kubernetes.io/hostname"

static void drop_all(json_t *object, const char *const *names)
{
    while (*names)
        json_object_del(object, *names++);
}
#define drop(object, ...) drop_all(object, (const char *const[]){__VA_ARGS__, NULL})
#define note(notes, ...) json_array_append_new(notes, json_sprintf(__VA_ARGS__))

static bool begins(const char *text, const char *with)
{
    return !strncmp(text, with, strlen(with));
}

/* Nobody here would take those of k3s' controllers away. */
static void drop_finalizers(json_t *finalizers)
{
    for (size_t i = json_array_size(finalizers); i-- > 0;) {
        const char *name = json_or_empty_(json_array_get(finalizers, i));
        if (begins(name, "wrangler.cattle.io/") || begins(name, "service.kubernetes.io/"))
            json_array_remove(finalizers, i);
    }
}

/* ---- by resource ---- */

static void change_job(json_t *job, json_t *notes)
{
    (void)job;
    note(notes, "it starts from the beginning");
}

static void change_secret(json_t *secret, json_t *notes)
{
    if (!strcmp(json_str_or_empty(secret, "type"), "kubernetes.io/service-account-token"))
        note(notes, "it gets a new token");
}

/* One that was released stays so, by a uid that no claim here has. */
static void change_volume(json_t *volume, json_t *notes)
{
    json_t *spec = json_at(volume, "spec");
    bool bound = !strcmp(json_str_or_empty(volume, "status", "phase"), "Bound"),
         copied = import_volume_node(volume);
    drop(json_at(volume, "metadata", "annotations"), STORAGE_CHOSEN, STORAGE_LIMITED_BY, PATH_LINK);
    if (bound)
        drop(json_at(spec, "claimRef"), "uid", "resourceVersion");
    if (!copied || !bound)
        json_set_str(spec, "persistentVolumeReclaimPolicy", "Retain");
    if (!copied)
        note(notes,
             "its data is not copied, and both clusters refer to it: its reclaim policy here is Retain");
}

static void change_chart(json_t *chart, json_t *notes)
{
    if (begins(json_str_or_empty(chart, "spec", "chart"), "https://%{KUBERNETES_API}%/static/"))
        note(notes, "copy its archive from k3s' server/static into static/ of each node's data directory");
}

static void change_webhooks(json_t *configuration, json_t *notes)
{
    (void)configuration;
    note(notes, "it is imported last, so restart the pods that it should mutate");
}

static const struct {
    const char *resource;
    void (*change)(json_t *object, json_t *notes);
} changes[] = {
    {"jobs.batch", change_job},
    {"secrets", change_secret},
    {"persistentvolumes", change_volume},
    {"helmcharts.helm.cattle.io", change_chart},
    {"mutatingwebhookconfigurations.admissionregistration.k8s.io", change_webhooks},
};

static void note_hosts(const json_t *object, const json_t *nodes, json_t *notes)
{
    const json_t *outer = json_at(object, "spec", "jobTemplate") ?: object, *volume;
    const json_t *spec = json_at(outer, "spec", "template", "spec") ?: json_at(outer, "spec");
    const char *node = json_str(spec, "nodeName") ?: json_str(spec, "nodeSelector", HOSTNAME);
    size_t i;
    if (node && !json_object_get(nodes, node))
        note(notes, "it requires the node %s, which this cluster does not have", node);
    json_array_foreach(json_at(spec, "volumes"), i, volume)
    {
        if (json_at(volume, "hostPath"))
            note(notes, "the hostPath %s is not copied", json_str_or_empty(volume, "hostPath", "path"));
    }
}

json_t *import_object(const char *resource, const json_t *object, const json_t *nodes, json_t *notes)
{
    json_t *copy = json_deep_copy(object);
    drop(json_at(copy, "metadata"), "uid", "resourceVersion", "generation", "creationTimestamp", "selfLink",
         "ownerReferences", "managedFields");
    drop_finalizers(json_at(copy, "metadata", "finalizers"));
    revive_drop_assigned(resource, copy);
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++)
        if (!strcmp(changes[i].resource, resource))
            changes[i].change(copy, notes);
    note_hosts(copy, nodes, notes);
    return copy;
}

void import_relate(json_t *created, const json_t *object, const json_t *uids)
{
    json_t *metadata = json_at(created, "metadata"), *owners = json_array(), *owner;
    size_t i;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner)
    {
        json_auto_t *copy = json_copy(owner);
        if (!json_object_set(copy, "uid", json_object_get(uids, json_str_or_empty(owner, "uid"))))
            json_array_append(owners, copy);
    }
    if (json_array_size(owners))
        json_object_set(metadata, "ownerReferences", owners);
    json_decref(owners);
    /* One empty entry is how a client says "none". */
    json_object_set_new(metadata, "managedFields",
                        json_deep_copy(json_at(object, "metadata", "managedFields")) ?: json_pack("[{}]"));
}

bool import_same(const json_t *wanted, const json_t *found)
{
    json_auto_t *a = json_deep_copy(wanted), *b = json_deep_copy(found);
    drop(a, "metadata", "status");
    drop(b, "metadata", "status");
    return kube_equal(a, b);
}

/* ---- volumes ---- */

const char *import_volume_node(const json_t *volume)
{
    const json_t *term =
        json_array_get(json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), 0);
    const json_t *rule = json_array_get(json_at(term, "matchExpressions") ?: json_at(term, "matchFields"), 0);
    if (strcmp(kube_annotation(volume, STORAGE_MADE_BY) ?: "", STORAGE_LOCAL) != 0)
        return NULL;
    return json_string_value(json_array_get(json_at(rule, "values"), 0));
}

/* A hostPath that is not there would be made, empty. */
void import_volume_place(json_t *volume, const char *node, const char *path, bool waits)
{
    json_t *spec = json_at(volume, "spec");
    if (waits)
        drop(spec, "hostPath");
    json_set_str(json_at(spec, "hostPath") ?: json_object_ensure(spec, "local"), "path", path);
    json_object_set_new(spec, "nodeAffinity",
                        json_pack("{s{s[{s[{ss ss s[s]}]}]}}", "required", "nodeSelectorTerms",
                                  "matchExpressions", "key", HOSTNAME, "operator", "In", "values", node));
    if (!kube_has_finalizer(volume, STORAGE_DATA_FINALIZER))
        json_array_append_new(json_array_ensure(json_at(volume, "metadata"), "finalizers"),
                              json_string(STORAGE_DATA_FINALIZER));
}
