/*
 * Finds the admission policies that apply to a request: each policy with each of its bindings, and each of
 * that binding's parameters. All come from the request's snapshot. On the request's thread; errors are in
 * call->err.
 */
#ifndef KATENA_ADMISSION_POLICY_MATCH_H
#define KATENA_ADMISSION_POLICY_MATCH_H

#include "admission/admission.h"
#include "cel/policy.h"

enum policy_kind { POLICY_VALIDATING, POLICY_MUTATING };

/* Borrowed for the call of a visitor. */
struct policy_invocation {
    const json_t *policy;
    const json_t *binding; /* NULL if the policy itself is misconfigured */
    const struct cel_policy *expressions;
    const struct schema_kind *form; /* in which the policy wants the request */
    const json_t *params;           /* null if it has none */
};

/* An error that either returns ends the search. */
struct policy_visitor {
    int (*invoke)(void *arg, const struct policy_invocation *invocation);
    /* Its parameters cannot be found. Not called if the policy ignores failures. */
    int (*misconfigured)(void *arg, const struct policy_invocation *invocation, const char *message);
    void *arg;
};

/* In the order of the policies' names, then of the bindings'. Match conditions are left to the visitor. */
int policy_match_each(struct api_call *call, const json_t *object, enum policy_kind kind,
                      const struct policy_visitor *visitor);

bool policy_ignores_failures(const json_t *policy);

/* Refuses the request with the code, worded as forbidden whatever that is. */
int policy_deny(struct api_call *call, const json_t *object, int code, const char *message);

#endif
