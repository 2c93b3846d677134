/*
 * A subject names the object that a fault, a claim or a rejection is about: "NAMESPACE/NAME:KIND", only the
 * key for an Ingress, and "" for the settings. Pure.
 */
#ifndef KATENA_INGRESS_SUBJECT_H
#define KATENA_INGRESS_SUBJECT_H

#include "client/kube.h"
#include "ingress/plan.h"

/* "KIND NAMESPACE/NAME", for messages. */
struct ingress_title {
    char text[KUBE_KEY_MAX];
};
struct ingress_title ingress_subject_title(const char *subject);

/* The caller frees it. */
char *ingress_subject(enum ingress_kind kind, const char *key);

/* The object, or NULL if the world does not have it. Sets *kind in any case. */
const json_t *ingress_subject_find(const struct ingress_world *world, const char *subject,
                                   enum ingress_kind *kind);

/* A new object with only apiVersion, kind and metadata, as for an Event. The uid may be NULL. */
json_t *ingress_subject_reference(const char *subject, const char *uid);

/* "Ingress", "HTTPRoute"; only for the kinds that subjects have. */
const char *ingress_kind_name(enum ingress_kind kind);

#endif
