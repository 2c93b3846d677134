/*
 * Non-resource paths: health, version, discovery, OpenAPI, keys, metrics. All respond at once, except for the
 * chain (http_chain.c).
 */
#include "http/http_internal.h"

#include "aggregator/aggregator.h"
#include "base/ip.h"
#include "base/mem.h"
#include "cluster/nodes.h"
#include "codec/json.h"
#include "context/profile.h"
#include "http/http_fairness.h"
#include "http/paths/http_health.h"
#include "http/proxy/http_aggregate.h"
#include "http/resource/discovery.h"
#include "object/openapi/openapi.h"
#include "http/paths/http_kubelet.h"
#include "http/paths/request_metrics.h"
#include "http/paths/version.h"

#include <gnutls/crypto.h>
#include <stdio.h>
#include <string.h>

#define JSON_TYPE "application/json"

static enum MHD_Result reply_json(struct http_request *request, struct buf *body)
{
    return http_reply(request, MHD_HTTP_OK, JSON_TYPE, body);
}

static enum MHD_Result reply_document(struct http_request *request, const char *type, struct buf *body)
{
    unsigned char digest[32] = {0};
    char etag[67] = "\"";
    gnutls_hash_fast(GNUTLS_DIG_SHA256, body->data, body->len, digest);
    for (size_t i = 0; i < sizeof(digest); i++)
        snprintf(etag + 1 + 2 * i, 3, "%02X", digest[i]);
    memcpy(etag + 65, "\"", 2);
    return http_reply_tagged(request, type, etag, body);
}

/* ---- discovery ---- */

static enum MHD_Result reply_aggregated(struct http_request *request, bool core, enum negotiate_as as)
{
    const struct discovery_document *document = discovery_aggregated(http_kinds(request), core, as);
    struct buf body = BUF_INIT;
    buf_append(&body, document->text.data, document->text.len);
    if (!core && http_aggregate_offers(request, OFFERS_DISCOVERY_LIST, &body))
        return reply_document(request, discovery_content_type(as), &body);
    return http_reply_tagged(request, discovery_content_type(as), document->etag, &body);
}

static bool old_form(struct http_request *request, struct buf *text)
{
    const struct route *route = &request->route;
    switch (route->what) {
    case ROUTE_API_VERSIONS: {
        const struct api_server *server = request->http->server;
        const char *host = server->advertise_address ? server->advertise_address : server->bind_address;
        mem_auto char *address = ip_with_port(host, server->port);
        discovery_versions(http_kinds(request), text, address);
        return true;
    }
    case ROUTE_GROUPS:
        discovery_groups(http_kinds(request), text);
        http_aggregate_offers(request, OFFERS_GROUP_LIST, text);
        return true;
    case ROUTE_GROUP:
        return http_aggregate_group(request, text);
    default:
        return discovery_resources(http_kinds(request), text, route->group, route->version);
    }
}

static enum MHD_Result reply_discovery(struct http_request *request)
{
    bool top = request->route.what == ROUTE_API_VERSIONS || request->route.what == ROUTE_GROUPS;
    unsigned media = NEGOTIATE_JSON | NEGOTIATE_YAML | NEGOTIATE_PROTOBUF;
    unsigned as = NEGOTIATE_OBJECT | (top ? NEGOTIATE_DISCOVERY_V2 | NEGOTIATE_DISCOVERY_V2BETA1 : 0);
    struct negotiate_result *form = &request->represent.form;
    if (!negotiate(http_header(request, "Accept"), media, as, form)) {
        char offers[256];
        negotiate_offers(offers, sizeof(offers), media);
        err_set(&request->err, ERR_NOT_ACCEPTABLE, "only the following media types are accepted: %s", offers);
        return http_reply_err(request);
    }
    if (form->as != NEGOTIATE_OBJECT)
        return reply_aggregated(request, request->route.what == ROUTE_API_VERSIONS, form->as);
    struct buf text = BUF_INIT;
    if (old_form(request, &text))
        return http_reply_object(request, MHD_HTTP_OK, &text);
    buf_free(&text);
    return http_reply_not_found(request);
}

/* ---- version ---- */

static enum MHD_Result reply_version(struct http_request *request)
{
    json_auto_t *version = json_object();
    json_set_str(version, "major", KUBERNETES_MAJOR);
    json_set_str(version, "minor", KUBERNETES_MINOR);
    json_set_str(version, "emulationMajor", KUBERNETES_MAJOR);
    json_set_str(version, "emulationMinor", KUBERNETES_MINOR);
    json_set_str(version, "minCompatibilityMajor", KUBERNETES_MAJOR);
    json_set_str(version, "minCompatibilityMinor", KUBERNETES_MINOR);
    json_set_str(version, "gitVersion", KUBERNETES_VERSION);
    json_set_str(version, "gitCommit", VERSION_COMMIT);
    json_set_str(version, "gitTreeState", VERSION_TREE_STATE);
    json_set_str(version, "buildDate", VERSION_BUILD_DATE);
    json_set_str(version, "goVersion", "");
    json_set_str(version, "compiler", VERSION_COMPILER);
    json_set_str(version, "platform", VERSION_PLATFORM);
    struct buf body = BUF_INIT;
    json_dump_buf(&body, version);
    request->query.pretty = true; /* for people, whoever asks */
    return reply_json(request, &body);
}

/* ---- OpenAPI ---- */

static void make_openapi(struct http_request *request, struct buf *body)
{
    if (request->route.what == ROUTE_OPENAPI_V3)
        openapi_v3(http_kinds(request), body, request->route.group, request->route.version);
    else if (strcmp(request->answer.content_type, JSON_TYPE) == 0)
        openapi_v2(http_kinds(request), body);
    else
        openapi_v2_protobuf(http_kinds(request), body);
}

/* With custom resources a document has many megabytes, so its tag is that of what it is made of. */
static enum MHD_Result reply_openapi(struct http_request *request, const char *type)
{
    buf_auto struct buf hash = BUF_INIT;
    openapi_hash(http_kinds(request), &hash);
    mem_auto char *tag =
        mem_printf("\"%.56s-%s\"", buf_str(&hash), strcmp(type, JSON_TYPE) == 0 ? "json" : "proto");
    return http_reply_made(request, type, tag, make_openapi);
}

static enum MHD_Result reply_openapi_v2(struct http_request *request)
{
    struct negotiate_result form;
    bool protobuf = negotiate(http_header(request, "Accept"), NEGOTIATE_JSON | NEGOTIATE_OPENAPI_PROTOBUF,
                              NEGOTIATE_OBJECT, &form) &&
                    form.media == NEGOTIATE_OPENAPI_PROTOBUF;
    return reply_openapi(request, protobuf ? OPENAPI_V2_PROTOBUF_TYPE : JSON_TYPE);
}

/* The index names the documents by their hash: under such a URL they do not change, and kubectl, which asks
 * for them whenever it applies or explains something, need not ask again. */
static bool names_current_hash(struct http_request *request)
{
    buf_auto struct buf hash = BUF_INIT;
    const char *named = http_argument(request, "hash");
    openapi_hash(http_kinds(request), &hash);
    return named && !strcmp(named, buf_str(&hash));
}

static enum MHD_Result reply_openapi_v3(struct http_request *request)
{
    struct negotiate_result form;
    if (!negotiate(http_header(request, "Accept"), NEGOTIATE_JSON, NEGOTIATE_OBJECT, &form)) {
        err_set(&request->err, ERR_NOT_ACCEPTABLE, "only the following media types are accepted: " JSON_TYPE);
        return http_reply_err(request);
    }
    if (!openapi_v3_has(http_kinds(request), request->route.group, request->route.version))
        return http_reply_not_found(request);
    request->lasting = names_current_hash(request);
    return reply_openapi(request, JSON_TYPE);
}

/* ---- the rest ---- */

static enum MHD_Result reply_index(struct http_request *request)
{
    static const char *const fixed[] = {"/.well-known/openid-configuration",
                                        "/api",
                                        "/api/v1",
                                        "/apis",
                                        "/healthz",
                                        HTTP_CHAIN_PATH,
                                        "/katena/v1/committee",
                                        "/katena/v1/nodes",
                                        "/katena/v1/partition",
                                        "/katena/v1/status",
                                        "/katena/v1/tx",
                                        "/katena/v1/upgrade",
                                        "/livez",
                                        "/metrics",
                                        "/metrics/slis",
                                        "/openapi/v2",
                                        "/openapi/v3",
                                        "/openid/v1/jwks",
                                        "/readyz",
                                        "/version"};
    json_auto_t *index = json_object();
    json_t *paths = json_array_ensure(index, "paths");
    for (size_t i = 0; i < sizeof(fixed) / sizeof(*fixed); i++)
        json_array_append_new(paths, json_string(fixed[i]));
    const char *last = "";
    const struct kind_set *kinds = http_kinds(request);
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (!*kind->group)
            continue;
        if (strcmp(kind->group, last) != 0)
            json_array_append_new(paths, json_sprintf("/apis/%s", kind->group));
        if (strcmp(kind->group, last) != 0 ||
            (i && strcmp(kind_set_at(kinds, i - 1)->version, kind->version) != 0))
            json_array_append_new(paths, json_sprintf("/apis/%s/%s", kind->group, kind->version));
        last = kind->group;
    }
    struct buf body = BUF_INIT;
    json_dump_buf(&body, index);
    return reply_json(request, &body);
}

static enum MHD_Result reply_openid(struct http_request *request)
{
    const struct api_server *server = request->http->server;
    const char *host = server->advertise_address ? server->advertise_address : server->bind_address;
    json_auto_t *configuration = json_object();
    mem_auto char *address = ip_with_port(host, server->port);
    mem_auto char *keys = mem_printf("https://%s/openid/v1/jwks", address);
    json_set_str(configuration, "issuer", *api_profile()->issuers);
    json_set_str(configuration, "jwks_uri", keys);
    json_array_append_new(json_array_ensure(configuration, "response_types_supported"),
                          json_string("id_token"));
    json_array_append_new(json_array_ensure(configuration, "subject_types_supported"), json_string("public"));
    json_array_append_new(json_array_ensure(configuration, "id_token_signing_alg_values_supported"),
                          json_string("ES256"));
    struct buf body = BUF_INIT;
    json_dump_buf(&body, configuration);
    return reply_json(request, &body);
}

/* Scrapers take this port for the kubelet's, because the Node names it. */
static void make_metrics(struct http_request *request, bool costly, struct buf *body)
{
    struct api_http *http = request->http;
    metrics_write(http, body);
    nodes_metrics(http->server, body);
    http_extensions_metrics(http->server, costly, body);
    http_fairness_metrics(http, body);
    aggregator_metrics(http->server, body);
    http_kubelet_put_metrics(http->server, body);
    metrics_components(http, API_METRICS_ALL, body);
}

static void make_metrics_with_problems(struct http_request *request, struct buf *body)
{
    request_classes_put(&request->http->metrics.classes, body);
    make_metrics(request, true, body);
}

static int work_on_metrics(struct http_work *work)
{
    work->type = HTTP_METRICS_TYPE;
    request_metrics_put(work->request->http->metrics.requests, &work->body);
    make_metrics(work->request, false, &work->body);
    return 0;
}

/* Counting troubles reads every pod, so it is done only for who asks. */
static enum MHD_Result reply_metrics(struct http_request *request)
{
    if (!strcmp(http_argument(request, "troubles") ?: "", "true"))
        return http_reply_made(request, HTTP_METRICS_TYPE, "", make_metrics_with_problems);
    return http_work_run(request, work_on_metrics);
}

enum MHD_Result http_paths_run(struct http_request *request)
{
    struct buf body = BUF_INIT;
    if (request->route.what == ROUTE_NONE)
        return http_reply_not_found(request);
    if (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0) {
        http_refuse_method(&request->err);
        return http_reply_err(request);
    }
    if (query_put(&request->query, "timeout", http_argument(request, "timeout") ?: "", &request->err))
        return http_reply_err(request);
    switch (request->route.what) {
    case ROUTE_INDEX:
        return reply_index(request);
    case ROUTE_VERSION:
        return reply_version(request);
    case ROUTE_HEALTH:
        return http_health_run(request);
    case ROUTE_METRICS:
        return reply_metrics(request);
    case ROUTE_SLIS:
        http_health_metrics(request->http, &body);
        metrics_process_start(&body);
        return http_reply(request, MHD_HTTP_OK, HTTP_METRICS_TYPE, &body);
    case ROUTE_OPENAPI_V2:
        return reply_openapi_v2(request);
    case ROUTE_OPENAPI_V3_INDEX:
        openapi_v3_index(http_kinds(request), &body);
        http_aggregate_offers(request, OFFERS_OPENAPI_INDEX, &body);
        return reply_document(request, JSON_TYPE, &body);
    case ROUTE_OPENAPI_V3:
        return reply_openapi_v3(request);
    case ROUTE_JWKS:
        pki_jwks(request->http->server->pki, &body);
        return http_reply(request, MHD_HTTP_OK, "application/jwk-set+json", &body);
    case ROUTE_OPENID:
        return reply_openid(request);
    case ROUTE_CHAIN:
        return http_chain_run(request);
    default:
        return reply_discovery(request);
    }
}
