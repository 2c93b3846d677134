/* What match conditions and policies share: their variables, and how their expressions fail. */
#ifndef KATENA_CEL_ADMISSION_INTERNAL_H
#define KATENA_CEL_ADMISSION_INTERNAL_H

#include "cel/admission.h"
#include "cel/value_internal.h"

enum {
    VAR_OBJECT,
    VAR_OLD_OBJECT,
    VAR_REQUEST,
    VAR_NAMESPACE,
    VAR_PARAMS,
    VAR_AUTHORIZER,
    VAR_REQUEST_RESOURCE,
    VAR_VARIABLES,
    VAR_COUNT
};

struct cel__scope {
    struct cel_unit *unit;
    struct cel_variable variables[VAR_COUNT];
};

enum cel__wanted { WANT_ANY, WANT_BOOL, WANT_STRING, WANT_STRING_OR_NULL, WANT_OBJECT, WANT_JSON_PATCH };

/* One that is not given has neither program nor fault. */
struct cel__expression {
    const json_t *source;
    const struct cel_program *program;
    const char *fault;
};

/* All variables but `variables`; params may be NULL. */
struct cel__scope cel__scope(struct cel_unit *unit, const struct cel_type *object,
                             const struct cel_type *params);
struct cel__expression cel__expression(const struct cel__scope *scope, const json_t *source,
                                       enum cel__wanted wanted);
/* One member of each item of a list. */
const struct cel__expression *cel__expressions(const struct cel__scope *scope, const json_t *list,
                                               const char *member, enum cel__wanted wanted);
/* Compiles the variables of a policy, each knowing those before it, and adds `variables` to the scope. */
const struct cel__expression *cel__declare_variables(struct cel__scope *scope, const json_t *list);

void cel__bind_request(struct cel_run *run, struct cel_value values[VAR_COUNT],
                       const struct cel_request *request);
/* An error says which expression it is of. */
struct cel_value cel__evaluate_expression(struct cel_run *run, const struct cel__expression *expression,
                                          const struct cel_value *values);

#endif
