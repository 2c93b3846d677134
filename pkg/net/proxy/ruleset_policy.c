/*
 * NetworkPolicy rules for the pods of this node; see ruleset.h. Egress and ingress have separate hooks, so a
 * packet between two pods has to be allowed by both. The hooks run after the DNAT of Service addresses.
 *
 *     egress, ingress   the pod's address, looked up in a map, leads to its chain
 *     egress_host       the same for what pods send to their own node. What the node sends them always passes
 *     pod-HASH          tries each policy that selects the pod, and drops what none has accepted
 *     policy-HASH       for each rule: whether the other end is in the set peers-HASH, or in an ipBlock
 *     ports-HASH        accepts the rule's ports; named ports are in the set named-HASH, with addresses
 *
 * So a pod that is added or removed on another node changes only set elements. If no pod of this node is
 * selected, there is no rule at all. A policy that exceeds the limit (policy_limit.h) isolates its pods, and
 * allows nothing.
 */
#include "proxy/ruleset.h"

#include "base/ip_lenient.h"
#include "base/mem.h"
#include "codec/json.h"
#include "helpers/ingress_identity.h"
#include "object/selector/selector.h"
#include "proxy/policy_limit.h"

#include <string.h>

#define DNS_PORT 53

static const struct direction {
    const char *type, *name, *peers; /* in a policy's spec */
    const char *own, *other;         /* ends of a packet */
    bool out;
} directions[] = {
    {"Ingress", "ingress", "from", "daddr", "saddr", false},
    {"Egress", "egress", "to", "saddr", "daddr", true},
};

struct work {
    const struct ruleset_scope *scope;
    const struct proxy_model *model;
    const struct direction *direction;
    json_t *table;
    json_t *pods, *own; /* by their addresses: all, and those of this node */
    json_t *dns;        /* the node's DNS in the same form; NULL: it has none */
    json_t *isolated;   /* address to the chains of the policies that select it */
    json_t *used;       /* of the room */
    json_t *too_large;
    /* The policy at hand. */
    const char *namespace;
    json_t *selected;
    char chain[TABLE_NAME_MAX];
    struct buf *rules; /* of that chain */
};

/* table_rule copies the chain, so rules whose number a user chooses are gathered as lines first. */
static void add_chain(const struct work *w, const char *chain, const struct buf *lines)
{
    table_chain(w->table, chain, NULL);
    if (lines->len)
        table_rule(w->table, chain, "%.*s", (int)lines->len - 1, lines->data);
}

/* ---- who is meant ---- */

/* After a reboot, the status of a pod that has not started yet has an address that is another's by now. */
static void gather_pods(struct work *w)
{
    const char *key;
    json_t *pod;
    json_object_foreach(w->model->pods, key, pod)
    {
        const char *ip = proxy_model_ip(pod, "ips", w->scope->family);
        if (!ip || json_bool_at(w->pods, ip, "told"))
            continue;
        json_object_set(w->pods, ip, pod);
        if (!strcmp(json_str_or_empty(pod, "node"), w->scope->options->node_name))
            json_object_set(w->own, ip, pod);
    }
}

/* Policies are written for clusters in which pods answer for names: the node's DNS counts as one of these. */
static json_t *dns_as_pod(const char *address)
{
    return json_pack("{s{ss s{ss}}}", address, "namespace", "kube-system", "labels", "k8s-app", "kube-dns");
}

/* Adds those of pods that a peer, or a policy's spec, selects. A selector that is none selects nothing. */
static void select_pods(json_t *out, const struct work *w, json_t *pods, const json_t *peer)
{
    const json_t *of_pods = json_at(peer, "podSelector"), *of_namespaces = json_at(peer, "namespaceSelector");
    struct selector *labels = NULL, *namespaces = NULL;
    struct err err;
    const char *ip;
    json_t *pod;
    if ((of_pods && selector_from_object(&labels, of_pods, &err)) ||
        (of_namespaces && selector_from_object(&namespaces, of_namespaces, &err)))
        pods = NULL;
    json_object_foreach(pods, ip, pod)
    {
        const char *namespace = json_str_or_empty(pod, "namespace");
        bool there = namespaces
                         ? selector_matches_labels(namespaces, json_at(w->model->namespaces, namespace))
                         : !strcmp(namespace, w->namespace);
        if (there && (!labels || selector_matches_labels(labels, json_at(pod, "labels"))))
            json_object_set(out, ip, pod);
    }
    selector_free(labels);
    selector_free(namespaces);
}

/* ---- ports ---- */

/* A name stands for another number at each pod that is the destination. */
static void add_named_port(const struct work *w, struct buf *rules, const char *name, const char *protocol)
{
    char set[TABLE_NAME_MAX];
    json_t *pods = w->direction->out ? w->pods : w->selected, *pod, *port;
    const char *ip;
    size_t i;
    table_name(set, "named", "%s/%s", name, protocol);
    buf_printf(rules, "%s daddr . %s dport @%s accept\n", w->scope->ip, protocol, set);
    if (table_has_set(w->table, set)) /* the policy has named the port before */
        return;
    table_set(w->table, set, "%s . inet_service", w->scope->type);
    json_object_foreach(pods, ip, pod)
    {
        json_array_foreach(proxy_model_numbers(pod, protocol, name), i, port)
            table_element(w->table, set, NULL, "%s . %d", ip, (int)json_integer_value(port));
    }
}

/* The numbers of a port without a name; false: it has none that could be. */
static bool port_range(const json_t *port, int *first, int *last)
{
    *first = (int)json_int_or(0, port, "port");
    *last = (int)json_int_or(json_at(port, "port") ? *first : UINT16_MAX, port, "endPort");
    return *first >= 0 && *first <= *last && *last <= UINT16_MAX;
}

static void add_ports(const struct work *w, const char *chain, const json_t *ports)
{
    json_t *port;
    size_t i;
    struct buf rules buf_auto = BUF_INIT;
    if (json_array_size(ports) == 0)
        buf_puts(&rules, "accept\n");
    json_array_foreach(ports, i, port)
    {
        const char *protocol = proxy_model_protocol(port), *name = json_str(port, "port");
        int first, last;
        if (!protocol || !port_range(port, &first, &last))
            continue;
        if (name)
            add_named_port(w, &rules, name, protocol);
        else if (first == last)
            buf_printf(&rules, "%s dport %d accept\n", protocol, first);
        else
            buf_printf(&rules, "%s dport %d-%d accept\n", protocol, first, last);
    }
    add_chain(w, chain, &rules);
}

/* ---- the node's DNS ---- */

static bool in_network(const char *address, const char *network)
{
    struct ip a, n;
    return ip_parse(&a, address) && ip_parse_network_lenient(&n, network) && ip_within(&a, &n);
}

static bool peer_is_dns(const struct work *w, const json_t *peer)
{
    const json_t *block = json_at(peer, "ipBlock"), *except;
    json_auto_t *found = json_object();
    size_t i;
    json_array_foreach(json_at(block, "except"), i, except)
    {
        if (in_network(w->scope->dns, json_string_value(except)))
            return false;
    }
    if (block)
        return in_network(w->scope->dns, json_str(block, "cidr"));
    select_pods(found, w, w->dns, peer);
    return json_object_size(found) > 0;
}

static bool port_is_dns(const json_t *port, const char *protocol, const char *name)
{
    const char *own = proxy_model_protocol(port), *named = json_str(port, "port");
    int first, last;
    if (!own || strcmp(own, protocol) != 0)
        return false;
    return named ? !strcmp(named, name)
                 : port_range(port, &first, &last) && first <= DNS_PORT && DNS_PORT <= last;
}

/* By the time of the hook a question has the address and port at which the node listens. */
static void add_dns(const struct work *w, const json_t *rule, const char *protocol, const char *port_name)
{
    const json_t *peers = json_at(rule, "to"), *ports = json_at(rule, "ports"), *item;
    bool peer = json_array_size(peers) == 0, port = json_array_size(ports) == 0;
    size_t i;
    json_array_foreach(peers, i, item) peer |= peer_is_dns(w, item);
    json_array_foreach(ports, i, item) port |= port_is_dns(item, protocol, port_name);
    if (peer && port)
        buf_printf(w->rules, "ct original %s daddr %s %s dport %d accept\n", w->scope->ip, w->scope->dns,
                   protocol, w->scope->options->dns_port);
}

/* ---- the built-in ingress ---- */

/* Adds the addresses from which the nodes that run it connect to pods: their own, and through the tunnel the
 * first two of their pod CIDR. The own address of a node behind the tunnel may be another host's here. */
static void select_ingress(json_t *out, const struct work *w)
{
    const char *name;
    json_t *node;
    json_object_foreach(w->model->nodes, name, node)
    {
        const char *inner = proxy_model_ip(node, "inner", w->scope->family);
        const char *cidr = proxy_model_ip(node, "pods", w->scope->family);
        char text[IP_TEXT_MAX];
        struct ip network;
        if (!json_array_size(json_at(node, "ingressPorts")))
            continue;
        if (inner && !json_at(w->model->far, name))
            json_object_set(out, inner, node);
        for (uint32_t i = 0; i < 2 && cidr && ip_parse_network(&network, cidr); i++) {
            struct ip address = ip_part(&network, ip_family_bits(network.family), i);
            json_object_set(out, ip_print(text, &address), node);
        }
    }
}

/* Other processes of a node have these addresses too, so a peer has to ask for the ingress by its labels. */
static bool peer_is_ingress(const struct work *w, const json_t *peer)
{
    const json_t *labels = json_at(w->model->namespaces, INGRESS_IDENTITY_NAMESPACE);
    return !w->direction->out && ingress_selected_by_peer(peer, w->namespace, labels) == INGRESS_BY_LABEL;
}

/* ---- policies ---- */

static bool put_network(struct buf *out, const struct work *w, const json_t *value)
{
    struct ip network;
    char text[IP_TEXT_MAX];
    if (!ip_parse_network_lenient(&network, json_string_value(value)) || network.family != w->scope->family)
        return false;
    buf_printf(out, "%s %s %s ", w->scope->ip, w->direction->other, ip_print_network(text, &network));
    return true;
}

/* Its exceptions are rules of a chain, since one rule has room for only some. */
static void add_block(const struct work *w, const json_t *block, size_t index, const char *ports)
{
    buf_auto struct buf match = BUF_INIT, rules = BUF_INIT;
    char chain[TABLE_NAME_MAX];
    json_t *except;
    size_t i;
    if (!put_network(&match, w, json_at(block, "cidr")))
        return;
    table_name(chain, "block", "%s %zu", ports, index);
    buf_printf(w->rules, "%sjump %s\n", buf_str(&match), chain);
    json_array_foreach(json_at(block, "except"), i, except)
    {
        struct ip network;
        bool unreadable = !ip_parse_network_lenient(&network, json_string_value(except)); /* excepts all */
        if (unreadable || put_network(&rules, w, except))
            buf_puts(&rules, "return\n");
    }
    buf_printf(&rules, "goto %s\n", ports);
    add_chain(w, chain, &rules);
}

static void add_peers(const struct work *w, const json_t *peers, const char *ports)
{
    json_auto_t *pods = json_object();
    char set[TABLE_NAME_MAX];
    const char *ip;
    json_t *peer;
    size_t i;
    json_array_foreach(peers, i, peer)
    {
        if (json_at(peer, "ipBlock"))
            add_block(w, json_at(peer, "ipBlock"), i, ports);
        else
            select_pods(pods, w, w->pods, peer);
        if (peer_is_ingress(w, peer))
            select_ingress(pods, w);
    }
    table_name(set, "peers", "%s", ports);
    table_set(w->table, set, "%s", w->scope->type);
    json_object_foreach(pods, ip, peer) table_element(w->table, set, NULL, "%s", ip);
    buf_printf(w->rules, "%s %s @%s jump %s\n", w->scope->ip, w->direction->other, set, ports);
}

static void add_rule(const struct work *w, const json_t *rule, size_t index)
{
    const json_t *peers = json_at(rule, w->direction->peers);
    char ports[TABLE_NAME_MAX];
    table_name(ports, "ports", "%s %zu", w->chain, index);
    add_ports(w, ports, json_at(rule, "ports"));
    if (json_array_size(peers))
        add_peers(w, peers, ports);
    else
        buf_printf(w->rules, "jump %s\n", ports);
    if (w->dns && w->direction->out) {
        add_dns(w, rule, "udp", "dns");
        add_dns(w, rule, "tcp", "dns-tcp");
    }
}

/* All, or none when the addresses that they select find no room. */
static bool add_rules(const struct work *w, const json_t *rules)
{
    json_auto_t *table = json_object();
    struct work trial = *w;
    json_t *rule;
    size_t i;
    trial.table = table;
    buf_clear(w->rules);
    json_array_foreach(rules, i, rule)
    {
        size_t before = json_object_size(table);
        add_rule(&trial, rule, i);
        if (!policy_limit_take(w->used, w->namespace, (int64_t)(json_object_size(table) - before)))
            return false;
    }
    add_chain(&trial, w->chain, w->rules);
    json_object_update(w->table, table);
    return true;
}

static void add_policy(struct work *w, const struct policy_turn *turn)
{
    const json_t *policy = turn->policy, *spec = json_at(policy, "spec");
    const char *ip;
    json_t *item;
    size_t i;
    w->namespace = json_str_or_empty(policy, "namespace");
    json_object_clear(w->selected);
    json_array_foreach(json_at(spec, "policyTypes"), i, item)
    {
        if (!strcmp(json_or_empty_(item), w->direction->type))
            select_pods(w->selected, w, w->own, spec);
    }
    if (json_object_size(w->selected) == 0)
        return;
    table_name(w->chain, "policy", "%s %s", turn->name, w->direction->name);
    int64_t jumps = (int64_t)json_object_size(w->selected) * POLICY_RULE_COST;
    bool allows = turn->cost && policy_limit_take(w->used, w->namespace, turn->cost + jumps) &&
                  add_rules(w, json_at(spec, w->direction->name));
    if (turn->cost && !allows)
        json_object_set_new(w->too_large, turn->name, json_true());
    json_object_foreach(w->selected, ip, item)
    {
        json_t *chains = json_array_ensure(w->isolated, ip);
        if (allows)
            json_array_append_new(chains, json_string(w->chain));
    }
}

/* ---- pods ---- */

static void add_pod(const struct work *w, const char *ip, const json_t *policies)
{
    char chain[TABLE_NAME_MAX];
    json_t *policy;
    size_t i;
    table_name(chain, "pod", "%s %s", ip, w->direction->name);
    table_element(w->table, w->direction->name, chain, "%s", ip);
    table_rule(w->table, chain, "%s %s %s accept", w->scope->ip, w->direction->other, ip); /* by a Service */
    json_array_foreach(policies, i, policy) table_rule(w->table, chain, "jump %s", json_or_empty_(policy));
    table_rule(w->table, chain, "drop");
}

static void add_hook(const struct work *w, const char *chain, const char *hook)
{
    table_chain(w->table, chain, hook);
    table_rule(w->table, chain, "ct state established,related accept");
    if (w->scope->family == IP_V6) /* what ARP is to IPv4 */
        table_rule(w->table, chain,
                   "icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } ip6 hoplimit 255 accept");
    table_rule(w->table, chain, "%s %s vmap @%s", w->scope->ip, w->direction->own, w->direction->name);
}

static void add_direction(struct work *w)
{
    const char *key;
    json_t *value;
    json_object_clear(w->isolated);
    json_object_clear(w->used);
    mem_auto struct policy_turn *turns = policy_turns(w->model->policies, w->direction->name);
    for (size_t i = 0; i < json_object_size(w->model->policies); i++)
        add_policy(w, &turns[i]);
    if (json_object_size(w->isolated) == 0)
        return;
    table_set(w->table, w->direction->name, "%s : verdict", w->scope->type);
    json_object_foreach(w->isolated, key, value) add_pod(w, key, value);
    add_hook(w, w->direction->name, "filter hook forward priority 10");
    if (w->direction->out)
        add_hook(w, "egress_host", "filter hook input priority 10");
}

json_t *ruleset_policies(const struct ruleset_scope *scope, const struct proxy_model *m, json_t *too_large)
{
    json_auto_t *pods = json_object(), *own = json_object(), *isolated = json_object(),
                *selected = json_object(), *used = json_object();
    json_auto_t *dns = scope->dns ? dns_as_pod(scope->dns) : NULL;
    struct buf rules buf_auto = BUF_INIT;
    struct work w = {.scope = scope,
                     .model = m,
                     .table = json_object(),
                     .pods = pods,
                     .own = own,
                     .dns = dns,
                     .isolated = isolated,
                     .selected = selected,
                     .used = used,
                     .too_large = too_large,
                     .rules = &rules};
    if (json_object_size(m->policies))
        gather_pods(&w);
    for (size_t i = 0; i < sizeof(directions) / sizeof(*directions); i++) {
        w.direction = &directions[i];
        add_direction(&w);
    }
    return w.table;
}
