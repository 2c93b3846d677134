/* See framing.h. A line may end without its CR, as small servers write them. */
#include "http/proxy/framing.h"

#include "base/mem.h"

#include <strings.h>

#define HEAD_MAX 16384
#define DIGITS "0123456789"
#define SIZE_DIGITS_MAX 15

/* 0: it has no end yet. */
static size_t head_length(const char *text)
{
    for (const char *p = text; (p = strchr(p, '\n'));) {
        p += p[1] == '\r' ? 2 : 1;
        if (*p == '\n')
            return (size_t)(p + 1 - text);
    }
    return 0;
}

int framing_take_head(struct buf *in, struct buf *head)
{
    for (;;) {
        const char *text = buf_str(in);
        size_t len = head_length(text);
        if (strncmp(text, "HTTP/1.", in->len < 7 ? in->len : 7) != 0 || (len ? len : in->len) > HEAD_MAX)
            return -1;
        if (!len)
            return 0;
        if (len < 14 || text[8] != ' ' || text[9] == '0' || strspn(text + 9, DIGITS) != 3)
            return -1;
        int status = (int)strtol(text + 9, NULL, 10);
        buf_clear(head);
        buf_append(head, text, len);
        buf_consume(in, len);
        if (status >= 200 || status == 101)
            return status;
    }
}

bool framing_next_header(const struct buf *head, size_t *at, struct buf *name, struct buf *value)
{
    for (const char *line; (line = strchr(buf_str(head) + *at, '\n'));) {
        *at = (size_t)(++line - buf_str(head));
        size_t len = strcspn(line, ": \t\r\n");
        if (!len || line[len] != ':')
            continue;
        const char *text = line + len + 1 + strspn(line + len + 1, " \t");
        buf_clear(name);
        buf_clear(value);
        buf_append(name, line, len);
        buf_append(value, text, strcspn(text, "\r\n"));
        return true;
    }
    return false;
}

char *framing_header(const struct buf *head, const char *name)
{
    buf_auto struct buf found = BUF_INIT, value = BUF_INIT;
    for (size_t at = 0; framing_next_header(head, &at, &found, &value);)
        if (!strcasecmp(buf_str(&found), name))
            return mem_strdup(buf_str(&value));
    return mem_strdup("");
}

bool framing_lists(const char *list, const char *word)
{
    for (size_t len; list && *list; list += len) {
        list += strspn(list, ", \t");
        len = strcspn(list, ", \t");
        if (len == strlen(word) && !strncasecmp(list, word, len))
            return true;
    }
    return false;
}

static bool is_chunked(const struct buf *head)
{
    mem_auto char *encoding = framing_header(head, "Transfer-Encoding");
    return framing_lists(encoding, "chunked");
}

int64_t framing_length(const struct buf *head)
{
    mem_auto char *text = framing_header(head, "Content-Length");
    size_t digits = strspn(text, DIGITS);
    return digits && digits <= SIZE_DIGITS_MAX && !is_chunked(head) ? strtoll(text, NULL, 10) : -1;
}

void framing_body_init(struct framing_body *body, const struct buf *head, int status, bool head_only)
{
    int64_t length = head_only || status == 204 || status == 304 ? 0 : framing_length(head);
    body->left = length < 0 ? UINT64_MAX : (uint64_t)length;
    if (length >= 0)
        body->state = length ? FRAMING_COUNTED : FRAMING_END;
    else
        body->state = is_chunked(head) ? FRAMING_CHUNK_SIZE : FRAMING_UNTIL_CLOSED;
}

/* The line before or behind a chunk. Returns its length; 0: it is not whole. */
static size_t take_line(struct framing_body *body, const char *text, size_t len)
{
    const char *end = memchr(text, '\n', len);
    size_t digits = strspn(text, DIGITS "abcdefABCDEF");
    if (!end) {
        body->state = len > HEAD_MAX ? FRAMING_BROKEN : body->state;
        return 0;
    }
    if (body->state == FRAMING_CHUNK_END) {
        body->state = end == text + (*text == '\r') ? FRAMING_CHUNK_SIZE : FRAMING_BROKEN;
    } else if (!digits || digits > SIZE_DIGITS_MAX) {
        body->state = FRAMING_BROKEN;
    } else {
        body->left = strtoull(text, NULL, 16);
        body->state = body->left ? FRAMING_CHUNK : FRAMING_END;
    }
    return (size_t)(end + 1 - text);
}

void framing_body_take(struct framing_body *body, struct buf *in, struct buf *out)
{
    size_t at = 0;
    for (size_t n = 1; n && at < in->len && body->state < FRAMING_END; at += n) {
        if (body->state == FRAMING_CHUNK_SIZE || body->state == FRAMING_CHUNK_END) {
            n = take_line(body, in->data + at, in->len - at);
            continue;
        }
        n = body->left < in->len - at ? (size_t)body->left : in->len - at;
        buf_append(out, in->data + at, n);
        body->left -= n;
        if (!body->left)
            body->state = body->state == FRAMING_CHUNK ? FRAMING_CHUNK_END : FRAMING_END;
    }
    if (at)
        buf_consume(in, at);
}
