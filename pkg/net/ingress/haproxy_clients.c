/* See haproxy_clients.h. */
#include "ingress/haproxy_clients.h"

#include "codec/json.h"
#include "ingress/haproxy_routing.h"
#include "ingress/settings.h"

#define TRUSTED "trusted-proxies.list"
#define PROXIES_MAX 4 /* in a row */

static const char from_clients[] = "  http-request del-header Forwarded\n"
                                   "  http-request del-header X-Forwarded- -m beg\n"
                                   "  http-request set-header X-Forwarded-For %[src]\n"
                                   "  http-request set-header X-Forwarded-Host %[req.fhdr(host)]\n"
                                   "  http-request set-header X-Forwarded-Port %[dst_port]\n"
                                   "  http-request set-header X-Forwarded-Proto %[var(txn.scheme)]\n"
                                   "  http-request set-header X-Real-Ip %[src]\n";

/* What a trusted proxy has said stays, and the rest is filled in. */
static const char from_proxies[] =
    "  http-request del-header Forwarded unless trusted\n"
    "  http-request del-header X-Forwarded- -m beg unless trusted\n"
    "  acl forwarded req.fhdr(x-forwarded-for) -m found\n"
    "  http-request set-header X-Forwarded-For '%[req.fhdr(x-forwarded-for,-1)], %[src]' if forwarded\n"
    "  http-request set-header X-Forwarded-For %[src] unless forwarded\n"
    "  http-request set-header X-Forwarded-Host %[req.fhdr(host)] unless { req.fhdr(x-forwarded-host) -m "
    "found }\n"
    "  http-request set-var(txn.proto) var(txn.scheme)\n"
    "  http-request set-var(txn.proto) str(http) if { req.hdr(x-forwarded-proto,-1) -i http ws }\n"
    "  http-request set-var(txn.proto) str(https) if { req.hdr(x-forwarded-proto,-1) -i https wss }\n"
    "  http-request set-header X-Forwarded-Proto %[var(txn.proto)]\n"
    "  acl has-port req.fhdr(x-forwarded-port) -m found\n"
    "  http-request set-header X-Forwarded-Port 443 if !has-port { var(txn.proto) -m str https }\n"
    "  http-request set-header X-Forwarded-Port 80 if !has-port\n"
    "  http-request set-header X-Real-Ip %[var(txn.client)]\n";

/* A query may have secrets, so it is left out. */
static const char access_log[] = "  log " HAPROXY_LOG_SOCKET " len 1024 format raw local0\n"
                                 "  option dontlognull\n"
                                 "  log-format '%[var(txn.client)] %HM "
                                 "%[var(txn.scheme)]://%[var(txn.host)]%HPO %ST bytes=%B ms=%Ta backend=%b "
                                 "pod=%si state=%ts'\n";

static void put_bind(struct buf *out, const struct haproxy_setup *setup, int port, const char *options)
{
    buf_printf(out, "  bind 0.0.0.0:%d%s\n", port, options);
    if (setup->ipv6)
        buf_printf(out, "  bind :::%d v6only%s\n", port, options);
}

/* The client is the last address in X-Forwarded-For that is not a trusted proxy. What comes before an entry
 * that is no address is the client's own text. With a quote, it could make the proxy's entry such a one. */
static void put_proxies(struct buf *out)
{
    buf_puts(out, "  http-request deny deny_status 400 if trusted { req.fhdr(x-forwarded-for) -m sub '\"' }\n"
                  "  acl is-proxy var(txn.client) -m ip -f " TRUSTED "\n"
                  "  acl ended var(txn.ended) -m found\n");
    for (int i = 1; i <= PROXIES_MAX; i++)
        buf_printf(
            out,
            "  http-request set-var(txn.ended) bool(1) unless { req.hdr_ip(x-forwarded-for,-%d) -m found }\n"
            "  http-request set-var(txn.client) req.hdr_ip(x-forwarded-for,-%d) if !ended is-proxy\n",
            i, i);
    buf_puts(out, from_proxies);
}

void haproxy_put_clients(struct buf *out, const struct haproxy_setup *setup)
{
    const json_t *settings = setup->plan->settings;
    const bool has_proxies = json_at(settings, SETTING_TRUSTED_PROXIES),
               logs = json_bool_at(settings, SETTING_ACCESS_LOG);
    buf_puts(out, "frontend clients\n");
    if (setup->ports.http)
        put_bind(out, setup, INGRESS_HTTP_PORT, "");
    if (setup->ports.https)
        put_bind(out, setup, INGRESS_HTTPS_PORT, " ssl crt-list certificates.list alpn h2,http/1.1");
    if (has_proxies)
        buf_puts(out, "  acl trusted src -f " TRUSTED "\n");
    if (has_proxies && json_bool_at(settings, SETTING_PROXY_PROTOCOL))
        buf_puts(out, "  tcp-request connection expect-proxy layer4 if trusted\n");
    buf_puts(out, logs ? access_log : "");
    buf_puts(out, "  http-request set-var(txn.scheme) ssl_fc,iif(https,http)\n");
    if (has_proxies || logs)
        buf_puts(out, "  http-request set-var(txn.client) src\n");
    haproxy_put_checks(out);
    if (has_proxies)
        put_proxies(out);
    else
        buf_puts(out, from_clients);
}

void haproxy_add_client_files(json_t *files, const struct ingress_plan *plan)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *network;
    size_t i;
    json_array_foreach(json_at(plan->settings, SETTING_TRUSTED_PROXIES), i, network)
        buf_printf(&text, "%s\n", json_or_empty_(network));
    if (text.len)
        json_set_str(files, TRUSTED, text.data);
}
