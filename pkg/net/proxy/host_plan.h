/*
 * Derives from a snapshot of the host what the proxy's rules and routes have to respect there. Pure.
 */
#ifndef KATENA_PROXY_HOST_PLAN_H
#define KATENA_PROXY_HOST_PLAN_H

#include "host/host_state.h"
#include "proxy/proxy.h"
#include "proxy/routes.h"

/* The addresses of all interfaces, without floating ones, as a new array. */
json_t *host_plan_addresses(const struct host_state *host);

/* For ruleset_options.dns_host: the node's address if the host has it, else any other of its family. False:
 * there is none. */
bool host_plan_dns_host(char out[IP_TEXT_MAX], const struct host_state *host, const struct ip *node_ip);

/* Describes the host's networks that lie in the cluster's ranges; the caller frees that. NULL: there are
 * none. Those that can be treated as outside the cluster are appended to the array `outside`. */
char *host_plan_overlaps(json_t *outside, const struct host_state *host, const struct proxy_model *m,
                         const struct proxy_options *options);

/* Removes the routes to pods that would disconnect the host. */
void host_plan_spare_routes(struct routes *routes, const struct host_state *host);

/* Where a VPN takes all traffic by routing rules, adds the route to Services that precedes them. Otherwise
 * the host's connections to Services would have the VPN's address, and wg-quick's firewall drops the replies
 * of local endpoints to that. */
void host_plan_bypass_vpn(struct routes *routes, const struct host_state *host, const char *service_cidr);

/* The priority for the routing rules of replies: ROUTES_RULE_PRIORITY, or a lower number where another
 * program's rule would take the replies first. *blocker is the priority of such a rule that they cannot
 * precede, or 0. */
uint32_t host_plan_rule_priority(uint32_t *blocker, const struct host_state *host, const char *pod_cidr);

/* Describes a routing rule of another program whose mark is also that of a return path; the caller frees
 * that. NULL: there is none. ways: of routes_ways_back. */
char *host_plan_mark_collision(const struct host_state *host, const json_t *ways);

#endif
