/* See statefulset_plan.h. */
#include "controller/apps/statefulset_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/statefulset_claims.h"
#include "controller/pod_template.h"
#include "helpers/partition/eviction.h"
#include "object/storage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- who a pod is ---- */

int64_t statefulset_number(const json_t *set, const json_t *pod)
{
    const char *name = kube_name(pod), *owner = kube_name(set);
    size_t len = strlen(owner);
    if (strncmp(name, owner, len) != 0 || name[len] != '-')
        return -1;
    const char *digits = name + len + 1;
    size_t count = strspn(digits, "0123456789");
    if (!count || count > 10 || digits[count] || (digits[0] == '0' && count > 1))
        return -1;
    return strtoll(digits, NULL, 10);
}

json_t *statefulset_labels(const json_t *set, int64_t number)
{
    mem_auto char *name = mem_printf("%s-%lld", kube_name(set), (long long)number);
    mem_auto char *index = mem_printf("%lld", (long long)number);
    return json_pack("{ss ss}", STATEFULSET_NAME_LABEL, name, STATEFULSET_INDEX_LABEL, index);
}

static int64_t first_number(const json_t *set)
{
    return json_int_or(0, set, "spec", "ordinals", "start");
}

/* The number behind the last pod. */
static int64_t end_number(const json_t *set)
{
    return first_number(set) + json_int_or(1, set, "spec", "replicas");
}

bool statefulset_wants(const json_t *set, const json_t *pod)
{
    int64_t number = statefulset_number(set, pod);
    return number >= first_number(set) && number < end_number(set);
}

static bool rolls(const json_t *set)
{
    return !strcmp(json_str_or_empty(set, "spec", "updateStrategy", "type"), "RollingUpdate");
}

/* Where the pods begin that get the newest template. */
static int64_t first_updated(const json_t *set)
{
    const json_t *rolling = json_at(set, "spec", "updateStrategy", "rollingUpdate");
    if (!rolls(set))
        return first_number(set);
    return first_number(set) + json_int_or(0, rolling, "partition");
}

/* The set with the template that a revision keeps. */
static json_t *set_of_revision(const json_t *set, const json_t *revision)
{
    json_t *kept = json_at(revision, "data", "spec", "template");
    json_t *template = json_copy(kept ? kept : json_at(set, "spec", "template"));
    json_object_del(template, "$patch");
    return json_pack("{sO s{so}}", "metadata", json_object_get(set, "metadata"), "spec", "template",
                     template);
}

json_t *statefulset_pod(const struct statefulset_view *view, int64_t number, json_t *reference)
{
    const json_t *revision = number < first_updated(view->set) ? view->current : view->update;
    json_auto_t *set = set_of_revision(view->set, revision);
    json_auto_t *labels = statefulset_labels(view->set, number);
    json_t *pod = pod_from_template(set, reference);
    json_t *metadata = json_object_get(pod, "metadata"), *spec = json_object_get(pod, "spec");
    json_object_update(json_object_ensure(metadata, "labels"), labels);
    json_set_str(json_object_get(metadata, "labels"), REVISION_HASH_LABEL, revision_hash(revision));
    const char *name = json_str(labels, STATEFULSET_NAME_LABEL);
    const char *service = json_str_or_empty(view->set, "spec", "serviceName");
    json_set_str(metadata, "name", name);
    json_set_str(spec, "hostname", name);
    json_object_del(spec, "subdomain");
    if (*service)
        json_set_str(spec, "subdomain", service);
    statefulset_mount(view->set, number, pod);
    return pod;
}

static bool is_shared(const json_t *volume)
{
    return storage_is_for_many(volume) && !storage_is_kept(volume);
}

bool statefulset_can_have_twin(const json_t *pod, const json_t *volumes)
{
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume) if (!is_shared(volume)) return false;
    json_array_foreach(json_at(pod, "spec", "volumes"), i,
                       volume) if (json_at(volume, "ephemeral")) return false;
    return !json_array_size(json_at(pod, "spec", "resourceClaims"));
}

/* ---- what there is ---- */

struct member {
    json_t *pod;
    int64_t number;
};

struct members {
    struct member *items; /* by number */
    size_t count;
    size_t from, to;     /* those that are wanted; the others are too many */
    int64_t first, last; /* the numbers that are wanted, and the one behind them */
};

static int compare_numbers(const void *x, const void *y)
{
    const struct member *a = x, *b = y;
    return a->number < b->number ? -1 : a->number > b->number;
}

static struct members members_load(const struct statefulset_view *view)
{
    struct members m = {.first = first_number(view->set), .last = end_number(view->set)};
    m.items = mem_calloc(json_array_size(view->pods) + 1, sizeof(*m.items));
    size_t i;
    json_t *pod;
    json_array_foreach(view->pods, i, pod) m.items[m.count++] =
        (struct member){pod, statefulset_number(view->set, pod)};
    qsort(m.items, m.count, sizeof(*m.items), compare_numbers);
    while (m.from < m.count && m.items[m.from].number < m.first)
        m.from++;
    for (m.to = m.from; m.to < m.count && m.items[m.to].number < m.last;)
        m.to++;
    return m;
}

/* Nobody here knows how it is, whatever its status says. */
static bool is_away(const struct statefulset_view *view, const json_t *pod)
{
    return json_object_get(view->away, json_str_or_empty(pod, "spec", "nodeName"));
}

/* The node controller has made it not ready, and its kubelet has not reported since. */
static bool is_unconfirmed(const json_t *pod)
{
    const json_t *ready = kube_condition(pod, "Ready");
    return !strcmp(kube_condition_status(pod, "ContainersReady"), "True") &&
           !strcmp(json_str_or_empty(ready, "status"), "False") && !*json_str_or_empty(ready, "reason");
}

static bool is_available(const struct statefulset_view *view, const json_t *pod)
{
    int64_t due_us, min_ready_us = json_int_or(0, view->set, "spec", "minReadySeconds") * 1000000;
    return !is_away(view, pod) && kube_pod_active(pod) &&
           kube_pod_available(pod, min_ready_us, view->now_us, &due_us);
}

/* ---- steps; each tells whether the next one may follow ---- */

/* Pods that are missing up to a number. */
static bool fill_gap(struct statefulset_plan *plan, int64_t from, int64_t to, bool ordered)
{
    for (; from < to; from++) {
        if (json_array_size(plan->create) == STATEFULSET_BURST)
            return false;
        json_array_append_new(plan->create, json_integer(from));
        if (ordered)
            return false;
    }
    return true;
}

/* One that ended, in whatever way, goes; when it is gone, it is missing. */
static bool keep(const struct statefulset_view *view, struct statefulset_plan *plan, const struct member *m,
                 bool ordered)
{
    const char *label = kube_label(m->pod, STATEFULSET_NAME_LABEL);
    if (kube_pod_terminal(m->pod) && !kube_deleting(m->pod))
        json_array_append(plan->remove, m->pod);
    if (ordered && !is_available(view, m->pod))
        return false;
    if (kube_pod_active(m->pod) && (!label || strcmp(label, kube_name(m->pod)) != 0))
        json_array_append(plan->label, m->pod);
    return true;
}

static bool fill(const struct statefulset_view *view, struct statefulset_plan *plan, const struct members *m,
                 bool ordered)
{
    int64_t next = m->first;
    for (size_t i = m->from; i < m->to; i++) {
        if (!fill_gap(plan, next, m->items[i].number, ordered) || !keep(view, plan, &m->items[i], ordered))
            return false;
        next = m->items[i].number + 1;
    }
    return fill_gap(plan, next, m->last, ordered);
}

/* In order, the last goes first, and only while no other one is in trouble. */
static bool shrink(const struct statefulset_view *view, struct statefulset_plan *plan,
                   const struct members *m, bool ordered)
{
    size_t others = 0;
    for (size_t i = 0; i < m->count; i++)
        others += (i < m->from || i >= m->to) && !is_available(view, m->items[i].pod);
    for (size_t i = m->count; i-- > 0;) {
        json_t *pod = m->items[i].pod;
        if (i >= m->from && i < m->to)
            continue;
        others -= !is_available(view, pod);
        if (ordered && (kube_deleting(pod) || (others && !is_available(view, pod))))
            return false;
        if (!kube_deleting(pod))
            json_array_append(plan->remove, pod);
        if (ordered)
            return false;
    }
    return true;
}

/* From the last to the partition. Old pods that are not available go at once, since nothing is lost by it,
 * but not those that may run well where they cannot be seen. */
static void roll(const struct statefulset_view *view, struct statefulset_plan *plan, const struct members *m)
{
    int64_t replicas = m->last - m->first, missing = replicas - (int64_t)(m->to - m->from);
    const json_t *most = json_at(view->set, "spec", "updateStrategy", "rollingUpdate", "maxUnavailable");
    int64_t room = most ? kube_share(most, replicas, true) : 1;
    room = (room < 1 ? 1 : room) - missing;
    for (size_t i = m->from; i < m->to; i++)
        room -= !is_available(view, m->items[i].pod);
    for (size_t i = m->to; i-- > m->from && m->items[i].number >= first_updated(view->set);) {
        json_t *pod = m->items[i].pod;
        const char *hash = kube_label(pod, REVISION_HASH_LABEL);
        if (!kube_pod_active(pod) || is_away(view, pod) || is_unconfirmed(pod) ||
            (hash && !strcmp(hash, revision_hash(view->update))))
            continue;
        if (!is_available(view, pod) || room-- > 0)
            json_array_append(plan->remove, pod);
    }
}

void statefulset_plan(struct statefulset_plan *out, const struct statefulset_view *view)
{
    bool ordered = strcmp(json_str_or_empty(view->set, "spec", "podManagementPolicy"), "Parallel") != 0;
    struct members m = members_load(view);
    *out = (struct statefulset_plan){json_array(), json_array(), json_array(), json_array()};
    for (size_t i = m.from; i < m.to; i++)
        if (pod_evicted_as_unreachable(m.items[i].pod))
            json_array_append(out->evicted, m.items[i].pod);
    if (fill(view, out, &m, ordered) && shrink(view, out, &m, ordered) && rolls(view->set))
        roll(view, out, &m);
    free(m.items);
}

void statefulset_plan_free(struct statefulset_plan *plan)
{
    json_decref(plan->create);
    json_decref(plan->remove);
    json_decref(plan->label);
    json_decref(plan->evicted);
}

/* ---- revisions ---- */

const json_t *statefulset_current(const json_t *set, const struct revision_plan *history)
{
    const char *name = json_str_or_empty(set, "status", "currentRevision");
    size_t i;
    json_t *revision;
    json_array_foreach(history->old, i, revision)
    {
        if (!strcmp(kube_name(revision), name))
            return revision;
    }
    return history->current;
}

json_t *statefulset_surplus(const struct statefulset_view *view, const struct revision_plan *history)
{
    json_t *surplus = json_array();
    int64_t limit = json_int_or(10, view->set, "spec", "revisionHistoryLimit");
    size_t i;
    json_t *revision;
    json_array_foreach(history->old, i, revision)
    {
        if (limit >= 0 && revision != view->current && !revision_is_live(revision, view->pods))
            json_array_append(surplus, revision);
    }
    for (; limit > 0 && json_array_size(surplus); limit--)
        json_array_remove(surplus, json_array_size(surplus) - 1);
    return surplus;
}
