/* Records Events on Services about the parts of them that this node does not serve. */
#ifndef KATENA_PROXY_SERVICE_EVENTS_H
#define KATENA_PROXY_SERVICE_EVENTS_H

#include "client/event.h"
#include "proxy/model.h"

/* A new object, which shares nothing with the model: "ns/name reason" to {object, reason, message}. Pure. */
json_t *service_events_plan(const struct proxy_model *m);

/* Records those of a plan that were not in the one before, which may be NULL. */
void service_events_record(struct event_recorder *recorder, const json_t *before, json_t *now);

#endif
