/* See transport.h. */
#include "mux/transport.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/param.h>
#include <sys/socket.h>

/* Retransmissions of data that was already received in order do not count: they also arrive over a link that
 * works in one direction only. */
static uint64_t count_received(int fd)
{
    struct tcp_info info = {0};
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){sizeof(info)});
    return info.tcpi_bytes_received + info.tcpi_rcv_ooopack;
}

/* The counter is first read after half a timeout of silence, so a working connection needs no system call. */
int64_t mux_transport_deadline(struct mux_transport *t, int64_t heard_us, int64_t timeout_us, int64_t now_us,
                               int64_t *next_us)
{
    int64_t count_us = MAX(heard_us + timeout_us / 2, t->counted_us + timeout_us / 4);
    if (t->fd >= 0 && now_us >= count_us) {
        uint64_t received = count_received(t->fd);
        if (t->counted_us > heard_us && received != t->received)
            t->active_us = t->counted_us;
        t->received = received;
        t->counted_us = now_us;
        count_us = now_us + timeout_us / 4;
    }
    int64_t deadline_us =
        MIN(MAX(heard_us, t->active_us) + timeout_us, heard_us + MUX_TRANSPORT_TIMEOUTS * timeout_us);
    *next_us = t->fd >= 0 ? MIN(count_us, deadline_us) : deadline_us;
    return deadline_us;
}
