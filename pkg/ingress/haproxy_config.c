/*
 * See haproxy_config.h. Hosts and paths go to a map and never into the configuration, which has of users'
 * texts only names of Services and addresses.
 */
#include "ingress/haproxy_config.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>

static const char general[] =
    "  chroot " HAPROXY_ROOT "\n"
    "  user haproxy\n"
    "  group haproxy\n"
    "  nbthread 1\n"
    "  maxconn 8000\n"
    "  no strict-limits\n"
    "  noreuseport\n"
    "  hard-stop-after 30m\n"
    "  tune.ssl.cachesize 2000\n"
    "  ssl-default-bind-options ssl-min-ver TLSv1.2\n"
    "defaults\n"
    "  mode http\n"
    "  balance roundrobin\n"
    "  timeout connect 2s\n"
    "  timeout queue 30s\n"
    "  timeout http-request 30s\n"
    "  timeout http-keep-alive 2m\n"
    "  timeout client 1h\n"
    "  timeout client-fin 30s\n"
    "  timeout server 1h\n"
    "  timeout tunnel 24h\n"
    "  option tcpka\n"
    "  option idle-close-on-response\n"
    "  option redispatch 1\n"
    "  retries 3\n"
    "  retry-on conn-failure empty-response\n"
    "backend " INGRESS_UNAVAILABLE "\n"
    "backend " INGRESS_TO_HTTPS "\n"
    "  http-request redirect scheme https code 308\n"
    "backend not-found\n"
    "  http-request return status 404 content-type text/plain string \"404 page not found\\n\"\n"
    /* A process that was replaced hears of no changes. Closing its idle connections would lose the requests
     * that are just being sent, so it passes the last one of each to the process that is there now. */
    "backend successor\n"
    "  retry-on conn-failure\n"
    "  http-reuse never\n"
    "  server next unix@/next.sock proto h2 ws h1\n"
    "frontend predecessors\n"
    "  bind unix@" HAPROXY_ROOT "/next.sock user haproxy mode 600\n";

static const char reception[] =
    /* A pod might take these for another path than the one that they were let through for. */
    "  http-request deny deny_status 400 if { path -i -m reg '(/|%2f)([.]|%2e){2}(/|%2f|;|$)' }\n"
    "  http-request deny deny_status 400 if { req.fhdr(host) -m sub / }\n"
    "  http-request del-header Forwarded\n"
    "  http-request del-header X-Forwarded- -m beg\n"
    "  http-request set-header X-Forwarded-For %[src]\n"
    "  http-request set-header X-Forwarded-Host %[req.fhdr(host)]\n"
    "  http-request set-header X-Forwarded-Port %[dst_port]\n"
    "  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]\n"
    "  http-request set-header X-Real-Ip %[src]\n"
    "  use_backend successor if { stopping }\n";

/* By the host itself, by its wildcard, and by no host: see plan.h. */
#define LOOK_UP(host)                                                                                  \
    "  http-request set-var(txn.to) req.hdr(x-forwarded-proto),concat(" host "),concat(,txn.path,/?)," \
    "map_beg(routes.map) unless { var(txn.to) -m found }\n"
static const char *const routing[] = {
    "  http-request set-var(txn.host) req.fhdr(host),field(1,:),rtrim(.),lower\n",
    "  http-request set-var(txn.domain) var(txn.host),field(2,.,0)\n",
    "  http-request set-var(txn.path) path\n",
    (LOOK_UP(":,txn.host")),
    (LOOK_UP(":*.,txn.domain")),
    (LOOK_UP(":")),
    "  use_backend %[var(txn.to)]\n",
    "  default_backend not-found\n",
};

static void put_routing(struct buf *out)
{
    for (size_t i = 0; i < sizeof(routing) / sizeof(*routing); i++)
        buf_puts(out, routing[i]);
}

static void put_bind(struct buf *out, const struct haproxy_setup *setup, int port, const char *options)
{
    buf_printf(out, "  bind 0.0.0.0:%d%s\n", port, options);
    if (setup->ipv6)
        buf_printf(out, "  bind :::%d v6only%s\n", port, options);
}

/* Pods have no certificates that could be checked. */
static const char *server_options(const json_t *backend)
{
    const char *protocol = json_str_or_empty(backend, "protocol");
    return !strcmp(protocol, "h2c")     ? " proto h2"
           : !strcmp(protocol, "https") ? " ssl verify none alpn h2,http/1.1"
                                        : "";
}

static void put_proxies(struct buf *out, const struct haproxy_setup *setup, bool with_servers)
{
    const char *name, *server;
    const json_t *backend, *address;
    buf_puts(out, general);
    put_routing(out);
    buf_puts(out, "frontend clients\n");
    if (setup->ports.http)
        put_bind(out, setup, INGRESS_HTTP_PORT, "");
    if (setup->ports.https)
        put_bind(out, setup, INGRESS_HTTPS_PORT, " ssl crt-list certificates.list alpn h2,http/1.1");
    buf_puts(out, reception);
    put_routing(out);
    json_object_foreach(setup->plan->backends, name, backend)
    {
        buf_printf(out, "backend %s\n  http-request disable-l7-retry unless METH_GET\n", name);
        json_object_foreach(with_servers ? json_at(backend, "servers") : NULL, server, address)
            buf_printf(out, "  server %s %s%s\n", server, json_or_empty_(address), server_options(backend));
    }
}

/* All files but the configuration. */
static json_t *data_files(const struct ingress_plan *plan)
{
    buf_auto struct buf map = BUF_INIT, list = BUF_INIT;
    json_t *files = json_object(), *certificate, *host;
    size_t count, i, k;
    mem_auto const char **routes = json_sorted_keys(plan->routes, &count);
    while (count--) /* each stands before those that it begins with */
        buf_printf(&map, "%s %s\n", routes[count], json_str_or_empty(plan->routes, routes[count], "backend"));
    buf_puts(&list, HAPROXY_DEFAULT_PEM " !*\n");
    json_array_foreach(plan->certificates, i, certificate)
    {
        mem_auto char *name = mem_printf("%zu.pem", i);
        json_object_set(files, name, json_at(certificate, "pem"));
        json_array_foreach(json_at(certificate, "hosts"), k, host)
            buf_printf(&list, "%s %s\n", name, json_or_empty_(host));
        if (!k)
            buf_printf(&list, "%s\n", name);
    }
    json_set_str(files, "routes.map", buf_str(&map));
    json_set_str(files, "certificates.list", buf_str(&list));
    return files;
}

void haproxy_config_digest(char out[FINGERPRINT_MAX], const struct haproxy_setup *setup)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *files = data_files(setup->plan);
    put_proxies(&text, setup, false);
    json_dump_buf(&text, files);
    fingerprint(out, text.data, text.len);
}

json_t *haproxy_config_files(const struct haproxy_setup *setup, const char *admin)
{
    buf_auto struct buf text = BUF_INIT;
    json_t *files = data_files(setup->plan);
    char digest[FINGERPRINT_MAX];
    haproxy_config_digest(digest, setup);
    buf_printf(&text, "global\n  description %s http=%d https=%d\n", digest, setup->ports.http,
               setup->ports.https);
    buf_printf(&text, "  stats socket unix@%s mode 600 level admin expose-fd listeners\n", admin);
    put_proxies(&text, setup, true);
    json_set_str(files, HAPROXY_CONFIG, text.data);
    return files;
}

/* ---- a process that runs ---- */

bool haproxy_config_info(struct haproxy_info *out, const char *answer)
{
    const char *pid = strstr(answer, "\nPid: "), *description = strstr(answer, "\ndescription: ");
    char http, https;
    if (!pid || !description ||
        sscanf(description, " description: %32s http=%c https=%c", out->digest, &http, &https) != 3)
        return false;
    out->pid = (int)strtol(pid + strlen("\nPid: "), NULL, 10);
    out->ports = (struct haproxy_ports){http == '1', https == '1'};
    return out->pid > 0;
}

/* {backend: {server: whether it is enabled}} */
static json_t *read_servers(const char *answer)
{
    json_t *all = json_object();
    mem_auto char *lines = mem_strdup(answer);
    char *rest = NULL, backend[256], server[64], withheld[8];
    for (const char *line = strtok_r(lines, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        if (sscanf(line, "%*[0-9] %255s %*s %63s %*s %*s %7s", backend, server, withheld) == 3)
            json_object_set_new(json_object_ensure(all, backend), server,
                                json_boolean(!strcmp(withheld, "0")));
    return all;
}

json_t *haproxy_config_commands(const struct ingress_plan *plan, const char *answer)
{
    json_auto_t *running = read_servers(answer);
    json_t *commands = json_array(), *backend, *value;
    const char *name, *server;
    json_object_foreach(plan->backends, name, backend)
    {
        json_object_foreach(json_at(backend, "servers"), server, value)
        {
            /* A server that is added keeps no idle connections unless it is told to. */
            if (!json_at(running, name, server))
                json_array_append_new(
                    commands, json_sprintf("add server %s/%s %s%s pool-max-conn -1 pool-purge-delay 5s", name,
                                           server, json_or_empty_(value), server_options(backend)));
            if (!json_bool_at(running, name, server))
                json_array_append_new(commands, json_sprintf("enable server %s/%s", name, server));
        }
        json_object_foreach(json_at(running, name), server, value)
        {
            if (json_at(backend, "servers", server))
                continue;
            if (json_is_true(value))
                json_array_append_new(commands, json_sprintf("disable server %s/%s", name, server));
            json_array_append_new(commands, json_sprintf("del server %s/%s", name, server));
        }
    }
    return commands;
}
