/*
 * A watch over a WebSocket, as browsers request it: each event is one message. It uses threads, like every
 * upgraded connection (http_upgrade.c).
 */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "http/http_grant.h"
#include "http/http_share.h"
#include "stream/websocket.h"

#include <sys/eventfd.h>
#include <unistd.h>

#define LENGTH_PREFIX 4 /* of an event in a stream of protobuf; a message has a length of its own */

struct http_watch_socket {
    struct http_request *request;
    struct api_watch *watch;
    struct represent represent;
    int ready_fd;
    bool any;
};

static void wake(void *arg)
{
    eventfd_write(((struct http_watch_socket *)arg)->ready_fd, 1);
}

static bool put_events(void *arg, struct buf *out)
{
    struct http_watch_socket *w = arg;
    size_t skipped = w->represent.form.media == NEGOTIATE_PROTOBUF ? LENGTH_PREFIX : 0;
    struct api_watch_event event;
    eventfd_t count;
    eventfd_read(w->ready_fd, &count);
    while (out->len < (size_t)HTTP_BLOCK_SIZE) {
        buf_auto struct buf text = BUF_INIT;
        if (!api_watch_next(w->watch, &event))
            return !api_watch_ended(w->watch);
        if (!http_grant_holds(w->request->grant))
            return false;
        w->represent.now_us = clock_wall_us();
        represent_event(&text, &w->represent, !w->any, event.type, event.json, event.json_len);
        websocket_write(out, skipped ? WEBSOCKET_BINARY : WEBSOCKET_TEXT, text.data + skipped,
                        text.len - skipped);
        w->any = true;
        if (!strcmp(event.type, "ERROR"))
            return false;
    }
    wake(w); /* for the rest, once this is sent */
    return true;
}

enum MHD_Result http_watch_socket_reply(struct http_request *request, struct api_response *response,
                                        int64_t until_us)
{
    struct http_upgrade upgrade = {0};
    if (http_upgrade_negotiate(request, STREAM_LOG, &upgrade) || http_share_hold_stream(request))
        return http_reply_err(request);
    upgrade.log_fd = eventfd(1, EFD_CLOEXEC | EFD_NONBLOCK);
    if (upgrade.log_fd < 0) {
        err_set_errno(&request->err, "begin the watch");
        return http_reply_err(request);
    }
    struct http_watch_socket *w = request->watch_socket = mem_alloc(sizeof(*w));
    *w = (struct http_watch_socket){.request = request,
                                    .watch = response->watch,
                                    .represent = request->represent,
                                    .ready_fd = upgrade.log_fd};
    response->watch = NULL;
    api_watch_on_ready(w->watch, wake, w);
    upgrade.frames = (struct stream_frames){put_events, w, until_us};
    return http_upgrade_reply(request, &upgrade, NULL);
}

void http_watch_socket_free(struct http_watch_socket *w)
{
    if (!w)
        return;
    api_watch_close(w->watch);
    close(w->ready_fd);
    free(w);
}
