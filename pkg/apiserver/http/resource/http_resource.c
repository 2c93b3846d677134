/*
 * Resource requests: converts the URL and its parameters to an api_request, and its result to an HTTP
 * response.
 */
#include "http/http_internal.h"

#include "agents/agents.h"
#include "base/clock.h"
#include "base/hex.h"
#include "base/mem.h"
#include "cel/time_slice.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/guards.h"
#include "context/partition_advice.h"
#include "context/profile.h"
#include "http/http_audit.h"
#include "http/http_barrier.h"
#include "kind/kind.h"
#include "kind/minority.h"
#include "kind/table/table.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define NOT_FOUND_TEXT "the server could not find the requested resource"
#define METHOD_TEXT "the server does not allow this method on the requested resource"

/* ---- preparation ---- */

struct query_reader {
    struct query *query;
    struct err *err;
    int code;
};

static enum MHD_Result read_parameter(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct query_reader *reader = cls;
    (void)kind;
    if (!reader->code)
        reader->code = query_put(reader->query, name, value ? value : "", reader->err);
    return MHD_YES;
}

static int read_query(struct http_request *request)
{
    struct query_reader reader = {.query = &request->query, .err = &request->err};
    MHD_get_connection_values(request->mhd, MHD_GET_ARGUMENT_KIND, read_parameter, &reader);
    return reader.code;
}

/* Nothing is said about what exists to somebody who may not see it: authorization comes before 404. */
static int unknown_resource(struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    const struct route *route = &request->route;
    struct rbac_attributes attributes = {
        .verb = api_verb_name(request->verb),
        .group = route->group,
        .resource = route->resource,
        .subresource = route->subresource,
        .namespace = route->namespace,
        .name = route->name,
    };
    if (api_authorize(request->http->server, &user, &attributes, &request->err))
        return request->err.code;
    if (!request->kind && guards_kind_is_displaced(request->http->server, route->group, route->resource))
        return err_set(&request->err, ERR_TOO_MANY, CALL_MERGING_TEXT);
    return err_set(&request->err, ERR_NOT_FOUND, NOT_FOUND_TEXT);
}

/* Whether the path fits the scope of the kind. Lists and watches may leave the namespace out. */
static bool scope_fits(const struct http_request *request)
{
    const struct route *route = &request->route;
    if (!request->kind->namespaced)
        return !*route->namespace;
    return *route->namespace || (!*route->name && !*route->subresource);
}

static int check_method(struct http_request *request)
{
    const struct route *route = &request->route;
    bool everywhere = request->kind->namespaced && !*route->namespace;
    if (!route_allows(request->kind, route->subresource, request->verb) ||
        (everywhere && request->verb != API_LIST && request->verb != API_WATCH) ||
        (request->verb == API_CREATE && *route->name && !*route->subresource) ||
        ((request->verb == API_UPDATE || request->verb == API_PATCH) && !*route->name))
        return err_set(&request->err, ERR_METHOD, METHOD_TEXT);
    return 0;
}

static unsigned offered_forms(const struct http_request *request)
{
    if (request->kind->virtual_) /* mostly a question and its answer, with nothing to tabulate */
        return NEGOTIATE_OBJECT | (kind_rules(request->kind)->cells ? NEGOTIATE_TABLE : 0);
    switch (request->verb) {
    case API_LIST:
        return NEGOTIATE_OBJECT | NEGOTIATE_TABLE | NEGOTIATE_PARTIAL_LIST;
    default:
        return NEGOTIATE_OBJECT | NEGOTIATE_TABLE | NEGOTIATE_PARTIAL;
    }
}

static int negotiate_answer(struct http_request *request)
{
    char offers[256];
    unsigned media = request->verb == API_WATCH ? NEGOTIATE_JSON | NEGOTIATE_PROTOBUF
                                                : NEGOTIATE_JSON | NEGOTIATE_YAML | NEGOTIATE_PROTOBUF;
    if (!schema_in_protobuf(request->kind->message))
        media = (media & ~NEGOTIATE_PROTOBUF) | NEGOTIATE_PARTIAL_PROTOBUF;
    request->represent.kind =
        strcmp(request->route.subresource, "scale") == 0 ? &table_scale_kind : request->kind;
    request->represent.kinds = request->kinds;
    request->represent.overlay = &request->http->overlay;
    request->represent.include_object = request->query.include_object;
    request->represent.now_us = clock_wall_us();
    if (negotiate(http_header(request, "Accept"), media, offered_forms(request), &request->represent.form))
        return 0;
    negotiate_offers(offers, sizeof(offers), media);
    return err_set(&request->err, ERR_NOT_ACCEPTABLE, "only the following media types are accepted: %s",
                   offers);
}

int http_resource_prepare(struct http_request *request)
{
    const struct route *route = &request->route;
    int code = strcmp(route->subresource, "proxy") ? read_query(request) : 0; /* else it is not for us */
    if (code)
        return code;
    if (!route_verb(route, request->method, request->query.watch, &request->verb))
        return err_set(&request->err, ERR_METHOD, METHOD_TEXT);
    request->kind = kind_set_by_resource(http_kinds(request), route->group, route->version, route->resource);
    if (!request->kind || (route->deep && !http_proxy_handles(request)) || !scope_fits(request) ||
        (*route->subresource && !schema_subresource_find(request->kind, route->subresource)))
        return unknown_resource(request);
    code = check_method(request);
    if (code || http_pod_handles(request) || http_proxy_handles(request)) /* these have forms of their own */
        return code;
    return negotiate_answer(request);
}

/* ---- the call ---- */

static void on_done(void *arg, struct api_response *response)
{
    struct http_request *request = arg;
    request->response = response;
    http_meet_done(request);
}

static enum MHD_Result call(struct http_request *request);

/* ---- commit=irreversible ---- */

/* Notes what the write was; whether the client, or the object, wants to be answered when it is final. */
static bool must_wait(struct http_request *request)
{
    const struct api_response *response = request->response;
    if (!response->has_tx || response->status >= 300)
        return false;
    request->has_tx = true;
    request->tx_height = response->height;
    memcpy(request->tx_id, response->tx_id, TX_ID_SIZE);
    return (request->query.commit_final || response->wait_final) && !request->final_known;
}

static enum MHD_Result answer(struct http_request *request);

static enum MHD_Result wait_final(struct http_request *request, const uint8_t tx_id[TX_ID_SIZE])
{
    request->in_ledger = false;
    atomic_store(&request->meeting, HTTP_RUNNING);
    return http_final_wait(request, tx_id, request->query.commit_timeout_us) ? answer(request) : MHD_YES;
}

/* A newer version of the same is waited for once, so that an update can name the answered one. */
static enum MHD_Result reply_final(struct http_request *request)
{
    struct api_response *response = request->response;
    uint8_t again[TX_ID_SIZE];
    if (!api_response_settle(request->http->server, response, again) && !request->final_again) {
        request->final_again = true;
        return wait_final(request, again);
    }
    request->tx_height = response->height;
    return http_reply_object(request, response->status, &response->body);
}

/* The change stands, but not yet, or no longer, for good: the client has to know both. */
static enum MHD_Result reply_not_final(struct http_request *request)
{
    char id[2 * TX_ID_SIZE + 1], why[512];
    hex_encode(id, request->tx_id, TX_ID_SIZE);
    snprintf(why, sizeof(why), "%.500s", request->err.message);
    if (request->final_code == ERR_TIMEOUT)
        err_set(&request->err, ERR_TIMEOUT,
                "the change is included in block %llu, but was not final within %lld ms: not enough nodes "
                "have confirmed it yet. It may become final later; check with: katena chain status %s",
                (unsigned long long)request->tx_height, (long long)request->query.commit_timeout_us / 1000,
                id);
    else
        err_set(&request->err, request->final_code,
                "the change did not become final: %s. Check with: katena chain status %s", why, id);
    return http_reply_err(request);
}

/* Only people ask for tables. */
static void warn_of_hidden_voters(struct http_request *request)
{
    struct api_response *response = request->response;
    if (request->represent.form.as != NEGOTIATE_TABLE || !minority_may_recover(request->kind))
        return;
    response->warnings = response->warnings ?: json_array();
    partition_warn_of_hidden_voters(request->http->server, response->warnings);
}

static enum MHD_Result answer(struct http_request *request)
{
    struct api_response *response = request->response;
    http_offload_end(request);
    assert(response);
    if (response->retry) {
        request->response = NULL;
        api_response_free(response);
        return call(request);
    }
    if (!response->height && !response->watch) {
        if (!http_barrier_pass_response(request))
            return MHD_YES;
        if (request->unconfirmed)
            return http_reply_err(request);
    }
    http_holds_port(request, http_pod_handles(request)); /* the kubelet is yet to be asked */
    if (request->api.connect && response->status == MHD_HTTP_OK) {
        atomic_store(&request->meeting, HTTP_RUNNING);
        return http_proxy_handles(request) ? http_proxy_run(request) : http_pod_run(request);
    }
    if (response->list) {
        warn_of_hidden_voters(request);
        return http_list_reply(request, response);
    }
    if (response->watch)
        return http_watch_reply(request, response);
    if (must_wait(request))
        return wait_final(request, request->tx_id);
    if (request->final_code && !request->final_again)
        return reply_not_final(request);
    if (request->final_known)
        return reply_final(request);
    return http_reply_object(request, response->status, &response->body);
}

static void handle(struct http_request *request)
{
    api_handle(request->http->server, &request->api, on_done, request);
}

/* What CEL costs shows only when it runs. False: too much; the call has failed at once, and done nothing. */
static bool handle_here(struct http_request *request)
{
    enum { CHEAP_STEPS = 50000 };
    cel_time_slice_begin(CHEAP_STEPS);
    handle(request);
    if (!cel_time_slice_end() || request->api.submitted || atomic_load(&request->meeting) == HTTP_RUNNING)
        return true;
    api_response_free(request->response);
    request->response = NULL;
    atomic_store(&request->meeting, HTTP_RUNNING);
    return false;
}

static enum MHD_Result call(struct http_request *request)
{
    atomic_store(&request->meeting, HTTP_RUNNING);
    /* With nobody else to serve, this thread makes the block itself: a hand-over to another processor and
     * back costs more than the block (shared by all writers as soon as there are several). */
    request->api.may_block = atomic_load(&request->http->active) == 1 && !api_profile()->prompt_events;
    request->api.submitted = false;
    bool handled = !http_call_costs(request) && handle_here(request);
    if (!handled && !http_offload_begin(request, handle, false))
        return http_reply_err(request);
    request->in_ledger = !request->aside && request->api.submitted;
    return http_meet_wait(request) ? answer(request) : MHD_YES;
}

/* The media type without its parameters, cut in the body's own memory: a copy that the request keeps. */
static const char *content_type(struct http_request *request, char *out, size_t size)
{
    const char *value = http_header(request, "Content-Type");
    if (!value)
        return NULL;
    size_t n = strcspn(value, "; \t");
    *(char *)mempcpy(out, value, n < size ? n : size - 1) = '\0';
    return out;
}

/* A watch of one object by its path is one of the collection with a selector for the name. */
static const char *name_selector(struct http_request *request)
{
    const char *more = request->query.field_selector;
    free(request->selector);
    request->selector =
        mem_printf("metadata.name=%s%s%s", request->route.name, more ? "," : "", more ? more : "");
    return request->selector;
}

int http_resource_authorize(struct http_request *request)
{
    const struct route *route = &request->route;
    if (!request->kind || http_pod_handles(request) || http_usage_handles(request))
        return 0; /* they ask themselves */
    const struct api_request api = {
        .user = api_identity_user(request->who),
        .verb = request->verb,
        .kind = request->kind,
        .subresource = route->subresource,
        .namespace = route->namespace,
        .name = route->name,
    };
    return api_authorize_request(request->http->server, &api, &request->err);
}

/* kubectl sends one UUID with all requests of a run. A deletecollection may take several transactions. */
static const char *session_of(struct http_request *request)
{
    const char *sent = http_header(request, "Kubectl-Session") ?: "";
    size_t len = strspn(sent, "0123456789abcdefABCDEF-");
    if (len && len < RAND_UUID_MAX && !sent[len])
        return sent;
    if (request->verb != API_DELETE_COLLECTION)
        return NULL;
    rand_uuid(request->write_session);
    return request->write_session;
}

enum MHD_Result http_resource_run(struct http_request *request)
{
    json_t *options = http_connect_options(request);
    if (!options && http_pod_handles(request))
        return http_pod_run(request);
    if (http_usage_handles(request))
        return http_usage_run(request);
    const struct route *route = &request->route;
    request->api = (struct api_request){
        .user = api_identity_user(request->who),
        .verb = request->verb,
        .kinds = request->kinds,
        .kind = request->kind,
        .subresource = route->subresource,
        .namespace = route->namespace,
        .name = route->name,
        .content_type = content_type(request, request->content_type, sizeof(request->content_type)),
        .body = request->body.data,
        .body_len = request->body.len,
        .connect = options,
        .annotations = http_audit_annotations(request),
        .user_agent = http_header(request, "User-Agent"),
        .session = session_of(request),
        .lock = options ? NULL : http_argument(request, "lock"),
    };
    const char *agent = agent_name(&request->api.user);
    if (agent && agents_charge(request->http->server->agents, agent, request->body.len, false, &request->err))
        return http_reply_err(request);
    const char *level = http_header(request, "Katena-Commit");
    if (level && query_put_commit(&request->query, level, &request->err))
        return http_reply_err(request);
    query_apply(&request->query, &request->api);
    if (request->verb != API_WATCH)
        request->api.until_us = clock_mono_us() + request->query.budget_us;
    if (request->verb == API_WATCH && *route->name)
        request->api.field_selector = name_selector(request);
    return call(request);
}

enum MHD_Result http_resource_resume(struct http_request *request)
{
    if (request->work)
        return http_work_resume(request);
    return request->job ? http_pod_resume(request) : answer(request);
}
