/* The variables of admission, and match conditions; see admission.h. */
#include "cel/admission_internal.h"

#include "cel/compile_internal.h"
#include "codec/json.h"

#define CONDITIONS_BUDGET 2500000

struct cel_conditions {
    struct cel_unit *unit;
    json_t *list;
    const struct cel__expression *expressions;
};

struct member {
    const char *name;
    const struct cel_type *type;
};

static const struct cel_type strings = {CEL_LIST, .item = CEL_T(STRING)};
static const struct cel_type labels = {CEL_MAP, .key = CEL_T(STRING), .item = CEL_T(STRING)};
static const struct cel_type extra = {CEL_MAP, .key = CEL_T(STRING), .item = &strings};

static const struct cel_type *object_of(struct cel_unit *unit, const char *name, const struct member *members)
{
    size_t count = 0;
    while (members[count].name)
        count++;
    struct cel_type *type = cel_type_new_object(unit, name, count);
    for (; members->name; members++)
        cel_type_add_field(type, members->name, members->type);
    return type;
}

#define OBJECT(unit, name, ...) \
    object_of((unit), "kubernetes." name, (const struct member[]){__VA_ARGS__, {0}})

static const struct cel_type *request_type(struct cel_unit *unit)
{
    const struct cel_type *text = CEL_T(STRING);
    const struct cel_type *kind =
        OBJECT(unit, "GroupVersionKind", {"group", text}, {"version", text}, {"kind", text});
    const struct cel_type *resource =
        OBJECT(unit, "GroupVersionResource", {"group", text}, {"version", text}, {"resource", text});
    const struct cel_type *user =
        OBJECT(unit, "UserInfo", {"username", text}, {"uid", text}, {"groups", &strings}, {"extra", &extra});
    return OBJECT(unit, "AdmissionRequest", {"kind", kind}, {"resource", resource}, {"subResource", text},
                  {"requestKind", kind}, {"requestResource", resource}, {"requestSubResource", text},
                  {"name", text}, {"namespace", text}, {"operation", text}, {"userInfo", user},
                  {"dryRun", CEL_T(BOOL)}, {"options", CEL_T(DYN)});
}

static const struct cel_type *namespace_type(struct cel_unit *unit)
{
    const struct cel_type *text = CEL_T(STRING), *time = CEL_T(TIMESTAMP);
    const struct cel_type *metadata =
        OBJECT(unit, "NamespaceMetadata", {"name", text}, {"generateName", text}, {"namespace", text},
               {"labels", &labels}, {"annotations", &labels}, {"UID", text}, {"creationTimestamp", time},
               {"deletionGracePeriodSeconds", CEL_T(INT)}, {"deletionTimestamp", time},
               {"generation", CEL_T(INT)}, {"resourceVersion", text}, {"finalizers", &strings});
    const struct cel_type *condition =
        OBJECT(unit, "NamespaceCondition", {"status", text}, {"type", text}, {"lastTransitionTime", time},
               {"message", text}, {"reason", text});
    const struct cel_type *status = OBJECT(unit, "NamespaceStatus", {"phase", text},
                                           {"conditions", cel_type_new(unit, CEL_LIST, NULL, condition)});
    const struct cel_type *spec = OBJECT(unit, "NamespaceSpec", {"finalizers", &strings});
    return OBJECT(unit, "Namespace", {"metadata", metadata}, {"spec", spec}, {"status", status});
}

struct cel__scope cel__scope(struct cel_unit *unit, const struct cel_type *object,
                             const struct cel_type *params)
{
    return (struct cel__scope){
        .unit = unit,
        .variables[VAR_OBJECT] = {"object", object},
        .variables[VAR_OLD_OBJECT] = {"oldObject", object},
        .variables[VAR_REQUEST] = {"request", request_type(unit)},
        .variables[VAR_NAMESPACE] = {"namespaceObject", namespace_type(unit)},
        .variables[VAR_PARAMS] = {"params", params},
        .variables[VAR_AUTHORIZER] = {"authorizer", CEL_T(AUTHORIZER)},
        .variables[VAR_REQUEST_RESOURCE] = {"authorizer.requestResource", CEL_T(RESOURCE_CHECK)},
    };
}

static bool is_object(const struct cel_type *type, const char *name)
{
    return type->kind == CEL_OBJECT && !strcmp(type->name, name);
}

static bool is_wanted(const struct cel_type *type, enum cel__wanted wanted)
{
    switch (wanted) {
    case WANT_BOOL:
        return type->kind == CEL_BOOL;
    case WANT_STRING:
        return type->kind == CEL_STRING;
    case WANT_STRING_OR_NULL:
        return type->kind == CEL_STRING || type->kind == CEL_NULL;
    case WANT_OBJECT:
        return is_object(type, CEL__OBJECT);
    case WANT_JSON_PATCH:
        return type->kind == CEL_LIST && is_object(type->item, CEL__JSON_PATCH);
    default:
        return true;
    }
}

static int check_result(const struct cel_type *type, enum cel__wanted wanted, struct err *err)
{
    static const char *const names[] = {
        [WANT_BOOL] = "bool",
        [WANT_STRING] = "string",
        [WANT_STRING_OR_NULL] = "one of [string null_type]",
        [WANT_OBJECT] = CEL__OBJECT,
        [WANT_JSON_PATCH] = "list(JSONPatch)",
    };
    if (is_wanted(type, wanted))
        return 0;
    struct buf name buf_auto = BUF_INIT;
    cel_type_append(&name, type);
    return err_set(err, ERR_INVALID, "must evaluate to %s but got %s", names[wanted], buf_str(&name));
}

struct cel__expression cel__expression(const struct cel__scope *scope, const json_t *source,
                                       enum cel__wanted wanted)
{
    if (!cel_trim_json(source).len)
        return (struct cel__expression){0};
    struct err err;
    const struct cel_env env = {.variables = scope->variables,
                                .count = VAR_COUNT,
                                .has_patch_types = wanted == WANT_OBJECT || wanted == WANT_JSON_PATCH};
    const struct cel_program *program =
        cel_compile(scope->unit, &env, json_string_value(source), json_string_length(source), &err);
    if (program && !check_result(program->type, wanted, &err))
        return (struct cel__expression){source, .program = program};
    return (struct cel__expression){source, .fault = cel_unit_strdup(scope->unit, err.message)};
}

const struct cel__expression *cel__expressions(const struct cel__scope *scope, const json_t *list,
                                               const char *member, enum cel__wanted wanted)
{
    struct cel__expression *expressions =
        cel_unit_alloc(scope->unit, json_array_size(list) * sizeof(*expressions));
    for (size_t i = 0; i < json_array_size(list); i++)
        expressions[i] = cel__expression(scope, json_at(json_array_get(list, i), member), wanted);
    return expressions;
}

void cel__bind_request(struct cel_run *run, struct cel_value values[VAR_COUNT],
                       const struct cel_request *request)
{
    values[VAR_OBJECT] = cel_from_json(run, request->object, NULL);
    values[VAR_OLD_OBJECT] = cel_from_json(run, request->old_object, NULL);
    values[VAR_REQUEST] = cel_from_json(run, request->request, NULL);
    values[VAR_NAMESPACE] = cel_from_json(run, request->namespace_object, NULL);
    values[VAR_PARAMS] = cel_from_json(run, request->params, NULL);
    values[VAR_AUTHORIZER] = cel__authorizer(run, request, CEL_AUTHORIZER);
    values[VAR_REQUEST_RESOURCE] = cel__authorizer(run, request, CEL_RESOURCE_CHECK);
}

struct cel_value cel__evaluate_expression(struct cel_run *run, const struct cel__expression *expression,
                                          const struct cel_value *values)
{
    if (!expression->program)
        return cel_error(run, "compilation error: %s", expression->fault ? expression->fault : "it is empty");
    struct cel_value value = cel_evaluate(run, expression->program, values);
    if (value.kind != CEL_ERROR)
        return value;
    /* An expression that is too long for a message is cut, and not the reason. */
    buf_printf(cel__text(run), "expression '%s' resulted in error: %s",
               cel__shown(run, cel_from_json(run, expression->source, NULL)), value.text);
    return cel__fault(cel__text_value(run).text);
}

struct cel_conditions *cel_conditions_compile(const json_t *list, bool with_params)
{
    if (!json_array_size(list))
        return NULL;
    struct cel__scope scope = cel__scope(cel_unit_new(), CEL_T(DYN), with_params ? CEL_T(DYN) : NULL);
    struct cel_conditions *conditions = cel_unit_alloc(scope.unit, sizeof(*conditions));
    conditions->unit = scope.unit;
    conditions->list = json_incref((json_t *)list);
    conditions->expressions = cel__expressions(&scope, list, "expression", WANT_BOOL);
    return conditions;
}

void cel_conditions_free(struct cel_conditions *conditions)
{
    if (!conditions)
        return;
    json_decref(conditions->list);
    cel_unit_free(conditions->unit);
}

const char *cel_conditions_fault(const struct cel_conditions *conditions, size_t index)
{
    return conditions->expressions[index].fault;
}

int cel_conditions_match(const struct cel_conditions *conditions, const struct cel_request *request,
                         struct err *err)
{
    if (!conditions)
        return 1;
    struct cel_run run cel_run_auto = {0};
    struct cel_value values[VAR_COUNT];
    struct buf faults buf_auto = BUF_INIT;
    size_t failed = 0;
    cel__bind_request(&run, values, request);
    for (size_t i = 0; i < json_array_size(conditions->list); i++) {
        struct cel_value value = cel__evaluate_expression(&run, &conditions->expressions[i], values);
        if (run.cost > CONDITIONS_BUDGET)
            return cel__refusal(err, CEL_BUDGET_SPENT);
        if (value.kind == CEL_BOOL && !value.truth)
            return 0;
        if (value.kind == CEL_ERROR)
            buf_printf(&faults, "%s%s", failed++ ? ", " : "[", value.text);
    }
    if (failed > 1)
        buf_putc(&faults, ']');
    return failed ? cel__refusal(err, buf_str(&faults) + (failed == 1)) : 1;
}
