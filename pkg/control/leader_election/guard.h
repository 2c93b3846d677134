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

/* final_text is no shorter than the file. Deadlines are of the monotonic clock; INT64_MAX: none. */
int guard_start(struct guard *guard, int file, const char *final_text, int64_t until_us, struct err *err);
bool guard_extend(const struct guard *guard, int64_t until_us); /* false: it has ended */
/* The lease release that it sends after writing the file, if this process has exited by then
 * (lease_release.h). */
void guard_set_release(const struct guard *guard, const struct buf *release);
/* To the guard this process is gone from here on, so it must never let the pod lead again. */
void guard_abandon(const struct guard *guard);
void guard_end(struct guard *guard); /* returns when it has written */

/* The process itself; returns its exit status. release, empty before, gets the lease release to send, if any.
 */
int guard_run(int deadlines, int file, const char *final_text, struct buf *release);

#endif
