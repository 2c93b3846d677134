/* API Priority and Fairness, FlowSchemas: classifies a request into a priority level and a flow. Pure. */
#ifndef KATENA_FAIRNESS_FLOWS_H
#define KATENA_FAIRNESS_FLOWS_H

#include "validator/rbac.h"

#include <jansson.h>

struct flows;

/* Of arrays of FlowSchemas and PriorityLevelConfigurations, to which it keeps references. A schema whose
 * level is not there matches nothing. */
struct flows *flows_new(json_t *schemas, json_t *levels);
void flows_free(struct flows *flows); /* NULL is fine */

/* Borrowed from the flows and from the request. */
struct flow_class {
    const char *schema_uid;
    const char *level, *level_uid;
    const char *distinguisher; /* of the flow among those of the schema: a user, a namespace, or "" */
};
/* False: no schema matches. */
bool flows_classify(const struct flows *flows, const struct rbac_attributes *request, struct flow_class *out);

#endif
