/*
 * See http_health.h. Two things are checked: that the server responds, and its ledger. The ledger is what
 * etcd is to kube-apiserver, and probes and dashboards ask for the etcd checks, so it has those names too.
 */
#include "http/paths/http_health.h"

#include "base/mem.h"
#include "ledger/readiness.h"
#include "request/quorum.h"

#include <string.h>

#define TEXT_PLAIN "text/plain; charset=utf-8"

enum probe { HEALTHZ, LIVEZ, READYZ };

static const char *const probes[METRICS_PROBES] = {"healthz", "livez", "readyz"};

static const struct check {
    const char *name;
    bool of_ledger, only_readyz;
} checks[METRICS_CHECKS] = {
    {"ping", false, false}, {"ledger", true, false}, {"etcd", true, false}, {"etcd-readiness", true, true}};

static bool belongs_to(const struct check *check, enum probe probe)
{
    return probe == READYZ || !check->only_readyz;
}

/* NULL: the probe has none of that name. */
static const struct check *find_check(enum probe probe, const char *name)
{
    for (size_t i = 0; i < METRICS_CHECKS; i++)
        if (!strcmp(checks[i].name, name) && belongs_to(&checks[i], probe))
            return &checks[i];
    return NULL;
}

/* NULL: it passes. A server that answers has its ledger open, and no restart helps one that is behind: so
 * that only makes it not ready. */
static const char *failure(const struct api_http *http, const struct check *check, enum probe probe)
{
    enum ledger_readiness readiness = ledger_readiness(http->server->ledger);
    return check->of_ledger && probe == READYZ && readiness != LEDGER_READY ? ledger_readiness_text(readiness)
                                                                            : NULL;
}

struct exclusions {
    enum probe probe;
    bool ping, ledger;
    struct buf unknown;
};

static enum MHD_Result read_exclusion(void *cls, enum MHD_ValueKind kind, const char *key, const char *value)
{
    struct exclusions *out = cls;
    (void)kind;
    if (strcmp(key, "exclude") != 0)
        return MHD_YES;
    const struct check *check = find_check(out->probe, value ?: "");
    if (check)
        *(check->of_ledger ? &out->ledger : &out->ping) = true;
    else
        buf_printf(&out->unknown, "%s\"%s\"", out->unknown.len ? "," : "", value ?: "");
    return MHD_YES;
}

/* Appends a line for each check. False: one fails. */
static bool run_checks(struct http_request *request, enum probe probe, struct buf *out)
{
    struct exclusions excluded = {.probe = probe, .unknown = BUF_INIT};
    bool passed = true;
    MHD_get_connection_values(request->mhd, MHD_GET_ARGUMENT_KIND, read_exclusion, &excluded);
    for (size_t i = 0; i < METRICS_CHECKS; i++) {
        if (!belongs_to(&checks[i], probe))
            continue;
        if (checks[i].of_ledger ? excluded.ledger : excluded.ping) {
            buf_printf(out, "[+]%s excluded: ok\n", checks[i].name);
            continue;
        }
        const char *why = failure(request->http, &checks[i], probe);
        atomic_fetch_add(&request->http->metrics.checks[probe][i][why != NULL], 1);
        if (why)
            buf_printf(out, "[-]%s failed: %s\n", checks[i].name, why);
        else
            buf_printf(out, "[+]%s ok\n", checks[i].name);
        passed &= !why;
    }
    if (excluded.unknown.len)
        buf_printf(out, "warn: some health checks cannot be excluded: no matches for %s\n",
                   buf_str(&excluded.unknown));
    buf_free(&excluded.unknown);
    return passed;
}

/* The caller's; NULL: the probe has none. */
static json_t *components_of(const struct http_request *request, enum probe probe)
{
    const struct api_server *server = request->http->server;
    return probe == READYZ && server->components ? server->components(server->node_arg) : NULL;
}

/* They are no checks, since the API serves without them. */
static void put_components(const struct http_request *request, enum probe probe, struct buf *out)
{
    json_auto_t *components = components_of(request, probe);
    const char *name;
    json_t *runs;
    json_object_foreach(components, name, runs)
    {
        buf_printf(out, json_is_true(runs) ? "[+]%s ok\n" : "warn: %s is not running\n", name);
    }
}

static enum MHD_Result reply_all(struct http_request *request, enum probe probe)
{
    struct buf body = BUF_INIT;
    bool passed = run_checks(request, probe, &body);
    bool verbose = !passed || MHD_lookup_connection_value_n(request->mhd, MHD_GET_ARGUMENT_KIND, "verbose", 7,
                                                            NULL, NULL);
    if (verbose)
        put_components(request, probe, &body);
    mem_auto char *partition = probe == READYZ ? quorum_report(request->http->server, NULL) : NULL;
    if (partition) /* it is no check: the node serves its side */
        buf_printf(&body, "warn: %s\n", partition);
    buf_printf(&body, "%s check %s\n", probes[probe], passed ? "passed" : "failed");
    if (!verbose) {
        buf_clear(&body);
        buf_puts(&body, "ok");
    }
    return http_reply(request, passed ? MHD_HTTP_OK : MHD_HTTP_INTERNAL_SERVER_ERROR, TEXT_PLAIN, &body);
}

static enum MHD_Result reply_one(struct http_request *request, enum probe probe)
{
    const struct check *check = find_check(probe, request->route.check);
    json_auto_t *components = check ? NULL : components_of(request, probe);
    const json_t *runs = json_object_get(components, request->route.check);
    if (!check && !runs) {
        err_set(&request->err, ERR_NOT_FOUND,
                "the server could not find the requested resource: /%s?verbose names the checks",
                probes[probe]);
        return http_reply_err(request);
    }
    struct buf body = BUF_INIT;
    const char *why = check                ? failure(request->http, check, probe)
                      : json_is_true(runs) ? NULL
                                           : "it is not running";
    if (why)
        buf_printf(&body, "internal server error: %s\n", why);
    else
        buf_puts(&body, "ok");
    return http_reply(request, why ? MHD_HTTP_INTERNAL_SERVER_ERROR : MHD_HTTP_OK, TEXT_PLAIN, &body);
}

enum MHD_Result http_health_run(struct http_request *request)
{
    const char *name = request->route.name;
    enum probe probe = !strcmp(name, probes[READYZ])  ? READYZ
                       : !strcmp(name, probes[LIVEZ]) ? LIVEZ
                                                      : HEALTHZ;
    return *request->route.check ? reply_one(request, probe) : reply_all(request, probe);
}

void http_health_metrics(struct api_http *http, struct buf *out)
{
    static const char *const outcomes[] = {"success", "error"};
    buf_auto struct buf counts = BUF_INIT;
    buf_puts(out, "# HELP kubernetes_healthcheck Whether a check passes now.\n"
                  "# TYPE kubernetes_healthcheck gauge\n");
    for (enum probe probe = HEALTHZ; probe <= READYZ; probe++)
        for (size_t i = 0; i < METRICS_CHECKS; i++) {
            if (!belongs_to(&checks[i], probe))
                continue;
            buf_printf(out, "kubernetes_healthcheck{name=\"%s\",type=\"%s\"} %d\n", checks[i].name,
                       probes[probe], !failure(http, &checks[i], probe));
            for (size_t failed = 0; failed < 2; failed++)
                buf_printf(&counts,
                           "kubernetes_healthchecks_total{name=\"%s\",status=\"%s\",type=\"%s\"} %llu\n",
                           checks[i].name, outcomes[failed], probes[probe],
                           atomic_load(&http->metrics.checks[probe][i][failed]));
        }
    buf_puts(out, "# HELP kubernetes_healthchecks_total Number of health check runs, by result.\n"
                  "# TYPE kubernetes_healthchecks_total counter\n");
    buf_append(out, counts.data, counts.len);
}
