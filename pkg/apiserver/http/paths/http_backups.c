/*
 * GET  /katena/v1/backups       the state of each node's backup; with ?check=true, each reads its target
 * GET  /katena/v1/backups/NODE  what that node's backup contains, with ?at= and ?namespace=
 * POST /katena/v1/backups/NODE  any request of backup/service.h; without NODE, to this node
 */
#include "http/http_internal.h"

#include "cluster/backups.h"
#include "codec/json.h"

/* A backup has the Secrets and files of all tenants, past and present, so a role for all paths is not enough.
 */
static int authorize(struct api_exchange *x)
{
    return exchange_require(x, "*", "*", "*")
               ? err_wrap(&x->err, "only cluster administrators can use backups")
               : 0;
}

static int forward(struct api_exchange *x, const json_t *question)
{
    struct api_server *server = x->server;
    if (!json_is_object(question))
        return err_set(&x->err, ERR_BAD_REQUEST, "the request must be a JSON object in UTF-8");
    return backups_ask(server, *x->name ? x->name : server->node_name, question, x->out, &x->err);
}

static int backups_get(struct api_exchange *x)
{
    if (authorize(x))
        return x->err.code;
    if (*x->name) {
        json_auto_t *question =
            json_pack("{ss ss* ss*}", "action", "list", "at", exchange_argument(x, "at", NULL), "namespace",
                      exchange_argument(x, "namespace", NULL));
        return forward(x, question);
    }
    return exchange_reply(x, backups_states(x->server, !strcmp(exchange_argument(x, "check", ""), "true")));
}

static int backups_post(struct api_exchange *x)
{
    if (authorize(x))
        return x->err.code;
    json_auto_t *question = exchange_json(x);
    return forward(x, question);
}

const struct api_endpoint http_backups_endpoints[] = {
    {"GET", "backups", NULL, backups_get, .flags = ENDPOINT_ON_THREAD},
    {"POST", "backups", NULL, backups_post, .flags = ENDPOINT_ON_THREAD},
    {0},
};
