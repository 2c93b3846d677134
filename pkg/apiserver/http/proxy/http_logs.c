/* The log of a container, relayed from the kubelet's descriptor as it grows. */
#include "http/http_internal.h"

#include "base/mem.h"
#include "http/http_grant.h"
#include "http/http_watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

struct http_log {
    struct http_stream stream;
    int fd;
    bool finite;
};

static ssize_t read_log(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_log *log = cls;
    (void)position;
    http_stream_begin(&log->stream);
    if (atomic_load(&log->stream.ended))
        return log->finite ? MHD_CONTENT_READER_END_WITH_ERROR : MHD_CONTENT_READER_END_OF_STREAM;
    for (;;) {
        ssize_t n = read(log->fd, out, max);
        if (n > 0)
            return n;
        if (n < 0 && errno == EINTR)
            continue;
        if (n == 0 || errno != EAGAIN)
            return n < 0 && log->finite ? MHD_CONTENT_READER_END_WITH_ERROR
                                        : MHD_CONTENT_READER_END_OF_STREAM;
        http_stream_wait_source(&log->stream, log->fd);
        return 0;
    }
}

static void log_free(void *cls)
{
    struct http_log *log = cls;
    http_stream_close(&log->stream);
    close(log->fd);
    free(log);
}

enum MHD_Result http_logs_stream(struct http_request *request, struct http_stream *stream,
                                 MHD_ContentReaderCallback reader, MHD_ContentReaderFreeCallback end,
                                 void *arg)
{
    http_request_streams(request);
    http_stream_open(stream, request, 0);
    http_grant_begin(request);
    struct MHD_Response *response =
        http_response_from_callback(MHD_SIZE_UNKNOWN, HTTP_BLOCK_SIZE, reader, arg, end);
    MHD_add_response_header(response, "Content-Type", "text/plain");
    return http_queue(request, MHD_HTTP_OK, response);
}

enum MHD_Result http_logs_reply(struct http_request *request, int fd, bool finite)
{
    struct http_log *log = mem_zalloc(sizeof(*log));
    log->fd = fd;
    log->finite = finite;
    int flags = fcntl(fd, F_GETFL);
    if (flags >= 0)
        fcntl(fd, F_SETFL, flags | O_NONBLOCK);
    return http_logs_stream(request, &log->stream, read_log, log_free, log);
}
