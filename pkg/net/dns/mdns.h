/*
 * The multicast DNS (mDNS, RFC 6762) responder for NODE.local: it answers queries for that name on the node's
 * links with the node's address. It does not contend for the name, and answers only what an avahi on the same
 * host would, so that the two do not conflict.
 *
 * It has no thread: the owner waits on its file descriptor.
 */
#ifndef KATENA_DNS_MDNS_H
#define KATENA_DNS_MDNS_H

#include "base/buf.h"
#include "base/ip.h"

struct mdns;

/* Both texts outlive it. It is on no link until mdns_follow. */
struct mdns *mdns_open(const char *name, const char *bind_address);
void mdns_close(struct mdns *mdns); /* takes NULL */
int mdns_fd(const struct mdns *mdns);

/* Looks at the host's links, and announces the name if they have changed. */
void mdns_follow(struct mdns *mdns);
/* Answers what has come; does not wait. */
void mdns_serve(struct mdns *mdns);

/* ---- mdns_plan.c: pure ---- */

/* What is said on one link. */
struct mdns_host {
    const char *name; /* "barn.local" */
    struct ip_pair addresses;
};

void mdns_announcement(struct buf *out, const struct mdns_host *host);
/* Appends the reply to a message, if it gets one. plain: it is from a resolver that knows only DNS. */
void mdns_reply(struct buf *out, const struct mdns_host *host, const void *bytes, size_t len, bool plain);

#endif
