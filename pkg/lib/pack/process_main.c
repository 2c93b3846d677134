/* What the child process does. See process_internal.h. It exits as soon as its parent does not listen. */
#include "pack/process_internal.h"

#include "base/clock.h"
#include "pack/pack_internal.h"

#include <limits.h>
#include <linux/magic.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <sys/vfs.h>
#include <fcntl.h>
#include <unistd.h>

#define SOCKET STDIN_FILENO
#define DIRECTORY STDOUT_FILENO
#define ALIVE_US 100000
#define BLOCK 4096
#define INPUT_BYTES ((size_t)128 * 1024)

static struct process_job job;

/* ---- messages ---- */

/* passed: a descriptor that goes with it, or -1. */
static void send_with(struct message message, const void *body, int passed)
{
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {0};
    struct iovec parts[] = {{&message, sizeof(message)}, {(void *)(uintptr_t)body, message.len}};
    struct msghdr header = {.msg_iov = parts, .msg_iovlen = 2};
    if (passed >= 0) {
        header.msg_control = control;
        header.msg_controllen = sizeof(control);
        struct cmsghdr *rights = (void *)control;
        rights->cmsg_len = CMSG_LEN(sizeof(int));
        rights->cmsg_level = SOL_SOCKET;
        rights->cmsg_type = SCM_RIGHTS;
        memcpy(CMSG_DATA(rights), &passed, sizeof(int));
    }
    /* A freezer or a debugger can interrupt it halfway. */
    for (size_t left = sizeof(message) + message.len; left; header.msg_controllen = 0) {
        ssize_t sent = sendmsg(SOCKET, &header, MSG_NOSIGNAL);
        if (sent <= 0)
            _exit(1);
        left -= (size_t)sent;
        for (size_t i = 0, rest = (size_t)sent; i < 2; i++) {
            size_t n = MIN(rest, parts[i].iov_len);
            parts[i] = (struct iovec){(char *)parts[i].iov_base + n, parts[i].iov_len - n};
            rest -= n;
        }
    }
}

static void send_message(struct message message, const void *body)
{
    send_with(message, body ?: "", -1);
}

static void receive_bytes(void *out, size_t len)
{
    int fd = SOCKET;
    struct source from = source_of_fd(&fd);
    if (from.read(from.arg, out, len, NULL))
        _exit(1);
}

/* The body takes the place of what the buffer has. */
static struct message receive_message(struct buf *body)
{
    struct message message;
    receive_bytes(&message, sizeof(message));
    buf_clear(body);
    buf_reserve(body, message.len);
    receive_bytes(body->data, message.len);
    body->data[body->len = message.len] = '\0';
    return message;
}

static void report_progress(void)
{
    static int64_t due_us;
    if (due_us && clock_mono_us() < due_us)
        return;
    if (due_us) {
        struct message next;
        send_message((struct message){.kind = MESSAGE_ALIVE}, NULL);
        if (job.task != PROCESS_UNPACK)
            receive_bytes(&next, sizeof(next));
    }
    due_us = clock_mono_us() + ALIVE_US;
}

/* ---- a file that the parent asks about ---- */

static int send_piece(void *arg, uint64_t offset, const char *data, size_t len, struct err *err)
{
    (void)arg, (void)err;
    send_message((struct message){.kind = MESSAGE_PIECE, .len = (uint32_t)len, .a = offset}, data);
    return 0;
}

static bool write_back(int fd)
{
    struct statfs fs;
    return fstatfs(fd, &fs) == 0 && fs.f_type != TMPFS_MAGIC &&
           sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT) == 0;
}

/* fd -1: it is opened from its place when it is needed. */
static int serve_file(int fd, int place, struct buf *note, struct err *err)
{
    flow_auto_fd int opened = -1;
    for (struct message request; (request = receive_message(note)).kind != MESSAGE_NEXT;) {
        if (fd < 0) {
            opened = pack__open(place);
            fd = opened;
        }
        if (fd < 0)
            return err_set_errno(err, "open a file");
        if (request.kind == MESSAGE_READ && pack_read_range(fd, request.a, request.b, send_piece, NULL, err))
            return err->code;
        bool succeeded = request.kind == MESSAGE_READ || write_back(fd);
        send_message((struct message){.kind = MESSAGE_RESULT, .a = succeeded}, NULL);
    }
    return 0;
}

/* ---- packing ---- */

/* Other file systems share no extents, or do not report what they use. */
static int check_expansion(uint64_t *data_bytes, int fd, const struct stat *st, struct err *err)
{
    struct statfs fs;
    *data_bytes += MIN((uint64_t)st->st_size, (uint64_t)st->st_blocks * S_BLKSIZE);
    if (*data_bytes <= PACK_EXPANSION_FREE || fstatfs(fd, &fs) != 0 ||
        ((uint32_t)fs.f_type != BTRFS_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC))
        return 0;
    uint64_t used = (fs.f_blocks - fs.f_bfree) * (uint64_t)fs.f_bsize;
    if ((*data_bytes - PACK_EXPANSION_FREE) / PACK_EXPANSION_MAX <= used)
        return 0;
    return err_set(err, ERR_TOO_LARGE,
                   "the volume's files share their extents, and would take at least %ju GiB when restored, "
                   "more than %d times what they take now: remove such files",
                   (uintmax_t)(*data_bytes >> 30), PACK_EXPANSION_MAX);
}

static int put_large(void *data_bytes, int fd, const struct stat *st, struct buf *note, struct err *err)
{
    if (check_expansion(data_bytes, fd, st, err))
        return err->code;
    send_with((struct message){.kind = MESSAGE_FILE, .len = sizeof(*st)}, st,
              job.wants_descriptors ? fd : -1);
    return serve_file(fd, -1, note, err);
}

static int send_data(void *arg, const void *data, size_t len, struct err *err)
{
    (void)arg, (void)err;
    for (size_t done = 0, n; (n = MIN(len - done, PACK_PIECE)); done += n)
        send_message((struct message){.kind = MESSAGE_DATA, .len = (uint32_t)n}, (const char *)data + done);
    return 0;
}

/* Leaves out none, but sees each file. */
static bool count_slack(void *slack, const struct stat *st)
{
    *(uint64_t *)slack += (uint64_t)-st->st_size % BLOCK;
    return false;
}

static int pack(const char *folder, void *slack, struct err *err)
{
    uint64_t data_bytes = 0;
    const struct pack_elsewhere large = {.from_size = job.large_from, .put = put_large, .arg = &data_bytes};
    const struct pack_options options = {.compress = job.compress,
                                         .still_since_us = job.still_since_us,
                                         .elsewhere = job.has_large ? &large : NULL,
                                         .leaves_out = count_slack,
                                         .leaves_out_arg = slack};
    return pack__folder(DIRECTORY, folder, (struct sink){send_data, NULL}, &options, err);
}

/* ---- walking ---- */

static int send_entry(const char *path, int place, const struct stat *st, struct err *err)
{
    buf_auto struct buf body = BUF_INIT;
    char target[PATH_MAX];
    ssize_t len = S_ISLNK(st->st_mode) ? readlinkat(place, "", target, sizeof(target)) : 0;
    buf_append(&body, st, sizeof(*st));
    buf_append(&body, path, strlen(path) + 1);
    buf_append(&body, target, len < 0 ? 0 : (size_t)len);
    send_message((struct message){.kind = MESSAGE_FILE, .len = (uint32_t)body.len, .a = strlen(path)},
                 body.data);
    return S_ISREG(st->st_mode) ? serve_file(-1, place, &body, err) : 0;
}

/* ---- unpacking ---- */

static int read_input(void *arg, void *out, size_t len, struct err *err)
{
    static char input[INPUT_BYTES];
    struct source_bytes *unread = arg;
    (void)err;
    for (size_t done = 0, n; done < len; done += n) {
        if (!unread->len) {
            ssize_t got = read(SOCKET, input, sizeof(input));
            if (got <= 0)
                _exit(1);
            *unread = (struct source_bytes){input, (size_t)got};
            report_progress();
        }
        n = MIN(len - done, unread->len);
        memcpy((char *)out + done, unread->data, n);
        *unread = (struct source_bytes){unread->data + n, unread->len - n};
    }
    return 0;
}

static int unpack(struct err *err)
{
    struct source_bytes unread = {0};
    return pack__unpack(DIRECTORY, (struct source){read_input, &unread}, NULL, err);
}

void process_main(const char *folder)
{
    struct message first;
    struct err err;
    uint64_t slack = 0;
    receive_bytes(&first, sizeof(first));
    receive_bytes(&job, sizeof(job));
    if (process_confine(DIRECTORY, &job, &err))
        send_message((struct message){.kind = MESSAGE_UNCONFINED, .len = (uint32_t)strlen(err.message)},
                     err.message);
    pack__on_progress = report_progress;
    int rc = job.task == PROCESS_PACK   ? pack(folder, &slack, &err)
             : job.task == PROCESS_WALK ? pack__walk(DIRECTORY, send_entry, &err)
                                        : unpack(&err);
    send_message((struct message){MESSAGE_DONE, rc ? (uint32_t)strlen(err.message) : 0, (uint64_t)-rc, slack},
                 err.message);
    _exit(0); /* exit handlers may need what it has given up */
}
