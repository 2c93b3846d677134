/*
 * Sends a response: headers, representation, pretty-printing, compression. For a large response the last
 * three are done on another thread (http_offload.c).
 */
#include "http/http_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_indent.h"
#include "http/http_audit.h"
#include "http/http_barrier.h"
#include "http/http_fairness.h"
#include "http/http_gzip.h"
#include "http/http_share.h"
#include "ledger/readiness.h"

#include <stdio.h>
#include <string.h>

#define LARGE_ANSWER ((size_t)64 * 1024)
#define WARNINGS_MAX 4096 /* bytes of all warnings of an answer */
#define WARNING_CUT 256

/* ---- headers ---- */

/* Warning: 299 - "text" (RFC 7234, 5.5), without what would break a header. */
static void add_warning(struct MHD_Response *response, const char *warning, size_t len)
{
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, "299 - \"");
    for (const char *p = warning; p < warning + len; p++) {
        if (*p == '"' || *p == '\\')
            buf_putc(&text, '\\');
        buf_putc(&text, (unsigned char)*p < ' ' || *p == 0x7f ? ' ' : *p);
    }
    buf_putc(&text, '"');
    MHD_add_response_header(response, "Warning", buf_str(&text));
}

/* How much of a text is left of at most max bytes, without half a character. */
static size_t cut(const char *text, size_t max)
{
    size_t len = strnlen(text, max + 1);
    if (len <= max)
        return len;
    for (len = max; len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80;)
        len--;
    return len;
}

/* Whether the value at index i has come before. */
static bool is_repeated(const json_t *warnings, size_t i)
{
    for (size_t k = 0; k < i; k++)
        if (json_equal(json_array_get(warnings, k), json_array_get(warnings, i)))
            return true;
    return false;
}

/* An object with a thousand unknown fields has a thousand warnings, and no client reads a header of any
 * length: where they are too many, each is shortened, as upstream does, and the last ones are left out. */
static void add_warnings(struct MHD_Response *response, const json_t *warnings)
{
    size_t i, total = 0, written = 0;
    const json_t *value;
    json_array_foreach(warnings, i, value) total += json_string_length(value);
    json_array_foreach(warnings, i, value)
    {
        if (is_repeated(warnings, i))
            continue;
        size_t len = cut(json_or_empty_(value), total > WARNINGS_MAX ? WARNING_CUT : WARNINGS_MAX);
        add_warning(response, json_or_empty_(value), len);
        written += len;
        if (written >= WARNINGS_MAX)
            break;
    }
}

/* Which transaction a change is, and the block that it stands in. */
static void add_tx_headers(const struct http_request *request, struct MHD_Response *response)
{
    char id[2 * TX_ID_SIZE + 1], height[24];
    hex_encode(id, request->tx_id, TX_ID_SIZE);
    MHD_add_response_header(response, "Katena-Tx", id);
    if (!request->tx_height)
        return;
    snprintf(height, sizeof(height), "%llu", (unsigned long long)request->tx_height);
    MHD_add_response_header(response, "Katena-Height", height);
}

static void add_retry_after(const struct http_request *request, int status, struct MHD_Response *response)
{
    /* Clients repeat a request by themselves when they are told when to, so an answer that others have to
     * change first names no time. */
    int seconds = request->response ? request->response->retry_after_s : status == MHD_HTTP_TOO_MANY_REQUESTS;
    char text[12];
    if (!seconds && !request->api.submitted && status == MHD_HTTP_SERVICE_UNAVAILABLE &&
        (atomic_load(&request->http->leaving_port) ||
         (ledger_is_left_behind(request->http->server->ledger) ? http_is_own_watch(request)
                                                               : request->unconfirmed)))
        seconds = 1; /* nothing was written, and the next attempt may find a server that is current */
    if (!seconds || (request->relay && MHD_get_response_header(response, "Retry-After")))
        return;
    snprintf(text, sizeof(text), "%d", seconds);
    MHD_add_response_header(response, "Retry-After", text);
}

/* The client's next connection to the Service or the virtual IP leads to another server. */
static bool sends_away(const struct http_request *request, int status)
{
    return status != MHD_HTTP_SWITCHING_PROTOCOLS && ledger_is_left_behind(request->http->server->ledger);
}

enum MHD_Result http_queue(struct http_request *request, int status, struct MHD_Response *response)
{
    request->status = status;
    http_holds_port(request, false);
    http_audit_head(request, response);
    http_turn_tell(request, response);
    http_turn_leave(request);
    if (!request->relay || !MHD_get_response_header(response, "Cache-Control"))
        MHD_add_response_header(response, "Cache-Control",
                                request->lasting ? "public, max-age=86400" : "no-cache, private");
    add_retry_after(request, status, response);
    if (request->connection->surplus || request->closes || atomic_load(&request->http->leaving_port) ||
        sends_away(request, status))
        MHD_add_response_header(response, "Connection", "close");
    if (request->has_tx)
        add_tx_headers(request, response);
    mem_auto char *cut_off = http_barrier_warning(request, status);
    if (cut_off)
        add_warning(response, cut_off, strlen(cut_off));
    if (request->response && request->response->warnings)
        add_warnings(response, request->response->warnings);
    enum MHD_Result queued = MHD_queue_response(request->mhd, (unsigned)status, response);
    MHD_destroy_response(response);
    return queued;
}

/* ---- the body ---- */

bool http_reads_gzip(struct http_request *request)
{
    return http_gzip_accepted(http_header(request, "Accept-Encoding"));
}

void http_tell_gzip(struct MHD_Response *response)
{
    MHD_add_response_header(response, "Content-Encoding", "gzip");
    MHD_add_response_header(response, "Vary", "Accept-Encoding");
}

static void lay_out(struct buf *body)
{
    struct buf text = BUF_INIT;
    struct json_indent indent = {0};
    json_indent_put(&text, &indent, body->data, body->len);
    buf_free(body);
    *body = text;
}

static bool is_json(const struct http_answer *answer)
{
    return strcmp(answer->content_type, "application/json") == 0;
}

static void finish(struct http_request *request)
{
    struct http_answer *answer = &request->answer;
    struct buf *body = &answer->body;
    if (answer->make)
        answer->make(request, body);
    http_audit_answer(request);
    http_extensions_answered(request);
    if (answer->is_object && !represent_is_plain(&request->represent)) {
        struct buf text = *body;
        *body = (struct buf)BUF_INIT;
        represent_object(body, &request->represent, text.data, text.len);
        buf_free(&text);
    }
    if (request->query.pretty && is_json(answer) && !*answer->tag)
        lay_out(body);
    else if (is_json(answer) && !*answer->tag && body->len && body->data[body->len - 1] != '\n')
        buf_putc(body, '\n'); /* for kubectl get --raw */
    answer->packed = body->len > HTTP_BLOCK_SIZE && http_reads_gzip(request);
    if (answer->packed)
        http_gzip_whole(body);
}

static bool finish_costs(struct http_request *request)
{
    const struct http_answer *answer = &request->answer;
    if (answer->make)
        return true;
    return answer->body.len > HTTP_BLOCK_SIZE &&
           ((answer->is_object && !represent_is_plain(&request->represent)) ||
            (request->query.pretty && is_json(answer)) || http_reads_gzip(request));
}

static void finish_aside(struct http_request *request)
{
    finish(request);
    http_meet_done(request);
}

/* The request may have decrypted a Secret with keys that its credentials must not reach. The request that has
 * started the rotation still gets its response. */
static bool is_withheld(struct http_request *request)
{
    return request->answer.status != MHD_HTTP_SERVICE_UNAVAILABLE &&
           !http_endpoint_has(request, ENDPOINT_REPLACES_KEYS) && http_check_keys(request);
}

enum MHD_Result http_reply_not_found(struct http_request *request)
{
    err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    return http_reply_err(request);
}

int http_refuse_method(struct err *err)
{
    return err_set(err, ERR_METHOD, "the server does not allow this method on the requested resource");
}

enum MHD_Result http_answer_send(struct http_request *request)
{
    struct http_answer *answer = &request->answer;
    size_t len = answer->body.len;
    http_offload_end(request);
    /* The answer to a write is not refused for its size: its client would repeat the write. */
    if (is_withheld(request) || (len > LARGE_ANSWER && !strcmp(request->method, MHD_HTTP_METHOD_GET) &&
                                 http_share_hold(request, HTTP_POOL_ANSWERS, len))) {
        buf_free(&answer->body);
        request->lasting = false;
        return http_reply_err(request);
    }
    struct MHD_Response *response =
        len ? MHD_create_response_from_buffer(len, buf_steal(&answer->body), MHD_RESPMEM_MUST_FREE)
            : MHD_create_response_from_buffer(0, (void *)"", MHD_RESPMEM_PERSISTENT);
    MHD_add_response_header(response, "Content-Type", answer->content_type);
    if (answer->packed)
        http_tell_gzip(response);
    if (*answer->tag) {
        MHD_add_response_header(response, "ETag", answer->tag);
        MHD_add_response_header(response, "Vary", "Accept, Accept-Encoding");
    }
    if (len && strcmp(request->method, MHD_HTTP_METHOD_HEAD) != 0)
        http_send_hold(&request->connection->sender);
    return http_queue(request, answer->status, response);
}

static enum MHD_Result answer(struct http_request *request)
{
    request->answering = true;
    if (!finish_costs(request)) {
        finish(request);
        return http_answer_send(request);
    }
    http_offload_end(request);
    atomic_store(&request->meeting, HTTP_RUNNING);
    http_offload_begin(request, finish_aside, true);
    return http_meet_wait(request) ? http_answer_send(request) : MHD_YES;
}

static struct buf take(struct buf *body)
{
    struct buf taken = *body;
    *body = (struct buf)BUF_INIT;
    return taken;
}

enum MHD_Result http_reply(struct http_request *request, int status, const char *content_type,
                           struct buf *body)
{
    request->answer =
        (struct http_answer){.status = status, .content_type = content_type, .body = take(body)};
    return answer(request);
}

static bool is_known(struct http_request *request, const char *tag)
{
    const char *known = http_header(request, "If-None-Match");
    return known && strcmp(known, tag) == 0;
}

enum MHD_Result http_reply_tagged(struct http_request *request, const char *content_type, const char *tag,
                                  struct buf *body)
{
    bool same = is_known(request, tag);
    if (same)
        buf_free(body);
    request->answer = (struct http_answer){.status = same ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_OK,
                                           .content_type = content_type,
                                           .body = take(body)};
    snprintf(request->answer.tag, sizeof(request->answer.tag), "%s", tag);
    return answer(request);
}

enum MHD_Result http_reply_made(struct http_request *request, const char *content_type, const char *tag,
                                void (*make)(struct http_request *request, struct buf *body))
{
    if (is_known(request, tag))
        return http_reply_tagged(request, content_type, tag, &(struct buf)BUF_INIT);
    request->answer = (struct http_answer){.status = MHD_HTTP_OK, .content_type = content_type, .make = make};
    snprintf(request->answer.tag, sizeof(request->answer.tag), "%s", tag);
    return answer(request);
}

enum MHD_Result http_reply_object(struct http_request *request, int status, struct buf *text)
{
    request->answer = (struct http_answer){.status = status,
                                           .content_type = represent_content_type(&request->represent),
                                           .body = take(text),
                                           .is_object = true};
    return answer(request);
}

enum MHD_Result http_reply_err(struct http_request *request)
{
    struct buf text = BUF_INIT;
    struct api_failure failure = {.err = &request->err};
    if (request->refusal.name) {
        failure.group = request->refusal.group;
        failure.kind = request->refusal.resource;
        failure.name = request->refusal.name;
    } else if (request->kind) {
        failure.group = request->kind->group;
        failure.kind = request->kind->plural;
        failure.name = request->route.name;
    }
    int status = api_status_of(&text, &failure);
    if (!request->represent.form.media)
        request->represent.form = (struct negotiate_result){NEGOTIATE_JSON, NEGOTIATE_OBJECT, false};
    return http_reply_object(request, status, &text);
}
