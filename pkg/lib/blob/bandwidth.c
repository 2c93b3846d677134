/* See bandwidth.h. */
#include "blob/peer_rpc_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/metric.h"

#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define PIECES_PER_S 4
#define BURST_US (SECOND_US / PIECES_PER_S) /* so much unused time can be made up for */
#define ACCOUNTS_MAX 4096
#define PEER_NAME_MAX 253

void bandwidth_limit_by(struct peer_rpc *n, bandwidth_limits_fn fn, void *arg)
{
    n->limits = fn;
    n->limits_arg = arg;
}

static void refresh_limits(struct bandwidth_flow *flow)
{
    if (!flow->n || !flow->n->limits || clock_mono_us() < flow->expires_us)
        return;
    flow->limits = flow->n->limits(flow->n->limits_arg, flow->peer);
    flow->expires_us = clock_mono_us() + SECOND_US;
}

size_t bandwidth_piece(struct bandwidth_flow *flow, size_t len)
{
    refresh_limits(flow);
    int64_t rate = MIN(flow->limits.own ?: INT64_MAX, flow->limits.peer ?: INT64_MAX);
    return (size_t)MIN((uint64_t)len, (uint64_t)rate / PIECES_PER_S + 1);
}

/* With the lock. Peers beyond the maximum share the last account. */
static struct bandwidth_account *account_of(struct peer_rpc *n, const char *peer)
{
    struct bandwidth_account **at = &n->accounts;
    for (size_t count = 1; *at && count < ACCOUNTS_MAX && strncmp((*at)->peer, peer, PEER_NAME_MAX) != 0;
         count++)
        at = &(*at)->next;
    if (!*at) {
        *at = mem_zalloc(sizeof(**at));
        (*at)->peer = mem_printf("%.*s", PEER_NAME_MAX, peer);
    }
    return *at;
}

/* Returns how long to wait. */
static int64_t charge(struct bandwidth_account *account, enum bandwidth_direction direction, size_t len,
                      int64_t rate)
{
    int64_t now_us = clock_mono_us(), *busy_until_us = &account->busy_until_us[direction];
    account->bytes[direction] += len;
    if (!rate)
        return 0;
    *busy_until_us = MAX(*busy_until_us, now_us - BURST_US) + (int64_t)len * SECOND_US / rate;
    return *busy_until_us - now_us;
}

void bandwidth_charge_by(struct peer_rpc *n, bandwidth_charge_fn fn)
{
    n->charge = fn;
}

int64_t bandwidth_charge(struct bandwidth_flow *flow, size_t len)
{
    struct peer_rpc *n = flow->n;
    if (n->charge)
        return n->charge(n->limits_arg, flow, len);
    refresh_limits(flow);
    pthread_mutex_lock(&n->lock);
    int64_t own_us = charge(&n->own_account, flow->direction, len, flow->limits.own);
    int64_t peer_us =
        flow->peer ? charge(account_of(n, flow->peer), flow->direction, len, flow->limits.peer) : 0;
    pthread_mutex_unlock(&n->lock);
    return MAX(own_us, peer_us);
}

void bandwidth_spend(struct bandwidth_flow *flow, size_t len)
{
    int ms = flow->n ? (int)(bandwidth_charge(flow, len) / 1000) : 0;
    if (ms > 0)
        peer_rpc__wait(flow->n, -1, 0, ms, NULL);
}

void bandwidth_metrics(struct peer_rpc *n, struct buf *out)
{
    static const struct metric bytes =
        METRIC("katena_peer_transfer_bytes", "counter", "peer direction",
               "Bytes of images, replicas and other files that were exchanged with the peer.");
    metric_put_header(out, &bytes);
    pthread_mutex_lock(&n->lock);
    for (const struct bandwidth_account *a = n->accounts; a; a = a->next) {
        metric_put(out, &bytes, METRIC_LABELS(a->peer, "sent"), (double)a->bytes[BANDWIDTH_SENT]);
        metric_put(out, &bytes, METRIC_LABELS(a->peer, "received"), (double)a->bytes[BANDWIDTH_RECEIVED]);
    }
    pthread_mutex_unlock(&n->lock);
}

void bandwidth__free(struct peer_rpc *n)
{
    for (struct bandwidth_account *a; (a = n->accounts);) {
        n->accounts = a->next;
        free(a->peer);
        free(a);
    }
}
