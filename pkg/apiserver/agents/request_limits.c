/* Limits the rate of each agent's requests. The buckets outlast its connections. */
#include "agents/agents_internal.h"

#include "base/clock.h"
#include "context/rate_limit.h"

#include <sys/param.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define REQUESTS_PER_S 50 /* as a kubelet limits itself */
#define KIB_PER_S 64
#define REQUEST_BURST_US (16 * SECOND_US)
#define WAIT_MAX_US (5 * SECOND_US)
#define RENEWAL_BURST_US (100 * SECOND_US)

void agents__init_limits(struct agents *a)
{
    a->requests = rate_limit_new(REQUEST_BURST_US);
    a->renewals = rate_limit_new(RENEWAL_BURST_US);
}

struct rate_limit *agents_renewal_limit(struct agents *a)
{
    return a->renewals;
}

int agents_charge(struct agents *a, const char *name, size_t bytes, bool may_block, struct err *err)
{
    int64_t cost_us = MAX(SECOND_US / REQUESTS_PER_S, (int64_t)bytes * SECOND_US / 1024 / KIB_PER_S);
    int64_t wait_us =
        rate_limit_charge(a->requests, name, cost_us, may_block ? WAIT_MAX_US : 0, clock_mono_us());
    if (wait_us < 0)
        return err_set(err, ERR_TOO_MANY, "agent %s exceeds %d requests or %d KiB a second: try again later",
                       name, REQUESTS_PER_S, KIB_PER_S);
    if (wait_us)
        usleep((useconds_t)wait_us);
    return 0;
}
