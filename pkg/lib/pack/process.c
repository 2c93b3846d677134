/* Starts, watches and ends the child process, whose messages are untrusted. See process_internal.h. */
#include "pack/process_internal.h"

#include "base/child.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/printable.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define POLL_MS 100
#define HEARTBEAT_US 50000
#define EXIT_POLLS 10
#define PREDECESSOR_POLLS 50
#define SOCKET_BYTES (1 << 20) /* so that a piece is sent at once */

/* The entry point of the child. It is not a command of katena, so that it works in every binary that has
 * this code, also in tests. glibc passes the arguments of main to constructors. */
__attribute__((constructor)) static void enter_if_child(int argc, char **argv)
{
    if (argc == 2 && !strcmp(argv[0], PROCESS_NAME))
        process_main(argv[1]);
}

int process_check(struct pack_process *p, struct err *err)
{
    if (!p->heartbeat.check || clock_mono_us() < p->heartbeat_due_us)
        return 0;
    int rc = p->heartbeat.check(p->heartbeat.arg, err);
    p->heartbeat_due_us = clock_mono_us() + HEARTBEAT_US;
    return rc;
}

/* ---- ending ---- */

/* Children that were killed, and have not exited. */
static pthread_mutex_t blocked_lock = PTHREAD_MUTEX_INITIALIZER;
static struct blocked {
    pid_t pid;
    dev_t device;
    ino_t inode;
    struct blocked *next;
} * blocked;

/* Also reaps those that have exited by now. */
static bool has_blocked_child(const struct stat *dir)
{
    bool found = false;
    pthread_mutex_lock(&blocked_lock);
    for (struct blocked **at = &blocked, *b; (b = *at);) {
        if (waitpid(b->pid, NULL, WNOHANG)) {
            *at = b->next;
            free(b);
        } else {
            found |= b->device == dir->st_dev && b->inode == dir->st_ino;
            at = &b->next;
        }
    }
    pthread_mutex_unlock(&blocked_lock);
    return found;
}

/* Returns its status, or 0. */
static int kill_child(struct pack_process *p)
{
    int status = 0;
    if (!p->pid)
        return 0;
    flow_auto_fd int exited = (int)syscall(SYS_pidfd_open, p->pid, 0);
    kill(p->pid, SIGKILL);
    for (int i = 0; p->pid && i < EXIT_POLLS; i++) {
        poll(&(struct pollfd){exited, POLLIN, 0}, 1, POLL_MS);
        if (waitpid(p->pid, &status, WNOHANG))
            p->pid = 0;
    }
    if (!p->pid)
        return status;
    struct blocked *b = mem_alloc(sizeof(*b));
    pthread_mutex_lock(&blocked_lock);
    *b = (struct blocked){p->pid, p->dir_st.st_dev, p->dir_st.st_ino, blocked};
    blocked = b;
    pthread_mutex_unlock(&blocked_lock);
    p->pid = 0;
    return 0;
}

void process_end(struct pack_process *p)
{
    kill_child(p);
    flow_close(&p->passed);
    flow_close(&p->socket);
    flow_close(&p->dir);
    buf_free(&p->body);
}

/* mem_alloc aborts at the limit. */
static int report_exit(struct pack_process *p, struct err *err)
{
    int status = kill_child(p);
    if (!WIFSIGNALED(status))
        return err_set(err, ERR_IO, "the process that copies the volume has exited with status %d",
                       WEXITSTATUS(status));
    if (WTERMSIG(status) != SIGABRT)
        return err_set(err, ERR_IO, "the process that copies the volume was killed by signal %d",
                       WTERMSIG(status));
    return err_set(
        err, ERR_IO,
        "the process that copies the volume has aborted, probably at its limit of %ju MiB of memory",
        (uintmax_t)(pack_memory_max() >> 20));
}

int process_refuse(struct pack_process *p, struct err *err)
{
    p->broken = true;
    return err_set(err, ERR_IO, "the process that copies the volume has sent an invalid message");
}

/* ---- receiving ---- */

/* Counts polls, not the clock: the time in the heartbeat is not the child's. */
static int await(struct pack_process *p, struct pollfd *ready, struct err *err)
{
    for (int waited_ms = 0; waited_ms < pack_limits.stall_ms; waited_ms += POLL_MS) {
        if (poll(ready, 1, POLL_MS) > 0)
            return 0;
        int rc = process_check(p, err);
        if (rc)
            return rc;
    }
    return err_set(err, ERR_IO, "copying the volume has made no progress for %d s: check its disk",
                   pack_limits.stall_ms / 1000);
}

/* The buffer has space for one descriptor, and the kernel closes any others. */
static ssize_t receive_some(struct pack_process *p, void *out, size_t len)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {0};
    struct msghdr header = {.msg_iov = &(struct iovec){out, len},
                            .msg_iovlen = 1,
                            .msg_control = control,
                            .msg_controllen = CMSG_LEN(sizeof(int))};
    ssize_t n = recvmsg(p->socket, &header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    const struct cmsghdr *rights = n > 0 ? CMSG_FIRSTHDR(&header) : NULL;
    if (rights && rights->cmsg_type == SCM_RIGHTS && rights->cmsg_len == CMSG_LEN(sizeof(int))) {
        flow_close(&p->passed);
        memcpy(&p->passed, CMSG_DATA(rights), sizeof(int));
    }
    return n;
}

static int receive_bytes(struct pack_process *p, void *out, size_t len, struct err *err)
{
    int rc = 0;
    for (size_t done = 0; !rc && done < len;) {
        ssize_t n = receive_some(p, (char *)out + done, len - done);
        if (n > 0)
            done += (size_t)n;
        else if (n < 0 && errno == EAGAIN)
            rc = await(p, &(struct pollfd){p->socket, POLLIN, 0}, err);
        else
            rc = report_exit(p, err);
    }
    return rc;
}

/* Callers act on some codes, so the child chooses only among those of pack.h. */
static int report_failure(const struct pack_process *p, struct err *err)
{
    static const int codes[] = {ERR_CORRUPT, ERR_TOO_LARGE, ERR_CONFLICT, ERR_INVALID};
    int code = ERR_IO;
    for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++)
        if (p->got.a == (uint64_t)-codes[i])
            code = codes[i];
    return err_set(err, code, "%s", p->body.data);
}

/* A node without root cannot confine it, and has no volumes of pods. */
static void warn_unconfined(char *why)
{
    static atomic_bool warned;
    make_printable(why);
    if (!geteuid() && !atomic_exchange(&warned, true))
        log_warn("storage", "the processes that copy volumes are not fully confined: %.200s", why);
}

static int receive_any(struct pack_process *p, struct err *err)
{
    int rc = process_check(p, err) ?: receive_bytes(p, &p->got, sizeof(p->got), err);
    if (rc || p->got.len > PACK_PIECE)
        return rc ?: process_refuse(p, err);
    buf_clear(&p->body);
    buf_reserve(&p->body, p->got.len);
    rc = receive_bytes(p, p->body.data, p->got.len, err);
    p->body.len = rc ? 0 : p->got.len;
    p->body.data[p->body.len] = '\0';
    if (!rc && p->got.kind == MESSAGE_UNCONFINED)
        warn_unconfined(p->body.data);
    return rc || p->got.kind != MESSAGE_DONE || !p->got.a ? rc : report_failure(p, err);
}

static bool is_about_child(const struct message *message)
{
    return message->kind == MESSAGE_ALIVE || message->kind == MESSAGE_UNCONFINED;
}

static int check_unbroken(const struct pack_process *p, struct err *err)
{
    return p->broken ? err_set(err, ERR_IO, "the process that copies the volume has failed") : 0;
}

int process_receive(struct pack_process *p, struct err *err)
{
    int rc = check_unbroken(p, err);
    while (!rc && !(rc = receive_any(p, err)) && is_about_child(&p->got))
        if (p->got.kind == MESSAGE_ALIVE && p->task != PROCESS_UNPACK)
            rc = process_check(p, err) ?: process_send(p, (struct message){.kind = MESSAGE_NEXT}, NULL, err);
    p->broken |= rc != 0;
    return rc;
}

/* ---- sending ---- */

/* A child that takes nothing more has said why, or has died. */
static int await_space(struct pack_process *p, bool closed, struct err *err)
{
    struct pollfd ready = {p->socket, POLLIN | POLLOUT, 0};
    int rc = closed ? 0 : await(p, &ready, err);
    if (rc || ready.revents == POLLOUT)
        return rc;
    return receive_any(p, err) ?: is_about_child(&p->got) ? 0 : process_refuse(p, err);
}

int process_write(struct pack_process *p, const void *data, size_t len, struct err *err)
{
    int rc = check_unbroken(p, err);
    for (size_t done = 0; !rc && done < len;) {
        ssize_t n = send(p->socket, (const char *)data + done, len - done, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n >= 0)
            done += (size_t)n;
        else
            rc = await_space(p, errno != EAGAIN, err);
    }
    p->broken |= rc != 0;
    return rc;
}

/* In one call, which wakes the child once. */
int process_send(struct pack_process *p, struct message message, const void *body, struct err *err)
{
    buf_auto struct buf bytes = BUF_INIT;
    buf_append(&bytes, &message, sizeof(message));
    buf_append(&bytes, body, message.len);
    return process_write(p, bytes.data, bytes.len, err);
}

/* ---- starting ---- */

/* Otherwise each attempt on a disk that hangs would leave another process, and wait as long. */
static int await_predecessor(struct pack_process *p, struct err *err)
{
    int rc = process_check(p, err);
    for (int i = 0; !rc && has_blocked_child(&p->dir_st); i++) {
        poll(NULL, 0, POLL_MS);
        rc = i < PREDECESSOR_POLLS
                 ? process_check(p, err)
                 : err_set(err, ERR_IO, "an earlier copy of the volume is still blocked: check its disk");
    }
    return rc;
}

static int spawn(struct pack_process *p, const char *folder, struct err *err)
{
    const char *const argv[] = {PROCESS_NAME, folder, NULL};
    int ends[2];
    pid_t pid;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return err_set_errno(err, "cannot start a process to copy the volume");
    flow_auto_fd int theirs = ends[1];
    p->socket = ends[0];
    for (size_t i = 0; i < 2; i++)
        setsockopt(ends[i], SOL_SOCKET, SO_SNDBUFFORCE, &(int){SOCKET_BYTES}, sizeof(int));
    int error = child_start_detached(&pid, argv, theirs, p->dir);
    if (error)
        return err_set(err, ERR_UNAVAILABLE, "cannot start a process to copy the volume: %s",
                       strerror(error));
    p->pid = pid;
    return 0;
}

int process_start(struct pack_process *p, const char *folder, struct process_job job,
                  struct pack_heartbeat heartbeat, struct err *err)
{
    *p = (struct pack_process){
        .socket = -1, .passed = -1, .task = (enum process_task)job.task, .heartbeat = heartbeat};
    p->dir = open(folder, (job.task == PROCESS_UNPACK ? O_RDONLY : O_PATH) | O_DIRECTORY | O_CLOEXEC);
    if (p->dir < 0 || fstat(p->dir, &p->dir_st) != 0)
        return err_set_errno(err, "open %s", folder);
    job.memory_bytes = pack_memory_max();
    int rc = await_predecessor(p, err) ?: spawn(p, folder, err);
    return rc ?: process_send(p, (struct message){.kind = MESSAGE_JOB, .len = sizeof(job)}, &job, err);
}
