/* Compiles and evaluates a policy; see policy.h. */
#include "cel/policy.h"

#include "base/mem.h"
#include "cel/admission_internal.h"
#include "codec/json.h"

#define ANNOTATION_LEN_MAX (10 * 1024)

struct cel_policy {
    struct cel_unit *unit;
    const json_t *spec;
    struct cel_conditions *conditions;
    const struct cel_type *variables;
    const struct cel__expression *parts[CEL_POLICY_PARTS];
};

/* Of the type of a variable, Kubernetes keeps what a schema could say, too. */
static const struct cel_type *declared_type(struct cel_unit *unit, const struct cel_type *type)
{
    if (type->kind == CEL_LIST || type->kind == CEL_MAP)
        return cel_type_new(unit, type->kind, type->key ? declared_type(unit, type->key) : NULL,
                            declared_type(unit, type->item));
    return type->kind < CEL_LIST ? type : CEL_T(DYN);
}

const struct cel__expression *cel__declare_variables(struct cel__scope *scope, const json_t *list)
{
    size_t count = json_array_size(list);
    struct cel_type *type = cel_type_new_object(scope->unit, "kubernetes.variables", count);
    struct cel__expression *expressions = cel_unit_alloc(scope->unit, count * sizeof(*expressions));
    scope->variables[VAR_VARIABLES] = (struct cel_variable){"variables", type};
    for (size_t i = 0; i < count; i++) {
        const json_t *variable = json_array_get(list, i);
        expressions[i] = cel__expression(scope, json_at(variable, "expression"), WANT_ANY);
        const struct cel_program *program = expressions[i].program;
        cel_type_add_field(type, json_str_or_empty(variable, "name"),
                           program ? declared_type(scope->unit, program->type) : CEL_T(DYN));
    }
    return expressions;
}

static const struct cel__expression *compile_mutations(const struct cel__scope *scope, const json_t *list)
{
    struct cel__expression *expressions =
        cel_unit_alloc(scope->unit, json_array_size(list) * sizeof(*expressions));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *mutation = json_array_get(list, i), *patch = json_at(mutation, "jsonPatch");
        expressions[i] =
            cel__expression(scope, json_at(patch ?: json_at(mutation, "applyConfiguration"), "expression"),
                            patch ? WANT_JSON_PATCH : WANT_OBJECT);
    }
    return expressions;
}

struct cel_policy *cel_policy_compile(const json_t *spec)
{
    bool with_params = json_at(spec, "paramKind");
    const json_t *validations = json_at(spec, "validations");
    struct cel__scope scope = cel__scope(cel_unit_new(), CEL_T(DYN), with_params ? CEL_T(DYN) : NULL);
    struct cel_policy *policy = cel_unit_alloc(scope.unit, sizeof(*policy));
    policy->unit = scope.unit;
    policy->spec = spec;
    policy->conditions = cel_conditions_compile(json_at(spec, "matchConditions"), with_params);
    policy->parts[CEL_POLICY_VARIABLE] = cel__declare_variables(&scope, json_at(spec, "variables"));
    policy->variables = scope.variables[VAR_VARIABLES].type;
    policy->parts[CEL_POLICY_VALIDATION] = cel__expressions(&scope, validations, "expression", WANT_BOOL);
    policy->parts[CEL_POLICY_ANNOTATION] =
        cel__expressions(&scope, json_at(spec, "auditAnnotations"), "valueExpression", WANT_STRING_OR_NULL);
    policy->parts[CEL_POLICY_MUTATION] = compile_mutations(&scope, json_at(spec, "mutations"));
    scope.variables[VAR_AUTHORIZER].type = scope.variables[VAR_REQUEST_RESOURCE].type = NULL;
    policy->parts[CEL_POLICY_MESSAGE] =
        cel__expressions(&scope, validations, "messageExpression", WANT_STRING);
    return policy;
}

void cel_policy_free(struct cel_policy *policy)
{
    cel_conditions_free(policy->conditions);
    cel_unit_free(policy->unit);
}

const char *cel_policy_fault(const struct cel_policy *policy, enum cel_policy_part part, size_t index)
{
    return policy->parts[part][index].fault;
}

const struct schema_kind *cel_policy_param_kind(const json_t *spec, const struct kind_set *kinds)
{
    const struct schema_kind *kind =
        kind_set_by_api_version(kinds, json_str_or_empty(spec, "paramKind", "apiVersion"),
                                json_str_or_empty(spec, "paramKind", "kind"));
    return kind && !kind->virtual_ ? kind : NULL;
}

/* ---- one request ---- */

struct trial {
    struct cel_lazy lazy; /* `variables` */
    const struct cel_policy *policy;
    const struct cel_listener *listener;
    struct cel_run run;
    struct cel_value values[VAR_COUNT];
    struct known {
        bool asked;
        struct cel_value value;
    } * known;
};

/* A variable is evaluated when it is first read. */
static struct cel_value get_variable(struct cel_lazy *self, struct cel_run *run,
                                     const struct cel_field *field)
{
    struct trial *trial = (struct trial *)self;
    struct known *known = &trial->known[field->number];
    const struct cel_program *program = trial->policy->parts[CEL_POLICY_VARIABLE][field->number].program;
    if (!known->asked) {
        /* What stays if it reaches a limit, and what it finds if it reads itself through dyn(variables). */
        *known = (struct known){
            true, cel__fault(program ? "its evaluation does not finish" : "it does not compile")};
        if (run->cost > CEL_BUDGET)
            cel__cancel(run, CEL_BUDGET_SPENT);
        if (program)
            known->value = cel_evaluate(run, program, trial->values);
    }
    if (known->value.kind != CEL_ERROR)
        return known->value;
    return cel_error(run, "composited variable \"%s\" fails to evaluate: %s", field->name, known->value.text);
}

static void tell_error(const struct trial *trial, const char *message, size_t index, bool of_annotation)
{
    if (strcmp(json_str_or_empty(trial->policy->spec, "failurePolicy"), "Ignore") != 0)
        trial->listener->failure(trial->listener->arg,
                                 &(struct cel_failure){message, "", index, of_annotation});
}

static char *message_of(struct trial *trial, const json_t *validation, size_t index)
{
    const struct cel_program *program = trial->policy->parts[CEL_POLICY_MESSAGE][index].program;
    char *message = program ? cel_message(cel_evaluate(&trial->run, program, trial->values)) : NULL;
    if (message)
        return message;
    struct cel_value text = cel_trim_json(json_at(validation, "message"));
    if (text.len)
        return mem_strndup(text.text, text.len);
    text = cel_trim_json(json_at(validation, "expression"));
    return mem_printf("failed expression: %.*s", (int)text.len, text.text);
}

static void validate(struct trial *trial, const json_t *validation, size_t index, struct cel_value result)
{
    if (cel_is_true(result))
        return;
    mem_auto char *message = message_of(trial, validation, index);
    trial->listener->failure(
        trial->listener->arg,
        &(struct cel_failure){message, json_str_or_empty(validation, "reason"), .index = index});
}

static void annotate(struct trial *trial, const json_t *annotation, struct cel_value result)
{
    if (result.kind != CEL_STRING)
        return;
    result = cel_shorten(cel_trim(result), ANNOTATION_LEN_MAX);
    if (result.len)
        trial->listener->annotation(trial->listener->arg, json_str_or_empty(annotation, "key"),
                                    cel__dup(&trial->run, result.text, result.len));
}

/* Validations and annotations have a budget each. False when it is spent. */
static bool evaluate_all(struct trial *trial, enum cel_policy_part part, const json_t *list)
{
    trial->run.cost = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct cel_value result =
            cel__evaluate_expression(&trial->run, &trial->policy->parts[part][i], trial->values);
        if (trial->run.cost > CEL_BUDGET) {
            tell_error(trial, CEL_BUDGET_SPENT, 0, false);
            return false;
        }
        if (result.kind == CEL_ERROR)
            tell_error(trial, result.text, i, part == CEL_POLICY_ANNOTATION);
        else if (part == CEL_POLICY_ANNOTATION)
            annotate(trial, json_array_get(list, i), result);
        else
            validate(trial, json_array_get(list, i), i, result);
    }
    return true;
}

static void bind_variables(struct trial *trial, const struct cel_request *request)
{
    const struct cel_type *variables = trial->policy->variables;
    cel__bind_request(&trial->run, trial->values, request);
    trial->values[VAR_VARIABLES] = CEL__VALUE(CEL_OBJECT, .lazy = &trial->lazy, .type = variables);
    trial->known = cel__alloc(&trial->run, variables->field_count * sizeof(*trial->known));
}

int cel_policy_matches(const struct cel_policy *policy, const struct cel_request *request, struct err *err)
{
    return cel_conditions_match(policy->conditions, request, err);
}

int cel_policy_mutation(const struct cel_policy *policy, size_t index, const struct cel_request *request,
                        json_t **out, struct err *err)
{
    struct trial trial = {.lazy = {get_variable}, .policy = policy};
    bind_variables(&trial, request);
    struct cel_value result =
        cel__evaluate_expression(&trial.run, &policy->parts[CEL_POLICY_MUTATION][index], trial.values);
    if (trial.run.cost > CEL_BUDGET)
        result = cel__fault(CEL_BUDGET_SPENT);
    *out = result.kind == CEL_ERROR ? NULL : cel__to_json(&trial.run, result, err);
    if (result.kind == CEL_ERROR)
        cel__refusal(err, result.text);
    cel_run_clear(&trial.run);
    return *out ? 0 : ERR_INVALID;
}

void cel_policy_judge(const struct cel_policy *policy, const struct cel_request *request,
                      const struct cel_listener *listener)
{
    struct trial trial = {.lazy = {get_variable}, .policy = policy, .listener = listener};
    struct err err;
    int matches = cel_policy_matches(policy, request, &err);
    if (matches < 0)
        tell_error(&trial, err.message, 0, false);
    if (matches <= 0)
        return;
    bind_variables(&trial, request);
    if (evaluate_all(&trial, CEL_POLICY_VALIDATION, json_at(policy->spec, "validations")))
        evaluate_all(&trial, CEL_POLICY_ANNOTATION, json_at(policy->spec, "auditAnnotations"));
    cel_run_clear(&trial.run);
}
