/* See check.h. Nothing here asks the product which side is the majority. */
#include "check.h"

#include "codec/json.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define GENERATED_SUFFIX_LEN 5

const char *const invariant_names[INVARIANTS] = {
    [CONVERGES] = "converges",
    [ROWS_KEPT] = "rows-kept",
    [ROWS_RETAINED] = "rows-retained",
    [RETENTION_REPORTED] = "retention-reported",
    [BUSIER_REPLICA_STAYS] = "busier-replica-stays",
    [SERVING_REPLICA_STAYS] = "serving-replica-stays",
    [NO_RESTART] = "no-restart",
    [SURPLUS_REMOVED] = "surplus-removed",
    [ORIGINAL_STAYS] = "original-stays",
    [JOB_NOT_FAILED] = "job-not-failed",
    [SUCCESS_COUNTS] = "success-counts",
    [BOUND_IN_REACH] = "bound-in-reach",
    [DELETED_STAYS_GONE] = "deleted-stays-gone",
    [NAMESPACE_RECREATED] = "namespace-recreated",
    [UPDATE_SURVIVES] = "update-survives",
    [EFFECTS_DROPPED] = "effects-dropped",
    [RELEASE_IS_WHOLE] = "release-is-whole",
    [RESULT_AT_ONCE] = "result-at-once",
    [WAIT_IS_BOUNDED] = "wait-is-bounded",
    [WARNING] = "warning",
    [MERGE_REPORTED] = "merge-reported",
    [IRREVERSIBLE_WAITS] = "irreversible-waits",
    [WRITES_ACCEPTED] = "writes-accepted",
    [WRITES_REFUSED] = "writes-refused",
    [REPLICAS_REPLACED] = "replicas-replaced",
    [MAJORITY_TAKES_OVER] = "majority-takes-over",
    [MINORITY_WAITS] = "minority-waits",
    [ONE_LEADER] = "one-leader",
    [RUNS_ON] = "runs-on",
    [NEVER_TWO] = "never-two",
    [AUTONOMOUS] = "autonomous",
    [OUT_OF_SERVICE] = "out-of-service",
    [GRANTED_ONCE] = "granted-once",
};

static struct findings *findings;

void check_begin(struct findings *into)
{
    findings = into;
}

bool check_has_failed(void)
{
    for (enum invariant i = 0; i < INVARIANTS; i++)
        if (*findings->violations[i])
            return true;
    return false;
}

void check(enum invariant invariant, bool holds, const char *format, ...)
{
    findings->checked[invariant]++;
    if (holds)
        return;
    char text[sizeof(findings->violations[0])];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    trace("VIOLATED: %s: %s", invariant_names[invariant], text);
    if (!*findings->violations[invariant])
        memcpy(findings->violations[invariant], text, sizeof(text));
}

int side_of(const struct sim_node *node)
{
    return world.episode->side[node->index];
}

int side_size(const struct sim_node *node)
{
    int size = 0;
    each_node(other) size += side_of(other) == side_of(node);
    return size;
}

bool has_quorum(const struct sim_node *node)
{
    return 2 * side_size(node) > world.node_count;
}

bool is_majority(const struct sim_node *node, enum partition_policy policy, int64_t at_us)
{
    const struct episode *e = world.episode;
    bool tainted_others = e->tainted_us && e->tainted_us <= at_us && e->tainting_side == side_of(node);
    bool by_witness = 2 * side_size(node) == world.node_count && e->witness[node->index];
    return has_quorum(node) || tainted_others || (by_witness && policy != PARTITION_STRICT);
}

bool may_take_over(const struct sim_node *node, enum partition_policy policy, int64_t at_us)
{
    return policy == PARTITION_AVAILABLE || is_majority(node, policy, at_us);
}

int64_t fault_length_us(void)
{
    return world.episode->heal_us - world.episode->fork_us;
}

bool is_in_episode(const struct act *act)
{
    return act->at_us > world.episode->fork_us;
}

bool runs_at(const struct container *c, int64_t at_us)
{
    return c->started_us && c->started_us <= at_us && at_us < (c->stop_asked_us ?: c->ended_us ?: NEVER);
}

bool workload_is_deleted(const struct workload *w)
{
    return w->deleted.at_us || w->space->deleted.at_us;
}

bool workload_is_untouched(const struct workload *w)
{
    return !workload_is_deleted(w) && !is_in_episode(&w->changed);
}

bool have_one_identity(const struct container *a, const struct container *b)
{
    if (a->workload != b->workload)
        return false;
    if (workload_is_batch(a->workload))
        return !strncmp(a->pod, b->pod, strlen(a->pod) - GENERATED_SUFFIX_LEN);
    return workload_is_stateful_set(a->workload) && !strcmp(a->pod, b->pod);
}

bool conflicts_mention(const char *text)
{
    json_auto_t *conflicts = user_list(world.nodes, "conflicts", NULL);
    buf_auto struct buf all = BUF_INIT;
    json_dump_buf(&all, conflicts);
    return strstr(buf_str(&all), text);
}
