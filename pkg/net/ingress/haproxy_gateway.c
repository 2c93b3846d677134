/*
 * See haproxy_gateway.h. Each table of hostnames is two maps: one of whole names, and one of the endings that
 * wildcards stand for, the longest first.
 */
#include "ingress/haproxy_gateway.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "ingress/haproxy_clients.h"
#include "ingress/haproxy_text.h"
#include "ingress/path.h"

#define RULE "  http-request "
#define TCP_RULE "  tcp-request content "
#define HOSTS "gateway-hosts"
#define SERVER_NAMES "gateway-server-names"
#define CONDITIONS "gateway-conditions.map"

static bool has_gateways(const struct ingress_plan *plan)
{
    return json_object_size(plan->gateway.sockets);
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
    if (!has_gateways(plan))
        return;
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

/* ---- conditions ---- */

/* A value is compared in hexadecimal, so that it cannot be taken for an option. */
static void put_value(struct buf *out, const char *sample, const json_t *entry)
{
    const json_t *value = json_at(entry, "value");
    mem_auto char *digits = mem_zalloc((2 * json_string_length(value)) + 1);
    mem_auto char *expression = mem_printf("%s%s", sample, value ? ",hex" : "");
    haproxy_put_word(out, expression);
    hex_encode(digits, (const uint8_t *)json_or_empty_(value), json_string_length(value));
    buf_puts(out, value ? " -i -m str" : " -m reg");
    haproxy_put_word(out, value ? digits : json_str(entry, "pattern"));
    buf_putc(out, '\n');
}

/* Appends the beginning of the tests for a condition: the request is for its group, and has no better match.
 */
static void put_scope(struct buf *out, const json_t *condition)
{
    buf_printf(out, " { var(txn.rank) -m int gt %d } { var(txn.site) -m sub /%d/ }",
               (int)json_int_or(0, condition, "rank"), (int)json_int_or(0, condition, "group"));
}

/* Defines an ACL for the method and for each header and parameter, so that each is one of the 64 words that a
 * line may have. Only the first value counts, which also bounds the time. */
static void put_values(struct buf *out, const json_t *condition)
{
    const int rank = (int)json_int_or(0, condition, "rank");
    const json_t *entry;
    size_t i;
    if (json_at(condition, "method"))
        buf_printf(out, "  acl match%dm method -m str -- %s\n", rank, json_str(condition, "method"));
    json_array_foreach(json_at(condition, "headers"), i, entry)
    {
        mem_auto char *sample = mem_printf("req.fhdr(%s,1)", json_str(entry, "name"));
        buf_printf(out, "  acl match%dh%zu", rank, i);
        put_value(out, sample, entry);
    }
    json_array_foreach(json_at(condition, "queryParams"), i, entry)
    {
        mem_auto char *sample = mem_printf("var(txn.match%dq%zu),url_dec(1)", rank, i),
                      *parameter = mem_printf("urlp(%s)", json_str(entry, "name"));
        buf_printf(out, RULE "set-var(txn.match%dq%zu)", rank, i);
        haproxy_put_word(out, parameter);
        buf_puts(out, " if");
        put_scope(out, condition);
        buf_printf(out, "\n  acl match%dq%zu", rank, i);
        put_value(out, sample, entry);
    }
}

/* Ends a rule with the tests for a condition. folded: txn.path is in that form. */
static void put_tests(struct buf *out, const json_t *condition, bool folded)
{
    const int rank = (int)json_int_or(0, condition, "rank");
    const char *path = json_str(condition, "path");
    mem_auto char *folded_path = folded && path ? ingress_path_folded(path) : NULL;
    put_scope(out, condition);
    buf_printf(out, " { var(txn.path),%s%s", path ? "concat(/?) -m beg" : "url_dec -m reg",
               folded && !path ? " -i" : "");
    haproxy_put_word(out, folded_path ?: path ?: json_str(condition, "pattern"));
    buf_puts(out, " }");
    if (json_at(condition, "method"))
        buf_printf(out, " match%dm", rank);
    for (size_t i = 0; i < json_array_size(json_at(condition, "headers")); i++)
        buf_printf(out, " match%dh%zu", rank, i);
    for (size_t i = 0; i < json_array_size(json_at(condition, "queryParams")); i++)
        buf_printf(out, " match%dq%zu", rank, i);
    buf_putc(out, '\n');
}

/* Conditions come by rank, so after the first that holds, all others fail at their first test. */
static void put_condition(struct buf *out, const json_t *condition)
{
    put_values(out, condition);
    buf_printf(out, RULE "set-var(txn.rank) int(%d) if", (int)json_int_or(0, condition, "rank"));
    put_tests(out, condition, false);
}

void haproxy_put_folded_conditions(struct buf *out, const struct ingress_plan *plan, const char *when)
{
    const json_t *condition;
    size_t i;
    json_array_foreach(plan->gateway.conditions, i, condition)
    {
        const bool guarded = json_bool_at(condition, "guarded");
        buf_printf(out, RULE "deny deny_status %d if %s", guarded ? 503 : 400, guarded ? when : "ambiguous");
        put_tests(out, condition, true);
    }
}

/* used: the targets that matter; NULL: all. */
static void put_splits(struct buf *out, const char *rule, const struct ingress_plan *plan, const json_t *used)
{
    const char *name;
    const json_t *parts, *part;
    size_t i;
    if (json_object_size(plan->gateway.splits))
        buf_printf(out, "%sset-var(txn.draw) rand(%d) if { var(txn.to) -m beg " GATEWAY_SPLIT_PREFIX " }\n",
                   rule, GATEWAY_SPLIT_RANGE);
    json_object_foreach(plan->gateway.splits, name, parts)
    {
        json_array_foreach(!used || json_object_get(used, name) ? parts : NULL, i, part) buf_printf(
            out, "%sset-var(txn.to) str(%s) if { var(txn.draw) -m int lt %d } { var(txn.to) -m str %s }\n",
            rule, json_str(part, "backend"), (int)json_int_or(0, part, "below"), name);
    }
}

/* The routes of Ingresses with a host have no rank, so nothing overrules them. */
void haproxy_put_choices(struct buf *out, const struct ingress_plan *plan)
{
    const json_t *conditions = plan->gateway.conditions;
    if (!has_gateways(plan))
        return;
    buf_puts(out, RULE "set-var(txn.rank) var(txn.route),field(3,:),add(0)\n" /**/
             RULE "return status 421 if { var(txn.rank) -m int gt 0 } misdirected\n");
    /* The normal form of a longer path is cut short, and a pattern would see only its beginning. */
    buf_printf(out,
               RULE "return status 414 if unusual { var(txn.rank) -m int gt 0 } { var(txn.site) -m found } { "
                    "path,length gt %d }\n",
               INGRESS_ROUTE_MAX);
    for (size_t i = 0; i < json_array_size(conditions); i++)
        put_condition(out, json_array_get(conditions, i));
    if (json_array_size(conditions))
        buf_puts(out, RULE "set-var(txn.to) var(txn.rank),map_str(" CONDITIONS ")\n");
    put_splits(out, RULE, plan, NULL);
}

/* ---- passthrough ---- */

/* At port 443, a name that no route has may be one of an Ingress without a host. */
static void put_server_names(struct buf *out, const struct ingress_plan *plan)
{
    json_auto_t *used = json_object();
    const char *key;
    const json_t *target;
    json_object_foreach(plan->gateway.server_names, key, target)
        json_object_set_new(used, json_or_empty_(target), json_true());
    buf_puts(out, "  tcp-request inspect-delay 10s\n"            /**/
             TCP_RULE "reject unless { req.ssl_hello_type 1 }\n" /**/
             TCP_RULE "set-var(txn.socket) so_name,field(1,_)\n" /**/
             TCP_RULE "set-var(txn.name) str(-)\n" TCP_RULE "set-var(txn.name) req.ssl_sni,lower\n");
    put_look_up(out, TCP_RULE, "to", "var(txn.name)", SERVER_NAMES);
    buf_puts(out, TCP_RULE "set-var(txn.to) str(" GATEWAY_TERMINATE ") if !{ var(txn.to) -m found } "
                           "{ var(txn.socket) -m str 443 }\n");
    put_splits(out, TCP_RULE, plan, used);
    buf_puts(out,
             TCP_RULE "reject if !{ var(txn.to) -m found } || { var(txn.to) -m str " GATEWAY_INVALID " }\n"
                      "  use_backend " GATEWAY_TERMINATE
                      "-%[var(txn.socket)] if { var(txn.to) -m str " GATEWAY_TERMINATE " }\n"
                      "  use_backend %[var(txn.to)]\n");
}

void haproxy_put_gateway_sections(struct buf *out, const struct haproxy_setup *setup)
{
    buf_auto struct buf binds = BUF_INIT;
    const char *name;
    const json_t *socket;
    if (!has_gateways(setup->plan))
        return;
    buf_puts(out, "backend " GATEWAY_INVALID "\n" RULE "return status 500\n");
    json_object_foreach(setup->plan->gateway.sockets, name, socket)
    {
        const int number = (int)strtol(name, NULL, 10);
        if (!json_bool_at(socket, "passthrough") || !haproxy_has_socket(&setup->ports, number))
            continue;
        haproxy_put_bind(&binds, setup, number, "");
        buf_printf(out,
                   "backend " GATEWAY_TERMINATE "-%d\n" HAPROXY_TCP
                   "  server clients unix@" HAPROXY_TLS_SOCKET " send-proxy-v2\n",
                   number, number);
    }
    if (!binds.len)
        return;
    buf_printf(out, "frontend passthrough\n  mode tcp\n%s", binds.data);
    haproxy_put_trusted(out, setup->plan);
    put_server_names(out, setup->plan);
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

void haproxy_add_gateway_maps(json_t *files, const struct ingress_plan *plan)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *condition;
    size_t i;
    if (!has_gateways(plan))
        return;
    add_table(files, HOSTS, plan->gateway.hosts);
    add_table(files, SERVER_NAMES, plan->gateway.server_names);
    json_array_foreach(plan->gateway.conditions, i, condition)
        buf_printf(&text, "%d %s\n", (int)json_int_or(0, condition, "rank"), json_str(condition, "backend"));
    json_set_str(files, CONDITIONS, buf_str(&text));
}
