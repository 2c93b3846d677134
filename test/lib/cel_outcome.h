/* All that becomes of a CEL expression, as JSON. */
#ifndef KATENA_TEST_CEL_OUTCOME_H
#define KATENA_TEST_CEL_OUTCOME_H

#include "cel/value_internal.h"
#include "codec/json.h"

#include <math.h>

#define OUTCOME_ESTIMATE_MAX (1LL << 50)

/* What JSON has no form for is shown by its text, or else by its kind. */
static inline json_t *outcome_value(struct cel_run *run, struct cel_value value)
{
    if (value.kind == CEL_NULL || value.kind == CEL_OPTIONAL)
        return value.kind == CEL_OPTIONAL && value.inner ? outcome_value(run, *value.inner) : json_null();
    if (value.kind == CEL_BOOL)
        return json_boolean(value.truth);
    if (value.kind == CEL_INT)
        return json_integer(value.integer);
    if (value.kind == CEL_DOUBLE && isfinite(value.real))
        return json_real(value.real);
    if (value.kind != CEL_LIST && value.kind != CEL_MAP) {
        struct cel_value text = cel__to_string(run, value);
        return text.kind == CEL_STRING ? json_stringn(text.text, text.len)
                                       : json_string(cel__kind_name(value.kind));
    }
    json_t *whole = value.kind == CEL_LIST ? json_array() : json_object();
    for (struct cel__cursor at = {.of = value}; cel__next(run, &at);) {
        if (value.kind == CEL_LIST)
            json_array_append_new(whole, outcome_value(run, at.value));
        else
            json_object_set_new(whole, cel__shown(run, at.key), outcome_value(run, at.value));
    }
    return whole;
}

/* {"refused"}, or {"type", "estimate", "cost"} with "value" or "error". The data is `self` and `oldSelf` with
 * the schema's type, and `object` without one. */
static inline json_t *outcome_of(const json_t *source, const json_t *schema, const json_t *data)
{
    struct cel_unit *unit = cel_unit_new();
    const struct cel_type *type = cel_type_of_schema(unit, schema, "selfType", false);
    const struct cel_variable variables[] = {{"self", type}, {"oldSelf", type}, {"object", CEL_T(DYN)}};
    struct err err;
    const struct cel_program *program =
        cel_compile(unit, &(struct cel_env){.variables = variables, .count = 3, .sizes = type},
                    json_string_value(source), json_string_length(source), &err);
    json_t *outcome = json_object();
    if (program) {
        struct cel_run run cel_run_auto = {0};
        struct cel_value self = cel_from_json(&run, data, type);
        struct cel_value value =
            cel_evaluate(&run, program, (struct cel_value[]){self, self, cel_from_json(&run, data, NULL)});
        if (value.kind == CEL_ERROR)
            json_set_str(outcome, "error", value.text);
        else
            json_object_set_new(outcome, "value", outcome_value(&run, value));
        cel_type_append(cel__text(&run), program->type);
        json_set_str(outcome, "type", cel__text_value(&run).text);
        json_set_int(outcome, "cost", run.cost);
        json_set_int(outcome, "estimate",
                     program->estimate < OUTCOME_ESTIMATE_MAX ? program->estimate : OUTCOME_ESTIMATE_MAX);
    } else {
        json_set_str(outcome, "refused", err.message + strcspn(err.message, ":") + 2);
    }
    cel_unit_free(unit);
    return outcome;
}

#endif
