/* See witness_plan.h. */
#include "cluster/witness_plan.h"

struct witness_plan witness_plan_begin(bool from_majority, uint32_t size, int64_t silence_us)
{
    if (!from_majority)
        return (struct witness_plan){.wait_us = WITNESS_RECONNECT_US};
    bool peer_has_left = size == 1 && silence_us < WITNESS_SETTLE_US;
    return (struct witness_plan){.wait_us = peer_has_left ? 0 : WITNESS_SETTLE_US};
}

bool witness_plan_step(struct witness_plan *plan, int64_t answered_us, int64_t now_us)
{
    if (plan->first_us && answered_us - plan->last_us > WITNESS_LOST_US) /* this node was paused */
        *plan = (struct witness_plan){.wait_us = WITNESS_RECONNECT_US};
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
