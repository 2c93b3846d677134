/* Slow responses that are computed on a dedicated thread, while the connection is suspended. */
#include "http/http_internal.h"

#include "base/mem.h"
#include "base/thread.h"
#include "http/http_share.h"

#include <string.h>

static void *work_main(void *arg)
{
    struct http_work *work = arg;
    int code = work->fn(work);
    if (code && !work->request->err.code)
        err_set(&work->request->err, code, "%s", err_reason(code));
    http_meet_done(work->request); /* from here on the work may be gone */
    return NULL;
}

enum MHD_Result http_work_run(struct http_request *request, int (*fn)(struct http_work *work))
{
    if (http_share_hold(request, HTTP_POOL_WORKERS, 1))
        return http_reply_err(request);
    struct http_work *work = mem_zalloc(sizeof(*work));
    *work = (struct http_work){.request = request, .fn = fn, .type = "application/json"};
    request->work = work;
    http_holds_port(request, true);
    if (thread_start(NULL, THREAD("http-work"), work_main, work, &request->err))
        return http_reply_err(request);
    return http_meet_wait(request) ? http_work_resume(request) : MHD_YES;
}

enum MHD_Result http_work_resume(struct http_request *request)
{
    struct http_work *work = request->work;
    if (request->err.code)
        return http_reply_err(request);
    return http_reply(request, MHD_HTTP_OK, work->type, &work->body);
}

void http_work_free(struct http_work *work)
{
    if (work->body.data)
        explicit_bzero(work->body.data, work->body.cap); /* a join's answer has keys in it */
    buf_free(&work->body);
    free(work);
}
