/*
 * Routes and routing rules in the kernel, over rtnetlink (RFC 3549); see routes.h. A rule's message begins
 * with the same layout as a route's.
 */
#include "proxy/routes.h"

#include "proxy/host_settings.h"
#include "host/netlink_request.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>

#define LAST_PRIORITY 32767 /* behind that of the main table */
#define LOOPBACK 1          /* its index in each network namespace */

struct netlink {
    uint32_t metric;
    const char *tunnel;
    unsigned tunnel_index, wireguard_index;
    uint32_t tables; /* those of ways back, without their numbers */
    size_t *changes;
};

/* ---- changes ---- */

static void put_u32(struct buf *request, unsigned short type, uint32_t value)
{
    netlink_put(request, type, &value, sizeof(value));
}

static void put_ip(struct buf *request, unsigned short type, const struct ip *ip)
{
    netlink_put(request, type, ip->bytes, ip->family == IP_V6 ? 16 : 4);
}

static uint32_t table_of(const struct netlink *nl, const struct route *route)
{
    if (route->kind == ROUTE_BACK || route->kind == ROUTE_FAR_BACK || route->kind == ROUTE_FIRST)
        return nl->tables | route->number;
    if (route->kind == ROUTE_LAST)
        return route->network.family == IP_V6 ? nl->tables : RT_TABLE_DEFAULT;
    return RT_TABLE_MAIN;
}

static unsigned interface_of(const struct netlink *nl, const struct route *route)
{
    char name[IFNAMSIZ];
    if (route->kind == ROUTE_FAR_BACK)
        return if_nametoindex(routes_interface(name, nl->tunnel, route->number));
    if (route->kind == ROUTE_WIREGUARD)
        return nl->wireguard_index;
    return route->kind == ROUTE_FAR ? nl->tunnel_index : LOOPBACK;
}

static void put_route(struct buf *request, const struct netlink *nl, const struct route *route, bool add)
{
    /* IPv6 takes any other route on the loopback interface for a refusal. */
    const struct rtmsg head = {
        .rtm_family = (unsigned char)ip_family_domain(route->network.family),
        .rtm_dst_len = (unsigned char)route->network.bits,
        .rtm_protocol = ROUTES_PROTOCOL,
        .rtm_type = route->kind == ROUTE_LAST && route->network.family == IP_V6 ? RTN_LOCAL : RTN_UNICAST};
    netlink_begin(request, add ? RTM_NEWROUTE : RTM_DELROUTE, add ? NLM_F_CREATE | NLM_F_REPLACE : 0, &head,
                  sizeof(head));
    put_ip(request, RTA_DST, &route->network);
    if (route->kind == ROUTE_PODS || route->kind == ROUTE_BACK)
        put_ip(request, RTA_GATEWAY, &route->gateway);
    else
        put_u32(request, RTA_OIF, interface_of(nl, route));
    put_u32(request, RTA_PRIORITY, nl->metric);
    put_u32(request, RTA_TABLE, table_of(nl, route));
}

static void put_rule(struct buf *request, const struct netlink *nl, const struct route *rule, bool add)
{
    const uint8_t protocol = ROUTES_PROTOCOL;
    const struct rtmsg head = {.rtm_family = (unsigned char)ip_family_domain(rule->network.family),
                               .rtm_src_len = (unsigned char)rule->network.bits,
                               .rtm_type = FR_ACT_TO_TBL};
    netlink_begin(request, add ? RTM_NEWRULE : RTM_DELRULE, add ? NLM_F_CREATE : 0, &head, sizeof(head));
    if (rule->kind == ROUTE_PORT_RULE) {
        const struct fib_rule_port_range ports = {rule->port, rule->port};
        netlink_put(request, FRA_IP_PROTO, &(uint8_t){(uint8_t)rule->protocol}, sizeof(uint8_t));
        netlink_put(request, FRA_SPORT_RANGE, &ports, sizeof(ports));
    }
    if (rule->kind == ROUTE_LAST_RULE || rule->kind == ROUTE_PORT_RULE || rule->kind == ROUTE_FIRST_RULE) {
        netlink_put(request, FRA_IIFNAME, "lo", sizeof("lo"));
        put_u32(request, FRA_PRIORITY, rule->priority ?: LAST_PRIORITY);
    } else {
        uint32_t own = rule->kind == ROUTE_OWN_RULE ? RULESET_OWN : 0;
        put_ip(request, FRA_SRC, &rule->network);
        put_u32(request, FRA_PRIORITY, rule->priority);
        put_u32(request, FRA_FWMARK, rule->number | own);
        put_u32(request, FRA_FWMASK, RULESET_VIA | own);
    }
    put_u32(request, FRA_TABLE, nl->tables | rule->number);
    netlink_put(request, FRA_PROTOCOL, &protocol, sizeof(protocol));
}

static bool is_rule(const struct route *route)
{
    return route->kind == ROUTE_RULE || route->kind == ROUTE_OWN_RULE || route->kind == ROUTE_PORT_RULE ||
           route->kind == ROUTE_LAST_RULE || route->kind == ROUTE_FIRST_RULE;
}

/* What is to go may be gone already. */
static int change(const struct netlink *nl, const struct route *route, bool add, struct err *err)
{
    buf_auto struct buf request = BUF_INIT;
    char gateway[IP_TEXT_MAX];
    (is_rule(route) ? put_rule : put_route)(&request, nl, route, add);
    ip_print(gateway, &route->gateway);
    errno = netlink_call(NETLINK_ROUTE, &request, NULL, NULL);
    *nl->changes += !errno;
    if (!errno || (!add && (errno == ESRCH || errno == ENOENT)))
        return 0;
    if (route->kind == ROUTE_FAR || route->kind == ROUTE_FAR_BACK || route->kind == ROUTE_WIREGUARD)
        return err_set_errno(err, "cannot change a route into the tunnel");
    if (route->kind == ROUTE_LAST || route->kind == ROUTE_LAST_RULE || route->kind == ROUTE_FIRST ||
        route->kind == ROUTE_FIRST_RULE)
        return err_set_errno(err, "cannot change the route to Services, on the loopback interface");
    return is_rule(route)
               ? err_set_errno(err, "cannot change a routing rule for replies from pods")
               : err_set_errno(err,
                               "cannot route to the pods of the node at %s, which must be on the same subnet",
                               gateway);
}

/* ---- what is there ---- */

/* The value of an attribute of that size; out stays as it is when there is none. */
static void get(void *out, size_t size, const struct nlmsghdr *head, unsigned short type)
{
    int left = (int)RTM_PAYLOAD(head);
    for (const struct rtattr *a = RTM_RTA(NLMSG_DATA(head)); RTA_OK(a, left); a = RTA_NEXT(a, left))
        if (a->rta_type == type && RTA_PAYLOAD(a) == size)
            memcpy(out, RTA_DATA(a), size);
}

static struct ip get_ip(const struct nlmsghdr *head, unsigned short type, enum ip_family family, int bits)
{
    struct ip ip = {.family = family, .bits = bits};
    get(ip.bytes, family == IP_V6 ? 16 : 4, head, type);
    return ip;
}

/* The rest of a rule that leads to one of our tables; false when it is not ours. */
static bool read_rule(struct route *out, const struct nlmsghdr *head, enum ip_family family,
                      uint32_t priority)
{
    const struct rtmsg *message = NLMSG_DATA(head);
    struct fib_rule_port_range ports = {0};
    uint32_t mark = 0;
    uint8_t protocol = 0;
    get(&mark, sizeof(mark), head, FRA_FWMARK);
    get(&protocol, sizeof(protocol), head, FRA_IP_PROTO);
    get(&ports, sizeof(ports), head, FRA_SPORT_RANGE);
    const bool is_first = !out->number && family == IP_V4;
    out->kind = is_first             ? ROUTE_FIRST_RULE
                : !out->number       ? ROUTE_LAST_RULE
                : protocol           ? ROUTE_PORT_RULE
                : mark & RULESET_OWN ? ROUTE_OWN_RULE
                                     : ROUTE_RULE;
    out->protocol = protocol;
    out->port = ports.start;
    out->network = get_ip(head, FRA_SRC, family, message->rtm_src_len);
    out->priority = mark || is_first ? priority : 0;
    return mark || is_first || priority == LAST_PRIORITY;
}

/* Takes a route or a rule of a dump; false when it is not ours. */
static bool read_route(struct route *out, const struct netlink *nl, const struct nlmsghdr *head)
{
    const struct rtmsg *message = NLMSG_DATA(head);
    enum ip_family family = message->rtm_family == AF_INET6 ? IP_V6 : IP_V4;
    uint32_t table = 0, priority = 0, interface = 0;
    get(&table, sizeof(table), head, RTA_TABLE); /* as FRA_TABLE and FRA_PRIORITY */
    get(&priority, sizeof(priority), head, RTA_PRIORITY);
    bool back = (table & ~RULESET_VIA) == nl->tables;
    *out = (struct route){.kind = back ? ROUTE_BACK : ROUTE_PODS, .number = back ? table & RULESET_VIA : 0};
    if (head->nlmsg_type == RTM_NEWRULE)
        return back && read_rule(out, head, family, priority);
    out->network = get_ip(head, RTA_DST, family, message->rtm_dst_len);
    out->gateway = get_ip(head, RTA_GATEWAY, family, ip_family_bits(family));
    get(&interface, sizeof(interface), head, RTA_OIF);
    if (nl->tunnel_index && interface == nl->tunnel_index)
        *out = (struct route){.kind = ROUTE_FAR, .network = out->network};
    if (nl->wireguard_index && interface == nl->wireguard_index)
        *out = (struct route){.kind = ROUTE_WIREGUARD, .network = out->network};
    if (back &&
        !memcmp(out->gateway.bytes, (uint8_t[sizeof(out->gateway.bytes)]){0}, sizeof(out->gateway.bytes)))
        *out = (struct route){.kind = ROUTE_FAR_BACK, .number = out->number, .network = out->network};
    if (table == RT_TABLE_DEFAULT || table == nl->tables)
        *out = (struct route){.kind = back && family == IP_V4 ? ROUTE_FIRST : ROUTE_LAST,
                              .network = out->network};
    return message->rtm_protocol == ROUTES_PROTOCOL && priority == nl->metric && table == table_of(nl, out) &&
           !(message->rtm_flags & RTM_F_CLONED);
}

struct listing {
    const struct netlink *nl;
    struct routes *routes;
};

static void take_route(void *arg, const struct nlmsghdr *message)
{
    const struct listing *listing = arg;
    struct route route;
    if (read_route(&route, listing->nl, message))
        routes_add(listing->routes, &route);
}

/* A kernel without policy routing has no rules to list. */
static int list(struct routes *out, const struct netlink *nl, unsigned short type, struct err *err)
{
    buf_auto struct buf request = BUF_INIT;
    netlink_begin(&request, type, NLM_F_DUMP, &(struct rtmsg){0}, sizeof(struct rtmsg));
    errno = netlink_call(NETLINK_ROUTE, &request, take_route, &(struct listing){nl, out});
    return errno && errno != EOPNOTSUPP ? err_set_errno(err, "read the routes") : 0;
}

/* ---- from the one to the other ---- */

static bool contains(const struct routes *routes, const struct route *route)
{
    for (size_t i = 0; i < routes->count; i++)
        if (!memcmp(&routes->items[i], route, sizeof(*route)))
            return true;
    return false;
}

/* New ones first: a route whose gateway changes is replaced, and never missing. */
static int follow(const struct netlink *nl, const struct routes *have, const struct routes *wanted,
                  struct err *err)
{
    struct ifaddrs *here;
    int rc = 0;
    if (getifaddrs(&here))
        return err_set_errno(err, "list the addresses of this host");
    for (size_t i = 0; i < wanted->count; i++) {
        const struct route *route = &wanted->items[i];
        bool needed = !host_interface(here, &route->gateway) ||
                      !memcmp(&route->gateway, &wanted->bridge, sizeof(struct ip));
        if (needed && !contains(have, route) && change(nl, route, true, err))
            rc = err->code;
    }
    for (size_t i = 0; i < have->count; i++)
        if (!contains(wanted, &have->items[i]) && change(nl, &have->items[i], false, err))
            rc = err->code;
    freeifaddrs(here);
    return rc;
}

static struct routes with_priorities(const struct routes *wanted)
{
    struct routes copy = {.bridge = wanted->bridge};
    for (size_t i = 0; i < wanted->count; i++) {
        struct route route = wanted->items[i];
        if (route.kind == ROUTE_RULE || route.kind == ROUTE_OWN_RULE || route.kind == ROUTE_FIRST_RULE)
            route.priority = wanted->rule_priority;
        routes_add(&copy, &route);
    }
    return copy;
}

int routes_apply(const struct routes *wanted, uint32_t metric, const char *tunnel, const char *wireguard,
                 size_t *changes, struct err *err)
{
    const struct netlink nl = {.metric = metric,
                               .tunnel = tunnel,
                               .tunnel_index = if_nametoindex(tunnel),
                               .wireguard_index = if_nametoindex(wireguard),
                               .tables = metric * (RULESET_VIA + 1),
                               .changes = changes};
    struct routes have = {.count = 0}, prioritized = with_priorities(wanted);
    int rc = list(&have, &nl, RTM_GETROUTE, err);
    if (!rc)
        rc = list(&have, &nl, RTM_GETRULE, err);
    if (!rc)
        rc = follow(&nl, &have, &prioritized, err);
    free(have.items);
    free(prioritized.items);
    return rc;
}
