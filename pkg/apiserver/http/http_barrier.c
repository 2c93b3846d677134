/* See http_barrier.h. */
#include "http/http_barrier.h"

#include "context/partition.h"

#include <stddef.h>

/* Probes and scrapes come to an idle cluster too, and must be answered at once when it is in trouble. */
static bool is_about_this_node(enum route_what route)
{
    static const enum route_what routes[] = {ROUTE_NONE, ROUTE_HEALTH, ROUTE_VERSION, ROUTE_METRICS,
                                             ROUTE_SLIS, ROUTE_STATUS, ROUTE_USAGE,   ROUTE_NEIGHBOURS,
                                             ROUTE_PAGE, ROUTE_CA};
    for (size_t i = 0; i < sizeof(routes) / sizeof(*routes); i++)
        if (route == routes[i])
            return true;
    return false;
}

static void on_passed(struct ledger_barrier *barrier)
{
    http_meet_done((struct http_request *)((char *)barrier - offsetof(struct http_request, barrier)));
}

bool http_barrier_pass(struct http_request *request)
{
    struct api_server *server = request->http->server;
    if (!request->barrier.passed) {
        if (!ledger_needs_barrier(server->ledger) || is_about_this_node(request->route.what) ||
            api_node_is_autonomous(server, server->node_name))
            return true;
        http_holds_port(request, true);
        request->barrier.passed = on_passed;
        ledger_barrier_begin(server->ledger, &request->barrier);
    }
    if (!http_meet_wait(request))
        return false;
    http_holds_port(request, false);
    atomic_store(&request->meeting, HTTP_RUNNING);
    return true;
}

bool http_barrier_pass_response(struct http_request *request)
{
    if (!request->barrier.passed || request->response_held)
        return true;
    request->response_held = true;
    request->in_ledger = false;
    atomic_store(&request->meeting, HTTP_RUNNING);
    ledger_barrier_end(request->http->server->ledger, &request->barrier);
    return http_meet_wait(request);
}
