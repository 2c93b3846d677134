/*
 * Admission attributes: a request as webhooks and policies see it. `object` is that of the admission step,
 * and NULL for a deletion; `form` is the result of match_rules. On the request's thread; errors are in
 * call->err.
 */
#ifndef KATENA_ADMISSION_ATTRIBUTES_H
#define KATENA_ADMISSION_ATTRIBUTES_H

#include "admission/admission.h"
#include "cel/admission.h"

const char *attributes_operation(const struct api_call *call); /* "CREATE", … */
/* "" while it is still to be generated. */
const char *attributes_name(const struct api_call *call, const json_t *object);

/* The Namespace that the object is in, borrowed for the step; NULL: its kind has none. */
int attributes_namespace(struct api_call *call, const json_t **out);

/* An AdmissionRequest with object and oldObject, and without a uid. It is the caller's, and shares its
 * objects. */
int attributes_describe(struct api_call *call, json_t *object, const struct schema_kind *form, json_t **out);

/* The variables of expressions, without those that only policies have. It borrows from both. */
struct cel_request attributes_for_cel(struct api_call *call, const json_t *description);

/* The schema of the description's object. */
const struct schema_message *attributes_message(const struct api_call *call, const struct schema_kind *form);

/* Makes object what somebody has made of `shown`, that of the description: decoded, and with defaults. If
 * that changes it, call->admission.changes counts it. ERR_BAD_REQUEST: it is nothing of its kind. */
int attributes_replace(struct api_call *call, json_t *object, const struct schema_kind *form,
                       const json_t *shown, const json_t *changed);

#endif
