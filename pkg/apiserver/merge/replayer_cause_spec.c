/*
 * The causes (replayer_cause.h) that are changes of what controllers act on: the spec of a workload or of an
 * autoscaler, the labels and taints of a node, the labels of a pod. An effect lacks its cause if the merge
 * has lost such a change that the branch had made before it.
 */
#include "merge/replayer_cause.h"

#include "base/mem.h"
#include "client/kube.h"
#include "helpers/placement.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_triggers.h"

static int64_t accepted_us(const struct orphan_part *part)
{
    struct orphan_writer writer;
    orphan_writer_of(&writer, part->tx);
    return writer.time_us;
}

/* Whether a change of an object's spec that precedes the effect is lost. id: the last change before it. */
static bool find_loss(const struct cause_search *s, const struct orphan_part *effect,
                      const struct resource_key *key, uint8_t id[TX_ID_SIZE])
{
    enum branch_spec spec = branch_spec_at(s->branch, s->server, key, accepted_us(effect), id);
    if (spec != BRANCH_SPEC_UNCHANGED)
        cause_visit(s, key, spec == BRANCH_SPEC_KEPT);
    return spec == BRANCH_SPEC_LOST;
}

static bool is_lost(const struct cause_search *s, const struct orphan_part *effect,
                    const struct resource_key *key)
{
    uint8_t id[TX_ID_SIZE];
    return find_loss(s, effect, key, id);
}

/* names: the members of an object, for the name in key. */
static bool any_is_lost(const struct cause_search *s, const struct orphan_part *effect,
                        struct resource_key key, json_t *names)
{
    json_t *value;
    json_object_foreach(names, key.name, value)
    {
        if (is_lost(s, effect, &key))
            return true;
    }
    return false;
}

/* ---- workloads ---- */

/* The name of the workload for which its controller wrote an object, the caller's; NULL: none. A StatefulSet
 * hands the claims of a surplus pod to that pod, whose name is its own with an ordinal. */
static char *workload_name(const struct branch_workload *workload, const json_t *object)
{
    const json_t *owner = kube_controller(object);
    const char *kind = json_str_or_empty(owner, "kind"), *name = json_str_or_empty(owner, "name");
    const char *ordinal = strrchr(name, '-');
    if (!strcmp(kind, workload->kind))
        return mem_strdup(name);
    return ordinal && !strcmp(kind, "Pod") ? mem_strndup(name, (size_t)(ordinal - name)) : NULL;
}

/* New claims may hold data, and the dependents of Jobs and CronJobs record which work is done. */
static bool follows_spec(const struct branch_workload *workload, const struct orphan_part *part)
{
    if (!strcmp(part->tx->subresource, "status"))
        return false;
    if (part->verb == REPLAY_CREATE)
        return !workload->runs_once && !json_at(part->orphan, "spec", "accessModes");
    return !workload->runs_once || !kube_pod_terminal(part->base);
}

/* A controller's write of a spec is missing whenever the other side has written the object, and it will be
 * repeated. So what counts is the cause of that write in turn (nested). Workloads have at most two levels. */
static bool follows_lost_spec(const struct cause_search *s, const struct orphan_part *part,
                              const json_t *object, bool nested)
{
    const struct branch_workload *workload = branch_workload_of(part->tx);
    mem_auto char *name = follows_spec(workload, part) ? workload_name(workload, object) : NULL;
    const struct resource_key key = {workload->group, workload->resource, part->output->key.namespace, name};
    struct orphan_part cause;
    uint8_t id[TX_ID_SIZE];
    if (!name || !find_loss(s, part, &key, id))
        return false;
    struct tx *tx = nested ? NULL : orphan_part_read(s->server, &cause, id, &key);
    if (!tx)
        return true;
    bool lost = !branch_workload_of(tx) || follows_lost_spec(s, &cause, cause.orphan, true);
    orphan_part_close(&cause);
    tx_free(tx);
    return lost;
}

/* A Job that has failed stops its pods, and does not run again. So the merged Job has to have the limit that
 * it has exceeded, whichever side has changed that. */
static bool fails_by_other_limit(const struct cause_search *s, const struct orphan_part *part)
{
    static const struct {
        const char *reason, *member;
    } limits[] = {{"DeadlineExceeded", "activeDeadlineSeconds"},
                  {"DeadlineExceeded", "suspend"},
                  {"BackoffLimitExceeded", "backoffLimit"},
                  {"MaxFailedIndexesExceeded", "maxFailedIndexes"}};
    const char *reason = json_str(kube_condition(part->orphan, "FailureTarget"), "reason");
    json_auto_t *job = reason ? orphan_read_object(s->server, &part->output->key) : NULL;
    if (!job || kube_condition(job, "FailureTarget"))
        return false;
    bool differs = false;
    is_lost(s, part, &part->output->key); /* orders it after the branch's own change of the limit */
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++)
        differs |=
            !strcmp(reason, limits[i].reason) && !kube_equal(json_at(job, "spec", limits[i].member),
                                                             json_at(part->orphan, "spec", limits[i].member));
    /* The deadline begins anew when a Job is resumed. */
    return differs || (!strcmp(reason, "DeadlineExceeded") && json_at(job, "status", "startTime") &&
                       kube_time(json_str(job, "status", "startTime")) >
                           kube_time(json_str_or_empty(part->orphan, "status", "startTime")) &&
                       json_int_or(0, job, "metadata", "generation") >
                           json_int_or(0, part->orphan, "metadata", "generation"));
}

/* Whether a Job's controller stops a pod although the Job goes on, by a spec that only the other side has
 * changed.
 */
static bool stops_changed_job(const struct cause_search *s, const struct orphan_part *part, const json_t *pod)
{
    const struct resource_key key = {"batch", "jobs", part->output->key.namespace,
                                     json_str_or_empty(kube_controller(pod), "name")};
    uint8_t id[TX_ID_SIZE];
    if (part->verb != REPLAY_DELETE || !orphan_is_by(part->tx, "job-controller") ||
        branch_last_write(s->branch, &key, accepted_us(part), id))
        return false;
    json_auto_t *job = orphan_read_object(s->server, &key);
    return json_int_or(0, job, "metadata", "generation") > 1 && !kube_condition(job, "FailureTarget") &&
           !kube_condition(job, "SuccessCriteriaMet");
}

/* ---- nodes ---- */

/* node NULL: it is gone. */
static bool suits_daemon(const struct cause_search *s, const struct orphan_part *part, const json_t *pod,
                         const json_t *node)
{
    const struct branch_workload *workload = branch_workload_of(part->tx);
    const struct resource_key key = {workload->group, workload->resource, part->output->key.namespace,
                                     json_str_or_empty(kube_controller(pod), "name")};
    json_auto_t *set = orphan_read_object(s->server, &key);
    return node &&
           placement_selects(json_at(set, "spec", "template"), kube_name(node),
                             json_at(node, "metadata", "labels")) &&
           placement_tolerates(pod, json_at(node, "spec", "taints"), part->verb != REPLAY_CREATE);
}

static bool has_taint(const json_t *node, const json_t *wanted)
{
    const json_t *taints = json_at(node, "spec", "taints");
    for (size_t i = 0; i < json_array_size(taints); i++) {
        const json_t *taint = json_array_get(taints, i);
        if (kube_equal(json_at(taint, "key"), json_at(wanted, "key")) &&
            kube_equal(json_at(taint, "effect"), json_at(wanted, "effect")))
            return true;
    }
    return false;
}

/* Whether the branch's version of a node ends pods for a reason that the merged one lacks. NULL: it is gone.
 */
static bool evicts_more(const json_t *on_branch, const json_t *merged)
{
    const json_t *taints = json_at(on_branch, "spec", "taints");
    for (size_t i = 0; i < json_array_size(taints); i++) {
        const json_t *taint = json_array_get(taints, i);
        if (!strcmp(json_str_or_empty(taint, "effect"), "NoExecute") && !has_taint(merged, taint))
            return true;
    }
    return !on_branch;
}

/* Many pods depend on a node, so only a loss counts that makes a difference to this one. */
static bool follows_lost_node(const struct cause_search *s, const struct orphan_part *part, const json_t *pod)
{
    const struct resource_key key = {"", "nodes", "", placement_node_of(pod)};
    struct orphan_part cause;
    uint8_t id[TX_ID_SIZE];
    struct tx *tx = find_loss(s, part, &key, id) ? orphan_part_read(s->server, &cause, id, &key) : NULL;
    if (!tx)
        return false;
    const json_t *on_branch = cause.orphan;
    json_auto_t *merged = orphan_read_object(s->server, &key);
    bool differs = branch_workload_of(part->tx)
                       ? suits_daemon(s, part, pod, on_branch) != suits_daemon(s, part, pod, merged)
                       : evicts_more(on_branch, merged);
    orphan_part_close(&cause);
    tx_free(tx);
    return differs;
}

/* ---- pods ---- */

static bool preempts_in_vain(const struct cause_search *s, const struct orphan_part *part,
                             const json_t *victim)
{
    struct resource_key key;
    const char *uid = triggers_find_preemptor(branch_triggers(s->branch), placement_node_of(victim),
                                              accepted_us(part), &key);
    if (!uid)
        return false;
    bool exists = orphan_exists(s->server, &key, uid);
    cause_visit(s, &key, exists);
    return !exists;
}

/* By a component other than the pod's own controller. */
static bool evicts_without_cause(const struct cause_search *s, const struct orphan_part *part,
                                 const json_t *pod)
{
    if (orphan_is_by_scheduler(part->tx))
        return preempts_in_vain(s, part, pod);
    if (orphan_is_by(part->tx, "device-taint-eviction-controller"))
        return any_is_lost(s, part, (struct resource_key){"resource.k8s.io", "devicetaintrules", "", ""},
                           triggers_device_rules(branch_triggers(s->branch)));
    return (orphan_is_by(part->tx, "node-controller") || orphan_is_by(part->tx, "pod-garbage-collector")) &&
           follows_lost_node(s, part, pod);
}

/* The pod replaces another, or is surplus because of another. The write of that one answers no further write,
 * which ends the recursion. */
static bool answers_lost_write(const struct cause_search *s, const struct orphan_part *part)
{
    struct resource_key key;
    struct orphan_part cause;
    uint8_t id[TX_ID_SIZE];
    struct tx *tx = triggers_find_pod(branch_triggers(s->branch), part, id, &key)
                        ? orphan_part_read(s->server, &cause, id, &key)
                        : NULL;
    if (!tx)
        return false;
    bool lost = cause.policy == ORPHAN_MERGE ? is_lost(s, &cause, &key)
                                             : cause_spec_is_lost(s, &cause, cause.orphan ?: cause.base);
    orphan_part_close(&cause);
    tx_free(tx);
    return lost;
}

/* By the pod's own controller, for another reason than the workload's spec. */
static bool manages_without_cause(const struct cause_search *s, const struct orphan_part *part,
                                  const json_t *pod)
{
    return follows_spec(branch_workload_of(part->tx), part) &&
           ((part->verb != REPLAY_CREATE && is_lost(s, part, &part->output->key)) ||
            (orphan_is_by(part->tx, "daemon-set-controller") && follows_lost_node(s, part, pod)) ||
            stops_changed_job(s, part, pod) || answers_lost_write(s, part));
}

/* ---- all of them ---- */

bool cause_spec_is_lost(const struct cause_search *s, const struct orphan_part *part, const json_t *object)
{
    const struct resource_key *key = &part->output->key;
    if (branch_workload_of(part->tx))
        return follows_lost_spec(s, part, object, false) ||
               (orphan_is_pod(key) ? manages_without_cause(s, part, object) : fails_by_other_limit(s, part));
    if (orphan_is_by(part->tx, "horizontal-pod-autoscaler") && !strcmp(part->tx->subresource, "scale"))
        return any_is_lost(
            s, part, (struct resource_key){"autoscaling", "horizontalpodautoscalers", key->namespace, ""},
            triggers_autoscalers(branch_triggers(s->branch), part));
    if (orphan_is_by(part->tx, "ttl-after-finished-controller"))
        return is_lost(s, part, key);
    return orphan_is_pod(key) && part->verb == REPLAY_DELETE && evicts_without_cause(s, part, object);
}
