/* The resource that a word such as deploy, Deployment or deployments.apps means, now or in the past. */
#ifndef KATENA_HISTORY_RESOURCE_H
#define KATENA_HISTORY_RESOURCE_H

#include "history/history.h"

#define HISTORY_NAME_MAX 253

/* As its objects are stored. */
struct history_resource {
    char group[HISTORY_NAME_MAX + 1], plural[HISTORY_NAME_MAX + 1];
    bool namespaced;
};

/* Looks at the built-in kinds, then at the CustomResourceDefinitions, then at those that were deleted after
 * since_us. history NULL: only at the built-in kinds. ERR_BAD_REQUEST: there is none. */
int history_resource_find(struct history *history, const char *word, int64_t since_us,
                          struct history_resource *out, struct err *err);

#endif
