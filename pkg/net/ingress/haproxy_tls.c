/*
 * See haproxy_tls.h. A handshake only asks for a client certificate, and the filters of a backend demand it.
 * So paths with and without that can share a host, and a client gains nothing by sending another server name.
 */
#include "ingress/haproxy_tls.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/filter.h"
#include "ingress/haproxy_config.h"
#include "ingress/haproxy_filters.h"

#include <string.h>

#define RULE "  http-request "
#define OWN_DEFAULT_PEM "setting.pem"
#define CLIENT_CAS "client-cas.map"
#define REQUIRED_CAS "required-cas.map"
#define NO_CA "-"
#define HOSTS_PER_LINE 100 /* of a list, for each line of which haproxy makes a TLS context */

struct list {
    struct buf text;
    const json_t *client_hosts, *client_cas; /* as in the plan; may be NULL */
};

static void begin_line(struct list *list, const char *file, const char *ca)
{
    buf_printf(&list->text, "%s%s", list->text.len ? "\n" : "", file);
    if (!*ca)
        return;
    buf_printf(&list->text, " [verify optional ca-file %s.ca", ca);
    if (json_at(list->client_cas, ca, "crl"))
        buf_printf(&list->text, " crl-file %s.crl", ca);
    buf_putc(&list->text, ']');
}

/* Exceptions count for their line, so a wildcard with some has its own. */
static void put_hosts(struct list *list, const char *file, json_t *hosts)
{
    const char *host, *line_ca = "";
    const json_t *exceptions, *exception;
    size_t left = 0, i;
    json_object_foreach(hosts, host, exceptions)
    {
        const char *ca = json_str_or_empty(list->client_hosts, host);
        if (!left || json_array_size(exceptions) || strcmp(ca, line_ca) != 0) {
            begin_line(list, file, ca);
            line_ca = ca;
            left = json_array_size(exceptions) ? 1 : HOSTS_PER_LINE;
        }
        buf_printf(&list->text, " %s", host);
        json_array_foreach(exceptions, i, exception)
            buf_printf(&list->text, " !%s", json_or_empty_(exception));
        left--;
    }
}

char *haproxy_certificate_list(int socket)
{
    return socket == INGRESS_HTTPS_PORT ? mem_strdup("certificates.list")
                                        : mem_printf("certificates-%d.list", socket);
}

/* Adds the list of a socket, and its certificates. Without a default, that is the self-signed one. */
static void add_list(json_t *files, int socket, struct list *list, json_t *default_pem, json_t *certificates)
{
    mem_auto char *list_name = haproxy_certificate_list(socket);
    mem_auto char *default_name =
        socket == INGRESS_HTTPS_PORT ? mem_strdup(OWN_DEFAULT_PEM) : mem_printf("default-%d.pem", socket);
    const char *default_file = default_pem ? default_name : HAPROXY_DEFAULT_PEM, *secret;
    const json_t *certificate;
    begin_line(list, default_file, json_str_or_empty(list->client_hosts, ""));
    buf_puts(&list->text, " !*");
    json_object_foreach(certificates, secret, certificate)
    {
        mem_auto char *name = mem_printf("%zu.pem", json_object_size(files));
        json_object_set(files, name, json_at(certificate, "pem"));
        put_hosts(list, *secret ? name : default_file, json_at(certificate, "hosts"));
    }
    buf_putc(&list->text, '\n');
    json_set_str(files, list_name, list->text.data);
    json_object_set(files, default_name, default_pem);
    buf_free(&list->text);
}

/* The map has the names that have a line. Others get the CAs of the line that they fall on. */
static void add_client_cas(json_t *files, const struct ingress_plan *plan)
{
    buf_auto struct buf map = BUF_INIT, required = BUF_INIT;
    const char *name, *secret;
    const json_t *value, *certificate;
    json_object_foreach(plan->client_cas, name, value)
    {
        mem_auto char *ca_file = mem_printf("%s.ca", name), *crl_file = mem_printf("%s.crl", name);
        json_object_set(files, ca_file, json_at(value, "pem"));
        json_object_set(files, crl_file, json_at(value, "crl"));
    }
    json_object_foreach(plan->certificates, secret, certificate)
    {
        json_object_foreach(json_at(certificate, "hosts"), name, value)
        {
            const char *ca = json_str_or_empty(plan->client_hosts, name);
            buf_printf(&map, "%s %s\n", name, *ca ? ca : NO_CA);
        }
    }
    json_object_foreach(plan->required_cas, name, value)
    {
        if (json_string_length(value))
            buf_printf(&required, "%s %s\n", name, json_or_empty_(value));
    }
    json_set_str(files, CLIENT_CAS, buf_str(&map));
    json_set_str(files, REQUIRED_CAS, buf_str(&required));
}

static void add_backend_cas(json_t *files, const struct ingress_plan *plan)
{
    const char *name;
    const json_t *backend;
    json_object_foreach(plan->backends, name, backend)
    {
        mem_auto char *file =
            json_at(backend, "pem") ? mem_printf("%s.ca", json_str(backend, "tls", "ca")) : NULL;
        if (file)
            json_object_set(files, file, json_at(backend, "pem"));
    }
}

void haproxy_add_tls_files(json_t *files, const struct ingress_plan *plan)
{
    const char *name;
    json_t *socket;
    add_list(files, INGRESS_HTTPS_PORT, &(struct list){BUF_INIT, plan->client_hosts, plan->client_cas},
             plan->default_pem, plan->certificates);
    json_object_foreach(plan->sockets, name, socket)
    {
        const int number = (int)strtol(name, NULL, 10);
        if (number != INGRESS_HTTPS_PORT && json_bool_at(socket, "secure"))
            add_list(files, number, &(struct list){.text = BUF_INIT}, json_at(socket, "pem"),
                     json_at(socket, "certificates"));
    }
    if (json_object_size(plan->client_cas))
        add_client_cas(files, plan);
    add_backend_cas(files, plan);
}

/* A session that was verified for one server name could be resumed for another, which has other CAs. */
void haproxy_put_tls_settings(struct buf *out, const struct ingress_plan *plan)
{
    const bool resumes = !json_object_size(plan->client_cas);
    buf_printf(out, "  tune.ssl.cachesize %d\n  ssl-default-bind-options ssl-min-ver TLSv1.2%s\n",
               resumes ? 2000 : 0, resumes ? "" : " no-tls-tickets");
}

void haproxy_put_tls_variables(struct buf *out, const struct ingress_plan *plan)
{
    const char *other = json_str_or_empty(plan->client_hosts, "");
    if (haproxy_uses_filter(plan, FILTER_TLS))
        buf_puts(out, RULE "set-var(txn.tls) ssl_fc_protocol\n");
    if (!json_object_size(plan->client_cas))
        return;
    buf_printf(out,
               RULE
               "set-var(txn.verified) bool(1) if { ssl_c_used } { ssl_c_verify 0 } !{ ssl_fc_is_resumed }\n"
               "  acl verified var(txn.verified) -m found\n" /**/
               RULE "set-var(txn.ca) str(%s) if verified\n"  /**/
               RULE "set-var(txn.ca) 'ssl_fc_sni,lower,regsub(\"^[^.]*\",*),map_str(" CLIENT_CAS
               ")' if verified\n"                                                            /**/
               RULE "set-var(txn.ca) ssl_fc_sni,lower,map_str(" CLIENT_CAS ") if verified\n" /**/
               RULE "set-var(txn.subject) ssl_c_s_dn(,0,rfc2253) if verified\n"              /**/
               RULE "set-var(txn.issuer) ssl_c_i_dn(,0,rfc2253) if verified\n",
               *other ? other : NO_CA);
}

void haproxy_put_required_cas(struct buf *out, const struct ingress_plan *plan)
{
    if (!json_object_size(plan->client_cas))
        return;
    buf_printf(out,
               RULE "set-var(txn.required) var(txn.to),field(1,_),concat(/,txn.host),map_str(" REQUIRED_CAS
                    ") if { var(txn.%s) -m str https }\n"
                    "  acl requires-ca var(txn.required) -m found\n"
                    "  acl has-ca var(txn.ca),strcmp(txn.required) -m int eq 0\n" /**/
               RULE "return status 421 if requires-ca !has-ca { ssl_fc_sni,lower,strcmp(txn.host) -m int lt "
                    "0 gt 0 }\n" /**/
               RULE "deny if requires-ca !has-ca\n",
               ingress_plan_has_ranks(plan) ? "table" : "scheme");
}
