/*
 * The event loop of a node that knows no peer. It listens, but initializes neither TLS nor libwebsockets,
 * because OpenSSL would be a quarter of its memory. The first connection waits in the socket's backlog for
 * the milliseconds that the initialization takes.
 */
#include "peer/peer_internal.h"

#include <poll.h>
#include <sys/eventfd.h>

#define AGAIN_MS 1000

bool net_is_alone(const struct peers *peers)
{
    return !peers->routes && !peers->contacts;
}

bool net_await_others(struct peers *peers)
{
    bool failed = false;
    while (!atomic_load(&peers->stopping)) {
        struct pollfd ready[] = {{peers->alone_fd, POLLIN, 0}, {peers->listen_fd, POLLIN, 0}};
        struct err err;
        poll(ready, failed ? 1 : 2, failed ? AGAIN_MS : -1);
        eventfd_read(peers->alone_fd, &(eventfd_t){0});
        atomic_store(&peers->woken, false);
        peers_run_commands(peers);
        failed = false;
        if (net_is_alone(peers) && !ready[1].revents)
            continue;
        if (!net_open(peers, &err))
            return true;
        peers_warn(peers, "no connections with other nodes: %s", err.message);
        failed = true;
    }
    return false;
}
