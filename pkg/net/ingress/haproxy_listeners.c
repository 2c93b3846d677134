/*
 * See haproxy_listeners.h. Each table of hostnames is two maps: one of whole names, and one of the endings
 * that wildcards stand for, the longest first.
 */
#include "ingress/haproxy_listeners.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/haproxy_clients.h"
#include "ingress/haproxy_conditions.h"
#include "ingress/haproxy_tls.h"

#define RULE "  http-request "
#define TCP_RULE "  tcp-request content "
#define HOSTS "gateway-hosts"
#define SERVER_NAMES "gateway-server-names"
#define DECRYPT_SOCKET "/decrypt.sock"

static bool has_sockets(const struct ingress_plan *plan)
{
    return json_object_size(plan->sockets);
}

/* Sets a variable to what a table has for a sample, which is a host. */
static void put_look_up(struct buf *out, const char *rule, const char *variable, const char *sample,
                        const char *table)
{
    buf_printf(out, "%sset-var(txn.%s) %s,concat(:,txn.socket),map_str(%s.map)\n", rule, variable, sample,
               table);
    buf_printf(out,
               "%sset-var(txn.%s) %s,concat(:,txn.socket),map_end(%s-wildcards.map) "
               "unless { var(txn.%s) -m found }\n",
               rule, variable, sample, table, variable);
}

/* A client may reuse a connection for any host that its certificate names, also one of another listener. */
static void put_misdirection(struct buf *out)
{
    put_look_up(out, RULE, "asked", "ssl_fc_sni,lower", HOSTS);
    buf_puts(out, RULE "set-var(txn.listener) var(txn.site),field(1,:) if { var(txn.asked) -m found }\n"
                       "  acl misdirected var(txn.asked),field(1,:),strcmp(txn.listener) -m int lt 0 gt 0\n");
}

void haproxy_put_groups(struct buf *out, const struct ingress_plan *plan)
{
    if (!has_sockets(plan)) {
        buf_puts(out, ingress_plan_has_ranks(plan) ? RULE "set-var(txn.table) var(txn.scheme)\n" : "");
        return;
    }
    buf_puts(out, RULE "set-var(txn.socket) str(443) if !{ var(txn.socket) -m found } { var(txn.scheme) -m "
                       "str https }\n"                                                        /**/
             RULE "set-var(txn.socket) str(80) unless { var(txn.socket) -m found }\n"         /**/
             RULE "set-var(txn.table) str(none)\n"                                            /**/
             RULE "set-var(txn.table) var(txn.scheme) if { var(txn.socket) -m str 80 443 }\n" /**/
             RULE "set-var(txn.name) str(-)\n" /* a request may have no host */
             RULE "set-var(txn.name) var(txn.host)\n");
    put_look_up(out, RULE, "site", "var(txn.name)", HOSTS);
    for (size_t i = 1; i <= plan->gateway.depth; i++)
        buf_printf(out, RULE "set-var(txn.group%zu) var(txn.site),word(%zu,/)\n", i, i + 1);
    put_misdirection(out);
}

void haproxy_put_listener_checks(struct buf *out, const struct ingress_plan *plan)
{
    if (!has_sockets(plan))
        return;
    buf_printf(out,
               "  acl for-listener var(txn.rank) -m int gt %zu\n"     /**/
               RULE "return status 421 if for-listener misdirected\n" /**/
               RULE
               "return status 414 if unusual for-listener { var(txn.site) -m found } { path,length gt %d }\n",
               plan->host_ranks, INGRESS_ROUTE_MAX);
}

/* ---- passthrough ---- */

/* A new set of the targets of server names that begin with a prefix, without it. */
static json_t *targets_with(const struct ingress_plan *plan, const char *prefix)
{
    json_t *used = json_object(), *target;
    const char *key;
    json_object_foreach(plan->server_names, key, target)
    {
        if (!strncmp(json_or_empty_(target), prefix, strlen(prefix)))
            json_object_set_new(used, json_or_empty_(target) + strlen(prefix), json_true());
    }
    return used;
}

/* The sections that end TLS for other protocols than HTTP. They learn the socket as the destination port. */
static void put_decryption(struct buf *out, const struct haproxy_setup *setup, const json_t *used)
{
    mem_auto char *list = haproxy_certificate_list(INGRESS_HTTPS_PORT);
    buf_printf(out,
               "backend decrypt\n" HAPROXY_TCP /**/
                   TCP_RULE "set-dst-port var(txn.socket)\n"
               "  server streams unix@" DECRYPT_SOCKET " send-proxy-v2\n"
               "frontend streams\n  mode tcp\n"
               "  bind unix@" HAPROXY_ROOT DECRYPT_SOCKET " %s accept-proxy ssl crt-list %s\n" /**/
               TCP_RULE "set-var(txn.socket) dst_port\n"                                       /**/
               TCP_RULE "set-var(txn.name) str(-)\n"                                           /**/
               TCP_RULE "set-var(txn.name) ssl_fc_sni,lower\n",
               haproxy_private_socket(setup), list);
    put_look_up(out, TCP_RULE, "stream", "var(txn.name)", SERVER_NAMES);
    buf_puts(out, TCP_RULE "set-var(txn.to) var(txn.stream),field(2,:)\n");
    haproxy_put_splits(out, TCP_RULE, setup->plan, used);
    buf_puts(out, "  use_backend %[var(txn.to)]\n");
}

/* Sets txn.name if the client begins with TLS. A port without routes for TLS does not wait for that, because
 * its server may be the first to speak. */
static void put_client_hello(struct buf *out, const struct ingress_plan *plan)
{
    const char *name;
    const json_t *socket;
    buf_puts(out, "  tcp-request inspect-delay 10s\n" /**/
             TCP_RULE "set-var(txn.socket) so_name,field(1,_)\n"
                  "  acl plain var(txn.socket) -m str none");
    json_object_foreach(plan->sockets, name, socket)
    {
        if (json_bool_at(socket, "entryPoint") && !json_bool_at(socket, "serverNames"))
            buf_printf(out, " %s", name);
    }
    buf_puts(out, "\n" TCP_RULE "set-var(txn.name) str(-) if !plain { req.ssl_hello_type 1 }\n" /**/
             TCP_RULE "set-var(txn.name) req.ssl_sni,lower if { var(txn.name) -m found }\n");
}

/* At port 443, a name that no route has may be one of an Ingress without a host. */
static void put_server_names(struct buf *out, const struct haproxy_setup *setup)
{
    const struct ingress_plan *plan = setup->plan;
    json_auto_t *used = targets_with(plan, ""), *decrypted = targets_with(plan, ROUTING_DECRYPT);
    put_client_hello(out, plan);
    put_look_up(out, TCP_RULE, "to", "var(txn.name)", SERVER_NAMES);
    buf_puts(out, TCP_RULE "set-var(txn.to) str(" ROUTING_TERMINATE ") if !{ var(txn.to) -m found } "
                           "{ var(txn.name) -m found } { var(txn.socket) -m str 443 }\n" /**/
             TCP_RULE "set-var(txn.to) str(" ROUTING_PLAIN "),concat(:,txn.socket),map_str(" SERVER_NAMES
                           ".map) unless { var(txn.to) -m found }\n");
    haproxy_put_splits(out, TCP_RULE, plan, used);
    buf_puts(out,
             TCP_RULE "reject if !{ var(txn.to) -m found } || { var(txn.to) -m str " ROUTING_INVALID " }\n"
                      "  use_backend " ROUTING_TERMINATE
                      "-%[var(txn.socket)] if { var(txn.to) -m str " ROUTING_TERMINATE " }\n"
                      "  use_backend %[var(txn.to),field(1,:)]\n");
    if (json_object_size(decrypted))
        put_decryption(out, setup, decrypted);
}

void haproxy_put_listener_sections(struct buf *out, const struct haproxy_setup *setup)
{
    buf_auto struct buf binds = BUF_INIT;
    const char *name;
    const json_t *socket;
    if (!has_sockets(setup->plan))
        return;
    buf_puts(out, "backend " ROUTING_INVALID "\n" RULE "return status 500\n");
    json_object_foreach(setup->plan->sockets, name, socket)
    {
        const int number = (int)strtol(name, NULL, 10);
        if (!json_bool_at(socket, "passthrough") || !haproxy_has_socket(&setup->ports, number))
            continue;
        haproxy_put_bind(&binds, setup, number, "");
        buf_printf(out,
                   "backend " ROUTING_TERMINATE "-%d\n" HAPROXY_TCP
                   "  server clients unix@" HAPROXY_TLS_SOCKET " send-proxy-v2\n",
                   number, number);
    }
    if (!binds.len)
        return;
    buf_printf(out, "frontend passthrough\n  mode tcp\n%s", binds.data);
    haproxy_put_trusted(out, setup->plan);
    put_server_names(out, setup);
}

/* ---- maps ---- */

static int longest_first(const void *a, const void *b)
{
    const char *x = *(const char *const *)a, *y = *(const char *const *)b;
    return strlen(x) == strlen(y) ? strcmp(x, y) : (int)strlen(y) - (int)strlen(x);
}

static void add_table(json_t *files, const char *name, const json_t *table)
{
    buf_auto struct buf whole = BUF_INIT, endings = BUF_INIT;
    mem_auto char *whole_file = mem_printf("%s.map", name),
                  *endings_file = mem_printf("%s-wildcards.map", name);
    size_t count;
    mem_auto const char **keys = json_sorted_keys(table, &count);
    if (count)
        qsort(keys, count, sizeof(*keys), longest_first);
    for (size_t i = 0; i < count; i++) {
        const char *key = keys[i];
        buf_printf(*key == '*' || *key == ':' ? &endings : &whole, "%s %s\n", key + (*key == '*'),
                   json_str_or_empty(table, key));
    }
    json_set_str(files, whole_file, buf_str(&whole));
    json_set_str(files, endings_file, buf_str(&endings));
}

void haproxy_add_listener_maps(json_t *files, const struct ingress_plan *plan)
{
    if (!has_sockets(plan))
        return;
    add_table(files, HOSTS, plan->gateway.hosts);
    add_table(files, SERVER_NAMES, plan->server_names);
}
