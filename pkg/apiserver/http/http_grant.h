/*
 * Revocation of long-running requests (a watch, a followed log, exec, a proxied stream). A grant records what
 * one was authorized by: the service account behind its token, and its RBAC permissions, including those to
 * impersonate. The response ends when one of them is gone.
 *
 * The poller checks all grants shortly after a block that may have revoked something. A watch also checks
 * before each event, so it shows nothing that was written after the revocation.
 *
 * Watches also end when this server is left behind (ledger/readiness.h).
 */
#ifndef KATENA_HTTP_GRANT_H
#define KATENA_HTTP_GRANT_H

#include "http/http_internal.h"

/* Sets request->grant to the rights that the request's method and path take. On the connection's thread, once
 * the stream is open or the connection upgraded. */
void http_grant_begin(struct http_request *request);
/* The same with these rights, which are copied; their user is ignored. */
void http_grant_begin_with(struct http_request *request, const struct rbac_attributes *rights, size_t count);
/* When the request has ended. */
void http_grant_end(struct http_request *request);

/* Cheap while nothing has changed. Any thread, while the request lasts; true for NULL. */
bool http_grant_holds(struct http_grant *grant);

/* For dispatcher_on_revocation. */
void http_grants_on_revocation(void *http);
/* For api_events_add. */
void http_grants_on_ledger_event(void *http, enum ledger_event event);
/* The poller's: ends the answers whose grants no longer hold, if a check is due. http->lock is held, and
 * released meanwhile. */
void http_grants_recheck(struct api_http *http, int64_t now_us);

/* The name that a field selector requires, which the caller frees; "": none. kind may be NULL. */
char *http_selected_name(const char *field_selector, const struct schema_kind *kind);

#endif
