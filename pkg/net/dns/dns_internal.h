/* What the files of the DNS thread share. */
#ifndef KATENA_DNS_INTERNAL_H
#define KATENA_DNS_INTERNAL_H

#include "dns/dns.h"
#include "dns/loop.h"
#include "dns/message.h"
#include "dns/upstream.h"
#include "dns/zone.h"

#include <netinet/in.h>
#include <pthread.h>

#define DNS_CONNECTIONS_MAX 64

struct dns {
    char *address, *root;
    int port;
    struct client_watch *watches[3];
    pthread_t thread;
    pthread_mutex_t lock; /* zone, unsynced, stopping */
    pthread_cond_t wake;
    struct zone zone;
    int unsynced;
    bool stopping;
    /* the thread's */
    struct loop loop;
    struct upstream *upstream;
    struct loop_source datagrams, streams;
    int connections;
    unsigned turn;
};

/* ---- dns_request.c ---- */

union dns_socket_address {
    struct sockaddr any;
    struct sockaddr_in four;
    struct sockaddr_in6 six;
};

/* Who has asked. */
struct dns_client {
    struct dns_connection *connection; /* NULL: over UDP */
    union dns_socket_address address;
    union {
        struct in_pktinfo four;
        struct in6_pktinfo six;
    } local; /* where the question came to, which the answer has to come from */
};

/* Answers a client's bytes, now or when another server has answered. */
void dns_request(struct dns *dns, const struct dns_client *client, const void *bytes, size_t len);

/* ---- dns_datagram.c and dns_stream.c: the sockets ---- */

void dns_datagram_ready(struct loop_source *source);
void dns_datagram_send(struct dns *dns, const struct dns_client *client, const struct buf *bytes);

void dns_stream_ready(struct loop_source *source);
/* A question of a connection waits for its answer, which keeps it; bytes: that answer, or NULL for none. */
void dns_stream_hold(struct dns_connection *connection);
void dns_stream_send(struct dns_connection *connection, const struct buf *bytes);

#endif
