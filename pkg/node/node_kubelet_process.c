/* The kubelet's process: it starts and stops its rows when the control plane says so. See node_processes.h.
 */
#include "node/node_processes.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "blob/bandwidth.h"
#include "blob/blob.h"
#include "codec/json.h"
#include "cri/containerd.h"
#include "http/proxy/kubelet_gate.h"
#include "ipc_client/ipc_client.h"
#include "kubelet/kubelet.h"
#include "pack/disk_reclaim.h"

#include <string.h>

struct kubelet_process {
    struct node node; /* first */
    struct ipc *ipc;
    struct kubelet_gate *gate; /* open while the kubelet runs; calls use it and the peer RPC from inside */

    pthread_mutex_t lock; /* held while an order is carried out; for the node and the next three */
    json_t *facts;        /* the node borrows from them */
    struct deadline_monitor *monitor; /* NULL: no row is running, and there is no peer RPC */
    struct disk_reclaimer reclaimer;

    pthread_mutex_t demand_lock;
    const struct disk_demand *demand; /* for which the control plane is reclaiming space; NULL: none */
};

static struct kubelet_process *process_of(void *node)
{
    return node;
}

/* ---- what the control plane does for the components here ---- */

struct client *kubelet_process_client(struct node *node, const char *user, enum node_rights rights)
{
    return ipc_client_new(
        &(struct ipc_client_options){process_of(node)->ipc, user, (int)rights, node_read_stored, node});
}

int kubelet_process_guard_pod(void *node, const json_t *pod, const char *addresses, struct err *err)
{
    int rc = ipc_call(process_of(node)->ipc,
                      json_pack("{ss sO ss*}", "op", "guard", "pod", pod, "addresses", addresses),
                      IPC_GIVE_UP, NULL, err);
    return rc == ERR_UNAVAILABLE && node_stored_admits_pod(node, pod, addresses) ? 0 : rc;
}

void kubelet_process_release_volumes(void *node)
{
    ipc_call(process_of(node)->ipc, json_pack("{ss}", "op", "release"), IPC_GIVE_UP, NULL, NULL);
}

static int dial(void *ipc, const char *node, const char *service, const json_t *question, int *fd,
                struct err *err)
{
    struct ipc_reply reply;
    int rc = ipc_call(
        ipc,
        json_pack("{ss ss ss sO*}", "op", "dial", "node", node, "service", service, "question", question),
        IPC_GIVE_UP, &reply, err);
    if (!rc)
        *fd = reply.fds.fd[0];
    return rc;
}

static struct bandwidth_limits ask_limits(void *ipc, const char *peer)
{
    json_auto_t *limits = ipc_ask(ipc, json_pack("{ss ss*}", "op", "limits", "peer", peer), IPC_GIVE_UP);
    return (struct bandwidth_limits){json_int_or(0, limits, "own"), json_int_or(0, limits, "peer")};
}

static int64_t charge(void *ipc, const struct bandwidth_flow *flow, size_t len)
{
    json_auto_t *wait_us = ipc_ask(ipc,
                                   json_pack("{ss ss* si sI}", "op", "charge", "peer", flow->peer,
                                             "direction", flow->direction, "bytes", (json_int_t)len),
                                   IPC_GIVE_UP);
    return json_integer_value(wait_us);
}

static json_t *about_path(const char *op, const char *path)
{
    return json_pack("{ss so}", "op", op, "path", json_string_nocheck(path));
}

static void set_demand(struct kubelet_process *p, const struct disk_demand *demand)
{
    pthread_mutex_lock(&p->demand_lock);
    p->demand = demand;
    pthread_mutex_unlock(&p->demand_lock);
}

/* Called for one demand at a time. */
static void reclaim(void *process, const struct disk_demand *demand)
{
    struct kubelet_process *p = process;
    set_demand(p, demand);
    ipc_call(p->ipc, about_path("reclaim", demand->path), IPC_GIVE_UP, NULL, NULL);
    set_demand(p, NULL);
}

static uint64_t reclaimable(void *process, const char *path)
{
    json_auto_t *bytes = ipc_ask(process_of(process)->ipc, about_path("reclaimable", path), IPC_GIVE_UP);
    return (uint64_t)json_integer_value(bytes);
}

static void note_overdue(void *tasks, const struct deadline_state *state)
{
    if (!state->own_condition && state->overdue_us > json_int_or(-1, tasks, state->task))
        json_set_int(tasks, state->task, state->overdue_us);
}

/* A failure is not reported back: each control plane that starts the rows is told anew. */
static int publish_deadlines(void *ipc)
{
    json_t *tasks = json_object();
    deadlines_each(note_overdue, tasks);
    ipc_call(ipc, json_pack("{ss so}", "op", "deadlines", "overdueUs", tasks), IPC_GIVE_UP, NULL, NULL);
    return 0;
}

/* ---- orders; with the lock ---- */

static void connect_components(struct kubelet_process *p)
{
    struct node *node = &p->node;
    node->neighbours = peer_rpc_new(node->name, dial, p->ipc);
    peer_rpc_set_started(node->neighbours); /* the control plane tells when the node is starting */
    bandwidth_limit_by(node->neighbours, ask_limits, p->ipc);
    bandwidth_charge_by(node->neighbours, charge);
    node->blobs = blobs_new(node->data_dir, node->neighbours);
    disk_reclaimer_add(&p->reclaimer);
    p->monitor = deadline_monitor_start(publish_deadlines, p->ipc);
}

static void disconnect_components(struct kubelet_process *p)
{
    deadline_monitor_stop(p->monitor);
    p->monitor = NULL;
    disk_reclaimer_remove(&p->reclaimer);
    blobs_free(p->node.blobs);
    peer_rpc_free(p->node.neighbours);
    p->node.neighbours = NULL;
}

/* Those behind it may have been left by a control plane that has died. */
static void stop_rows_from(struct kubelet_process *p, size_t first)
{
    if (!p->monitor)
        return;
    peer_rpc_interrupt(p->node.neighbours);
    kubelet_interrupt(node_kubelet(&p->node));
    kubelet_gate_set(p->gate, NULL, NULL);
    if (!node_components_stop_from(&p->node, first))
        disconnect_components(p);
}

static void take_facts(struct kubelet_process *p, json_t *facts)
{
    if (json_equal(facts, p->facts))
        return;
    if (node_kubelet(&p->node))
        log_info("node", "the node's settings have changed: restarting the kubelet");
    stop_rows_from(p, 0);
    node_take_facts(&p->node, facts);
    json_decref(p->facts);
    p->facts = json_incref(facts);
}

static int start_row(struct kubelet_process *p, size_t row, struct err *err)
{
    if (p->monitor && peer_rpc_interrupted(p->node.neighbours)) /* the last control plane died in its stop */
        stop_rows_from(p, 0);
    if (!p->monitor)
        connect_components(p);
    int rc = node_components_start_to(&p->node, row, err);
    if (node_kubelet(&p->node))
        kubelet_gate_set(p->gate, kubelet_api_ops(), node_kubelet(&p->node));
    publish_deadlines(p->ipc);
    return rc;
}

/* The facts are incomplete until the rows start, and what runs must not be disturbed until then. */
static void take_step(struct kubelet_process *p, enum node_step step, json_t *facts)
{
    if (step == STEP_START_RUNTIME_AHEAD && (p->monitor || p->node.launch.ahead))
        return;
    if (step == STEP_START_RUNTIME_AHEAD)
        take_facts(p, facts);
    if (p->monitor && step >= STEP_RETIRE_KUBELET)
        peer_rpc_interrupt(p->node.neighbours);
    if (p->facts)
        node_take_step(&p->node, step);
}

static void serve_order(struct kubelet_process *p, const char *op, const json_t *request, int fd)
{
    size_t which = (size_t)json_int_or(0, request, "which");
    struct err err;
    int rc = 0;
    pthread_mutex_lock(&p->lock);
    if (!strcmp(op, "start")) {
        take_facts(p, json_at(request, "facts"));
        rc = start_row(p, which, &err);
    } else if (!strcmp(op, "stop")) {
        stop_rows_from(p, which);
    } else if (!strcmp(op, "step")) {
        take_step(p, which, json_at(request, "facts"));
    }
    pthread_mutex_unlock(&p->lock);
    ipc_reply(fd, rc, NULL, NULL, &err);
}

/* ---- other calls ---- */

static void serve_lacking(struct kubelet_process *p, int fd)
{
    pthread_mutex_lock(&p->demand_lock);
    uint64_t bytes = p->demand ? p->demand->lacking(p->demand) : 0;
    pthread_mutex_unlock(&p->demand_lock);
    ipc_reply(fd, 0, json_integer((json_int_t)bytes), NULL, NULL);
}

static void serve_answer(struct kubelet_process *p, const json_t *request, int fd)
{
    struct err err;
    int answer = 0, rc = peer_rpc_answer(p->node.neighbours, json_str_or_empty(request, "service"),
                                         json_at(request, "question"), &answer, &err);
    ipc_reply(fd, rc, NULL, &(struct ipc_fds){{rc ? 0 : answer}}, &err);
}

static void serve_kubelet(struct kubelet_process *p, const char *op, const json_t *request, int fd)
{
    void *kubelet;
    struct err err;
    const struct api_kubelet_ops *ops = kubelet_gate_enter(p->gate, &kubelet);
    if (!ops) {
        ipc_reply(fd, err_set(&err, ERR_UNAVAILABLE, "the node's kubelet is not running"), NULL, NULL, &err);
        return;
    }
    if (!strcmp(op, "answer"))
        serve_answer(p, request, fd);
    else
        kubelet_ops_serve(ops, kubelet, request, fd);
    kubelet_gate_leave(p->gate);
}

static void serve(void *process, const json_t *request, int fd)
{
    const char *op = json_str_or_empty(request, "op");
    if (!strcmp(op, "lacking"))
        serve_lacking(process, fd);
    else if (!strcmp(op, "answer") || !strcmp(op, KUBELET_OPS_OP))
        serve_kubelet(process, op, request, fd);
    else
        serve_order(process, op, request, fd);
}

/* ---- start and stop ---- */

struct kubelet_process *kubelet_process_start(const struct node_options *options, struct ipc *ipc)
{
    struct kubelet_process *p = mem_alloc(sizeof(*p));
    *p = (struct kubelet_process){.node = {.options = *options, .is_kubelet_process = true},
                                  .ipc = ipc,
                                  .gate = kubelet_gate_new(false),
                                  .lock = PTHREAD_MUTEX_INITIALIZER,
                                  .reclaimer = {reclaim, reclaimable, p, NULL},
                                  .demand_lock = PTHREAD_MUTEX_INITIALIZER};
    node_components_init(&p->node, &node_table);
    ipc_handle(ipc, serve, p);
    ipc_listen(ipc);
    return p;
}

void kubelet_process_stop(struct kubelet_process *p, bool halts_pods)
{
    pthread_mutex_lock(&p->lock);
    if (halts_pods)
        node_take_step(&p->node, STEP_HALT_PODS);
    stop_rows_from(p, 0);
    if (p->facts)
        node_take_step(&p->node, STEP_END_RUNTIME_AHEAD);
    if (p->facts && halts_pods && !p->node.options.container_runtime_endpoint)
        containerd_shut_down(p->node.data_dir);
    pthread_mutex_unlock(&p->lock);
    ipc_handle(p->ipc, NULL, NULL);
    node_components_stop(&p->node);
    kubelet_gate_free(p->gate);
    json_decref(p->facts);
    free(p->node.data_dir);
    free(p->node.pod_ranges);
    free(p);
}
