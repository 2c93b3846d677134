/* See http_share.h. */
#include "http/http_share.h"

#include "base/mem.h"
#include "context/tenant.h"

#define RESERVE_DIVISOR 16
#define STREAM_DESCRIPTORS 3 /* a socket pair, and the runtime, a log or another server */

static const struct {
    int64_t size;
    const char *what;
} pools[HTTP_POOLS] = {
    [HTTP_POOL_CONNECTIONS] = {0, "connections"}, /* http->connections_max */
    [HTTP_POOL_BODIES] = {64 << 20, "large requests"},
    [HTTP_POOL_ANSWERS] = {128 << 20, "unread large responses"},
    [HTTP_POOL_PAGES] = {64 << 20, "unread pages of lists"},
    [HTTP_POOL_LISTS] = {512, "long lists"},
    [HTTP_POOL_RELAYS] = {512, "requests that wait for another server"},
    [HTTP_POOL_WORKERS] = {256, "requests in progress"},
    [HTTP_POOL_FINALS] = {4096, "requests that wait for final blocks"},
    [HTTP_POOL_CHAIN_READERS] = {4, "readers of the chain"},
};

static bool is_administrator(struct http_request *request)
{
    static const struct rbac_attributes everything = {
        .verb = "*", .group = "*", .resource = "*", .subresource = "", .namespace = "", .name = ""};
    const struct api_user user = api_identity_user(request->who);
    return !api_authorize(request->http->server, &user, &everything, NULL);
}

/* The lock is held. Administrators' connections are limited where they are accepted (http_server.c). */
static bool fits(const struct api_http *http, enum http_pool pool, const char *tenant, int64_t more,
                 bool exempt)
{
    const struct fair_share *share = &http->shares[pool];
    int64_t size = pools[pool].size ?: http->connections_max;
    if (exempt)
        return pool == HTTP_POOL_CONNECTIONS || share->total + more <= size;
    return fair_share_allows(share, tenant, more, size - size / RESERVE_DIVISOR);
}

static bool try_add(struct api_http *http, enum http_pool pool, const char *tenant, int64_t change,
                    bool exempt)
{
    pthread_mutex_lock(&http->lock);
    bool added = change < 0 || fits(http, pool, tenant, change, exempt);
    if (added)
        fair_share_add(&http->shares[pool], tenant, change);
    pthread_mutex_unlock(&http->lock);
    return added;
}

static int add(struct http_request *request, enum http_pool pool, const char *tenant, int64_t change)
{
    if (try_add(request->http, pool, tenant, change, false) ||
        (is_administrator(request) && try_add(request->http, pool, tenant, change, true)))
        return 0;
    return err_set(
        &request->err, ERR_TOO_MANY, "too many %s for %s, please try again later", pools[pool].what,
        tenant_is_namespace(request->who->name) ? "this namespace's service accounts" : "this user");
}

/* ---- connections ---- */

void http_share_release(struct api_http *http, struct http_connection *connection)
{
    if (connection->tenant)
        fair_share_add(&http->shares[HTTP_POOL_CONNECTIONS], connection->tenant, -1);
    free(connection->tenant);
    connection->tenant = NULL;
}

int http_share_take(struct http_request *request)
{
    struct api_http *http = request->http;
    struct http_connection *connection = request->connection;
    mem_auto char *tenant = tenant_of(request->who->name);
    if (connection->tenant && !strcmp(connection->tenant, tenant))
        return 0;
    int code = add(request, HTTP_POOL_CONNECTIONS, tenant, 1);
    request->closes |= code != 0;
    pthread_mutex_lock(&http->lock);
    http_share_release(http, connection);
    connection->tenant = code ? NULL : mem_strdup(tenant);
    pthread_mutex_unlock(&http->lock);
    return code;
}

/* ---- what requests hold ---- */

int http_share_hold(struct http_request *request, enum http_pool pool, size_t amount)
{
    if (amount == request->held[pool])
        return 0;
    mem_auto char *tenant = tenant_of(request->who->name);
    int code = add(request, pool, tenant, (int64_t)amount - (int64_t)request->held[pool]);
    if (!code)
        request->held[pool] = amount;
    return code;
}

int http_share_hold_stream(struct http_request *request)
{
    return http_share_hold(request, HTTP_POOL_CONNECTIONS, STREAM_DESCRIPTORS);
}

void http_share_end(struct http_request *request)
{
    for (enum http_pool pool = 0; pool < HTTP_POOLS; pool++)
        http_share_hold(request, pool, 0);
}
