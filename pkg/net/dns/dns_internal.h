/* What the files of the DNS thread share. */
#ifndef KATENA_DNS_INTERNAL_H
#define KATENA_DNS_INTERNAL_H

#include "dns/custom.h"
#include "dns/dns.h"
#include "dns/forwarders.h"
#include "dns/loop.h"
#include "dns/message.h"
#include "dns/reporter.h"
#include "dns/upstream.h"
#include "dns/zone.h"

#include <netinet/in.h>
#include <pthread.h>

#define DNS_CONNECTIONS_MAX 64
#define DNS_WATCHES 5

struct dns {
    char *address, *root;
    int port;
    struct client_watch *watches[DNS_WATCHES];
    struct reporter *reporter;
    pthread_t thread;
    pthread_mutex_t lock; /* from zone to stopping */
    pthread_cond_t wake;
    struct zone zone;
    struct custom *custom; /* NULL: there is none. Only its watch changes it */
    int unsynced;          /* watches of Services, EndpointSlices and pods */
    int unsynced_optional; /* the others */
    bool stopping;
    /* the thread's */
    struct loop loop;
    struct upstream *upstream;
    struct forwarders *forwarders;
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
