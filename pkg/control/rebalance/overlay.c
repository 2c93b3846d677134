/* See overlay.h. */
#include "rebalance/overlay.h"

uint32_t overlay_groups(uint32_t count)
{
    return count <= OVERLAY_DIRECT_MAX ? count : (count + OVERLAY_GROUP_MAX - 1) / OVERLAY_GROUP_MAX;
}

uint32_t overlay_first(uint32_t count, uint32_t group)
{
    return count <= OVERLAY_DIRECT_MAX ? group : count * group / overlay_groups(count);
}
