/* See http_undo.h. */
#include "http/paths/http_undo.h"

#include "codec/json.h"
#include "http/http_audit.h"
#include "http/http_share.h"
#include "undo/undo.h"

#include <string.h>

#define INPUT_MAX 4096

static const struct endpoint {
    const char *method, *name;
    int (*call)(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);
} endpoints[] = {
    {"POST", "plan", undo_plan},           {"POST", "apply", undo_apply},
    {"POST", "finish", undo_finish},       {"GET", "changes", undo_list_changes},
    {"GET", "deleted", undo_list_deleted},
};

static const struct endpoint *endpoint_of(const struct http_request *request)
{
    for (size_t i = 0; i < sizeof(endpoints) / sizeof(*endpoints); i++)
        if (!strcmp(endpoints[i].method, request->method) && !strcmp(endpoints[i].name, request->route.name))
            return &endpoints[i];
    return NULL;
}

static json_t *read_input(struct http_request *request)
{
    const struct buf *body = &request->body;
    if (!strcmp(request->method, "GET"))
        return json_pack("{ss*}", "namespace", http_argument(request, "namespace"));
    return body->len > INPUT_MAX ? NULL : json_parse_without_nul(buf_str(body), body->len, NULL);
}

static void audit(void *request, const struct api_request *write, const struct api_response *response)
{
    http_audit_inner(request, write, response);
}

static void compute(struct http_request *request)
{
    const struct undo_caller caller = {request->http->server, api_identity_user(request->who),
                                       request->api.left, audit, request};
    json_auto_t *input = read_input(request), *output = NULL;
    struct err err;
    int rc = json_is_object(input)
                 ? endpoint_of(request)->call(&caller, input, &output, &err)
                 : err_set(&err, ERR_BAD_REQUEST, "the input must be a JSON object of at most %d bytes",
                           INPUT_MAX);
    if (rc)
        request->err = err;
    else
        json_dump_buf(&request->answer.body, output);
    http_share_hold(request, HTTP_POOL_CHAIN_READERS, 0);
    http_meet_done(request);
}

enum MHD_Result http_undo_run(struct http_request *request)
{
    if (!endpoint_of(request))
        err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    else if (!strcmp(request->method, "POST")) /* these hold a part of the history in memory */
        http_share_hold(request, HTTP_POOL_CHAIN_READERS, 1);
    if (request->err.code || !http_offload_begin(request, compute, false))
        return http_reply_err(request);
    return http_meet_wait(request) ? http_undo_resume(request) : MHD_YES;
}

enum MHD_Result http_undo_resume(struct http_request *request)
{
    http_offload_end(request);
    if (request->err.code)
        return http_reply_err(request);
    struct buf body = request->answer.body;
    return http_reply(request, MHD_HTTP_OK, "application/json", &body);
}
