/* The RPC server: the services of this node, and their responses. See peer_rpc.h. */
#include "blob/peer_rpc_internal.h"

#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#define ANSWERS_MAX 64
#define FOR_AGENT "forAgent" /* an agent's server sets it in the question; agents leave room for servers */
#define WRITE_MS 60000
#define LOOK_MS 200 /* whether the node stops */

struct peer_rpc_service {
    struct peer_rpc_service *next;
    const char *name;
    peer_rpc_service_fn fn;
    void *arg;
    int answers; /* under way */
};

struct answer {
    struct peer_rpc *n;
    struct peer_rpc_service *service;
    json_t *question;
    int fd;
    struct bandwidth_flow flow;
};

struct peer_rpc *peer_rpc_new(const char *own_name, peer_rpc_dial_fn dial, void *arg)
{
    struct peer_rpc *n = mem_alloc(sizeof(*n));
    *n = (struct peer_rpc){.own_name = mem_strdup(own_name), .dial = dial, .dial_arg = arg};
    pthread_mutex_init(&n->lock, NULL);
    pthread_cond_init(&n->answered, NULL);
    return n;
}

void peer_rpc_set_started(struct peer_rpc *n)
{
    if (n)
        n->started = true;
}

void peer_rpc_interrupt(struct peer_rpc *n)
{
    if (n)
        n->interrupted = true;
}

bool peer_rpc_interrupted(struct peer_rpc *n)
{
    return n->interrupted;
}

void peer_rpc_free(struct peer_rpc *n)
{
    if (!n)
        return;
    assert(!n->services);
    pthread_cond_destroy(&n->answered);
    pthread_mutex_destroy(&n->lock);
    bandwidth__free(n);
    free(n->own_name);
    free(n);
}

int peer_rpc__wait(struct peer_rpc *n, int fd, short events, int ms, struct err *err)
{
    struct pollfd wait = {.fd = fd, .events = events};
    for (int left = ms; !n->interrupted; left -= LOOK_MS) {
        if (left <= 0)
            return err_set(err, ERR_TIMEOUT, "the other node sent nothing for %d s", ms / 1000);
        if (poll(&wait, 1, left < LOOK_MS ? left : LOOK_MS) == 1)
            return 0;
    }
    return err_set(err, ERR_UNAVAILABLE, "node %s is stopping", n->own_name);
}

/* ---- services ---- */

static struct peer_rpc_service **place_of(struct peer_rpc *n, const char *name)
{
    struct peer_rpc_service **place = &n->services;
    while (*place && strcmp((*place)->name, name) != 0)
        place = &(*place)->next;
    return place;
}

void peer_rpc_serve(struct peer_rpc *n, const char *service, peer_rpc_service_fn fn, void *arg)
{
    const struct peer_rpc_service made = {.name = service, .fn = fn, .arg = arg};
    pthread_mutex_lock(&n->lock);
    struct peer_rpc_service **place = place_of(n, service);
    assert(!*place);
    *place = mem_dup(&made, sizeof(made));
    pthread_mutex_unlock(&n->lock);
}

void peer_rpc_withdraw(struct peer_rpc *n, const char *service)
{
    pthread_mutex_lock(&n->lock);
    struct peer_rpc_service **place = place_of(n, service), *found = *place;
    if (found)
        *place = found->next;
    while (found && found->answers)
        pthread_cond_wait(&n->answered, &n->lock);
    pthread_mutex_unlock(&n->lock);
    free(found);
}

void peer_rpc_fall_back(struct peer_rpc *n, peer_rpc_dial_fn answer, void *arg)
{
    pthread_mutex_lock(&n->lock);
    n->fallback = answer;
    n->fallback_arg = arg;
    pthread_mutex_unlock(&n->lock);
}

/* ---- an answer ---- */

/* Nothing may follow on half a frame. */
static int send_all(struct answer *a, const void *data, size_t len, struct err *err)
{
    int rc = 0;
    for (size_t done = 0; !rc && done < len;) {
        rc = peer_rpc__wait(a->n, a->fd, POLLOUT, WRITE_MS, err);
        size_t piece = bandwidth_piece(&a->flow, len - done);
        ssize_t n = rc ? 0 : send(a->fd, (const char *)data + done, piece, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0 && errno != EAGAIN && errno != EINTR)
            rc = err_set(err, ERR_UNAVAILABLE, "the requesting node has disconnected");
        if (n > 0)
            bandwidth_spend(&a->flow, (size_t)n);
        done += n > 0 ? (size_t)n : 0;
    }
    if (rc)
        shutdown(a->fd, SHUT_RDWR);
    return rc;
}

static int write_frame(void *arg, const void *data, size_t len, struct err *err)
{
    uint64_t head = htole64(len);
    return send_all(arg, &head, sizeof(head), err) ?: send_all(arg, data, len, err);
}

int peer_rpc_write_json(struct sink answer, const json_t *value, struct err *err)
{
    buf_auto struct buf text = BUF_INIT, out = BUF_INIT;
    json_dump_buf(&text, value);
    flow_put_text(&out, text.data, text.len);
    return answer.write(answer.arg, out.data, out.len, err);
}

bool peer_rpc_stays(struct sink answer, int ms)
{
    assert(answer.write == write_frame);
    struct answer *a = answer.arg;
    return peer_rpc__wait(a->n, a->fd, 0, ms, NULL) == ERR_TIMEOUT;
}

int peer_rpc_linger(struct sink answer, int ms, struct err *err)
{
    peer_rpc_stays(answer, ms);
    return answer.write(answer.arg, "", 0, err);
}

static void answer_free(struct answer *a)
{
    json_decref(a->question);
    flow_close(&a->fd);
    struct peer_rpc *n = a->n;
    pthread_mutex_lock(&n->lock);
    a->service->answers--;
    free(a);
    pthread_cond_broadcast(&n->answered);
    pthread_mutex_unlock(&n->lock);
}

static void *answer_main(void *arg)
{
    struct answer *a = arg;
    struct err err = {0};
    struct buf end = BUF_INIT;
    int rc = a->service->fn(a->service->arg, a->question, (struct sink){write_frame, a}, &err);
    flow_put_number(&end, FRAME_END);
    flow_put_number(&end, (uint64_t)-rc);
    flow_put_text(&end, err.message, rc ? strlen(err.message) : 0);
    send_all(a, end.data, end.len, NULL);
    buf_free(&end);
    answer_free(a);
    return NULL;
}

static int answer_begin(struct peer_rpc *n, const char *service, const json_t *question, int *fd,
                        struct err *err)
{
    pthread_mutex_lock(&n->lock);
    struct peer_rpc_service *found = *place_of(n, service);
    bool room = found && found->answers < (json_bool_at(question, FOR_AGENT) ? ANSWERS_MAX / 2 : ANSWERS_MAX);
    if (room)
        found->answers++;
    peer_rpc_dial_fn fallback = found ? NULL : n->fallback;
    pthread_mutex_unlock(&n->lock);
    if (fallback)
        return fallback(n->fallback_arg, n->own_name, service, question, fd, err);
    if (!found)
        return err_set(err, ERR_METHOD, "node %s does not offer \"%s\"", n->own_name, service);
    if (!room)
        return err_set(err, ERR_TOO_MANY, "node %s is serving too many other requests", n->own_name);
    int pair[2] = {-1, -1};
    int rc = 0;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        rc = err_set(err, ERR_UNAVAILABLE, "%s", strerror(errno));
    struct answer *a = mem_alloc(sizeof(*a));
    *a = (struct answer){n, found, json_deep_copy(question), .fd = pair[1]};
    const char *peer = json_str(a->question, BULK_FOR);
    if (peer)
        a->flow = (struct bandwidth_flow){.n = n, .peer = peer, .direction = BANDWIDTH_SENT};
    rc = rc ?: thread_start(NULL, THREAD("neighbour"), answer_main, a, err);
    if (rc) {
        flow_close(&pair[0]);
        answer_free(a);
        err_wrap(err, "node %s cannot respond", n->own_name);
        return rc;
    }
    *fd = pair[0];
    return 0;
}

int peer_rpc_answer(struct peer_rpc *n, const char *service, const json_t *question, int *fd, struct err *err)
{
    bool started = n->started; /* read first: the service may be added during the lookup */
    int rc = answer_begin(n, service, question, fd, err);
    if (rc != ERR_METHOD || (started && !n->interrupted))
        return rc;
    return err_set(err, ERR_UNAVAILABLE, "node %s is %s", n->own_name, started ? "stopping" : "starting");
}
