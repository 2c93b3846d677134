/*
 * Exponential backoff for things that keep failing: one second after the first failure, then doubling up to
 * 15 minutes. It is reset after 30 minutes without a failure. Any thread.
 */
#ifndef KATENA_CONTROLLER_BACKOFF_H
#define KATENA_CONTROLLER_BACKOFF_H

#include <jansson.h>
#include <pthread.h>
#include <stdint.h>

struct backoffs {
    pthread_mutex_t lock;
    json_t *items; /* name -> [when it failed last, how long to wait from then on] */
};

void backoffs_init(struct backoffs *d);
void backoffs_free(struct backoffs *d);
/* Asks whether to go on with something that has failed. 0: yes, and that counts as a time; else for how long
 * not. */
int64_t backoffs_ask(struct backoffs *d, const char *name, int64_t now_us);

#endif
