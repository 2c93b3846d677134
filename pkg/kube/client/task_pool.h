/*
 * Creates the thread pool of a node agent, whose tasks write through an API client and may block for a long
 * time. One thread always stays alive for the pool's timers.
 */
#ifndef KATENA_CLIENT_TASK_POOL_H
#define KATENA_CLIENT_TASK_POOL_H

#include "base/thread_pool.h"
#include "client/stack.h"

static inline struct pool *task_pool_new(const char *name)
{
    return pool_new(&(struct pool_options){.thread = {.name = name, .stack_size = CLIENT_STACK_SIZE},
                                           .threads_max = 256,
                                           .idle_us = 5 * INT64_C(1000000),
                                           .keep_one = true});
}

#endif
