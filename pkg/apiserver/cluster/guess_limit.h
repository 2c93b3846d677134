/*
 * Limits guesses of the server token. An attempt counts as a wrong guess for a day, unless its node then
 * proves the token. Each address has GUESS_FREE attempts, and then waits twice as long after each, so that
 * one misconfigured node does not use up the GUESS_MAX of all. Pure; the caller locks.
 */
#ifndef KATENA_CLUSTER_GUESS_LIMIT_H
#define KATENA_CLUSTER_GUESS_LIMIT_H

#include <stddef.h>
#include <stdint.h>

#define GUESS_FREE 5
#define GUESS_MAX 500
#define GUESS_WINDOW_S 86400
#define GUESS_DELAY_MIN_S 5
#define GUESS_DELAY_MAX_S 900

/* Who makes an attempt: hashes of its address and of its node key. */
struct guesser {
    uint64_t address, key;
};

/* All zero: no attempts. */
struct guess_limit {
    size_t count;
    struct {
        struct guesser who;
        int64_t time_s;
    } attempts[GUESS_MAX]; /* the oldest first */
};

/* Counts an attempt and returns 0, or returns the seconds after which it would. now_s never decreases. */
int64_t guess_limit_take(struct guess_limit *limit, struct guesser who, int64_t now_s);

/* Forgets the attempts of a node that has proved the token. */
void guess_limit_forget(struct guess_limit *limit, struct guesser who);

#endif
