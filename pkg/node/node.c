/* See node.h. */
#include "node/node_internal.h"

#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "cgroup/pod_freeze.h"
#include "cri/containerd.h"
#include "dns/dns.h"
#include "ingress/ingress.h"
#include "kubelet/host_logs.h"
#include "kubelet/partition/fence_watchdog.h"
#include "netcheck/netcheck.h"
#include "node/node_clock.h"
#include "node/node_env.h"
#include "node/node_follow.h"
#include "node/node_processes.h"
#include "proxy/proxy.h"
#include "volume/local/image_mounts.h"
#include "mirror/mirror.h"
#include "share/share.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define OUTCOME_LOOK_US (10 * 1000)
#define OUTCOME_LOOKS 1000 /* who has not noted it by then never will */

bool node_await_outcome(const struct node *node)
{
    for (int looks = 0; node_outcome(node) == NODE_RUNS; looks++) {
        if (looks == OUTCOME_LOOKS)
            return false;
        usleep(OUTCOME_LOOK_US);
    }
    return true;
}

/* A start is void when the chain here is too old to go on with (ledger.h), whether its writes were refused or
 * not. That is noted by the members' thread, which then calls `ended`, as it does on a node that runs
 * already.
 */
static int judge_start(struct node *node, int rc, struct err *err)
{
    struct ledger_state state = {.head_height = 0};
    if (node->ledger)
        ledger_state(node->ledger, &state);
    if (!state.needs_snapshot || rc == ERR_EXPIRED || !node_await_outcome(node))
        return rc;
    return err_set(err, ERR_EXPIRED, "a snapshot has to replace the blocks after %llu",
                   (unsigned long long)state.head_height);
}

int node_keys_check(struct node *node, struct err *err)
{
    enum node_outcome runs = NODE_RUNS;
    if (!node->ledger || !node->pki || node_outcome(node) != NODE_RUNS || !keys_stage_if_due(NODE_ENV(node)))
        return 0;
    if (atomic_compare_exchange_strong(&node->outcome, &runs, NODE_AGAIN) && node->options.ended)
        node->options.ended(node->options.arg);
    return err_set(err, ERR_EXPIRED, "the node has to restart with new keys");
}

int node_start(struct node **out, const struct node_options *options, struct err *err)
{
    return node_start_with(out, options, &node_table, err);
}

int node_start_with(struct node **out, const struct node_options *options, const struct node_table *table,
                    struct err *err)
{
    struct node *node = mem_zalloc(sizeof(*node));
    node->options = *options;
    node->reloaded = options->listen_fd != 0;
    node->watch_lost_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int rc = node_components_start(node, table, err);
    peers_warm_end(&node->warmer);
    if (rc) /* its writes are refused if it has just heard of new keys */
        rc = node_keys_check(node, err) ?: rc;
    rc = rc && node_check_refusal(node, err) ? ERR_GONE : judge_start(node, rc, err);
    if (rc) {
        node_stop(node);
        return rc;
    }
    peer_rpc_set_started(node->neighbours);
    node_take_step(node, STEP_KEEP_RUNTIME);
    if (!node->agent)
        log_info("node", "%s serves the API on %s:%d", node->name, options->bind_address, options->port);
    *out = node;
    return 0;
}

/* An inherited socket that no component came to take. */
static void close_unused(int fd)
{
    if (fd)
        close(fd);
}

void node_stop(struct node *node)
{
    if (!node)
        return;
    node_components_stop(node);
    deadline_free(node->renewal_deadline);
    close_unused(node->options.listen_fd);
    close_unused(node->options.kubelet_fd);
    close_unused(node->options.dns_fd);
    close(node->watch_lost_fd);
    node_clock_stop(node->clock);
    scrubber_free(node->scrubber);
    node_follow_free(node);
    node_record_free(&node->record);
    free(node->kubeconfig);
    free(node->data_dir);
    free(node);
}

void node_stop_for_next(struct node *node, struct node_options *next)
{
    if (node->api)
        api_server_await_lull(node->api);
    node->next = next;
    node_stop(node);
}

enum node_outcome node_outcome(const struct node *node)
{
    return atomic_load(&node->outcome);
}

const char *node_kubeconfig(const struct node *node)
{
    return node->kubeconfig;
}

int node_cleanup(const char *data_dir, struct err *err)
{
    mem_auto char *path = realpath(data_dir, NULL);
    if (!path)
        return err_set_errno(err, "cannot use the data directory %s", data_dir);
    ingress_cleanup(path);
    dns_cleanup(path);
    netcheck_cleanup(path);
    host_logs_withdraw(path);
    pod_thaw_left(path);
    int rc = containerd_stop_all(path, err);
    share_cleanup(path);
    rc = rc ?: mirror_cleanup(path, err);
    image_mounts_detach(path);
    if (!rc)
        fence_file_remove(path);
    return rc ? rc : proxy_cleanup(path, err);
}
