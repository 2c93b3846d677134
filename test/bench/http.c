/* See load.h: the HTTP side. */
#include "load.h"

#include "base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

void load_fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vfprintf(stderr, format, args);
    va_end(args);
    fputc('\n', stderr);
    exit(1);
}

void http_open(struct http_connection *c, const struct target *target)
{
    *c = (struct http_connection){.accept = target->accept, .token = target->token};
    transport_open(&c->transport, target, "http/1.1");
}

void http_close(struct http_connection *c)
{
    transport_close(&c->transport);
    free(c->buffer);
}

bool http_read_more(struct http_connection *c)
{
    if (c->capacity - c->length < 16384) {
        c->capacity = c->capacity ? c->capacity * 2 : 65536;
        c->buffer = mem_realloc(c->buffer, c->capacity + 1);
    }
    size_t n = transport_take(&c->transport, c->buffer + c->length, c->capacity - c->length);
    c->length += n;
    c->buffer[c->length] = '\0';
    return n > 0;
}

void http_send_get(struct http_connection *c, const char *path)
{
    char head[1024];
    int n = snprintf(head, sizeof(head),
                     "GET %s HTTP/1.1\r\nHost: katena\r\nAccept: application/json\r\n\r\n", path);
    transport_send(&c->transport, head, (size_t)n);
}

/* The length of a chunked body that is whole in the text, moved together in place; -1 when more is to come.
 * *whole: the bytes of the chunks that are known to be there. */
static ssize_t join_chunks(char *text, size_t len, size_t *whole)
{
    /* First look whether the last chunk is there, then move. */
    size_t at = *whole;
    for (;; *whole = at) {
        char *line = memmem(text + at, len - at, "\r\n", 2);
        if (!line)
            return -1;
        size_t size = strtoul(text + at, NULL, 16);
        at = (size_t)(line - text) + 2 + size + 2;
        if (at > len)
            return -1;
        if (!size)
            break;
    }
    size_t out = 0;
    for (at = 0;;) {
        size_t size = strtoul(text + at, NULL, 16);
        if (!size)
            return (ssize_t)out;
        at = (size_t)((char *)memmem(text + at, len - at, "\r\n", 2) - text) + 2;
        memmove(text + out, text + at, size);
        out += size;
        at += size + 2;
    }
}

/* Returns the status. *body: where that begins in the buffer. *len: its length; SIZE_MAX for chunks. */
static int read_head(struct http_connection *c, size_t *body, size_t *len)
{
    char *end = NULL;
    c->length = 0;
    while (!end) {
        if (!http_read_more(c))
            load_fail("the server closed the connection");
        end = memmem(c->buffer, c->length, "\r\n\r\n", 4);
    }
    *body = (size_t)(end - c->buffer) + 4;
    *end = '\0';
    char *length = strcasestr(c->buffer, "\r\ncontent-length:");
    *len = length ? strtoul(length + 17, NULL, 10) : SIZE_MAX;
    return atoi(c->buffer + 9);
}

static int read_answer(struct http_connection *c, size_t *answer, size_t *answer_len)
{
    int status = read_head(c, answer, answer_len);
    if (*answer_len != SIZE_MAX) {
        while (c->length < *answer + *answer_len)
            if (!http_read_more(c))
                load_fail("the answer is cut");
        return status;
    }
    size_t whole = 0;
    ssize_t joined;
    while ((joined = join_chunks(c->buffer + *answer, c->length - *answer, &whole)) < 0)
        if (!http_read_more(c))
            load_fail("the answer is cut");
    *answer_len = (size_t)joined;
    return status;
}

static void send_request(struct http_connection *c, const char *method, const char *path,
                         const char *content_type, const void *body, size_t body_len)
{
    char request[8192];
    int n = snprintf(request, sizeof(request),
                     "%s %s HTTP/1.1\r\nHost: katena\r\nAccept: %s\r\nContent-Type: %s\r\n"
                     "Content-Length: %zu\r\n%s%s%s\r\n",
                     method, path, c->accept, content_type, body_len,
                     *c->token ? "Authorization: Bearer " : "", c->token, *c->token ? "\r\n" : "");
    if ((size_t)n + body_len > sizeof(request))
        load_fail("the request is too long");
    if (body_len)
        memcpy(request + n, body, body_len);
    transport_send(&c->transport, request, (size_t)n + body_len);
}

int http_call(struct http_connection *c, const char *method, const char *path, const char *content_type,
              const void *body, size_t body_len, size_t *answer, size_t *answer_len)
{
    send_request(c, method, path, content_type, body, body_len);
    return read_answer(c, answer, answer_len);
}

/* In the place of what was read up to *at. */
static void read_on(struct http_connection *c, size_t *at)
{
    memmove(c->buffer, c->buffer + *at, c->length - *at);
    c->length -= *at;
    *at = 0;
    if (!http_read_more(c))
        load_fail("the answer is cut");
}

/* The number that the next line begins with. */
static size_t skim_line(struct http_connection *c, size_t *at)
{
    const char *end;
    while (!(end = memchr(c->buffer + *at, '\n', c->length - *at)))
        read_on(c, at);
    size_t number = c->buffer[*at] == '\r' ? 0 : strtoul(c->buffer + *at, NULL, 16);
    *at = (size_t)(end - c->buffer) + 1;
    return number;
}

static void skim_bytes(struct http_connection *c, size_t *at, size_t count, struct http_ends *ends)
{
    while (count) {
        if (*at == c->length)
            read_on(c, at);
        size_t n = MIN(count, c->length - *at), last = MIN(n, HTTP_END_SIZE);
        if (ends->len < HTTP_END_SIZE)
            memcpy(ends->first + ends->len, c->buffer + *at, MIN(n, HTTP_END_SIZE - ends->len));
        memmove(ends->last, ends->last + last, HTTP_END_SIZE - last);
        memcpy(ends->last + HTTP_END_SIZE - last, c->buffer + *at + n - last, last);
        ends->len += n;
        *at += n;
        count -= n;
    }
}

int http_skim(struct http_connection *c, const char *path, struct http_ends *ends)
{
    size_t at, len;
    *ends = (struct http_ends){0};
    send_request(c, "GET", path, "application/json", NULL, 0);
    int status = read_head(c, &at, &len);
    if (len != SIZE_MAX) {
        skim_bytes(c, &at, len, ends);
        return status;
    }
    do {
        len = skim_line(c, &at);
        skim_bytes(c, &at, len, ends);
        skim_line(c, &at);
    } while (len);
    return status;
}

void http_write(struct http_connection *c, const char *method, const char *path, const char *content_type,
                const void *body, size_t body_len)
{
    size_t answer, answer_len;
    int status = http_call(c, method, path, content_type, body, body_len, &answer, &answer_len);
    if (status != 200 && status != 201)
        load_fail("%s %s: HTTP %d %.*s", method, path, status, (int)answer_len, c->buffer + answer);
}
