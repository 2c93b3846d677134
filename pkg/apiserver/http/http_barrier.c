/* See http_barrier.h. */
#include "http/http_barrier.h"

#include "codec/json.h"
#include "context/consistency.h"
#include "context/partition_advice.h"
#include "context/programs.h"
#include "context/renewed.h"
#include "kind/minority.h"
#include "ledger/contact.h"
#include "ledger/member_view.h"
#include "ledger/quorum.h"
#include "ledger/readiness.h"
#include "request/quorum.h"

#include <stddef.h>
#include <string.h>

/* Probes and scrapes come to an idle cluster too, and must be answered at once when it is in trouble. */
static bool is_about_this_node(const struct http_request *request)
{
    static const enum route_what routes[] = {ROUTE_NONE, ROUTE_HEALTH,     ROUTE_VERSION, ROUTE_METRICS,
                                             ROUTE_SLIS, ROUTE_NEIGHBOURS, ROUTE_PAGE};
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++)
        if (request->route.what == routes[i])
            return true;
    return http_endpoint_has(request, ENDPOINT_LOCAL);
}

static void on_passed(struct ledger_barrier *barrier)
{
    http_meet_done((struct http_request *)((char *)barrier - offsetof(struct http_request, barrier)));
}

static void begin_wait(struct http_request *request)
{
    http_holds_port(request, true);
    request->in_barrier = true;
    request->barrier.passed = on_passed;
    ledger_barrier_begin(request->http->server->ledger, &request->barrier);
}

/* Also true if none has begun. */
static bool end_wait(struct http_request *request)
{
    if (request->in_barrier) {
        if (!http_meet_wait(request))
            return false;
        http_holds_port(request, false);
        atomic_store(&request->meeting, HTTP_RUNNING);
        request->in_barrier = false;
    }
    request->next_barrier++;
    request->branch = ledger_branch(request->http->server->ledger);
    request->final_height = ledger_final_height(request->http->server->ledger);
    return true;
}

bool http_barrier_pass(struct http_request *request)
{
    struct api_server *server = request->http->server;
    if (!request->in_barrier && ledger_needs_barrier(server->ledger) && !is_about_this_node(request) &&
        !api_node_is_autonomous(server, server->node_name))
        begin_wait(request);
    return end_wait(request);
}

/* ---- all clients ---- */

static bool is_set(const char *text)
{
    return text && *text;
}

static bool writes(const struct http_request *request)
{
    return request->verb != API_GET && request->verb != API_LIST && request->verb != API_WATCH;
}

/* Whether the client relies on the current state of a stored object. */
static bool needs_current_state(struct http_request *request)
{
    const struct query *query = &request->query;
    const struct schema_kind *kind = request->kind;
    if (request->route.what != ROUTE_RESOURCE || request->elsewhere || !kind || kind->virtual_ ||
        programs_exempt(kind, request->route.namespace) || !strcmp(request->route.subresource, "token") ||
        http_pod_handles(request) || http_proxy_handles(request) || http_usage_handles(request))
        return false;
    if (writes(request))
        return !query->dry_run;
    if (request->verb == API_WATCH && !query->send_initial_events) /* with that, it is a streaming list */
        return false;
    return !request->by_session && !is_set(query->resource_version) && !is_set(query->continue_token);
}

/* The request may have failed for lack of an account, a right or a kind that a newer block brings. */
static bool may_have_failed_early(const struct http_request *request)
{
    int code = request->err.code;
    return code == ERR_UNAUTHORIZED || code == ERR_FORBIDDEN || code == ERR_NOT_FOUND;
}

static bool needs_quorum(struct http_request *request)
{
    if (request->err.code)
        return may_have_failed_early(request);
    return needs_current_state(request) ||
           (http_is_own_watch(request) && !is_set(request->query.resource_version));
}

static void refuse_unconfirmed(struct http_request *request)
{
    request->unconfirmed = true;
    free(request->refusal.name);
    request->refusal.name = NULL;
    consistency_refuse(request->http->server, &request->err);
}

static void begin_patient(struct http_request *request)
{
    struct api_server *server = request->http->server;
    request->consistent = request->route.what == ROUTE_RESOURCE && !request->elsewhere &&
                          consistency_applies(server, request->who->name, request->route.namespace);
    if (!request->consistent || !needs_quorum(request))
        return;
    request->barrier.mode = READ_PATIENT;
    if (request->barrier.waiter.confirmed)
        return;
    if (!ledger_is_left_behind(server->ledger))
        begin_wait(request);
    else if (!request->err.code)
        refuse_unconfirmed(request);
}

/* Whether the request may be authenticated or routed in another way now. The verb authorizes it later. */
static bool is_outdated(struct http_request *request, uint64_t height_before)
{
    struct api_server *server = request->http->server;
    if (request->err.code || request->impersonator.name)
        return request->final_height != height_before;
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    return (request->kind->custom && kinds != request->kinds) ||
           (request->who->claims && !authn_still_bound(server, request->who->claims));
}

/* An outdated request is refused in a way that makes its client repeat it. */
static bool pass_patient(struct http_request *request)
{
    const struct read_waiter *waiter = &request->barrier.waiter;
    if (!request->in_barrier)
        begin_patient(request);
    if (!request->in_barrier)
        return end_wait(request);
    uint64_t height_before = request->final_height;
    if (!end_wait(request))
        return false;
    if (waiter->alone && !ledger_is_left_behind(request->http->server->ledger))
        request->barrier.mode = READ_LENIENT;
    else if (!waiter->confirmed || is_outdated(request, height_before))
        refuse_unconfirmed(request);
    return true;
}

/* ---- programs ---- */

/* A Lease that is held through an autonomous node is renewed there in a partition, which takes reading it.
 * The rules for its writes decide. */
static bool may_hold_pinned_lease(struct http_request *request, const struct api_user *user)
{
    struct api_server *server = request->http->server;
    return renewed_kind(request->kind) && *request->route.name &&
           api_node_is_autonomous(server, json_str(user->token, "node", "name") ?: server->node_name);
}

/* Every side accepts the out-of-service taint. */
static bool may_be_taint(const struct http_request *request)
{
    return minority_may_recover(request->kind) && (request->verb == API_UPDATE || request->verb == API_PATCH);
}

static struct partition_view view_for(const struct http_request *request)
{
    struct partition_view view;
    bool has_namespace = request->kind->namespaced && *request->route.namespace;
    api_partition_view(request->http->server, has_namespace ? request->route.namespace : NULL, &view);
    return view;
}

static void refuse(struct http_request *request)
{
    const struct api_user user = api_identity_user(request->who);
    const struct partition_view view = view_for(request);
    program_refuse(request->http->server, &user, &view, &request->err);
}

/* Makes the request's barrier strict if it takes other servers to confirm it, or refuses the request. */
static void apply_programs_rule(struct http_request *request)
{
    const struct api_user user = api_identity_user(request->who);
    if (!user_is_program(&user) || !needs_current_state(request))
        return;
    struct ledger *ledger = request->http->server->ledger;
    const struct partition_view view = view_for(request);
    if (ledger_is_sole_member(ledger) || !program_needs_majority(request->http->server, &user, &view) ||
        may_hold_pinned_lease(request, &user))
        return;
    if (!view.majority && !may_be_taint(request))
        refuse(request);
    request->barrier.others =
        view.quorum || !view.majority ? 0 : view.reachable - ledger_reach(ledger).has_self;
    if (view.majority && (view.quorum || request->barrier.others))
        request->barrier.mode = READ_STRICT;
}

static bool pass_strict(struct http_request *request)
{
    struct ledger_barrier *barrier = &request->barrier;
    if (!request->in_barrier) {
        apply_programs_rule(request);
        if (barrier->mode == READ_STRICT && !barrier->waiter.confirmed)
            begin_wait(request);
    }
    if (!end_wait(request))
        return false;
    if (barrier->mode == READ_STRICT && !barrier->waiter.confirmed)
        refuse(request);
    return true;
}

bool http_barrier_pass_quorum(struct http_request *request)
{
    if (request->next_barrier == READ_PATIENT && !pass_patient(request))
        return false;
    return request->err.code || pass_strict(request);
}

/* ---- a server that is left behind ---- */

bool http_is_own_watch(const struct http_request *request)
{
    return request->route.what == ROUTE_RESOURCE && !request->elsewhere && request->verb == API_WATCH;
}

/* What a diverged server accepted would never be merged. People may still read its data. */
int http_barrier_check_server(struct http_request *request)
{
    struct api_server *server = request->http->server;
    bool refuses = http_is_own_watch(request) ? ledger_is_left_behind(server->ledger)
                                              : ledger_readiness(server->ledger) == LEDGER_DIVERGED &&
                                                    writes(request) && needs_current_state(request);
    return refuses ? partition_refuse_unready(server, &request->err) : 0;
}

/* ---- responses ---- */

bool http_barrier_pass_response(struct http_request *request)
{
    struct ledger *ledger = request->http->server->ledger;
    if (!request->barrier.passed || request->response->status == MHD_HTTP_SERVICE_UNAVAILABLE)
        return true;
    if (!request->response_held) {
        request->response_held = true;
        request->in_ledger = false;
        atomic_store(&request->meeting, HTTP_RUNNING);
        ledger_barrier_end(ledger, &request->barrier);
        if (!http_meet_wait(request))
            return false;
    }
    /* After a reorg, the height that was confirmed may be of another block. */
    const struct ledger_barrier *barrier = &request->barrier;
    if (barrier->mode == READ_LENIENT || (barrier->waiter.alone && !ledger_is_left_behind(ledger)) ||
        (barrier->waiter.confirmed && ledger_branch(ledger) == request->branch))
        return true;
    refuse_unconfirmed(request);
    if (barrier->mode == READ_STRICT)
        refuse(request);
    return true;
}

char *http_barrier_warning(struct http_request *request, int status)
{
    struct api_server *server = request->http->server;
    if (!request->consistent || status == MHD_HTTP_UNAUTHORIZED || status == MHD_HTTP_SERVICE_UNAVAILABLE ||
        !ledger_was_cut_off(server->ledger, request->started_us) ||
        (request->response && quorum_has_warned(request->response->warnings)))
        return NULL;
    return quorum_cut_off_warning(server, request->kind && writes(request));
}
