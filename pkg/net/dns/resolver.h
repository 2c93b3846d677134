/*
 * Resolver configuration (resolv.conf) as an object with the string arrays "servers", "searches" and
 * "options". The kubelet builds that of each pod; the cluster DNS forwards to the servers in that of the
 * host.
 */
#ifndef KATENA_DNS_RESOLVER_H
#define KATENA_DNS_RESOLVER_H

#include <jansson.h>
#include <stdbool.h>

#define CLUSTER_DOMAIN "cluster.local" /* the default */
#define CLUSTER_DOMAIN_MAX 58          /* characters, so that the longest name of an endpoint fits */

/* Sets, for the whole process, the cluster domain ("": the default) and a file that replaces the resolv.conf
 * of the host (NULL: none). Both are copied. Call it before the DNS and the kubelet start. */
void resolver_configure(const char *domain, const char *file);
const char *resolver_cluster_domain(void);

/* Empty; the caller's. */
json_t *resolver_new(void);

/* Adds to "servers" or "searches" what is not there yet, whatever its capitals and its final dot. */
void resolver_add(json_t *resolver, const char *member, const char *text);
/* An option replaces one of the same name: "ndots:2" any "ndots". */
void resolver_add_option(json_t *resolver, const char *option);

/* What /etc/resolv.conf below root says, "" being the host itself; empty where there is none. Addresses have
 * their one spelling. As the kubelet does, search domains lose their final dot, and the root is left out:
 * musl resolves nothing with it. */
json_t *resolver_read_host(const char *root);

/* The same with only those servers that can be reached from elsewhere than the host itself. Where
 * /etc/resolv.conf names none, a program on the host stands between, and the servers behind it come from its
 * own file. */
json_t *resolver_read_outer(const char *root);

/* The servers to which the cluster DNS at that address forwards, as a new array. */
json_t *resolver_upstreams(const char *root, const char *address);

#endif
