/*
 * How a pod sees the address of a client outside, whichever node that has asked; see ruleset.h.
 *
 *     client ──► node A ──► node B ──► pod      A changes only the destination
 *     client ◄── node A ◄── node B ◄── pod      so answers have to pass A, which changes it back
 *
 * Nodes are neighbours: B tells by the Ethernet address that the packet came from A, and notes A's number in
 * the connection. Answers get the number as their mark, for which there is a route to A (routes.h). That
 * takes no tunnel, so packets keep their size.
 *
 *     keep       on A: no masquerading, where the pod's node is A itself or does B's part
 *     returns    on B: leads to via-NUMBER, which sets the marks
 */
#include "proxy/ruleset.h"

#include "codec/json.h"

#include <stdio.h>

static void add_node_addresses(json_t *t, const struct ruleset_scope *s, const struct proxy_model *m)
{
    static const char *const members[] = {"inner", "outer"};
    const char *name;
    json_t *node;
    table_set(t, "nodes", "%s", s->type);
    json_object_foreach(m->nodes, name, node)
    {
        for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
            const char *ip = proxy_model_ip(node, members[i], s->family);
            if (ip)
                table_element(t, "nodes", NULL, "%s", ip);
        }
    }
}

/* Each packet of the client says anew where it came from: one that sends datagrams may turn to another node.
 */
static void add_hook(json_t *t, const struct ruleset_scope *s)
{
    const char *ip = s->ip;
    table_set(t, "via_links", "ether_addr : verdict");
    table_set(t, "via_marks", "mark : verdict");
    table_chain(t, "returns", "filter hook prerouting priority -150");
    table_rule(t, "returns", "%s saddr %s ct direction reply ct mark and %#x vmap @via_marks", ip, s->pods,
               RULESET_VIA);
    table_rule(
        t, "returns",
        "%s saddr != %s %s daddr %s ct direction original %s saddr != @nodes ether saddr vmap @via_links", ip,
        s->cluster, ip, s->pods, ip);
}

static void add_way(json_t *t, const struct ruleset_scope *s, const json_t *way)
{
    char chain[TABLE_NAME_MAX];
    unsigned number = (unsigned)json_int_or(0, way, "number");
    snprintf(chain, sizeof(chain), "via-%u", number);
    table_rule(t, "keep", "%s daddr %s goto kept", s->ip, json_str_or_empty(way, "pods"));
    table_rule(t, chain, "ct mark set ct mark and %#x or %u", ~RULESET_VIA, number);
    table_rule(t, chain, "meta mark set meta mark and %#x or %u", ~RULESET_VIA, number);
    table_element(t, "via_links", chain, "%s", json_str_or_empty(way, "link"));
    table_element(t, "via_marks", chain, "%u", number);
}

json_t *ruleset_return(const struct ruleset_scope *s, const struct proxy_model *m, const json_t *ways)
{
    json_t *table = json_object(), *way;
    size_t i;
    if (!*s->pods)
        return table;
    table_rule(table, "kept", "meta mark set meta mark and %#x", ~RULESET_MASQUERADE);
    table_rule(table, "keep", "%s daddr %s goto kept", s->ip, s->pods);
    if (json_array_size(ways) == 0)
        return table;
    /* A node takes no packet from its own address. And a client that came by an address of which the cluster
     * knows nothing may be such a node. */
    add_node_addresses(table, s, m);
    table_rule(table, "keep", "%s saddr @nodes return", s->ip);
    table_rule(table, "keep", "ct original %s daddr != @nodes return", s->ip);
    add_hook(table, s);
    json_array_foreach(ways, i, way) add_way(table, s, way);
    return table;
}
