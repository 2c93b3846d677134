/*
 * GET /katena/v1/history/NAME (docs/concepts/history.md):
 *
 *   object, diff   history/query.h. Every user may ask; RBAC on the objects decides what the answer has
 *   clock, peer    for `katena chain`, which reads the store in a process of its own (history/blocks.h)
 */
#include "http/extension.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "history/blocks.h"
#include "history/peers.h"
#include "history/query.h"
#include "history/resource.h"

static int read_flag(struct api_exchange *x, const char *name, bool *out)
{
    const char *value = exchange_argument(x, name, "false");
    *out = !strcmp(value, "true");
    return *out || !strcmp(value, "false")
               ? 0
               : err_set(&x->err, ERR_BAD_REQUEST, "%s takes true or false", name);
}

static int read_name(struct api_exchange *x, const char *name, const char **out)
{
    *out = exchange_argument(x, name, "");
    return strlen(*out) <= HISTORY_NAME_MAX
               ? 0
               : err_set(&x->err, ERR_BAD_REQUEST, "%s has more than %d characters", name, HISTORY_NAME_MAX);
}

static int read_time(struct api_exchange *x, const char *name, int64_t *time_us)
{
    if (!timefmt_parse(exchange_argument(x, name, ""), time_us))
        return err_set(&x->err, ERR_BAD_REQUEST, "%s takes a time in RFC 3339 format", name);
    return history_check_time(*time_us, &x->err);
}

static int answer_query(struct api_exchange *x)
{
    const bool diff = !strcmp(x->name, "diff");
    struct history_query query = {.user = &x->user};
    if (read_time(x, diff ? "since" : "at", &query.time_us) || read_name(x, "resource", &query.resource) ||
        read_name(x, "namespace", &query.namespace) || read_name(x, "name", &query.name) ||
        read_flag(x, "all", &query.all) || read_flag(x, "summary", &query.summary))
        return x->err.code;
    history_auto struct history *history = history_open(x->server);
    return (diff ? history_query_diff : history_query_object)(history, &query, x->out, &x->err);
}

static int answer_clock(struct api_exchange *x)
{
    buf_printf(x->out, "{\"aheadUs\":%lld}", (long long)history_ahead_us(x->server));
    return 0;
}

static int ask_peer(struct api_exchange *x)
{
    const char *text = exchange_argument(x, "question", "");
    json_auto_t *question = json_parse_without_nul(text, strlen(text), NULL);
    if (!json_is_object(question))
        return err_set(&x->err, ERR_BAD_REQUEST, "question takes a JSON object");
    x->type = "application/octet-stream";
    return history_peers_ask(x->server, exchange_argument(x, "node", ""), question, x->out, &x->err);
}

static const struct api_endpoint endpoints[] = {
    {"GET", "history", "object", answer_query,
     .flags = ENDPOINT_ANY_USER | ENDPOINT_ON_THREAD | ENDPOINT_READS_CHAIN},
    {"GET", "history", "diff", answer_query,
     .flags = ENDPOINT_ANY_USER | ENDPOINT_ON_THREAD | ENDPOINT_READS_CHAIN},
    {"GET", "history", "clock", answer_clock, .flags = ENDPOINT_ON_THREAD},
    {"GET", "history", "peer", ask_peer, .flags = ENDPOINT_ON_THREAD},
    {0},
};

const struct api_extension history_extension = {
    .endpoints = endpoints, .start = history_peers_start, .stop = history_peers_stop};
