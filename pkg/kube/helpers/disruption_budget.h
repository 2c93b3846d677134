/*
 * Evaluates PodDisruptionBudgets for all components that honor them: the API server on eviction, the
 * scheduler on preemption, and the controller that counts the pods. Pure.
 */
#ifndef KATENA_HELPERS_DISRUPTION_BUDGET_H
#define KATENA_HELPERS_DISRUPTION_BUDGET_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Whether a budget is for the pods of its namespace that have these labels (NULL: none). */
bool budget_covers(const json_t *budget, const json_t *labels);
/* Those of a list (NULL: none) that are for a pod, as a new one. */
json_t *budgets_of(const json_t *all, const json_t *pod);

/* Sets how many pods may be evicted now, and the condition that tells of it. */
void budget_allow(json_t *status, int64_t disruptions, int64_t now_us);

/* Sets that none may be, since the budget could not be counted. */
void budget_fail(json_t *status, const char *why, int64_t now_us);

#endif
