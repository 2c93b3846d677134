/*
 * External DNS: publishes the addresses of nodes, Ingresses and load balancers in the zones that DNSZones
 * name, and looks up unreachable nodes there (docs/networking/external-dns.md).
 *
 * Until there is a DNSZone, it is one watch. Then it has one thread, and one more for each zone, so that a
 * name server that is down delays nothing else.
 */
#ifndef KATENA_EXTDNS_EXTDNS_H
#define KATENA_EXTDNS_EXTDNS_H

#include "client/client.h"
#include "object/dns_zone.h"

extern const struct client_resource extdns_zones;

/* Everything is borrowed until extdns_stop. The functions are called on the zones' threads. */
struct extdns_options {
    struct client *client; /* of the controllers */
    const char *node_name;
    const char *addresses; /* this node's: one, or one of each family with a comma */
    /* The members of the cluster as a new object: {name: whether it is reachable}. */
    json_t *(*members)(void *arg);
    /* An unreachable member may be at these hosts: an array of addresses or names. */
    void (*found)(void *arg, const char *member, const json_t *hosts);
    void *arg;
};

struct extdns;

struct extdns *extdns_start(const struct extdns_options *options);
/* Interrupts requests in progress. The records stay. */
void extdns_stop(struct extdns *extdns);

/* To be called when the members or their reachability may have changed. Does not block; any thread. */
void extdns_members_changed(struct extdns *extdns);

/* Appends the names that an array of DNSZones gives to a node: at most 2 * DNS_ZONES_MAX. Pure. */
void extdns_node_names(json_t *out, const json_t *zones, const char *node);

#endif
