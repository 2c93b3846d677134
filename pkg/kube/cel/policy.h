/*
 * Compiles the expressions of a validating or mutating admission policy, and evaluates them for a request.
 * admission/policy_match.h decides which requests a policy matches. Any thread; pure except for `authorize`.
 */
#ifndef KATENA_CEL_POLICY_H
#define KATENA_CEL_POLICY_H

#include "cel/admission.h"
#include "object/kind_set.h"

struct cel_policy;

/* The spec has to outlive the result. An expression that does not compile fails whenever it is evaluated. */
struct cel_policy *cel_policy_compile(const json_t *spec);
void cel_policy_free(struct cel_policy *policy);

enum cel_policy_part {
    CEL_POLICY_VARIABLE,
    CEL_POLICY_VALIDATION,
    CEL_POLICY_MESSAGE,
    CEL_POLICY_ANNOTATION,
    CEL_POLICY_MUTATION,
    CEL_POLICY_PARTS
};

/* Why the expression of an item of the spec did not compile; NULL: it did, or there is none. */
const char *cel_policy_fault(const struct cel_policy *policy, enum cel_policy_part part, size_t index);

struct cel_failure {
    const char *message;
    const char *reason; /* the validation's; "" where it has none, and for errors */
    size_t index;       /* of the validation */
    bool of_annotation; /* which denies the request whatever the binding's actions are */
};

/* Told what a policy finds. Texts are borrowed for the call. */
struct cel_listener {
    void (*failure)(void *arg, const struct cel_failure *failure);
    void (*annotation)(void *arg, const char *key, const char *value);
    void *arg;
};

/* Evaluates match conditions, validations and audit annotations. An error is a failure, unless the
 * failurePolicy is Ignore. */
void cel_policy_judge(const struct cel_policy *policy, const struct cel_request *request,
                      const struct cel_listener *listener);

/* Its match conditions alone, as cel_conditions_match. */
int cel_policy_matches(const struct cel_policy *policy, const struct cel_request *request, struct err *err);

/* Evaluates a mutation to its apply configuration or JSON patch, which the caller owns; or ERR_INVALID. */
int cel_policy_mutation(const struct cel_policy *policy, size_t index, const struct cel_request *request,
                        json_t **out, struct err *err);

/* The kind that spec.paramKind names; NULL: none that is served. */
const struct schema_kind *cel_policy_param_kind(const json_t *spec, const struct kind_set *kinds);

/* status.typeChecking, which the caller owns: what is wrong with the validations if `object` and `params`
 * have the types of the kinds that the policy names. */
json_t *cel_policy_check_types(const json_t *spec, const struct kind_set *kinds);

#endif
