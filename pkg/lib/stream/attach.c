/*
 * Attach with stdin, stdout and stderr. As soon as one of the outputs has ended, containerd (up to the newest
 * release) stops taking input, which also ends the other output, unless the container has stdinOnce. Output
 * in flight is lost, such as a shell's last lines. So stderr uses a separate attachment without input, and a
 * thread combines the two into one connection:
 *
 *     client ── relay.c, translate.c ── socket pair ── attach_main ─┬─ error, stdin, stdout ── runtime
 *                                                                   └─ stderr ──────────────── runtime
 */
#include "stream/stream_internal.h"

#include "base/mem.h"
#include "base/thread.h"
#include "stream/spdy.h"

#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define STREAMS_MAX 8

enum { CLIENT, MAIN, APART, SIDES };

/* A stream of the client and the one of the runtime that it is joined with. */
struct joined {
    uint32_t id[SIDES]; /* 0: not of this side */
    bool over[SIDES];   /* this side has ended its half */
    int runtime;        /* MAIN or APART */
    bool input;
};

struct stream__attachment {
    struct stream__end ends[SIDES];
    struct spdy spdy[SIDES];
    struct joined streams[STREAMS_MAX];
    size_t count;
    uint32_t stderr_;   /* on the side APART */
    bool stderr_wanted; /* the client has opened its own; what came before waits */
    pthread_t thread;
};

/* ---- what the sides say ---- */

static bool text_is(const char *text, size_t len, const char *wanted)
{
    return len == strlen(wanted) && !memcmp(text, wanted, len);
}

static void on_opened(struct stream__attachment *a, const struct spdy_frame *frame)
{
    size_t len;
    const char *type = spdy_header(frame, "streamtype", &len);
    if (!type || a->count == STREAMS_MAX)
        return;
    struct joined *s = &a->streams[a->count++];
    bool apart = text_is(type, len, "stderr");
    char *name mem_auto = mem_strndup(type, len);
    *s = (struct joined){.runtime = apart ? APART : MAIN, .input = text_is(type, len, "stdin")};
    s->id[CLIENT] = frame->stream;
    s->id[s->runtime] = apart ? a->stderr_ : spdy_open(&a->spdy[MAIN], "streamtype", name);
    a->stderr_wanted = a->stderr_wanted || apart;
    spdy_accept(&a->spdy[CLIENT], frame->stream);
}

static void pass_on(struct stream__attachment *a, int side, const struct spdy_frame *frame)
{
    for (struct joined *s = a->streams; s < a->streams + a->count; s++) {
        if (s->id[side] != frame->stream || s->over[side])
            continue;
        int to = side == CLIENT ? s->runtime : CLIENT;
        spdy_send(&a->spdy[to], s->id[to], frame->data, frame->len, frame->fin);
        s->over[side] = frame->fin;
    }
}

/* False: it speaks no SPDY. */
static bool read_side(struct stream__attachment *a, int side)
{
    struct spdy_frame frame;
    enum spdy_event event;
    spdy_feed(&a->spdy[side], a->ends[side].in, a->ends[side].got);
    while ((event = spdy_next(&a->spdy[side], &frame)) != SPDY_NONE) {
        if (event == SPDY_ERROR)
            return false;
        if (event == SPDY_OPENED)
            on_opened(a, &frame);
        else if (event == SPDY_DATA || event == SPDY_RESET)
            pass_on(a, side, &frame);
    }
    return true;
}

/* A runtime's connection that has ended has ended all its streams. */
static void end_streams(struct stream__attachment *a, int side)
{
    for (size_t i = 0; i < a->count; i++)
        if (a->streams[i].runtime == side)
            pass_on(a, side, &(struct spdy_frame){.stream = a->streams[i].id[side], .fin = true, .data = ""});
}

/* When the client ends the input, the runtime ends the main attachment, though the container may go on. */
static bool is_over(const struct stream__attachment *a)
{
    bool input_ended = false, main_over = a->count > 0, apart_over = a->count > 0;
    for (const struct joined *s = a->streams; s < a->streams + a->count; s++) {
        input_ended = input_ended || (s->input && s->over[CLIENT]);
        main_over = main_over && (s->runtime == APART || s->input || s->over[MAIN]);
        apart_over = apart_over && (s->runtime == MAIN || s->over[APART]);
    }
    return main_over && (apart_over || input_ended);
}

/* ---- the thread ---- */

static void send_written(struct stream__attachment *a, int side)
{
    struct buf *written = &a->spdy[side].out;
    buf_append(&a->ends[side].out, written->data, written->len);
    buf_clear(written);
}

static bool attach_step(struct stream__attachment *a)
{
    struct stream__end *ends = a->ends;
    bool room = ends[CLIENT].out.len < STREAM_BACKLOG;
    ends[CLIENT].wanted = ends[MAIN].out.len < STREAM_BACKLOG;
    ends[MAIN].wanted = room;
    ends[APART].wanted = room && a->stderr_wanted;
    bool going = stream__step(ends, SIDES) && read_side(a, CLIENT) && read_side(a, MAIN) &&
                 (!a->stderr_wanted || read_side(a, APART));
    for (int side = MAIN; side < SIDES; side++)
        if (ends[side].eof)
            end_streams(a, side);
    for (int side = 0; side < SIDES; side++)
        send_written(a, side);
    return going && !ends[CLIENT].eof && !is_over(a);
}

static void *attach_main(void *arg)
{
    static const uint8_t goaway[16] = {0x80, 3, 0, 7, 0, 0, 0, 8}; /* as the runtime ends a connection */
    struct stream__attachment *a = arg;
    while (attach_step(a))
        ;
    if (a->ends[CLIENT].eof)
        stream__deliver(&a->ends[MAIN], a->ends[CLIENT].stop);
    else if (is_over(a))
        buf_append(&a->ends[CLIENT].out, goaway, sizeof(goaway));
    stream__linger(&a->ends[CLIENT], NULL);
    shutdown(a->ends[CLIENT].fd, SHUT_RDWR);
    return NULL;
}

/* ---- opening ---- */

static int connect_side(struct stream__attachment *a, int side, const struct stream_request *request,
                        const char *subprotocol, struct err *err)
{
    struct buf rest buf_auto = BUF_INIT;
    int fd =
        stream__connect(request, side == MAIN ? request->url : request->stderr_url, subprotocol, &rest, err);
    if (fd < 0)
        return fd;
    stream__end_init(&a->ends[side], fd);
    spdy_init(&a->spdy[side]);
    spdy_feed(&a->spdy[side], rest.data, rest.len);
    return 0;
}

/* Stderr is attached before there can be input, so that no answer to it is missed. */
static int open_apart(struct stream__attachment *a, struct err *err)
{
    struct stream__end *end = &a->ends[APART];
    struct spdy *spdy = &a->spdy[APART];
    struct spdy_frame frame;
    spdy_open(spdy, "streamtype", "error");
    a->stderr_ = spdy_open(spdy, "streamtype", "stderr");
    send_written(a, APART);
    end->wanted = true;
    for (int accepted = 0;;) {
        for (enum spdy_event event; (event = spdy_next(spdy, &frame)) != SPDY_NONE;)
            if (event == SPDY_ACCEPTED && ++accepted == 2)
                return 0;
        if (!stream__step(end, 1) || end->eof)
            return err_set(err, ERR_UNAVAILABLE, "the runtime does not attach to stderr");
        spdy_feed(spdy, end->in, end->got);
    }
}

static void attachment_free(struct stream__attachment *a)
{
    for (int side = 0; side < SIDES; side++) {
        if (a->ends[side].in)
            close(a->ends[side].fd);
        stream__end_free(&a->ends[side]);
        spdy_free(&a->spdy[side]);
    }
    free(a);
}

static int start(struct stream__attachment *a, const atomic_bool *stop, struct err *err)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0)
        return err_set_errno(err, "join an attach session");
    stream__end_init(&a->ends[CLIENT], fds[0]);
    a->ends[CLIENT].stop = stop;
    spdy_init_server(&a->spdy[CLIENT]);
    int rc = thread_start(&a->thread, THREAD("http-attach"), attach_main, a, err);
    if (!rc)
        return fds[1];
    close(fds[1]);
    return rc;
}

int stream__attach(struct stream__attachment **out, const struct stream_request *request,
                   const char *subprotocol, struct err *err)
{
    struct stream__attachment *a = mem_zalloc(sizeof(*a));
    int rc = connect_side(a, APART, request, subprotocol, err);
    if (!rc)
        rc = open_apart(a, err);
    if (!rc)
        rc = connect_side(a, MAIN, request, subprotocol, err);
    if (!rc)
        rc = start(a, request->stop, err);
    if (rc < 0) {
        attachment_free(a);
        a = NULL;
    }
    *out = a;
    return rc;
}

void stream__detach(struct stream__attachment *a)
{
    if (!a)
        return;
    pthread_join(a->thread, NULL);
    attachment_free(a);
}
