/* Waits for the kernel's notifications of nftables changes; see nft.h. */
#include "proxy/nft.h"

#include "base/mem.h"
#include "base/thread.h"

#include <errno.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define PACKET_MAX 16384

struct nft_watch {
    int fd, stop_fd;
    pthread_t thread;
    void (*changed)(void *arg);
    void *arg;
};

/* Whether a packet says more than that addresses came into sets or left them, which changes no rule, and
 * happens all the time where addresses are banned. */
static bool tells_of_rules(const void *bytes, size_t len)
{
    for (const struct nlmsghdr *head = bytes; NLMSG_OK(head, len); head = NLMSG_NEXT(head, len)) {
        int type = head->nlmsg_type & 0xff;
        if (type != NFT_MSG_NEWSETELEM && type != NFT_MSG_DELSETELEM && type != NFT_MSG_NEWGEN)
            return true;
    }
    return false;
}

/* Takes what has come, and returns whether it may concern rules: so does what the kernel had to leave out. */
static bool drain(int fd)
{
    _Alignas(struct nlmsghdr) char bytes[PACKET_MAX];
    bool any = false;
    for (;;) {
        ssize_t n = recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT | MSG_TRUNC);
        if (n <= 0 && errno != ENOBUFS && errno != EINTR)
            return any;
        any |= n <= 0 || n > PACKET_MAX || tells_of_rules(bytes, (size_t)n);
    }
}

static void *watch_thread(void *arg)
{
    struct nft_watch *w = arg;
    struct pollfd fds[2] = {{.fd = w->stop_fd, .events = POLLIN}, {.fd = w->fd, .events = POLLIN}};
    for (;;) {
        if (poll(fds, 2, -1) < 0 && errno != EINTR)
            return NULL;
        if (fds[0].revents)
            return NULL;
        if (drain(w->fd))
            w->changed(w->arg);
    }
}

static int open_events(struct err *err)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER), group = NFNLGRP_NFTABLES;
    struct sockaddr_nl self = {.nl_family = AF_NETLINK};
    if (fd >= 0 && !bind(fd, (struct sockaddr *)&self, sizeof(self)) &&
        !setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &group, sizeof(group)))
        return fd;
    err_set_errno(err, "listen for changes of the firewall");
    if (fd >= 0)
        close(fd);
    return -1;
}

int nft_watch_start(struct nft_watch **out, void (*changed)(void *arg), void *arg, struct err *err)
{
    int fd = open_events(err);
    if (fd < 0)
        return err->code;
    struct nft_watch *w = mem_zalloc(sizeof(*w));
    *w = (struct nft_watch){.fd = fd, .stop_fd = eventfd(0, EFD_CLOEXEC), .changed = changed, .arg = arg};
    int rc = w->stop_fd < 0 ? err_set_errno(err, "cannot watch the firewall")
                            : thread_start(&w->thread, THREAD("nft-watch"), watch_thread, w, err);
    if (!rc) {
        *out = w;
        return 0;
    }
    close(fd);
    if (w->stop_fd >= 0)
        close(w->stop_fd);
    free(w);
    return rc;
}

void nft_watch_stop(struct nft_watch *w)
{
    if (!w)
        return;
    eventfd_write(w->stop_fd, 1);
    pthread_join(w->thread, NULL);
    close(w->stop_fd);
    close(w->fd);
    free(w);
}
