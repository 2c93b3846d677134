/*
 * Reads request bodies. A body is buffered only if the request is authorized, and all bodies share a memory
 * pool, so neither unauthorized clients nor many concurrent ones can exhaust the node's memory. A rejected
 * body is still read to its end (within limits), since a client that is disconnected while it sends sees a
 * broken connection instead of the reason.
 */
#include "http/http_internal.h"

#include "base/clock.h"
#include "http/http_share.h"

#include <string.h>
#include <strings.h>

#define PUBLIC_MAX (64 * 1024)       /* from who need not say who they are */
#define SMALL (16 * 1024)            /* is not counted: all connections together can send 64 MiB of them */
#define DRAIN_MAX (32 * 1024 * 1024) /* a refused body is read that far, then cut */
#define BODY_US (120 * 1000 * 1000LL)

/* ---- what the headers say of it ---- */

struct framing {
    const char *length;
    bool chunked;
    const char *fault;
};

static enum MHD_Result note_framing(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct framing *framing = cls;
    (void)kind;
    if (value && !strcasecmp(name, "Content-Length")) {
        if (framing->length && strcmp(framing->length, value) != 0)
            framing->fault = "the request has more than one Content-Length";
        framing->length = value;
    } else if (value && !strcasecmp(name, "Transfer-Encoding")) {
        if (framing->chunked || strcasecmp(value, "chunked") != 0)
            framing->fault = "the only supported Transfer-Encoding is a single chunked";
        framing->chunked = true;
    }
    return MHD_YES;
}

/* Where it is not clear what the body is, a proxy in between might see other requests than we do (RFC 9112,
 * 6.3). Beside chunks a length says nothing. */
static int check_framing(struct http_request *request, unsigned long long *out)
{
    struct framing framing = {0};
    MHD_get_connection_values(request->mhd, MHD_HEADER_KIND, note_framing, &framing);
    *out = framing.length && !framing.chunked ? strtoull(framing.length, NULL, 10) : 0;
    request->has_body = *out || framing.chunked;
    if (!framing.fault)
        return 0;
    request->closes = true;
    return err_set(&request->err, ERR_BAD_REQUEST, "%s", framing.fault);
}

/* ---- memory ---- */

static int too_large(struct http_request *request)
{
    return err_set(&request->err, ERR_TOO_LARGE, "Request entity too large: limit is %d",
                   http_endpoint_has(request, ENDPOINT_PUBLIC) ? PUBLIC_MAX : API_BODY_MAX);
}

/* Makes room for a body of len bytes. */
static int make_room(struct http_request *request, size_t len)
{
    if (len > (http_endpoint_has(request, ENDPOINT_PUBLIC) ? PUBLIC_MAX : API_BODY_MAX))
        return too_large(request);
    if (len > SMALL && len > request->held[HTTP_POOL_BODIES] &&
        http_share_hold(request, HTTP_POOL_BODIES, len))
        return request->err.code;
    if (!buf_try_reserve(&request->body, len - request->body.len))
        return err_set(&request->err, ERR_TOO_MANY, "no memory for the request, please try again later");
    return 0;
}

void http_body_free(struct http_request *request)
{
    buf_free(&request->body);
    http_share_hold(request, HTTP_POOL_BODIES, 0);
}

/* ---- receiving it ---- */

enum MHD_Result http_body_begin(struct http_request *request)
{
    unsigned long long length;
    if (check_framing(request, &length))
        return http_reply_err(request);
    if (!request->err.code && request->has_body && request->route.what == ROUTE_RESOURCE)
        http_resource_authorize(request);
    if (!request->err.code && length)
        make_room(request, length > API_BODY_MAX ? API_BODY_MAX + 1 : (size_t)length);
    /* Who waits before sending, or would send too much, is told at once. */
    if (request->err.code && (length > DRAIN_MAX || http_header(request, "Expect")))
        return http_reply_err(request);
    return MHD_YES;
}

enum MHD_Result http_body_take(struct http_request *request, const char *bytes, size_t len)
{
    request->body_seen += len;
    if (request->body_seen > DRAIN_MAX || clock_mono_us() - request->started_us > BODY_US)
        return MHD_NO;
    if (!request->err.code && !make_room(request, request->body.len + len))
        buf_append(&request->body, bytes, len);
    if (request->err.code)
        http_body_free(request);
    return MHD_YES;
}
