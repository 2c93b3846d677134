/* See access_log.h. */
#include "ingress/access_log.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define LINE_MAX_BYTES 1024

struct access_log {
    struct worker worker;
};

static int64_t copy_lines(void *arg)
{
    struct access_log *log = arg;
    char line[LINE_MAX_BYTES];
    for (ssize_t len;
         !log->worker.stopping && (len = recv(log->worker.fd, line, sizeof(line), MSG_DONTWAIT)) > 0;) {
        len -= line[len - 1] == '\n';
        for (ssize_t i = 0; i < len; i++)
            line[i] = line[i] >= ' ' && line[i] <= '~' ? line[i] : '?';
        log_info("access", "%.*s", (int)len, line);
    }
    return WORKER_NEVER;
}

/* Only root and haproxy can reach the socket's directory. */
struct access_log *access_log_start(const char *path, struct err *err)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    unlink(path);
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) || chmod(path, 0666)) {
        err_set_errno(err, "cannot receive the access log at %s", path);
        if (fd >= 0)
            close(fd);
        return NULL;
    }
    struct access_log *log = mem_zalloc(sizeof(*log));
    worker_init(&log->worker, copy_lines, log);
    log->worker.fd = fd;
    worker_start(&log->worker, "access-log");
    return log;
}

void access_log_stop(struct access_log *log)
{
    if (!log)
        return;
    worker_stop(&log->worker);
    close(log->worker.fd);
    worker_free(&log->worker);
    free(log);
}
