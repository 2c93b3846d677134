/* See fence.h. */
#include "kubelet/partition/fence.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/processes.h"
#include "client/agent_node.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "helpers/partition/unreachable.h"
#include "kubelet/partition/fence_watchdog.h"
#include "kubelet/pod_records.h"
#include "kubelet/restart_policy.h"
#include "object/condition.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define CONTACTS_PER_TOLERATION 5
#define PROBE_POLL_US 100000
#define PROBE_LIMIT_US 10000000 /* one that is not final by then is written anew */
#define RESUME_US 5000000       /* for another node to find its pod gone after a merge, and to restore it */
#define FAILOVER_MESSAGE                                                                                     \
    "The node has not reached the majority since its start, so the pod's replicated volume may have failed " \
    "over. If the other nodes are off, see `katena partition status`"

struct fence {
    struct task task;
    struct kubelet *kubelet;
    atomic_bool view_changed, node_tainted, node_autonomous;
    atomic_bool had_majority; /* at some time since the start */
    atomic_bool node_exempt;  /* it is autonomous, or an agent that is not to fence */
    int64_t probe_us;         /* task: when the write was made that is to confirm the contact; 0: none */
    pthread_mutex_t lock;     /* after the kubelet's; for the rest, and the file */
    struct fence_contact contact;
    struct fence_deferral deferral;
    int64_t confirmed_us; /* when the contact was last confirmed */
    bool node_known;
    bool resumed; /* the file had pods at the start, so the node was not exempt */
    bool exempt;  /* as the majority knows it, too */
    json_t *pods; /* those to be fenced, as in the file */
    pid_t watchdog;
};

/* Under the lock. */
static int publish(struct fence *f, struct err *err)
{
    const char *data_dir = f->kubelet->data_dir;
    if (json_object_size(f->pods))
        return fence_file_write(data_dir, &f->contact, f->pods, err)
                   ?: fence_watchdog_ensure(data_dir, &f->watchdog, err);
    f->contact = (struct fence_contact){0};
    fence_file_remove(data_dir);
    return 0;
}

/* ---- the contact with the majority ---- */

static bool is_tainted(const json_t *node)
{
    size_t i;
    json_t *taint;
    json_array_foreach(json_at(node, "spec", "taints"), i, taint)
    {
        if (!strcmp(json_str_or_empty(taint, "key"), EVICTION_UNREACHABLE_TAINT))
            return true;
    }
    return false;
}

/* Whether a write of this node has become final with no taint on the Node: then the node has the majority's
 * branch, and the majority has stopped counting. Survivors among nodes that are out of service finalize
 * nothing, and have no other branch to catch up with. */
static bool probe(struct fence *f, const struct partition_view *view)
{
    struct kubelet *k = f->kubelet;
    struct client_request request = {
        .verb = CLIENT_GET, .resource = kube_nodes, .name = k->node_name, .in_switch = CLIENT_FAIL};
    json_auto_t *node = NULL, *patch = NULL;
    struct err err;
    bool write = !f->probe_us || fence_clock_us() - f->probe_us > PROBE_LIMIT_US;
    if (write)
        f->probe_us = fence_clock_us();
    mem_auto char *token = mem_printf("%lld", (long long)f->probe_us);
    if (write) {
        request.verb = CLIENT_PATCH;
        request.patch = CLIENT_PATCH_MERGE;
        patch = json_pack("{s{s{ss}}}", "metadata", "annotations", PARTITION_PROBE, token);
        request.body = patch;
    }
    if (client_do(k->client, &request, &node, &err)) {
        f->probe_us = 0;
        return false;
    }
    return !strcmp(json_str_or_empty(node, "metadata", "annotations", PARTITION_PROBE), token) &&
           !is_tainted(node) && (!view->quorum || client_is_final(k->client, node));
}

/* Returns whether the contact has just been confirmed, or renewed after so long that a new pod may be held.
 */
static bool poll_contact(struct fence *f)
{
    struct partition_view view;
    client_partition(f->kubelet->client, NULL, &view);
    if (view.majority)
        f->had_majority = true;
    bool connected = view.majority && !view.by_witness && !f->node_tainted;
    int64_t now_us = fence_clock_us(), heard_us = now_us - (clock_mono_us() - view.heard_us);
    pthread_mutex_lock(&f->lock);
    int64_t before_us = f->contact.last_us;
    fence_poll(&f->contact, connected, heard_us, now_us);
    bool renewed = f->contact.last_us > before_us && now_us - before_us >= FENCE_TOLERATION_MIN_US;
    bool probes = connected && !f->contact.confirmed && json_object_size(f->pods);
    pthread_mutex_unlock(&f->lock);
    bool confirmed = probes && probe(f, &view);
    pthread_mutex_lock(&f->lock);
    if (confirmed) {
        fence_confirm(&f->contact, f->probe_us);
        f->confirmed_us = fence_clock_us();
    }
    pthread_mutex_unlock(&f->lock);
    if (confirmed || !probes)
        f->probe_us = 0;
    return confirmed || renewed;
}

/* A change of the Node that was made in a partition is unknown to the majority. Returns whether it has
 * changed. */
static bool follow_exemption(struct fence *f)
{
    pthread_mutex_lock(&f->lock);
    bool before = f->exempt;
    if (!f->node_exempt || f->contact.confirmed || !json_object_size(f->pods))
        f->exempt = f->node_exempt;
    bool changed = f->exempt != before;
    pthread_mutex_unlock(&f->lock);
    return changed;
}

/* Forgets pods that the kubelet has removed, and wakes the others if asked to. Returns whether any is left.
 */
static bool visit_pods(struct fence *f, bool wake)
{
    struct kubelet *k = f->kubelet;
    struct err err;
    json_t *left = json_object();
    kubelet_lock(k);
    pthread_mutex_lock(&f->lock);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        if (json_object_get(f->pods, pod->uid))
            json_object_set(left, pod->uid, json_object_get(f->pods, pod->uid));
        if (wake)
            pool_schedule(k->pool, &pod->task, 0);
    }
    kubelet_unlock(k);
    bool had = json_object_size(f->pods), has = json_object_size(left);
    json_decref(f->pods);
    f->pods = left;
    if (had && publish(f, &err))
        log_error("fencing", "%s", err.message);
    pthread_mutex_unlock(&f->lock);
    return has;
}

/* A metered link can be idle for longer than a pod's toleration, and a relay can hide a partition. */
static void refresh_contact(struct fence *f)
{
    int64_t shortest_us = FENCE_NEVER;
    const char *uid;
    json_t *entry;
    pthread_mutex_lock(&f->lock);
    json_object_foreach(f->pods, uid, entry)
    {
        int64_t toleration_us = json_int_or(FENCE_NEVER, entry, "toleration");
        shortest_us = toleration_us < shortest_us ? toleration_us : shortest_us;
    }
    pthread_mutex_unlock(&f->lock);
    if (shortest_us != FENCE_NEVER)
        client_require_proof_of_contact(f->kubelet->client);
    client_majority_is_current(f->kubelet->client, shortest_us / CONTACTS_PER_TOLERATION);
}

static int64_t fence_task(struct task *task)
{
    struct fence *f = (struct fence *)task;
    bool wake = atomic_exchange(&f->view_changed, false);
    wake |= poll_contact(f);
    wake |= follow_exemption(f);
    if (!visit_pods(f, wake))
        return POOL_NEVER;
    refresh_contact(f);
    return clock_mono_us() + (f->probe_us ? PROBE_POLL_US : FENCE_POLL_US);
}

struct fence *fence_new(struct kubelet *k)
{
    struct fence *f = mem_zalloc(sizeof(*f));
    task_init(&f->task, fence_task, NULL);
    pthread_mutex_init(&f->lock, NULL);
    f->kubelet = k;
    f->pods = fence_file_read(k->data_dir, &f->contact);
    f->resumed = json_object_size(f->pods) > 0;
    f->node_exempt = f->exempt = k->agent && !f->resumed;
    return f;
}

void fence_free(struct fence *f)
{
    pthread_mutex_destroy(&f->lock);
    json_decref(f->pods);
    free(f);
}

void fence_view_changed(void *fence)
{
    struct fence *f = fence;
    f->view_changed = true;
    pool_schedule(f->kubelet->pool, &f->task, 0);
}

void fence_note_node(struct fence *f, const json_t *node)
{
    bool tainted = is_tainted(node), autonomous = node_is_autonomous(node);
    bool exempt = autonomous || !node_is_allowed(node, AGENT_FENCING);
    bool changed = atomic_exchange(&f->node_tainted, tainted) != tainted;
    changed |= atomic_exchange(&f->node_exempt, exempt) != exempt;
    f->node_autonomous = autonomous;
    pthread_mutex_lock(&f->lock);
    if (!f->node_known && !f->resumed && exempt) {
        f->exempt = true;
        f->view_changed = true;
    }
    changed |= !f->node_known; /* no change of the view may follow */
    f->node_known = true;
    pthread_mutex_unlock(&f->lock);
    if (changed)
        pool_schedule(f->kubelet->pool, &f->task, 0);
}

/* ---- one pod ---- */

/* When in doubt, it is. */
static bool is_stateful(const struct kubelet_pod *pod, const json_t *object)
{
    json_auto_t *kept = json_array();
    if (pod_has_stateful_owner(object))
        return true;
    int rc = pod_kept_volumes(pod->kubelet->client, object, kept, NULL);
    return json_array_size(kept) || (rc && rc != ERR_NOT_FOUND);
}

static bool applies(struct kubelet_pod *pod, const json_t *object)
{
    struct fence *f = pod->kubelet->fence;
    struct partition_view view;
    client_partition(pod->kubelet->client, pod->namespace, &view);
    pthread_mutex_lock(&f->lock);
    bool exempt = f->exempt;
    pthread_mutex_unlock(&f->lock);
    return view.policy == PARTITION_STRICT && (view.members > 1 || pod->kubelet->agent) && !exempt &&
           fence_toleration_us(object) != FENCE_NEVER && is_stateful(pod, object);
}

static json_t *entry_of(const struct kubelet_pod *pod, const json_t *object)
{
    json_t *cgroups = json_array();
    for (size_t i = 0; i < pod->container_count; i++) {
        const char *id = pod->containers[i]->now.id;
        mem_auto char *cgroup = id ? processes_cgroup(object, id) : NULL;
        if (cgroup)
            json_array_append_new(cgroups, json_string(cgroup));
    }
    return json_pack("{so sI sI so}", "name", json_sprintf("%s/%s", pod->namespace, pod->name), "toleration",
                     (json_int_t)fence_toleration_us(object), "grace", (json_int_t)fence_grace_us(object),
                     "cgroups", cgroups);
}

/* Takes the entry; NULL: the pod is not to be fenced. Under the lock. */
static int set_entry(struct fence *f, const char *uid, json_t *entry, struct err *err)
{
    const json_t *before = json_object_get(f->pods, uid);
    bool same = entry && before ? json_equal(entry, before) : entry == before;
    if (entry)
        json_object_set_new(f->pods, uid, entry);
    else
        json_object_del(f->pods, uid);
    if (same)
        return 0;
    pool_schedule(f->kubelet->pool, &f->task, 0);
    return publish(f, err);
}

/* Returns from when on the pod must not run. One that runs while there has never been a contact to note began
 * under another policy, and gets its toleration from now. */
static int64_t enlist(struct kubelet_pod *pod, const json_t *object, bool fenced)
{
    struct fence *f = pod->kubelet->fence;
    struct err err;
    json_t *entry = fenced ? entry_of(pod, object) : NULL;
    pthread_mutex_lock(&f->lock);
    if (fenced && !f->contact.last_us && pod_any_running(pod))
        f->contact.last_us = f->contact.polled_us = fence_clock_us();
    if (set_entry(f, pod->uid, entry, &err))
        log_error("fencing", "%s", err.message);
    int64_t deadline_us = fenced ? fence_deadline_us(&f->contact, fence_toleration_us(object)) : FENCE_NEVER;
    pthread_mutex_unlock(&f->lock);
    pod->fence.enlisted = fenced;
    return deadline_us;
}

/* The watch may not have shown yet that the majority has replaced the pod. */
static bool is_still_wanted(const struct kubelet_pod *pod)
{
    json_auto_t *now = NULL;
    struct err err;
    return !client_get_lean(pod->kubelet->client, &kube_pods, pod->namespace, pod->name, &now, &err) &&
           !strcmp(kube_uid(now), pod->uid) && !kube_deleting(now);
}

/* A side that had declared this node out of service may have replaced a StatefulSet's pod, and lost the
 * merge. The replacement takes the name back if the original does not run (pod_suspicion.h). */
static bool awaits_replacement(const struct turn *turn)
{
    const struct kubelet_pod *pod = turn->pod;
    struct fence *f = pod->kubelet->fence;
    if (!pod->sandbox_id || !unreachable_matters(turn->object))
        return false;
    pthread_mutex_lock(&f->lock);
    bool recent = fence_clock_us() < f->confirmed_us + RESUME_US;
    pthread_mutex_unlock(&f->lock);
    return recent || !merge_gate_is_open(pod->kubelet->client, GATE_ACT, pod->namespace);
}

static bool awaits_contact(struct kubelet_pod *pod, const json_t *object)
{
    struct fence *f = pod->kubelet->fence;
    int64_t toleration_us = fence_toleration_us(object);
    if (pod->fence.held || !pod_any_running(pod))
        return false;
    pthread_mutex_lock(&f->lock);
    int64_t before_us = json_int_or(FENCE_NEVER, f->pods, pod->uid, "toleration");
    bool defers = fence_defers(&f->deferral, &f->contact, before_us, toleration_us, fence_clock_us());
    pthread_mutex_unlock(&f->lock);
    if (defers)
        client_majority_is_current(pod->kubelet->client, toleration_us / CONTACTS_PER_TOLERATION);
    return defers;
}

/* Returns whether the pod must not run. One that was held goes on only if it is still wanted. */
static bool must_hold(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    bool over = (pod->ended || turn_deleting(turn)) && !pod_any_running(pod);
    bool fenced = !over && applies(pod, turn->object);
    if (fenced && awaits_contact(pod, turn->object)) {
        turn_wake(turn, clock_wall_us() + FENCE_POLL_US);
        return false;
    }
    int64_t deadline_us = enlist(pod, turn->object, fenced);
    int64_t left_us = deadline_us - fence_clock_us();
    if (left_us <= 0)
        return true;
    bool held = pod->fence.held && !over && (awaits_replacement(turn) || !is_still_wanted(pod));
    if (held || deadline_us != FENCE_NEVER)
        turn_wake(turn, clock_wall_us() + (held ? FENCE_POLL_US : left_us));
    return held;
}

/* One that runs to an end fails, whatever its containers exit with. */
static void report_stop(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    event_record(pod->kubelet->events, turn->object, EVENT_WARNING, POD_REASON_FENCED, FENCE_MESSAGE);
    log_warn("fencing", "stopping pod %s/%s: this node has lost contact with the majority", pod->namespace,
             pod->name);
    if (restart_policy_of(turn->object) == POD_RESTART_ALWAYS)
        return;
    pod_record_end(pod, (struct pod_end){POD_REASON_FENCED, FENCE_MESSAGE, true});
}

/* The servers replace the pod of an agent only if it has this condition. It follows the watchdog's file. */
static void confirm_fencing(struct turn *turn)
{
    const struct kubelet_pod *pod = turn->pod;
    struct kubelet *k = pod->kubelet;
    if (pod->fence.enlisted == agent_has_confirmed_fencing(turn->object, k->node_name) || turn->gone)
        return;
    json_t *condition =
        pod->fence.enlisted
            ? condition_new(NULL, &(struct condition){AGENT_FENCES_POD, true, NULL, k->node_name},
                            clock_wall_us())
            : json_pack("{ss ss}", "type", AGENT_FENCES_POD, "$patch", "delete");
    json_auto_t *patch =
        json_pack("{s{ss} s{s[o]}}", "metadata", "uid", pod->uid, "status", "conditions", condition);
    if (client_patch(k->client, &kube_pods, "status", pod->namespace, pod->name, CLIENT_PATCH_STRATEGIC,
                     patch, NULL, &(struct err){0}))
        turn_wake(turn, clock_wall_us() + FENCE_POLL_US);
}

bool fence_holds(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    const char *data_dir = pod->kubelet->data_dir;
    bool was_held = pod->fence.held, held = must_hold(turn);
    if (pod->kubelet->agent)
        confirm_fencing(turn);
    bool by_watchdog = pod->fence.enlisted && fence_marked(data_dir, pod->uid);
    if (by_watchdog) {
        fence_unmark(data_dir, pod->uid);
        turn_wake(turn, clock_wall_us() + FENCE_POLL_US);
    }
    pod->fence.held = held || by_watchdog;
    if (!was_held && (by_watchdog || (held && pod_any_running(pod))) && !pod->ended && !turn_deleting(turn))
        report_stop(turn);
    for (size_t i = 0; pod->fence.held != was_held && i < pod->container_count; i++)
        container_set_wait(pod->containers[i], was_held ? NULL : FENCE_WAIT_REASON,
                           was_held ? NULL : FENCE_MESSAGE);
    return pod->fence.held;
}

int fence_admit_container(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    struct fence *f = pod->kubelet->fence;
    if (!pod->fence.enlisted)
        return 0;
    if (awaits_contact(pod, object))
        return err_set(err, ERR_UNAVAILABLE, FENCE_MESSAGE);
    json_t *entry = entry_of(pod, object);
    pthread_mutex_lock(&f->lock);
    int rc = set_entry(f, pod->uid, entry, err);
    bool late = fence_clock_us() >= fence_deadline_us(&f->contact, fence_toleration_us(object));
    pthread_mutex_unlock(&f->lock);
    return rc ?: late ? err_set(err, ERR_UNAVAILABLE, FENCE_MESSAGE) : 0;
}

/* ---- pods that are not fenced, and may have been replaced while the node was off ---- */

static bool majority_confirms(const struct kubelet_pod *pod, const struct partition_view *view)
{
    struct client *client = pod->kubelet->client;
    /* The last question fails if an agent has lost its connection and the cache has answered the others. */
    return view->majority && !(view->by_witness && view->policy == PARTITION_STRICT) &&
           merge_gate_is_open(client, GATE_ACT, pod->namespace) && is_still_wanted(pod) &&
           client_majority_is_current(client, PARTITION_CURRENT_US);
}

static bool has_replicated_volume_here(const struct kubelet_pod *pod, const json_t *object)
{
    json_auto_t *kept = json_array();
    pod_kept_volumes(pod->kubelet->client, object, kept, NULL);
    for (size_t i = 0; i < json_array_size(kept); i++)
        if (local_volume_is_here(json_array_get(kept, i), pod->kubelet->node_name))
            return true;
    return false;
}

/* Under Safe, a node that has been in the majority since its start goes on in a partition. */
static bool needs_confirmation(const struct kubelet_pod *pod, const json_t *object,
                               const struct partition_view *view, bool waited)
{
    struct fence *f = pod->kubelet->fence;
    if (view->majority)
        f->had_majority = true;
    if (pod->fence.enlisted || f->node_autonomous || fence_toleration_us(object) == FENCE_NEVER)
        return false;
    if (view->policy == PARTITION_STRICT)
        return pod->kubelet->agent && is_stateful(pod, object);
    return view->policy == PARTITION_SAFE && (waited || !f->had_majority) &&
           has_replicated_volume_here(pod, object);
}

bool fence_delays_start(struct kubelet_pod *pod, const json_t *object)
{
    if (pod->fence.enlisted && pod->fence.held)
        return false;
    bool waited = pod->container_count && !strcmp(pod->containers[0]->wait_reason ?: "", FENCE_WAIT_REASON);
    struct partition_view view;
    client_partition(pod->kubelet->client, pod->namespace, &view);
    bool waits = needs_confirmation(pod, object, &view, waited) && !majority_confirms(pod, &view);
    const char *message = view.policy == PARTITION_STRICT ? FENCE_MESSAGE : FAILOVER_MESSAGE;
    for (size_t i = 0; waits != waited && i < pod->container_count; i++)
        container_set_wait(pod->containers[i], waits ? FENCE_WAIT_REASON : NULL, waits ? message : NULL);
    if (waits && !waited)
        log_info("fencing", "pod %s/%s starts once the majority confirms it", pod->namespace, pod->name);
    return waits;
}
