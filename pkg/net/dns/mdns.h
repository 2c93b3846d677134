/*
 * NODE.local: the node tells its address to who asks for that name on one of its links (RFC 6762). It does
 * not contend for the name, and says only what an avahi of the same host says, so that the two get along.
 *
 * It has no thread: the owner waits for its descriptor.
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
