/* The status of a DNSZone. Each node writes its own entry of `nodes`, and the coordinator also `records`. The
 * conditions follow from both. Pure; results are the caller's. */
#ifndef KATENA_EXTDNS_STATUS_PLAN_H
#define KATENA_EXTDNS_STATUS_PLAN_H

#include "extdns/name_plan.h"

#define RECORD_REFUSED "Refused"
#define RECORD_CONFLICT "Conflict"

/* DNSZoneRecords. */
json_t *status_record(const char *name, const struct name_plan *plan);
json_t *status_record_failed(const char *name, const char *state, const char *message);

struct zone_report {
    const struct zone_view *view;
    const char *owner_id;
    json_t *results;              /* {name: DNSZoneRecord} */
    json_t *warnings;             /* see request_plan.h */
    const char *reason, *message; /* why the zone could not be reconciled; NULL: it was */
};

/* Appends a warning for each request that did not get its addresses published. None names another namespace.
 */
void status_add_warnings(const struct zone_report *report);

json_t *status_plan(const json_t *zone, const struct zone_report *report, int64_t now_us);

#endif
