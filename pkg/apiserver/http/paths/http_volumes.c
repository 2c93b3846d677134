/* See http_volumes.h. */
#include "http/paths/http_volumes.h"

#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "object/storage.h"

#define PATIENCE_S 120

/* A role for all paths is not to show what volumes hold: it takes the right to mount any of them. */
static int authorize(struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes mounts = {
        .verb = "create", .group = "", .resource = "pods", .subresource = "", .namespace = "", .name = ""};
    return api_authorize(request->http->server, &user, &mounts, &request->err);
}

int http_volumes_diff(struct http_work *work)
{
    struct http_request *request = work->request;
    struct api_server *server = request->http->server;
    const char *node = http_argument(request, "node") ?: server->node_name;
    bool probe = !strcmp(http_argument(request, "probe") ?: "", "true");
    json_auto_t *question = json_pack("{ss sb}", "volume", request->route.name, "probe", probe),
                *answer = NULL;
    if (authorize(request))
        return request->err.code;
    if (!question || !*request->route.name || !server->neighbours)
        return err_set(&request->err, ERR_NOT_FOUND, "there is no such volume");
    int rc = peer_rpc_ask_json(server->neighbours, node, STORAGE_DIFF_SERVICE, question, PATIENCE_S, &answer,
                               &request->err);
    if (rc == ERR_METHOD)
        return err_set(&request->err, ERR_BAD_REQUEST,
                       "node %s runs an earlier release, or has storage disabled", node);
    if (!rc)
        json_dump_buf(&work->body, answer);
    return rc;
}
