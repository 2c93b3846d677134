/*
 * GET /katena/v1/volumes/NAME: the files in which a retained volume differs from its claim's
 * (replication/diff.h). ?node= names the node that compares them; the default is this node. With ?probe=true
 * no file is read, and it fails only if a node cannot take part. With ?measure=true, for any volume of a
 * built-in class: the "bytes" and "inodes" that its files take in an image, and whether it is "onBtrfs".
 */
#include "http/http_internal.h"

#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "object/storage.h"

#define PATIENCE_S 120

/* A role for all paths is not to show what volumes hold: it takes the right to mount any of them. */
static int volumes_diff(struct api_exchange *x)
{
    struct api_server *server = x->server;
    const char *node = exchange_argument(x, "node", server->node_name);
    bool probe = !strcmp(exchange_argument(x, "probe", ""), "true");
    bool measure = !strcmp(exchange_argument(x, "measure", ""), "true");
    json_auto_t *question = json_pack("{ss sb sb}", "volume", x->name, "probe", probe, "measure", measure),
                *answer = NULL;
    if (exchange_require(x, "create", "", "pods"))
        return x->err.code;
    if (!question || !*x->name || !server->neighbours)
        return err_set(&x->err, ERR_NOT_FOUND, "there is no such volume");
    json_auto_t *agent = agent_find(server, node); /* it may not list the files of other nodes */
    node = agent ? server->node_name : node;
    int rc = peer_rpc_ask_json(server->neighbours, node, STORAGE_DIFF_SERVICE, question, PATIENCE_S, &answer,
                               &x->err);
    if (rc == ERR_METHOD)
        return err_set(&x->err, ERR_BAD_REQUEST, "node %s runs an earlier release, or has storage disabled",
                       node);
    if (!rc)
        json_dump_buf(x->out, answer);
    return rc;
}

const struct api_endpoint http_volumes_endpoints[] = {
    {"GET", "volumes", NULL, volumes_diff, .flags = ENDPOINT_ON_THREAD},
    {0},
};
