/*
 * The hosts, stub domains, forwarders, rewrites and templates of the ConfigMap kube-system/coredns-custom, by
 * which k3s extends its CoreDNS (docs/networking/dns.md). Pure; a configuration does not change after it is
 * read.
 */
#ifndef KATENA_DNS_CUSTOM_H
#define KATENA_DNS_CUSTOM_H

#include "dns/name.h"

#include <ldns/ldns.h>

#include <jansson.h>

#define CUSTOM_NAMESPACE "kube-system"
#define CUSTOM_CONFIGMAP "coredns-custom"
#define CUSTOM_REASON "DNSConfigIgnored" /* of the Event for a problem */
#define CUSTOM_PROBLEMS_MAX 20

struct custom;
struct custom_template;

/* Reads the ConfigMap, and leaves out what it cannot honour. address: that of the cluster DNS. A key with a
 * syntax error keeps the text that it had in previous, which may be NULL. Never fails; the caller frees. */
struct custom *custom_read(const json_t *configmap, const char *address, const struct custom *previous);
void custom_free(struct custom *custom); /* takes NULL */

/* A message for each thing that was left out, borrowed. The last one may stand for many. */
json_t *custom_problems(const struct custom *custom);

/* CoreDNS' classes of responses, by which queries are logged. */
enum { CUSTOM_LOG_SUCCESS = 1, CUSTOM_LOG_DENIAL = 2, CUSTOM_LOG_ERROR = 4, CUSTOM_LOG_ALL = 7 };

/* How a name is to be resolved. The pointers are borrowed from the configuration. */
struct custom_route {
    char name[NAME_MAX_SIZE];               /* after the rewrites */
    bool fails;                             /* they did not give a valid name, or a template rejects it */
    const struct custom_template *template; /* that answers; NULL: none */
    json_t *hosts;       /* its records as the members of an object; NULL: it is no custom host */
    const char *zone;    /* for which the template or the rest was configured; "": all names */
    const char *servers; /* "192.0.2.1#53 2001:db8::1#5353"; NULL: those of the host */
    bool closed;         /* the zone has no other names than its hosts and templates */
    bool exists;         /* a template has records of another type for it */
};

/* custom may be NULL. */
void custom_route(struct custom_route *out, const struct custom *custom, const char *name, ldns_rr_type type);

/* Adds the records and the response code of route->template to a reply. owner: the name before rewrites. */
void custom_template_answer(ldns_pkt *reply, const struct custom_route *route, const ldns_rdf *owner);

/* The classes of responses that are logged for a name. custom may be NULL. */
unsigned custom_logged(const struct custom *custom, const char *name);

#endif
