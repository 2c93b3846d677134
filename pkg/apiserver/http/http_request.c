/*
 * The lifecycle of an HTTP request, from its headers to its response.
 *
 * libmicrohttpd calls http_access first with the headers, then for each piece of the body, then once more
 * when the request is complete, and again after each suspension. Authentication and authorization are done
 * before the first byte of a body is buffered (http_body.c).
 */
#include "http/http_internal.h"
#include "http/paths/http_kubelet.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "context/custom_kinds.h"
#include "context/external_call.h"
#include "http/http_audit.h"
#include "http/http_barrier.h"
#include "http/http_fairness.h"
#include "http/http_grant.h"
#include "http/http_share.h"
#include "http/paths/http_peer_rpc.h"
#include "http/proxy/http_agent.h"
#include "http/proxy/http_aggregate.h"
#include "http/proxy/http_relay.h"
#include "object/custom/crd.h"
#include "request/revocations.h"
#include "pki/rotation.h"

#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define NO_ROUTE "/none" /* has ROUTE_NONE, so that no handler of the API server takes the request */

const char *http_header(struct http_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->mhd, MHD_HEADER_KIND, name);
}

const char *http_argument(struct http_request *request, const char *name)
{
    return MHD_lookup_connection_value(request->mhd, MHD_GET_ARGUMENT_KIND, name);
}

const char *http_client_address(struct http_request *request, char out[HTTP_ADDRESS_MAX])
{
    const struct sockaddr *from =
        MHD_get_connection_info(request->mhd, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr;
    socklen_t len = from->sa_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
    if (getnameinfo(from, len, out, HTTP_ADDRESS_MAX, NULL, 0, NI_NUMERICHOST))
        *out = '\0';
    return out;
}

const struct kind_set *http_kinds(struct http_request *request)
{
    if (!request->kinds) {
        custom_kinds_await(request->http->server, request->route.group, request->route.resource);
        request->kinds = kinds_now(request->http->server->kinds);
    }
    return kind_set_served(request->kinds);
}

void http_kinds_leave(struct http_request *request)
{
    request->crd = request->kind->custom ? crd_hold(request->kind->custom->crd) : NULL;
    kind_set_release(request->kinds);
    request->kinds = request->api.kinds = request->represent.kinds = kind_set_hold(kind_set_built_in());
}

/* ---- suspension: see http_internal.h ---- */

void http_request_streams(struct http_request *request)
{
    if (request->counted)
        atomic_fetch_sub(&request->http->active, 1);
    request->counted = false;
}

bool http_meeting_wait(struct api_http *http, struct MHD_Connection *mhd, atomic_int *meeting)
{
    if (atomic_load(meeting) == HTTP_DONE)
        return true;
    atomic_fetch_add(&http->waiting, 1);
    if (atomic_load(&http->stopping)) {
        while (atomic_load(meeting) != HTTP_DONE)
            usleep(1000);
        atomic_fetch_sub(&http->waiting, 1);
        return true;
    }
    MHD_suspend_connection(mhd);
    if (atomic_exchange(meeting, HTTP_SUSPENDED) == HTTP_DONE) {
        atomic_store(meeting, HTTP_DONE);
        MHD_resume_connection(mhd);
        atomic_fetch_sub(&http->waiting, 1);
    }
    return false;
}

void http_meeting_done(struct api_http *http, struct MHD_Connection *mhd, atomic_int *meeting)
{
    if (atomic_exchange(meeting, HTTP_DONE) != HTTP_SUSPENDED)
        return;
    MHD_resume_connection(mhd); /* from here on the request may be gone */
    atomic_fetch_sub(&http->waiting, 1);
}

bool http_meet_wait(struct http_request *request)
{
    return http_meeting_wait(request->http, request->mhd, &request->meeting);
}

void http_meet_done(struct http_request *request)
{
    http_meeting_done(request->http, request->mhd, &request->meeting);
}

/* ---- who asks ---- */

static const struct api_identity *certificate_identity(struct http_request *request)
{
    struct http_connection *connection = request->connection;
    if (!connection->identity_known) {
        const union MHD_ConnectionInfo *info =
            MHD_get_connection_info(request->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION);
        connection->identity_known = true;
        connection->has_identity = info && authn_certificate(info->tls_session, &connection->identity);
    }
    if (revocations_has(request->http->server, revocations_serial(connection->identity.claims)))
        connection->has_identity = false;
    return connection->has_identity ? &connection->identity : NULL;
}

static bool anonymous_may_ask(const struct http_request *request)
{
    return request->route.what == ROUTE_HEALTH || request->route.what == ROUTE_VERSION ||
           request->route.what == ROUTE_PAGE || http_endpoint_has(request, ENDPOINT_PUBLIC);
}

/* A certificate that names nobody is no better than a token that does. */
static bool shows_bad_certificate(struct http_request *request)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(request->mhd, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    return info && authn_shows_certificate(info->tls_session) && !http_endpoint_has(request, ENDPOINT_PUBLIC);
}

int http_check_keys(struct http_request *request)
{
    if (!pki_is_retired(request->http->server->pki))
        return 0;
    return err_set(&request->err, ERR_UNAVAILABLE, "this node is replacing its keys");
}

static int authenticate(struct http_request *request)
{
    if (http_check_keys(request)) {
        request->who = &request->own;
        return request->err.code;
    }
    request->who = certificate_identity(request);
    if (request->who)
        return 0;
    request->who = &request->own;
    mem_auto char *token = http_bearer_token(request);
    if (token) {
        struct err err = {0};
        int rc = http_bearer_identify(request, token, &err);
        if (!rc)
            return 0;
        if (rc == ERR_TOO_MANY)
            return err_set(&request->err, rc, "%s", err.message);
        log_debug("http", "token refused: %s", err.message);
        return err_set(&request->err, ERR_UNAUTHORIZED, "Unauthorized");
    }
    if (!anonymous_may_ask(request) || shows_bad_certificate(request))
        return err_set(&request->err, ERR_UNAUTHORIZED, "Unauthorized");
    authn_anonymous(&request->own);
    return 0;
}

/* Impersonate-Extra-NAME: NAME is lower-cased and percent-decoded. */
static void add_extra_header(json_t **extra, const char *name, const char *value)
{
    mem_auto char *key = mem_strdup(name);
    for (char *p = key; *p; p++)
        *p = (char)tolower((unsigned char)*p);
    MHD_http_unescape(key);
    if (!*extra)
        *extra = json_object();
    json_array_append_new(json_array_ensure(*extra, key), json_string(value));
}

/* Go's server takes no request with one of these in a header. */
static bool has_control(const char *value)
{
    for (; *value; value++)
        if (((unsigned char)*value < ' ' && *value != '\t') || *value == 0x7f)
            return true;
    return false;
}

static enum MHD_Result collect_impersonation(void *cls, enum MHD_ValueKind kind, const char *name,
                                             const char *value)
{
    static const char extra[] = "Impersonate-Extra-";
    struct authn_impersonation *as = cls;
    (void)kind;
    if (!value)
        return MHD_YES;
    as->malformed |= has_control(value);
    if (*name != 'I' && *name != 'i')
        return MHD_YES;
    if (strcasecmp(name, "Impersonate-User") == 0) {
        as->user = *value ? value : NULL; /* an empty one asks for nobody */
    } else if (strcasecmp(name, "Impersonate-Uid") == 0) {
        as->uid = *value ? value : NULL;
    } else if (strcasecmp(name, "Impersonate-Group") == 0) {
        as->groups = mem_reallocarray(as->groups, as->group_count + 1, sizeof(*as->groups));
        as->groups[as->group_count++] = value;
    } else if (strncasecmp(name, extra, sizeof(extra) - 1) == 0) {
        add_extra_header(&as->extra, name + sizeof(extra) - 1, value);
    }
    return MHD_YES;
}

static void identity_copy(struct api_identity *out, const struct api_identity *in)
{
    *out = (struct api_identity){.name = mem_strdup(in->name), .uid = mem_strdup(in->uid)};
    for (size_t i = 0; i < in->group_count; i++)
        api_identity_add_group(out, in->groups[i]);
    out->extra = in->extra ? json_deep_copy(in->extra) : NULL;
}

static int impersonate(struct http_request *request)
{
    struct authn_impersonation *as = &request->as;
    struct api_identity wanted;
    MHD_get_connection_values(request->mhd, MHD_HEADER_KIND, collect_impersonation, as);
    if (as->malformed)
        return err_set(&request->err, ERR_BAD_REQUEST, "invalid header value");
    if (!as->user && !as->uid && !as->group_count && !as->extra)
        return 0;
    int code =
        authn_impersonate(request->http->server, request->who, as, &wanted, &request->refusal, &request->err);
    if (!code) {
        identity_copy(&request->impersonator, request->who);
        api_identity_free(&request->own); /* the connection's own identity stays as it is */
        request->own = wanted;
        request->who = &request->own;
    }
    http_audit_impersonation(request, !code);
    return code;
}

/* ---- what is asked ---- */

/* A Namespace lies in itself. */
static const char *namespace_of(const struct http_request *request)
{
    const struct route *route = &request->route;
    const struct schema_kind *kind =
        request->kind
            ?: kind_set_by_resource(kind_set_built_in(), route->group, route->version, route->resource);
    return kind && kind->opens_namespace ? route->name : route->namespace;
}

struct rbac_attributes http_attributes(struct http_request *request)
{
    const struct route *route = &request->route;
    struct api_user user = api_identity_user(request->who);
    struct rbac_attributes a = {
        user.name ?: "", user.groups, user.group_count, request->path_verb, "", "", "", "", "",
        request->path};
    for (size_t i = 0; request->method[i] && i < sizeof(request->path_verb) - 1; i++)
        request->path_verb[i] = (char)tolower((unsigned char)request->method[i]);
    if (route->what != ROUTE_RESOURCE && http_kubelet_subresource(request)) {
        a.resource = "nodes";
        a.subresource = http_kubelet_subresource(request);
        a.name = request->agent ?: request->http->server->node_name;
        a.path = NULL;
    }
    if (route->what != ROUTE_RESOURCE)
        return a;
    const char *watch =
        request->kind ? NULL : http_argument(request, "watch"); /* the query is not read yet */
    enum api_verb verb;
    if (watch)
        query_put(&request->query, "watch", watch, NULL);
    if (route_verb(route, request->method, request->query.watch, &verb))
        a.verb = api_verb_name(verb);
    a.group = route->group;
    a.resource = route->resource;
    a.subresource = route->subresource;
    a.namespace = namespace_of(request);
    a.name = route->name;
    a.path = NULL;
    return a;
}

static int authorize_path(struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    struct rbac_attributes attributes = http_attributes(request);
    struct rbac_attributes as_proxy = attributes;
    struct err refusal;
    as_proxy.subresource = "proxy";
    if (http_kubelet_proxy_suffices(request) &&
        !api_authorize(request->http->server, &user, &as_proxy, &refusal))
        return 0;
    return api_authorize(request->http->server, &user, &attributes, &request->err);
}

static int check_capacity(struct http_request *request)
{
    if (atomic_load(&request->http->stopping))
        return err_set(&request->err, ERR_UNAVAILABLE, "the server is shutting down");
    if (request->connection->surplus && request->route.what != ROUTE_HEALTH)
        return err_set(&request->err, ERR_TOO_MANY, "too many connections, please try again later");
    return 0;
}

static int prepare(struct http_request *request)
{
    int code = authenticate(request);
    http_audit_begin(request);
    /* A health check is answered whoever asks, however many connections they hold. */
    if (!code && strcmp(request->who->name, AUTHN_ANONYMOUS) != 0 && request->route.what != ROUTE_HEALTH)
        code = http_share_take(request);
    if (!code)
        code = impersonate(request);
    if (code)
        return code;
    http_aggregate_find(request);
    if (request->route.what == ROUTE_RESOURCE)
        return request->elsewhere ? http_aggregate_prepare(request) : http_resource_prepare(request);
    if (request->route.what == ROUTE_PAGE || request->route.what == ROUTE_WATCHES ||
        http_endpoint_has(request, ENDPOINT_PUBLIC | ENDPOINT_ANY_USER))
        return 0;
    return authorize_path(request);
}

/* JSON is laid out for whoever asks for it, and for the programs that people read it in. */
static void read_pretty(struct http_request *request)
{
    static const char *const readers[] = {"curl", "Wget", "Mozilla/5.0"};
    const char *agent = http_header(request, "User-Agent");
    const char *asked = http_argument(request, "pretty");
    for (size_t i = 0; agent && i < sizeof(readers) / sizeof(*readers); i++)
        request->query.pretty |= strncmp(agent, readers[i], strlen(readers[i])) == 0;
    if (asked)
        query_put(&request->query, "pretty", asked, NULL);
}

static struct http_request *request_new(struct api_http *http, struct MHD_Connection *mhd, const char *url,
                                        const char *method)
{
    struct http_request *request = mem_zalloc(sizeof(*request));
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    request->http = http;
    request->connection = info->socket_context;
    atomic_store(&request->connection->requested, true);
    request->mhd = mhd;
    request->method = method;
    request->path = url;
    request->uri = buf_str(&request->connection->uri);
    request->started_us = clock_mono_us();
    request->revocations = atomic_load(&http->revocations);
    request->counted = true;
    atomic_fetch_add(&http->active, 1);
    atomic_init(&request->meeting, HTTP_RUNNING);
    http_kubelet_address(request, url);
    route_parse(&request->route, request->to_kubelet ? NO_ROUTE : url);
    http_endpoint_find(request);
    query_init(&request->query);
    read_pretty(request);
    request->represent.include_object = "Metadata";
    check_capacity(request);
    return request;
}

/* What fails is in request->err. */
static enum MHD_Result begin(struct http_request *request)
{
    if (!request->err.code && !request->prepared) {
        if (!http_barrier_pass(request))
            return MHD_YES;
        if (!prepare(request))
            http_barrier_check_server(request);
        request->prepared = true;
    }
    if (request->prepared && !http_barrier_pass_quorum(request))
        return MHD_YES;
    request->begun = true;
    return http_body_begin(request);
}

static enum MHD_Result run(struct http_request *request)
{
    if (request->err.code || http_check_keys(request))
        return http_reply_err(request);
    if (request->elsewhere)
        return http_aggregate_run(request);
    if (request->route.what == ROUTE_RESOURCE)
        return http_resource_run(request);
    if (request->route.what == ROUTE_NEIGHBOURS)
        return http_peer_rpc_run(request);
    if (request->route.what == ROUTE_AGENT)
        return http_agent_connect(request);
    if (request->route.what == ROUTE_ENDPOINT)
        return http_endpoint_run(request);
    if (request->route.what == ROUTE_TX)
        return http_tx_run(request);
    if (request->route.what == ROUTE_PAGE)
        return http_files_run(request);
    if (request->route.what == ROUTE_WATCHES)
        return http_watches_run(request);
    if (http_kubelet_subresource(request))
        return http_kubelet_run(request);
    return http_paths_run(request);
}

static enum MHD_Result run_in_turn(struct http_request *request)
{
    http_holds_port(request, request->route.what == ROUTE_RESOURCE && !request->err.code);
    if (!http_turn_take(request))
        return MHD_YES;
    enum MHD_Result result = run(request);
    if (!request->in_ledger)
        http_turn_leave(request);
    return result;
}

static enum MHD_Result resume(struct http_request *request)
{
    if (request->route.what == ROUTE_RESOURCE)
        return http_resource_resume(request);
    if (request->work)
        return http_work_resume(request);
    if (request->endpoint)
        return http_endpoint_resume(request);
    if (request->route.what == ROUTE_TX)
        return http_tx_reply(request);
    if (request->watches)
        return http_watches_reply(request);
    return request->chain ? http_chain_resume(request) : http_resource_resume(request);
}

enum MHD_Result http_access(void *cls, struct MHD_Connection *mhd, const char *url, const char *method,
                            const char *version, const char *upload, size_t *upload_size, void **request_cls)
{
    (void)version;
    struct http_request *request = *request_cls;
    if (!request)
        *request_cls = request = request_new(cls, mhd, url, method);
    if (!request->begun)
        return begin(request);
    if (*upload_size) {
        size_t len = *upload_size;
        *upload_size = 0;
        return http_body_take(request, upload, len);
    }
    /* The second and later calls of a request that was suspended: its work is done. */
    if (request->in_ledger)
        http_turn_leave(request);
    if (request->answering)
        return http_answer_send(request);
    if (request->upgraded)
        return MHD_NO;
    if (request->relay)
        return http_relay_resume(request);
    return atomic_load(&request->meeting) == HTTP_DONE ? resume(request) : run_in_turn(request);
}

void http_completed(void *cls, struct MHD_Connection *mhd, void **request_cls,
                    enum MHD_RequestTerminationCode why)
{
    struct http_request *request = *request_cls;
    (void)cls;
    (void)mhd;
    (void)why;
    if (!request)
        return;
    metrics_count(request);
    http_holds_port(request, false);
    atomic_store(&request->connection->spared_us, 0);
    http_request_streams(request);
    http_grant_end(request);
    http_offload_end(request);
    http_turn_free(request);
    http_audit_end(request);
    http_watch_socket_free(request->watch_socket);
    http_watches_free(request->watches);
    http_relay_free(request->relay);
    if (request->job)
        http_pod_free(request->job);
    if (request->chain)
        http_chain_free(request->chain);
    if (request->work)
        http_work_free(request->work);
    api_request_end(&request->api);
    json_decref(request->api.connect);
    json_decref(request->elsewhere);
    api_response_free(request->response);
    http_body_free(request);
    http_share_end(request);
    api_identity_free(&request->own);
    api_identity_free(&request->impersonator);
    free(request->as.groups);
    json_decref(request->as.extra);
    route_free(&request->route);
    buf_free(&request->answer.body);
    free(request->selector);
    free(request->refusal.name);
    kind_set_release(request->kinds);
    crd_release(request->crd);
    free(request);
    *request_cls = NULL;
}
