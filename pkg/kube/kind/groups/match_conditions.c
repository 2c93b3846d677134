/* See match_conditions.h. */
#include "kind/groups/match_conditions.h"

#include "cel/admission.h"
#include "cel/cel.h"
#include "codec/json.h"

#define CONDITIONS_MAX 64

void check_match_conditions(struct field_errors *errors, const struct where *at, const json_t *list,
                            bool with_params)
{
    if (json_array_size(list) > CONDITIONS_MAX) {
        error_too_many(errors, at, json_array_size(list), CONDITIONS_MAX);
        return;
    }
    struct cel_conditions *compiled = cel_conditions_compile(list, with_params);
    json_auto_t *names = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const struct where *here = AT_INDEX(at, i);
        const json_t *expression = json_at(json_array_get(list, i), "expression");
        const char *name = text_at(json_array_get(list, i), "name");
        if (!cel_trim_json(expression).len)
            error_required(errors, AT(here, "expression"), "");
        else if (cel_conditions_fault(compiled, i))
            error_invalid(errors, AT(here, "expression"), expression, cel_conditions_fault(compiled, i));
        check_required_name(errors, AT(here, "name"), name, name_check_label_key);
        if (*name && pair_occurs(names, name, ""))
            error_duplicate_text(errors, AT(here, "name"), name);
    }
    cel_conditions_free(compiled);
}
