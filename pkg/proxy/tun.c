/* See tun.h. */
#include "proxy/tun.h"

#include "base/mem.h"
#include "base/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#define PACKET_MAX 65536
#define TURN_MAX 64

struct tun {
    const char *name;
    const struct proxy_options *options;
    struct ip_pair pods;
    struct worker reader; /* runs while fd is open */

    pthread_mutex_t lock; /* of what follows */
    int fd;
    struct far_networks far;
};

/* ---- packets ---- */

static int64_t read_packets(void *arg)
{
    struct tun *tun = arg;
    uint8_t bytes[PACKET_MAX];
    for (int i = 0; i < TURN_MAX; i++) {
        ssize_t n = read(tun->reader.fd, bytes, sizeof(bytes));
        if (n < 0 && errno != EAGAIN) /* somebody has deleted the interface */
            tun->reader.fd = -1;
        if (n <= 0)
            break;
        pthread_mutex_lock(&tun->lock);
        const char *node = routes_packet_to(&tun->far, bytes, (size_t)n);
        if (node)
            tun->options->send_packet(tun->options->arg, node, bytes, (size_t)n);
        pthread_mutex_unlock(&tun->lock);
    }
    return WORKER_NEVER;
}

void tun_receive(struct tun *tun, const char *node, const void *bytes, size_t len)
{
    pthread_mutex_lock(&tun->lock);
    const char *sender = routes_packet_from(&tun->far, &tun->pods, bytes, len);
    if (tun->fd >= 0 && sender && !strcmp(sender, node))
        (void)!write(tun->fd, bytes, len);
    pthread_mutex_unlock(&tun->lock);
}

/* ---- the interface ---- */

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

void tun_remove(const char *name)
{
    int fd = if_nametoindex(name) ? attach(name, false) : -1;
    if (fd >= 0)
        close(fd);
}

static void detach(struct tun *tun)
{
    if (tun->fd < 0)
        return;
    worker_stop(&tun->reader);
    worker_free(&tun->reader);
    pthread_mutex_lock(&tun->lock);
    close(tun->fd);
    tun->fd = -1;
    pthread_mutex_unlock(&tun->lock);
}

static int begin(struct tun *tun, struct err *err)
{
    int fd = attach(tun->name, true);
    if (fd < 0)
        return err_set_errno(err,
                             "pods of nodes that are no neighbours are out of reach without /dev/net/tun");
    pthread_mutex_lock(&tun->lock);
    tun->fd = fd;
    pthread_mutex_unlock(&tun->lock);
    worker_init(&tun->reader, read_packets, tun);
    tun->reader.fd = fd;
    worker_start(&tun->reader, "tunnel");
    return 0;
}

int tun_follow(struct tun *tun, const struct far_networks *far, struct err *err)
{
    pthread_mutex_lock(&tun->lock);
    free(tun->far.items);
    tun->far.items = far->count ? mem_dup(far->items, far->count * sizeof(*far->items)) : NULL;
    tun->far.count = far->count;
    pthread_mutex_unlock(&tun->lock);
    if (!far->count || !if_nametoindex(tun->name))
        detach(tun);
    if (!far->count)
        tun_remove(tun->name);
    return far->count && tun->fd < 0 ? begin(tun, err) : 0;
}

struct tun *tun_new(const char *name, const struct proxy_options *options)
{
    struct tun *tun = mem_alloc(sizeof(*tun));
    *tun = (struct tun){.name = name, .options = options, .fd = -1};
    ip_pair_parse_networks(&tun->pods, options->pod_cidr);
    pthread_mutex_init(&tun->lock, NULL);
    return tun;
}

void tun_free(struct tun *tun)
{
    detach(tun);
    pthread_mutex_destroy(&tun->lock);
    free(tun->far.items);
    free(tun);
}
