/* Builds a netlink request, sends it, and waits for the kernel's answer. Any thread. */
#ifndef KATENA_PROXY_NETLINK_REQUEST_H
#define KATENA_PROXY_NETLINK_REQUEST_H

#include "base/buf.h"

#include <linux/netlink.h>
#include <stdint.h>

/* Empties the buffer first. head is the fixed part of the protocol's messages. */
void netlink_begin(struct buf *request, uint16_t type, uint16_t flags, const void *head, size_t size);
void netlink_put(struct buf *request, uint16_t type, const void *value, size_t size);
/* Returns what netlink_nest_end needs. */
size_t netlink_nest(struct buf *request, uint16_t type);
void netlink_nest_end(struct buf *request, size_t nest);

/* each gets each message of the answer, and may be NULL. Returns 0 or an errno. */
typedef void netlink_answer_fn(void *arg, const struct nlmsghdr *message);
int netlink_call(int protocol, struct buf *request, netlink_answer_fn *each, void *arg);

#endif
