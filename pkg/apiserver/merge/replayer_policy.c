/*
 * The replay policy for each kind of writer. Users' writes are merged, and their losses are reported. The
 * writes of the cluster's own components derive from what they observed, and they reconcile again after a
 * reorg; so such a write is replayed if it is still valid, and otherwise dropped silently. Some must never be
 * replayed: those that describe the other nodes while they were unreachable.
 */
#include "merge/replayer_internal.h"

#include "merge/replayer_batch.h"
#include "merge/replayer_eviction.h"
#include "object/storage.h"
#include "validator/registry.h"

#include <string.h>

#define CONTROLLERS "system:kube-controller-manager"
#define SCHEDULER "system:kube-scheduler"
#define ACCOUNT_PREFIX "system:serviceaccount:kube-system:"
#define NODE_PREFIX "system:node:"

static bool user_is(const struct orphan_part *part, const char *user)
{
    return !strcmp(part->tx->user, user);
}

bool orphan_is_by_controller(const struct tx *tx)
{
    for (size_t i = 0; i < tx->group_count; i++)
        if (!strcmp(tx->groups[i], CLIENT_CONTROLLERS))
            return true;
    return !strcmp(tx->user, CONTROLLERS);
}

bool orphan_is_by(const struct tx *tx, const char *account)
{
    return orphan_is_by_controller(tx) && !strncmp(tx->user, ACCOUNT_PREFIX, strlen(ACCOUNT_PREFIX)) &&
           !strcmp(tx->user + strlen(ACCOUNT_PREFIX), account);
}

bool orphan_is_by_scheduler(const struct tx *tx)
{
    return !strcmp(tx->user, SCHEDULER);
}

bool orphan_is_by_component(const struct tx *tx)
{
    return orphan_is_by_controller(tx) || orphan_is_by_scheduler(tx) ||
           !strcmp(tx->user, ORPHAN_API_SERVER) || !strncmp(tx->user, NODE_PREFIX, strlen(NODE_PREFIX));
}

bool orphan_is_restricted(const struct tx *tx)
{
    for (size_t i = 0; i < tx->group_count; i++)
        if (!strcmp(tx->groups[i], "system:masters"))
            return false;
    return !orphan_is_by_component(tx);
}

static bool changes(const struct orphan_part *part)
{
    return part->verb == REPLAY_CHANGE;
}

/* Who makes it out of what there is looks again. */
static bool is_one_sided(const struct orphan_part *part)
{
    const struct kind_rules *rules = kind_rules(part->kind);
    const struct kind_change change = {.before = part->base,
                                       .after = part->orphan,
                                       .subresource = orphan_subresource(part->tx),
                                       .deletes = part->verb == REPLAY_DELETE};
    return (changes(part) && part->kind->after_partition == SCHEMA_AFTER_DERIVED) ||
           (rules->one_sided && rules->one_sided(&change));
}

/* What does not hold as it is may do so without its quotas: they were other ones on the other side. Which
 * work is done nobody could find again, nor which replica has written alone. */
static enum orphan_policy as_is(const struct orphan_part *part)
{
    if (orphan_is_batch_status(part) || orphan_ends_tracking(part) ||
        (changes(part) && replay_fencing_differs(part->kind, part->base, part->orphan)))
        return ORPHAN_QUIET;
    return orphan_takes_quota(part->tx) && !changes(part) ? ORPHAN_QUIET : ORPHAN_AS_IS;
}

/* Its autoscaler's status may be dropped, and the target would then count as paused. */
static bool autoscales_to_zero(const struct orphan_part *part)
{
    return user_is(part, "system:serviceaccount:kube-system:horizontal-pod-autoscaler") &&
           !strcmp(part->tx->subresource, "scale") && json_int_or(1, part->orphan, "spec", "replicas") == 0;
}

/* On a server, replication writes as a controller. */
static bool is_replication_by_agent(const struct orphan_part *part)
{
    return !strncmp(part->tx->user, NODE_PREFIX, strlen(NODE_PREFIX)) && changes(part) &&
           kind_rules(part->kind)->one_sided && storage_is_replicated(part->orphan) &&
           json_at(part->orphan, "spec", "local");
}

enum orphan_policy orphan_policy_of(const struct orphan_part *part)
{
    const struct tx *tx = part->tx;
    if (orphan_follows_from_eviction(part) || autoscales_to_zero(part))
        return ORPHAN_DROP;
    /* The controller counts anew. */
    if (orphan_is_quota(tx, part->output))
        return ORPHAN_DROP;
    /* Whoever holds a lease renews it, or tries again. */
    if (part->kind->after_partition == SCHEMA_AFTER_HEARTBEAT && part->verb != REPLAY_CREATE)
        return ORPHAN_DROP;
    if (part->kind->after_partition == SCHEMA_AFTER_RECORD)
        return ORPHAN_AS_IS;
    if (!strcmp(tx->subresource, "binding"))
        return ORPHAN_BIND;
    /* Pods run with these devices. */
    if (orphan_is_by_scheduler(tx) && kind_rules(part->kind)->has_alone)
        return ORPHAN_QUIET;
    if (orphan_is_by_scheduler(tx))
        return changes(part) ? ORPHAN_DROP : ORPHAN_AS_IS;
    if (orphan_is_by_controller(tx) || is_replication_by_agent(part))
        return is_one_sided(part) ? ORPHAN_DROP : as_is(part);
    /* A node knows best how it and its pods are. */
    if (!strncmp(tx->user, NODE_PREFIX, strlen(NODE_PREFIX)) || !strcmp(tx->subresource, "status") ||
        user_is(part, ORPHAN_API_SERVER))
        return ORPHAN_QUIET;
    if (user_is(part, REGISTRY_USER) || !strncmp(tx->user, "system:kube-", strlen("system:kube-")))
        return ORPHAN_AS_IS;
    return ORPHAN_MERGE;
}
