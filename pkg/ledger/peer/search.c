/*
 * Multicast discovery of missing nodes on the host's links. When two nodes have lost each other, both are
 * missing a peer, so only such nodes send and listen: a fully connected cluster has no socket for this.
 * Anybody on a link can send a beacon, so a confined process decodes them.
 */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/multicast.h"
#include "base/ports.h"
#include "base/rand.h"
#include "peer/beacon.h"
#include "sandbox/helper.h"

#include <stdio.h>
#include <sys/epoll.h>

#define FIRST_US 300000 /* mostly the known addresses have answered by then */
#define EARLY_US 1000000
#define LATE_US 30000000 /* who comes back calls by itself */
#define CALLERS 8
#define TURN_MAX 32
#define CHECKS_PER_S 100.0

struct search {
    struct net_source source;
    struct net_source decoded; /* watched while the parser runs */
    struct peers *peers;
    struct multicast multicast;
    struct sandbox_helper parser;
    int64_t since_us, due_us;
    struct bucket checks;
};

/* ---- the confined process ---- */

static void decode(struct buf *reply, const void *datagram, size_t len)
{
    struct beacon beacon;
    if (beacon_decode(&beacon, datagram, len))
        buf_append(reply, &beacon, sizeof(beacon));
}

void peers_run_beacon_parser(void)
{
    sandbox_helper_serve(decode);
}

/* ---- the node ---- */

static void hear(struct search *search, const struct beacon *beacon)
{
    struct peers *peers = search->peers;
    struct contact *contact = contact_find(peers, beacon->key);
    if (!contact || contact_is_direct(contact) || contact->indirect || beacon->wall_us <= contact->heard_us ||
        !bucket_take(&search->checks, CHECKS_PER_S, CHECKS_PER_S, clock_mono_us()) ||
        !beacon_verify(beacon, peers->chain_id))
        return;
    struct control_node node = {.address_count = 1};
    snprintf(node.addresses[0], PEER_ADDRESS_MAX, "%s", beacon->address);
    contact->heard_us = beacon->wall_us;
    routes_replace(peers, contact, &node, ROUTE_HEARD);
    routes_hurry(peers, contact, clock_mono_us());
    overlay_sighted(peers, contact);
    net_rearm(peers);
}

/* The end of a parser closes its socket, and so ends the watch. */
static void on_decoded(struct net_source *source)
{
    struct search *search = (struct search *)((char *)source - offsetof(struct search, decoded));
    buf_auto struct buf reply = BUF_INIT;
    struct beacon beacon;
    struct err err;
    if (search->parser.pid && sandbox_helper_receive(&search->parser, &reply, &err))
        log_debug("peer", "%s", err.message);
    if (reply.len != sizeof(beacon))
        return;
    memcpy(&beacon, reply.data, sizeof(beacon));
    hear(search, &beacon);
}

static void pass_to_parser(struct search *search, const struct multicast_datagram *in)
{
    bool runs = search->parser.pid;
    struct err err;
    if (sandbox_helper_send(&search->parser, in->bytes, in->len, &err)) {
        log_debug("peer", "%s", err.message);
    } else if (!runs) {
        search->decoded = (struct net_source){search->parser.fd, on_decoded};
        net_watch(search->peers, &search->decoded, EPOLLIN);
    }
}

/* This node's own beacons come back to it, and are not worth a process. */
static void on_ready(struct net_source *source)
{
    struct search *search = (struct search *)source;
    struct multicast_datagram in;
    for (int i = 0; i < TURN_MAX && multicast_receive(&search->multicast, &in); i++)
        if (in.len && !memmem(in.bytes, in.len, search->peers->self.key, PEER_KEY_SIZE))
            pass_to_parser(search, &in);
}

/* With one time on all links, so that who hears several takes the first. */
static void call(struct search *search)
{
    struct peers *peers = search->peers;
    struct multicast *m = &search->multicast;
    struct beacon beacon = {.wall_us = clock_wall_us()};
    memcpy(beacon.key, peers->self.key, PEER_KEY_SIZE);
    multicast_follow(m, peers->bind_address);
    for (size_t i = 0; i < m->count; i++) {
        char host[IP_TEXT_MAX];
        buf_auto struct buf bytes = BUF_INIT;
        mem_auto char *address = ip_with_port(ip_print(host, &m->links[i].address), peers->port);
        snprintf(beacon.address, sizeof(beacon.address), "%s", address);
        beacon_encode(&bytes, &beacon, peers->chain_id, peers->secret_key);
        multicast_send(m, &m->links[i], NULL, bytes.data, bytes.len);
    }
}

static struct search *search_begin(struct peers *peers, int64_t now_us)
{
    static const struct multicast_group group = {{"239.255.64.44", "ff12::6444"}, PORT_PEERS, 1, NULL};
    struct search *search = mem_alloc(sizeof(*search));
    *search = (struct search){.peers = peers,
                              .parser.command = PEER_BEACON_COMMAND,
                              .since_us = now_us,
                              .due_us = now_us + FIRST_US};
    multicast_open(&search->multicast, &group);
    search->source = (struct net_source){search->multicast.fd, on_ready};
    net_watch(peers, &search->source, EPOLLIN);
    return search;
}

void search_end(struct peers *peers)
{
    if (!peers->search)
        return;
    net_unwatch(peers, &peers->search->source);
    if (peers->search->parser.pid)
        net_unwatch(peers, &peers->search->decoded);
    sandbox_helper_end(&peers->search->parser);
    multicast_close(&peers->search->multicast);
    free(peers->search);
    peers->search = NULL;
}

int64_t search_tick(struct peers *peers, int64_t now_us)
{
    if (!peers->searches || !address_book_misses(peers)) {
        search_end(peers);
        return INT64_MAX;
    }
    if (!peers->search)
        peers->search = search_begin(peers, now_us);
    struct search *search = peers->search;
    if (now_us >= search->due_us) {
        /* Those that reach each other share the work. */
        if (!overlay_is_needed(peers) || rand_below(peers->overlay->indirect + 1) < CALLERS)
            call(search);
        search->due_us = now_us + (now_us - search->since_us < BACKOFF_EARLY_US ? EARLY_US : LATE_US);
        search->due_us += meter_beacon_pause_us(peers, now_us - search->since_us);
    }
    return search->due_us;
}
