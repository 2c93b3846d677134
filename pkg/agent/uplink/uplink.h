/*
 * The agent's end of its connection to a server (docs/internals/agents.md): client/client.h over that
 * connection, and over a cache on disk while there is none. It dials, fails over, and learns the servers.
 *
 * Any thread may call. JSON results are the caller's.
 */
#ifndef KATENA_UPLINK_UPLINK_H
#define KATENA_UPLINK_UPLINK_H

#include "base/ip.h"
#include "client/client.h"

#define UPLINK_KEY_SIZE 32

struct uplink;

/* A connection that has been upgraded. */
struct uplink_socket {
    int fd;
    int tcp_fd;                /* for mux_set_transport; -1 unless dial sets it */
    char address[IP_TEXT_MAX]; /* of this end */
    char gateway[IP_TEXT_MAX]; /* identifies the router that it leaves by; may be empty */
    int64_t round_trip_us;
};

/* All that it points to outlives the uplink. */
struct uplink_options {
    const char *cache_dir, *node_name;
    const char *status_file; /* is kept current with {"server", "url"} or {"error"}; may be NULL */
    const char *servers;     /* URLs with commas; may be NULL */
    const uint8_t *key;      /* encrypts the cache */
    void *arg;
    /* query: of the request, with its "?", or empty. It gives up when *stop becomes true. */
    int (*dial)(void *arg, const char *url, const char *query, const atomic_bool *stop,
                struct uplink_socket *out, struct err *err);
    /* A new array of addresses that may be those of that server now. It may block briefly, and be NULL. */
    json_t *(*find)(const char *server);
    void (*serve)(void *arg, const json_t *request, int fd); /* as in mux/mux.h */
    void (*packet)(void *arg, const char *node, const void *bytes, size_t len);
};

struct uplink *uplink_start(const struct uplink_options *options);
/* Ends the connection for good, so that no request waits any more, and saves the cache. */
void uplink_disconnect(struct uplink *uplink);
/* After that, and after all watches have stopped. Waits for the calls of serve. */
void uplink_free(struct uplink *uplink);

/* A further client, which lives as long as the uplink. */
struct client *uplink_client(struct uplink *uplink);

/* Whether the cache has what pods need in order to run, and whether that has come from the present server. */
enum uplink_readiness { UPLINK_EMPTY, UPLINK_CACHED, UPLINK_CURRENT };
enum uplink_readiness uplink_readiness(struct uplink *uplink);

/* The last state that a server has sent, and this agent's Node; NULL: there is none yet. */
json_t *uplink_state(struct uplink *uplink);
json_t *uplink_node(struct uplink *uplink);
/* When it has connected, or since then has last learnt that a server is back, by clock_mono_us. 0: it has no
 * connection. */
int64_t uplink_return_us(struct uplink *uplink);
/* When the host's clock may have been set. */
void uplink_check_clock(struct uplink *uplink);
/* An array of some servers' URLs, the most promising first. */
json_t *uplink_urls(struct uplink *uplink);

/* Opens a stream for both directions, which the caller closes; -1: no server has accepted it. */
int uplink_open(struct uplink *uplink, const char *op);

/* These three have the uplink as their argument: see proxy/proxy.h and blob/peer_rpc.h. */
json_t *uplink_far_nodes(void *uplink);
void uplink_send_packet(void *uplink, const char *node, const void *bytes, size_t len);
int uplink_dial_service(void *uplink, const char *node, const char *service, const json_t *question, int *fd,
                        struct err *err);

#endif
