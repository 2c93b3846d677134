/*
 * Who brings whose report to the producer. The live nodes stand in the order of the round
 * (consensus/roles.h), which is cut into groups of equal size; the first of each is its representative. One
 * that fails costs its group a round: the next has another order. Pure.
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
