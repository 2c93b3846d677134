/*
 * See haproxy_config.h. Hosts and paths go into a map. Apart from filters, the only user input in the
 * configuration is Service names, DNS names and addresses.
 */
#include "ingress/haproxy_config.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/filter.h"
#include "ingress/gateway/addresses.h"
#include "ingress/haproxy_clients.h"
#include "ingress/haproxy_filters.h"
#include "ingress/haproxy_listeners.h"
#include "ingress/haproxy_routing.h"
#include "ingress/haproxy_tls.h"

#include <stdio.h>
#include <sys/param.h>

#define NOBODY "65534"
#define SCHEME_HEADER "X-Forwarded-Katena-Scheme"

/* What only the process that has the client's connection knows is passed to its successor in headers. */
#define SEND(variable) "  http-request set-header X-Forwarded-Katena-" variable " %[var(txn." variable ")]\n"
#define RECEIVE(variable)                                                                             \
    "  http-request set-var(txn." variable ",ifnotempty) req.fhdr(X-Forwarded-Katena-" variable ")\n" \
    "  http-request del-header X-Forwarded-Katena-" variable "\n"
#define FOR_CONNECTION(each) each("socket") each("tls") each("ca") each("subject") each("issuer")

/* A connection that is stalled in both directions holds about two buffers. Together they may take a quarter
 * of the memory. */
#define CONNECTION_BYTES (160 << 10)
#define CONNECTIONS_MIN 500
#define CONNECTIONS_MAX 50000

static const char general[] =
    "  expose-experimental-directives\n" /* normalize-uri */
    "  chroot " HAPROXY_ROOT "\n"
    "  nbthread 1\n"
    "  httpclient.ssl.verify none\n" /* the client is unused; loading the system's CAs is most of a start */
    "  tune.bufsize 81920\n"         /* 64 KiB of headers, their index, and what is added to them */
    "  tune.maxrewrite 8192\n"
    "  tune.http.maxhdr 1000\n"
    "  tune.h2.initial-window-size 4194304\n" /* with the default, an upload waits for each round trip */
    "  no strict-limits\n"
    "  noreuseport\n"
    "  hard-stop-after 30m\n"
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
    "backend " INGRESS_NOT_FOUND "\n"
    "  http-request return status 404 content-type text/plain string \"404 page not found\\n\"\n"
    /* A process that was replaced hears of no changes. Closing its idle connections would lose the requests
     * that are just being sent, so it passes the last one of each to the process that is there now. */
    "backend successor\n"
    "  retry-on conn-failure\n"
    "  http-reuse never\n"
    "  http-request set-header " SCHEME_HEADER " %[var(txn.scheme)]\n" FOR_CONNECTION(SEND) /**/
    "  server next unix@/next.sock proto h2\n"
    "backend successor" HAPROXY_FOR_UPGRADES "\n"
    "  retry-on conn-failure\n"
    "  http-reuse never\n"
    "  http-request set-header " SCHEME_HEADER " %[var(txn.scheme)]\n" FOR_CONNECTION(SEND) /**/
    "  server next unix@/next.sock\n"
    "frontend predecessors\n";

/* A predecessor of release 0.8.0 or earlier does not send that header, and trusts no proxy. */
static const char from_predecessors[] =
    "  http-request set-var(txn.scheme) req.fhdr(x-forwarded-proto)\n"
    "  http-request set-var(txn.scheme) req.fhdr(" SCHEME_HEADER ")\n"
    "  http-request del-header " SCHEME_HEADER "\n" FOR_CONNECTION(RECEIVE);

static const char to_successor[] =
    "  use_backend successor" HAPROXY_FOR_UPGRADES " if { stopping } { req.hdr(upgrade) -m found }\n"
    "  use_backend successor if { stopping }\n";

/* An idle connection would keep the workload awake. With the retries, a request waits for two minutes. */
static const char on_demand[] = "  http-reuse never\n"
                                "  option http-server-close\n";

/* Each backend of a plan for HTTP is two of haproxy's: the second is for the requests that need the other
 * version of HTTP. */
#define VARIANTS 3 /* with the end */
static const struct variant {
    const char *suffix, *options;
} plain[VARIANTS] = {{"", ""}, {HAPROXY_FOR_GRPC, " proto h2"}},
  h2c[VARIANTS] = {{"", " proto h2"}, {HAPROXY_FOR_UPGRADES, ""}},
  secure[VARIANTS] = {{"", " ssl alpn h2,http/1.1"}, {HAPROXY_FOR_UPGRADES, " ssl alpn http/1.1"}},
  secure_http1[VARIANTS] = {{"", " ssl alpn http/1.1"}, {HAPROXY_FOR_UPGRADES, " ssl alpn http/1.1"}},
  tcp[VARIANTS] = {{"", ""}};

static const struct variant *variants_of(const json_t *backend)
{
    const char *protocol = json_str_or_empty(backend, "protocol");
    if (!strcmp(protocol, "https"))
        return json_bool_at(backend, "tls", "disableHTTP2") ? secure_http1 : secure;
    return !strcmp(protocol, "tcp") ? tcp : !strcmp(protocol, "h2c") ? h2c : plain;
}

/* The caller frees them. haproxy compares a verified certificate with the server name that it has sent. */
static char *server_options(const json_t *backend, const struct variant *variant)
{
    const char *ca = json_str(backend, "tls", "ca"), *name = json_str(backend, "tls", "serverName");
    buf_auto struct buf text = BUF_INIT;
    if (ca)
        buf_printf(&text, " verify required ca-file %s.ca", ca);
    else if (!strcmp(json_str_or_empty(backend, "protocol"), "https"))
        buf_puts(&text, " verify none");
    if (name)
        buf_printf(&text, " sni str(%s)", name);
    if (json_at(backend, "tls", "proxyProtocol"))
        buf_puts(&text,
                 json_int_or(0, backend, "tls", "proxyProtocol") == 1 ? " send-proxy" : " send-proxy-v2");
    return mem_printf("%s%s", variant->options, buf_str(&text));
}

static void put_backend(struct buf *out, const char *name, const json_t *backend, bool with_servers)
{
    const char *server;
    const json_t *address;
    for (const struct variant *v = variants_of(backend); v->suffix; v++) {
        buf_printf(out, "backend %s%s\n%s", name, v->suffix,
                   v == tcp ? HAPROXY_TCP : "  http-request disable-l7-retry unless METH_GET\n");
        haproxy_put_filters(out, json_at(backend, "filters"));
        if (json_bool_at(backend, "onDemand"))
            buf_printf(out, "%s  timeout connect 30s\n", v == tcp ? "" : on_demand);
        mem_auto char *options = server_options(backend, v);
        if (json_at(backend, "pem")) /* a server that is added later can use only a file that is loaded */
            buf_printf(out, "  default-server%s\n", options);
        json_object_foreach(with_servers ? json_at(backend, "servers") : NULL, server, address)
            buf_printf(out, "  server %s %s%s\n", server, json_or_empty_(address), options);
    }
}

/* The answer to an HTTP-01 challenge follows from its token and the account (RFC 8555, 8.1). */
static void put_challenges(struct buf *out, const json_t *thumbprint)
{
    if (thumbprint)
        buf_printf(out,
                   "backend " INGRESS_CHALLENGE "\n"
                   "  http-request return status 404 unless { path -m reg "
                   "'^/[.]well-known/acme-challenge/[\\w-]{1,128}$' }\n"
                   "  http-request return status 200 content-type application/octet-stream lf-string "
                   "%%[path,field(-1,/)].%s\n",
                   json_string_value(thumbprint));
}

bool haproxy_has_socket(const struct haproxy_ports *ports, int socket)
{
    return gateway_sockets_have(ports->gateways, socket);
}

const char *haproxy_private_socket(const struct haproxy_setup *setup)
{
    return setup->as_nobody ? "uid " NOBODY " mode 600" : "user haproxy mode 600";
}

static void put_proxies(struct buf *out, const struct haproxy_setup *setup, bool with_servers)
{
    const char *name, *private = haproxy_private_socket(setup);
    const json_t *backend;
    buf_puts(out,
             setup->as_nobody ? "  uid " NOBODY "\n  gid " NOBODY "\n" : "  user haproxy\n  group haproxy\n");
    buf_printf(out, "  maxconn %d\n",
               (int)MIN(MAX(setup->memory / 4 / CONNECTION_BYTES, CONNECTIONS_MIN), CONNECTIONS_MAX));
    if (haproxy_needs_lua(setup->plan))
        buf_puts(out, "  lua-load " HAPROXY_LUA "\n");
    haproxy_put_tls_settings(out, setup->plan);
    buf_puts(out, general);
    buf_printf(out, "  bind unix@" HAPROXY_ROOT "/next.sock %s\n%s", private, from_predecessors);
    haproxy_put_checks(out);
    haproxy_put_routing(out, setup->plan);
    haproxy_put_dispatch(out);
    haproxy_put_clients(out, setup);
    haproxy_put_routing(out, setup->plan);
    buf_puts(out, to_successor);
    haproxy_put_dispatch(out);
    haproxy_put_listener_sections(out, setup);
    put_challenges(out, setup->plan->thumbprint);
    haproxy_put_filter_sections(out, setup->plan, private);
    json_object_foreach(setup->plan->backends, name, backend) put_backend(out, name, backend, with_servers);
}

/* All files but the configuration. */
static json_t *data_files(const struct ingress_plan *plan)
{
    json_t *files = json_object();
    haproxy_add_tls_files(files, plan);
    haproxy_add_listener_maps(files, plan);
    haproxy_add_maps(files, plan);
    haproxy_add_client_files(files, plan);
    haproxy_add_filter_files(files, plan);
    return files;
}

void haproxy_config_digest(char out[FINGERPRINT_MAX], const struct haproxy_setup *setup)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *files = data_files(setup->plan);
    put_proxies(&text, setup, false);
    json_dump_buf(&text, files);
    buf_puts(&text, setup->ports.gateways);
    fingerprint(out, text.data, text.len);
}

static char *replace_all(char *text, char from, char to)
{
    for (char *at = text; (at = strchr(at, from));)
        *at = to;
    return text;
}

/* With a comma, haproxy would put the description in quotes, and earlier releases could not read it. */
json_t *haproxy_config_files(const struct haproxy_setup *setup, const char *admin)
{
    buf_auto struct buf text = BUF_INIT;
    json_t *files = data_files(setup->plan);
    mem_auto char *gateways = mem_strdup(setup->ports.gateways);
    char digest[FINGERPRINT_MAX];
    haproxy_config_digest(digest, setup);
    buf_printf(&text, "global\n  description %s http=%d https=%d gateways=%s\n", digest, setup->ports.http,
               setup->ports.https, replace_all(gateways, ',', '+'));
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
    out->ports = (struct haproxy_ports){.http = http == '1', .https = https == '1'};
    const char *gateways = strstr(description, " gateways=");
    gateways = gateways ? gateways + strlen(" gateways=") : "";
    snprintf(out->ports.gateways, sizeof(out->ports.gateways), "%.*s", (int)strspn(gateways, "0123456789+"),
             gateways);
    replace_all(out->ports.gateways, '+', ',');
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

/* running: {server: whether it is enabled} of haproxy's backend with that name. */
static void add_commands(json_t *commands, const char *name, const char *options, const json_t *backend,
                         json_t *running)
{
    json_t *servers = json_at(backend, "servers");
    const char *server;
    const json_t *value;
    json_object_foreach(servers, server, value)
    {
        /* A server that is added keeps no idle connections unless it is told to, and has no cookie yet. */
        if (!json_at(running, server))
            json_array_append_new(commands,
                                  json_sprintf("add server %s/%s %s%s pool-max-conn -1 pool-purge-delay 5s",
                                               name, server, json_or_empty_(value), options));
        if (!json_at(running, server) && ingress_filters_count(json_at(backend, "filters"), FILTER_STICKY))
            json_array_append_new(commands, json_sprintf("enable dynamic-cookie backend %s", name));
        if (!json_bool_at(running, server))
            json_array_append_new(commands, json_sprintf("enable server %s/%s", name, server));
    }
    json_object_foreach(running, server, value)
    {
        if (json_at(servers, server))
            continue;
        if (json_is_true(value))
            json_array_append_new(commands, json_sprintf("disable server %s/%s", name, server));
        json_array_append_new(commands, json_sprintf("del server %s/%s", name, server));
    }
}

json_t *haproxy_config_commands(const struct ingress_plan *plan, const char *answer)
{
    json_auto_t *running = read_servers(answer);
    json_t *commands = json_array(), *backend;
    const char *name;
    json_object_foreach(plan->backends, name, backend)
    {
        for (const struct variant *v = variants_of(backend); v->suffix; v++) {
            mem_auto char *full = mem_printf("%s%s", name, v->suffix), *options = server_options(backend, v);
            add_commands(commands, full, options, backend, json_at(running, full));
        }
    }
    return commands;
}
