/* The parameters of admission policies. On the request's thread; errors are in call->err. */
#ifndef KATENA_ADMISSION_POLICY_PARAMS_H
#define KATENA_ADMISSION_POLICY_PARAMS_H

#include "admission/admission.h"

/* The objects that a binding's paramRef names for this request, as a list that the caller owns even after an
 * error. Without a kind or a ref that is one null. ERR_INVALID: the ref does not fit, or finds none and wants
 * some. */
int policy_params_find(struct api_call *call, const struct schema_kind *kind, const json_t *ref,
                       json_t **out);

#endif
