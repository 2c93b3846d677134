/*
 * A subject names an object that a fault or a rejection is about: "KIND KEY", only the key for an Ingress,
 * and "" for the settings. Pure.
 */
#ifndef KATENA_INGRESS_SUBJECT_H
#define KATENA_INGRESS_SUBJECT_H

#include "ingress/plan.h"

/* The caller frees it. */
char *ingress_subject(enum ingress_kind kind, const char *key);

/* The object, or NULL if the world does not have it. Sets *kind in any case. */
const json_t *ingress_subject_find(const struct ingress_world *world, const char *subject,
                                   enum ingress_kind *kind);

/* "Ingress", "HTTPRoute"; only for the kinds that subjects have. */
const char *ingress_kind_name(enum ingress_kind kind);

#endif
