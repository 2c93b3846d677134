/*
 * See index.h. A tree of buckets (struct shelf) keyed by hash; each lists the pods that share one property.
 */
#include "scheduler/index.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <search.h>
#include <string.h>

#define SIBLINGS_TRIED 8

enum mark { BY_NODE, BY_NAMESPACE, BY_LABEL, BY_WISH, BY_ANY_WISH };

struct shelf {
    uint64_t digest;
    size_t count;
    struct sched_entry *first;
};

struct sched_entry {
    struct sched_pod *pod;
    struct shelf *shelf;
    struct sched_entry *next, **link; /* on the shelf */
    struct sched_entry *of_pod;
};

static uint64_t digest_of(enum mark mark, const char *name, size_t len, const char *value)
{
    return fnv64(sched_digest(value) + mark, name, len);
}

static uint64_t label_digest(enum mark mark, const char *name, const json_t *value)
{
    return digest_of(mark, name, strlen(name), json_or_empty_(value));
}

static int compare_shelves(const void *x, const void *y)
{
    const struct shelf *a = x, *b = y;
    return (a->digest > b->digest) - (a->digest < b->digest);
}

static struct shelf *shelf_of(const struct sched_model *m, uint64_t digest)
{
    struct shelf **found = tfind(&(struct shelf){.digest = digest}, &m->index, compare_shelves);
    return found ? *found : NULL;
}

/* ---- what a selector needs ---- */

/* The labels of which a selected pod has one. */
struct need {
    const char *name;
    const json_t *values; /* a text, or an array of them */
};

static size_t need_size(const struct need *need)
{
    return json_is_array(need->values) ? json_array_size(need->values) : 1;
}

static uint64_t need_digest(enum mark mark, const struct need *need, size_t i)
{
    return label_digest(mark, need->name,
                        json_is_array(need->values) ? json_array_get(need->values, i) : need->values);
}

/* The caller frees the array. */
static struct need *needs_of_selector(const json_t *selector, size_t *count)
{
    json_t *labels = json_object_get(selector, "matchLabels"), *item;
    const json_t *expressions = json_object_get(selector, "matchExpressions");
    struct need *needs = mem_calloc(json_object_size(labels) + json_array_size(expressions), sizeof(*needs));
    const char *name;
    size_t i;
    *count = 0;
    json_object_foreach(labels, name, item) needs[(*count)++] = (struct need){name, item};
    json_array_foreach(expressions, i, item)
    {
        if (!strcmp(json_str_or_empty(item, "operator"), "In"))
            needs[(*count)++] = (struct need){json_str_or_empty(item, "key"), json_at(item, "values")};
    }
    return needs;
}

/* ---- in and out ---- */

static void shelve(struct sched_model *m, struct sched_pod *pod, uint64_t digest)
{
    struct shelf *shelf = shelf_of(m, digest);
    if (!shelf) {
        shelf = mem_dup(&(struct shelf){.digest = digest}, sizeof(*shelf));
        if (!tsearch(shelf, &m->index, compare_shelves))
            abort();
    } else if (shelf->first->pod == pod) {
        return;
    }
    struct sched_entry *entry = mem_alloc(sizeof(*entry));
    *entry = (struct sched_entry){pod, shelf, shelf->first, &shelf->first, pod->entries};
    if (entry->next)
        entry->next->link = &entry->next;
    pod->entries = shelf->first = entry;
    shelf->count++;
}

static void shelve_wish(struct sched_model *m, struct sched_pod *pod, const json_t *term)
{
    size_t count;
    mem_auto struct need *needs = needs_of_selector(json_object_get(term, "labelSelector"), &count);
    if (count == 0)
        shelve(m, pod, BY_ANY_WISH);
    for (size_t i = 0; count && i < need_size(needs); i++)
        shelve(m, pod, need_digest(BY_WISH, needs, i));
}

static void shelve_wishes(struct sched_model *m, struct sched_pod *pod, const json_t *affinity)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_at(affinity, "requiredDuringSchedulingIgnoredDuringExecution"), i, item)
        shelve_wish(m, pod, item);
    json_array_foreach(json_at(affinity, "preferredDuringSchedulingIgnoredDuringExecution"), i, item)
        shelve_wish(m, pod, json_object_get(item, "podAffinityTerm"));
}

void sched_index_add(struct sched_model *m, struct sched_pod *pod)
{
    const char *name;
    json_t *value;
    shelve(m, pod, digest_of(BY_NODE, pod->node, strlen(pod->node), ""));
    shelve(m, pod, digest_of(BY_NAMESPACE, pod->key, pod->namespace_len, ""));
    if (pod->controller)
        shelve(m, pod, pod->controller);
    json_object_foreach(pod->labels, name, value) shelve(m, pod, label_digest(BY_LABEL, name, value));
    shelve_wishes(m, pod, json_object_get(pod->affinity, "podAffinity"));
    shelve_wishes(m, pod, json_object_get(pod->affinity, "podAntiAffinity"));
}

void sched_index_remove(struct sched_model *m, struct sched_pod *pod)
{
    while (pod->entries) {
        struct sched_entry *entry = pod->entries;
        pod->entries = entry->of_pod;
        *entry->link = entry->next;
        if (entry->next)
            entry->next->link = entry->link;
        if (--entry->shelf->count == 0) {
            tdelete(entry->shelf, &m->index, compare_shelves);
            free(entry->shelf);
        }
        free(entry);
    }
}

/* ---- searches ---- */

/* The labels of siblings differ by the zones of their nodes, which are few. */
const struct sched_pod *sched_index_sibling(const struct sched_model *m, const struct sched_pod *pod)
{
    const struct shelf *shelf = shelf_of(m, pod->controller);
    const struct sched_entry *entry = shelf ? shelf->first : NULL;
    for (int tries = 0; entry && tries < SIBLINGS_TRIED; entry = entry->next, tries++)
        if (kube_equal(entry->pod->labels, pod->labels))
            return entry->pod;
    return NULL;
}

static void make_room(struct sched_found *out, size_t more)
{
    out->mixed |= out->count > 0 && more > 0;
    if (out->count + more <= out->cap)
        return;
    out->cap = 2 * out->count + more;
    out->pods = mem_reallocarray(out->pods, out->cap, sizeof(struct sched_pod *));
}

static int compare_pods(const void *x, const void *y)
{
    uintptr_t a = (uintptr_t) * (struct sched_pod *const *)x, b = (uintptr_t) * (struct sched_pod *const *)y;
    return (a > b) - (a < b);
}

static void drop_doubles(struct sched_found *found)
{
    size_t kept = 0;
    if (!found->mixed)
        return;
    qsort(found->pods, found->count, sizeof(struct sched_pod *), compare_pods);
    for (size_t i = 0; i < found->count; i++) {
        if (!kept || found->pods[kept - 1] != found->pods[i])
            found->pods[kept++] = found->pods[i];
    }
    found->count = kept;
    found->mixed = false;
}

static void take_shelf(struct sched_found *out, const struct sched_model *m, uint64_t digest)
{
    const struct shelf *shelf = shelf_of(m, digest);
    if (!shelf)
        return;
    if (out->count > 2 * m->pod_count) /* a pod may have any number of terms */
        drop_doubles(out);
    make_room(out, shelf->count);
    for (const struct sched_entry *entry = shelf->first; entry; entry = entry->next)
        out->pods[out->count++] = entry->pod;
}

static size_t count_on(const struct sched_model *m, uint64_t digest)
{
    const struct shelf *shelf = shelf_of(m, digest);
    return shelf ? shelf->count : 0;
}

static void take_all(struct sched_found *out, const struct sched_model *m)
{
    out->count = 0;
    out->mixed = false;
    make_room(out, m->pod_count);
    for (size_t i = 0; i < m->bucket_count; i++) {
        for (struct sched_pod *pod = m->buckets[i]; pod; pod = pod->chain)
            out->pods[out->count++] = pod;
    }
}

void sched_find_on_node(struct sched_found *out, const struct sched_model *m, const char *node)
{
    take_shelf(out, m, digest_of(BY_NODE, node, strlen(node), ""));
}

void sched_find_siblings(struct sched_found *out, const struct sched_model *m, uint64_t controller)
{
    take_shelf(out, m, controller);
}

/* By what the fewest pods have: the namespace, or one of the labels. */
void sched_find_selected(struct sched_found *out, const struct sched_model *m, const json_t *selector,
                         const char *namespace, size_t namespace_len)
{
    uint64_t home = digest_of(BY_NAMESPACE, namespace, namespace ? namespace_len : 0, "");
    size_t count, fewest = namespace ? count_on(m, home) : m->pod_count;
    mem_auto struct need *needs = needs_of_selector(selector, &count);
    const struct need *best = NULL;
    for (size_t n = 0; n < count; n++) {
        size_t pods = 0;
        for (size_t i = 0; i < need_size(&needs[n]); i++)
            pods += count_on(m, need_digest(BY_LABEL, &needs[n], i));
        if (pods < fewest) {
            fewest = pods;
            best = &needs[n];
        }
    }
    for (size_t i = 0; best && i < need_size(best); i++)
        take_shelf(out, m, need_digest(BY_LABEL, best, i));
    if (!best && namespace)
        take_shelf(out, m, home);
    else if (!best)
        take_all(out, m);
}

void sched_find_concerned(struct sched_found *out, const struct sched_model *m, const json_t *labels)
{
    const char *name;
    json_t *value;
    take_shelf(out, m, BY_ANY_WISH);
    json_object_foreach((json_t *)labels, name, value) take_shelf(out, m, label_digest(BY_WISH, name, value));
}

void sched_found_visit(struct sched_found *found, void (*fn)(void *arg, struct sched_pod *pod), void *arg)
{
    drop_doubles(found);
    for (size_t i = 0; i < found->count; i++)
        fn(arg, found->pods[i]);
    free(found->pods);
    *found = (struct sched_found){0};
}
