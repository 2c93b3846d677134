/*
 * Matches requests against the rules of a webhook or a policy. `object` is that of the admission step, and
 * NULL for a deletion. On the request's thread.
 */
#ifndef KATENA_ADMISSION_MATCH_H
#define KATENA_ADMISSION_MATCH_H

#include "admission/admission.h"
#include "object/selector/selector.h"

#define ADMISSION_GROUP "admissionregistration.k8s.io"

/* What none of them has a say about: themselves, so that a bad one can be taken away, and what the API writes
 * of its own accord, so that a node starts and histories merge. */
bool match_is_exempt(const struct api_call *call);
/* Whether it is exempt, or the cluster has neither webhooks nor policies: one look into the store for all. */
bool match_is_nobody(struct api_call *call);

/* Whether "pods", "pods/status" or the same with stars names a resource and its subresource ("": none). */
bool match_resource(const char *pattern, const char *resource, const char *subresource);

/* The kind in whose form a list of rules, which may have resourceNames, wants the request: the client's, or
 * under the matchPolicy Equivalent another one of the same objects. NULL: they are not for it. */
const struct schema_kind *match_rules(const struct api_call *call, const json_t *object, const json_t *rules,
                                      const char *policy);

struct match_selectors {
    struct selector *namespace, *object; /* NULL: all */
};
/* From what has a namespaceSelector and an objectSelector. */
void match_selectors_read(struct match_selectors *out, const json_t *holder);
void match_selectors_free(struct match_selectors *selectors);
/* 1, 0, or an error: the namespace is not there. */
int match_selectors(struct api_call *call, const json_t *object, const struct match_selectors *selectors);

#endif
