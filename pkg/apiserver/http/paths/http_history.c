/* See http_history.h. */
#include "http/paths/http_history.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "history/blocks.h"
#include "history/query.h"
#include "history/resource.h"
#include "http/http_share.h"

static const char *argument(struct http_request *request, const char *name)
{
    return http_argument(request, name) ?: "";
}

static int read_flag(struct http_request *request, const char *name, bool *out)
{
    const char *value = http_argument(request, name) ?: "false";
    *out = !strcmp(value, "true");
    return *out || !strcmp(value, "false")
               ? 0
               : err_set(&request->err, ERR_BAD_REQUEST, "%s takes true or false", name);
}

static int read_name(struct http_request *request, const char *name, const char **out)
{
    *out = argument(request, name);
    return strlen(*out) <= HISTORY_NAME_MAX
               ? 0
               : err_set(&request->err, ERR_BAD_REQUEST, "%s has more than %d characters", name,
                         HISTORY_NAME_MAX);
}

static int read_time(struct http_request *request, const char *name, int64_t *time_us)
{
    if (!timefmt_parse(argument(request, name), time_us))
        return err_set(&request->err, ERR_BAD_REQUEST, "%s takes a time in RFC 3339 format", name);
    return history_check_time(*time_us, &request->err);
}

static int answer_query(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    const bool diff = !strcmp(request->route.name, "diff");
    struct history_query query = {.user = &user};
    struct err err;
    if (read_time(request, diff ? "since" : "at", &query.time_us) ||
        read_name(request, "resource", &query.resource) ||
        read_name(request, "namespace", &query.namespace) || read_name(request, "name", &query.name) ||
        read_flag(request, "all", &query.all) || read_flag(request, "summary", &query.summary))
        return request->err.code;
    history_auto struct history *history = history_open(request->http->server);
    int rc = (diff ? history_query_diff : history_query_object)(history, &query, &work->body, &err);
    /* A client that does not read its answer must not keep others from the history. */
    http_share_hold(request, HTTP_POOL_CHAIN_READERS, 0);
    return rc ? err_set(&request->err, rc, "%s", err.message) : 0;
}

static int answer_clock(struct http_work *work)
{
    buf_printf(&work->body, "{\"aheadUs\":%lld}", (long long)history_ahead_us(work->request->http->server));
    return 0;
}

static int ask_peer(struct http_work *work)
{
    struct http_request *request = work->request;
    const char *text = argument(request, "question");
    json_auto_t *question = json_parse_without_nul(text, strlen(text), NULL);
    struct err err;
    if (!json_is_object(question))
        return err_set(&request->err, ERR_BAD_REQUEST, "question takes a JSON object");
    work->type = "application/octet-stream";
    int rc = history_peers_ask(request->http->server, argument(request, "node"), question, &work->body, &err);
    return rc ? err_set(&request->err, rc, "%s", err.message) : 0;
}

bool http_history_authorizes(const struct http_request *request)
{
    const struct route *route = &request->route;
    return route->what == ROUTE_HISTORY && (!strcmp(route->name, "object") || !strcmp(route->name, "diff"));
}

enum MHD_Result http_history_run(struct http_request *request)
{
    if (!strcmp(request->route.name, "clock"))
        return http_work_run(request, answer_clock);
    if (!strcmp(request->route.name, "peer"))
        return http_work_run(request, ask_peer);
    if (!http_history_authorizes(request))
        err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    else if (!http_share_hold(request, HTTP_POOL_CHAIN_READERS, 1))
        return http_work_run(request, answer_query);
    return http_reply_err(request);
}
