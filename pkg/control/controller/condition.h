/* Conditions of the common form (meta/v1) in an object's status. Pure. */
#ifndef KATENA_CONTROLLER_CONDITION_H
#define KATENA_CONTROLLER_CONDITION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct condition {
    const char *type;
    bool holds;
    const char *reason, *message;
};

/* Returns whether the object said something else. The time changes only with the status. */
bool condition_set(json_t *object, const struct condition *condition, int64_t now_us);
/* The same, with the object's generation as observedGeneration. */
bool condition_set_observed(json_t *object, const struct condition *condition, int64_t now_us);
void condition_remove(json_t *object, const char *type);

#endif
