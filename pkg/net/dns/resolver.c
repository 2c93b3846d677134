/* See resolver.h. */
#include "dns/resolver.h"

#include "base/ip_lenient.h"
#include "base/mem.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

/* The servers behind a resolver on the host itself stand in a file of systemd-resolved, NetworkManager or
 * resolvconf. */
static const char *const host_files[] = {"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf",
                                         "/run/NetworkManager/no-stub-resolv.conf",
                                         "/run/dnsmasq/resolv.conf"};

static char cluster_domain[CLUSTER_DOMAIN_MAX + 1], own_file[PATH_MAX];

void resolver_configure(const char *domain, const char *file)
{
    snprintf(cluster_domain, sizeof(cluster_domain), "%s", domain);
    snprintf(own_file, sizeof(own_file), "%s", file ?: "");
}

const char *resolver_cluster_domain(void)
{
    return *cluster_domain ? cluster_domain : CLUSTER_DOMAIN;
}

json_t *resolver_new(void)
{
    return json_pack("{s:[], s:[], s:[]}", "servers", "searches", "options");
}

static size_t length_without_dot(const char *name)
{
    size_t len = strlen(name);
    return len && name[len - 1] == '.' ? len - 1 : len;
}

static bool has(const json_t *list, const char *text)
{
    size_t i, len = length_without_dot(text);
    json_t *item;
    json_array_foreach(list, i, item)
    {
        const char *old = json_string_value(item);
        if (length_without_dot(old) == len && strncasecmp(old, text, len) == 0)
            return true;
    }
    return false;
}

void resolver_add(json_t *resolver, const char *member, const char *text)
{
    json_t *list = json_object_get(resolver, member);
    if (!has(list, text))
        json_array_append_new(list, json_string(text));
}

void resolver_add_option(json_t *resolver, const char *option)
{
    json_t *list = json_object_get(resolver, "options"), *item;
    size_t i, len = strcspn(option, ":");
    json_array_foreach(list, i, item)
    {
        const char *old = json_string_value(item);
        if (strcspn(old, ":") == len && strncmp(old, option, len) == 0) {
            json_array_set_new(list, i, json_string(option));
            return;
        }
    }
    json_array_append_new(list, json_string(option));
}

static void add_search(json_t *resolver, char *domain)
{
    domain[length_without_dot(domain)] = '\0';
    if (*domain)
        resolver_add(resolver, "searches", domain);
}

/* A link-local address has its interface behind it, and stays as it is. */
static void add_server(json_t *resolver, const char *text)
{
    struct ip ip;
    char clean[IP_TEXT_MAX];
    resolver_add(resolver, "servers", ip_parse_lenient(&ip, text) ? ip_print(clean, &ip) : text);
}

static void read_line(json_t *resolver, char *line)
{
    line[strcspn(line, "#;")] = '\0';
    char *rest, *keyword = strtok_r(line, " \t\r\n", &rest), *word;
    if (!keyword)
        return;
    bool searches = strcmp(keyword, "search") == 0 || strcmp(keyword, "domain") == 0;
    if (searches)
        json_array_clear(json_object_get(resolver, "searches")); /* the last line counts */
    while ((word = strtok_r(NULL, " \t\r\n", &rest))) {
        if (searches)
            add_search(resolver, word);
        else if (strcmp(keyword, "options") == 0)
            resolver_add_option(resolver, word);
        else if (strcmp(keyword, "nameserver") == 0) {
            add_server(resolver, word);
            return;
        } else
            return;
    }
}

/* Empty where there is no such file. */
static json_t *read_file(const char *root, const char *name)
{
    json_t *resolver = resolver_new();
    char *path mem_auto = mem_printf("%s%s", root, name);
    char *line mem_auto = NULL;
    size_t cap = 0;
    FILE *file = fopen(path, "re");
    while (file && getline(&line, &cap, file) >= 0)
        read_line(resolver, line);
    if (file)
        fclose(file);
    return resolver;
}

json_t *resolver_read_host(const char *root)
{
    return read_file(root, *own_file ? own_file : host_files[0]);
}

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || ip_is_loopback(address) || ip_is_any(address);
}

/* Returns whether any are left. */
static bool keep_outer(json_t *resolver)
{
    json_t *servers = json_object_get(resolver, "servers");
    for (size_t i = json_array_size(servers); i-- > 0;)
        if (is_loopback(json_string_value(json_array_get(servers, i))))
            json_array_remove(servers, i);
    return json_array_size(servers) > 0;
}

json_t *resolver_read_outer(const char *root)
{
    json_t *first = resolver_read_host(root);
    if (keep_outer(first) || *own_file)
        return first;
    for (size_t i = 1; i < sizeof(host_files) / sizeof(host_files[0]); i++) {
        json_t *resolver = read_file(root, host_files[i]);
        if (keep_outer(resolver)) {
            json_decref(first);
            return resolver;
        }
        json_decref(resolver);
    }
    return first;
}

json_t *resolver_upstreams(const char *root, const char *address)
{
    json_auto_t *outer = resolver_read_outer(root);
    /* One on the loopback that tells nobody whom it asks can be asked itself, from here. */
    json_auto_t *host = json_array_size(json_object_get(outer, "servers")) ? NULL : resolver_read_host(root);
    json_t *servers = json_object_get(host ?: outer, "servers");
    for (size_t i = json_array_size(servers); i-- > 0;)
        if (!strcmp(json_string_value(json_array_get(servers, i)), address))
            json_array_remove(servers, i);
    return json_incref(servers);
}
