/* See grpc_health.h. */
#include "kubelet/container/grpc_health.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/cri.pb-c.h"
#include "cri/grpc.h"
#include "kubelet/container/http_get.h"

#include <stdio.h>

static const char *status_name(Cri__ServingStatus status)
{
    static const char *const names[] = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
    return (unsigned)status < sizeof(names) / sizeof(names[0]) ? names[status] : "UNKNOWN";
}

struct check {
    const atomic_bool *cancelled;
    int64_t until_us;
    bool has_status;
    Cri__ServingStatus status;
};

static bool is_cancelled(const struct check *c)
{
    return c->cancelled && *c->cancelled;
}

static bool on_progress(void *arg, const void *message, size_t len)
{
    struct check *c = arg;
    if (message && !c->has_status) {
        Cri__HealthCheckResponse *response = cri__health_check_response__unpack(NULL, len, message);
        c->has_status = response;
        c->status = response ? response->status : CRI__SERVING_STATUS__UNKNOWN;
        cri__health_check_response__free_unpacked(response, NULL);
    }
    return !is_cancelled(c) && clock_mono_us() < c->until_us;
}

static int check(const char *address, const char *service, struct probe_limit limit, struct err *err)
{
    Cri__HealthCheckRequest request = CRI__HEALTH_CHECK_REQUEST__INIT;
    struct check c = {.cancelled = limit.cancelled, .until_us = clock_mono_us() + limit.timeout_s * 1000000};
    struct err why = {0};
    struct grpc_channel *channel = grpc_open(address);
    request.service = (char *)(uintptr_t)service;
    int rc = grpc_call_while(channel, "/grpc.health.v1.Health/Check", &request.base, on_progress, &c, &why);
    grpc_close(channel);
    if (rc && is_cancelled(&c))
        return err_set(err, ERR_UNAVAILABLE, "the probe was cancelled");
    if (rc == ERR_METHOD)
        return err_set(
            err, rc,
            "error: this server does not implement the grpc health protocol (grpc.health.v1.Health): %s",
            why.message);
    if (rc == ERR_TIMEOUT)
        return err_set(err, rc, "timeout: health rpc did not complete within %llds",
                       (long long)limit.timeout_s);
    if (rc || !c.has_status)
        return err_set(err, ERR_UNAVAILABLE, "error: health rpc probe failed: %s",
                       rc ? why.message : "malformed response");
    return c.status == CRI__SERVING_STATUS__SERVING
               ? 0
               : err_set(err, ERR_UNAVAILABLE, "service unhealthy (responded with \"%s\")",
                         status_name(c.status));
}

int grpc_health(const json_t *action, const json_t *spec, const char *host, struct probe_limit limit,
                struct err *err)
{
    struct err why;
    int port = 0, rc = http_port(&port, json_object_get(action, "port"), spec, err);
    if (rc)
        return rc;
    char *address mem_auto = ip_with_port(host, port);
    rc = tcp_connect(action, spec, host, limit, &why);
    if (rc)
        return err_set(err, rc, "timeout: failed to connect service \"%s\" within %llds: %s", address,
                       (long long)limit.timeout_s, why.message);
    return check(address, json_str_or_empty(action, "service"), limit, err);
}
