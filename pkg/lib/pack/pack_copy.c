/* Copies a folder by packing it on one thread and unpacking it on another; see pack.h. */
#include "pack/isolated.h"

#include "base/thread.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

struct packing {
    const char *path;
    struct pack_heartbeat stop;
    atomic_bool unwanted; /* the unpacking has ended */
    int fd;
    int rc;
    struct err err;
};

static int check_wanted(void *arg, struct err *err)
{
    struct packing *p = arg;
    return p->stop.check(p->stop.arg, err) ?: p->unwanted ? err_set(err, ERR_GONE, "the copy has ended") : 0;
}

static int send_bytes(void *arg, const void *data, size_t len, struct err *err)
{
    struct packing *p = arg;
    for (ssize_t n; len; data = (const char *)data + n, len -= (size_t)n)
        if ((n = TEMP_FAILURE_RETRY(send(p->fd, data, len, MSG_NOSIGNAL))) < 0)
            return err_set(err, ERR_GONE, "the copy has ended");
    return 0;
}

static void *pack_main(void *arg)
{
    struct packing *p = arg;
    p->rc = pack_isolated(p->path, (struct sink){send_bytes, p},
                          &(struct pack_reading){.heartbeat = {check_wanted, p}}, &p->err);
    shutdown(p->fd, SHUT_WR);
    return NULL;
}

int pack_copy_folder(const char *from, const char *to, const atomic_bool *stopping, struct err *err)
{
    int pair[2];
    pthread_t thread;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return err_set_errno(err, "copy %s", from);
    flow_auto_fd int reading = pair[0], writing = pair[1];
    struct packing packing = {.path = from, .stop = pack_heartbeat_of_flag(stopping), .fd = writing};
    if (thread_start(&thread, THREAD("copy"), pack_main, &packing, err))
        return err->code;
    int rc = pack_unpack_isolated(to, source_of_fd(&reading),
                                  &(struct pack_writing){.heartbeat = packing.stop}, err);
    packing.unwanted = true;
    shutdown(reading, SHUT_RDWR);
    pthread_join(thread, NULL);
    return packing.rc && packing.rc != ERR_GONE ? (*err = packing.err).code : rc;
}
