/* See host_settings.h. */
#include "proxy/host_settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/tool.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#define MODULE_US 30000000
#define SETTINGS "/proc/sys/net/"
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
    mem_auto char *modprobe = tool_find("modprobe");
    const char *const argv[] = {modprobe, name, NULL};
    if (modprobe)
        tool_run(&(struct tool_call){.argv = argv, .timeout_us = MODULE_US}, NULL, &err);
}

bool host_filter_bridges(enum ip_family family)
{
    const char *path = family == IP_V6 ? SETTINGS "bridge/bridge-nf-call-ip6tables"
                                       : SETTINGS "bridge/bridge-nf-call-iptables";
    if (access(path, F_OK) != 0)
        load_module("br_netfilter");
    return is_on(path) || write_setting(path, '1');
}

void host_keep_half_closed(void)
{
    static const char path[] = SETTINGS "netfilter/nf_conntrack_tcp_timeout_close_wait";
    char value[16] = "";
    if (access(path, F_OK) != 0)
        load_module("nf_conntrack");
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return;
    if (read(fd, value, sizeof(value) - 1) > 0 && !strcmp(value, "60\n") && pwrite(fd, "3600", 4, 0) != 4)
        log_warn("proxy", "%s cannot be set", path);
    close(fd);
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
