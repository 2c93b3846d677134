/* The pools of a fixture's server: http/http_share.h. */
#ifndef KATENA_TEST_HTTP_POOLS_H
#define KATENA_TEST_HTTP_POOLS_H

#include "http/http_internal.h"
#include "http_fixture.h"

static inline int64_t http_pool_held(const struct http_fixture *f, enum http_pool pool)
{
    pthread_mutex_lock(&f->server->http->lock);
    int64_t total = f->server->http->shares[pool].total;
    pthread_mutex_unlock(&f->server->http->lock);
    return total;
}

static inline void http_pool_await(const struct http_fixture *f, enum http_pool pool, int64_t total)
{
    while (http_pool_held(f, pool) != total)
        usleep(1000);
}

/* As if requests of the tenant took or returned so much. */
static inline void http_pool_add(const struct http_fixture *f, enum http_pool pool, const char *tenant,
                                 int64_t change)
{
    pthread_mutex_lock(&f->server->http->lock);
    fair_share_add(&f->server->http->shares[pool], tenant, change);
    pthread_mutex_unlock(&f->server->http->lock);
}

#endif
