/*
 * Maintains the leader files, from which this node's pods read whether they lead. It never waits for an API
 * write or for another node.
 */
#include "leader_election/component_internal.h"

#include "client/merge_gate.h"
#include "leader_election/folder.h"
#include "leader_election/guard.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define LEADER_FILE "leader"
#define RELEASE_REFRESH_US (60 * SECOND_US) /* its certificate and addresses get stale */

/* A pod that is in a network, or was. */
struct local_pod {
    struct local_pod *next;
    char *uid, *path; /* NULL: it has no volume for the file */
    char key[KUBE_KEY_MAX], holder[LEASE_HOLDER_MAX];
    int64_t term;
    bool present, strict;
    bool named, chosen; /* as the leader by its network; and this node accepts that */
    int64_t until_us;   /* it leads so long; 0: it does not */
    struct guard guard;
    int64_t release_due_us; /* the guard needs a new one then, … */
    size_t release_live;    /* … or when another number of nodes is live */
};

static struct local_pod *local_pod_of(struct components *c, const json_t *pod)
{
    struct local_pod **at = &c->local_pods;
    while (*at && strcmp((*at)->uid, kube_uid(pod)) != 0)
        at = &(*at)->next;
    if (!*at)
        *at = mem_dup(
            &(struct local_pod){.uid = mem_strdup(kube_uid(pod)), .path = folder_path(c->o.data_dir, pod)},
            sizeof(**at));
    return *at;
}

static void local_pod_drop(struct local_pod **at)
{
    struct local_pod *local_pod = *at;
    *at = local_pod->next;
    guard_end(&local_pod->guard);
    free(local_pod->uid);
    free(local_pod->path);
    free(local_pod);
}

/* Leases have to be handed over during a reorg, too. */
static int list_at_once(struct components *c, const struct client_resource *resource,
                        const char *field_selector, json_t **items, struct err *err)
{
    json_auto_t *list = NULL;
    struct client_request request = {.verb = CLIENT_LIST,
                                     .resource = *resource,
                                     .field_selector = field_selector,
                                     .in_switch = CLIENT_FAIL};
    int rc = client_do(c->o.client, &request, &list, err);
    *items = json_incref(json_object_get(list, "items"));
    return rc;
}

static int read_local_pods(struct components *c, struct err *err)
{
    mem_auto char *here = mem_printf("spec.nodeName=%s", c->o.node_name);
    json_auto_t *pods = NULL, *networks = NULL;
    int rc = list_at_once(c, &kube_pods, here, &pods, err);
    if (rc || (rc = list_at_once(c, &component_networks, NULL, &networks, err)))
        return rc;
    plan_sort(networks);
    for (struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next)
        local_pod->present = local_pod->named = false;
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i), *network = network_of(networks, pod);
        if (!network || !kube_pod_active(pod))
            continue;
        struct local_pod *local_pod = local_pod_of(c, pod);
        local_pod->present = true;
        local_pod->named =
            !strcmp(network_leader_uid(network), local_pod->uid) && !components_check_term(c, network);
        local_pod->strict = network_is_strict(network);
        local_pod->term = json_int_or(0, network, "status", "term");
        kube_key(local_pod->key, network);
        lease_holder(local_pod->holder, network);
    }
    return 0;
}

/* A strict leader without a file has a guard only to release its lease. */
static int guard_without_file(struct local_pod *local_pod, struct err *err)
{
    bool wanted = local_pod->until_us && local_pod->strict;
    if (wanted && local_pod->guard.pid && guard_extend(&local_pod->guard, local_pod->until_us))
        return 0;
    guard_end(&local_pod->guard);
    local_pod->release_due_us = 0;
    flow_auto_fd int nowhere = wanted ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
    return wanted ? guard_start(&local_pod->guard, nowhere, "false", local_pod->until_us, err) : 0;
}

/* If the directory does not exist yet, a later change of the pod causes another pass. */
static int write_leader_file(struct local_pod *local_pod, struct err *err)
{
    if (!local_pod->path)
        return guard_without_file(local_pod, err);
    flow_auto_fd int dir = folder_open(AT_FDCWD, local_pod->path);
    mem_auto char *yes = mem_printf("true %lld\n", (long long)local_pod->term),
                  *no = mem_printf("false %lld\n", (long long)local_pod->term);
    if (local_pod->until_us && local_pod->guard.pid && guard_extend(&local_pod->guard, local_pod->until_us) &&
        folder_says(dir, LEADER_FILE, yes))
        return 0;
    guard_end(&local_pod->guard);
    local_pod->release_due_us = 0;
    if (dir < 0 || (!local_pod->until_us && folder_says(dir, LEADER_FILE, no)))
        return 0;
    const char *text = local_pod->until_us ? yes : no;
    flow_auto_fd int file = folder_create(dir, FOLDER_ASIDE, text, strlen(text));
    int rc = file < 0 ? err_set_errno(err, "write in %s", local_pod->path) : 0;
    if (!rc && local_pod->until_us)
        rc = guard_start(&local_pod->guard, file, no, local_pod->until_us, err);
    if (!rc && renameat(dir, FOLDER_ASIDE, dir, LEADER_FILE) != 0)
        rc = err_set_errno(err, "write in %s", local_pod->path);
    if (rc)
        unlinkat(dir, LEADER_FILE, 0);
    return rc;
}

static void write_leader_files(struct components *c, bool leaders, struct plan_time *time)
{
    struct err err;
    for (struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next) {
        if ((local_pod->until_us != 0) != leaders || !write_leader_file(local_pod, &err) ||
            !local_pod->present)
            continue;
        log_warn("component", "%s: %s", local_pod->key, err.message);
        plan_due(time, time->now_us + COMPONENT_RETRY_US);
    }
}

static void update_releases(struct components *c, const json_t *nodes, int64_t now_us)
{
    size_t live = lease_live_voters(nodes);
    for (struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next) {
        if (!local_pod->guard.pid || !local_pod->strict ||
            (now_us < local_pod->release_due_us && live == local_pod->release_live))
            continue;
        buf_auto struct buf release = BUF_INIT;
        lease_release_message(c, local_pod->key, local_pod->holder, nodes, &release);
        guard_set_release(&local_pod->guard, &release);
        local_pod->release_due_us = now_us + RELEASE_REFRESH_US;
        local_pod->release_live = live;
    }
}

/* Passes the result on to the reconciler and to the other nodes. */
static void publish(struct components *c, const json_t *nodes)
{
    json_t *claims = json_object(), *leading = json_object();
    for (const struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next) {
        if (local_pod->chosen && local_pod->strict)
            json_set_str(claims, local_pod->key, local_pod->holder);
        if (local_pod->until_us)
            json_object_set_new(leading, local_pod->uid, json_true());
    }
    lease_claim(c, claims, nodes);
    pthread_mutex_lock(&c->lock);
    if (!json_equal(leading, c->leading))
        reconciler_wake(c->reconciler);
    json_decref(c->leading);
    c->leading = leading;
    pthread_mutex_unlock(&c->lock);
}

/* A node that cannot write blocks would never learn that the others have elected a new leader. */
static bool must_step_down(const struct components *c, json_t *nodes)
{
    const char *name;
    json_t *node;
    bool others = false;
    json_object_foreach(nodes, name, node)
    {
        others |= json_bool_at(node, "live") && strcmp(name, c->o.node_name) != 0;
    }
    return others && json_bool_at(nodes, c->o.node_name, "givenUp");
}

int64_t leader_file_pass(void *arg)
{
    struct components *c = arg;
    struct plan_time time = {clock_mono_us(), WORKER_NEVER};
    struct err err;
    if (atomic_exchange(&c->changed, false) &&
        (!merge_gate_is_open(c->o.client, GATE_ACT, GATE_LOCAL) || read_local_pods(c, &err))) {
        c->changed = true;
        plan_due(&time, time.now_us + SECOND_US / 10);
    }
    json_auto_t *nodes = c->o.nodes(c->o.arg);
    bool aside = must_step_down(c, nodes);
    for (struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next) {
        local_pod->chosen = local_pod->named && !aside;
        local_pod->until_us = !local_pod->chosen  ? 0
                              : local_pod->strict ? lease_until(c, local_pod->key, local_pod->holder, nodes)
                                                  : INT64_MAX;
        plan_due(&time, local_pod->until_us ?: WORKER_NEVER);
    }
    write_leader_files(c, false, &time); /* who steps down comes first */
    write_leader_files(c, true, &time);
    publish(c, nodes);
    update_releases(c, nodes, time.now_us);
    for (struct local_pod **at = &c->local_pods; *at;) {
        if ((*at)->present)
            at = &(*at)->next;
        else
            local_pod_drop(at);
    }
    return plan_time_left(&time, clock_mono_us());
}

void leader_file_end(struct components *c)
{
    for (const struct local_pod *local_pod = c->local_pods; local_pod; local_pod = local_pod->next)
        guard_abandon(&local_pod->guard);
    while (c->local_pods)
        local_pod_drop(&c->local_pods);
}
