/* The WireGuard device, over netlink; see wireguard.h. */
#include "proxy/wireguard.h"

#include "base/mem.h"
#include "codec/json.h"
#include "host/netlink_attribute.h"
#include "host/netlink_request.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/rtnetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <sodium.h>
#include <string.h>

#define OVERHEAD 80  /* bytes of a packet, over IPv6 */
#define MTU_MIN 1280 /* for IPv6 inside */

#define PUT(request, type, value) netlink_put(request, type, &(typeof(value)){value}, sizeof(value))
#define PUT_TEXT(request, type, text) netlink_put(request, type, text, strlen(text) + 1)

struct wireguard {
    const char *name, *data_dir;
    uint32_t mtu;
    uint16_t port;
    uint16_t family;  /* of generic netlink; 0: not known yet */
    json_t *applied;  /* the peers of the last success; NULL: there was none */
    json_t *at_start; /* as read_peers */
};

/* ---- the link ---- */

int wireguard_mtu(int host_mtu)
{
    return host_mtu - OVERHEAD > MTU_MIN ? host_mtu - OVERHEAD : MTU_MIN;
}

static int create_link(const struct wireguard *wg)
{
    buf_auto struct buf request = BUF_INIT;
    const struct ifinfomsg link = {.ifi_flags = IFF_UP, .ifi_change = IFF_UP};
    netlink_begin(&request, RTM_NEWLINK, NLM_F_CREATE, &link, sizeof(link));
    PUT_TEXT(&request, IFLA_IFNAME, wg->name);
    PUT(&request, IFLA_MTU, wg->mtu);
    size_t info = netlink_nest(&request, IFLA_LINKINFO);
    PUT_TEXT(&request, IFLA_INFO_KIND, WG_GENL_NAME);
    netlink_nest_end(&request, info);
    return netlink_call(NETLINK_ROUTE, &request, NULL, NULL);
}

void wireguard_remove(const char *name)
{
    buf_auto struct buf request = BUF_INIT;
    const struct ifinfomsg link = {.ifi_index = (int)if_nametoindex(name)};
    if (!link.ifi_index)
        return;
    netlink_begin(&request, RTM_DELLINK, 0, &link, sizeof(link));
    netlink_call(NETLINK_ROUTE, &request, NULL, NULL);
}

/* ---- reading the device ---- */

static const struct nlattr *find(const struct nlmsghdr *message, unsigned type)
{
    return attribute_find((const char *)NLMSG_DATA(message) + GENL_HDRLEN,
                          NLMSG_PAYLOAD(message, GENL_HDRLEN), type);
}

static void on_family(void *family, const struct nlmsghdr *message)
{
    attribute_read(family, sizeof(uint16_t), find(message, CTRL_ATTR_FAMILY_ID));
}

static int find_family(struct wireguard *wg)
{
    buf_auto struct buf request = BUF_INIT;
    netlink_begin(&request, GENL_ID_CTRL, 0, &(struct genlmsghdr){.cmd = CTRL_CMD_GETFAMILY}, GENL_HDRLEN);
    PUT_TEXT(&request, CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
    return wg->family ? 0 : netlink_call(NETLINK_GENERIC, &request, on_family, &wg->family);
}

static void begin(struct buf *request, const struct wireguard *wg, uint8_t command)
{
    netlink_begin(request, wg->family, command == WG_CMD_GET_DEVICE ? NLM_F_DUMP : 0,
                  &(struct genlmsghdr){.cmd = command, .version = WG_GENL_VERSION}, GENL_HDRLEN);
    PUT_TEXT(request, WGDEVICE_A_IFNAME, wg->name);
}

/* A peer with many networks goes on in the next message, with only its key. */
static void on_device(void *peers, const struct nlmsghdr *message)
{
    const struct nlattr *all = find(message, WGDEVICE_A_PEERS);
    for (const struct nlattr *peer = attribute_find_in(all, 0); peer; peer = attribute_next_in(all, peer)) {
        uint8_t key[WIREGUARD_KEY_SIZE];
        char text[2 * WIREGUARD_KEY_SIZE + 1];
        int64_t time[2];
        if (attribute_read(key, sizeof(key), attribute_find_in(peer, WGPEER_A_PUBLIC_KEY)) &&
            attribute_read(time, sizeof(time), attribute_find_in(peer, WGPEER_A_LAST_HANDSHAKE_TIME)))
            json_object_set_new(peers, sodium_bin2hex(text, sizeof(text), key, sizeof(key)),
                                json_boolean(time[0]));
    }
}

/* Adds by their keys whether they have had a session. */
static int read_peers(struct wireguard *wg, json_t *peers)
{
    buf_auto struct buf request = BUF_INIT;
    int error = find_family(wg);
    begin(&request, wg, WG_CMD_GET_DEVICE);
    return error ?: netlink_call(NETLINK_GENERIC, &request, on_device, peers);
}

/* ---- changing it ---- */

static int set_key_and_port(const struct wireguard *wg, struct err *err)
{
    buf_auto struct buf request = BUF_INIT;
    uint8_t key[WIREGUARD_KEY_SIZE];
    if (wireguard_key_load(key, wg->data_dir, err))
        return err->code;
    begin(&request, wg, WG_CMD_SET_DEVICE);
    PUT(&request, WGDEVICE_A_LISTEN_PORT, wg->port);
    netlink_put(&request, WGDEVICE_A_PRIVATE_KEY, key, sizeof(key));
    int error = netlink_call(NETLINK_GENERIC, &request, NULL, NULL);
    sodium_memzero(key, sizeof(key));
    sodium_memzero(request.data, request.len);
    errno = error;
    return error ? err_set_errno(err, "listen on UDP port %d", wg->port) : 0;
}

static void put_endpoint(struct buf *request, const char *address, uint16_t port)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct ip ip;
    if (!ip_parse(&ip, address))
        return;
    memcpy(&four.sin_addr, ip.bytes, sizeof(four.sin_addr));
    memcpy(&six.sin6_addr, ip.bytes, sizeof(six.sin6_addr));
    if (ip.family == IP_V4)
        netlink_put(request, WGPEER_A_ENDPOINT, &four, sizeof(four));
    else
        netlink_put(request, WGPEER_A_ENDPOINT, &six, sizeof(six));
}

static void put_networks(struct buf *request, const json_t *networks)
{
    size_t all = netlink_nest(request, WGPEER_A_ALLOWEDIPS), i;
    const json_t *text;
    struct ip network;
    json_array_foreach(networks, i, text)
    {
        if (!ip_parse_network(&network, json_string_value(text)))
            continue;
        size_t one = netlink_nest(request, 0);
        PUT(request, WGALLOWEDIP_A_FAMILY, (uint16_t)ip_family_domain(network.family));
        netlink_put(request, WGALLOWEDIP_A_IPADDR, network.bytes, (size_t)ip_family_bits(network.family) / 8);
        PUT(request, WGALLOWEDIP_A_CIDR_MASK, (uint8_t)network.bits);
        netlink_nest_end(request, one);
    }
    netlink_nest_end(request, all);
}

/* peer NULL: it is removed. endpoint NULL: the one that the kernel has learned stays. */
static int set_peer(const struct wireguard *wg, const char *key, const json_t *peer, const char *endpoint)
{
    buf_auto struct buf request = BUF_INIT;
    uint8_t bytes[WIREGUARD_KEY_SIZE] = {0};
    sodium_hex2bin(bytes, sizeof(bytes), key, strlen(key), NULL, NULL, NULL);
    begin(&request, wg, WG_CMD_SET_DEVICE);
    size_t all = netlink_nest(&request, WGDEVICE_A_PEERS), one = netlink_nest(&request, 0);
    netlink_put(&request, WGPEER_A_PUBLIC_KEY, bytes, sizeof(bytes));
    PUT(&request, WGPEER_A_FLAGS, (uint32_t)(peer ? WGPEER_F_REPLACE_ALLOWEDIPS : WGPEER_F_REMOVE_ME));
    put_endpoint(&request, endpoint, wg->port);
    PUT(&request, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, (uint16_t)json_int_or(0, peer, "keepalive"));
    put_networks(&request, json_at(peer, "networks"));
    netlink_nest_end(&request, one);
    netlink_nest_end(&request, all);
    return netlink_call(NETLINK_GENERIC, &request, NULL, NULL);
}

static int set_peers(struct wireguard *wg, json_t *peers)
{
    json_auto_t *present = json_object();
    const char *key;
    json_t *peer;
    int error = read_peers(wg, present);
    json_object_foreach(present, key, peer)
    {
        if (!json_at(peers, key))
            error = set_peer(wg, key, NULL, NULL) ?: error;
    }
    json_object_foreach(peers, key, peer)
    {
        const json_t *before = json_at(present, key) ? json_at(wg->applied, key) : NULL;
        bool has_moved = before && !json_equal(json_at(before, "endpoint"), json_at(peer, "endpoint"));
        const char *endpoint = has_moved || !json_bool_at(present, key) ? json_str(peer, "endpoint") : NULL;
        if (!json_equal(before, peer))
            error = set_peer(wg, key, peer, endpoint) ?: error;
    }
    return error;
}

int wireguard_apply(struct wireguard *wg, json_t *peers, struct err *err)
{
    bool is_new = !wg->applied || !if_nametoindex(wg->name);
    errno = is_new ? create_link(wg) ?: find_family(wg) : 0;
    if (errno == EOPNOTSUPP)
        return err_set(err, ERR_UNAVAILABLE, "the kernel has no module wireguard");
    if (errno)
        return err_set_errno(err, "create the WireGuard device %s", wg->name);
    if (is_new) {
        json_decref(wg->applied);
        wg->applied = NULL;
        if (set_key_and_port(wg, err))
            return err->code;
    }
    errno = set_peers(wg, peers);
    if (errno)
        return err_set_errno(err, "set the peers of the WireGuard device %s", wg->name);
    json_decref(wg->applied);
    wg->applied = json_incref(peers);
    return 0;
}

bool wireguard_had_session(const struct wireguard *wg, const char *key)
{
    return json_bool_at(wg->at_start, key);
}

struct wireguard *wireguard_new(const char *name, const char *data_dir, int mtu, uint16_t port)
{
    struct wireguard *wg = mem_alloc(sizeof(*wg));
    *wg = (struct wireguard){name, data_dir, (uint32_t)mtu, port, .at_start = json_object()};
    if (if_nametoindex(name))
        read_peers(wg, wg->at_start);
    return wg;
}

void wireguard_free(struct wireguard *wg)
{
    if (!wg)
        return;
    json_decref(wg->applied);
    json_decref(wg->at_start);
    free(wg);
}
