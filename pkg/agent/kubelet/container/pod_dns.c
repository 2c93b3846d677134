/* See pod_dns.h. */
#include "kubelet/container/pod_dns.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "dns/resolver.h"
#include "kubelet/container/pod_hostname.h"

#include <stdio.h>
#include <string.h>

/* What the C library takes, and Kubernetes after it. */
#define SERVERS_MAX 3
#define SEARCHES_MAX 32
#define SEARCH_CHARS_MAX 2048
#define DOMAIN_CHARS_MAX 253

static json_t *host_resolver(const json_t *pod, const char *root, struct buf *warning)
{
    json_t *host = resolver_read_host(root);
    if (json_bool_at(pod, "spec", "hostNetwork"))
        return host;
    json_t *outer = resolver_read_outer(root);
    if (json_array_size(json_object_get(host, "servers")) &&
        !json_array_size(json_object_get(outer, "servers")))
        buf_puts(warning,
                 "The node's resolv.conf only has nameservers on the loopback, which a pod cannot reach");
    json_decref(host);
    return outer;
}

/* Whether the pod asks the cluster's DNS service, if there is one. With the host's network, only the policy
 * that says so does. */
static bool asks_cluster(const json_t *pod)
{
    const char *policy = json_str_or_empty(pod, "spec", "dnsPolicy");
    if (!strcmp(policy, "ClusterFirstWithHostNet"))
        return true;
    return (!*policy || !strcmp(policy, "ClusterFirst")) && !json_bool_at(pod, "spec", "hostNetwork");
}

/* Names of the cluster come before those that the host knows. */
static json_t *cluster_resolver(const json_t *pod, const char *cluster_dns, const char *root)
{
    json_auto_t *host = resolver_read_host(root);
    json_t *resolver = resolver_new();
    char *servers mem_auto = mem_strdup(cluster_dns), *rest;
    for (char *server = strtok_r(servers, ",", &rest); server; server = strtok_r(NULL, ",", &rest))
        resolver_add(resolver, "servers", server);
    char *own mem_auto = mem_printf("%s.svc.%s", kube_namespace(pod), resolver_cluster_domain());
    resolver_add(resolver, "searches", own);
    resolver_add(resolver, "searches", strchr(own, '.') + 1); /* without the namespace */
    resolver_add(resolver, "searches", resolver_cluster_domain());
    size_t i;
    json_t *search;
    json_array_foreach(json_object_get(host, "searches"), i, search)
        resolver_add(resolver, "searches", json_string_value(search));
    resolver_add_option(resolver, "ndots:5");
    return resolver;
}

static json_t *resolver_of(const json_t *pod, const char *cluster_dns, const char *root, struct buf *warning)
{
    if (!strcmp(json_str_or_empty(pod, "spec", "dnsPolicy"), "None"))
        return resolver_new();
    return cluster_dns && asks_cluster(pod) ? cluster_resolver(pod, cluster_dns, root)
                                            : host_resolver(pod, root, warning);
}

static void add_wanted(json_t *resolver, const json_t *wanted)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(wanted, "nameservers"), i, item)
        resolver_add(resolver, "servers", json_string_value(item));
    json_array_foreach(json_object_get(wanted, "searches"), i, item)
        resolver_add(resolver, "searches", json_string_value(item));
    json_array_foreach(json_object_get(wanted, "options"), i, item)
    {
        const char *name = json_str_or_empty(item, "name"), *value = json_str_or_empty(item, "value");
        char *option mem_auto = mem_printf("%s%s%s", name, *value ? ":" : "", value);
        resolver_add_option(resolver, option);
    }
}

static void join(struct buf *out, const json_t *list)
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item) buf_printf(out, "%s%s", i ? " " : "", json_string_value(item));
}

/* Cuts a list to what the C library reads, and tells so. */
static void cut(json_t *list, size_t max, size_t chars_max, const char *what, const char *whats,
                struct buf *warning)
{
    struct buf line buf_auto = BUF_INIT;
    size_t before = json_array_size(list);
    for (join(&line, list); json_array_size(list) > max || line.len > chars_max; join(&line, list)) {
        json_array_remove(list, json_array_size(list) - 1);
        buf_clear(&line);
    }
    if (json_array_size(list) < before)
        buf_printf(warning,
                   "%s%s limits were exceeded, some %s have been omitted, the applied %s line is: %s",
                   warning->len ? "; " : "", what, whats,
                   strcmp(what, "Nameserver") ? "search" : "nameserver", buf_str(&line));
}

/* No name is longer, and some versions of glibc abort at such a domain. */
static void drop_long_domains(json_t *searches, struct buf *warning)
{
    size_t before = json_array_size(searches);
    for (size_t i = before; i-- > 0;) {
        const char *domain = json_string_value(json_array_get(searches, i));
        if (strlen(domain) > DOMAIN_CHARS_MAX && strcmp(domain + DOMAIN_CHARS_MAX, ".") != 0)
            json_array_remove(searches, i);
    }
    if (json_array_size(searches) < before)
        buf_printf(warning, "%sSearch paths of more than %d characters have been omitted",
                   warning->len ? "; " : "", DOMAIN_CHARS_MAX);
}

static void move_strings(char ***out, size_t *count, const json_t *list)
{
    size_t i;
    json_t *item;
    *out = mem_calloc(json_array_size(list) + 1, sizeof(**out));
    json_array_foreach(list, i, item)(*out)[(*count)++] = mem_strdup(json_string_value(item));
}

Cri__DNSConfig *pod_dns(const json_t *pod, const char *cluster_dns, const char *root, char **warning)
{
    struct buf told buf_auto = BUF_INIT;
    json_auto_t *resolver = resolver_of(pod, cluster_dns, root, &told);
    add_wanted(resolver, json_at(pod, "spec", "dnsConfig"));
    json_t *servers = json_object_get(resolver, "servers"), *searches = json_object_get(resolver, "searches");
    /* The runtime would take nothing for the host's file, which may not be there. The C library takes a
     * resolv.conf without servers for this one. */
    if (json_array_size(servers) == 0)
        resolver_add(resolver, "servers", "127.0.0.1");
    cut(servers, SERVERS_MAX, SIZE_MAX, "Nameserver", "nameservers", &told);
    drop_long_domains(searches, &told);
    cut(searches, SEARCHES_MAX, SEARCH_CHARS_MAX, "Search Line", "search paths", &told);
    Cri__DNSConfig *out = mem_alloc(sizeof(*out));
    *out = (Cri__DNSConfig)CRI__DNSCONFIG__INIT;
    move_strings(&out->servers, &out->n_servers, servers);
    move_strings(&out->searches, &out->n_searches, searches);
    move_strings(&out->options, &out->n_options, json_object_get(resolver, "options"));
    *warning = told.len ? buf_steal(&told) : NULL;
    return out;
}
