/* See http_kubelet.h. /metrics/resource is derived from the kubelet's Summary. */
#include "http/paths/http_kubelet.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "http/paths/http_host_logs.h"
#include "http/proxy/http_agent.h"
#include "http/proxy/kubelet_gate.h"
#include "http/paths/http_health.h"

#include <inttypes.h>
#include <string.h>

#define JSON_TYPE "application/json"
#define NANOS INT64_C(1000000000)

/* Series are objects: parts of the Summary by their labels. metrics-server wants the time of each sample. */
static void put_usage(struct buf *out, const char *subject, json_t *series)
{
    const char *labels;
    json_t *stats;
    buf_printf(out, "# TYPE %s_cpu_usage_seconds_total counter\n", subject);
    json_object_foreach(series, labels, stats)
    {
        int64_t ns = json_int_or(0, stats, "cpu", "usageCoreNanoSeconds");
        buf_printf(out, "%s_cpu_usage_seconds_total%s %" PRId64 ".%09" PRId64 " %" PRId64 "\n", subject,
                   labels, ns / NANOS, ns % NANOS, kube_time(json_str(stats, "cpu", "time")) / 1000);
    }
    buf_printf(out, "# TYPE %s_memory_working_set_bytes gauge\n", subject);
    json_object_foreach(series, labels, stats)
        buf_printf(out, "%s_memory_working_set_bytes%s %" PRId64 " %" PRId64 "\n", subject, labels,
                   json_int_or(0, stats, "memory", "workingSetBytes"),
                   kube_time(json_str(stats, "memory", "time")) / 1000);
}

static void put_resources(struct buf *out, const json_t *summary)
{
    json_auto_t *node = json_pack("{sO}", "", json_at(summary, "node")), *pods = json_object(),
                *containers = json_object();
    size_t i, j;
    json_t *pod, *container;
    const char *labels;
    json_array_foreach(json_at(summary, "pods"), i, pod)
    {
        mem_auto char *of_pod =
            mem_printf("{namespace=\"%s\",pod=\"%s\"}", json_str_or_empty(pod, "podRef", "namespace"),
                       json_str_or_empty(pod, "podRef", "name"));
        json_object_set(pods, of_pod, pod);
        json_array_foreach(json_at(pod, "containers"), j, container)
        {
            mem_auto char *own =
                mem_printf("{container=\"%s\",%s", json_str_or_empty(container, "name"), of_pod + 1);
            json_object_set(containers, own, container);
        }
    }
    put_usage(out, "node", node);
    put_usage(out, "pod", pods);
    put_usage(out, "container", containers);
    buf_puts(out, "# TYPE container_start_time_seconds gauge\n");
    json_object_foreach(containers, labels, container)
        buf_printf(out, "container_start_time_seconds%s %" PRId64 "\n", labels,
                   kube_time(json_str(container, "startTime")) / 1000000);
}

static const struct report {
    const char *path, *subresource;
    enum { METRICS, COMPONENT, RESOURCES, SUMMARY, RUNNING_PODS, PODS } what;
    enum api_kubelet_metrics metrics;
    bool own_port_only;
    enum api_metrics_endpoint component;
} reports[] = {
    {"/metrics", "metrics", METRICS, .metrics = API_KUBELET_METRICS, .own_port_only = true},
    {"/metrics/cadvisor", "metrics", METRICS, .metrics = API_KUBELET_CADVISOR},
    {"/metrics/probes", "metrics", METRICS, .metrics = API_KUBELET_PROBES},
    {"/metrics/volumes", "metrics", METRICS, .metrics = API_KUBELET_VOLUMES},
    {"/metrics/scheduler", "metrics", COMPONENT, .component = API_METRICS_SCHEDULER},
    {"/metrics/dns", "metrics", COMPONENT, .component = API_METRICS_DNS},
    {"/metrics/resource", "metrics", .what = RESOURCES},
    {"/stats/summary", "stats", .what = SUMMARY},
    {"/runningpods", "pods", .what = RUNNING_PODS},
    {"/runningpods/", "pods", .what = RUNNING_PODS},
    {"/pods", "pods", .what = PODS, .own_port_only = true},
    {"/pods/", "pods", .what = PODS, .own_port_only = true},
    {0},
};

static const struct report *report_at(const char *path)
{
    const struct report *report = reports;
    while (report->path && strcmp(report->path, path) != 0)
        report++;
    return report;
}

bool http_kubelet_shares(const char *path)
{
    const struct report *report = report_at(path);
    return http_host_logs_has(path) || (report->path && !report->own_port_only);
}

static bool is_health(const char *path)
{
    return !strcmp(path, "/healthz") || !strcmp(path, "/healthz/ping");
}

/* The parameter is for scrapers that cannot reach an agent's port, as behind NAT. */
void http_kubelet_address(struct http_request *request, const char *path)
{
    const char *node = request->connection->agent;
    if (!node && !strncmp(path, "/metrics", strlen("/metrics")))
        node = http_argument(request, "node");
    request->to_kubelet = node || request->connection->to_kubelet;
    request->agent = node && strcmp(node, request->http->server->node_name) != 0 ? node : NULL;
}

const char *http_kubelet_subresource(const struct http_request *request)
{
    const char *path = request->path;
    if (!request->to_kubelet && !http_kubelet_shares(path))
        return NULL;
    if (http_host_logs_has(path))
        return "log";
    if (is_health(path))
        return "healthz";
    return !strcmp(path, "/metrics/slis") ? "metrics" : report_at(path)->subresource ?: "proxy";
}

bool http_kubelet_proxy_suffices(const struct http_request *request)
{
    const char *subresource = http_kubelet_subresource(request) ?: "";
    return !strcmp(subresource, "pods") || !strcmp(subresource, "healthz");
}

void http_kubelet_put_metrics(struct api_server *server, struct buf *out)
{
    void *kubelet;
    const struct api_kubelet_ops *ops =
        kubelet_gate_is_open(server->kubelet) ? kubelet_gate_enter(server->kubelet, &kubelet) : NULL;
    if (!ops)
        return;
    if (ops->metrics)
        ops->metrics(kubelet, API_KUBELET_METRICS, out);
    kubelet_gate_leave(server->kubelet);
}

static int put_report(struct buf *out, const struct report *report, const struct api_kubelet_ops *ops,
                      void *kubelet, struct err *err)
{
    json_auto_t *found = NULL;
    if (report->what == METRICS) {
        ops->metrics(kubelet, report->metrics, out);
        return 0;
    }
    int rc = report->what == PODS           ? ops->pods(kubelet, &found, err)
             : report->what == RUNNING_PODS ? ops->running(kubelet, &found, err)
                                            : ops->summary(kubelet, report->what == SUMMARY, &found, err);
    if (!rc && report->what == RESOURCES)
        put_resources(out, found);
    else if (!rc)
        json_dump_buf(out, found);
    return rc;
}

int http_kubelet_report(struct buf *out, const char *path, const struct api_kubelet_ops *ops, void *kubelet,
                        struct err *err)
{
    const struct report *report = report_at(path);
    if (!report->path || report->what == COMPONENT)
        return err_set(
            err, ERR_NOT_FOUND,
            "an agent serves /healthz, /metrics, /metrics/cadvisor, /metrics/dns, /metrics/probes, "
            "/metrics/resource, /metrics/volumes, /pods, /runningpods and /stats/summary");
    return put_report(out, report, ops, kubelet, err);
}

static int work_on_report(struct http_work *work)
{
    struct http_request *request = work->request;
    struct api_server *server = request->http->server;
    const struct report *report = report_at(request->path);
    void *kubelet;
    const struct api_kubelet_ops *ops = kubelet_gate_enter(server->kubelet, &kubelet);
    if (!ops)
        return err_set(&request->err, ERR_UNAVAILABLE, "this node runs no pods");
    work->type = report->what == METRICS || report->what == RESOURCES ? HTTP_METRICS_TYPE : JSON_TYPE;
    int rc = put_report(&work->body, report, ops, kubelet, &request->err);
    kubelet_gate_leave(server->kubelet);
    if (report->what == METRICS && report->metrics == API_KUBELET_METRICS)
        metrics_components(request->http, API_METRICS_KUBELET, &work->body);
    return rc;
}

/* A node that runs no pods serves these, too. */
static int work_on_component(struct http_work *work)
{
    work->type = HTTP_METRICS_TYPE;
    metrics_components(work->request->http, report_at(work->request->path)->component, &work->body);
    return 0;
}

enum MHD_Result http_kubelet_run(struct http_request *request)
{
    struct buf body = BUF_INIT;
    if (strcmp(request->method, "GET") != 0) {
        err_set(&request->err, ERR_METHOD, HTTP_KUBELET_PATHS);
        return http_reply_err(request);
    }
    if (request->agent)
        return http_agent_kubelet(request);
    const struct report *report = report_at(request->path);
    if (report->path)
        return http_work_run(request, report->what == COMPONENT ? work_on_component : work_on_report);
    if (http_host_logs_has(request->path))
        return http_host_logs_run(request);
    if (is_health(request->path)) {
        buf_puts(&body, "ok");
        return http_reply(request, MHD_HTTP_OK, "text/plain; charset=utf-8", &body);
    }
    if (!strcmp(request->path, "/metrics/slis")) {
        http_health_metrics(request->http, &body);
        metrics_process_start(&body);
        return http_reply(request, MHD_HTTP_OK, HTTP_METRICS_TYPE, &body);
    }
    err_set(&request->err, ERR_NOT_FOUND, HTTP_KUBELET_PATHS);
    return http_reply_err(request);
}
