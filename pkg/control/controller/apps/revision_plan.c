/* See revision_plan.h. */
#include "controller/apps/revision_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/pod_template.h"

#include <string.h>

static int64_t number_of(const json_t *revision)
{
    return json_int_or(0, revision, "revision");
}

const char *revision_hash(const json_t *revision)
{
    const char *hash = kube_label(revision, REVISION_HASH_LABEL);
    return hash ? hash : kube_name(revision);
}

/* Its members are sorted: kubectl compares texts to see whether there is anything to undo. */
static json_t *patch_of(const json_t *owner)
{
    json_auto_t *template = json_copy(json_at(owner, "spec", "template"));
    json_set_str(template, "$patch", "replace");
    mem_auto char *text = json_dumps(template, JSON_COMPACT | JSON_SORT_KEYS);
    return json_pack("{s{so}}", "spec", "template", json_loads(text, JSON_ALLOW_NUL, NULL));
}

bool revision_matches(const json_t *revision, const json_t *owner)
{
    json_auto_t *patch = patch_of(owner);
    return kube_equal(json_object_get(revision, "data"), patch);
}

static int compare_numbers(const void *x, const void *y)
{
    const json_t *a = *(json_t *const *)x, *b = *(json_t *const *)y;
    int64_t na = number_of(a), nb = number_of(b);
    return na != nb ? (na < nb ? -1 : 1) : strcmp(kube_name(a), kube_name(b));
}

static json_t *new_revision(const json_t *owner, const char *label, json_t *reference)
{
    const json_t *template = json_at(owner, "spec", "template");
    json_t *annotations = json_at(owner, "metadata", "annotations");
    json_t *labels = json_deep_copy(json_at(template, "metadata", "labels"));
    char hash[POD_TEMPLATE_HASH_MAX];
    pod_template_hash(hash, template, json_int_or(0, owner, "status", "collisionCount"));
    if (!labels)
        labels = json_object();
    json_set_str(labels, label, hash);
    mem_auto char *name = mem_printf("%s-%s", kube_name(owner), hash);
    return json_pack("{ss ss s{ss ss so sO* s[o]} so}", "apiVersion", "apps/v1", "kind", "ControllerRevision",
                     "metadata", "name", name, "namespace", kube_namespace(owner), "labels", labels,
                     "annotations", annotations, "ownerReferences", reference, "data", patch_of(owner));
}

/* The newest revision of the template becomes the current one; an older equal one is history like others. */
static void divide(struct revision_plan *plan, const json_t *owner, const json_t *revisions)
{
    size_t count = json_array_size(revisions);
    mem_auto json_t **sorted = mem_calloc(count + 1, sizeof(*sorted));
    for (size_t i = 0; i < count; i++)
        sorted[i] = json_array_get(revisions, i);
    qsort(sorted, count, sizeof(*sorted), compare_numbers);
    for (size_t i = count; i-- > 0;) {
        if (!plan->current && revision_matches(sorted[i], owner))
            plan->current = json_deep_copy(sorted[i]);
        else
            json_array_insert(plan->old, 0, sorted[i]);
    }
}

void revision_plan(struct revision_plan *out, const json_t *owner, const char *label, const json_t *revisions,
                   json_t *reference)
{
    *out = (struct revision_plan){.old = json_array()};
    divide(out, owner, revisions);
    int64_t next = number_of(json_array_get(out->old, json_array_size(out->old) - 1)) + 1;
    out->create = !out->current;
    if (out->create)
        out->current = new_revision(owner, label, reference);
    else
        json_decref(reference);
    out->renumber = !out->create && number_of(out->current) < next;
    if (out->create || out->renumber)
        json_set_int(out->current, "revision", next);
}

void revision_plan_free(struct revision_plan *plan)
{
    json_decref(plan->current);
    json_decref(plan->old);
}

bool revision_is_live(const json_t *revision, const json_t *pods)
{
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        const char *hash = kube_label(pod, REVISION_HASH_LABEL);
        if (hash && !strcmp(hash, revision_hash(revision)))
            return true;
    }
    return false;
}

json_t *revision_surplus(const struct revision_plan *plan, const json_t *owner, const json_t *pods)
{
    json_t *surplus = json_array();
    int64_t too_many =
        (int64_t)json_array_size(plan->old) - json_int_or(10, owner, "spec", "revisionHistoryLimit");
    size_t i;
    json_t *revision;
    json_array_foreach(plan->old, i, revision)
    {
        if ((int64_t)json_array_size(surplus) < too_many && !revision_is_live(revision, pods))
            json_array_append(surplus, revision);
    }
    return surplus;
}
