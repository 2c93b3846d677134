/* See pod_status.h. */
#include "kubelet/pod_status.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/sleep.h"
#include "kubelet/restart_policy.h"
#include "object/condition.h"
#include "object/pod_size.h"
#include "volume/fields.h"

#include <stdio.h>
#include <string.h>

void pod_duration(char out[32], int64_t seconds)
{
    if (seconds < 60)
        snprintf(out, 32, "%llds", (long long)seconds);
    else if (seconds < 3600)
        snprintf(out, 32, "%lldm%llds", (long long)seconds / 60, (long long)seconds % 60);
    else
        snprintf(out, 32, "%lldh%lldm%llds", (long long)seconds / 3600, (long long)seconds / 60 % 60,
                 (long long)seconds % 60);
}

static void set_time(json_t *object, const char *name, int64_t us)
{
    char text[TIMEFMT_MAX];
    timefmt_seconds(text, us / 1000000);
    json_set_str(object, name, text);
}

static json_t *terminated_state(const struct kubelet_instance *instance)
{
    json_t *state = json_object();
    json_set_int(state, "exitCode", instance->exit_code);
    json_set_str(state, "reason",
                 instance->reason           ? instance->reason
                 : instance->exit_code == 0 ? "Completed"
                                            : "Error");
    if (instance->message)
        json_object_set_new(state, "message", json_stringn_nocheck(instance->message, instance->message_len));
    set_time(state, "startedAt", instance->started_us);
    set_time(state, "finishedAt", instance->finished_us);
    json_object_set_new(state, "containerID", json_sprintf("containerd://%s", instance->id));
    return json_pack("{s:o}", "terminated", state);
}

/* Kubernetes shows the same end for all containers of a pod that a rule has restarted. */
static void show_superseded(json_t *state, const struct kubelet_instance *instance)
{
    json_set_int(state, "exitCode", 137);
    json_set_str(state, "reason", "RestartingAllContainers");
    json_object_set_new(
        state, "message",
        json_sprintf("All containers were restarted. This one exited with %d", instance->exit_code));
}

static bool will_restart(const struct kubelet_container *c, const struct pod_status_context *context)
{
    return !context->over && pod_container_restarts(c, context->object);
}

static bool has_init_containers(const struct kubelet_pod *pod)
{
    return pod->container_count > 0 && pod->containers[0]->kind != POD_CONTAINER_APP;
}

/* Whether its instance is from the pod's present initialization: in this sandbox, and since all were
 * restarted. */
static bool is_current(const struct kubelet_container *c)
{
    return c->now.id && !c->now.former && !container_is_superseded(c);
}

/* It has run before, but now the pod is initialized again. */
REQUIRES(pod_locks)
static bool awaits_init(const struct kubelet_container *c)
{
    for (struct kubelet_container **other = c->pod->containers; !is_current(c) && *other != c; other++) {
        const struct kubelet_container *before = *other;
        bool is_done = before->kind == POD_CONTAINER_INIT
                           ? before->now.state == POD_STATE_EXITED && !before->now.exit_code
                           : before->started;
        if (before->kind <= POD_CONTAINER_SIDECAR && !(is_current(before) && is_done))
            return true;
    }
    return false;
}

/* Whether nothing but the back-off delays its next start. */
REQUIRES(pod_locks)
static bool backs_off(const struct kubelet_container *c, const struct pod_status_context *context)
{
    return context->may_start && c->now.state == POD_STATE_EXITED && c->crashes > 0 && !awaits_init(c);
}

REQUIRES(pod_locks)
static json_t *waiting_state(const struct kubelet_container *c, const struct pod_status_context *context)
{
    const struct kubelet_pod *pod = c->pod;
    json_t *state = json_object();
    if (c->wait_reason) {
        json_set_str(state, "reason", c->wait_reason);
        if (c->wait_message)
            json_set_str(state, "message", c->wait_message);
    } else if (backs_off(c, context)) {
        char delay[32];
        pod_duration(delay, pod_backoff_us(c->crashes) / 1000000);
        json_set_str(state, "reason", "CrashLoopBackOff");
        json_object_set_new(state, "message",
                            json_sprintf("back-off %s restarting failed container=%s pod=%s_%s(%s)", delay,
                                         c->name, pod->name, pod->namespace, pod->uid));
    } else {
        json_set_str(state, "reason", has_init_containers(pod) ? "PodInitializing" : "ContainerCreating");
    }
    return json_pack("{s:o}", "waiting", state);
}

/* As in Kubernetes, a container is not shown as running before its postStart hook has ended. */
static bool is_shown_running(const struct kubelet_container *c)
{
    return c->now.state == POD_STATE_RUNNING && !c->in_post_start;
}

static bool has_ended(const struct kubelet_pod *pod, const struct pod_status_context *context)
{
    return context->over && !pod_any_running(pod);
}

/* Of a container that was never started, in a pod that has ended. The exit code is Kubernetes'. */
static json_t *never_made_state(const struct kubelet_pod *pod)
{
    return json_pack("{s:{s:i, s:s, s:s, s:n, s:n}}", "terminated", "exitCode", 137, "reason",
                     pod->end_reason ?: INSTANCE_LOST_REASON, "message",
                     pod->end_reason ? "The pod ended before the container was started"
                                     : INSTANCE_LOST_MESSAGE,
                     "startedAt", "finishedAt");
}

/* False: it still waits for the init containers before it. */
static bool has_had_turn(const struct kubelet_container *c)
{
    const struct kubelet_pod *pod = c->pod;
    return c == pod->containers[0] ||
           (c->kind == POD_CONTAINER_APP && (pod->initialized || !has_init_containers(pod)));
}

REQUIRES(pod_locks)
static json_t *current_state(const struct kubelet_container *c, const struct pod_status_context *context)
{
    if (is_shown_running(c)) {
        json_t *state = json_object();
        set_time(state, "startedAt", c->now.started_us);
        return json_pack("{s:o}", "running", state);
    }
    /* One that is started again at once waits for nothing. */
    bool is_superseded = container_is_superseded(c) && c->now.state != POD_STATE_RUNNING;
    if (c->now.state == POD_STATE_EXITED && !is_superseded &&
        !((c->wait_reason || backs_off(c, context)) && will_restart(c, context)))
        return terminated_state(&c->now);
    bool is_unstarted = c->now.state == POD_STATE_NONE || c->now.state == POD_STATE_CREATED || is_superseded;
    bool is_given_up = c->pod->end_reason || ((context->deleting || c->now.id) && has_ended(c->pod, context));
    if (is_unstarted && is_given_up && (c->now.id || has_had_turn(c)))
        return never_made_state(c->pod);
    return waiting_state(c, context);
}

REQUIRES(pod_locks)
static bool container_ready(const struct kubelet_container *c)
{
    if (c->kind == POD_CONTAINER_EPHEMERAL)
        return false; /* it does not count */
    if (c->kind == POD_CONTAINER_INIT)
        return c->now.state == POD_STATE_EXITED && c->now.exit_code == 0 && !container_is_superseded(c);
    return c->now.state == POD_STATE_RUNNING && c->started && c->ready;
}

/* The runtime tells a name, or the id of an image that has none (any more). */
static const char *image_shown(const struct kubelet_container *c, const json_t *spec)
{
    const char *name = c->now.image;
    return name && strncmp(name, "sha256:", 7) != 0 ? name : json_str_or_empty(spec, "image");
}

static void add_size(json_t *status, const struct kubelet_container *c)
{
    if (c->kind == POD_CONTAINER_EPHEMERAL || !c->granted)
        return;
    if (json_object_get(c->granted, "requests"))
        json_object_set_new(status, "allocatedResources",
                            json_deep_copy(json_object_get(c->granted, "requests")));
    json_object_set_new(status, "resources",
                        json_deep_copy(c->now.state == POD_STATE_RUNNING ? c->now.resources : c->granted));
}

/* Only here can a user see what has come of recursiveReadOnly: IfPossible. */
static void add_mounts(json_t *status, const struct kubelet_container *c, const json_t *spec)
{
    size_t i;
    json_t *mount;
    json_array_foreach(json_object_get(spec, "volumeMounts"), i, mount)
    {
        const char *wish = json_str(mount, "recursiveReadOnly") ?: "Disabled";
        bool whole = c->pod->kubelet->read_only_trees && strcmp(wish, "Disabled") != 0;
        json_t *shown = json_pack("{s:s, s:s}", "name", json_str_or_empty(mount, "name"), "mountPath",
                                  json_str_or_empty(mount, "mountPath"));
        if (json_bool_at(mount, "readOnly")) {
            json_object_set_new(shown, "readOnly", json_true());
            json_set_str(shown, "recursiveReadOnly", whole ? "Enabled" : "Disabled");
        }
        json_array_append_new(json_array_ensure(status, "volumeMounts"), shown);
    }
}

REQUIRES(pod_locks)
static json_t *container_status(const struct kubelet_container *c, const struct pod_status_context *context)
{
    const json_t *spec = pod_container_spec(context->object, c);
    json_t *status = json_object();
    json_set_str(status, "name", c->name);
    json_t *state = current_state(c, context);
    bool between_runs =
        c->now.state == POD_STATE_EXITED && (json_object_get(state, "waiting") || container_is_superseded(c));
    const struct kubelet_instance *previous = between_runs ? &c->now : &c->last;
    bool is_superseded = previous->pod_restarts < (between_runs ? c->pod->restarts : c->now.pod_restarts);
    json_t *last = previous->id && !previous->slept ? terminated_state(previous) : json_object();
    if (is_superseded && json_object_size(last))
        show_superseded(json_object_get(last, "terminated"), previous);
    json_object_set_new(status, "state", state);
    json_object_set_new(status, "lastState", last);
    json_object_set_new(status, "ready", json_boolean(container_ready(c)));
    json_set_int(status, "restartCount", c->restarts + (between_runs && is_superseded));
    json_set_str(status, "image", image_shown(c, spec));
    json_set_str(status, "imageID", c->now.image_ref ? c->now.image_ref : "");
    if (c->now.id)
        json_object_set_new(status, "containerID", json_sprintf("containerd://%s", c->now.id));
    if (c->kind != POD_CONTAINER_EPHEMERAL)
        json_object_set_new(status, "started", json_boolean(c->now.state == POD_STATE_RUNNING && c->started));
    add_size(status, c);
    add_mounts(status, c, spec);
    if (c->now.user)
        json_object_set_new(status, "user", json_deep_copy(c->now.user));
    return status;
}

/* A pod is Pending again while it is initialized again. */
REQUIRES(pod_locks)
static const char *pod_phase(const struct kubelet_pod *pod, const struct pod_status_context *context)
{
    bool is_pending = false, awaits_sidecar = false, has_current_app = false, goes_on = false,
         has_failed = false;
    if (pod->end_reason)
        return "Failed";
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        bool runs = c->now.state == POD_STATE_RUNNING,
             is_bad = c->now.state == POD_STATE_EXITED && c->now.exit_code != 0;
        if (c->kind == POD_CONTAINER_INIT && is_bad && !pod_container_restarts(c, context->object))
            return "Failed";
        is_pending |= c->kind == POD_CONTAINER_INIT && runs;
        awaits_sidecar |= c->kind == POD_CONTAINER_SIDECAR && runs && !c->started;
        goes_on |= c->kind == POD_CONTAINER_SIDECAR && runs;
        if (c->kind != POD_CONTAINER_APP)
            continue;
        is_pending |= c->now.state != POD_STATE_EXITED && !is_shown_running(c) && !c->last.id;
        has_current_app |= is_current(c);
        goes_on |= c->now.state != POD_STATE_EXITED || will_restart(c, context);
        /* One that was to run again has not completed, whatever it has exited with. */
        has_failed |= is_bad || container_is_superseded(c) ||
                      (pod->ended && pod_container_restarts(c, context->object));
    }
    if (is_pending || (awaits_sidecar && !has_current_app))
        return "Pending";
    return goes_on ? "Running" : has_failed ? "Failed" : "Succeeded";
}

static bool is_final(const char *phase)
{
    return strcmp(phase, "Succeeded") == 0 || strcmp(phase, "Failed") == 0;
}

/* What a pod holds is free once its phase is final, so that waits for the last container to end. */
static const char *shown_phase(const struct kubelet_pod *pod, const struct pod_status_context *context,
                               const char *phase)
{
    const char *before = json_str_or_empty(context->object, "status", "phase");
    bool running = false;
    for (size_t i = 0; i < pod->container_count; i++)
        running |= pod->containers[i]->now.state == POD_STATE_RUNNING;
    if (!running || !is_final(phase) || is_final(before))
        return phase;
    return *before ? before : "Pending";
}

/* Adds a condition; its lastTransitionTime is kept while its status stays the same. */
static void add_condition(json_t *conditions, const struct pod_status_context *context, const char *type,
                          bool is_true, const char *reason, const char *message)
{
    json_t *condition = condition_new_observed(
        context->object, &(struct condition){type, is_true, NULL, NULL}, context->now_us);
    json_object_set_new(condition, "lastProbeTime", json_null());
    /* Null removes what a strategic merge would keep. */
    json_object_set_new(condition, "reason", !is_true && reason ? json_string(reason) : json_null());
    json_object_set_new(condition, "message",
                        !is_true && message && *message ? json_string(message) : json_null());
    json_array_append_new(conditions, condition);
}

/* One that is true and says why. Borrowed. */
static json_t *add_reasoned(json_t *conditions, const struct pod_status_context *context, const char *type,
                            const char *reason, const char *message)
{
    add_condition(conditions, context, type, true, NULL, NULL);
    json_t *condition = json_array_get(conditions, json_array_size(conditions) - 1);
    json_set_str(condition, "reason", reason);
    if (message)
        json_set_str(condition, "message", message);
    return condition;
}

/* The binding makes it, and its reason is not the kubelet's. A pod that names its node itself has none yet.
 */
static void add_scheduled(json_t *conditions, const struct pod_status_context *context)
{
    const json_t *pod = context->object;
    json_int_t generation = json_int_or(0, pod, "metadata", "generation");
    const char *status = kube_condition_status(pod, "PodScheduled");
    if (json_int_or(0, pod, "status", "observedGeneration") == generation)
        return;
    if (!*status)
        add_condition(conditions, context, "PodScheduled", true, NULL, NULL);
    else if (!strcmp(status, "True"))
        json_array_append_new(conditions, json_pack("{ss ss sI}", "type", "PodScheduled", "status", status,
                                                    "observedGeneration", generation));
}

static void remove_condition(json_t *conditions, const struct pod_status_context *context, const char *type)
{
    if (kube_condition(context->object, type))
        json_array_append_new(conditions, json_pack("{ss ss}", "type", type, "$patch", "delete"));
}

static void add_resize(json_t *conditions, const struct kubelet_pod *pod,
                       const struct pod_status_context *context)
{
    const struct pod_resize *resize = &pod->resize;
    if (context->over || !resize->refusal)
        remove_condition(conditions, context, POD_RESIZE_PENDING);
    else
        json_set_int(add_reasoned(conditions, context, POD_RESIZE_PENDING,
                                  resize->deferred ? "Deferred" : "Infeasible", resize->refusal),
                     "observedGeneration", resize->generation);
    if (context->over || !pod_resize_in_progress(pod))
        remove_condition(conditions, context, POD_RESIZE_IN_PROGRESS);
    else if (resize->failure)
        add_reasoned(conditions, context, POD_RESIZE_IN_PROGRESS, "Error", resize->failure);
    else
        add_condition(conditions, context, POD_RESIZE_IN_PROGRESS, true, NULL, NULL);
}

static void add_restarting(json_t *conditions, const struct kubelet_pod *pod,
                           const struct pod_status_context *context, const char *final_reason)
{
    static const char type[] = "AllContainersRestarting";
    bool stopping = false;
    for (size_t i = 0; i < pod->container_count; i++)
        stopping |=
            container_is_superseded(pod->containers[i]) && pod->containers[i]->now.state != POD_STATE_EXITED;
    if (stopping && !context->over)
        add_reasoned(conditions, context, type, "RestartAllContainersStarted", "a restart rule has matched");
    else if (needs_restart_of_all(context->object))
        add_condition(conditions, context, type, false, final_reason, NULL);
}

REQUIRES(pod_locks)
static void list_names(struct buf *out, const struct kubelet_pod *pod, bool init)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        bool sidecar = c->kind == POD_CONTAINER_SIDECAR;
        bool counts = sidecar || c->kind == (init ? POD_CONTAINER_INIT : POD_CONTAINER_APP);
        bool complete =
            init && sidecar ? c->now.state == POD_STATE_RUNNING && c->started : container_ready(c);
        if (counts && !complete)
            buf_printf(out, "%s%s", out->len ? " " : "", c->name);
    }
}

static bool gates_open(struct buf *message, const struct pod_status_context *context)
{
    size_t i;
    json_t *gate;
    json_array_foreach(json_at(context->object, "spec", "readinessGates"), i, gate)
    {
        const char *type = json_str_or_empty(gate, "conditionType");
        const char *status = kube_condition_status(context->object, type);
        if (strcmp(status, "True") == 0)
            continue;
        if (*status)
            buf_printf(message, "%sthe status of pod readiness gate \"%s\" is not \"True\", but %s",
                       message->len ? ", " : "", type, status);
        else
            buf_printf(message, "%scorresponding condition of pod readiness gate \"%s\" does not exist.",
                       message->len ? ", " : "", type);
    }
    return message->len == 0;
}

static const char *sandbox_problem(const struct kubelet_pod *pod)
{
    return pod->sandbox == POD_SANDBOX_NONE    ? "no pod sandbox exists"
           : pod->sandbox == POD_SANDBOX_READY ? "pod sandbox has no IP address"
                                               : "pod sandbox is not ready";
}

REQUIRES(pod_locks)
static json_t *pod_conditions(const struct kubelet_pod *pod, const struct pod_status_context *context,
                              const char *phase)
{
    json_t *conditions = json_array();
    struct buf incomplete buf_auto = BUF_INIT;
    struct buf unready buf_auto = BUF_INIT;
    struct buf gates buf_auto = BUF_INIT;
    bool succeeded = strcmp(phase, "Succeeded") == 0, failed = strcmp(phase, "Failed") == 0;
    list_names(&incomplete, pod, true);
    list_names(&unready, pod, false);
    bool is_ready_to_start = pod->sandbox == POD_SANDBOX_READY && pod->ip;
    bool ready = unready.len == 0 && !succeeded && !failed;
    char *init_text mem_auto = mem_printf("containers with incomplete status: [%s]", buf_str(&incomplete));
    char *ready_text mem_auto = mem_printf("containers with unready status: [%s]", buf_str(&unready));
    const char *reason = succeeded ? "PodCompleted" : failed ? "PodFailed" : "ContainersNotReady";
    const char *message = succeeded || failed ? NULL : ready_text;
    char *unmet mem_auto = pod->unmet ? mem_printf(UNMET_FORMAT, pod->unmet->what) : NULL;
    add_condition(conditions, context, "PodReadyToStartContainers", is_ready_to_start,
                  unmet ? pod->unmet->reason : "PodSandboxNotReady", unmet ?: sandbox_problem(pod));
    if (succeeded)
        add_reasoned(conditions, context, "Initialized", "PodCompleted", NULL);
    else
        add_condition(conditions, context, "Initialized", pod->initialized || !incomplete.len,
                      "ContainersNotInitialized", init_text);
    bool open = gates_open(&gates, context);
    if (pod->sleep.saved || sleep_pod_is_asleep(context->object))
        add_condition(conditions, context, "Ready", false, "Asleep", NULL);
    else if (ready && pod->sleep.awaits_ports)
        add_condition(conditions, context, "Ready", false, "NotListening",
                      "it does not listen at the target ports of its Services");
    else if (ready && !open)
        add_condition(conditions, context, "Ready", false, "ReadinessGatesNotReady", gates.data);
    else
        add_condition(conditions, context, "Ready", ready, reason, message);
    add_condition(conditions, context, "ContainersReady", ready, reason, message);
    if (pod->is_disrupted)
        add_reasoned(conditions, context, "DisruptionTarget", "TerminationByKubelet", pod->end_message);
    add_resize(conditions, pod, context);
    add_restarting(conditions, pod, context, succeeded || failed ? reason : NULL);
    add_scheduled(conditions, context);
    return conditions;
}

static json_t *address_list(const char *addresses)
{
    json_t *list = network_split(addresses);
    for (size_t i = 0; i < json_array_size(list); i++)
        json_array_set_new(list, i, json_pack("{s:O}", "ip", json_array_get(list, i)));
    return list;
}

static void add_addresses(json_t *status, const struct kubelet_pod *pod)
{
    const char *host = pod->kubelet->node_address;
    json_set_str(status, "hostIP", host);
    json_object_set_new(status, "hostIPs", address_list(pod->kubelet->node_addresses));
    if (!pod->ip)
        return;
    json_set_str(status, "podIP", pod->ip);
    json_object_set_new(status, "podIPs", address_list(pod->ips));
}

/* Why the node does not start the pod; it may have come to be able to since. */
static void add_unmet(json_t *status, const struct kubelet_pod *pod, const json_t *object)
{
    bool waits = strcmp(json_str_or_empty(status, "phase"), "Pending") == 0;
    if (waits && pod->unmet) {
        json_set_str(status, "reason", pod->unmet->reason);
        json_object_set_new(status, "message", json_sprintf(UNMET_FORMAT, pod->unmet->what));
    } else if (!pod->end_reason && json_at(object, "status", "reason")) {
        json_object_set_new(status, "reason", json_null());
        json_object_set_new(status, "message", json_null());
    }
}

static bool any_container_made(const struct kubelet_pod *pod)
{
    for (size_t i = 0; i < pod->container_count; i++)
        if (pod->containers[i]->now.id || pod->containers[i]->last.id)
            return true;
    return false;
}

/* A pod that its node has ended before any container was made has no statuses of containers, as one that
 * Kubernetes' kubelet rejects: kubectl would show their state in the place of the pod's reason. */
REQUIRES(pod_locks)
static void add_containers(json_t *status, const struct kubelet_pod *pod,
                           const struct pod_status_context *context)
{
    if (pod->end_reason && !any_container_made(pod)) {
        for (size_t i = 0; i < pod->container_count; i++)
            if (json_at(context->object, "status", pod_status_list(pod->containers[i]->kind)))
                json_object_set_new(status, pod_status_list(pod->containers[i]->kind), json_null());
        return;
    }
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        json_array_append_new(json_array_ensure(status, pod_status_list(c->kind)),
                              container_status(c, context));
    }
}

json_t *pod_status(const struct kubelet_pod *pod, const struct pod_status_context *context)
{
    json_t *status = json_object();
    const char *phase = pod_phase(pod, context);
    const char *shown =
        has_ended(pod, context) && !is_final(phase) ? "Failed" : shown_phase(pod, context, phase);
    json_set_str(status, "phase", shown);
    json_set_int(status, "observedGeneration", json_int_or(0, context->object, "metadata", "generation"));
    if (pod->end_reason && is_final(shown)) {
        json_set_str(status, "reason", pod->end_reason);
        json_set_str(status, "message", pod->end_message);
    }
    set_time(status, "startTime", pod->start_us);
    json_set_str(status, "qosClass", fields_qos(context->object));
    if (pod->end_reason && pod->refusal_told && !pod->admitted) /* it was rejected */
        return status;
    json_object_set_new(status, "conditions", pod_conditions(pod, context, phase));
    add_unmet(status, pod, context->object);
    add_addresses(status, pod);
    add_containers(status, pod, context);
    return status;
}

/* A member that a patch does not name stays as it is. */
static bool text_covered(const json_t *have, const json_t *want, const char *name)
{
    return !json_object_get(want, name) ||
           !strcmp(json_str_or_empty(have, name), json_str_or_empty(want, name));
}

static bool conditions_covered(const json_t *existing, const json_t *wanted)
{
    size_t i, j;
    json_t *want, *have;
    json_array_foreach(wanted, i, want)
    {
        bool found = false;
        json_array_foreach(existing, j, have)
        {
            found =
                found || (strcmp(json_str_or_empty(have, "type"), json_str_or_empty(want, "type")) == 0 &&
                          kube_equal(json_object_get(have, "observedGeneration"),
                                     json_object_get(want, "observedGeneration")) &&
                          strcmp(json_str_or_empty(have, "status"), json_str_or_empty(want, "status")) == 0 &&
                          text_covered(have, want, "reason") && text_covered(have, want, "message"));
        }
        if (!found)
            return false;
    }
    return true;
}

bool pod_status_covered(const json_t *existing, const json_t *wanted)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)(uintptr_t)wanted, key, value)
    {
        const json_t *have = json_object_get(existing, key);
        bool same =
            strcmp(key, "conditions") == 0 ? conditions_covered(have, value) : kube_equal(have, value);
        if (!same)
            return false;
    }
    return true;
}
