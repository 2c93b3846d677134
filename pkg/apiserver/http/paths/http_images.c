/* See http_images.h. */
#include "http/paths/http_images.h"

#include "blob/peer_rpc.h"
#include "codec/json.h"

#define SERVICE "images"
#define LIST_PATIENCE_S 30
#define CHANGE_PATIENCE_S (4 * 3600) /* gigabytes, onto an SD card */

/* A role for all paths is not enough: it takes the right to do the same to all Nodes. */
static int authorize(struct http_request *request, const char *verb)
{
    struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes nodes = {
        .verb = verb, .group = "", .resource = "nodes", .subresource = "", .namespace = "", .name = ""};
    return api_authorize(request->http->server, &user, &nodes, &request->err);
}

static int ask(struct http_work *work, const json_t *question, int patience_s)
{
    struct http_request *request = work->request;
    struct api_server *server = request->http->server;
    const char *node = *request->route.name ? request->route.name : server->node_name;
    json_auto_t *answer = NULL;
    int rc = server->neighbours ? peer_rpc_ask_json(server->neighbours, node, SERVICE, question, patience_s,
                                                    &answer, &request->err)
                                : ERR_METHOD;
    if (rc == ERR_METHOD)
        return err_set(&request->err, ERR_NOT_ACCEPTABLE,
                       "it is still starting, runs no pods, or runs an earlier release");
    if (!rc)
        json_dump_buf(&work->body, answer);
    return rc;
}

int http_images_list(struct http_work *work)
{
    json_auto_t *question = json_pack("{ss}", "action", "list");
    return authorize(work->request, "list") ?: ask(work, question, LIST_PATIENCE_S);
}

int http_images_change(struct http_work *work)
{
    struct http_request *request = work->request;
    if (authorize(request, "delete"))
        return request->err.code;
    json_auto_t *question = json_parse_without_nul(buf_str(&request->body), request->body.len, NULL);
    return json_is_object(question)
               ? ask(work, question, CHANGE_PATIENCE_S)
               : err_set(&request->err, ERR_BAD_REQUEST, "the body must be a JSON object");
}
