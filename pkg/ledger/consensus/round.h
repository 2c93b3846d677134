/*
 * The numbers of the rounds in which checkpoint votes are cast.
 *
 * A *coarse* round is one of the clock: the time divided by the length of a round. A voter votes once in a
 * round, so finality then takes two of them.
 *
 * From PROGRAM_LEVEL_STAGED on, rounds are *fine*: each microsecond has two, one in which the block of that
 * time can be justified and one in which it can be finalized. They come after all coarse ones. Safety asks
 * only for the order of rounds, so it holds across the change.
 */
#ifndef KATENA_CONSENSUS_ROUND_H
#define KATENA_CONSENSUS_ROUND_H

#include <stdbool.h>
#include <stdint.h>

#define ROUND_FINE (UINT64_C(1) << 62)

static inline bool round_is_fine(uint64_t round)
{
    return round >= ROUND_FINE;
}

/* The first one of a microsecond. */
static inline uint64_t round_fine(int64_t time_us)
{
    return ROUND_FINE + 2 * (uint64_t)time_us;
}

/* Of a fine round. */
static inline uint64_t round_time_us(uint64_t round)
{
    return (round - ROUND_FINE) / 2;
}

#endif
