/*
 * A directory as a backup target, accessed through a helper process. System calls on a mount whose server or
 * disk is gone may never return. A thread in such a call cannot be ended, and can keep its process from
 * exiting or executing another binary; a helper is killed and left behind.
 *
 *   request  = operation | name | bytes       numbers and texts as in pack/flow.h
 *   response = PROGRESS... | -code | bytes    bytes: the file, names with a NUL each, or the error
 */
#include "backup/target.h"

#include "base/child.h"
#include "base/clock.h"
#include "base/mem.h"
#include "pack/flow.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define SECOND_US INT64_C(1000000)
#define SILENCE_S 30            /* disks that sleep need some of that */
#define SYNCED_PER_S (64 << 10) /* at least; a sync tells no progress */
#define POLL_MS 200
#define EXIT_POLLS 200
#define EXIT_POLL_US 5000
#define PROGRESS UINT64_MAX

enum operation { PUT, GET, REMOVE, LIST, CHECK_RESERVE };

/* ---- the helper ---- */

static void tell_progress(void)
{
    buf_auto struct buf word = BUF_INIT;
    flow_put_number(&word, PROGRESS);
    send(STDOUT_FILENO, word.data, word.len, 0);
}

static int list_as_text(struct target *folder, const char *name, struct buf *out, struct err *err)
{
    json_auto_t *names = json_object();
    const char *each;
    json_t *value;
    int rc = folder->list(folder, name, names, err);
    json_object_foreach(names, each, value) buf_append(out, each, strlen(each) + 1);
    return rc;
}

static int carry_out(struct target *folder, uint64_t operation, const char *name, const struct buf *in,
                     struct buf *out, struct err *err)
{
    switch (operation) {
    case PUT:
        return folder->put(folder, name, in, err);
    case GET:
        return folder->get(folder, name, out, err);
    case REMOVE:
        return folder->remove(folder, name, err);
    case CHECK_RESERVE:
        return folder->check_reserve(folder, err);
    default:
        return list_as_text(folder, name, out, err);
    }
}

static bool serve_one(struct target *folder)
{
    buf_auto struct buf name = BUF_INIT, in = BUF_INIT, out = BUF_INIT, answer = BUF_INIT;
    int fd = STDOUT_FILENO;
    struct source from = source_of_fd(&fd);
    struct sink to = sink_of_fd(&fd);
    uint64_t operation;
    struct err err;
    if (flow_read_number(from, &operation, &err) || flow_read_text(from, &name, PATH_MAX, &err) ||
        flow_read_text(from, &in, TARGET_FILE_MAX, &err))
        return false;
    int rc = carry_out(folder, operation, buf_str(&name), &in, &out, &err);
    flow_put_number(&answer, (uint64_t)-rc);
    flow_put_text(&answer, rc ? err.message : buf_str(&out), rc ? strlen(err.message) : out.len);
    return !to.write(to.arg, answer.data, answer.len, &err);
}

void target_helper_serve(const char *path)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL); /* a late write must not meet those of the next node */
    prctl(PR_SET_NAME, "katena-backup");
    struct target *folder = target_folder(path, tell_progress);
    while (serve_one(folder))
        ;
    folder->close(folder);
}

/* ---- its process ---- */

struct helper {
    struct target target;
    const char *path;
    const atomic_bool *give_up;
    pid_t pid;          /* 0: none */
    int fd;             /* -1: it is not started, or was killed */
    int64_t silence_us; /* that the call at hand may keep */
    int64_t resumes_us; /* calls right after a timeout fail at once, or each step of a round would wait */
};

static int no_answer(const struct helper *h, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "the directory %s does not respond: check its disk or file server",
                   h->path);
}

/* pid stays while the kernel does not let it go. */
static void end_process(struct helper *h)
{
    flow_close(&h->fd);
    h->fd = -1;
    if (h->pid)
        kill(h->pid, SIGKILL);
    for (int i = 0; h->pid && i < EXIT_POLLS; i++) {
        if (waitpid(h->pid, NULL, WNOHANG))
            h->pid = 0;
        else
            usleep(EXIT_POLL_US);
    }
}

/* Never beside the one before, whose last call may still take effect. */
static int start_process(struct helper *h, struct err *err)
{
    const char *const argv[] = {"katena", TARGET_HELPER_COMMAND, h->path, NULL};
    int ends[2];
    if (h->pid && waitpid(h->pid, NULL, WNOHANG))
        h->pid = 0;
    if (h->pid || clock_mono_us() < h->resumes_us)
        return no_answer(h, err);
    flow_auto_fd int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    if (nowhere < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return err_set_errno(err, "cannot start a process for %s", h->path);
    int rc = child_start(&h->pid, argv, ends[1], nowhere, err);
    close(ends[1]);
    h->fd = ends[0];
    if (rc)
        end_process(h);
    return rc;
}

/* ---- asking it ---- */

/* Counts polls, not the clock: a process that was suspended has not waited. */
static int await(struct helper *h, short events, struct err *err)
{
    for (int64_t waited_us = 0; waited_us < h->silence_us; waited_us += POLL_MS * INT64_C(1000)) {
        if (poll(&(struct pollfd){h->fd, events, 0}, 1, POLL_MS) > 0)
            return 0;
        if (h->give_up && *h->give_up)
            return err_set(err, ERR_UNAVAILABLE, "the node is stopping");
    }
    h->resumes_us = clock_mono_us() + 2 * SECOND_US;
    return no_answer(h, err);
}

/* ERR_IO: the helper has ended. */
static int transfer(struct helper *h, short direction, char *bytes, size_t len, struct err *err)
{
    while (len) {
        int rc = await(h, direction, err);
        if (rc)
            return rc;
        ssize_t n = direction == POLLIN ? recv(h->fd, bytes, len, MSG_DONTWAIT)
                                        : send(h->fd, bytes, len, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno == EAGAIN)
            continue;
        if (n <= 0)
            return err_set(err, ERR_IO, "the helper process for the directory %s has exited", h->path);
        bytes += n;
        len -= (size_t)n;
    }
    return 0;
}

static int receive(void *helper, void *out, size_t len, struct err *err)
{
    return transfer(helper, POLLIN, out, len, err);
}

static int exchange(struct helper *h, const struct buf *request, uint64_t *code, struct buf *out,
                    struct err *err)
{
    const struct source from = {receive, h};
    int rc = h->fd < 0 ? start_process(h, err) : 0;
    if (rc)
        return rc;
    rc = transfer(h, POLLOUT, request->data, request->len, err);
    for (*code = PROGRESS; !rc && *code == PROGRESS;)
        rc = flow_read_number(from, code, err);
    rc = rc ?: flow_read_text(from, out, TARGET_FILE_MAX, err);
    if (rc)
        end_process(h);
    return rc;
}

/* Each operation may be repeated, so a helper that somebody has killed meanwhile costs nothing. */
static int ask(struct target *target, enum operation operation, const char *name, const struct buf *in,
               struct buf *out, struct err *err)
{
    struct helper *h = (struct helper *)target;
    buf_auto struct buf request = BUF_INIT;
    uint64_t code = 0;
    flow_put_number(&request, operation);
    flow_put_text(&request, name, strlen(name));
    flow_put_text(&request, in ? buf_str(in) : "", in ? in->len : 0);
    h->silence_us = (SILENCE_S + (int64_t)request.len / SYNCED_PER_S) * SECOND_US;
    int rc = exchange(h, &request, &code, out, err);
    if (rc == ERR_IO)
        rc = exchange(h, &request, &code, out, err);
    return rc || !code ? rc : err_set(err, -(int)code, "%s", buf_str(out));
}

static int put(struct target *target, const char *name, const struct buf *bytes, struct err *err)
{
    buf_auto struct buf out = BUF_INIT;
    return ask(target, PUT, name, bytes, &out, err);
}

static int get(struct target *target, const char *name, struct buf *out, struct err *err)
{
    return ask(target, GET, name, NULL, out, err);
}

static int remove_file(struct target *target, const char *name, struct err *err)
{
    buf_auto struct buf out = BUF_INIT;
    return ask(target, REMOVE, name, NULL, &out, err);
}

static int list(struct target *target, const char *folder, json_t *names, struct err *err)
{
    buf_auto struct buf out = BUF_INIT;
    int rc = ask(target, LIST, folder, NULL, &out, err);
    for (size_t at = 0; !rc && at < out.len; at += strlen(out.data + at) + 1)
        json_object_set_new(names, out.data + at, json_true());
    return rc;
}

static int check_reserve(struct target *target, struct err *err)
{
    buf_auto struct buf out = BUF_INIT;
    return ask(target, CHECK_RESERVE, "", NULL, &out, err);
}

static void close_helper(struct target *target)
{
    end_process((struct helper *)target);
    free(target);
}

struct target *target_helper(const char *path, const atomic_bool *give_up)
{
    struct helper *h = mem_alloc(sizeof(*h));
    *h = (struct helper){.target = {put, get, remove_file, list, close_helper, NULL, check_reserve},
                         .path = path,
                         .give_up = give_up,
                         .fd = -1};
    return &h->target;
}
