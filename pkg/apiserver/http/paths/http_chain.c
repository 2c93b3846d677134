/*
 * GET /katena/v1/chain/SUBCOMMAND: the history of the cluster, as `katena chain` prints it.
 *
 * The node's own binary runs as a child process to read the data (base/child.h). A thread starts it and waits
 * for its first output (or its exit) while the connection is suspended; then its output is relayed like a
 * log. A command that fails before it prints anything results in a Status; one that fails later aborts the
 * response, so that no client takes it for complete. It is killed when the client disconnects.
 */
#include "http/http_internal.h"

#include "base/child.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "http/http_share.h"
#include "http/http_watchdog.h"
#include "http/paths/chain_args.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define QUERY_MAX 16
#define LOOK_MS 100 /* how soon a stop of the server is seen */

/* Belongs to the request until it streams, then to the response. */
struct http_chain {
    struct http_stream stream;
    struct http_request *request;
    struct api_http *http;
    struct chain_args args;
    pid_t child; /* 0: none, or reaped */
    int output;  /* -1: none */
    int errors;
    bool streams;
    bool empty; /* it ended well without a word */
    int code;
};

/* ---- the child ---- */

static int start_child(struct http_chain *chain, struct err *err)
{
    int pipe_ends[2];
    chain->errors = memfd_create("katena-chain-errors", MFD_CLOEXEC);
    if (chain->errors < 0 || pipe2(pipe_ends, O_CLOEXEC) != 0)
        return err_set_errno(err, "run katena chain");
    chain->output = pipe_ends[0];
    int code =
        child_start(&chain->child, (const char *const *)chain->args.items, pipe_ends[1], chain->errors, err);
    close(pipe_ends[1]);
    return code;
}

/* Its exit status, or -1 when it did not end by itself. It is ending or killed, so this does not wait long.
 */
static int reap_child(struct http_chain *chain)
{
    int status = 0;
    while (waitpid(chain->child, &status, 0) < 0 && errno == EINTR)
        ;
    chain->child = 0;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

void http_chain_free(struct http_chain *chain)
{
    if (chain->streams)
        http_stream_close(&chain->stream);
    if (chain->child) {
        kill(chain->child, SIGKILL);
        reap_child(chain);
    }
    if (chain->output >= 0)
        close(chain->output);
    if (chain->errors >= 0)
        close(chain->errors);
    chain_args_free(&chain->args);
    free(chain);
}

/* ---- until the first output ---- */

/* Returns when there is something to read, the child has ended, the client is gone or the server stops. */
static int await_output(struct http_chain *chain, struct err *err)
{
    struct pollfd fds[] = {{.fd = chain->output, .events = POLLIN},
                           {.fd = chain->request->connection->fd, .events = POLLRDHUP}};
    while (poll(fds, 2, LOOK_MS) >= 0 || errno == EINTR) {
        if (fds[0].revents & POLLIN)
            return 0;
        if (fds[0].revents)
            break;
        if (fds[1].revents)
            return err_set(err, ERR_TIMEOUT, "the client has disconnected");
        if (atomic_load(&chain->http->stopping))
            return err_set(err, ERR_UNAVAILABLE, "the server is shutting down");
    }
    int status = reap_child(chain);
    chain->empty = status == 0;
    return status == 0 ? 0 : child_error(status, chain->errors, err);
}

static void *chain_main(void *arg)
{
    struct http_chain *chain = arg;
    struct err *err = &chain->request->err;
    chain->code = start_child(chain, err);
    if (!chain->code)
        chain->code = await_output(chain, err);
    http_meet_done(chain->request); /* from here on the chain may be gone */
    return NULL;
}

/* ---- the request ---- */

struct query_list {
    struct chain_query items[QUERY_MAX];
    size_t count; /* more than QUERY_MAX: the others were dropped */
};

static enum MHD_Result collect_query(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct query_list *list = cls;
    (void)kind;
    if (list->count < QUERY_MAX)
        list->items[list->count] = (struct chain_query){name, value};
    list->count++;
    return MHD_YES;
}

static int make_args(struct http_request *request, struct chain_args *args)
{
    struct query_list list = {.count = 0};
    MHD_get_connection_values(request->mhd, MHD_GET_ARGUMENT_KIND, collect_query, &list);
    if (list.count > QUERY_MAX)
        return err_set(&request->err, ERR_BAD_REQUEST, "at most %d parameters are accepted", QUERY_MAX);
    return chain_args_make(args, request->route.name, request->http->server->data_dir, list.items, list.count,
                           &request->err);
}

static enum MHD_Result reply_index(struct http_request *request)
{
    json_auto_t *index = json_object();
    json_t *paths = json_array_ensure(index, "paths");
    for (const char *const *s = chain_args_subcommands; *s; s++)
        json_array_append_new(paths, json_sprintf(HTTP_CHAIN_PATH "/%s", *s));
    struct buf body = BUF_INIT;
    json_dump_buf(&body, index);
    return http_reply(request, MHD_HTTP_OK, "application/json", &body);
}

enum MHD_Result http_chain_run(struct http_request *request)
{
    struct api_http *http = request->http;
    struct chain_args args = {.count = 0};
    if (!*request->route.name)
        return reply_index(request);
    if (make_args(request, &args) || http_share_hold(request, HTTP_POOL_CHAIN_READERS, 1)) {
        chain_args_free(&args);
        return http_reply_err(request);
    }
    struct http_chain *chain = mem_zalloc(sizeof(*chain));
    chain->request = request;
    chain->http = http;
    chain->args = args;
    chain->output = -1;
    chain->errors = -1;
    request->chain = chain;
    if (thread_start(NULL, THREAD("http-chain"), chain_main, chain, &request->err))
        return http_reply_err(request);
    return http_meet_wait(request) ? http_chain_resume(request) : MHD_YES;
}

/* ---- the answer ---- */

static ssize_t read_output(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_chain *chain = cls;
    struct err err;
    (void)position;
    http_stream_begin(&chain->stream);
    if (atomic_load(&chain->stream.ended))
        return MHD_CONTENT_READER_END_WITH_ERROR;
    ssize_t n;
    do
        n = read(chain->output, out, max);
    while (n < 0 && errno == EINTR);
    if (n > 0)
        return n;
    if (n < 0 && errno == EAGAIN) {
        http_stream_wait_source(&chain->stream, chain->output);
        return 0;
    }
    int status = reap_child(chain);
    if (status == 0)
        return MHD_CONTENT_READER_END_OF_STREAM;
    child_error(status, chain->errors, &err);
    log_warn("http", "katena chain was interrupted: %s", err.message);
    return MHD_CONTENT_READER_END_WITH_ERROR;
}

static void stream_free(void *cls)
{
    http_chain_free(cls);
}

enum MHD_Result http_chain_resume(struct http_request *request)
{
    struct http_chain *chain = request->chain;
    if (chain->code)
        return http_reply_err(request);
    if (chain->empty) {
        struct buf nothing = BUF_INIT;
        return http_reply(request, MHD_HTTP_OK, HTTP_CHAIN_TYPE, &nothing);
    }
    fcntl(chain->output, F_SETFL, O_NONBLOCK);
    request->chain = NULL;
    chain->request = NULL;
    chain->streams = true;
    http_request_streams(request);
    http_stream_open(&chain->stream, request, 0);
    struct MHD_Response *stream =
        http_response_from_callback(MHD_SIZE_UNKNOWN, HTTP_BLOCK_SIZE, read_output, chain, stream_free);
    MHD_add_response_header(stream, "Content-Type", HTTP_CHAIN_TYPE);
    return http_queue(request, MHD_HTTP_OK, stream);
}
