/*
 * See netcheck.h. Two reconcilers share the results: the tester, which may block for seconds, and the
 * reporter, which writes to the API.
 */
#include "netcheck/netcheck.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "blob/peer_rpc.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/pod_inspection.h"
#include "netcheck/hops.h"
#include "netcheck/netcheck_socket.h"
#include "netcheck/node_status.h"
#include "netcheck/self_test.h"
#include "netcheck/trace.h"
#include "proxy/wireguard.h"
#include "reconcile/reconciler.h"

#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define SETTLE_US (2 * SECOND_US) /* changes of a host come in groups */
#define GAP_US (5 * SECOND_US)    /* between two tests for changes */
#define RETRY_MIN_US (2 * SECOND_US)
#define RETRY_MAX_US (20 * SECOND_US)
#define LASTING_US (6 * SECOND_US) /* a fault that ends sooner does not reach the Node */
#define REUSE_US SECOND_US         /* of a result, for the next request */

struct netcheck {
    struct netcheck_options options;
    const struct proxy_options *node;
    char table[PROXY_TABLE_MAX];
    char *query, *reservations, *wireguard_key;
    struct reconciler *tester, *reporter;
    int listener;

    /* The tester's. */
    int64_t changes; /* of the proxy's report, when it last looked */
    int64_t due_us, retry_us;
    /* The reporter's. */
    int64_t faulty_since_us; /* 0: nothing is wrong */

    pthread_mutex_t test_lock; /* one test at a time. It comes before the next */
    pthread_mutex_t lock;      /* what follows */
    json_t *result;            /* of the last test; NULL: there was none */
    int64_t result_us;
    bool result_on_request;
};

/* ---- testing ---- */

struct planning {
    struct hops_view view;
    json_t *hops;
};

static void plan_hops(void *arg, const struct proxy_model *model)
{
    struct planning *planning = arg;
    planning->view.model = model;
    planning->hops = hops_plan(&planning->view);
}

/* A pod that an earlier release has started may have it. */
static bool is_spare_address_taken(const struct netcheck *c, const struct ip *network)
{
    const struct ip spare = pod_bridge_spare_address(network);
    char text[IP_TEXT_MAX];
    mem_auto char *path = mem_printf("%s/%s", c->reservations, ip_print(text, &spare));
    return access(path, F_OK) == 0;
}

static json_t *run_test(struct netcheck *c, bool on_request)
{
    json_auto_t *report = proxy_report(c->options.proxy);
    struct self_test test = {.bridge = {.name = c->node->bridge, .mtu = c->node->pod_mtu},
                             .node_ips = c->node->node_ips,
                             .table = c->table,
                             .query = c->query,
                             .stop_fd = reconciler_stop_fd(c->tester)};
    if (!report)
        return json_pack("{ss}", "skipped", "the node is starting");
    if (!c->node->bridge || !ip_pair_parse_networks(&test.bridge.networks, c->node->pod_cidr))
        return json_pack("{ss}", "skipped", "another runtime or network plugin connects the pods");
    for (size_t i = 0; i < test.bridge.networks.count; i++)
        if (is_spare_address_taken(c, &test.bridge.networks.items[i]))
            return json_pack("{ss}", "skipped", "a pod has the last address of the node's pod CIDR");
    struct planning planning = {.view = {c->node, NULL, json_at(report, "hostPorts"), on_request}};
    proxy_read_model(c->options.proxy, plan_hops, &planning);
    json_auto_t *hops = planning.hops;
    test.hops = hops;
    return self_test_run(&test);
}

static json_t *last_result(struct netcheck *c)
{
    pthread_mutex_lock(&c->lock);
    json_t *result = json_deep_copy(c->result);
    pthread_mutex_unlock(&c->lock);
    return result;
}

static void store_result(struct netcheck *c, json_t *result, bool on_request)
{
    pthread_mutex_lock(&c->lock);
    json_decref(c->result);
    c->result = result;
    c->result_us = clock_mono_us();
    c->result_on_request = on_request;
    pthread_mutex_unlock(&c->lock);
    reconciler_wake(c->reporter);
}

/* Only who holds test_lock writes the result, so it may read that without the other lock. */
static void test_now(struct netcheck *c, bool on_request)
{
    int64_t asked_us = clock_mono_us();
    pthread_mutex_lock(&c->test_lock);
    if (!(on_request && c->result_on_request && c->result_us > asked_us - REUSE_US)) {
        json_auto_t *result = run_test(c, on_request);
        if (!*reconciler_stopping(c->tester))
            store_result(c, json_incref(result), on_request);
    }
    pthread_mutex_unlock(&c->test_lock);
}

/* As netcheck_ask gives it. */
static json_t *answer_request(struct netcheck *c)
{
    test_now(c, true);
    json_auto_t *report = proxy_report(c->options.proxy);
    json_t *answer = last_result(c) ?: json_pack("{ss}", "skipped", "the node is stopping");
    mem_auto char *message = node_status_describe(report, answer);
    if (message)
        json_set_str(answer, "message", message);
    return answer;
}

static int serve(void *arg, const json_t *question, struct sink sink, struct err *err)
{
    struct netcheck *c = arg;
    json_auto_t *answer = answer_request(c);
    (void)question;
    reconciler_wake(c->tester);
    return peer_rpc_write_json(sink, answer, err);
}

static bool has_failed(struct netcheck *c, int64_t *result_us)
{
    pthread_mutex_lock(&c->lock);
    mem_auto char *failures = self_test_describe(c->result);
    *result_us = c->result_us;
    pthread_mutex_unlock(&c->lock);
    return failures;
}

/* Tracing changes nftables, so while a test fails, changes do not hurry the next one. */
static void schedule(struct netcheck *c)
{
    json_auto_t *report = proxy_report(c->options.proxy);
    int64_t changes = json_int_or(-1, report, "changes"), result_us;
    bool failed = has_failed(c, &result_us);
    if (failed)
        c->due_us = result_us + c->retry_us;
    else if (changes != c->changes)
        c->due_us = MIN(c->due_us, MAX(clock_mono_us() + SETTLE_US, result_us + GAP_US));
    c->retry_us = failed ? c->retry_us : RETRY_MIN_US;
    c->changes = failed ? c->changes : changes;
}

static int64_t tester_pass(void *arg)
{
    struct netcheck *c = arg;
    int connection = c->listener < 0 ? -1 : accept4(c->listener, NULL, NULL, SOCK_CLOEXEC);
    if (connection >= 0) {
        json_auto_t *answer = answer_request(c);
        netcheck_socket_answer(connection, answer);
    }
    schedule(c);
    if (c->due_us <= clock_mono_us()) {
        int64_t result_us;
        c->due_us = RECONCILE_NEVER;
        if (has_failed(c, &result_us))
            c->retry_us = worker_backoff(c->retry_us, RETRY_MIN_US, RETRY_MAX_US);
        test_now(c, false);
        schedule(c);
    }
    return reconcile_until(c->due_us);
}

/* ---- reporting ---- */

/* Takes the patch, which may be NULL. */
static int patch_node(const struct netcheck *c, const char *subresource, json_t *taken)
{
    json_auto_t *patch = taken;
    return patch ? client_patch(c->options.client, &kube_nodes, subresource, NULL, c->node->node_name,
                                subresource ? CLIENT_PATCH_STRATEGIC : CLIENT_PATCH_MERGE, patch, NULL,
                                &(struct err){0})
                 : 0;
}

/* Until the first test, the condition stays as the last process has left it. */
static int64_t report_fault(struct netcheck *c, const json_t *node, const json_t *report)
{
    json_auto_t *result = last_result(c);
    mem_auto char *fault = node_status_describe(report, result);
    int64_t now_us = clock_mono_us();
    c->faulty_since_us = fault ? c->faulty_since_us ?: now_us : 0;
    if (fault && now_us < c->faulty_since_us + LASTING_US)
        return c->faulty_since_us + LASTING_US - now_us;
    json_t *patch = result ? node_status_fault_patch(node, fault, clock_wall_us()) : NULL;
    bool is_news = patch;
    if (patch_node(c, "status", patch))
        return RECONCILE_FAILED;
    if (is_news && fault)
        log_warn("network", "%s", fault);
    else if (is_news)
        log_info("network", "the fault is over");
    return RECONCILE_NEVER;
}

static int64_t reporter_pass(void *arg)
{
    struct netcheck *c = arg;
    json_auto_t *report = proxy_report(c->options.proxy), *node = NULL;
    int rc =
        report ? client_get(c->options.client, &kube_nodes, NULL, c->node->node_name, &node, &(struct err){0})
               : ERR_NOT_FOUND;
    if (rc)
        return rc == ERR_NOT_FOUND ? RECONCILE_NEVER : RECONCILE_FAILED;
    const struct node_link link = {c->node->pod_cidr != NULL, json_str(report, "mac"), c->wireguard_key};
    rc = patch_node(c, NULL, node_status_link_patch(node, &link));
    int64_t again_us = report_fault(c, node, report);
    return rc ? RECONCILE_FAILED : again_us;
}

/* ---- start and end ---- */

static void on_report(void *arg)
{
    struct netcheck *c = arg;
    reconciler_wake(c->tester);
    reconciler_wake(c->reporter);
}

struct netcheck *netcheck_start(const struct netcheck_options *options)
{
    static const struct reconcile_source own_node[] = {{&kube_nodes, .node_field = "metadata.name"}, {0}};
    const struct proxy_options *node = proxy_options_of(options->proxy);
    struct netcheck *c = mem_alloc(sizeof(*c));
    *c = (struct netcheck){.options = *options,
                           .node = node,
                           .query = mem_printf("kubernetes.default.svc.%s", options->cluster_domain),
                           .reservations = mem_strdup(options->reservations),
                           .wireguard_key = node->wireguard ? wireguard_key_public(node->data_dir) : NULL,
                           .listener = netcheck_socket_open(node->data_dir),
                           .changes = -1,
                           .due_us = RECONCILE_NEVER,
                           .retry_us = RETRY_MIN_US,
                           .test_lock = PTHREAD_MUTEX_INITIALIZER,
                           .lock = PTHREAD_MUTEX_INITIALIZER};
    proxy_table_name(c->table, node->data_dir);
    c->tester = reconciler_new(
        &(struct reconciler_options){"self-test", options->client, .arg = c, .pass = tester_pass});
    c->reporter = reconciler_new(&(struct reconciler_options){
        "network-status", options->client, .node_name = node->node_name, .arg = c, .pass = reporter_pass,
        .backoff_min_us = SECOND_US, .backoff_max_us = RETRY_MAX_US});
    reconciler_set_fd(c->tester, c->listener);
    reconciler_watch(c->reporter, own_node);
    proxy_follow_report(options->proxy, on_report, c);
    peer_rpc_serve(options->peers, NETWORK_CHECK_SERVICE, serve, c);
    on_report(c);
    return c;
}

void netcheck_stop(struct netcheck *c)
{
    if (!c)
        return;
    proxy_follow_report(c->options.proxy, NULL, NULL);
    reconciler_stop(c->tester);
    peer_rpc_withdraw(c->options.peers, NETWORK_CHECK_SERVICE);
    reconciler_free(c->reporter);
    reconciler_free(c->tester);
    netcheck_socket_remove(c->node->data_dir);
    if (c->listener >= 0)
        close(c->listener);
    json_decref(c->result);
    free(c->query);
    free(c->reservations);
    free(c->wireguard_key);
    free(c);
}

void netcheck_cleanup(const char *data_dir)
{
    char table[PROXY_TABLE_MAX];
    proxy_table_name(table, data_dir);
    trace_remove(table);
    netcheck_socket_remove(data_dir);
}
