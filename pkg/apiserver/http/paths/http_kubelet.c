/*
 * See http_kubelet.h. Everything but the running pods and the host's logs is derived from the kubelet's
 * Summary.
 */
#include "http/paths/http_kubelet.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "http/paths/http_host_logs.h"
#include "http/proxy/kubelet_gate.h"

#include <inttypes.h>
#include <string.h>

#define PROMETHEUS "text/plain; version=0.0.4; charset=utf-8"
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

static void put_volumes(struct buf *out, const json_t *summary)
{
    static const struct {
        const char *name, *member;
    } gauges[] = {{"available_bytes", "availableBytes"}, {"capacity_bytes", "capacityBytes"},
                  {"used_bytes", "usedBytes"},           {"inodes", "inodes"},
                  {"inodes_free", "inodesFree"},         {"inodes_used", "inodesUsed"}};
    json_auto_t *claims = json_object();
    size_t i, j;
    json_t *pod, *volume;
    const char *labels;
    json_array_foreach(json_at(summary, "pods"), i, pod)
    {
        json_array_foreach(json_at(pod, "volume"), j, volume)
        {
            mem_auto char *own = mem_printf("{namespace=\"%s\",persistentvolumeclaim=\"%s\"}",
                                            json_str_or_empty(volume, "pvcRef", "namespace"),
                                            json_str_or_empty(volume, "pvcRef", "name"));
            json_object_set(claims, own, volume);
        }
    }
    for (i = 0; i < sizeof(gauges) / sizeof(*gauges); i++) {
        buf_printf(out, "# TYPE kubelet_volume_stats_%s gauge\n", gauges[i].name);
        json_object_foreach(claims, labels, volume)
        {
            if (json_at(volume, gauges[i].member))
                buf_printf(out, "kubelet_volume_stats_%s%s %" PRId64 "\n", gauges[i].name, labels,
                           json_int_or(0, volume, gauges[i].member));
        }
    }
}

static const struct report {
    const char *path, *subresource, *type;
    enum { FROM_SUMMARY, FROM_VOLUMES /* the Summary with them */, FROM_RUNTIME } from;
    void (*put)(struct buf *out, const json_t *summary);
} reports[] = {
    {"/metrics/resource", "metrics", PROMETHEUS, FROM_SUMMARY, put_resources},
    {"/metrics/volumes", "metrics", PROMETHEUS, FROM_VOLUMES, put_volumes},
    {"/stats/summary", "stats", "application/json", FROM_VOLUMES, json_dump_buf},
    {"/runningpods", "pods", "application/json", FROM_RUNTIME, json_dump_buf},
    {"/runningpods/", "pods", "application/json", FROM_RUNTIME, json_dump_buf},
    {0},
};

static const struct report *report_at(const char *path)
{
    const struct report *report = reports;
    while (report->path && strcmp(report->path, path) != 0)
        report++;
    return report;
}

const char *http_kubelet_subresource(const char *path)
{
    return http_host_logs_has(path) ? "log" : report_at(path)->subresource;
}

static int measure(struct http_work *work)
{
    struct http_request *request = work->request;
    struct api_server *server = request->http->server;
    const struct report *report = report_at(request->path);
    json_auto_t *found = NULL;
    void *kubelet;
    const struct api_kubelet_ops *ops = kubelet_gate_enter(server->kubelet, &kubelet);
    if (!ops)
        return err_set(&request->err, ERR_UNAVAILABLE, "this node runs no pods");
    int rc = report->from == FROM_RUNTIME
                 ? ops->running(kubelet, &found, &request->err)
                 : ops->summary(kubelet, report->from == FROM_VOLUMES, &found, &request->err);
    kubelet_gate_leave(server->kubelet);
    if (!rc)
        report->put(&work->body, found);
    return rc;
}

enum MHD_Result http_kubelet_run(struct http_request *request)
{
    if (strcmp(request->method, "GET") != 0)
        err_set(&request->err, ERR_METHOD, "%s supports only GET", request->path);
    if (request->err.code)
        return http_reply_err(request);
    if (http_host_logs_has(request->path))
        return http_host_logs_run(request);
    if (!request->work)
        return http_work_run(request, measure);
    return http_reply(request, MHD_HTTP_OK, report_at(request->path)->type, &request->work->body);
}
