/* See sandbox_net.h. */
#include "migration/sandbox_net.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "cgroup/processes.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <sched.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#define TOOL_US INT64_C(30000000)

/* What CRIU sends to the sockets that it restores has this mark. */
#define DROP_ALL(hook) \
    "chain " hook " { type filter hook " hook " priority -400; meta mark != 0xc114 drop; }; "
#define OPEN "add table inet katena-move; delete table inet katena-move"
#define SHUT "table inet katena-move { " DROP_ALL("input") DROP_ALL("output") "}"

/* 0: it is gone. */
static long long pid_of(const json_t *pod, const char *id)
{
    json_auto_t *pids = NULL;
    struct err err;
    if (id)
        processes_list(pod, id, &pids, &err);
    return json_integer_value(json_array_get(pids, 0));
}

/* The calling thread is in the sandbox's network for as long as fn takes, and so is what it starts. */
static int within(const json_t *pod, const char *id, int (*fn)(const char *, struct err *), const char *arg,
                  struct err *err)
{
    long long pid = pid_of(pod, id);
    if (!pid)
        return 0;
    mem_auto char *path = mem_printf("/proc/%lld/ns/net", pid);
    flow_auto_fd int host = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    flow_auto_fd int sandbox = open(path, O_RDONLY | O_CLOEXEC);
    if (host < 0 || sandbox < 0 || setns(sandbox, CLONE_NEWNET))
        return err_set_errno(err, "enter the pod's network namespace");
    int rc = fn(arg, err);
    if (setns(host, CLONE_NEWNET))
        abort();
    return rc;
}

static int run_nft(const char *commands, struct err *err)
{
    mem_auto char *nft = subprocess_find("nft");
    if (!nft)
        return err_set(err, ERR_NOT_FOUND, "the command nft is not installed");
    const char *const argv[] = {nft, commands, NULL};
    return subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = TOOL_US}, NULL, err);
}

int sandbox_net_shut(const json_t *pod, const char *id, bool shut, struct err *err)
{
    return within(pod, id, run_nft, shut ? SHUT : OPEN, err);
}

static int run_ip(const char *commands, struct err *err)
{
    mem_auto char *ip = subprocess_find("ip");
    if (!ip)
        return err_set(err, ERR_NOT_FOUND, "the command ip is not installed");
    flow_auto_fd int input = memfd_create("commands", MFD_CLOEXEC);
    if (input < 0 || pwrite(input, commands, strlen(commands), 0) < 0)
        return err_set_errno(err, "write an in-memory file");
    const char *const argv[] = {ip, "-4", "-batch", "-", NULL};
    return subprocess_run(&(struct subprocess_call){.argv = argv, .input_fd = input, .timeout_us = TOOL_US},
                          NULL, err);
}

int sandbox_net_readdress(const json_t *pod, const char *id, const char *address, const char *network,
                          struct err *err)
{
    static const char flush[] = "address flush dev eth0\n";
    struct ip own, all;
    char texts[2][IP_TEXT_MAX];
    if (!address)
        return within(pod, id, run_ip, flush, err);
    if (!ip_parse(&own, address) || !ip_parse_network(&all, network))
        return err_set(err, ERR_INVALID, "the pod cannot have the address \"%s\"", address);
    const struct ip gateway = ip_part(&all, ip_family_bits(all.family), 1);
    mem_auto char *commands =
        mem_printf("%saddress add %s/32 dev eth0\nroute replace default via %s dev eth0 onlink\n", flush,
                   ip_print(texts[0], &own), ip_print(texts[1], &gateway));
    return within(pod, id, run_ip, commands, err);
}

/* An announcement as in RFC 5227. */
int sandbox_net_announce(const char *interface, const char *address, struct err *err)
{
    struct ether_arp arp = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof(arp.arp_spa),
                                       htons(ARPOP_REQUEST)}};
    struct sockaddr_ll all = {.sll_family = AF_PACKET,
                              .sll_protocol = htons(ETH_P_ARP),
                              .sll_ifindex = (int)if_nametoindex(interface),
                              .sll_halen = ETH_ALEN};
    struct ifreq link = {0};
    struct ip own;
    snprintf(link.ifr_name, sizeof(link.ifr_name), "%.*s", IFNAMSIZ - 1, interface);
    flow_auto_fd int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || ioctl(fd, SIOCGIFHWADDR, &link) || !ip_parse(&own, address))
        return err_set_errno(err, "announce %s at %s", address, interface);
    memset(all.sll_addr, 0xff, ETH_ALEN);
    memcpy(arp.arp_sha, link.ifr_hwaddr.sa_data, ETH_ALEN);
    memcpy(arp.arp_spa, own.bytes, sizeof(arp.arp_spa));
    memcpy(arp.arp_tpa, own.bytes, sizeof(arp.arp_tpa));
    ssize_t sent = sendto(fd, &arp, sizeof(arp), 0, (const struct sockaddr *)&all, sizeof(all));
    return sent < 0 ? err_set_errno(err, "announce %s at %s", address, interface) : 0;
}

static int greet(const char *address, struct err *err)
{
    return sandbox_net_announce("eth0", address, err);
}

int sandbox_net_greet(const json_t *pod, const char *id, const char *address, struct err *err)
{
    return within(pod, id, greet, address, err);
}

static int count_established(long long pid, const char *table)
{
    mem_auto char *path = mem_printf("/proc/%lld/net/%s", pid, table);
    FILE *file = fopen(path, "re");
    char line[512], state[3];
    int count = 0;
    if (!file)
        return 0;
    while (fgets(line, sizeof(line), file))
        count += sscanf(line, "%*s %*s %*s %2s", state) == 1 && !strcmp(state, "01");
    fclose(file);
    return count;
}

int sandbox_net_connections(const json_t *pod, const char *id)
{
    long long pid = pid_of(pod, id);
    return count_established(pid, "tcp") + count_established(pid, "tcp6");
}
