/*
 * The interface to the kernel's packet queue (NFQUEUE). A queued packet stays in the kernel until it gets a
 * verdict; only its beginning is copied. Needs CAP_NET_ADMIN. One thread for each queue.
 */
#ifndef KATENA_PROXY_NFQUEUE_H
#define KATENA_PROXY_NFQUEUE_H

#include "base/err.h"
#include "base/ip.h"

#define NFQUEUE_COPY_SIZE 256

struct nfqueue {
    int fd; /* readable when there are packets. Closing it drops them all */
    uint16_t number;
};

struct nfqueue_packet {
    uint32_t id;
    size_t len; /* of what was copied */
    uint8_t bytes[NFQUEUE_COPY_SIZE];
};

/* Appends a rule to a chain that queues every packet. They are dropped while nobody has the queue open. */
int nfqueue_add_rule(enum ip_family family, const char *table, const char *chain, uint16_t number,
                     struct err *err);

/* The kernel drops what exceeds max_packets. After a failure out->fd is -1. */
int nfqueue_open(struct nfqueue *out, uint16_t number, uint32_t max_packets, struct err *err);

/* Does not block. False: there is no packet. */
bool nfqueue_read(const struct nfqueue *queue, struct nfqueue_packet *out);

/* The packet passes the hook that queued it once more, with the rules that are in force now. */
void nfqueue_repeat(const struct nfqueue *queue, uint32_t id);
void nfqueue_drop(const struct nfqueue *queue, uint32_t id);

#endif
