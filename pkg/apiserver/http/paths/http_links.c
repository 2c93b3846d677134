/* See http_links.h. */
#include "http/paths/http_links.h"

#include "codec/json.h"
#include "links/links.h"

static int serve_cluster(struct http_work *work)
{
    struct http_request *request = work->request;
    work->type = "application/octet-stream";
    return links_serve(request->http->server->links, &request->body, &work->body, &request->err);
}

static int serve_user(struct http_work *work)
{
    struct http_request *request = work->request;
    struct links *links = request->http->server->links;
    const char *what = request->route.name, *link = http_argument(request, "link");
    struct err err = {ERR_NOT_FOUND, "the server could not find the requested resource"};
    json_auto_t *result = NULL;
    if (!strcmp(what, "identity"))
        result = links_identity(links, &err);
    else if (!strcmp(what, "anchors"))
        result = links_holdings(links, link ?: "", &err);
    else if (!strcmp(what, "verify"))
        result = links_audit(links, link, &err);
    if (!result)
        return err_set(&request->err, err.code, "%s", err.message);
    json_dump_buf(&work->body, result);
    return 0;
}

enum MHD_Result http_links_run(struct http_request *request)
{
    bool from_cluster = request->route.what == ROUTE_LINK;
    if (strcmp(request->method, from_cluster || !strcmp(request->route.name, "identity") ? "POST" : "GET") !=
        0) {
        err_set(&request->err, ERR_METHOD, "the server does not allow this method on the requested resource");
        return http_reply_err(request);
    }
    /* A stranger gets no thread. */
    if (from_cluster && links_authenticate(request->http->server->links, &request->body, &request->err))
        return http_reply_err(request);
    return http_work_run(request, from_cluster ? serve_cluster : serve_user);
}
