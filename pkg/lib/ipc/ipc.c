/* See ipc.h. A message on the channel is a frame with a call's socket, or an empty one that only counts. */
#include "ipc/ipc.h"

#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"

#include <poll.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#define POLL_MS 1000
#define SILENT_POLLS_MAX 5
#define STACK_BYTES ((size_t)1 << 20)

/* Of the process at one end, in memory that all three share. */
struct presence {
    atomic_bool present;
    atomic_uint received; /* messages on the channel */
};

struct ipc {
    int fd;
    struct presence *own;
    struct ipc *other;
    unsigned seen;           /* the parent's: own->received at its last check */
    atomic_ullong silent_at; /* 1 + what the other had received when a call gave up; 0: none has */
    pthread_mutex_t lock;    /* for the rest */
    pthread_cond_t ended;
    ipc_handler_fn handler;
    void *arg;
    unsigned running; /* handlers */
};

static bool never(const struct ipc_socket *socket, short events)
{
    (void)socket, (void)events;
    return false;
}

static void ping(const struct ipc *from)
{
    ipc_send(&(struct ipc_socket){from->fd, never, NULL}, NULL, NULL);
}

/* ---- the parent ---- */

int ipc_new(struct ipc *ends[2], struct err *err)
{
    int fds[2];
    struct presence *shared =
        mmap(NULL, 2 * sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (shared == MAP_FAILED || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds))
        return err_set_errno(err, "cannot connect the node's processes");
    struct ipc *both = mem_calloc(2, sizeof(*both));
    for (size_t i = 0; i < 2; i++) {
        both[i] = (struct ipc){.fd = fds[i],
                               .own = &shared[i],
                               .other = &both[!i],
                               .lock = PTHREAD_MUTEX_INITIALIZER,
                               .ended = PTHREAD_COND_INITIALIZER};
        ends[i] = &both[i];
    }
    return 0;
}

/* The next process must not carry out what was meant for the last one. */
void ipc_set_present(struct ipc *end, bool present)
{
    end->own->present = false;
    while (ipc_receive(&(struct ipc_socket){end->fd, never, NULL}, NULL, NULL))
        continue;
    end->own->received++;
    end->own->present = present;
}

bool ipc_was_alive(struct ipc *end)
{
    unsigned before = end->seen;
    end->seen = end->own->received;
    ping(end->other);
    return end->seen != before;
}

/* ---- serving ---- */

struct job {
    struct ipc *ipc;
    ipc_handler_fn handler;
    void *arg;
    int fd;
};

static void job_free(struct job *job)
{
    struct ipc *ipc = job->ipc;
    close(job->fd);
    free(job);
    pthread_mutex_lock(&ipc->lock);
    ipc->running--;
    pthread_cond_broadcast(&ipc->ended);
    pthread_mutex_unlock(&ipc->lock);
}

/* A caller that has given up may have sent a later version of its write since. */
static void *job_main(void *arg)
{
    struct job *job = arg;
    json_t *request = NULL;
    if (ipc_receive(&(struct ipc_socket){.fd = job->fd}, &request, NULL) &&
        poll(&(struct pollfd){.fd = job->fd}, 1, 0) != 1)
        job->handler(job->arg, request, job->fd);
    json_decref(request);
    job_free(job);
    return NULL;
}

static void start_job(struct ipc *ipc, int fd)
{
    pthread_mutex_lock(&ipc->lock);
    struct job *job = mem_dup(&(struct job){ipc, ipc->handler, ipc->arg, fd}, sizeof(*job));
    ipc->running++;
    pthread_mutex_unlock(&ipc->lock);
    if (!job->handler ||
        thread_start(NULL, THREAD("ipc-call", .stack_size = STACK_BYTES), job_main, job, NULL))
        job_free(job);
}

static void *listen_main(void *arg)
{
    struct ipc *ipc = arg;
    for (;;) {
        struct ipc_fds call = {0};
        ipc_receive(&(struct ipc_socket){.fd = ipc->fd}, NULL, &call);
        ipc->own->received++;
        if (call.fd[0])
            start_job(ipc, call.fd[0]);
    }
    return NULL;
}

void ipc_listen(struct ipc *ipc)
{
    thread_start_or_abort(NULL, THREAD("ipc", .stack_size = STACK_BYTES), listen_main, ipc);
}

void ipc_handle(struct ipc *ipc, ipc_handler_fn fn, void *arg)
{
    pthread_mutex_lock(&ipc->lock);
    ipc->handler = fn;
    ipc->arg = arg;
    while (!fn && ipc->running)
        pthread_cond_wait(&ipc->ended, &ipc->lock);
    pthread_mutex_unlock(&ipc->lock);
}

void ipc_reply(int fd, int rc, json_t *value, const struct ipc_fds *fds, const struct err *err)
{
    json_auto_t *reply = rc ? json_pack("{si so}", "code", rc, "message", json_string_nocheck(err->message))
                            : json_pack("{sO*}", "value", value);
    ipc_send(&(struct ipc_socket){.fd = fd}, reply, fds);
    json_decref(value);
    if (fds)
        ipc_fds_close(fds);
}

/* ---- calling ---- */

struct caller {
    struct ipc *ipc;
    enum ipc_patience patience;
};

static bool has_given_up(const struct caller *c)
{
    const struct presence *other = c->ipc->other->own;
    return !other->present || (c->patience == IPC_GIVE_UP && c->ipc->silent_at == other->received + 1ULL);
}

/* Silence is counted in polls: after the whole machine was paused, the clock says nothing about the other. */
static bool await(const struct ipc_socket *socket, short events)
{
    const struct caller *c = socket->arg;
    const struct presence *other = c->ipc->other->own;
    struct pollfd wait = {socket->fd, events, 0};
    if (poll(&wait, 1, POLL_MS) > 0)
        return true;
    for (unsigned silent = 0; !has_given_up(c);) {
        unsigned before = other->received;
        ping(c->ipc);
        if (poll(&wait, 1, POLL_MS) > 0)
            return true;
        silent = other->received == before ? silent + 1 : 0;
        if (silent >= SILENT_POLLS_MAX - 1)
            c->ipc->silent_at = before + 1ULL;
    }
    return false;
}

int ipc_open(struct ipc *ipc, json_t *request, enum ipc_patience patience)
{
    struct caller caller = {ipc, patience};
    int ends[2] = {-1, -1};
    bool sent = !has_given_up(&caller) && !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) &&
                ipc_send(&(struct ipc_socket){ipc->fd, await, &caller}, NULL, &(struct ipc_fds){{ends[1]}});
    if (ends[1] >= 0)
        close(ends[1]);
    sent = sent && ipc_send(&(struct ipc_socket){ends[0], await, &caller}, request, NULL);
    if (!sent && ends[0] >= 0)
        close(ends[0]);
    json_decref(request);
    return sent ? ends[0] : -1;
}

int ipc_call(struct ipc *ipc, json_t *request, enum ipc_patience patience, struct ipc_reply *reply,
             struct err *err)
{
    struct caller caller = {ipc, patience};
    json_auto_t *got = NULL;
    if (reply)
        *reply = (struct ipc_reply){.lost = true};
    int fd = ipc_open(ipc, request, patience);
    if (fd >= 0) {
        ipc_receive(&(struct ipc_socket){fd, await, &caller}, &got, reply ? &reply->fds : NULL);
        close(fd);
    }
    if (!got)
        return err_set(err, ERR_UNAVAILABLE, "another process of this node does not respond");
    if (reply) {
        reply->lost = false;
        reply->value = json_incref(json_object_get(got, "value"));
    }
    int rc = (int)json_int_or(0, got, "code");
    return rc ? err_set(err, rc, "%s", json_str_or_empty(got, "message")) : 0;
}

json_t *ipc_ask(struct ipc *ipc, json_t *request, enum ipc_patience patience)
{
    struct ipc_reply reply;
    ipc_call(ipc, request, patience, &reply, NULL);
    ipc_fds_close(&reply.fds);
    return reply.value;
}
