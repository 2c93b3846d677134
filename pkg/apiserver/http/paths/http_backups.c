/* See http_backups.h. */
#include "http/paths/http_backups.h"

#include "cluster/backups.h"
#include "codec/json.h"

/* A backup has the Secrets and files of all tenants, past and present, so a role for all paths is not enough.
 */
static int authorize(struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes everything = {
        .verb = "*", .group = "*", .resource = "*", .subresource = "", .namespace = "", .name = ""};
    if (api_authorize(request->http->server, &user, &everything, &request->err))
        return err_wrap(&request->err, "only cluster administrators can use backups");
    return 0;
}

static int forward(struct http_work *work, const json_t *question)
{
    struct http_request *request = work->request;
    struct api_server *server = request->http->server;
    if (!json_is_object(question))
        return err_set(&request->err, ERR_BAD_REQUEST, "the request must be a JSON object in UTF-8");
    return backups_ask(server, *request->route.name ? request->route.name : server->node_name, question,
                       &work->body, &request->err);
}

int http_backups_get(struct http_work *work)
{
    struct http_request *request = work->request;
    if (authorize(request))
        return request->err.code;
    if (*request->route.name) {
        json_auto_t *question =
            json_pack("{ss ss* ss*}", "action", "list", "at", http_argument(request, "at"), "namespace",
                      http_argument(request, "namespace"));
        return forward(work, question);
    }
    json_auto_t *states = backups_states(request->http->server);
    json_dump_buf(&work->body, states);
    return 0;
}

int http_backups_post(struct http_work *work)
{
    struct http_request *request = work->request;
    if (authorize(request))
        return request->err.code;
    json_auto_t *question = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    return forward(work, question);
}
