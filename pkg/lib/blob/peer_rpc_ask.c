/* The RPC client: sends a request to another node, and reads its response. See peer_rpc.h. */
#include "blob/peer_rpc_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blob/peer_rpc_timed.h"
#include "codec/json.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define JSON_MAX ((size_t)4 * 1024 * 1024)
#define TIMED_SILENCE_MAX_S 120

struct peer_rpc_call {
    struct peer_rpc *n;
    int fd, patience_ms;
    int64_t deadline_us; /* monotonic; 0: none */
    uint64_t left;       /* of the frame; FRAME_END behind the last */
    struct bandwidth_flow flow;
};

int peer_rpc_dial(struct peer_rpc *n, const char *node, const char *service, const json_t *question, int *fd,
                  struct err *err)
{
    if (n->interrupted)
        return err_set(err, ERR_UNAVAILABLE, "node %s is stopping", n->own_name);
    return !strcmp(node, n->own_name) ? peer_rpc_answer(n, service, question, fd, err)
                                      : n->dial(n->dial_arg, node, service, question, fd, err);
}

int peer_rpc_ask(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                 int patience_s, struct peer_rpc_call **out, struct err *err)
{
    struct peer_rpc_call call = {.n = n, .patience_ms = patience_s * 1000};
    int rc = peer_rpc_dial(n, node, service, question, &call.fd, err);
    if (!rc)
        *out = mem_dup(&call, sizeof(call));
    return rc;
}

int peer_rpc_ask_bulk(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                      int patience_s, struct peer_rpc_call **out, struct err *err)
{
    bool remote = strcmp(node, n->own_name) != 0;
    json_auto_t *named = json_copy((json_t *)question);
    struct peer_rpc_call *call = NULL;
    if (remote)
        json_set_str(named, BULK_FOR, n->own_name);
    int rc = peer_rpc_ask(n, node, service, named, patience_s, &call, err);
    if (call && remote)
        call->flow = (struct bandwidth_flow){.n = n, .peer = node, .direction = BANDWIDTH_RECEIVED};
    *out = call;
    return rc;
}

size_t peer_rpc_piece(struct peer_rpc_call *call, size_t len)
{
    return bandwidth_piece(&call->flow, len);
}

void peer_rpc_set_deadline(struct peer_rpc_call *call, int64_t deadline_us)
{
    call->deadline_us = deadline_us;
}

void peer_rpc_hang_up(struct peer_rpc_call *call)
{
    if (call)
        close(call->fd);
    free(call);
}

static int wait_ms(const struct peer_rpc_call *call)
{
    int64_t left_ms = call->deadline_us ? (call->deadline_us - clock_mono_us()) / 1000 : INT64_MAX;
    return (int)MIN(left_ms, call->patience_ms);
}

static int receive(void *arg, void *out, size_t len, struct err *err)
{
    struct peer_rpc_call *call = arg;
    int rc = 0;
    for (size_t done = 0; !rc && done < len;) {
        if (call->deadline_us && clock_mono_us() > call->deadline_us)
            return err_set(err, ERR_TIMEOUT, "the other node did not finish in time");
        ssize_t n = recv(call->fd, (char *)out + done, peer_rpc_piece(call, len - done), MSG_DONTWAIT);
        if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
            rc = err_set(err, ERR_UNAVAILABLE, "the response of the other node was interrupted");
        else if (n < 0 || call->n->interrupted)
            rc = peer_rpc__wait(call->n, call->fd, POLLIN, wait_ms(call), err);
        if (n > 0)
            bandwidth_spend(&call->flow, (size_t)n);
        done += n > 0 ? (size_t)n : 0;
    }
    return rc;
}

static int read_end(struct source wire, struct err *err)
{
    uint64_t code;
    buf_auto struct buf message = BUF_INIT;
    int rc = flow_read_number(wire, &code, err) ?: flow_read_text(wire, &message, ERR_MESSAGE_MAX, err);
    if (rc || !code)
        return rc;
    return err_set(err, code <= -ERR_UNCLASSIFIED ? -(int)code : ERR_INTERNAL, "%s", buf_str(&message));
}

/* To the next byte of the answer, or behind its end. */
static int advance(struct peer_rpc_call *call, struct err *err)
{
    struct source wire = {receive, call};
    int rc = 0;
    while (!rc && !call->left) {
        rc = flow_read_number(wire, &call->left, err);
        if (!rc && call->left == FRAME_END)
            rc = read_end(wire, err);
    }
    return rc;
}

static int read_answer(void *arg, void *out, size_t len, struct err *err)
{
    struct peer_rpc_call *call = arg;
    for (size_t done = 0; done < len;) {
        int rc = advance(call, err);
        if (rc || call->left == FRAME_END)
            return rc ?: err_set(err, ERR_CORRUPT, "the response of the other node is truncated");
        size_t n = call->left < len - done ? (size_t)call->left : len - done;
        rc = receive(call, (char *)out + done, n, err);
        if (rc)
            return rc;
        call->left -= n;
        done += n;
    }
    return 0;
}

struct source peer_rpc_source(struct peer_rpc_call *call)
{
    return (struct source){read_answer, call};
}

int peer_rpc_finish(struct peer_rpc_call *call, struct err *err)
{
    int rc = advance(call, err);
    return rc || call->left == FRAME_END
               ? rc
               : err_set(err, ERR_CORRUPT, "the response of the other node is too large");
}

int peer_rpc_ask_within(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                        int limit_s, struct err *err)
{
    struct peer_rpc_call *call = NULL;
    int rc = peer_rpc_ask(n, node, service, question, MIN(limit_s, TIMED_SILENCE_MAX_S), &call, err);
    if (!call)
        return rc;
    call->deadline_us = clock_mono_us() + limit_s * INT64_C(1000000);
    rc = peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    return rc;
}

int peer_rpc_read_json(struct source from, json_t **out, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = flow_read_text(from, &text, JSON_MAX, err);
    *out = rc ? NULL : json_parse_without_nul(buf_str(&text), text.len, NULL);
    return rc || *out ? rc : err_set(err, ERR_CORRUPT, "the response of the other node is not JSON");
}

int peer_rpc_ask_json(struct peer_rpc *n, const char *node, const char *service, const json_t *question,
                      int patience_s, json_t **out, struct err *err)
{
    struct peer_rpc_call *call = NULL;
    json_auto_t *value = NULL;
    int rc = peer_rpc_ask(n, node, service, question, patience_s, &call, err);
    if (!call)
        return rc;
    if (out)
        rc = peer_rpc_read_json(peer_rpc_source(call), &value, err);
    rc = rc ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    if (!rc && out)
        *out = json_incref(value);
    return rc;
}
