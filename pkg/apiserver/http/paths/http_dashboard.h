/*
 * The HTTP endpoints of the dashboard (docs/operations/dashboard.md). Its files, below /ui, are public. Its
 * API, below /katena/v1/ui, is open to any authenticated user, since each response contains only what RBAC
 * lets that user see. On the connection's thread.
 */
#ifndef KATENA_HTTP_DASHBOARD_H
#define KATENA_HTTP_DASHBOARD_H

#include "health/visible_objects.h"
#include "http/http_internal.h"

/* ---- http_dashboard.c ---- */

bool http_dashboard_handles(const struct http_request *request);
enum MHD_Result http_dashboard_run(struct http_request *request);
enum MHD_Result http_dashboard_resume(struct http_request *request);

/* ---- http_dashboard_session.c ---- */

/* The token of a request, the caller's; NULL: it has none. */
char *http_bearer_token(struct http_request *request);
/* api_authn_bearer, which also knows the secrets of dashboard/sessions.h. Fills request->own. */
int http_bearer_identify(struct http_request *request, const char *token, struct err *err);
/* Answers, the caller's; NULL with request->err. Those with sight run on a worker. */
json_t *http_session_link(struct http_request *request);
json_t *http_session_begin(struct http_request *request, const struct visible_objects *sight);
json_t *http_session_end(struct http_request *request, const struct visible_objects *sight);

/* ---- http_dashboard_graphs.c ---- */

enum MHD_Result http_graphs_usage_run(struct http_request *request); /* continues with http_work_resume */
json_t *http_graphs_marks(struct http_request *request, const struct visible_objects *sight);

/* ---- http_dashboard_watch.c ---- */

enum MHD_Result http_watches_run(struct http_request *request);
enum MHD_Result http_watches_reply(struct http_request *request);
void http_watches_free(struct http_watches *watches); /* NULL is fine */

#endif
