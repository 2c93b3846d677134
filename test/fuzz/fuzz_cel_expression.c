/* Any text is refused or has a value; messages and strings are UTF-8; no evaluation gets by its limit of
 * cost. */
#include "cel/compile_internal.h"
#include "codec/utf8.h"

#include <stdlib.h>

/* Under sanitizers, all steps of a run would take longer than an input may. */
#define STEPS_SPENT (CEL__STEPS_MAX - 500000)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_text[] =
    "{\"type\":\"object\",\"properties\":{\"s\":{\"type\":\"string\"},"
    "\"l\":{\"type\":\"array\",\"x-kubernetes-list-type\":\"set\",\"items\":{\"type\":\"integer\"}},"
    "\"m\":{\"type\":\"object\",\"additionalProperties\":{\"type\":\"string\",\"format\":\"duration\"}}}}";
static const char self_text[] = "{\"s\":\"ä-b\",\"l\":[2,1],\"m\":{\"a\":\"1d\",\"b\":\"never\"}}";

static void require(bool holds)
{
    if (!holds)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *schema = json_loads(schema_text, 0, NULL);
    json_auto_t *self = json_loads(self_text, 0, NULL);
    struct cel_unit *unit = cel_unit_new();
    unit->scratch._steps = unit->kept._steps = STEPS_SPENT;
    const struct cel_type *type = cel_type_of_schema(unit, schema, "selfType", false);
    const struct cel_variable variables[] = {{"self", type}, {"o", CEL_T(DYN)}};
    struct err err;
    const struct cel_program *program =
        cel_compile(unit, &(struct cel_env){.variables = variables, .count = 2, .sizes = type},
                    size ? (const char *)data : "", size, &err);
    require(program || utf8_is_valid(err.message, strlen(err.message)));
    if (program) {
        struct cel_run run cel_run_auto = {._steps = STEPS_SPENT};
        struct cel_value values[] = {cel_from_json(&run, self, type), cel_from_json(&run, self, NULL)};
        struct cel_value value = cel_evaluate(&run, program, values);
        require(run.cancelled || run.cost <= CEL_COST_MAX);
        require(value.kind != CEL_STRING || utf8_is_valid(value.text, value.len));
        require(value.kind != CEL_ERROR || utf8_is_valid(value.text, strlen(value.text)));
    }
    cel_unit_free(unit);
    return 0;
}
