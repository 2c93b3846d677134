/* ComponentStatuses. They are never written, so they have only table columns. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include <string.h>

static const char *told(const struct table__call *call, const char *member)
{
    return text_at(json_array_get(json_object_get(call->object, "conditions"), 0), member);
}

static json_t *cell_health(const struct table__call *call)
{
    return json_string(strcmp(told(call, "status"), "True") ? "Unhealthy" : "Healthy");
}

static json_t *cell_told(const struct table__call *call)
{
    return json_string(told(call, call->words[0]));
}

static const struct table__function cells[] = {{"health", cell_health}, {"told", cell_told}, {NULL, NULL}};

KIND_RULES(core_component_status) = {.cells = cells};
