/* See start_plan.h. */
#include "helpers/partition/start_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "object/schedule.h"
#include "object/storage.h"

#include <string.h>

enum start_verdict start_decide(const struct start_case *c)
{
    const struct partition_view *view = &c->view;
    if (view->reachable >= view->members)
        return START_NOW;
    if (view->policy == PARTITION_STRICT && !view->majority)
        return START_MINORITY;
    if (c->fits_away && !c->fits_here)
        return START_ELSEWHERE;
    if (c->new_owner || (c->fits_here && !c->fits_away))
        return START_NOW;
    if (!partition_may_take_over(view))
        return START_MINORITY;
    return c->doubtful && !view->quorum ? START_DOUBT : START_NOW;
}

const char *start_reason(enum start_verdict verdict)
{
    if (verdict == START_MINORITY)
        return "the cluster is partitioned, and the partition policy lets only the majority start these pods";
    return verdict == START_ELSEWHERE ? "only nodes that are unreachable can run these pods" : NULL;
}

static bool reaches(const json_t *volume, const char *node, const json_t *labels)
{
    const json_t *terms = json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms");
    for (size_t i = 0; i < json_array_size(terms); i++)
        if (placement_term_matches(json_array_get(terms, i), node, labels))
            return true;
    return !terms;
}

bool start_fits(const json_t *pod, const json_t *volumes, const json_t *node, bool failover)
{
    const char *name = kube_name(node), *named = json_str_or_empty(pod, "spec", "nodeName");
    const json_t *labels = json_at(node, "metadata", "labels");
    if (*named)
        return !strcmp(named, name);
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        if (!reaches(volume, name, labels) && !(failover && storage_is_kept(volume)))
            return false;
    }
    return placement_selects(pod, name, labels);
}

bool start_is_scheduled(const json_t *job)
{
    return kube_annotation(job, SCHEDULE_ANNOTATION) &&
           !strcmp(json_str_or_empty(kube_controller(job), "kind"), "CronJob");
}
