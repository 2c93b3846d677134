/* See exit_guard.h. */
#include "stream/exit_guard.h"

#include <string.h>

#define FRAME_HEAD 8
#define UNREAD_MAX 131072 /* no client sends as much before it has opened the error stream */

void exit_guard_init(struct exit_guard *guard, const char *subprotocol)
{
    *guard = (struct exit_guard){.active = !strcmp(subprotocol, "v4.channel.k8s.io")};
    if (guard->active)
        spdy_init_server(&guard->client);
}

void exit_guard_free(struct exit_guard *guard)
{
    if (guard->active)
        spdy_free(&guard->client);
    guard->active = false;
}

static bool opens_error_stream(const struct spdy_frame *frame)
{
    size_t len;
    const char *type = spdy_header(frame, "streamtype", &len);
    return type && len == strlen("error") && !memcmp(type, "error", len);
}

void exit_guard_from_client(struct exit_guard *guard, const void *bytes, size_t len)
{
    if (!guard->active || guard->error_stream || !len)
        return;
    struct spdy_frame frame;
    enum spdy_event event;
    spdy_feed(&guard->client, bytes, len);
    do {
        event = spdy_next(&guard->client, &frame);
        if (event == SPDY_OPENED && opens_error_stream(&frame))
            guard->error_stream = frame.stream;
    } while (!guard->error_stream && event != SPDY_NONE && event != SPDY_ERROR);
    buf_clear(&guard->client.out); /* pings are the runtime's to answer */
    if (!guard->error_stream && (event == SPDY_ERROR || guard->client.in.len > UNREAD_MAX))
        exit_guard_free(guard);
}

/* Takes a byte of the runtime's; true: it completes the frame that accepts the error stream. */
static bool completes_reply(struct exit_guard *guard, uint8_t byte)
{
    static const uint8_t syn_reply[] = {0x80, 3, 0, 2, 0}; /* without FIN */
    const uint8_t *head = guard->head;
    if (guard->passed < EXIT_GUARD_HEAD)
        guard->head[guard->passed] = byte;
    size_t len = FRAME_HEAD + ((size_t)head[5] << 16 | (size_t)head[6] << 8 | head[7]);
    if (++guard->passed < len)
        return false;
    guard->passed = 0;
    uint32_t stream = (uint32_t)head[8] << 24 | (uint32_t)head[9] << 16 | (uint32_t)head[10] << 8 | head[11];
    return len >= EXIT_GUARD_HEAD && !memcmp(head, syn_reply, sizeof(syn_reply)) &&
           stream == guard->error_stream;
}

void exit_guard_to_client(struct exit_guard *guard, const void *bytes, size_t len, struct buf *out)
{
    const uint8_t *in = bytes;
    for (size_t i = 0; guard->active && i < len; i++) {
        if (!completes_reply(guard, in[i]))
            continue;
        spdy_send(&guard->client, guard->error_stream, " ", 1, false);
        buf_append(out, in, i + 1);
        buf_append(out, guard->client.out.data, guard->client.out.len);
        buf_append(out, in + i + 1, len - i - 1);
        exit_guard_free(guard);
        return;
    }
    buf_append(out, bytes, len);
}
