/* See tun.h. */
#include "proxy/tun.h"

#include "base/mem.h"
#include "base/worker.h"
#include "proxy/host_settings.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define PACKET_MAX 65536
#define TURN_MAX 64
#define READY_MAX 16

struct interface {
    uint32_t number; /* see routes_interface */
    int fd;
};

struct tun {
    const char *name;
    const struct proxy_options *options;
    struct routes_home home;
    int poller;           /* of the interfaces; -1 while none is needed */
    struct worker reader; /* runs while that is open */

    pthread_mutex_t lock; /* of what follows, which only tun_follow changes */
    struct interface *interfaces;
    size_t count;
    struct far_networks far;
};

/* -1: it is not open. */
static int fd_of(const struct tun *tun, uint32_t number)
{
    for (size_t i = 0; i < tun->count; i++)
        if (tun->interfaces[i].number == number)
            return tun->interfaces[i].fd;
    return -1;
}

/* ---- packets ---- */

/* False: there was none. */
static bool pass_packet(struct tun *tun, uint32_t number)
{
    uint8_t bytes[PACKET_MAX];
    pthread_mutex_lock(&tun->lock);
    int fd = fd_of(tun, number);
    ssize_t n = fd < 0 ? 0 : read(fd, bytes, sizeof(bytes));
    if (n < 0 && errno != EAGAIN) /* somebody has deleted the interface */
        epoll_ctl(tun->poller, EPOLL_CTL_DEL, fd, NULL);
    const char *node = n > 0 ? routes_packet_to(&tun->far, number, bytes, (size_t)n) : NULL;
    if (node)
        tun->options->send_packet(tun->options->arg, node, bytes, (size_t)n);
    pthread_mutex_unlock(&tun->lock);
    return n > 0;
}

static int64_t read_packets(void *arg)
{
    struct tun *tun = arg;
    struct epoll_event ready[READY_MAX];
    int count = epoll_wait(tun->poller, ready, READY_MAX, 0);
    for (int i = 0; i < count; i++)
        for (int turn = 0; turn < TURN_MAX; turn++)
            if (!pass_packet(tun, ready[i].data.u32))
                break;
    return WORKER_NEVER;
}

void tun_receive(struct tun *tun, const char *node, const void *bytes, size_t len)
{
    pthread_mutex_lock(&tun->lock);
    int number = routes_packet_from(&tun->far, &tun->home, node, bytes, len);
    int fd = number < 0 ? -1 : fd_of(tun, (uint32_t)number);
    if (fd >= 0)
        (void)!write(fd, bytes, len);
    pthread_mutex_unlock(&tun->lock);
}

/* ---- interfaces in the kernel ---- */

static bool set_up(struct ifreq *request)
{
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    request->ifr_flags = IFF_UP | IFF_NOARP;
    bool up = ioctl(fd, SIOCSIFFLAGS, request) == 0;
    close(fd);
    return up;
}

/* It is made if it is missing. -1, and errno, on failure. */
static int attach(const char *name, bool lasting)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || (!ioctl(fd, TUNSETIFF, &request) && !ioctl(fd, TUNSETPERSIST, (unsigned long)lasting) &&
                   set_up(&request)))
        return fd;
    close(fd);
    return -1;
}

static bool is_needed(const struct far_networks *far, uint32_t number)
{
    for (size_t i = 0; i < far->count; i++)
        if (!number || far->items[i].way == number)
            return true;
    return false;
}

/* The number of one of the tunnel's interfaces; false: it is another. */
static bool number_of(uint32_t *out, const char *tunnel, const char *interface)
{
    char name[IFNAMSIZ];
    const char *dash = strrchr(interface, '-');
    *out = dash ? (uint32_t)strtoul(dash + 1, NULL, 16) : 0;
    return !strcmp(interface, routes_interface(name, tunnel, *out));
}

/* Also those that an earlier process has left. None of them is open. */
static void remove_needless(const char *tunnel, const struct far_networks *far)
{
    struct if_nameindex *all = if_nameindex();
    uint32_t number;
    for (const struct if_nameindex *i = all; i && i->if_name; i++) {
        bool goes = number_of(&number, tunnel, i->if_name) && !is_needed(far, number);
        int fd = goes ? attach(i->if_name, false) : -1;
        if (fd >= 0)
            close(fd);
    }
    if (all)
        if_freenameindex(all);
}

void tun_remove(const char *name)
{
    remove_needless(name, &(struct far_networks){.count = 0});
}

/* ---- those that are open: with the lock ---- */

/* Those that somebody has deleted, too. */
static void close_needless(struct tun *tun)
{
    char name[IFNAMSIZ];
    size_t kept = 0;
    for (size_t i = 0; i < tun->count; i++) {
        const struct interface each = tun->interfaces[i];
        if (is_needed(&tun->far, each.number) &&
            if_nametoindex(routes_interface(name, tun->name, each.number))) {
            tun->interfaces[kept++] = each;
            continue;
        }
        epoll_ctl(tun->poller, EPOLL_CTL_DEL, each.fd, NULL);
        close(each.fd);
    }
    tun->count = kept;
}

static int open_interface(struct tun *tun, uint32_t number, struct err *err)
{
    char name[IFNAMSIZ];
    if (fd_of(tun, number) >= 0)
        return 0;
    int fd = attach(routes_interface(name, tun->name, number), true);
    if (fd < 0)
        return err_set_errno(err, "pods of nodes on other subnets are unreachable without /dev/net/tun");
    if (epoll_ctl(tun->poller, EPOLL_CTL_ADD, fd,
                  &(struct epoll_event){.events = EPOLLIN, .data.u32 = number})) {
        int rc = err_set_errno(err, "wait for packets of %s", name);
        close(fd);
        return rc;
    }
    if (number)
        host_trust_ways_back_at(name);
    tun->interfaces = mem_reallocarray(tun->interfaces, tun->count + 1, sizeof(*tun->interfaces));
    tun->interfaces[tun->count++] = (struct interface){number, fd};
    return 0;
}

/* ---- from one state to the next ---- */

static int start_reader(struct tun *tun, struct err *err)
{
    tun->poller = epoll_create1(EPOLL_CLOEXEC);
    if (tun->poller < 0)
        return err_set_errno(err, "wait for packets of the tunnel");
    worker_init(&tun->reader, read_packets, tun);
    tun->reader.fd = tun->poller;
    worker_start(&tun->reader, "tunnel");
    return 0;
}

static void stop_reader(struct tun *tun)
{
    if (tun->poller < 0)
        return;
    worker_stop(&tun->reader);
    worker_free(&tun->reader);
    close(tun->poller);
    tun->poller = -1;
}

int tun_follow(struct tun *tun, const struct far_networks *far, struct err *err)
{
    int rc = far->count && tun->poller < 0 ? start_reader(tun, err) : 0;
    pthread_mutex_lock(&tun->lock);
    free(tun->far.items);
    tun->far.items = far->count ? mem_dup(far->items, far->count * sizeof(*far->items)) : NULL;
    tun->far.count = far->count;
    close_needless(tun);
    for (size_t i = 0; !rc && i < far->count; i++)
        rc = open_interface(tun, 0, err) ?: open_interface(tun, far->items[i].way, err);
    pthread_mutex_unlock(&tun->lock);
    if (!far->count)
        stop_reader(tun);
    remove_needless(tun->name, far);
    return rc;
}

struct tun *tun_new(const char *name, const struct proxy_options *options)
{
    struct tun *tun = mem_alloc(sizeof(*tun));
    *tun = (struct tun){.name = name, .options = options, .poller = -1};
    ip_pair_parse_networks(&tun->home.pods, options->pod_cidr);
    pod_ranges_parse(&tun->home.cluster, options->cluster_cidr);
    pthread_mutex_init(&tun->lock, NULL);
    return tun;
}

void tun_free(struct tun *tun)
{
    stop_reader(tun);
    for (size_t i = 0; i < tun->count; i++)
        close(tun->interfaces[i].fd);
    pthread_mutex_destroy(&tun->lock);
    free(tun->interfaces);
    free(tun->far.items);
    free(tun);
}
