/*
 * CEL in admission: the variables of match conditions and policies (object, oldObject, request, params,
 * namespaceObject, authorizer), and the match conditions themselves. Any thread; pure except for `authorize`.
 */
#ifndef KATENA_CEL_ADMISSION_H
#define KATENA_CEL_ADMISSION_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

/* What an expression asks the authorizer. No member is NULL. */
struct cel_access {
    const char *account_namespace, *account; /* a ServiceAccount; "": the user of the request */
    const char *verb;
    const char *path; /* "": it is about a resource */
    const char *group, *resource, *subresource, *namespace, *name;
    const char *field_selector, *label_selector;
};

/* All is borrowed; what is NULL is null. */
struct cel_request {
    const json_t *object, *old_object;
    const json_t *request;                   /* an AdmissionRequest; its objects are not needed */
    const json_t *params, *namespace_object; /* for policies */
    bool (*authorize)(void *arg, const struct cel_access *access, struct buf *reason);
    void *arg;
};

struct cel_conditions;

/* Compiles a list of matchConditions, and keeps a reference to it. NULL for none, which the functions below
 * take. A condition that does not compile fails whenever it is evaluated. */
struct cel_conditions *cel_conditions_compile(const json_t *list, bool with_params);
void cel_conditions_free(struct cel_conditions *conditions);

/* Why a condition did not compile; NULL: it did. */
const char *cel_conditions_fault(const struct cel_conditions *conditions, size_t index);

/* 0 if one is false; else ERR_INVALID if one fails, for the failure policy to decide; else 1. */
int cel_conditions_match(const struct cel_conditions *conditions, const struct cel_request *request,
                         struct err *err);

#endif
