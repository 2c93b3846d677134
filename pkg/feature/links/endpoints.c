/*
 * The paths of links between clusters (links/links.h).
 *
 *     POST /katena/v1/link                     for linked clusters, whom the body authenticates
 *     POST /katena/v1/links/identity           for users, by RBAC
 *     GET  /katena/v1/links/anchors?link=NAME
 *     GET  /katena/v1/links/verify[?link=NAME]
 */
#include "http/extension.h"

#include "codec/json.h"
#include "links/links.h"

/* A client that is no linked cluster gets no thread. */
static int admit_cluster(struct api_exchange *x)
{
    return links_authenticate(x->state, x->body, &x->err);
}

static int serve_cluster(struct api_exchange *x)
{
    x->type = "application/octet-stream";
    return links_serve(x->state, x->body, x->out, &x->err);
}

static int identity(struct api_exchange *x)
{
    return exchange_reply(x, links_identity(x->state, &x->err));
}

static int anchors(struct api_exchange *x)
{
    return exchange_reply(x, links_holdings(x->state, exchange_argument(x, "link", ""), &x->err));
}

static int verify(struct api_exchange *x)
{
    return exchange_reply(x, links_audit(x->state, exchange_argument(x, "link", NULL), &x->err));
}

static const struct api_endpoint endpoints[] = {
    {"POST", "link", "", serve_cluster, .flags = ENDPOINT_PUBLIC | ENDPOINT_ON_THREAD, admit_cluster},
    {"POST", "links", "identity", identity, .flags = ENDPOINT_ON_THREAD},
    {"GET", "links", "anchors", anchors, .flags = ENDPOINT_ON_THREAD},
    {"GET", "links", "verify", verify, .flags = ENDPOINT_ON_THREAD},
    {0},
};

const struct api_extension links_extension = {.endpoints = endpoints, .start = links_new, .stop = links_free};
