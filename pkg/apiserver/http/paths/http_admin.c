/* See http_admin.h. */
#include "http/paths/http_admin.h"

#include "base/timefmt.h"
#include "context/pod_range_settings.h"
#include "codec/json.h"
#include "context/partition_state.h"
#include "health/exposure.h"
#include "request/revocations.h"

int http_revocations_list(struct http_work *work)
{
    json_auto_t *list = revocations_list(work->request->http->server->ledger);
    json_dump_buf(&work->body, list);
    return 0;
}

static json_t *unreachable_members(struct api_server *server)
{
    struct partition_state state = api_partition_state(server);
    json_t *names = json_array();
    for (size_t i = 0; i < state.count; i++)
        if (!state.members[i].reachable)
            json_array_append_new(names, json_string(state.members[i].name));
    free(state.members);
    return names;
}

int http_revocations_add(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *body = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL),
                *item = NULL;
    int rc = revocations_add(request->http->server, request->who->name, body, &item, &request->err);
    if (rc)
        return rc;
    json_object_set_new(item, "unreachable", unreachable_members(request->http->server));
    json_dump_buf(&work->body, item);
    return 0;
}

int http_pod_ranges_list(struct http_work *work)
{
    json_auto_t *status = pod_ranges_status(work->request->http->server);
    json_dump_buf(&work->body, status);
    return 0;
}

int http_pod_ranges_add(struct http_work *work)
{
    struct http_request *request = work->request;
    json_auto_t *body = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    if (json_object_size(body) != 1 || !json_str(body, "cidr"))
        return err_set(&request->err, ERR_BAD_REQUEST, "the body must be an object with the string \"cidr\"");
    return pod_ranges_add(request->http->server, json_str(body, "cidr"), &request->err)
               ?: http_pod_ranges_list(work);
}

int http_exposure_get(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    const char *since = http_argument(request, "since");
    json_auto_t *report = NULL;
    int64_t since_us = 0;
    if (since && (!timefmt_parse(since, &since_us) || since_us <= 0))
        return err_set(&request->err, ERR_BAD_REQUEST, "since must be an RFC 3339 time after 1970");
    int rc =
        exposure_report(request->http->server, &user, request->route.name, since_us, &report, &request->err);
    if (!rc)
        json_dump_buf(&work->body, report);
    return rc;
}
