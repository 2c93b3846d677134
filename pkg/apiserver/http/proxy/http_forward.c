/* See http_forward.h. */
#include "http/proxy/http_forward.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/member_address.h"
#include "codec/json.h"
#include "http/proxy/http_relay.h"
#include "http/proxy/node_link.h"

#include <string.h>
#include <strings.h>

#define FORWARDED_BY "Katena-Forwarded-By" /* the node that passed a request on */

struct http_forward {
    char *node;
    bool upgrade;
    char *path;
    struct buf head; /* of the request to the other node */
    struct link *link;
    int status;      /* of the answer */
    struct buf body; /* unless the answer is a stream */
};

/* ---- what is passed on ---- */

static enum MHD_Result put_argument(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct buf *out = cls;
    (void)kind;
    buf_putc(out, memchr(out->data, '?', out->len) ? '&' : '?');
    url_put_encoded(out, name);
    buf_putc(out, '=');
    url_put_encoded(out, value ? value : "");
    return MHD_YES;
}

static char *make_path(struct http_request *request)
{
    struct buf path = BUF_INIT;
    buf_puts(&path, "/api/v1/namespaces/");
    url_put_encoded(&path, request->route.namespace);
    buf_puts(&path, "/pods/");
    url_put_encoded(&path, request->route.name);
    buf_printf(&path, "/%s", request->route.subresource);
    MHD_get_connection_values(request->mhd, MHD_GET_ARGUMENT_KIND, put_argument, &path);
    return buf_steal(&path);
}

/* What an upgrade is agreed on by. */
static enum MHD_Result put_upgrade_header(void *cls, enum MHD_ValueKind kind, const char *name,
                                          const char *value)
{
    static const char *const names[] = {"Upgrade", "Sec-WebSocket-Key", "Sec-WebSocket-Version",
                                        "Sec-WebSocket-Protocol", "X-Stream-Protocol-Version"};
    (void)kind;
    for (size_t i = 0; value && i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcasecmp(name, names[i]) == 0)
            http_put_header(cls, names[i], value);
    }
    return MHD_YES;
}

/* The user for whom the other node is asked. */
static void put_identity(struct buf *out, const struct api_identity *who)
{
    http_put_header(out, "Impersonate-User", who->name);
    if (*who->uid)
        http_put_header(out, "Impersonate-Uid", who->uid);
    for (size_t i = 0; i < who->group_count; i++) {
        bool implied = !strcmp(who->groups[i], "system:authenticated") ||
                       !strcmp(who->groups[i], "system:unauthenticated");
        if (!implied)
            http_put_header(out, "Impersonate-Group", who->groups[i]);
    }
    const char *key;
    json_t *values, *value;
    size_t i;
    json_object_foreach(who->extra, key, values)
    {
        struct buf name buf_auto = BUF_INIT;
        buf_puts(&name, "Impersonate-Extra-");
        url_put_encoded(&name, key);
        json_array_foreach(values, i, value) http_put_header(out, buf_str(&name), json_or_empty_(value));
    }
}

int http_forward_new(struct http_forward **out, struct http_request *request, const char *node, bool upgrade)
{
    const char *by = http_header(request, FORWARDED_BY);
    if (by)
        return err_set(&request->err, ERR_UNAVAILABLE,
                       "node %.253s forwarded the request for pod %s to this node, but the pod is on node %s",
                       by, request->route.name, node);
    if (http_check_identity(request->who, &request->err))
        return request->err.code;
    struct http_forward *f = mem_zalloc(sizeof(*f));
    const char *agent = http_header(request, "User-Agent");
    f->node = mem_strdup(node);
    f->upgrade = upgrade;
    f->path = make_path(request);
    buf_printf(&f->head, "%s %s HTTP/1.1\r\nConnection: %s\r\n", request->method, f->path,
               upgrade ? "Upgrade" : "close");
    http_put_header(&f->head, "Host", node);
    http_put_header(&f->head, FORWARDED_BY, request->http->server->node_name);
    if (agent)
        http_put_header(&f->head, "User-Agent", agent);
    put_identity(&f->head, request->who);
    if (upgrade)
        MHD_get_connection_values(request->mhd, MHD_HEADER_KIND, put_upgrade_header, &f->head);
    if (strcmp(request->method, "GET") != 0)
        buf_puts(&f->head, "Content-Length: 0\r\n");
    buf_puts(&f->head, "\r\n");
    *out = f;
    return 0;
}

void http_forward_free(struct http_forward *f)
{
    if (!f)
        return;
    link_free(f->link);
    buf_free(&f->head);
    buf_free(&f->body);
    free(f->node);
    free(f->path);
    free(f);
}

/* ---- asking ---- */

/* kubectl prints a Status without a reason as it is: "Error from server: …". */
static void answer_failure(struct http_forward *f, const char *address, const struct err *err)
{
    mem_auto char *message = f->upgrade
                                 ? mem_printf("error dialing backend: %s", err->message)
                                 : mem_printf("Get \"https://%s%s\": %s", address, f->path, err->message);
    f->status = err->code == ERR_TIMEOUT ? MHD_HTTP_GATEWAY_TIMEOUT : MHD_HTTP_BAD_GATEWAY;
    json_auto_t *status = json_pack("{s:s, s:s, s:{}, s:s, s:s, s:i}", "kind", "Status", "apiVersion", "v1",
                                    "metadata", "status", "Failure", "message", message, "code", f->status);
    buf_clear(&f->body);
    json_dump_buf(&f->body, status);
    log_info("http", "node %s: %s", f->node, err->message);
}

static bool is_stream(const struct http_forward *f)
{
    return f->link && f->status == (f->upgrade ? MHD_HTTP_SWITCHING_PROTOCOLS : MHD_HTTP_OK);
}

void http_forward_ask(struct http_forward *f, struct api_server *server)
{
    char address[NODE_LINK_ADDRESS_MAX] = "";
    struct err err = {0};
    int rc = node_link_address(address, server, f->node, &err);
    if (rc && member_address(address, sizeof(address), server, f->node))
        rc = 0; /* an agent's server may have no Node */
    if (!rc)
        rc = node_link_open(&f->link, server, f->node, address, &err);
    if (!rc)
        rc = link_ask(f->link, &f->head, &f->status, &err);
    if (!rc && !is_stream(f))
        rc = link_read_body(f->link, &f->body, &err);
    if (rc)
        answer_failure(f, address, &err);
    if (rc || !is_stream(f)) {
        link_free(f->link);
        f->link = NULL;
    }
}

/* ---- answering ---- */

enum MHD_Result http_forward_reply(struct http_request *request, struct http_forward *f, bool finite)
{
    if (!is_stream(f))
        return http_reply(request, f->status, "application/json", &f->body);
    return f->upgrade ? http_upgrade_relay(request, &f->link) : http_relay_log(request, &f->link, finite);
}
