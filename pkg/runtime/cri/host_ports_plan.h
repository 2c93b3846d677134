/*
 * Reads the rules that CNI's portmap has made, and compares them with the hostPorts that pods have. Pure.
 */
#ifndef KATENA_CRI_HOST_PORTS_PLAN_H
#define KATENA_CRI_HOST_PORTS_PLAN_H

#include "base/ip.h"

#include <jansson.h>

/* Of the output of `iptables -t nat -S`: a new object
 *
 *     shared      true if the chains that all pods need have their rules
 *     sandboxes   {ID: {ip, ports: {"tcp 8080": true}}}: the translations that packets can reach */
json_t *host_ports_read_rules(const char *listing);

/* The hostPorts in libcni's cached result of a sandbox, in one family: a new array of {protocol, hostIP,
 * hostPort, ip, port}. hostIP is "" for all addresses. */
json_t *host_ports_wanted(const json_t *result, enum ip_family family);

/* Whether the rules have all of them for that sandbox. */
bool host_ports_are_open(const json_t *rules, const char *sandbox, const json_t *wanted);

#endif
