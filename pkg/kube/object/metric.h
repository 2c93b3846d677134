/* The metrics of an autoscaler, in its spec or its status: a type, and the one member that it names. Pure. */
#ifndef KATENA_OBJECT_METRIC_H
#define KATENA_OBJECT_METRIC_H

#include <jansson.h>

enum metric_type {
    METRIC_CONTAINER,
    METRIC_EXTERNAL,
    METRIC_OBJECT,
    METRIC_PODS,
    METRIC_RESOURCE,
    METRIC_UNKNOWN
};

/* By type: "ContainerResource" and "containerResource". Both end with NULL, at METRIC_UNKNOWN. */
extern const char *const metric_types[];
extern const char *const metric_members[];

enum metric_type metric_type_of(const json_t *metric);
/* The member that its type names, borrowed; NULL when it is missing. */
json_t *metric_source(const json_t *metric);
/* The member of its target, and of its reading, that counts: "averageValue", "averageUtilization", "value".
 */
const char *metric_measure(const json_t *metric);

#endif
