/*
 * The conditions in an object's status (meta/v1, and the older forms of pods and nodes). lastTransitionTime
 * changes only with a condition's status. Pure.
 */
#ifndef KATENA_OBJECT_CONDITION_H
#define KATENA_OBJECT_CONDITION_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct condition {
    const char *type;
    bool holds;
    const char *reason, *message; /* NULL: left out */
};

/* The one of that type in a status, borrowed; NULL: none. */
json_t *condition_find(const json_t *status, const char *type);

/* A new one, the caller's, that follows old, which may be NULL. */
json_t *condition_new(const json_t *old, const struct condition *condition, int64_t now_us);
/* The same after that of an object, with the object's generation as observedGeneration. */
json_t *condition_new_observed(const json_t *object, const struct condition *condition, int64_t now_us);
/* Gives one that was made otherwise its lastTransitionTime. */
void condition_date(json_t *condition, const json_t *old, int64_t now_us);
/* Sets another time of it, such as lastProbeTime. Returns the condition. */
json_t *condition_stamp(json_t *condition, const char *member, int64_t now_us);

/* Takes a condition, and puts it in the place of that of its type in a status, or at the end. */
void condition_replace(json_t *status, json_t *condition);
/* Updates the one in a status, whose other members stay, or adds it. Returns it, borrowed. */
json_t *condition_update(json_t *status, const struct condition *condition, int64_t now_us);

/* Returns whether the object said something else; it is the last condition then. */
bool condition_set(json_t *object, const struct condition *condition, int64_t now_us);
/* The same, with the object's generation as observedGeneration. */
bool condition_set_observed(json_t *object, const struct condition *condition, int64_t now_us);
void condition_remove(json_t *object, const char *type);

#endif
