/* See helper.h. A reply begins with a zero byte, since an empty message looks like the end of the socket. */
#include "sandbox/helper.h"

#include "base/child.h"
#include "base/log.h"
#include "sandbox/sandbox.h"

#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define TIMEOUT_S 2

static int start(struct sandbox_helper *helper, struct err *err)
{
    const char *const argv[] = {"katena", helper->command, NULL};
    const struct timeval timeout = {.tv_sec = TIMEOUT_S};
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends))
        return err_set_errno(err, "cannot start %s", helper->command);
    int error = child_start_detached(&helper->pid, argv, ends[1], -1);
    close(ends[1]);
    if (error) {
        close(ends[0]);
        helper->pid = 0;
        errno = error;
        return err_set_errno(err, "cannot start %s", helper->command);
    }
    helper->fd = ends[0];
    setsockopt(helper->fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    return 0;
}

static int give_up(struct sandbox_helper *helper, struct err *err)
{
    sandbox_helper_end(helper);
    return err_set(err, ERR_UNAVAILABLE, "%s has not responded", helper->command);
}

/* A request for which there is no room is dropped, as a socket drops packets. */
int sandbox_helper_send(struct sandbox_helper *helper, const void *request, size_t len, struct err *err)
{
    if (!helper->pid && start(helper, err))
        return err->code;
    if (send(helper->fd, request, len, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 && errno != EAGAIN)
        return give_up(helper, err);
    return 0;
}

int sandbox_helper_receive(struct sandbox_helper *helper, struct buf *reply, struct err *err)
{
    char message[1 + SANDBOX_MESSAGE_MAX];
    ssize_t got = TEMP_FAILURE_RETRY(recv(helper->fd, message, sizeof(message), 0));
    if (got < 1)
        return give_up(helper, err);
    buf_append(reply, message + 1, (size_t)got - 1);
    return 0;
}

int sandbox_helper_call(struct sandbox_helper *helper, const void *request, size_t len, struct buf *reply,
                        struct err *err)
{
    return sandbox_helper_send(helper, request, len, err) ?: sandbox_helper_receive(helper, reply, err);
}

void sandbox_helper_end(struct sandbox_helper *helper)
{
    if (!helper->pid)
        return;
    close(helper->fd);
    kill(helper->pid, SIGKILL);
    TEMP_FAILURE_RETRY(waitpid(helper->pid, NULL, 0));
    helper->pid = 0;
}

void sandbox_helper_serve(void (*compute)(struct buf *reply, const void *request, size_t len))
{
    _Alignas(max_align_t) char request[SANDBOX_MESSAGE_MAX];
    struct err err;
    prctl(PR_SET_NAME, "katena-parser");
    if (sandbox_enter(&err)) /* not a warning: there is a process for each few requests */
        log_debug("sandbox", "not fully confined: %s", err.message);
    for (ssize_t len; (len = recv(STDIN_FILENO, request, sizeof(request), 0)) > 0;) {
        buf_auto struct buf reply = BUF_INIT, message = BUF_INIT;
        compute(&reply, request, (size_t)len);
        buf_putc(&message, 0);
        buf_append(&message, reply.data, reply.len);
        send(STDIN_FILENO, message.data, message.len, MSG_NOSIGNAL);
    }
    _exit(0); /* exit handlers may need what the sandbox refuses */
}
