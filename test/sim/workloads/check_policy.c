/* The table of policies: what may, must and must not run during a partition. See check.h. */
#include "check.h"

#include <string.h>
#include <sys/param.h>

static bool is_during_fault(int64_t at_us)
{
    return at_us > world.episode->fork_us && at_us < world.episode->heal_us;
}

static bool is_replaced_by_majority_only(const struct workload *w)
{
    return workload_is_stateful_set(w) || workload_is_batch(w);
}

/* ---- what must not happen ---- */

/* Its pod, or its directory, was on this node before. */
static bool continues_on_node(const struct container *c)
{
    each_container_of(before, c->workload)
    {
        if (before->number < c->number && before->node == c->node &&
            (!strcmp(before->pod_uid, c->pod_uid) ||
             (before->volume && c->volume && !strcmp(before->volume, c->volume))))
            return true;
    }
    return false;
}

static bool may_start(const struct container *c)
{
    const struct workload *w = c->workload;
    if (may_take_over(c->node, w->space->policy, c->started_us) || continues_on_node(c))
        return true;
    return w->space->policy == PARTITION_SAFE &&
           (!is_replaced_by_majority_only(w) || is_in_episode(&w->created) || w->pinned);
}

static void check_minority_waits(const struct workload *w, const struct sim_node *node)
{
    const struct episode *e = world.episode;
    const struct container *early = NULL;
    if (may_take_over(node, w->space->policy, e->fork_us) || e->off[node->index] ||
        (w->space->policy == PARTITION_SAFE && !is_replaced_by_majority_only(w)))
        return;
    each_container_of(c, w)
    {
        if (c->node == node && is_during_fault(c->started_us) &&
            c->started_us > e->fork_us + 2 * NOTICED_US && !may_start(c))
            early = c;
    }
    if (early || fault_length_us() > LONG_FAULT_US)
        check(MINORITY_WAITS, !early, "%s starts %s without the majority", node->name,
              early ? early->pod : "");
}

static bool is_fenced(const struct container *c)
{
    const struct workload *w = c->workload;
    return w->space->policy == PARTITION_STRICT && is_replaced_by_majority_only(w) && !c->node->autonomous &&
           !is_majority(c->node, PARTITION_STRICT, c->stop_asked_us) &&
           c->stop_asked_us > world.episode->fork_us + SHORT_FAULT_US;
}

static void check_runs_on(const struct container *c)
{
    bool stopped = is_during_fault(c->stop_asked_us);
    if (stopped || (runs_at(c, world.episode->heal_us) && fault_length_us() > LONG_FAULT_US))
        check(RUNS_ON, !stopped || is_fenced(c), "%s is stopped on %s during the partition", c->pod,
              c->node->name);
}

static bool overlap(int64_t begin_us, int64_t end_us, int64_t other_begin_us, int64_t other_end_us)
{
    return MAX(begin_us, other_begin_us) < MIN(end_us ?: NEVER, other_end_us ?: NEVER);
}

static int count_majorities(enum partition_policy policy)
{
    unsigned sides = 0;
    each_node(node)
    {
        if (!world.episode->off[node->index] && is_majority(node, policy, NEVER))
            sides |= 1u << side_of(node);
    }
    return __builtin_popcount(sides);
}

static bool ended_before_fork(const struct container *c)
{
    return c->ended_us && c->ended_us < world.episode->fork_us;
}

/* A user who taints a node that is alive as out of service has taken the risk. */
static void check_pair(const struct container *earlier, const struct container *later)
{
    const struct episode *e = world.episode;
    enum partition_policy policy = later->workload->space->policy;
    if (e->tainted_us || ended_before_fork(earlier) || ended_before_fork(later))
        return;
    if (policy == PARTITION_STRICT && earlier->node != later->node && have_one_identity(earlier, later))
        check(NEVER_TWO, !overlap(earlier->started_us, earlier->ended_us, later->started_us, later->ended_us),
              "%s runs on %s and on %s", later->pod, earlier->node->name, later->node->name);
    if (policy != PARTITION_AVAILABLE && earlier->leads_us && later->leads_us && count_majorities(policy) < 2)
        check(ONE_LEADER,
              !overlap(earlier->leads_us, earlier->led_until_us, later->leads_us, later->led_until_us),
              "%s on %s and %s on %s lead at once", earlier->pod, earlier->node->name, later->pod,
              later->node->name);
}

static void check_irreversible(const struct workload *w)
{
    if (!w->created.episode || !is_in_episode(&w->created) || has_quorum(w->created.node))
        return;
    bool early = false;
    each_container_of(c, w) early |= is_during_fault(c->started_us);
    check(IRREVERSIBLE_WAITS, !early, "%s starts without a quorum", w->name);
}

/* ---- what must happen ---- */

/* Where a workload's containers were, as one side sees it. */
struct presence {
    int lost, autonomous; /* ran at the fork on nodes of other sides */
    int running;          /* on this side, at the heal */
    int started;          /* on this side, during the fault */
    bool leads;           /* one on this side, towards the end of the fault */
    bool autonomous_leader;
};

static struct presence presence_of(const struct workload *w, const struct sim_node *node)
{
    const struct episode *e = world.episode;
    struct presence p = {0};
    each_container_of(c, w)
    {
        if (side_of(c->node) == side_of(node)) {
            p.running += runs_at(c, e->heal_us);
            p.started += is_during_fault(c->started_us);
            p.leads |= c->leads_us && overlap(c->leads_us, c->led_until_us, e->heal_us - SECOND, e->heal_us);
        } else if (runs_at(c, e->fork_us - 1)) {
            p.lost += !c->node->autonomous;
            p.autonomous += c->node->autonomous;
            p.autonomous_leader |= c->node->autonomous && c->leads_us && c->leads_us < e->fork_us;
        }
    }
    return p;
}

/* A kept volume has two copies, so one node of four may have none. */
static bool can_be_replaced(const struct workload *w, const struct sim_node *node)
{
    if (w->kind == WORKLOAD_KEPT_DATABASE)
        return side_size(node) + 3 > world.node_count;
    return w->kind == WORKLOAD_STATEFULSET || (workload_is_batch(w) && w->backoff_limit);
}

static void check_takeover(enum invariant invariant, const struct workload *w, const struct sim_node *node,
                           const struct presence *p)
{
    if (w->kind == WORKLOAD_OPERATOR && !p->autonomous_leader && p->running)
        check(invariant, p->leads, "%s has no leader on the side of %s", w->name, node->name);
    if (!can_be_replaced(w, node) || p->autonomous || (!p->lost && w->kind != WORKLOAD_CRONJOB))
        return;
    check(invariant, workload_is_batch(w) ? p->started > 0 : p->running == w->replicas,
          "%s is not replaced on the side of %s", w->name, node->name);
}

static void check_side(const struct workload *w, const struct sim_node *node)
{
    const struct episode *e = world.episode;
    enum partition_policy policy = w->space->policy;
    struct presence p = presence_of(w, node);
    bool tainting = e->tainted_us && e->tainting_side == side_of(node);
    if (tainting && e->heal_us > e->tainted_us + 2 * REACTION_US && w->kind != WORKLOAD_CRONJOB)
        check_takeover(OUT_OF_SERVICE, w, node, &p);
    if (tainting || fault_length_us() < LONG_FAULT_US)
        return;
    if (p.autonomous)
        check(AUTONOMOUS, w->kind == WORKLOAD_CRONJOB || p.running + p.autonomous <= w->replicas,
              "a pod of %s on an autonomous node is replaced on the side of %s", w->name, node->name);
    if (p.autonomous_leader && policy != PARTITION_AVAILABLE)
        check(AUTONOMOUS, !p.leads, "the Lease of %s is taken from an autonomous node", w->name);
    if (w->kind <= WORKLOAD_RELEASE && p.lost &&
        (policy != PARTITION_STRICT || is_majority(node, policy, e->fork_us)))
        check(REPLICAS_REPLACED, p.running + p.autonomous >= w->replicas,
              "%s has %d of %d pods on the side of %s", w->name, p.running, w->replicas, node->name);
    if (may_take_over(node, policy, e->fork_us))
        check_takeover(MAJORITY_TAKES_OVER, w, node, &p);
}

static bool is_first_of_live_side(const struct sim_node *node)
{
    each_node(other)
    {
        if (side_of(other) == side_of(node))
            return other == node && !world.episode->off[node->index];
    }
    return false;
}

static void check_workload(const struct workload *w)
{
    if (w->kind == WORKLOAD_IRREVERSIBLE_POD)
        check_irreversible(w);
    each_node(node)
    {
        if (!workload_is_deleted(w) || is_in_episode(&w->deleted))
            check_minority_waits(w, node);
        if (workload_is_untouched(w) && !is_in_episode(&w->created) && !w->pinned &&
            is_first_of_live_side(node))
            check_side(w, node);
    }
}

void check_policy(void)
{
    each_workload(w) check_workload(w);
    each_container(c)
    {
        if (workload_is_untouched(c->workload))
            check_runs_on(c);
        for (const struct container *earlier = c->next; c->started_us && earlier; earlier = earlier->next)
            if (earlier->workload == c->workload && earlier->started_us)
                check_pair(earlier, c);
    }
}
