/*
 * The watchdog process (guard) of a leader file. Pods keep running when katena is killed or hangs, so the
 * file would keep saying that its pod leads. Each such file therefore has a guard, which overwrites it when
 * katena exits or misses a deadline. A guard belongs to one thread.
 */
#ifndef KATENA_LEADER_ELECTION_GUARD_H
#define KATENA_LEADER_ELECTION_GUARD_H

#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define GUARD_COMMAND "leader-guard"

struct guard {
    pid_t pid; /* 0: there is none */
    int fd;
};

/* last_words are no shorter than what the file has. Deadlines are of the monotonic clock; INT64_MAX: none. */
int guard_start(struct guard *guard, int file, const char *last_words, int64_t until_us, struct err *err);
bool guard_extend(const struct guard *guard, int64_t until_us); /* false: it has ended */
/* What it is to send when it has written, if this process is gone by then (lease_release.h). */
void guard_entrust(const struct guard *guard, const struct buf *farewell);
/* To the guard this process is gone from here on, so it must never let the pod lead again. */
void guard_abandon(const struct guard *guard);
void guard_end(struct guard *guard); /* returns when it has written */

/* The process itself; returns its exit status. farewell, empty before, gets what is to be sent, if anything.
 */
int guard_run(int deadlines, int file, const char *last_words, struct buf *farewell);

#endif
