/*
 * Whether Ingresses can be served, which depends on other objects. Pure.
 *
 * The index is a JSON object, empty at first, that holds only what is needed of them. It is given the
 * objects of each resource of trouble_ingress_sources before the Ingresses are judged.
 */
#ifndef KATENA_TROUBLE_INGRESSES_H
#define KATENA_TROUBLE_INGRESSES_H

#include <jansson.h>
#include <stdbool.h>

/* Up to one whose resource is NULL. */
struct trouble_ingress_source {
    const char *group, *resource;
    void (*add)(json_t *index, const json_t *object);
};
extern const struct trouble_ingress_source trouble_ingress_sources[];

/* Adds a trouble if some path answers 503. Returns whether none does. */
bool trouble_judge_ingress(json_t *troubles, const json_t *ingress, const json_t *index);

#endif
