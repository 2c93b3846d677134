/* See http_relay.h. */
#include "http/proxy/http_relay.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "http/http_grant.h"
#include "http/http_share.h"
#include "http/http_watchdog.h"
#include "http/proxy/framing.h"
#include "http/proxy/node_link.h"
#include "http/proxy/rewrite.h"

#include <fcntl.h>
#include <strings.h>

#define PAGE_READ_MAX (2 << 20) /* of one page, to be rewritten */
#define HOP_HEADERS                                                                                  \
    "Connection,Content-Length,Expect,Keep-Alive,Proxy-Authenticate,Proxy-Authorization,TE,Trailer," \
    "Transfer-Encoding,Upgrade"
/* They would act on the whole origin, which is the dashboard's, too. */
#define ORIGIN_HEADERS "Alt-Svc,Clear-Site-Data,Service-Worker-Allowed,Strict-Transport-Security"
/* Without allow-same-origin a browser gives the page an origin of its own: its scripts reach neither the
 * dashboard's session nor the API. Further policies of the page can only add restrictions. */
#define SANDBOX "sandbox allow-downloads allow-forms allow-modals allow-popups allow-scripts"

struct http_relay {
    struct http_request *request;
    struct http_stream waiting; /* notices that the client hangs up, while … */
    bool asking;                /* … the thread is at work */
    json_t *texts;              /* own those of the next three */
    struct link_to to;
    struct rewrite rewrite;
    const char *node, *pod_node;
    int64_t until_us;
    bool no_redirects;
    bool upgrade;     /* the client asks for one */
    struct buf asked; /* head and body */
    struct link *link;
    int status;
    int64_t length;  /* of the body for the client; -1: not known */
    struct buf page; /* its beginning, where that was rewritten */
};

/* ---- what is passed on ---- */

void http_put_header(struct buf *out, const char *name, const char *value)
{
    buf_printf(out, "%s: ", name);
    for (const char *p = value; *p; p++)
        buf_putc(out, (char)((unsigned char)*p < ' ' || *p == 0x7f ? ' ' : *p));
    buf_puts(out, "\r\n");
}

/* Whoever reads a header drops the spaces around its value. */
static bool arrives_as_it_is(const char *value)
{
    for (const char *p = value; *p; p++)
        if ((unsigned char)*p < ' ' || *p == 0x7f || (*p == ' ' && (p == value || !p[1])))
            return false;
    return true;
}

int http_check_identity(const struct api_identity *who, struct err *err)
{
    bool fine = arrives_as_it_is(who->name) && arrives_as_it_is(who->uid ?: "");
    for (size_t i = 0; i < who->group_count; i++)
        fine &= arrives_as_it_is(who->groups[i]);
    return fine ? 0
                : err_set(err, ERR_FORBIDDEN,
                          "the request cannot be proxied: the name of its user or of a group has control "
                          "characters, or leading or trailing spaces");
}

static bool is_visible(char c)
{
    return (unsigned char)c > ' ' && (unsigned char)c < 0x7f;
}

static bool stays_here(const struct http_relay *relay, const char *name)
{
    for (const char *p = name; *p; p++)
        if (!is_visible(*p))
            return true;
    return framing_lists(HOP_HEADERS ",Authorization,Host,X-Forwarded-For", name) ||
           framing_lists(http_header(relay->request, "Connection"), name) ||
           !strncasecmp(name, "Impersonate-", 12) || !strncasecmp(name, "X-Remote-", 9) ||
           (relay->rewrite.prefix && !strcasecmp(name, "Accept-Encoding")); /* pages have to be read */
}

static enum MHD_Result pass_header(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct http_relay *relay = cls;
    (void)kind;
    if (value && !stays_here(relay, name))
        http_put_header(&relay->asked, name, value);
    return MHD_YES;
}

static void write_request(struct http_relay *relay, const struct http_relay_to *to)
{
    struct http_request *request = relay->request;
    struct buf *out = &relay->asked;
    const char *upgrade = http_header(request, "Upgrade");
    char client[HTTP_ADDRESS_MAX];
    relay->upgrade = upgrade && framing_lists(http_header(request, "Connection"), "Upgrade");
    buf_printf(out, "%s ", request->method);
    for (const char *p = to->target; *p; p++)
        buf_printf(out, is_visible(*p) ? "%c" : "%%%02X", (unsigned char)*p);
    buf_printf(out, " HTTP/1.1\r\nConnection: %s\r\n%s", relay->upgrade ? "Upgrade" : "close",
               to->headers ?: "");
    if (upgrade && relay->upgrade)
        http_put_header(out, "Upgrade", upgrade);
    http_put_header(out, "Host", relay->rewrite.hosts[1]);
    http_put_header(out, "X-Forwarded-For", http_client_address(request, client));
    MHD_get_connection_values(request->mhd, MHD_HEADER_KIND, pass_header, relay);
    if (request->body.len || framing_lists("POST,PUT,PATCH", request->method))
        buf_printf(out, "Content-Length: %zu\r\n", request->body.len);
    buf_puts(out, "\r\n");
    buf_append(out, buf_str(&request->body), request->body.len);
    buf_free(&request->body); /* it stays counted, for this copy */
}

/* ---- asking ---- */

static int read_page(struct http_relay *relay, struct err *err)
{
    mem_auto char *type = framing_header(link_head(relay->link), "Content-Type");
    mem_auto char *encoding = framing_header(link_head(relay->link), "Content-Encoding");
    buf_auto struct buf page = BUF_INIT;
    relay->length = framing_length(link_head(relay->link));
    if (!relay->rewrite.prefix || *encoding || strncasecmp(type, "text/html", 9) != 0 ||
        relay->status == MHD_HTTP_PARTIAL_CONTENT)
        return 0;
    int rc = 0;
    while (!rc && !link_ended(relay->link) && page.len < PAGE_READ_MAX)
        rc = link_read(relay->link, &page, true, err)
                 ?: http_share_hold(relay->request, HTTP_POOL_PAGES, page.len);
    if (rc)
        return rc;
    rewrite_html(&relay->page, &relay->rewrite, &page);
    if (relay->length >= 0)
        relay->length += (int64_t)relay->page.len - (int64_t)page.len;
    rc = http_share_hold(relay->request, HTTP_POOL_PAGES, relay->page.len);
    if (rc)
        buf_free(&relay->page);
    return rc;
}

/* For struct link_to. */
static int socket_of(const struct http_relay *relay)
{
    struct api_server *server = relay->request->http->server;
    if (relay->node)
        return node_link_socket(server, relay->node);
    int fd = relay->pod_node && server->dial_pod
                 ? server->dial_pod(server, relay->pod_node, relay->to.address)
                 : -1;
    if (fd < 0)
        return 0;
    fcntl(fd, F_SETFL, O_NONBLOCK);
    return fd;
}

static void *ask_main(void *arg)
{
    struct http_relay *relay = arg;
    struct err err = {0};
    relay->to.fd = socket_of(relay);
    int rc = link_open(&relay->link, &relay->to, &relay->waiting.ended, &err);
    if (!rc)
        rc = link_ask(relay->link, &relay->asked, &relay->status, &err);
    if (!rc && relay->status != MHD_HTTP_SWITCHING_PROTOCOLS)
        rc = read_page(relay, &err);
    else if (!rc && !relay->upgrade)
        rc = err_set(&err, ERR_UNAVAILABLE, "it switched protocols without an upgrade request");
    if (rc && relay->until_us && clock_mono_us() >= relay->until_us)
        err_set(&relay->request->err, ERR_TIMEOUT,
                "Timeout: request did not complete within the allotted timeout");
    else if (rc && !relay->request->err.code)
        err_set(&relay->request->err, ERR_UNAVAILABLE, "error trying to reach service: %s", err.message);
    http_meet_done(relay->request); /* from here on the relay may be gone */
    return NULL;
}

static const char *keep(struct http_relay *relay, const char *text)
{
    json_t *copy = json_string_nocheck(text);
    json_array_append_new(relay->texts, copy);
    return json_string_value(copy);
}

enum MHD_Result http_relay_run(struct http_request *request, const struct http_relay_to *to)
{
    if (http_share_hold_stream(request) || http_share_hold(request, HTTP_POOL_RELAYS, 1))
        return http_reply_err(request);
    struct http_relay *relay = request->relay = mem_alloc(sizeof(*relay));
    *relay = (struct http_relay){
        .request = request, .waiting.in_work = true, .asking = true, .texts = json_array()};
    relay->to = (struct link_to){.address = keep(relay, to->address),
                                 .tls = to->tls,
                                 .ca_pem = keep(relay, to->ca_pem),
                                 .server_name = keep(relay, to->server_name),
                                 .cert_pem = keep(relay, to->cert_pem),
                                 .key_pem = keep(relay, to->key_pem)};
    relay->rewrite = (struct rewrite){keep(relay, to->prefix),
                                      {relay->to.address, http_header(request, "Host") ?: relay->to.address}};
    relay->node = keep(relay, to->node);
    relay->pod_node = keep(relay, to->pod_node);
    relay->until_us = to->until_us;
    relay->no_redirects = to->no_redirects;
    write_request(relay, to);
    http_request_streams(request);
    http_stream_open(&relay->waiting, request, to->until_us);
    atomic_store(&request->meeting, HTTP_RUNNING);
    int rc = thread_start(NULL, THREAD("http-relay"), ask_main, relay, &request->err);
    return rc || http_meet_wait(request) ? http_relay_resume(request) : MHD_YES;
}

static void end_asking(struct http_relay *relay)
{
    if (!relay->asking)
        return;
    relay->asking = false;
    http_stream_close(&relay->waiting);
    http_share_hold(relay->request, HTTP_POOL_RELAYS, 0);
    buf_free(&relay->asked);
    http_body_free(relay->request);
}

void http_relay_free(struct http_relay *relay)
{
    if (!relay)
        return;
    end_asking(relay);
    link_free(relay->link);
    buf_free(&relay->page);
    json_decref(relay->texts);
    free(relay);
}

/* ---- answering ---- */

/* The body on its way; it may outlive the request. */
struct passing {
    struct http_stream stream;
    struct link *link;
    struct buf ready;
    struct http_request *page_of; /* while ready is its page; used only in pass_body */
    bool followed;                /* a stop of this server is a proper end of it */
};

static ssize_t pass_body(void *cls, uint64_t position, char *out, size_t max)
{
    struct passing *p = cls;
    (void)position;
    http_stream_begin(&p->stream);
    if (atomic_load(&p->stream.ended))
        return p->followed ? MHD_CONTENT_READER_END_OF_STREAM : MHD_CONTENT_READER_END_WITH_ERROR;
    if (!p->ready.len && link_read(p->link, &p->ready, false, NULL))
        return MHD_CONTENT_READER_END_WITH_ERROR;
    size_t n = p->ready.len < max ? p->ready.len : max;
    if (n) {
        memcpy(out, p->ready.data, n);
        buf_consume(&p->ready, n);
    } else if (link_ended(p->link)) {
        return MHD_CONTENT_READER_END_OF_STREAM;
    } else {
        http_stream_wait_source(&p->stream, link_fd(p->link));
    }
    if (p->page_of && !p->ready.len) {
        buf_free(&p->ready);
        http_share_hold(p->page_of, HTTP_POOL_PAGES, 0);
        p->page_of = NULL;
    }
    return (ssize_t)n;
}

static void passing_free(void *cls)
{
    struct passing *p = cls;
    http_stream_close(&p->stream);
    link_free(p->link);
    buf_free(&p->ready);
    free(p);
}

static void pass_headers(struct MHD_Response *response, const struct buf *head, const struct rewrite *rewrite)
{
    buf_auto struct buf name = BUF_INIT, value = BUF_INIT;
    for (size_t at = 0; framing_next_header(head, &at, &name, &value);) {
        buf_auto struct buf url = BUF_INIT;
        if (rewrite->prefix && !strcasecmp(buf_str(&name), "Location"))
            rewrite_url(&url, rewrite, buf_str(&value));
        if (!framing_lists(HOP_HEADERS "," ORIGIN_HEADERS, buf_str(&name)) &&
            strncasecmp(buf_str(&name), "Access-Control-Allow-", 21) != 0)
            MHD_add_response_header(response, buf_str(&name), buf_str(url.len ? &url : &value));
    }
}

static bool is_redirect(const struct http_relay *relay)
{
    mem_auto char *location = framing_header(link_head(relay->link), "Location");
    return relay->status / 100 == 3 && *location;
}

static enum MHD_Result refuse_redirect(struct http_request *request)
{
    struct buf text = BUF_INIT;
    api_status_text(&text, MHD_HTTP_BAD_GATEWAY,
                    "the backend attempted to redirect this request, which is not permitted", NULL);
    return http_reply(request, MHD_HTTP_BAD_GATEWAY, "application/json", &text);
}

enum MHD_Result http_relay_resume(struct http_request *request)
{
    struct http_relay *relay = request->relay;
    end_asking(relay);
    if (request->err.code)
        return http_reply_err(request);
    if (relay->no_redirects && is_redirect(relay))
        return refuse_redirect(request);
    if (relay->status == MHD_HTTP_SWITCHING_PROTOCOLS)
        return http_upgrade_relay(request, &relay->link);
    struct passing *p = mem_alloc(sizeof(*p));
    *p = (struct passing){
        .link = relay->link, .ready = relay->page, .page_of = relay->page.len ? request : NULL};
    relay->link = NULL;
    relay->page = (struct buf)BUF_INIT;
    http_stream_open(&p->stream, request, 0);
    http_grant_begin(request);
    /* libmicrohttpd sends the last chunk of a body of unknown size even where no body may be, and the client
     * takes that for its next answer. */
    if (relay->length < 0 && relay->status == MHD_HTTP_NOT_MODIFIED)
        relay->length = 0;
    struct MHD_Response *response =
        http_response_from_callback(relay->length < 0 ? MHD_SIZE_UNKNOWN : (uint64_t)relay->length,
                                    HTTP_BLOCK_SIZE, pass_body, p, passing_free);
    if (relay->length < 0 && !strcmp(request->method, "HEAD"))
        MHD_set_response_options(response, MHD_RF_HTTP_1_0_COMPATIBLE_STRICT, MHD_RO_END);
    MHD_add_response_header(response, "Content-Security-Policy", SANDBOX);
    pass_headers(response, link_head(p->link), &relay->rewrite);
    return http_queue(request, relay->status, response);
}

enum MHD_Result http_relay_log(struct http_request *request, struct link **link, bool finite)
{
    struct passing *p = mem_alloc(sizeof(*p));
    *p = (struct passing){.link = *link, .followed = !finite};
    *link = NULL;
    return http_logs_stream(request, &p->stream, pass_body, passing_free, p);
}
