/*
 * Checks whether Ingresses can be served, which depends on other objects. Pure.
 *
 * The index is a JSON object, empty at first, that holds only what is needed of those objects. The objects of
 * each resource of problem_ingress_sources are added to it before the Ingresses are checked.
 */
#ifndef KATENA_HEALTH_INGRESSES_H
#define KATENA_HEALTH_INGRESSES_H

#include <jansson.h>
#include <stdbool.h>

/* Up to one whose resource is NULL. */
struct problem_ingress_source {
    const char *group, *resource;
    void (*add)(json_t *index, const json_t *object);
};
extern const struct problem_ingress_source problem_ingress_sources[];

/* Adds a problem if some path answers 503. Returns whether none does. */
bool problem_judge_ingress(json_t *problems, const json_t *ingress, const json_t *index);

#endif
