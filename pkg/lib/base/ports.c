/* See ports.h. */
#include "base/ports.h"

#include <assert.h>
#include <strings.h>

#define OWN (PORT_RESERVED | PORT_FOR_PODS)

size_t ports_of(struct port_use out[PORTS_MAX], const struct ports_node *n)
{
    int dns_first = n->dns == PORT_ANY ? PORT_DNS_FIRST : n->dns;
    int dns_last = n->dns == PORT_ANY ? PORT_DNS_LAST : n->dns;
    const struct {
        bool applies;
        struct port_use use;
    } rows[] = {
        {n->api, {"api", "tcp", n->api, n->api, OWN | PORT_REQUIRED, "katena", "--https-listen-port"}},
        {n->peers,
         {"peers", "tcp", n->peers, n->peers, PORT_RESERVED | PORT_REQUIRED, "katena", "--peer-port"}},
        {n->kubelet, {"kubelet", "tcp", n->kubelet, n->kubelet, OWN, "katena", "--kubelet-port"}},
        {n->dns, {"dns", "udp", dns_first, dns_last, OWN, NULL, "--disable dns"}},
        {n->dns, {"dns", "tcp", dns_first, dns_last, OWN, NULL, "--disable dns"}},
        {n->http, {"ingress", "tcp", PORT_HTTP, PORT_HTTP, OWN, "haproxy", "--disable ingress"}},
        {n->https, {"ingress", "tcp", PORT_HTTPS, PORT_HTTPS, OWN, "haproxy", "--disable ingress"}},
        {n->multicast && n->peers,
         {"beacons", "udp", PORT_PEERS, PORT_PEERS, 0, NULL, "--disable multicast"}},
        {n->multicast, {"mdns", "udp", PORT_MDNS, PORT_MDNS, 0, NULL, "--disable multicast"}},
        {n->wireguard, {"wireguard", "udp", PORT_WIREGUARD, PORT_WIREGUARD, PORT_RESERVED, NULL, NULL}},
        {n->mirrors, {"mirrors", "udp", PORT_MIRRORS, PORT_MIRRORS, PORT_RESERVED, NULL, NULL}},
        {n->shares, {"shares", "tcp", PORT_SHARES_FIRST, PORT_SHARES_LAST, PORT_RESERVED, "ganesha", NULL}},
    };
    static_assert(sizeof(rows) / sizeof(*rows) == PORTS_MAX, "PORTS_MAX is the number of rows");
    size_t count = 0;
    for (size_t i = 0; i < PORTS_MAX; i++)
        if (rows[i].applies)
            out[count++] = rows[i].use;
    return count;
}

/* An export can begin on any node at any time, and NFS clients do not authenticate their server. */
const char *ports_always_reserved(const char *protocol, int port)
{
    bool shared = !strcasecmp(protocol, "tcp") && port >= PORT_SHARES_FIRST && port <= PORT_SHARES_LAST;
    return shared ? "shares" : NULL;
}
