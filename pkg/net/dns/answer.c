/* See answer.h. */
#include "dns/answer.h"

#include "base/mem.h"

#include <string.h>

#define ALIASES_MAX 8 /* one after the other; more are a circle */

struct answering {
    ldns_pkt *reply;
    const struct zone *zone;
    const struct answer_options *options;
    ldns_rr_type type;
};

/* Whether a record, which begins with the name of its type, is of one that is asked for. */
static bool is_wanted(const char *record, ldns_rr_type type)
{
    const char *name = ldns_rr_descript((uint16_t)type)->_name;
    size_t len = name ? strlen(name) : 0;
    return type == LDNS_RR_TYPE_ANY || (len && !strncmp(record, name, len) && record[len] == ' ');
}

/* The records of that type, borrowed from the object that they are members of. The caller frees. */
static const char **select_records(json_t *records, ldns_rr_type type, size_t *count)
{
    const char **selected = mem_calloc(json_object_size(records) + 1, sizeof(*selected)), *record;
    json_t *value;
    *count = 0;
    json_object_foreach(records, record, value)
    {
        if (is_wanted(record, type))
            selected[(*count)++] = record;
    }
    return selected;
}

/* Adds the wanted records of a name and returns how many there are. */
static size_t add_records(const struct answering *a, ldns_pkt_section section, const ldns_rdf *owner,
                          json_t *records, ldns_rr_type type)
{
    size_t count;
    mem_auto const char **selected = select_records(records, type, &count);
    for (size_t i = 0; i < count && i < a->options->records_max; i++)
        message_add(a->reply, section, owner, ANSWER_TTL, selected[(i + a->options->turn) % count]);
    return count;
}

/* The addresses of what an SRV record names, so that the client need not ask again. */
static void add_target(const struct answering *a, const ldns_rr *srv)
{
    const ldns_rdf *target = ldns_rr_rdf(srv, 3);
    char name[NAME_MAX_SIZE];
    name_from_wire(name, target);
    json_auto_t *records = zone_find(a->zone, name);
    add_records(a, LDNS_SECTION_ADDITIONAL, target, records, LDNS_RR_TYPE_A);
    add_records(a, LDNS_SECTION_ADDITIONAL, target, records, LDNS_RR_TYPE_AAAA);
}

static void add_targets(const struct answering *a)
{
    const ldns_rr_list *answer = ldns_pkt_answer(a->reply);
    const ldns_rdf *last = NULL;
    for (size_t i = 0;
         i < ldns_rr_list_rr_count(answer) && ldns_pkt_arcount(a->reply) < a->options->records_max; i++) {
        const ldns_rr *rr = ldns_rr_list_rr(answer, i);
        if (ldns_rr_get_type(rr) != LDNS_RR_TYPE_SRV)
            continue;
        if (!last || ldns_dname_compare(last, ldns_rr_rdf(rr, 3)) != 0)
            add_target(a, rr);
        last = ldns_rr_rdf(rr, 3);
    }
}

/* That there is nothing, and for how long that may be remembered (RFC 2308). */
static void add_soa(const struct answering *a, const char *name)
{
    const char *apex = name_within(name, resolver_cluster_domain()) ? resolver_cluster_domain()
                       : name_within(name, "ip6.arpa")              ? "ip6.arpa."
                                                                    : "in-addr.arpa.";
    if (!name_within(name, resolver_cluster_domain()) && !name_is_reverse(name)) /* in no zone of ours */
        return;
    ldns_rdf *owner = ldns_dname_new_frm_str(apex);
    json_auto_t *records = zone_find(a->zone, resolver_cluster_domain());
    add_records(a, LDNS_SECTION_AUTHORITY, owner, records, LDNS_RR_TYPE_SOA);
    ldns_rdf_deep_free(owner);
}

/* The target of the last record of the answer if that is an alias, which the caller owns; otherwise NULL. */
static ldns_rdf *last_alias(const struct answering *a)
{
    const ldns_rr_list *answer = ldns_pkt_answer(a->reply);
    size_t count = ldns_rr_list_rr_count(answer);
    const ldns_rr *last = count ? ldns_rr_list_rr(answer, count - 1) : NULL;
    return last && ldns_rr_get_type(last) == LDNS_RR_TYPE_CNAME && ldns_rr_rd_count(last)
               ? ldns_rdf_clone(ldns_rr_rdf(last, 0))
               : NULL;
}

/* Answers for one name. Returns the name that it is an alias of, if that is to be followed; the caller's. */
static ldns_rdf *answer_name(const struct answering *a, const ldns_rdf *owner, const char *name,
                             json_t *records)
{
    size_t found = add_records(a, LDNS_SECTION_ANSWER, owner, records, a->type);
    if (!found && add_records(a, LDNS_SECTION_ANSWER, owner, records, LDNS_RR_TYPE_CNAME))
        return last_alias(a);
    if (!records)
        ldns_pkt_set_rcode(a->reply, LDNS_RCODE_NXDOMAIN);
    if (!found)
        add_soa(a, name);
    if (found && a->type == LDNS_RR_TYPE_SRV)
        add_targets(a);
    return NULL;
}

/* As answer_name. */
static ldns_rdf *answer_template(const struct answering *a, const ldns_rdf *owner,
                                 const struct custom_route *route)
{
    size_t before = ldns_pkt_ancount(a->reply);
    custom_template_answer(a->reply, route, owner);
    bool for_address = a->type == LDNS_RR_TYPE_A || a->type == LDNS_RR_TYPE_AAAA;
    return for_address && ldns_pkt_ancount(a->reply) > before ? last_alias(a) : NULL;
}

/* The records of a custom host or a node, which the caller owns; NULL: the name is neither. */
static json_t *find_host(const struct zone *zone, const struct custom_route *route)
{
    if (route->hosts)
        return json_copy(route->hosts);
    if (route->closed && route->exists)
        return json_object();
    bool of_cluster = zone_owns(zone, route->name) && !name_is_reverse(route->name);
    return of_cluster ? NULL : zone_find_node(zone, route->name);
}

/* A stub domain gets a name of the cluster only if that does not exist, and only if it is a reverse zone or a
 * part of the cluster domain: one for "local" must not delay the search list of every pod. */
static bool is_forwarded(const struct zone *zone, const struct custom_route *route)
{
    if (route->closed || !zone_owns(zone, route->name))
        return !route->closed;
    if (!name_is_reverse(route->zone) && !name_within(route->zone, resolver_cluster_domain()))
        return false;
    json_auto_t *records = zone_find(zone, route->name);
    return !records;
}

/* Takes the name that was asked for, and returns the one to forward. */
static ldns_rdf *forward_name(const struct answering *a, ldns_rdf *asked, const char *name,
                              const struct custom_route *route)
{
    if (route->servers)
        a->options->forward->servers = mem_strdup(route->servers);
    if (!strcmp(name, route->name))
        return asked;
    a->options->forward->owner = asked;
    return ldns_dname_new_frm_str(*route->name ? route->name : ".");
}

ldns_rdf *answer_from_zone(ldns_pkt *reply, const struct zone *zone, const struct answer_options *options)
{
    const ldns_rr *question = message_question(reply);
    struct answering a = {reply, zone, options, ldns_rr_get_type(question)};
    ldns_rdf *at = ldns_rdf_clone(ldns_rr_owner(question));
    char name[NAME_MAX_SIZE];
    struct custom_route route;
    for (int aliases = 0; at && aliases <= ALIASES_MAX; aliases++) {
        name_from_wire(name, at);
        custom_route(&route, options->custom, name, a.type);
        if (route.fails)
            break;
        json_auto_t *records = find_host(zone, &route);
        if (!records && !route.template && is_forwarded(zone, &route))
            return forward_name(&a, at, name, &route);
        if (!records && zone_owns(zone, route.name))
            records = zone_find(zone, route.name);
        ldns_pkt_set_aa(reply, true);
        ldns_rdf *alias =
            route.template ? answer_template(&a, at, &route) : answer_name(&a, at, name, records);
        ldns_rdf_deep_free(at);
        at = alias;
    }
    if (at)
        ldns_pkt_set_rcode(reply, LDNS_RCODE_SERVFAIL);
    ldns_rdf_deep_free(at);
    return NULL;
}
