/* Decides how this node changes the records of one name (docs/internals/external-dns.md has the rules). Pure.
 */
#ifndef KATENA_EXTDNS_NAME_PLAN_H
#define KATENA_EXTDNS_NAME_PLAN_H

#include "extdns/ownership.h"
#include "extdns/rrset.h"

#define NAME_ADDRESSES_MAX 32 /* of a namespace's name */

enum zone_goal {
    ZONE_PUBLISH,
    ZONE_PURGE,    /* remove all records of the cluster */
    ZONE_WITHDRAW, /* remove those that this node wrote for itself, or without a quorum */
};

/* A DNSZone and the cluster, as this node sees them. Everything is borrowed. */
struct zone_view {
    enum zone_goal goal;
    struct owner_tags tags;
    const char *domain, *cluster_name; /* the second may be empty */
    uint32_t ttl;
    const char *node;
    json_t *addresses; /* the set of this node's */
    json_t *members;   /* {name: whether it is reachable} */
    json_t *silent;    /* the set of unreachable members without a heartbeat */
    json_t *requests;  /* see request_plan.h */
    bool coordinates;  /* this node handles the names of namespaces, and cleans up */
    bool quorum, majority;
    bool stale;  /* this node has started after a long absence, and has not met a majority since */
    bool stable; /* the other side of a partition has had time to pin its records, or to merge its objects */
};

/* Whether a node publishes its addresses under this name: the cluster's, or its own below that. */
bool zone_view_is_name_of(const struct zone_view *view, const char *name, const char *node);

/* What the server answers for a name. Until the name has markers, that may come from a wildcard. */
struct name_state {
    const char *name;
    struct rrset markers, addresses[IP_FAMILIES], alias;
};

enum name_outcome {
    NAME_UNUSED, /* this node has no address to publish there */
    NAME_PUBLISHED,
    NAME_SHARED,    /* published, next to addresses that somebody else has added */
    NAME_NOT_OWNED, /* somebody outside this cluster has it */
    NAME_HELD,      /* by records of this cluster that cannot be removed yet */
};

struct name_plan {
    struct dns_update update; /* empty: nothing to do */
    bool claims;              /* it has no markers of ours, so the update requires that it is free */
    /* After the update: */
    enum name_outcome outcome;
    const char *namespace; /* that gets the name, borrowed from the requests; or NULL */
    json_t *addresses;     /* the set of those that this node wants there */
    json_t *strangers;     /* the set of non-members whose markers are gone */
    int page;              /* of the index; -1: it is not listed */
};
#define name_plan_auto __attribute__((cleanup(name_plan_free)))

struct name_plan name_plan(const struct zone_view *view, const struct name_state *state, json_t *index);
/* Only removes a name from the index. */
struct name_plan name_plan_unlist(const struct zone_view *view, const char *name, json_t *index);
void name_plan_free(struct name_plan *plan);

#endif
