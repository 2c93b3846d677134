/* Detects a node's name and address on its host, and derives the networks from its options. */
#include "node/node_internal.h"

#include "base/host_ip.h"
#include "base/mem.h"
#include "proxy/host_settings.h"

#include <ctype.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <net/if_arp.h>
#include <netdb.h>
#include <netpacket/packet.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PREFER_PUBLIC 2 /* IPV6_PREFER_SRC_PUBLIC of RFC 5014: no address that is gone tomorrow */

void node_default_name(char out[NODE_NAME_MAX])
{
    char host[NODE_NAME_MAX] = "";
    gethostname(host, sizeof(host) - 1);
    size_t n = 0;
    for (const char *p = host; *p; p++) {
        char c = (char)tolower((unsigned char)*p);
        bool inner = n > 0 && (c == '-' || c == '.');
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || inner)
            out[n++] = c;
    }
    while (n && (out[n - 1] == '-' || out[n - 1] == '.'))
        n--;
    out[n] = '\0';
    if (!n)
        snprintf(out, NODE_NAME_MAX, "node");
}

/* False for another family, and for what means nothing beyond its link (fe80::/10). */
static bool print_address(char out[NODE_ADDRESS_MAX], const struct sockaddr *address, enum ip_family family)
{
    static const struct ip link_local = {IP_V6, 10, {0xfe, 0x80}};
    struct ip ip;
    return ip_from_socket(&ip, address) && ip.family == family && !ip_within(&ip, &link_local) &&
           ip_print(out, &ip);
}

/* Connecting a datagram socket asks the routing table and sends nothing. */
static bool address_of_default_route(char out[NODE_ADDRESS_MAX], enum ip_family family)
{
    static const char *const of_documentation[IP_FAMILIES] = {"192.0.2.1", "2001:db8::1"};
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *far;
    struct sockaddr_storage own = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof(own);
    if (getaddrinfo(of_documentation[family], "9", &hints, &far))
        return false;
    int fd = socket(far->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0), prefer = PREFER_PUBLIC;
    if (fd >= 0) {
        if (family == IP_V6)
            setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &prefer, sizeof(prefer));
        if (!connect(fd, far->ai_addr, far->ai_addrlen))
            getsockname(fd, (struct sockaddr *)&own, &len);
        close(fd);
    }
    freeaddrinfo(far);
    return print_address(out, (struct sockaddr *)&own, family) && !ip_is_loopback(out);
}

/* Bridges are mostly those of containers, and lead nowhere else. */
static bool is_bridge(const char *interface)
{
    char path[64];
    snprintf(path, sizeof(path), "/sys/class/net/%s/bridge", interface);
    return access(path, F_OK) == 0;
}

/* The first address for which there is no better reason; or, with wanted, whether it is one of them. */
static bool address_of_interface(char out[NODE_ADDRESS_MAX], enum ip_family family, const char *wanted,
                                 bool bridges)
{
    struct ifaddrs *all;
    if (getifaddrs(&all))
        return false;
    bool found = false;
    for (struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
        if (!(i->ifa_flags & IFF_UP) || i->ifa_flags & IFF_LOOPBACK || is_bridge(i->ifa_name) != bridges)
            continue;
        found = print_address(out, i->ifa_addr, family) &&
                (wanted ? !strcmp(out, wanted) : !host_ip_is_floating(i));
    }
    freeifaddrs(all);
    return found;
}

bool node_find_address(char out[NODE_ADDRESS_MAX], enum ip_family family)
{
    return address_of_default_route(out, family) || address_of_interface(out, family, NULL, false);
}

bool node_address_lasts(const char *address, bool bridges)
{
    char found[NODE_ADDRESS_MAX];
    return address_of_interface(found, ip_family_of(address), address, false) ||
           (bridges && address_of_interface(found, ip_family_of(address), address, true));
}

void node_default_address(char out[NODE_ADDRESS_MAX], enum ip_family family)
{
    if (!node_find_address(out, family) && !address_of_interface(out, family, NULL, true))
        snprintf(out, NODE_ADDRESS_MAX, "%s", family == IP_V6 ? "::1" : "127.0.0.1");
}

static char *link_of_interface(const struct ifaddrs *all, const char *name)
{
    for (const struct ifaddrs *i = all; i; i = i->ifa_next) {
        const struct sockaddr_ll *link = (const void *)i->ifa_addr;
        if (!link || link->sll_family != AF_PACKET || link->sll_hatype != ARPHRD_ETHER ||
            strcmp(i->ifa_name, name) != 0)
            continue;
        const unsigned char *b = link->sll_addr;
        return mem_printf("%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4], b[5]);
    }
    return NULL;
}

char *node_link_of(const char *addresses)
{
    struct ip_pair pair;
    struct ifaddrs *all;
    if (!ip_pair_parse(&pair, addresses) || getifaddrs(&all))
        return NULL;
    const char *first = host_interface(all, &pair.items[0]),
               *last = host_interface(all, &pair.items[pair.count - 1]);
    char *link = first && last && !strcmp(first, last) ? link_of_interface(all, first) : NULL;
    freeifaddrs(all);
    return link;
}

bool node_service_address(char out[NODE_ADDRESS_MAX], const char *cidr, uint32_t number)
{
    struct ip_pair networks;
    if (!ip_pair_parse_networks(&networks, cidr))
        return false;
    int bits = ip_family_bits(networks.items[0].family);
    const struct ip address = ip_part(&networks.items[0], bits, number);
    return number < ip_part_count(&networks.items[0], bits) - 1 && ip_print(out, &address);
}

bool node_network_taken(char interface[IFNAMSIZ], const char *pod_cidr, const char *own_bridge)
{
    struct ip_pair networks;
    struct ip address;
    struct ifaddrs *all;
    if (!ip_pair_parse_networks(&networks, pod_cidr) || getifaddrs(&all))
        return false;
    bool taken = false;
    for (struct ifaddrs *i = all; i && !taken; i = i->ifa_next) {
        if (!ip_from_socket(&address, i->ifa_addr) || !strcmp(i->ifa_name, own_bridge))
            continue;
        const struct ip *network = ip_pair_find(&networks, address.family);
        taken = network && ip_within(&address, network);
        if (taken)
            snprintf(interface, IFNAMSIZ, "%s", i->ifa_name);
    }
    freeifaddrs(all);
    return taken;
}

/* The node in the default place has the plain name; others get a hash of their place. */
void node_bridge_name(char out[16], const char *data_dir)
{
    if (!strcmp(data_dir, "/var/lib/katena")) {
        snprintf(out, 16, "katena0");
        return;
    }
    uint8_t hash[crypto_generichash_BYTES_MIN];
    crypto_generichash(hash, sizeof(hash), (const unsigned char *)data_dir, strlen(data_dir), NULL, 0);
    snprintf(out, 16, "katena%02x%02x%02x%02x", hash[0], hash[1], hash[2], hash[3]);
}
