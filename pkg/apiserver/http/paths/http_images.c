/*
 * /katena/v1/images/NODE: the images of a node; without a name, of this one. GET lists them. POST passes its
 * body on to the node's service (IMAGES_SERVICE of image/images.h).
 */
#include "http/http_internal.h"

#include "blob/peer_rpc.h"
#include "codec/json.h"

#define SERVICE "images"
#define LIST_PATIENCE_S 30
#define CHANGE_PATIENCE_S (4 * 3600) /* gigabytes, onto an SD card */

static int ask(struct api_exchange *x, const json_t *question, int patience_s)
{
    struct api_server *server = x->server;
    const char *node = *x->name ? x->name : server->node_name;
    json_auto_t *answer = NULL;
    int rc = server->neighbours ? peer_rpc_ask_json(server->neighbours, node, SERVICE, question, patience_s,
                                                    &answer, &x->err)
                                : ERR_METHOD;
    if (rc == ERR_METHOD)
        return err_set(&x->err, ERR_NOT_ACCEPTABLE,
                       "it is still starting, runs no pods, or runs an earlier release");
    if (!rc)
        json_dump_buf(x->out, answer);
    return rc;
}

/* A role for all paths is not enough: it takes the right to do the same to all Nodes. */
static int images_list(struct api_exchange *x)
{
    json_auto_t *question = json_pack("{ss}", "action", "list");
    return exchange_require(x, "list", "", "nodes") ?: ask(x, question, LIST_PATIENCE_S);
}

static int images_change(struct api_exchange *x)
{
    if (exchange_require(x, "delete", "", "nodes"))
        return x->err.code;
    json_auto_t *question = exchange_json(x);
    return json_is_object(question) ? ask(x, question, CHANGE_PATIENCE_S)
                                    : err_set(&x->err, ERR_BAD_REQUEST, "the body must be a JSON object");
}

const struct api_endpoint http_images_endpoints[] = {
    {"GET", "images", NULL, images_list, .flags = ENDPOINT_ON_THREAD},
    {"POST", "images", NULL, images_change, .flags = ENDPOINT_ON_THREAD},
    {0},
};
