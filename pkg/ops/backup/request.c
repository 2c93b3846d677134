/* See request.h. */
#include "backup/request.h"

#include "backup/gaps_plan.h"
#include "codec/json.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define DONE "done"

/* By way of a descriptor, since the path of a socket has to be short. -1, and errno: it failed. */
static int open_socket(const char *data_dir, bool listens)
{
    flow_auto_fd int dir = open(data_dir, O_PATH | O_CLOEXEC);
    flow_auto_fd int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | (listens ? SOCK_NONBLOCK : 0), 0);
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const struct sockaddr *any = (const struct sockaddr *)&address;
    snprintf(address.sun_path, sizeof(address.sun_path), "/proc/self/fd/%d/" BACKUP_SOCKET, dir);
    if (listens)
        unlink(address.sun_path);
    bool failed = listens ? bind(fd, any, sizeof(address)) || chmod(address.sun_path, 0600) || listen(fd, 8)
                          : connect(fd, any, sizeof(address));
    return failed ? -1 : fcntl(fd, F_DUPFD_CLOEXEC, 0);
}

int backup_request_listen(const char *data_dir)
{
    return open_socket(data_dir, true);
}

void backup_request_answer(int fd, const struct err *failure, const json_t *gaps)
{
    buf_auto struct buf answer = BUF_INIT;
    struct err err;
    buf_puts(&answer, failure ? failure->message : backup_gaps_error(gaps, &err) ? err.message : DONE);
    buf_putc(&answer, '\0');
    json_dump_buf(&answer, gaps);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &(struct timeval){.tv_sec = 1}, sizeof(struct timeval));
    send(fd, answer.data, answer.len, MSG_NOSIGNAL);
}

int backup_now(const char *data_dir, int (*waiting)(void *arg, struct err *err), void *arg, json_t *gaps,
               struct err *err)
{
    flow_auto_fd int fd = open_socket(data_dir, false);
    buf_auto struct buf answer = BUF_INIT;
    char piece[4096];
    if (fd < 0)
        return err_set_errno(err, "no running node with a configured backup found in %s", data_dir);
    while (waiting && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 1000) <= 0)
        if (waiting(arg, err))
            return err->code;
    for (ssize_t len; (len = recv(fd, piece, sizeof(piece), 0)) > 0;)
        buf_append(&answer, piece, (size_t)len);
    if (!answer.len)
        return err_set(err, ERR_UNAVAILABLE, "the node stopped before its backup was complete");
    const char *text = buf_str(&answer);
    size_t used = strlen(text) + 1;
    json_auto_t *listed = used < answer.len ? json_parse(text + used, answer.len - used, NULL) : NULL;
    json_array_extend(gaps, listed);
    return strcmp(text, DONE) != 0 ? err_set(err, ERR_UNAVAILABLE, "%s", text) : 0;
}
