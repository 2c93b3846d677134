/* See host_settings.h. */
#include "proxy/host_settings.h"

#include "base/log.h"
#include "base/host_ip.h"
#include "base/mem.h"
#include "base/subprocess.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <net/ethernet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define MODULE_US 30000000
#define SETTINGS "/proc/sys/net/"
#define CONNTRACK SETTINGS "netfilter/nf_conntrack_"
#define FLOWS_PER_PROCESSOR 32768
#define FLOWS_MIN 131072
#define FLOWS_PER_BUCKET 4
#define IPV4_MTU_MIN 576
#define IPV6_MTU_MIN 1280
#define LOOPBACK SETTINGS "ipv4/conf/all/route_localnet"

static bool write_setting(const char *path, char value)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool ok = fd >= 0 && write(fd, &value, 1) == 1;
    if (fd >= 0)
        close(fd);
    return ok;
}

static bool is_on(const char *path)
{
    char value = '0';
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool ok = fd >= 0 && read(fd, &value, 1) == 1;
    if (fd >= 0)
        close(fd);
    return ok && value == '1';
}

const char *host_interface(const struct ifaddrs *all, const struct ip *address)
{
    struct ip own;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next)
        if (ip_from_socket(&own, i->ifa_addr) && !memcmp(&own, address, sizeof(own)))
            return i->ifa_name;
    return NULL;
}

json_t *host_addresses(void)
{
    json_t *addresses = json_array();
    struct ifaddrs *all;
    struct ip ip;
    char text[IP_TEXT_MAX];
    if (getifaddrs(&all))
        return addresses;
    for (const struct ifaddrs *i = all; i; i = i->ifa_next)
        if (ip_from_socket(&ip, i->ifa_addr) && !host_ip_is_floating(i))
            json_array_append_new(addresses, json_string(ip_print(text, &ip)));
    freeifaddrs(all);
    return addresses;
}

bool host_find_address(struct ip *address)
{
    struct ifaddrs *all;
    struct ip link_local, other;
    if (getifaddrs(&all))
        return false;
    ip_parse_network(&link_local, address->family == IP_V6 ? "fe80::/10" : "169.254.0.0/16");
    bool found = host_interface(all, address) != NULL;
    for (const struct ifaddrs *i = all; i && !found; i = i->ifa_next) {
        found = !(i->ifa_flags & IFF_LOOPBACK) && ip_from_socket(&other, i->ifa_addr) &&
                other.family == address->family && !ip_within(&other, &link_local);
        if (found)
            *address = other;
    }
    freeifaddrs(all);
    return found;
}

static void load_module(const char *name)
{
    struct err err;
    mem_auto char *modprobe = subprocess_find("modprobe");
    const char *const argv[] = {modprobe, name, NULL};
    if (modprobe)
        subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = MODULE_US}, NULL, &err);
}

bool host_filter_bridges(enum ip_family family)
{
    const char *path = family == IP_V6 ? SETTINGS "bridge/bridge-nf-call-ip6tables"
                                       : SETTINGS "bridge/bridge-nf-call-iptables";
    if (access(path, F_OK) != 0)
        load_module("br_netfilter");
    return is_on(path) || write_setting(path, '1');
}

/* Sets a number that is between these two, both included. */
static void replace_number(const char *path, long from, long to, long value)
{
    char text[24] = "";
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    long old = read(fd, text, sizeof(text) - 1) > 0 ? strtol(text, NULL, 10) : -1;
    int len = snprintf(text, sizeof(text), "%ld", value);
    if (old >= from && old <= to && pwrite(fd, text, (size_t)len, 0) != len)
        log_warn("proxy", "%s cannot be set", path);
    close(fd);
}

/* Only that namespace has this setting. */
static bool in_initial_network(void)
{
    return access(SETTINGS "core/netdev_max_backlog", F_OK) == 0;
}

void host_tune_conntrack(void)
{
    if (access(CONNTRACK "max", F_OK) != 0)
        load_module("nf_conntrack");
    replace_number(CONNTRACK "tcp_timeout_close_wait", 60, 60, 3600);
    replace_number(CONNTRACK "tcp_timeout_established", 432000, 432000, 86400);
    if (!in_initial_network())
        return;
    long flows = sysconf(_SC_NPROCESSORS_ONLN) * FLOWS_PER_PROCESSOR;
    flows = flows < FLOWS_MIN ? FLOWS_MIN : flows;
    replace_number(CONNTRACK "max", 1, flows - 1, flows); /* 0 is no limit */
    replace_number(CONNTRACK "buckets", 1, flows / FLOWS_PER_BUCKET - 1, flows / FLOWS_PER_BUCKET);
}

/* 0: no interface has the address. */
static int mtu_at(const struct ip *address)
{
    struct ifaddrs *all;
    struct ifreq request = {.ifr_mtu = 0};
    if (getifaddrs(&all))
        return 0;
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", host_interface(all, address) ?: "");
    freeifaddrs(all);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool known = fd >= 0 && !ioctl(fd, SIOCGIFMTU, &request);
    if (fd >= 0)
        close(fd);
    return known ? request.ifr_mtu : 0;
}

/* 0: there is none. Connecting a datagram socket asks the routing table and sends nothing. */
static int mtu_of_default_route(enum ip_family family)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *far;
    bool six = family == IP_V6;
    int mtu = 0;
    socklen_t len = sizeof(mtu);
    if (getaddrinfo(six ? "2001:db8:ffff::1" : "198.51.100.254", "9", &hints, &far)) /* for documentation */
        return 0;
    int fd = socket(far->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd >= 0 && !connect(fd, far->ai_addr, far->ai_addrlen))
        getsockopt(fd, six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_MTU : IP_MTU, &mtu, &len);
    if (fd >= 0)
        close(fd);
    freeaddrinfo(far);
    return mtu;
}

int host_pod_mtu(const char *addresses, const char *pod_cidr)
{
    struct ip_pair own, networks;
    int mtu = ETHERMTU;
    ip_pair_parse(&own, addresses);
    ip_pair_parse_networks(&networks, pod_cidr);
    for (size_t i = 0; i < own.count; i++) {
        const int found[] = {mtu_at(&own.items[i]), mtu_of_default_route(own.items[i].family)};
        for (size_t k = 0; k < sizeof(found) / sizeof(*found); k++)
            mtu = found[k] && found[k] < mtu ? found[k] : mtu;
    }
    int least = ip_pair_find(&networks, IP_V6) ? IPV6_MTU_MIN : IPV4_MTU_MIN;
    return mtu == ETHERMTU ? 0 : mtu < least ? least : mtu;
}

/* The path of a setting of the interface with an address; NULL: there is none. */
static char *setting_at(const struct ip *address, const char *name)
{
    struct ifaddrs *all;
    if (getifaddrs(&all))
        return NULL;
    const char *interface = host_interface(all, address),
               *family = address->family == IP_V6 ? "ipv6" : "ipv4";
    char *path = interface ? mem_printf(SETTINGS "%s/conf/%s/%s", family, interface, name) : NULL;
    freeifaddrs(all);
    return path;
}

void host_keep_routers(const struct ip *address)
{
    mem_auto char *listens = setting_at(address, "accept_ra"), *forwards = setting_at(address, "forwarding");
    if (listens && forwards && is_on(listens) && !is_on(forwards))
        write_setting(listens, '2');
}

bool host_enable_forwarding(enum ip_family family)
{
    const char *path = family == IP_V6 ? SETTINGS "ipv6/conf/all/forwarding" : SETTINGS "ipv4/ip_forward";
    return is_on(path) || write_setting(path, '1');
}

void host_trust_ways_back(const struct ip *address)
{
    mem_auto char *path = setting_at(address, "src_valid_mark");
    if (path)
        write_setting(path, '1');
}

void host_trust_ways_back_at(const char *interface)
{
    mem_auto char *path = mem_printf(SETTINGS "ipv4/conf/%s/src_valid_mark", interface);
    write_setting(path, '1');
}

void host_reflect_marks(void)
{
    write_setting(SETTINGS "ipv6/fwmark_reflect", '1');
}

void host_open_loopback(const char *data_dir)
{
    mem_auto char *note = mem_printf("%s/route_localnet", data_dir);
    if (is_on(LOOPBACK) || !write_setting(LOOPBACK, '1'))
        return;
    int fd = open(note, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
}

void host_close_loopback(const char *data_dir)
{
    mem_auto char *note = mem_printf("%s/route_localnet", data_dir);
    if (unlink(note) == 0)
        write_setting(LOOPBACK, '0');
}
