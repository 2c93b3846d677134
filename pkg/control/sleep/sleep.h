/*
 * Scale to zero (docs/internals/scale-to-zero.md): puts idle workloads to sleep, and wakes them for the next
 * connection. Until a workload asks for that, there are three watches and no thread.
 *
 *     cache.c       the workloads, with their Services
 *     activity.c    when each Service was last used on this node
 *     idler.c       asks all nodes about that, and puts workloads to sleep as sleep_plan.c decides
 *     activator.c   holds connections (held.c), and finds the workloads that have to wake
 *     waker.c       wakes them
 *     remote_wake.c an agent has its server wake them
 */
#ifndef KATENA_SLEEP_SLEEP_H
#define KATENA_SLEEP_SLEEP_H

#include "client/client.h"

struct sleeper;

/* All that it points to outlives the component. */
struct sleeper_options {
    const char *node_name;
    struct client *reader;
    struct client *writer; /* of SLEEP_USER */
    struct peer_rpc *peers;
    struct proxy *proxy;                 /* NULL: this node does not serve Services */
    bool (*has_older_member)(void *arg); /* one below SLEEP_LEVEL; called on the component's threads */
    /* Only on an agent, which needs neither writer nor has_older_member: its server's name, the caller's. */
    char *(*server)(void *arg);
    void *arg;
};

struct sleeper *sleeper_start(const struct sleeper_options *options);

/* Drops the packets that are held; TCP sends them again. Workloads stay as they are. */
void sleeper_stop(struct sleeper *s);

/* The command of katena that calls this, with a socket as its standard input (sandbox/helper.h). */
#define SLEEP_PARSER_COMMAND "packet-parser"
_Noreturn void sleeper_run_packet_parser(void);

#endif
