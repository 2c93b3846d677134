/* See reply.h. */
#include "mux/reply.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "mux/frame.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define BLOCK 16384

static bool send_all(int fd, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = send(fd, (const char *)bytes + done, len - done, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            return false;
        done += (size_t)MAX(n, 0);
    }
    return true;
}

static bool read_all(int fd, void *out, size_t len, int timeout_s, int64_t deadline_us)
{
    for (size_t done = 0; done < len;) {
        int64_t ms = MIN((deadline_us - clock_mono_us()) / 1000, timeout_s * INT64_C(1000));
        if (!poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, (int)MAX(ms, 0)))
            return false;
        ssize_t n = recv(fd, (char *)out + done, len - done, MSG_DONTWAIT);
        if (!n || (n < 0 && errno != EINTR && errno != EAGAIN))
            return false;
        done += (size_t)MAX(n, 0);
    }
    return true;
}

void mux_reply(int fd, int rc, const json_t *result, const struct err *err)
{
    json_auto_t *reply = rc ? json_pack("{si so*}", "code", rc, "message", json_string(err->message))
                            : json_pack("{sO*}", "result", result);
    buf_auto struct buf out = BUF_INIT;
    uint32_t size = 0;
    buf_append(&out, &size, sizeof(size));
    json_dump_buf(&out, reply);
    size = htole32((uint32_t)(out.len - sizeof(size)));
    memcpy(out.data, &size, sizeof(size));
    send_all(fd, out.data, out.len);
}

int mux_read_reply(int fd, int timeout_s, json_t **result, struct err *err)
{
    uint32_t size = 0;
    int64_t deadline_us = result ? INT64_MAX : clock_mono_us() + timeout_s * INT64_C(1000000);
    size = read_all(fd, &size, sizeof(size), timeout_s, deadline_us) ? le32toh(size) : 0;
    mem_auto char *text = size && size <= MUX_FRAME_MAX ? mem_alloc(size) : NULL;
    bool fits =
        text && read_all(fd, text, size, timeout_s, deadline_us) && mux_json_cost(text, size) <= MUX_COST_MAX;
    json_auto_t *reply = fits ? json_parse_stored(text, size, NULL) : NULL;
    if (!reply)
        return err_set(err, ERR_IO, "the other node did not respond");
    int64_t code = json_int_or(0, reply, "code");
    if (code)
        return err_set(err, code < ERR_IO && code >= ERR_UNCLASSIFIED ? (int)code : ERR_INTERNAL, "%s",
                       json_str_or_empty(reply, "message"));
    if (result)
        *result = json_incref(json_object_get(reply, "result"));
    return 0;
}

void mux_copy(int stream, int from)
{
    char block[BLOCK];
    for (;;) {
        struct pollfd fds[] = {{.fd = stream}, {.fd = from, .events = POLLIN}};
        if (poll(fds, 2, -1) < 0)
            continue;
        ssize_t n = fds[0].revents ? 0 : read(from, block, sizeof(block));
        if (n <= 0 || !send_all(stream, block, (size_t)n))
            return;
    }
}

void mux_join(int stream, int socket)
{
    char block[BLOCK];
    for (;;) {
        struct pollfd fds[] = {{.fd = stream, .events = POLLIN}, {.fd = socket, .events = POLLIN}};
        if (poll(fds, 2, -1) < 0)
            continue;
        for (int i = 0; i < 2; i++) {
            ssize_t n = fds[i].revents ? read(fds[i].fd, block, sizeof(block)) : 0;
            if (fds[i].revents && (n <= 0 || !send_all(fds[!i].fd, block, (size_t)n)))
                return;
        }
    }
}
