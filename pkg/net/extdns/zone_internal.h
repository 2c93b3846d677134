/* The worker of one DNSZone: zone_worker.c schedules its passes, zone_objects.c reads and writes the
 * cluster's objects, and zone_sync.c talks to the name server. Except where noted, only the worker's thread.
 */
#ifndef KATENA_EXTDNS_ZONE_INTERNAL_H
#define KATENA_EXTDNS_ZONE_INTERNAL_H

#include "extdns/extdns.h"
#include "extdns/publisher.h"
#include "extdns/status_plan.h"
#include "reconcile/reconciler.h"

#define ZONE_SECRET_NAMESPACE "kube-system"
#define ZONE_RETRY_US INT64_C(1000000)

extern const struct client_resource extdns_ingresses;

struct zone_worker {
    const struct extdns_options *options;
    char *name;
    struct reconciler *reconciler;
    char *queue_name; /* of that */
    struct reconciler *supervisor;
    atomic_bool done;      /* the DNSZone is gone; the supervisor reads it */
    struct client *client; /* writes as the controller's account */
    json_t *addresses;     /* the set of this node's */

    /* As last read. The cleanup needs them after the DNSZone or its Secret is deleted. */
    json_t *zone;
    char *owner_id, *secret;

    json_t *members;
    int64_t started_us, members_changed_us;
    json_t *flapping;            /* {member: [the first, the last time of a series of changes]} */
    json_t *roster;              /* its records as last read; NULL: to be read */
    json_t *heartbeats, *silent; /* see roster_silent */

    /* What the last pass has worked with. A result stays valid until one of the others changes. */
    json_t *settings, *side, *requests, *warnings, *soa;
    json_t *results;   /* {name: DNSZoneRecord} */
    json_t *index;     /* as last read, with the changes of this node; NULL: to be read */
    json_t *recheck;   /* the set of names whose result may be outdated, as a queue */
    json_t *deferred;  /* the set of names that changed while nothing could be removed */
    json_t *conflicts; /* {name: how many passes in a row have failed} */
    bool unfinished;   /* the last pass has left work */
    json_t *recorded;  /* the set of Events that were written for current warnings */

    int64_t check_us, retry_us;           /* when the server is asked next; the backoff after failures */
    int64_t search_us, search_backoff_us; /* the same for the lookup of unreachable members */
};

struct zone_pass {
    struct publisher publisher;
    json_t *zones, *warnings;
    bool has_key;
};

/* The supervisor's thread. */
struct zone_worker *zone_worker_start(const struct extdns_options *options, const char *name,
                                      struct reconciler *supervisor);
void zone_worker_stop(struct zone_worker *z);

/* Takes the new value over, and returns whether it differs. */
static inline bool zone_remember(json_t **kept, json_t *value)
{
    bool changed = *kept != value && !json_equal(*kept, value);
    json_decref(*kept);
    *kept = value;
    return changed;
}

/* zone_objects.c */
/* Reads the DNSZone, its owner ID and its key. ERR_GONE: it was deleted, and they stay as they were. */
int zone_read(struct zone_worker *z, struct zone_pass *pass, struct err *err);
int zone_read_requests(const struct zone_worker *z, struct zone_pass *pass, struct err *err);
int zone_write_status(const struct zone_worker *z, const struct zone_report *report, struct err *err);
void zone_write_events(struct zone_worker *z, const json_t *warnings);
int zone_remove_finalizer(const struct zone_worker *z, struct err *err);

/* zone_sync.c */
/* Gets a result for each name that has none, and then works on z->recheck. With check, it first queues all if
 * the zone has changed. ERR_CONFLICT: a name still has no result. ERR_UNAVAILABLE: as in publisher.h. */
int zone_sync(struct zone_worker *z, struct zone_pass *pass, bool check, struct err *err);
/* Looks up the unreachable members, and returns whether there are any. */
bool zone_find_members(const struct zone_worker *z, struct zone_pass *pass);

#endif
