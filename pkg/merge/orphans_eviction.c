/* See orphans_eviction.h. */
#include "merge/orphans_eviction.h"

#include "client/eviction.h"
#include "client/kube.h"
#include "request/verbs_unreachable.h"

static bool ends_on_a_node(const struct orphan_part *part)
{
    return kind_rules(part->kind)->grace_s != NULL;
}

static bool reports_lost_node(const struct orphan_part *part)
{
    const char *reason = json_str_or_empty(part->orphan, "reason");
    return part->kind->after_partition == SCHEMA_AFTER_RECORD && orphan_is_by_controller(part->tx) &&
           (!strcmp(reason, "TaintManagerEviction") || !strcmp(reason, "NodeNotReady"));
}

/* Whoever cleaned up after the pod would not do so again when it really ends. */
static bool releases_evicted_pod(const struct orphan_part *part)
{
    return ends_on_a_node(part) && part->verb == REPLAY_CHANGE && pod_evicted_as_unreachable(part->base) &&
           json_array_size(json_at(part->orphan, "metadata", "finalizers")) <
               json_array_size(json_at(part->base, "metadata", "finalizers"));
}

bool orphan_follows_from_eviction(const struct orphan_part *part)
{
    return unreachable_wrote(part->tx) || reports_lost_node(part) || releases_evicted_pod(part);
}

bool orphan_decide_evicted(struct replay_decision *out, const struct orphan_part *part, const json_t *current,
                           int64_t now_us)
{
    if (!ends_on_a_node(part) || part->verb != REPLAY_DELETE ||
        strcmp(kube_uid(current), part->output->uid) != 0 ||
        !(pod_evicted_as_unreachable(part->base) || pod_evicted_as_unreachable(current)))
        return false;
    const struct deletion_wish wish = {
        .grace_s = json_int_or(0, part->orphan, "metadata", "deletionGracePeriodSeconds"), .policy = ""};
    json_auto_t *marked = NULL;
    enum deletion outcome = deletion_decide(part->kind, current, &wish, now_us, &marked);
    bool evicted = pod_evicted_as_unreachable(current);
    if (evicted)
        eviction_confirm(marked, now_us);
    *out = (struct replay_decision){.outcome = outcome == DELETION_NOW ? REPLAY_REMOVE : REPLAY_NOTHING};
    if (outcome == DELETION_MARK || (outcome == DELETION_NOTHING && evicted))
        *out = (struct replay_decision){.outcome = REPLAY_PUT, .merged = json_incref(marked)};
    return true;
}
