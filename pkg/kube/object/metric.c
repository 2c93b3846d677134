/* See metric.h. */
#include "object/metric.h"

#include "codec/json.h"

const char *const metric_types[] = {"ContainerResource", "External", "Object", "Pods", "Resource", NULL};
const char *const metric_members[] = {"containerResource", "external", "object", "pods", "resource", NULL};

enum metric_type metric_type_of(const json_t *metric)
{
    enum metric_type type = METRIC_CONTAINER;
    while (type < METRIC_UNKNOWN && strcmp(metric_types[type], json_str_or_empty(metric, "type")) != 0)
        type++;
    return type;
}

json_t *metric_source(const json_t *metric)
{
    enum metric_type type = metric_type_of(metric);
    return type == METRIC_UNKNOWN ? NULL : json_object_get(metric, metric_members[type]);
}

const char *metric_measure(const json_t *metric)
{
    const json_t *target = json_object_get(metric_source(metric), "target");
    enum metric_type type = metric_type_of(metric);
    /* Only the metric of an object may have two amounts. */
    if (type == METRIC_OBJECT && json_at(target, "value") &&
        !strcmp(json_str_or_empty(target, "type"), "Value"))
        return "value";
    if (json_object_get(target, "averageValue"))
        return "averageValue";
    return type == METRIC_RESOURCE || type == METRIC_CONTAINER ? "averageUtilization" : "value";
}
