/*
 * The two parts of admission_mutate: policies, then webhooks. Each has a second round, for those that ask to
 * be reinvoked and have not seen the object as it is. call->admission.changes counts what they change. On the
 * request's thread; errors are in call->err.
 */
#ifndef KATENA_ADMISSION_MUTATION_H
#define KATENA_ADMISSION_MUTATION_H

#include "admission/admission.h"

/* *invoked begins as NULL and is the caller's: it is what the second round needs to know of the first. */
int mutation_run_policies(struct api_call *call, json_t *object, json_t **invoked, bool second_round);

/* The webhooks of one request: by the names of their configurations, then as those list them. */
struct webhook_turns {
    struct compiled_set *set;
    struct turn *items;
    size_t count;
};

/* turns begins as zeros, and must be freed also after an error. */
int mutation_run_webhooks(struct api_call *call, json_t *object, struct webhook_turns *turns,
                          bool second_round);
void webhook_turns_free(struct webhook_turns *turns);

#endif
