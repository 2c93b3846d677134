/* Serves the dashboard's static files and its API. See http_dashboard.h. */
#include "http/paths/http_dashboard.h"

#include "base/mem.h"
#include "codec/json.h"
#include "dashboard/files.h"
#include "dashboard/partition_log.h"
#include "dashboard/views.h"
#include "diagnosis/diagnosis.h"
#include "request/quorum.h"

#include <assert.h>
#define ZLIB_CONST
#include <zlib.h>

#define WINDOW_GZIP (15 + 16)

bool http_dashboard_handles(const struct http_request *request)
{
    return request->route.what == ROUTE_PAGE || request->route.what == ROUTE_PAGE_VIEW;
}

static enum MHD_Result reply_not_found(struct http_request *request)
{
    err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    return http_reply_err(request);
}

/* ---- files ---- */

/* Nothing comes from elsewhere or goes there, no text becomes markup or code, and no other page frames it. */
static const char *const guards[][2] = {
    {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                                "connect-src 'self'; base-uri 'none'; form-action 'none'; "
                                "frame-ancestors 'none'; require-trusted-types-for 'script'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
};

static struct MHD_Response *constant(const void *bytes, size_t len)
{
    return MHD_create_response_from_buffer(len, (void *)(uintptr_t)bytes, MHD_RESPMEM_PERSISTENT);
}

static struct MHD_Response *unpacked(const struct page_file *file)
{
    unsigned char *bytes = mem_alloc(file->len);
    z_stream z = {.next_in = file->gzip,
                  .avail_in = (uInt)file->gzip_len,
                  .next_out = bytes,
                  .avail_out = (uInt)file->len};
    int rc = inflateInit2(&z, WINDOW_GZIP) ?: inflate(&z, Z_FINISH);
    assert(rc == Z_STREAM_END);
    inflateEnd(&z);
    return MHD_create_response_from_buffer(file->len, bytes, MHD_RESPMEM_MUST_FREE);
}

static enum MHD_Result reply_file(struct http_request *request)
{
    const char *name = *request->route.name ? request->route.name : "index.html";
    const struct page_file *file = page_files;
    while (file->name && strcmp(file->name, name) != 0)
        file++;
    if (!file->name || (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0))
        return reply_not_found(request);
    bool known = !strcmp(http_header(request, "If-None-Match") ?: "", file->tag);
    bool packed = http_reads_gzip(request);
    struct MHD_Response *response = known    ? constant("", 0)
                                    : packed ? constant(file->gzip, file->gzip_len)
                                             : unpacked(file);
    if (packed)
        http_tell_gzip(response);
    MHD_add_response_header(response, "Content-Type", file->type);
    MHD_add_response_header(response, "ETag", file->tag);
    for (size_t i = 0; i < sizeof(guards) / sizeof(*guards); i++)
        MHD_add_response_header(response, guards[i][0], guards[i][1]);
    return http_queue(request, known ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_OK, response);
}

/* ---- views ---- */

static const char *argument(struct http_request *request, const char *name)
{
    return http_argument(request, name) ?: "";
}

static json_t *self(struct http_request *request, const struct visible_objects *sight)
{
    (void)request;
    return view_self(sight);
}

static json_t *problems(struct http_request *request, const struct visible_objects *sight)
{
    return view_problems(sight, argument(request, "namespace"));
}

/* It waits for peers and for other diagnoses, so it has a thread of its own and none of the worker pool. */
static int diagnose(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    json_auto_t *value =
        diagnosis_run(&(struct visible_objects){request->http->server, &user}, argument(request, "resource"),
                      argument(request, "namespace"), argument(request, "name"), &request->err);
    if (!value)
        return request->err.code;
    json_dump_buf(&work->body, value);
    return 0;
}

static json_t *partition(struct http_request *request)
{
    const char *namespace = argument(request, "namespace");
    mem_auto char *report = quorum_report(request->http->server, *namespace ? namespace : NULL);
    return json_pack("{ss* ss}", "message", report, "node", request->http->server->node_name);
}

static json_t *search(struct http_request *request, const struct visible_objects *sight)
{
    return view_search(sight, http_kinds(request), argument(request, "text"));
}

static json_t *history(struct http_request *request, const struct visible_objects *sight)
{
    const struct resource_key key = {argument(request, "group"), argument(request, "resource"),
                                     argument(request, "namespace"), argument(request, "name")};
    return view_history(sight, &key, argument(request, "from"), &request->err);
}

static json_t *chain(struct http_request *request, const struct visible_objects *sight)
{
    json_t *value = view_chain(sight, &request->err);
    if (value)
        json_object_set_new(value, "cuts", partition_log_read(request->http->cuts));
    return value;
}

static const struct question {
    const char *method, *name;
    json_t *(*at_once)(struct http_request *request);
    json_t *(*aside)(struct http_request *request, const struct visible_objects *sight);
} questions[] = {
    {"POST", "link", http_session_link, NULL},
    {"POST", "session", NULL, http_session_begin},
    {"DELETE", "session", NULL, http_session_end},
    {"GET", "marks", NULL, http_graphs_marks},
    {"GET", "self", NULL, self},
    {"GET", "partition", partition, NULL},
    {"GET", "troubles", NULL, problems},
    {"GET", "search", NULL, search},
    {"GET", "history", NULL, history},
    {"GET", "chain", NULL, chain},
};

static const struct question *question_of(const struct http_request *request)
{
    for (size_t i = 0; i < sizeof(questions) / sizeof(*questions); i++)
        if (!strcmp(questions[i].method, request->method) && !strcmp(questions[i].name, request->route.name))
            return &questions[i];
    return NULL;
}

static void work_out(struct http_request *request)
{
    const struct question *question = question_of(request);
    const struct api_user user = api_identity_user(request->who);
    json_auto_t *value =
        question->at_once ? question->at_once(request)
                          : question->aside(request, &(struct visible_objects){request->http->server, &user});
    if (value)
        json_dump_buf(&request->answer.body, value);
    http_meet_done(request);
}

enum MHD_Result http_dashboard_run(struct http_request *request)
{
    if (request->route.what == ROUTE_PAGE)
        return reply_file(request);
    if (!strcmp(request->method, "GET") && !strcmp(request->route.name, "watch"))
        return http_watches_run(request);
    if (!strcmp(request->method, "GET") && !strcmp(request->route.name, "usage"))
        return http_graphs_usage_run(request);
    if (!strcmp(request->method, "GET") && !strcmp(request->route.name, "diagnosis"))
        return http_work_run(request, diagnose);
    const struct question *question = question_of(request);
    if (!question)
        return reply_not_found(request);
    if (question->at_once)
        work_out(request);
    else if (!http_offload_begin(request, work_out, false))
        return http_reply_err(request);
    return http_meet_wait(request) ? http_dashboard_resume(request) : MHD_YES;
}

enum MHD_Result http_dashboard_resume(struct http_request *request)
{
    if (request->work)
        return http_work_resume(request);
    http_offload_end(request);
    if (request->watches)
        return http_watches_reply(request);
    if (request->err.code)
        return http_reply_err(request);
    struct buf body = request->answer.body;
    return http_reply(request, MHD_HTTP_OK, "application/json", &body);
}
