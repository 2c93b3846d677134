/*
 * A pool for many concurrent HTTP requests, to servers that may never respond.
 *
 * Requests for one URL with the same options share a lane: one thread, its connections, and its own limits.
 * So a slow server delays only its own callers, and tenants share each limit (base/fair_share.h). A lane
 * starts with its first request and ends after it has been idle for a while, so an unused pool has no thread.
 *
 * Threads: any.
 */
#ifndef KATENA_HTTPS_POOL_H
#define KATENA_HTTPS_POOL_H

#include "https/https.h"

#define HTTPS_POOL_LANES_MAX 256
#define HTTPS_LANE_CONNECTIONS_MAX 64   /* further requests wait for one, and their time runs */
#define HTTPS_LANE_REQUESTS_MAX 1024    /* with those that wait, … */
#define HTTPS_LANE_BYTES_MAX (32 << 20) /* … and their bodies */

struct https_pool;

struct https_pool *https_pool_new(void);
/* Returns at a moment when no request is under way, or after that time. */
void https_pool_await_lull(struct https_pool *pool, int64_t timeout_us);
/* Ends all requests with ERR_GONE and takes no more; returns when nobody is called any more. */
void https_pool_stop(struct https_pool *pool);
void https_pool_free(struct https_pool *pool); /* stops it, too */

/* On the lane's thread; must not block. err->code is as https_do returns it. The answer's body may be taken.
 */
typedef void (*https_done_fn)(void *arg, struct https_answer *answer, const struct err *err);

/* Has done called once, unless an error is returned: ERR_TOO_MANY beyond the bounds, ERR_GONE when the pool
 * has stopped. The request has a time limit. Nothing is borrowed. */
int https_pool_send(struct https_pool *pool, const struct https_options *options,
                    const struct https_request *request, https_done_fn done, void *arg, struct err *err);
/* The same within the share of a tenant. NULL or "": it may take the whole lane. */
int https_pool_send_for(struct https_pool *pool, const char *tenant, const struct https_options *options,
                        const struct https_request *request, https_done_fn done, void *arg, struct err *err);

#endif
