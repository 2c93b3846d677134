/* See status_plan.h. */
#include "extdns/status_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "extdns/request_plan.h"
#include "object/condition.h"

#define RECORDS_LISTED_MAX 100

static const struct {
    const char *state, *message;
} outcomes[] = {
    [NAME_UNUSED] = {"Pending", NULL},
    [NAME_PUBLISHED] = {"Published", NULL},
    [NAME_SHARED] = {"ForeignRecord",
                     "the name also has an address that this cluster did not add, which is kept"},
    [NAME_NOT_OWNED] = {"NotOwned",
                        "the name has records that do not belong to this cluster, and is left unchanged"},
    [NAME_HELD] = {"InUse", "the name is in use elsewhere in the cluster"},
};

json_t *status_record(const char *name, const struct name_plan *plan)
{
    bool published = plan->outcome == NAME_PUBLISHED || plan->outcome == NAME_SHARED;
    return json_pack("{ss ss* so* ss ss*}", "name", name, "namespace", plan->namespace, "addresses",
                     published ? set_sorted(plan->addresses) : NULL, "state", outcomes[plan->outcome].state,
                     "message", outcomes[plan->outcome].message);
}

json_t *status_record_failed(const char *name, const char *state, const char *message)
{
    return json_pack("{ss ss ss}", "name", name, "state", state, "message", message);
}

static bool has_problem(const json_t *record)
{
    return json_at(record, "message") != NULL;
}

static bool has_failed(const json_t *record)
{
    return has_problem(record) && !json_at(record, "addresses");
}

/* Ingresses of several namespaces may share a host: they have the same addresses. */
static bool is_displaced(const json_t *request, const json_t *result)
{
    json_auto_t *addresses = set_sorted(json_at(request, "addresses"));
    return json_array_size(addresses) &&
           !json_equal(json_at(request, "namespace"), json_at(result, "namespace")) &&
           !json_equal(addresses, json_at(result, "addresses"));
}

void status_add_warnings(const struct zone_report *report)
{
    set_foreach (report->results, name) {
        const json_t *result = json_object_get(report->results, name);
        const json_t *requests = json_object_get(report->view->requests, name);
        for (size_t i = 0; i < json_array_size(requests); i++) {
            const json_t *request = json_array_get(requests, i);
            if (!has_failed(result) && is_displaced(request, result))
                request_warn(report->warnings, request, outcomes[NAME_HELD].state, name,
                             outcomes[NAME_HELD].message);
            else if (has_problem(result))
                request_warn(report->warnings, request, json_str(result, "state"), name,
                             json_str(result, "message"));
        }
    }
}

/* ---- nodes and records ---- */

static json_t *sorted_values(const json_t *map, size_t max)
{
    size_t count;
    mem_auto const char **keys = json_sorted_keys(map, &count);
    json_t *values = json_array();
    for (size_t i = 0; i < count && i < max; i++)
        json_array_append(values, json_object_get(map, keys[i]));
    return values;
}

/* The worse result of this node's two names; or a refusal, if the server accepts nothing. May be NULL. */
static json_t *own_result(const struct zone_report *report)
{
    json_auto_t *results = sorted_values(report->results, SIZE_MAX);
    json_t *own = NULL, *refused = NULL;
    bool published = false;
    for (size_t i = 0; i < json_array_size(results); i++) {
        json_t *result = json_array_get(results, i);
        published |= json_at(result, "addresses") != NULL;
        if (!strcmp(json_str_or_empty(result, "state"), RECORD_REFUSED))
            refused = result;
        if (zone_view_is_name_of(report->view, json_str_or_empty(result, "name"), report->view->node) &&
            (!has_problem(own) || has_failed(result)))
            own = result;
    }
    return refused && !published ? refused : own;
}

static json_t *own_entry(const struct zone_report *report)
{
    if (report->reason)
        return status_record_failed(report->view->node, report->reason, report->message);
    json_t *entry = json_copy(own_result(report)) ?: json_pack("{ss}", "state", "Ready");
    if (has_problem(entry))
        json_object_set_new(
            entry, "message",
            json_sprintf("%s: %s", json_str_or_empty(entry, "name"), json_str_or_empty(entry, "message")));
    json_set_str(entry, "name", report->view->node);
    return entry;
}

/* An unreachable node cannot report that its problem has ended, so the coordinator drops its entry. */
static json_t *node_entries(const json_t *before, const struct zone_report *report)
{
    json_auto_t *by_name = json_object();
    for (size_t i = 0; i < json_array_size(before); i++) {
        json_t *entry = json_array_get(before, i);
        const char *name = json_str_or_empty(entry, "name");
        const json_t *reachable = json_object_get(report->view->members, name);
        if (!report->view->coordinates || json_is_true(reachable) || (reachable && !has_problem(entry)))
            json_object_set(by_name, name, entry);
    }
    json_object_set_new(by_name, report->view->node, own_entry(report));
    return sorted_values(by_name, SIZE_MAX);
}

static void set_records(json_t *status, const struct zone_report *report)
{
    json_auto_t *ordered = json_object();
    int64_t published = 0;
    set_foreach (report->results, name) {
        json_t *result = json_object_get(report->results, name);
        if (!set_has(report->view->requests, name) &&
            (!has_problem(result) || zone_view_is_name_of(report->view, name, report->view->node)))
            continue;
        mem_auto char *problems_first = mem_printf("%d %s", !has_problem(result), name);
        json_object_set(ordered, problems_first, result);
        published += json_at(result, "addresses") != NULL;
    }
    json_object_set_new(status, "records", sorted_values(ordered, RECORDS_LISTED_MAX));
    json_set_int(status, "published", published);
}

/* ---- conditions ---- */

static const json_t *find(const json_t *records, bool (*matches)(const json_t *record))
{
    for (size_t i = 0; i < json_array_size(records); i++)
        if (matches(json_array_get(records, i)))
            return json_array_get(records, i);
    return NULL;
}

static json_t *condition(const json_t *zone, const char *type, bool holds, const json_t *cause,
                         int64_t now_us)
{
    mem_auto char *message =
        cause ? mem_printf("%s: %s", json_str_or_empty(cause, "name"), json_str_or_empty(cause, "message"))
              : NULL;
    return condition_new_observed(
        zone, &(struct condition){type, holds, json_str(cause, "state") ?: "Reconciled", message ?: ""},
        now_us);
}

json_t *status_plan(const json_t *zone, const struct zone_report *report, int64_t now_us)
{
    json_t *status = json_copy(json_at(zone, "status")) ?: json_object();
    json_t *nodes = node_entries(json_at(status, "nodes"), report);
    json_set_str(status, "ownerID", report->owner_id);
    json_object_set_new(status, "nodes", nodes);
    if (report->view->coordinates && !report->reason)
        set_records(status, report);
    const json_t *failure = find(nodes, has_failed);
    const json_t *problem = find(json_at(status, "records"), has_problem) ?: find(nodes, has_problem);
    json_object_set_new(status, "conditions",
                        json_pack("[oo]", condition(zone, "Ready", !failure, failure, now_us),
                                  condition(zone, "Degraded", problem, problem, now_us)));
    return status;
}
