/* See mirror_network.h. */
#include "mirror/mirror_network.h"

#include "base/mem.h"
#include "base/ports.h"
#include "codec/json.h"
#include "object/storage.h"
#include "host/netlink_request.h"
#include "proxy/nft_table.h"
#include "proxy/wireguard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sodium.h>
#include <string.h>

#define DEVICE STORAGE_MIRROR_DEVICE
#define TABLE "inet katena-mirror"
#define MTU 1420
#define KEEPALIVE_S 5 /* a peer behind NAT is reachable only after it has sent something */

struct mirror_network {
    char *dir, *key;
    struct wireguard *wireguard;
    struct nft_table *table;
    json_t *applied; /* the links of the last success */
};

struct mirror_network *mirror_network_new(const char *dir)
{
    struct mirror_network *n = mem_zalloc(sizeof(*n));
    n->dir = mem_strdup(dir);
    n->table = nft_table_new(TABLE);
    return n;
}

static void forget(struct mirror_network *n)
{
    wireguard_free(n->wireguard);
    json_decref(n->applied);
    n->wireguard = NULL;
    n->applied = NULL;
}

void mirror_network_free(struct mirror_network *n)
{
    forget(n);
    nft_table_free(n->table);
    free(n->key);
    free(n->dir);
    free(n);
}

const char *mirror_network_key(struct mirror_network *n)
{
    n->key = n->key ?: wireguard_key_public(n->dir);
    return n->key;
}

/* In 240.0.0.0/5, which is reserved and routed nowhere. */
char *mirror_network_address(const char *key)
{
    uint8_t bytes[WIREGUARD_KEY_SIZE];
    size_t len = 0;
    if (!key || sodium_hex2bin(bytes, sizeof(bytes), key, strlen(key), NULL, &len, NULL) ||
        len != sizeof(bytes))
        return NULL;
    return mem_printf("%d.%d.%d.%d", 240 | (bytes[0] & 7), bytes[1], bytes[2], bytes[3]);
}

/* The kernel adds the route to the peer. */
static int add_address(const char *local, const char *peer, struct err *err)
{
    buf_auto struct buf request = BUF_INIT;
    const struct ifaddrmsg head = {AF_INET, 32, 0, RT_SCOPE_LINK, if_nametoindex(DEVICE)};
    netlink_begin(&request, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, &head, sizeof(head));
    netlink_put(&request, IFA_LOCAL, &(in_addr_t){inet_addr(local)}, sizeof(in_addr_t));
    netlink_put(&request, IFA_ADDRESS, &(in_addr_t){inet_addr(peer)}, sizeof(in_addr_t));
    errno = netlink_call(NETLINK_ROUTE, &request, NULL, NULL);
    return errno ? err_set_errno(err, "add the address %s to " DEVICE, local) : 0;
}

int mirror_network_protect(struct mirror_network *n, const json_t *links, struct err *err)
{
    mem_auto char *own = mirror_network_address(mirror_network_key(n));
    buf_auto struct buf text = BUF_INIT;
    if (!own)
        return err_set(err, ERR_IO, "cannot write a WireGuard key to %s", n->dir);
    buf_printf(&text,
               "chain forward { type filter hook forward priority -10; iifname " DEVICE " drop; }\n"
               "chain input { type filter hook input priority -10\n"
               "ip daddr %s iifname != " DEVICE " drop\niifname != " DEVICE " return\n"
               "ct direction reply accept\n",
               own);
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        mem_auto char *peer = mirror_network_address(json_str(link, "key"));
        buf_printf(&text, "ip saddr %s ip daddr %s tcp dport %d accept\n", peer, own,
                   (int)json_int_or(0, link, "port"));
    }
    buf_printf(&text, "drop\n}\n");
    return nft_table_set(n->table, buf_str(&text), err);
}

int mirror_network_apply(struct mirror_network *n, const json_t *links, struct err *err)
{
    mem_auto char *own = mirror_network_address(mirror_network_key(n));
    json_auto_t *peers = json_object(), *addresses = json_object();
    if (json_equal(links, n->applied) && if_nametoindex(DEVICE))
        return 0;
    if (mirror_network_protect(n, links, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        mem_auto char *peer = mirror_network_address(json_str(link, "key"));
        if (json_at(addresses, peer)) /* another key with that address must not take the traffic */
            continue;
        json_object_set_new(addresses, peer, json_true());
        json_object_set_new(peers, json_str(link, "key"),
                            json_pack("{ss si s[o]}", "endpoint", json_str_or_empty(link, "address"),
                                      "keepalive", KEEPALIVE_S, "networks", json_sprintf("%s/32", peer)));
    }
    n->wireguard = n->wireguard ?: wireguard_new(DEVICE, n->dir, MTU, PORT_MIRRORS);
    if (wireguard_apply(n->wireguard, peers, err))
        return err->code;
    const char *peer;
    json_t *value;
    json_object_foreach(addresses, peer, value)
    {
        if (add_address(own, peer, err))
            return err->code;
    }
    json_decref(n->applied);
    n->applied = json_deep_copy(links);
    return 0;
}

void mirror_network_remove(struct mirror_network *n)
{
    wireguard_remove(DEVICE);
    if (n) {
        forget(n);
        nft_table_set(n->table, "", &(struct err){0});
    } else {
        nft_table_remove(TABLE);
    }
}
