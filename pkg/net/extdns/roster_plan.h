/* The roster is a TXT RRset through which nodes that cannot reach each other learn who is alive and who was
 * removed (docs/internals/external-dns.md). `records` is the set of its records. Pure. */
#ifndef KATENA_EXTDNS_ROSTER_PLAN_H
#define KATENA_EXTDNS_ROSTER_PLAN_H

#include "extdns/name_plan.h"

/* The result is the caller's. */
char *roster_name(const struct zone_view *view);

/* Whether a quorum that this node is not part of has said that it is no member. */
bool roster_excludes(const struct zone_view *view, json_t *records);

/* Returns the set of unreachable members whose heartbeat has not changed for timeout_us, the caller's. `seen`
 * is an object that keeps the observations between calls, so that no clocks are compared. */
json_t *roster_silent(const struct zone_view *view, json_t *records, json_t *seen, int64_t now_us,
                      int64_t timeout_us);

/* strangers: the set of non-members whose markers were just removed. renew: a heartbeat is due. */
struct dns_update roster_plan(const struct zone_view *view, json_t *records, json_t *strangers, bool renew,
                              int64_t wall_s);

#endif
