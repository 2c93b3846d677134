/* See http_watchdog.h. */
#include "http/http_watchdog.h"

#include "base/mem.h"
#include "base/watchdog.h"

struct body_source {
    MHD_ContentReaderCallback read;
    MHD_ContentReaderFreeCallback end;
    void *arg;
};

static ssize_t read_body(void *cls, uint64_t position, char *out, size_t max)
{
    const struct body_source *source = cls;
    watchdog_enter(HTTP_THREAD_NAME);
    ssize_t len = source->read(source->arg, position, out, max);
    watchdog_leave();
    return len;
}

static void end_body(void *cls)
{
    mem_auto struct body_source *source = cls;
    watchdog_enter(HTTP_THREAD_NAME);
    source->end(source->arg);
    watchdog_leave();
}

struct MHD_Response *http_response_from_callback(uint64_t size, size_t block_size,
                                                 MHD_ContentReaderCallback read, void *arg,
                                                 MHD_ContentReaderFreeCallback end)
{
    struct body_source *source = mem_alloc(sizeof(*source));
    *source = (struct body_source){read, end, arg};
    return MHD_create_response_from_callback(size, block_size, read_body, source, end_body);
}
