/*
 * Cooperative threads under a virtual clock. All threads of all nodes are fibers of one kernel thread; the
 * seed decides which runs next. Time jumps to the next timer when all of them wait.
 */
#ifndef KATENA_WORKLOADSIM_FIBER_H
#define KATENA_WORKLOADSIM_FIBER_H

#include <stdbool.h>
#include <stdint.h>

#define MS INT64_C(1000)
#define SECOND INT64_C(1000000)
#define NEVER INT64_MAX

struct fiber;

/* A machine. A new fiber belongs to the host of the one that creates it; NULL: the simulator itself. */
struct host {
    int64_t skew_us; /* of its wall clock */
};

/* Who waits for something. Zeroed, it is empty. */
struct wait_queue {
    struct fiber *first;
};

/* The caller becomes the first fiber. */
void fibers_begin(uint64_t seed);
/* In a child process: no fiber but the caller runs again. */
void fibers_after_fork(void);

struct fiber *fiber_spawn(struct host *host, void *(*fn)(void *), void *arg);
struct fiber *fiber_self(void);
/* What it has returned; NULL also when it was killed, or is not over by then. */
void *fiber_join(struct fiber *fiber, int64_t until_us);
bool fiber_is_over(const struct fiber *fiber);

struct host *fiber_host(void);
/* The caller goes on as a part of that host. Returns the one before. */
struct host *fiber_move_to(struct host *host);
/* Its fibers never run again, and nothing of theirs is freed. Fibers of other hosts wake up spuriously, so
 * that they notice a lock whose owner is gone. */
void fibers_kill(const struct host *host);

/* False: until_us has come. It may return true for no reason. queue may be NULL. */
bool fiber_wait(struct wait_queue *queue, int64_t until_us);
void fiber_wake_one(struct wait_queue *queue);
void fiber_wake_all(struct wait_queue *queue);
void fiber_sleep(int64_t us);
void fiber_sleep_until(int64_t until_us);
/* Lets another fiber run, now and then. */
void fiber_preempt(void);

/* Microseconds since the simulation began. */
int64_t now_us(void);
/* The same for the product: each reading takes a microsecond, so that a loop that waits for the clock ends.
 */
int64_t clock_tick_us(void);

/* ---- randomness ---- */

struct dice {
    uint64_t state;
};

uint64_t dice_next(struct dice *dice);
int64_t dice_between(struct dice *dice, int64_t low, int64_t high); /* both included */
bool dice_one_in(struct dice *dice, int n);

/* For whatever happens while the simulation runs. */
extern struct dice chance;

#endif
