/* See host_address.h. */
#include "host/host_address.h"

#include <netdb.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define PREFER_PUBLIC 2 /* IPV6_PREFER_SRC_PUBLIC of RFC 5014: no temporary address */

/* Connecting a datagram socket asks the routing table and sends nothing. link may be NULL. */
static bool default_source(struct ip *out, enum ip_family family, const struct host_link *link)
{
    static const char *const of_documentation[IP_FAMILIES] = {"192.0.2.1", "2001:db8::1"};
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *far;
    struct sockaddr_storage own = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof(own);
    if (getaddrinfo(of_documentation[family], "9", &hints, &far))
        return false;
    int fd = socket(far->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        if (family == IP_V6)
            setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &(int){PREFER_PUBLIC}, sizeof(int));
        if (link)
            setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, link->name, (socklen_t)strlen(link->name));
        if (!connect(fd, far->ai_addr, far->ai_addrlen))
            getsockname(fd, (struct sockaddr *)&own, &len);
        close(fd);
    }
    freeaddrinfo(far);
    return ip_from_socket(out, (struct sockaddr *)&own) && out->family == family;
}

static struct host_address address_at(const struct host_state *state, const struct ip *ip,
                                      enum host_address_rank rank)
{
    struct host_address address = {.ip = *ip, .rank = rank};
    const struct host_link *link = host_link_with(state, ip);
    if (link)
        memcpy(address.interface, link->name, sizeof(address.interface));
    return address;
}

static enum host_address_rank rank_of(const struct host_state *state, const struct host_ip *ip)
{
    const struct host_link *link = host_link_at(state, ip->interface);
    if (!link || !link->up || link->loopback || !host_address_is_regular(ip))
        return HOST_ADDRESS_LOOPBACK;
    return link->bridge ? HOST_ADDRESS_BRIDGE : HOST_ADDRESS_INTERFACE;
}

/* The main table's route counts. A VPN that takes all traffic by routing rules is used only without one. */
static bool find_by_default_route(struct host_address *out, const struct host_state *state,
                                  enum ip_family family)
{
    const struct host_route *route = host_default_route(state, family);
    struct host_ip source = {0};
    char text[IP_TEXT_MAX];
    if (!default_source(&source.address, family, route ? host_link_at(state, route->interface) : NULL) ||
        !host_address_is_regular(&source) || ip_is_loopback(ip_print(text, &source.address)))
        return false;
    *out = address_at(state, &source.address, route ? HOST_ADDRESS_DEFAULT_ROUTE : HOST_ADDRESS_INTERFACE);
    return true;
}

struct host_address host_address_find(const struct host_state *state, enum ip_family family)
{
    struct host_address best = {.rank = HOST_ADDRESS_LOOPBACK};
    if (find_by_default_route(&best, state, family))
        return best;
    ip_parse(&best.ip, family == IP_V6 ? "::1" : "127.0.0.1");
    for (size_t i = 0; i < state->address_count; i++) {
        const struct host_ip *ip = &state->addresses[i];
        if (ip->address.family == family && rank_of(state, ip) > best.rank)
            best = address_at(state, &ip->address, rank_of(state, ip));
    }
    return best;
}

/* A working address stays when a modem or a VPN takes over the default route. It yields only where it was a
 * substitute: for the interface that the node has left, or for a default route that was not there yet. */
bool host_address_is_replaced(const struct host_state *state, const struct host_address *current,
                              const struct host_address *best, const char *left)
{
    const struct host_link *own = host_link_with(state, &current->ip),
                           *other = host_link_with(state, &best->ip);
    if (best->rank < HOST_ADDRESS_INTERFACE || !memcmp(&current->ip, &best->ip, sizeof(best->ip)))
        return false;
    if (!own || !own->up || current->rank < HOST_ADDRESS_INTERFACE)
        return true;
    if (best->rank < HOST_ADDRESS_DEFAULT_ROUTE || !other || other == own)
        return false;
    return !strcmp(other->name, left) ||
           (current->rank < HOST_ADDRESS_DEFAULT_ROUTE && (*other->mac || !*own->mac));
}

const char *host_mac_of(const struct host_state *state, const char *addresses)
{
    struct ip_pair pair;
    if (!ip_pair_parse(&pair, addresses))
        return NULL;
    const struct host_link *link = host_link_with(state, &pair.items[0]);
    return link && *link->mac && link == host_link_with(state, &pair.items[pair.count - 1]) ? link->mac
                                                                                            : NULL;
}

int host_mtu_of(const struct host_state *state, const char *addresses)
{
    struct ip_pair pair;
    int mtu = 0;
    ip_pair_parse(&pair, addresses);
    for (size_t i = 0; i < pair.count; i++) {
        const struct host_link *link = host_link_with(state, &pair.items[i]);
        if (link && (!mtu || link->mtu < mtu))
            mtu = link->mtu;
    }
    return mtu;
}
