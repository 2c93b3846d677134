/* What the heal has done to containers, and what runs when all is at rest. See check.h. */
#include "check.h"

#include "base/hex.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

#define FENCED_RESTART_US (5 * SECOND) /* from a node's contact with the majority */

/* Where tolerations run out around the heal, a side may start a replacement before it hears of the other. */
static bool heal_meets_tolerations(void)
{
    return fault_length_us() > SHORT_FAULT_US && fault_length_us() < LONG_FAULT_US;
}

static bool has_lost_power(const struct sim_node *node)
{
    return world.episode->lost_power[node->index];
}

static bool was_alive_in_episode(const struct container *c)
{
    return (c->ended_us ?: NEVER) >= world.episode->fork_us;
}

/* ---- suspicion ends with the partition ---- */

static bool share_a_slot(const struct container *a, const struct container *b)
{
    return a->workload == b->workload && (!workload_is_stateful_set(a->workload) || !strcmp(a->pod, b->pod));
}

/* A replicated volume may go on with the busier replica, even if its pod has stopped since the failover. */
static bool may_restart(const struct container *c)
{
    bool left_replica = c->volume && c->workload->kind == WORKLOAD_KEPT_DATABASE &&
                        c->started_us < world.episode->heal_us && !runs_at(c, world.episode->heal_us);
    return was_alive_in_episode(c) && (has_lost_power(c->node) || left_replica);
}

/* A Deployment's replacement that found no node before the heal may start before its owner removes it. */
static bool may_start_late(const struct workload *w)
{
    return heal_meets_tolerations() || (w->kind <= WORKLOAD_RELEASE && w->pinned);
}

/* For a node on which katena ends during the heal the partition goes on, and the others may replace its pods.
 */
static bool ran_on_crashed_node(const struct container *c)
{
    return world.episode->crashed[c->node->index] && runs_at(c, world.episode->heal_us);
}

/* If katena ends during the heal on the only node of a side, the partition goes on for the others. They may
 * become the majority and take over, from wait_us after the heal until that node is back. */
static bool starts_while_down(const struct container *c, const struct sim_node *node, int64_t wait_us)
{
    const struct episode *e = world.episode;
    return e->crashed[node->index] && side_size(node) == 1 && c->started_us > e->heal_us + wait_us &&
           c->started_us < e->back_us[node->index] + NOTICED_US;
}

/* Whether it belongs to a pod that ran before the partition, and that Strict has stopped. */
static bool resumes_fenced_pod(const struct container *late)
{
    const struct episode *e = world.episode;
    each_container_of(c, late->workload)
    {
        if (!strcmp(c->pod_uid, late->pod_uid) && runs_at(c, e->fork_us) && !runs_at(c, e->heal_us))
            return late->workload->space->policy == PARTITION_STRICT;
    }
    return false;
}

/* Whether a container fills a gap that the other nodes see while such a node is down: they cannot know what
 * runs there. A gap that they have made themselves, by stopping a pod after the heal, does not count. */
static bool fills_gap(const struct container *late, int wanted)
{
    int64_t wait_us = resumes_fenced_pod(late) ? FENCED_RESTART_US : NOTICED_US;
    each_node(node)
    {
        int known = 0;
        each_container(c) known += share_a_slot(c, late) && c->node != node &&
                                   (runs_at(c, world.episode->heal_us) || runs_at(c, late->started_us));
        if (late->node != node && starts_while_down(late, node, wait_us) && known <= wanted)
            return true;
    }
    return false;
}

/* The containers of one StatefulSet pod, or of a whole other workload. */
static void check_slot(const struct container *newest)
{
    const struct episode *e = world.episode;
    const struct workload *w = newest->workload;
    const struct container *original = NULL, *late = NULL;
    int wanted = workload_is_stateful_set(w) ? 1 : w->replicas, serving = 0, survivors = 0;
    bool replaceable = false;
    each_container(c)
    {
        if (!share_a_slot(c, newest))
            continue;
        if (c->number > newest->number || may_restart(c))
            return;
        serving += runs_at(c, e->heal_us);
        survivors += runs_at(c, e->heal_us) && runs_at(c, now_us());
        original = runs_at(c, e->fork_us) && runs_at(c, e->heal_us) ? c : original;
        if (c->started_us > e->heal_us && fills_gap(c, wanted))
            survivors += resumes_fenced_pod(c) && runs_at(c, now_us());
        else if (c->started_us > e->heal_us && !may_start_late(w))
            late = c;
        replaceable |= ran_on_crashed_node(c);
    }
    if (replaceable && serving == wanted) /* no replacement ran yet */
        late = NULL;
    if (serving < wanted || (w->space->policy == PARTITION_STRICT && heal_meets_tolerations()))
        return;
    check(serving > wanted ? SURPLUS_REMOVED : NO_RESTART, survivors == wanted && !late,
          "%d pods of %s ran at the heal, and %d of them run on%s%s", serving, w->name, survivors,
          late ? "; another started: " : "", late ? late->pod : "");
    if (serving > wanted && original && w->kind == WORKLOAD_STATEFULSET)
        check(ORIGINAL_STAYS, runs_at(original, now_us()), "the original %s on %s was stopped", original->pod,
              original->node->name);
}

/* ---- Jobs ---- */

/* No program of a Job fails by itself. */
static bool had_cause_to_fail(const struct workload *w)
{
    each_container_of(c, w)
    {
        if (c->end == END_POWER_CUT || (c->end == END_STOPPED && w->space->policy == PARTITION_STRICT))
            return true;
    }
    return false;
}

static void check_job(const struct workload *w)
{
    const struct container *success = NULL;
    int running = 0;
    each_container_of(c, w)
    {
        success = c->end == END_EXITED ? c : success;
        running += runs_at(c, now_us());
    }
    if (success && success->ended_us > now_us() - REACTION_US)
        return;
    json_auto_t *job = user_get(world.nodes, "jobs", w->space->name, w->name);
    bool complete = !strcmp(kube_condition_status(job, "Complete"), "True") || (!job && w->short_lived);
    bool failed = !strcmp(kube_condition_status(job, "Failed"), "True") || (!job && w->short_lived);
    if (success && was_alive_in_episode(success))
        check(SUCCESS_COUNTS, complete && !running, "%s has succeeded on %s, but the Job %s", success->pod,
              success->node->name, complete ? "runs on" : "is not complete");
    if (!success && !had_cause_to_fail(w))
        check(JOB_NOT_FAILED, !failed && running == 1, "no pod of %s has failed, but %d run, and the Job %s",
              w->name, running, failed ? "has failed" : "is active");
    else if (!success)
        check(CONVERGES, running == !failed, "%d pods of the Job %s run", running, w->name);
}

/* Nobody can know of a success whose node is lost before it has reported it. */
static void check_no_rerun(const struct container *success)
{
    const struct episode *e = world.episode;
    const struct container *again = NULL;
    if (success->ended_us < e->fork_us || success->ended_us > e->heal_us || heal_meets_tolerations() ||
        has_lost_power(success->node))
        return;
    each_container(c)
    {
        if (c->started_us > e->heal_us && have_one_identity(c, success) &&
            !starts_while_down(c, success->node, NOTICED_US))
            again = c;
    }
    check(success->workload->short_lived ? DELETED_STAYS_GONE : SUCCESS_COUNTS, !again,
          "%s has succeeded on %s, and %s starts after the heal", success->pod, success->node->name,
          again ? again->pod : "");
}

/* ---- results, not steps ---- */

static void check_stays_gone(const struct workload *w)
{
    const struct container *again = NULL;
    if (!is_in_episode(&w->created) || !w->deleted.at_us ||
        w->deleted.at_us > world.episode->heal_us - NOTICED_US)
        return;
    each_container_of(c, w) again = c->started_us > world.episode->heal_us ? c : again;
    check(DELETED_STAYS_GONE, !again, "%s was created and deleted, and starts after the heal", w->name);
}

static void check_shop(void)
{
    if (!world.shop || !is_in_episode(&world.shop->created))
        return;
    json_auto_t *namespace = user_get(world.nodes, "namespaces", NULL, world.shop->name);
    check(NAMESPACE_RECREATED, !strcmp(kube_uid(namespace), world.shop->uid) && !kube_deleting(namespace),
          "the namespace that was created again is %s", kube_deleting(namespace) ? "terminating" : "gone");
}

/* Two sides have changed a Deployment's template, and one change is lost. */
static void check_one_rollout(const struct workload *w)
{
    if (w->kind != WORKLOAD_DEPLOYMENT || !w->rival_version || !is_in_episode(&w->changed) ||
        workload_is_deleted(w))
        return;
    json_auto_t *sets = user_list(world.nodes, "replicasets", w->space->name);
    json_auto_t *one = workload_command(w, w->version), *other = workload_command(w, w->rival_version);
    int rollouts = 0;
    for (size_t i = 0; i < json_array_size(sets); i++) {
        const json_t *containers = json_at(json_array_get(sets, i), "spec", "template", "spec", "containers");
        const json_t *command = json_at(json_array_get(containers, 0), "command");
        rollouts += json_equal(command, one) || json_equal(command, other);
    }
    check(EFFECTS_DROPPED, rollouts == 1, "%s has ReplicaSets for %d of two conflicting templates", w->name,
          rollouts);
}

/* The one deployed revision is the newest, and all objects are as it says. */
static void check_release(const struct workload *w)
{
    json_auto_t *records = helm_records(world.nodes, w);
    json_auto_t *config = user_get(world.nodes, "configmaps", w->space->name, w->name);
    int deployed = 0, newest = 0, version = 0, others = 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);
        bool is_deployed = !strcmp(kube_label(record, "status"), "deployed");
        deployed += is_deployed;
        if (atoi(kube_label(record, "version")) < newest)
            continue;
        newest = atoi(kube_label(record, "version"));
        version = is_deployed ? atoi(kube_label(record, HELM_VERSION_LABEL)) : 0;
    }
    each_container_of(c, w) others += runs_at(c, now_us()) && c->version != version;
    int configured = atoi(json_str_or_empty(config, "data", "version"));
    check(RELEASE_IS_WHOLE, deployed == 1 && !others && configured == version,
          "%d revisions are deployed, the newest with version %d; the ConfigMap has %d, and %d pods another",
          deployed, version, configured, others);
}

/* ---- users are told ---- */

/* Sides on which nobody has written have nothing to merge. */
static void check_report(void)
{
    const struct episode *e = world.episode;
    json_auto_t *reports = user_list(world.nodes, "mergereports", NULL);
    int count = 0;
    for (size_t i = 0; i < json_array_size(reports); i++)
        count += kube_time(json_str(json_array_get(reports, i), "end")) > system_wall_us(e->heal_us);
    if (__builtin_popcount(e->sides_written) > 1)
        check(MERGE_REPORTED, count == 1 || (count && e->interrupted), "the merge has %d reports", count);
}

/* ---- at rest ---- */

/* Whether a node of the side on which it was created failed while a user had declared it out of service. */
static bool waited_on_lost_node(const struct workload *w)
{
    const struct episode *e = w->created.episode;
    bool lost = false;
    if (!e || !e->tainted_us || e->side[w->created.node->index] == e->tainting_side)
        return false;
    each_node(node) lost |=
        e->crashed[node->index] && e->side[node->index] == e->side[w->created.node->index];
    return lost;
}

/* Nothing creates a bare pod again that was evicted from a node without power. */
static bool may_be_gone(const struct workload *w)
{
    bool started = false, lost_power = false;
    each_container_of(c, w)
    {
        started |= c->started_us != 0;
        lost_power |= c->end == END_POWER_CUT;
    }
    return w->kind >= WORKLOAD_POD && (lost_power || (!started && waited_on_lost_node(w)));
}

static void check_running(const struct workload *w)
{
    int running = 0, outdated = 0, wanted = workload_is_deleted(w) ? 0 : w->replicas;
    each_container_of(c, w)
    {
        running += runs_at(c, now_us());
        outdated += runs_at(c, now_us()) && c->version != w->version && c->version != w->rival_version;
    }
    if (!wanted || !workload_is_batch(w))
        check(CONVERGES, running == wanted || (!running && may_be_gone(w)), "%d pods of %s run, not %d",
              running, w->name, wanted);
    if (wanted && is_in_episode(&w->changed))
        check(UPDATE_SURVIVES, !outdated, "%d pods of %s run another version than %d", outdated, w->name,
              w->version);
}

/* A block may be on its way. */
void check_chains(void)
{
    struct ledger_state first = {0}, other;
    bool agree = false;
    for (int64_t until_us = now_us() + REACTION_US; !agree && now_us() < until_us; fiber_sleep(100 * MS)) {
        ledger_state(world.nodes[0].ledger, &first);
        agree = first.final_height == first.head_height;
        each_node(node)
        {
            ledger_state(node->ledger, &other);
            agree &= !other.orphans && !memcmp(first.head_hash, other.head_hash, TX_ID_SIZE);
        }
    }
    char head[2 * TX_ID_SIZE + 1];
    hex_encode(head, first.head_hash, TX_ID_SIZE);
    trace("the head is block %ju, %.16s", (uintmax_t)first.head_height, head);
    check(CONVERGES, agree, "the nodes do not come to one final head without orphans");
}

static void check_taints(void)
{
    each_node(node)
    {
        if (!world.episode->tainted_us || side_of(node) == world.episode->tainting_side)
            continue;
        json_auto_t *object = user_get(world.nodes, "nodes", NULL, node->name);
        check(OUT_OF_SERVICE, object && !node_is_out_of_service(object),
              "%s is back, and still out of service", node->name);
        check(OUT_OF_SERVICE, conflicts_mention(PARTITION_OUT_OF_SERVICE),
              "no Conflict reports the dropped taint");
    }
}

void check_heal(void)
{
    check_chains();
    check_taints();
    check_shop();
    check_report();
    if (world.release && is_in_episode(&world.release->changed))
        check_release(world.release);
    each_workload(w)
    {
        check_running(w);
        check_stays_gone(w);
        check_one_rollout(w);
        if (w->kind == WORKLOAD_JOB && !workload_is_deleted(w))
            check_job(w);
    }
    each_container(c)
    {
        const struct workload *w = c->workload;
        if (workload_is_batch(w) && c->end == END_EXITED)
            check_no_rerun(c);
        else if (!workload_is_batch(w) && w->kind != WORKLOAD_OPERATOR && workload_is_untouched(w))
            check_slot(c);
    }
}
