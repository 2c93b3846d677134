/* See witness_plan.h. */
#include "cluster/witness_plan.h"

struct witness_plan witness_plan_begin(bool from_majority, uint32_t size)
{
    return (struct witness_plan){.wait_us = !from_majority ? WITNESS_RECONNECT_US
                                            : size > 1     ? WITNESS_SETTLE_US
                                                           : 0};
}

bool witness_plan_step(struct witness_plan *plan, int64_t answered_us, int64_t now_us)
{
    if (answered_us > plan->last_us) {
        plan->first_us = plan->first_us ?: answered_us;
        plan->last_us = answered_us;
    }
    if (plan->first_us && now_us - plan->last_us < WITNESS_LOST_US)
        return plan->last_us - plan->first_us >= plan->wait_us;
    plan->first_us = 0;
    plan->wait_us = WITNESS_RECONNECT_US;
    return false;
}
