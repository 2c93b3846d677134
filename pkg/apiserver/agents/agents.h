/*
 * The server's end of the connections of agents (docs/internals/agents.md). It runs their requests, feeds
 * their caches, records on their Nodes that they are connected here, and relays their pods' packets.
 *
 * No thread runs in a cluster without agents. Any thread may call; only agents_stop and agents_charge block.
 */
#ifndef KATENA_AGENTS_AGENTS_H
#define KATENA_AGENTS_AGENTS_H

#include "blob/peer_rpc.h"
#include "helpers/agent_protocol.h"
#include "request/authn.h"

struct agents;

/* Serves the kubelet API of an agent on *fd, the caller's, as if that were connected from the address. */
typedef int (*agents_kubelet_fn)(struct api_server *server, const char *agent, const char *address, int *fd,
                                 struct err *err);

/* dial reaches the services of other nodes, with the server as its argument. */
struct agents *agents_new(struct api_server *server, peer_rpc_dial_fn dial, agents_kubelet_fn serve_kubelet);
void agents_free(struct agents *agents);

struct agents_options {
    struct client *watch_client;       /* may watch Nodes; outlives agents_stop */
    json_t *(*server_urls)(void *arg); /* a new object with the URL of each server by its name */
    json_t *(*pins)(void *arg);        /* a new string that changes with the servers' keys */
    void *arg;
    bool wireguard; /* agents encrypt the traffic of pods */
};
/* Connections are accepted between these two. */
void agents_start(struct agents *agents, const struct agents_options *options);
void agents_stop(struct agents *agents);

/* Begins a session with an authenticated agent whose connection comes from that address. The caller carries
 * the connection's bytes to and from *fd, and closes it. tcp_fd is that connection, or -1; it is borrowed. */
int agents_accept(struct agents *agents, const struct api_identity *who, const char *name,
                  const char *address, int tcp_fd, int *fd, struct err *err);

/* This server's time has jumped: the agents compare theirs with it. */
void agents_check_clocks(struct agents *agents);

/* Charges an API request of that size to an agent's rate limit, and delays it if may_block; else
 * ERR_TOO_MANY. */
int agents_charge(struct agents *agents, const char *name, size_t bytes, bool may_block, struct err *err);
/* For cluster/agent_admit.h; borrowed. */
struct rate_limit *agents_renewal_limit(struct agents *agents);

/* The server that a node is connected to, which the caller frees; "": none. NULL: it is not an agent. */
char *agents_server_of(struct agents *agents, const char *node);

/* mux_open to an agent that is connected here; else ERR_UNAVAILABLE. */
int agents_open(struct agents *agents, const char *node, const json_t *request, bool duplex, int *fd,
                struct err *err);

/* ---- the pod network ---- */

struct agents_listener {
    void *arg;
    void (*packet)(void *arg, const char *node, const void *bytes, size_t len); /* for this node's pods */
    void (*routes_changed)(void *arg);
};
/* NULL: nobody listens, and no call is under way when this returns. */
void agents_listen(struct agents *agents, const struct agents_listener *listener);

/* Adds the agents to the far_nodes of proxy/proxy.h. */
void agents_add_far(struct agents *agents, json_t *far);
/* Sends a packet of this node's pods. False: that node is not an agent. */
bool agents_send_packet(struct agents *agents, const char *node, const void *bytes, size_t len);
/* Takes a packet from another server. False: it is neither from nor for an agent. */
bool agents_receive_packet(struct agents *agents, const void *bytes, size_t len);

#endif
