/*
 * The aggregation overlay: which node forwards whose load report to the producer. The live nodes are sorted
 * in the order of the round (consensus/roles.h) and split into groups of equal size; the first of each group
 * is its representative. If that fails, its group misses one round: the next has a different order. Pure.
 */
#ifndef KATENA_REBALANCE_OVERLAY_H
#define KATENA_REBALANCE_OVERLAY_H

#include <stdint.h>

#define OVERLAY_DIRECT_MAX 32 /* up to so many, each is a group by itself */
#define OVERLAY_GROUP_MAX 20
#define OVERLAY_MEMBER_S 3 /* how long a representative waits, … */
#define OVERLAY_GROUP_S 4  /* … and the producer */

uint32_t overlay_groups(uint32_t count);
/* Where a group begins; it ends where the next one would. */
uint32_t overlay_first(uint32_t count, uint32_t group);

#endif
