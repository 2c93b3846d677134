/* See mux.h. Other threads only add streams, at the head of the list; all else about them is mux_run's. */
#include "mux/mux.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "mux/frame.h"
#include "mux/transport.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define TIMED_OUT "the connection timed out"
#define OVERFLOWED "too much data is waiting to be sent"
#define BLOCK 16384
#define WINDOW (256u << 10)
#define CREDIT (64u << 10)
/* How much may be waiting for the connection before no more is taken of each kind. */
#define QUEUE_STREAMS (32u << 10)
#define QUEUE_PACKETS (256u << 10)
#define QUEUE_CONGESTED (512u << 10)
#define QUEUE_MAX (32u << 20)

struct stream {
    struct stream *next;
    uint32_t id;
    int fd;
    struct buf in;   /* not yet written to fd */
    size_t consumed; /* since the last credit */
    size_t window;   /* how much more may be sent */
    bool accepted, sent_end, got_end, passed_end, got_close;
};

struct mux {
    struct mux_options o; /* the tuning is under the lock */
    int wake_fd;
    struct buf in;
    int64_t heard_us, sent_us;
    struct mux_transport transport;
    unsigned accepted;

    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t served;
    unsigned serving;
    size_t serving_cost; /* of their requests */
    struct buf out;
    size_t out_at;
    struct stream *streams;
    uint32_t next_id;
    const char *ended; /* why; NULL: it has not */
};

/* ---- sending ---- */

static void end(struct mux *m, const char *why)
{
    pthread_mutex_lock(&m->lock);
    m->ended = m->ended ?: why;
    pthread_mutex_unlock(&m->lock);
    eventfd_write(m->wake_fd, 1);
}

static bool offer(struct mux *m, const struct mux_frame *frame, size_t queue_max, bool compress)
{
    pthread_mutex_lock(&m->lock);
    bool fits = m->out.len - m->out_at < queue_max && frame->len <= MUX_FRAME_MAX;
    if (fits && !m->out.len)
        eventfd_write(m->wake_fd, 1);
    if (fits)
        mux_frame_encode(&m->out, frame, m->o.tuning.compress && compress);
    pthread_mutex_unlock(&m->lock);
    return fits;
}

static void put(struct mux *m, enum mux_type type, uint32_t stream, const void *payload, size_t len)
{
    if (!offer(m, &(struct mux_frame){type, stream, payload, len}, QUEUE_MAX, type != MUX_DATA))
        end(m, OVERFLOWED);
}

void mux_send(struct mux *m, const json_t *message)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, message);
    put(m, MUX_MESSAGE, 0, text.data, text.len);
}

void mux_send_secret(struct mux *m, const json_t *message)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, message);
    if (!offer(m, &(struct mux_frame){MUX_MESSAGE, 0, text.data, text.len}, QUEUE_MAX, false))
        end(m, OVERFLOWED);
}

void mux_send_packet(struct mux *m, const void *bytes, size_t len)
{
    offer(m, &(struct mux_frame){MUX_PACKET, 0, bytes, len}, QUEUE_PACKETS, false);
}

bool mux_is_congested(struct mux *m)
{
    pthread_mutex_lock(&m->lock);
    bool congested = m->out.len - m->out_at >= QUEUE_CONGESTED;
    pthread_mutex_unlock(&m->lock);
    return congested;
}

void mux_wake(struct mux *m)
{
    eventfd_write(m->wake_fd, 1);
}

/* With the lock. A connection that has failed is noticed by reading. */
static void flush(struct mux *m)
{
    size_t left = m->out.len - m->out_at;
    ssize_t n = left ? send(m->o.fd, m->out.data + m->out_at, left, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n <= 0)
        return;
    m->sent_us = clock_mono_us();
    m->out_at += (size_t)n;
    if (m->out_at < m->out.len / 2)
        return;
    buf_consume(&m->out, m->out_at);
    m->out_at = 0;
    if (!m->out.len)
        buf_free(&m->out);
}

/* ---- streams ---- */

/* With the lock. Returns the user's end; -1: there are no descriptors. */
static int add_stream(struct mux *m, struct stream stream)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
        return -1;
    stream.fd = pair[0];
    stream.window = WINDOW;
    stream.next = m->streams;
    m->streams = mem_dup(&stream, sizeof(stream));
    return pair[1];
}

static struct stream *first_stream(struct mux *m)
{
    pthread_mutex_lock(&m->lock);
    struct stream *first = m->streams;
    pthread_mutex_unlock(&m->lock);
    return first;
}

static void remove_stream(struct mux *m, struct stream *s)
{
    pthread_mutex_lock(&m->lock);
    struct stream **at = &m->streams;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    pthread_mutex_unlock(&m->lock);
    m->accepted -= s->accepted;
    close(s->fd);
    buf_free(&s->in);
    free(s);
}

/* Closing a socket that has unread data resets it. So a one-way stream gets a byte that only its end removes.
 */
int mux_open(struct mux *m, const json_t *request, bool duplex)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, request);
    pthread_mutex_lock(&m->lock);
    uint32_t id = m->next_id += 2;
    int fd = m->ended ? -1 : add_stream(m, (struct stream){.id = id, .sent_end = !duplex});
    if (fd >= 0 && !duplex)
        send(fd, "", 1, MSG_NOSIGNAL);
    pthread_mutex_unlock(&m->lock);
    if (fd >= 0)
        put(m, MUX_OPEN, id, text.data, text.len);
    return fd;
}

struct job {
    struct mux *mux;
    json_t *request;
    int fd;
    size_t cost;
};

static void job_free(struct job *job)
{
    struct mux *m = job->mux;
    close(job->fd);
    json_decref(job->request);
    pthread_mutex_lock(&m->lock);
    m->serving_cost -= job->cost;
    free(job);
    m->serving--;
    pthread_cond_signal(&m->served);
    pthread_mutex_unlock(&m->lock);
}

static void *job_main(void *arg)
{
    struct job *job = arg;
    job->mux->o.serve(job->mux->o.arg, job->request, job->fd);
    job_free(job);
    return NULL;
}

static void accept_stream(struct mux *m, uint32_t id, json_t *request, size_t cost)
{
    pthread_mutex_lock(&m->lock);
    bool fits = MAX(m->serving, m->accepted) < m->o.streams_max && m->serving_cost + cost <= MUX_COST_MAX;
    int fd = fits ? add_stream(m, (struct stream){.id = id, .accepted = true}) : -1;
    m->serving += fd >= 0;
    m->serving_cost += fd >= 0 ? cost : 0;
    pthread_mutex_unlock(&m->lock);
    if (fd < 0) {
        put(m, MUX_CLOSE, id, NULL, 0);
        return;
    }
    m->accepted++;
    struct job *job = mem_dup(&(struct job){m, json_incref(request), fd, cost}, sizeof(*job));
    if (thread_start(NULL, THREAD("mux-stream"), job_main, job, NULL))
        job_free(job);
}

static void write_stream(struct mux *m, struct stream *s)
{
    ssize_t n = s->in.len ? send(s->fd, s->in.data, s->in.len, MSG_DONTWAIT | MSG_NOSIGNAL) : 0;
    if (n < 0) /* what its user no longer reads is dropped */
        n = errno == EAGAIN || errno == EINTR ? 0 : (ssize_t)s->in.len;
    if (n)
        buf_consume(&s->in, (size_t)n);
    for (s->consumed += (size_t)n; s->consumed >= CREDIT; s->consumed -= CREDIT)
        put(m, MUX_CREDIT, s->id, NULL, 0);
    if (s->in.len || !s->got_end || s->passed_end)
        return;
    if (s->sent_end)
        recv(s->fd, &(char){0}, 1, MSG_DONTWAIT); /* see mux_open */
    shutdown(s->fd, SHUT_WR);
    s->passed_end = true;
}

static void read_stream(struct mux *m, struct stream *s)
{
    char block[BLOCK];
    ssize_t n = recv(s->fd, block, MIN(sizeof(block), s->window), MSG_DONTWAIT);
    if (n > 0) {
        s->window -= (size_t)n;
        put(m, MUX_DATA, s->id, block, (size_t)n);
    } else if (!n || (errno != EAGAIN && errno != EINTR)) {
        s->sent_end = true;
        put(m, MUX_END, s->id, NULL, 0);
    }
}

static struct pollfd stream_interest(const struct stream *s, bool congested)
{
    bool reads = !s->sent_end && !s->got_close && s->window && !congested;
    short events = (short)((reads ? POLLIN : 0) | (s->in.len ? POLLOUT : 0));
    return (struct pollfd){.fd = events || s->sent_end ? s->fd : -1, .events = events};
}

/* May free the stream. */
static void advance_stream(struct mux *m, struct stream *s, short ready)
{
    write_stream(m, s);
    if (ready & POLLIN)
        read_stream(m, s);
    bool left = s->sent_end && ready & POLLHUP;
    if (left && !s->got_close)
        put(m, MUX_CLOSE, s->id, NULL, 0);
    if (left || (s->got_close && !s->in.len))
        remove_stream(m, s);
}

/* ---- receiving: false means a violation of the protocol ---- */

static bool take_for_stream(struct mux *m, const struct mux_frame *frame)
{
    struct stream *s = first_stream(m);
    while (s && s->id != frame->stream)
        s = s->next;
    if (!s)
        return true; /* it was closed here meanwhile */
    if (frame->type == MUX_DATA)
        buf_append(&s->in, frame->payload, frame->len);
    s->window += frame->type == MUX_CREDIT ? CREDIT : 0;
    s->got_end |= frame->type == MUX_END;
    s->got_close |= frame->type == MUX_CLOSE;
    if (s->in.len > WINDOW || s->window > WINDOW)
        return false;
    advance_stream(m, s, 0);
    return true;
}

static bool take_frame(struct mux *m, const struct mux_frame *frame)
{
    if (frame->type == MUX_PACKET)
        m->o.packet(m->o.arg, frame->payload, frame->len);
    if (frame->type != MUX_MESSAGE && frame->type != MUX_OPEN)
        return frame->type < MUX_DATA || take_for_stream(m, frame);
    size_t cost = m->o.dials ? 0 : mux_json_cost(frame->payload, frame->len);
    json_auto_t *value = cost <= MUX_COST_MAX ? json_parse_stored(frame->payload, frame->len, NULL) : NULL;
    if (!json_is_object(value) || (frame->type == MUX_OPEN && frame->stream % 2 == m->o.dials))
        return false;
    if (frame->type == MUX_OPEN)
        accept_stream(m, frame->stream, value, cost);
    else
        m->o.message(m->o.arg, value);
    return true;
}

static void receive(struct mux *m)
{
    buf_auto struct buf scratch = BUF_INIT;
    char block[BLOCK];
    struct mux_frame frame;
    ssize_t n = recv(m->o.fd, block, sizeof(block), MSG_DONTWAIT);
    if (!n || (n < 0 && errno != EAGAIN && errno != EINTR))
        end(m, "the connection was closed");
    if (n <= 0)
        return;
    buf_append(&m->in, block, (size_t)n);
    size_t at = 0;
    while ((n = mux_frame_decode(&frame, &scratch, m->in.data + at, m->in.len - at)) > 0 &&
           take_frame(m, &frame))
        at += (size_t)n;
    if (n)
        end(m, "the other side violated the protocol");
    if (at == m->in.len)
        buf_free(&m->in);
    else if (at)
        buf_consume(&m->in, at);
    m->heard_us = clock_mono_us();
}

/* ---- the loop ---- */

/* Returns when it is to be called again. The end that has accepted sends its keepalive in reply to the
 * other's if it can, which saves an acknowledgement. */
static int64_t run_timers(struct mux *m, const struct mux_tuning *t)
{
    int64_t now_us = clock_mono_us(), idle_us = m->o.dials ? t->interval_us : t->interval_us * 5 / 4;
    bool replies = !m->o.dials && m->heard_us > m->sent_us + t->interval_us / 2;
    int64_t next_us;
    if (now_us >= mux_transport_deadline(&m->transport, m->heard_us, t->timeout_us, now_us, &next_us))
        end(m, TIMED_OUT);
    if (replies || now_us >= m->sent_us + idle_us) {
        m->sent_us = now_us;
        put(m, MUX_KEEPALIVE, 0, NULL, 0);
    }
    return MIN(next_us, m->sent_us + idle_us);
}

static void wait_and_move(struct mux *m, size_t queued, int64_t until_us)
{
    struct stream *first = first_stream(m);
    size_t count = 2;
    for (const struct stream *s = first; s; s = s->next)
        count++;
    mem_auto struct pollfd *fds = mem_calloc(count, sizeof(*fds));
    fds[0] = (struct pollfd){.fd = m->o.fd, .events = queued ? POLLIN | POLLOUT : POLLIN};
    fds[1] = (struct pollfd){.fd = m->wake_fd, .events = POLLIN};
    struct pollfd *at = fds + 2;
    for (const struct stream *s = first; s; s = s->next)
        *at++ = stream_interest(s, queued >= QUEUE_STREAMS);
    poll(fds, count, (int)(MAX(until_us - clock_mono_us(), 0) / 1000 + 1));
    if (fds[1].revents)
        eventfd_read(m->wake_fd, &(eventfd_t){0});
    at = fds + 2;
    for (struct stream *s = first, *next; s; s = next, at++) {
        next = s->next;
        if (at->revents)
            advance_stream(m, s, at->revents);
    }
    receive(m);
}

static void close_transport(struct mux *m)
{
    if (m->transport.fd >= 0)
        close(m->transport.fd);
    m->transport.fd = -1;
}

void mux_run(struct mux *m, struct err *err)
{
    m->heard_us = m->sent_us = clock_mono_us();
    for (;;) {
        pthread_mutex_lock(&m->lock);
        flush(m);
        const struct mux_tuning tuning = m->o.tuning;
        size_t queued = m->out.len - m->out_at;
        const char *ended = m->ended;
        pthread_mutex_unlock(&m->lock);
        if (ended) {
            err_set(err, strcmp(ended, TIMED_OUT) ? ERR_UNAVAILABLE : ERR_TIMEOUT, "%s", ended);
            break;
        }
        int64_t timers_us = run_timers(m, &tuning), tick_us = m->o.tick ? m->o.tick(m->o.arg) : INT64_MAX;
        wait_and_move(m, queued, MIN(timers_us, tick_us));
    }
    close_transport(m);
    shutdown(m->o.fd, SHUT_RDWR);
    for (struct stream *s; (s = first_stream(m));)
        remove_stream(m, s);
}

struct mux *mux_new(const struct mux_options *options)
{
    struct mux *m = mem_alloc(sizeof(*m));
    *m = (struct mux){.o = *options,
                      .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
                      .transport.fd = -1,
                      .lock = PTHREAD_MUTEX_INITIALIZER,
                      .served = PTHREAD_COND_INITIALIZER,
                      .next_id = options->dials};
    setsockopt(options->fd, SOL_SOCKET, SO_SNDBUF, &(int){MUX_SEND_BUFFER}, sizeof(int));
    if (m->wake_fd < 0)
        m->ended = "too many open files";
    return m;
}

void mux_set_transport(struct mux *m, int tcp_fd)
{
    m->transport.fd = tcp_fd;
}

void mux_tune(struct mux *m, const struct mux_tuning *tuning)
{
    pthread_mutex_lock(&m->lock);
    m->o.tuning = *tuning;
    pthread_mutex_unlock(&m->lock);
}

void mux_close(struct mux *m)
{
    end(m, "the connection was closed by this node");
}

void mux_await_streams(struct mux *m)
{
    pthread_mutex_lock(&m->lock);
    while (m->serving)
        pthread_cond_wait(&m->served, &m->lock);
    pthread_mutex_unlock(&m->lock);
}

void mux_free(struct mux *m)
{
    mux_await_streams(m);
    close_transport(m);
    close(m->o.fd);
    if (m->wake_fd >= 0)
        close(m->wake_fd);
    buf_free(&m->in);
    buf_free(&m->out);
    free(m);
}
