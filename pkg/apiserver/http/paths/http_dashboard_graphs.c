/* Reads the queries of /katena/v1/ui/usage and /katena/v1/ui/marks (docs/operations/graphs.md). */
#include "http/paths/http_dashboard.h"

#include "base/clock.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "dashboard/view_graphs.h"

#define SECOND_US INT64_C(1000000)
#define SELECTOR_MAX 320 /* a kind and a name */

static const char *optional(struct http_request *request, const char *name)
{
    const char *value = http_argument(request, name);
    return value && *value ? value : NULL;
}

/* It ends a second ago, so that all nodes have taken its last sample. */
static int read_window(struct usage_window *out, struct http_request *request)
{
    int64_t span_us;
    if (!timefmt_duration(optional(request, "span") ?: "1h", &span_us) || span_us < 0 ||
        span_us > USAGE_COARSE_SPAN_S * SECOND_US)
        return err_set(&request->err, ERR_BAD_REQUEST, "span must be a duration of at most 24h, such as 15m");
    *out = usage_window_last(span_us / SECOND_US, clock_wall_us() / SECOND_US - 1);
    return 0;
}

static int read_selector(const char **out, struct http_request *request, const char *name)
{
    *out = optional(request, name);
    json_auto_t *utf8 = json_string(*out ?: "");
    if (!utf8 || json_string_length(utf8) > SELECTOR_MAX)
        return err_set(&request->err, ERR_BAD_REQUEST, "%s is not a valid name", name);
    return 0;
}

static int read_query(struct usage_query *q, struct http_request *request)
{
    const char *of = optional(request, "of") ?: "nodes";
    struct err *err = &request->err;
    if (read_window(&q->window, request) || read_selector(&q->node, request, "node") ||
        read_selector(&q->namespace, request, "namespace") || read_selector(&q->pod, request, "pod") ||
        read_selector(&q->owner, request, "owner"))
        return err->code;
    q->subject = !strcmp(of, "pods") ? USAGE_OF_PODS : !strcmp(of, "sum") ? USAGE_OF_POD_SUM : USAGE_OF_NODES;
    if (q->subject == USAGE_OF_NODES && strcmp(of, "nodes") != 0)
        return err_set(err, ERR_BAD_REQUEST, "of must be nodes, pods or sum");
    if (q->subject == USAGE_OF_NODES && q->namespace)
        return err_set(err, ERR_BAD_REQUEST, "a namespace requires of=pods or of=sum");
    if ((q->pod || q->owner) && !q->namespace)
        return err_set(err, ERR_BAD_REQUEST, "pod and owner require a namespace");
    if (q->owner && !strchr(q->owner, '/'))
        return err_set(err, ERR_BAD_REQUEST, "owner must be a kind and a name, such as Deployment/web");
    return 0;
}

static int usage(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    struct usage_query query = {0};
    json_auto_t *value =
        read_query(&query, request) ? NULL : view_usage(request->http->server, &user, query, &request->err);
    if (value)
        json_dump_buf(&work->body, value);
    return request->err.code;
}

enum MHD_Result http_graphs_usage_run(struct http_request *request)
{
    return http_work_run(request, usage);
}

json_t *http_graphs_marks(struct http_request *request, const struct visible_objects *sight)
{
    struct usage_window window = {0};
    if (read_window(&window, request))
        return NULL;
    const struct marks_query query = {window.start_s * SECOND_US, optional(request, "namespace"),
                                      optional(request, "objects")};
    return view_marks(sight->server, sight->user, &query);
}
