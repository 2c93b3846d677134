/*
 * The TUN interface to which the pod CIDRs of nodes outside this subnet are routed, and the thread that hands
 * its packets to the tunnel. Both exist only while there is such a node. The interface and its routes outlive
 * the process: during a restart packets are dropped, and do not leave by the default route.
 *
 * Each node with a return path (ruleset_return.c) gets one more interface, for its clients. So the kernel
 * remembers through which node a connection came, even while katena restarts.
 */
#ifndef KATENA_PROXY_TUN_H
#define KATENA_PROXY_TUN_H

#include "proxy/proxy.h"
#include "proxy/routes.h"

struct tun;

struct tun *tun_new(const char *name, const struct proxy_options *options); /* both outlive it */
void tun_free(struct tun *tun);

/* Carries packets to and from these nodes from now on; interfaces that none needs go. One thread. */
int tun_follow(struct tun *tun, const struct far_networks *far, struct err *err);

/* A packet that a node has sent. What routes_packet_from refuses is dropped. Any thread. */
void tun_receive(struct tun *tun, const char *node, const void *bytes, size_t len);

/* Of a node that does not run; none is no error. */
void tun_remove(const char *name);

#endif
