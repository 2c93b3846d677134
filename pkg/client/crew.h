/*
 * Threads that work for many, and must not all be lost to one webhook.
 *
 * A call of the client returns within a block's time, unless admission asks somebody outside: then it may
 * take half a minute. A member of a crew whose call begins such a wait is relieved: a new thread takes its
 * place, and it ends when it has done the work at hand.
 */
#ifndef KATENA_CLIENT_CREW_H
#define KATENA_CLIENT_CREW_H

#include <stdbool.h>

#define CREW_THREADS_MAX 256 /* with those that are relieved; then nobody is */

struct crew;

/* Runs work on that many threads. It returns when its owner stops, or when crew_relieved says so. NULL: there
 * is no thread to be had. */
struct crew *crew_start(int size, void (*work)(void *arg), void *arg);
/* Waits until all have returned, and frees. NULL: nothing. */
void crew_join(struct crew *crew);

/* Whether another thread has taken the place of this one. */
bool crew_relieved(void);

/* For the API: the request of this thread begins to wait for somebody outside. */
void crew_waits(void);
/* For threads of other pools: what crew_waits is to call on this one. */
void crew_on_wait(void (*fn)(void *arg), void *arg);

#endif
