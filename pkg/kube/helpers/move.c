/* See move.h. */
#include "helpers/move.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/json_texts.h"
#include "helpers/network.h"
#include "helpers/placement.h"
#include "object/storage.h"

#include <string.h>

#define TIMEOUT_S 120       /* a Move's default */
#define TIMEOUT_MAX_S 86400 /* and its limit */

const struct client_resource kube_moves = {"katena.io", "v1alpha1", "moves"};

static const char *const modes[MOVE_MODES] = {"Auto", "Memory", "Files", "Restart"};

const char *move_mode_name(enum move_mode mode)
{
    return mode < MOVE_MODES ? modes[mode] : "";
}

enum move_mode move_mode_named(const char *name)
{
    enum move_mode mode = MOVE_AUTO;
    while (mode < MOVE_MODES && strcasecmp(modes[mode], name) != 0)
        mode++;
    return mode;
}

/* ---- what stands in the way ---- */

static int tied(struct err *err, const char *by, const char *name)
{
    return err_set(err, ERR_INVALID, "the pod is tied to its node by %s%s", by, name);
}

static int unsaved(struct err *err, const char *field)
{
    return err_set(err, ERR_INVALID, "the memory of a pod with %s cannot be migrated; try mode Files", field);
}

static bool travels(const json_t *volume)
{
    static const char *const kinds[] = {"emptyDir", "configMap", "secret", "projected", "downwardAPI"};
    if (!strncmp(json_str_or_empty(volume, "emptyDir", "medium"), "HugePages", strlen("HugePages")))
        return false; /* its files cannot be written, only mapped */
    for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
        if (json_object_get(volume, kinds[i]))
            return true;
    return false;
}

/* Its data is not in the pod's directory, and the target may get at it. */
static bool lies_elsewhere(const json_t *volume)
{
    return json_at(volume, "nfs") || json_at(volume, "persistentVolumeClaim") || json_at(volume, "ephemeral");
}

/* A hostPath is often said to be for many nodes, and is another directory on each. */
int move_check_volume(const char *claim, const json_t *volume, struct err *err)
{
    const json_t *spec = json_at(volume, "spec"), *access = json_at(spec, "accessModes");
    bool held = json_at(spec, "iscsi") || json_at(spec, "fc"); /* by a node that writes */
    bool shared = json_has_text(access, "ReadWriteMany") || (json_has_text(access, "ReadOnlyMany") && !held);
    if (storage_is_shared(volume)) /* it is exported only to the node that a pod is bound to */
        return tied(err, "the claim ", claim);
    if (storage_is_kept(volume) || json_at(spec, "nfs") || (shared && !json_at(spec, "hostPath")))
        return 0;
    return tied(err, "the claim ", claim);
}

/* Users write annotations and spec.nodeName, but no status. */
bool move_brings(const json_t *pod, const char *path)
{
    const char *names = kube_annotation(pod, MOVE_BRINGS), *slash = strrchr(path, '/');
    if (!names || !slash ||
        strcmp(json_str_or_empty(kube_condition(pod, "PodScheduled"), "reason"), MOVE_BOUND) != 0)
        return false;
    mem_auto char *all = mem_printf(",%s,", names), *one = mem_printf(",%s,", slash + 1);
    return strstr(all, one);
}

/* What it has been told there would no longer be true when it goes on (docs/workloads/leader-election.md). */
static bool may_lead(const json_t *container)
{
    const json_t *mounts = json_at(container, "volumeMounts");
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        mem_auto char *path = storage_mount_path(json_array_get(mounts, i));
        if (!strcmp(path, "/var/run/katena"))
            return true;
    }
    return false;
}

static int check_containers(const json_t *containers, enum move_mode mode, struct err *err)
{
    size_t i;
    const char *resource;
    json_t *container, *amount;
    json_array_foreach(containers, i, container)
    {
        json_object_foreach(json_at(container, "resources", "limits"), resource, amount)
        {
            if (strchr(resource, '/'))
                return tied(err, "the device ", resource);
        }
        if (mode != MOVE_RESTART && may_lead(container))
            return err_set(err, ERR_INVALID,
                           "a member of a ComponentNetwork can only be migrated in mode Restart");
        if (mode == MOVE_MEMORY && (json_bool_at(container, "tty") || json_bool_at(container, "stdin")))
            return unsaved(err, "tty or stdin");
        if (mode == MOVE_MEMORY && json_bool_at(container, "securityContext", "privileged"))
            return unsaved(err, "a privileged container");
    }
    return 0;
}

int move_check_pod(const json_t *pod, enum move_mode mode, struct err *err)
{
    static const char *const shared[] = {"hostNetwork", "hostPID", "hostIPC", "shareProcessNamespace"};
    const json_t *spec = json_at(pod, "spec"), *volume;
    const char *owner = json_str_or_empty(kube_controller(pod), "kind");
    size_t i;
    if (kube_deleting(pod) || strcmp(json_str_or_empty(pod, "status", "phase"), "Running") != 0)
        return err_set(err, ERR_INVALID, "the pod %s",
                       kube_deleting(pod) ? "is being deleted" : "is not running");
    if (!strcmp(owner, "DaemonSet") || !strcmp(owner, "Node"))
        return tied(err, "its owner, a ", owner);
    if (json_array_size(json_at(spec, "resourceClaims")))
        return tied(err, "resourceClaims", "");
    json_array_foreach(json_at(spec, "volumes"), i, volume)
    {
        if (lies_elsewhere(volume) && mode == MOVE_MEMORY) /* locks and unwritten pages would stay behind */
            return unsaved(err, "a claim or NFS");
        if (!travels(volume) && !lies_elsewhere(volume))
            return tied(err, "the volume ", json_str_or_empty(volume, "name"));
    }
    if (mode != MOVE_RESTART &&
        (*json_str_or_empty(spec, "runtimeClassName") || json_is_false(json_at(spec, "hostUsers"))))
        return err_set(
            err, ERR_INVALID,
            "a pod with a RuntimeClass or its own user namespace can only be migrated in mode Restart");
    for (i = 0; mode == MOVE_MEMORY && i < sizeof(shared) / sizeof(*shared); i++)
        if (json_bool_at(spec, shared[i]))
            return unsaved(err, shared[i]);
    return check_containers(json_at(spec, "initContainers"), mode, err)
               ?: check_containers(json_at(spec, "containers"), mode, err);
}

static bool declares(const json_t *node, const char *feature)
{
    const json_t *features = json_at(node, "status", "declaredFeatures");
    for (size_t i = 0; i < json_array_size(features); i++)
        if (!strcmp(json_string_value(json_array_get(features, i)) ?: "", feature))
            return true;
    return false;
}

static int unfit(struct err *err, const json_t *node, const char *why)
{
    return err_set(err, ERR_INVALID, "node %s %s", kube_name(node), why);
}

static int check_node(const json_t *node, enum move_mode mode, struct err *err)
{
    if (node_is_agent(node) && !declares(node, MOVE_FEATURE))
        return unfit(
            err, node,
            "cannot migrate pods: an agent needs release 0.11.0, feature level 8 and its own containerd");
    if (!declares(node, MOVE_FEATURE))
        return unfit(
            err, node,
            "cannot migrate pods: it runs a release before 0.2.0, or uses an external container runtime");
    if (strcmp(kube_condition_status(node, "Ready"), "True") != 0)
        return unfit(err, node, "is not ready");
    if (mode == MOVE_MEMORY && !node_is_allowed(node, AGENT_ALLOW_MIGRATION))
        return unfit(err, node,
                     "is an agent without the label " AGENT_ALLOW_MIGRATION "=true; try another mode");
    if (mode == MOVE_MEMORY && !declares(node, MOVE_FEATURE_MEMORY))
        return unfit(err, node, "has no CRIU, or uses SELinux; try mode Files or Restart");
    return 0;
}

int move_check_target(const json_t *pod, const json_t *from, const json_t *to, enum move_mode mode,
                      struct err *err)
{
    if (!strcmp(kube_name(from), kube_name(to)))
        return unfit(err, to, "already runs the pod");
    if (json_bool_at(to, "spec", "unschedulable"))
        return unfit(err, to, "is cordoned");
    if (mode != MOVE_RESTART && !node_is_allowed(to, AGENT_ALLOW_MIGRATION))
        return unfit(err, to,
                     "is an agent without the label " AGENT_ALLOW_MIGRATION "=true; try mode Restart");
    if (check_node(to, mode, err))
        return ERR_INVALID;
    if (mode == MOVE_MEMORY && !kube_equal(json_at(from, "status", "nodeInfo", "architecture"),
                                           json_at(to, "status", "nodeInfo", "architecture")))
        return unfit(err, to, "has another architecture; try mode Files");
    if (!placement_selects(pod, kube_name(to), json_at(to, "metadata", "labels")))
        return unfit(err, to, "does not match the pod's node selector or affinity");
    if (!placement_tolerates(pod, json_at(to, "spec", "taints"), false))
        return unfit(err, to, "has a taint that the pod does not tolerate");
    return 0;
}

static int check_all(const json_t *pod, const json_t *from, const json_t *to, enum move_mode mode,
                     struct err *err)
{
    if (move_check_pod(pod, mode, err))
        return ERR_INVALID;
    if (!from)
        return err_set(err, ERR_INVALID, "the pod's node no longer exists");
    return check_node(from, mode, err) ?: to ? move_check_target(pod, from, to, mode, err) : 0;
}

static int check_address(const json_t *pod, const json_t *from, const json_t *to, enum move_mode mode,
                         struct err *err)
{
    json_auto_t *ports = network_pod_ports(pod);
    if (mode != MOVE_MEMORY)
        return err_set(err, ERR_INVALID, "connections can only be kept in mode Memory");
    if (node_is_agent(from) || node_is_agent(to)) /* each is trusted only with the addresses of its range */
        return err_set(err, ERR_INVALID, "connections can only be kept between servers");
    const char *link = kube_annotation(from, NETWORK_LINK) ?: NETWORK_LINK_NONE;
    if (network_pod_ip(pod, IP_V6) || !strncmp(link, NETWORK_LINK_NONE, strlen(NETWORK_LINK_NONE)))
        return err_set(err, ERR_INVALID,
                       "connections can only be kept in katena's built-in network on Ethernet, without IPv6");
    for (size_t i = 0; i < json_array_size(ports); i++)
        if (json_int_or(0, json_array_get(ports, i), "hostPort"))
            return err_set(err, ERR_INVALID, "the connections of a pod with a hostPort cannot be kept");
    return 0;
}

bool move_keeps_address(const json_t *move)
{
    return !strcmp(json_str_or_empty(move, "spec", "connections"), "Keep");
}

int move_check(const json_t *move, const json_t *pod, const json_t *from, const json_t *to,
               enum move_mode *mode, struct err *err)
{
    const char *named = json_str_or_empty(move, "spec", "node");
    *mode = move_mode_named(json_str_or_empty(move, "spec", "mode"));
    if (*named && !to)
        return err_set(err, ERR_INVALID, "there is no node %s", named);
    if (*mode == MOVE_AUTO)
        *mode = !move_keeps_address(move) && check_all(pod, from, to, MOVE_MEMORY, NULL) ? MOVE_FILES
                                                                                         : MOVE_MEMORY;
    int rc = check_all(pod, from, to, *mode, err);
    return rc || !move_keeps_address(move) ? rc : check_address(pod, from, to, *mode, err);
}

/* ---- its course ---- */

/* Containers end one after the other, and each has the whole grace period. In mode Memory none ends. */
int64_t move_fair_timeout_s(const json_t *move, const json_t *pod, const json_t *from)
{
    const json_t *spec = json_at(pod, "spec"), *inits = json_at(spec, "initContainers");
    int64_t grace_s = json_int_or(0, spec, "terminationGracePeriodSeconds");
    int64_t count = (int64_t)json_array_size(json_at(spec, "containers"));
    enum move_mode mode;
    struct err err;
    if (grace_s <= 0 || move_check(move, pod, from, NULL, &mode, &err) || mode == MOVE_MEMORY)
        return TIMEOUT_S;
    for (size_t i = 0; i < json_array_size(inits); i++)
        count += !strcmp(json_str_or_empty(json_array_get(inits, i), "restartPolicy"), "Always");
    return count > (TIMEOUT_MAX_S - TIMEOUT_S) / grace_s ? TIMEOUT_MAX_S : TIMEOUT_S + count * grace_s;
}

int64_t move_timeout_us(const json_t *move)
{
    return json_int_or(0, move, "spec", "timeoutSeconds") * 1000000;
}

bool move_ended(const json_t *move)
{
    const char *phase = json_str_or_empty(move, "status", "phase");
    return !strcmp(phase, "Succeeded") || !strcmp(phase, "Failed");
}

bool move_is_for(const json_t *move, const char *pod_uid, const char *side, const char *node)
{
    return !move_ended(move) && !kube_deleting(move) &&
           !strcmp(json_str_or_empty(move, "status", "podUID"), pod_uid) &&
           !strcmp(json_str_or_empty(move, "status", side), node);
}

bool move_entitles(const json_t *move, const json_t *pod, const char *node)
{
    const char *from = json_str_or_empty(move, "status", "from"),
               *to = json_str_or_empty(move, "status", "to");
    const char *bound = json_str_or_empty(pod, "spec", "nodeName");
    if (!*to || strcmp(json_str_or_empty(move, "status", "podUID"), kube_uid(pod)) != 0)
        return false;
    if (!move_ended(move))
        return !strcmp(node, from) || !strcmp(node, to);
    bool arrived = !strcmp(json_str_or_empty(move, "status", "phase"), "Succeeded");
    return !strcmp(node, arrived ? to : from) && !strcmp(bound, arrived ? from : to);
}

void move_end(json_t *status, const char *failure, int64_t now_us)
{
    char now[TIMEFMT_MAX];
    timefmt_seconds(now, now_us / 1000000);
    json_set_str(status, "phase", failure ? "Failed" : "Succeeded");
    json_set_str(status, "completionTime", now);
    if (failure)
        json_set_str(status, "reason", failure);
}

char *move_pointer(const json_t *move)
{
    return mem_printf("%s (%s)", kube_name(move), kube_uid(move));
}

char *move_of_pod(const json_t *pod)
{
    const char *message = json_str(kube_condition(pod, MOVE_CONDITION), "message");
    return message ? mem_strndup(message, strcspn(message, " ")) : NULL;
}
