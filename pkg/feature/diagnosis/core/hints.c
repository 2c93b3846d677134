/* See hints.h. */
#include "diagnosis/core/hints.h"

#include "codec/json_texts.h"
#include "diagnosis/core/references.h"
#include "object/quantity.h"
#include "object/selector/selector.h"

#include <sys/param.h>

#define TYPO_MAX 2
#define NAME_MIN 3
#define KEYS_SHOWN 8

/* They differ in one place: by a few characters, or by a part that only one has. */
static bool is_similar(const char *a, const char *b)
{
    size_t a_len = strlen(a), b_len = strlen(b), shorter = MIN(a_len, b_len), head = 0, tail = 0;
    while (head < shorter && a[head] == b[head])
        head++;
    while (head + tail < shorter && a[a_len - tail - 1] == b[b_len - tail - 1])
        tail++;
    return shorter >= NAME_MIN &&
           (head + tail == shorter || MAX(a_len, b_len) - head - tail <= TYPO_MAX || !strcasecmp(a, b));
}

const char *hint_similar_object(struct graph *g, const json_t *missing)
{
    const json_t *all = graph_list(g, graph_kind(missing), NULL), *elsewhere = NULL;
    json_each (other, graph_spend(g, json_array_size(all) / 4) ? all : NULL) {
        if (!strcmp(kube_name(other), kube_name(missing)))
            elsewhere = other;
        else if (!strcmp(kube_namespace(other), kube_namespace(missing)) &&
                 is_similar(kube_name(other), kube_name(missing)))
            return graph_text(g, "%s has a similar name", graph_label(g, other));
    }
    return elsewhere ? graph_text(g, "%s is in another namespace", graph_label(g, elsewhere)) : NULL;
}

static bool has_similar_value(struct graph *g, json_t *labels, const json_t *wanted)
{
    const char *key, *other_key;
    json_t *value, *other;
    if (!graph_spend(g, 1 + json_object_size(labels) * json_object_size(wanted)))
        return false;
    json_object_foreach(labels, key, value)
    {
        json_object_foreach((json_t *)wanted, other_key, other)
        {
            if (json_equal(value, other) || is_similar(json_or_empty_(value), json_or_empty_(other)))
                return true;
        }
    }
    return false;
}

const char *hint_similar_labels(struct graph *g, const json_t *object, const json_t *selector)
{
    json_each (pod, graph_list(g, "Pod", kube_namespace(object))) {
        buf_auto struct buf text = BUF_INIT;
        const json_t *workload = graph_workload(g, pod);
        json_t *labels = json_at(references_template(workload), "metadata", "labels");
        if (strcmp(kube_name(workload), kube_name(object)) != 0 &&
            !has_similar_value(g, labels, json_at(selector, "matchLabels") ?: selector))
            continue;
        selector_write(&text, labels);
        return graph_text(g, "%s has the pod labels %s", graph_label(g, workload), buf_str(&text));
    }
    const json_t *workload = graph_selected_workload(g, NULL, selector);
    return workload ? graph_text(g, "%s matches, but is in another namespace", graph_label(g, workload))
                    : NULL;
}

const char *hint_keys(struct graph *g, const json_t *source)
{
    buf_auto struct buf keys = BUF_INIT;
    const char *key;
    json_t *unused;
    size_t count = 0;
    json_object_foreach(json_at(source, "data"), key, unused)
    {
        buf_printf(&keys, "%s%s", count ? ", " : "", count == KEYS_SHOWN ? "and more" : key);
        if (count++ == KEYS_SHOWN)
            break;
    }
    return count ? graph_text(g, "%s has the keys %s", graph_label(g, source), buf_str(&keys)) : NULL;
}

static const char *volume_mismatch(struct graph *g, const json_t *volume, const json_t *claim)
{
    const json_t *has = json_at(volume, "spec"), *wants = json_at(claim, "spec");
    int64_t size = 0, request = 0;
    quantity_milli(json_str_or_empty(has, "capacity", "storage"), &size);
    quantity_milli(json_str_or_empty(wants, "resources", "requests", "storage"), &request);
    if (json_at(has, "claimRef"))
        return graph_text(g, "is %s, and its spec.claimRef is another claim",
                          json_str_or_empty(volume, "status", "phase"));
    if (!kube_equal(json_at(has, "storageClassName"), json_at(wants, "storageClassName")))
        return graph_text(g, "has the spec.storageClassName \"%s\"",
                          json_str_or_empty(has, "storageClassName"));
    json_each (mode, json_at(wants, "accessModes"))
        if (!json_has_text(json_at(has, "accessModes"), json_or_empty_(mode)))
            return graph_text(g, "lacks %s in spec.accessModes", json_or_empty_(mode));
    if (size < request)
        return graph_text(g, "has a spec.capacity of only %s", json_str_or_empty(has, "capacity", "storage"));
    if (json_at(wants, "selector") && !graph_selects(g, json_at(wants, "selector"), volume))
        return "does not match the claim's spec.selector";
    return kube_equal(json_at(has, "volumeMode"), json_at(wants, "volumeMode"))
               ? NULL
               : "has another spec.volumeMode";
}

const char *hint_unsuitable_volume(struct graph *g, const json_t *claim)
{
    const json_t *closest =
        graph_get(g, "PersistentVolume", "", json_str_or_empty(claim, "spec", "volumeName"));
    int best = 0;
    json_each (volume, *json_str_or_empty(claim, "spec", "volumeName")
                           ? NULL
                           : graph_list(g, "PersistentVolume", "")) {
        bool same_class = kube_equal(json_at(volume, "spec", "storageClassName"),
                                     json_at(claim, "spec", "storageClassName"));
        bool free_for_it = !json_at(volume, "spec", "claimRef") ||
                           json_is(kube_namespace(claim), volume, "spec", "claimRef", "namespace");
        int score = 2 * same_class + free_for_it;
        if (graph_spend(g, 1) && !json_is("Bound", volume, "status", "phase") && score > best) {
            best = score;
            closest = volume;
        }
    }
    const char *mismatch = closest ? volume_mismatch(g, closest, claim) : NULL;
    return mismatch ? graph_text(g, "%s %s", graph_label(g, closest), mismatch) : NULL;
}
