/*
 * Records a request in the audit log (audit/audit.h). Without an audit log, or at the level None, all these
 * functions return at once.
 */
#ifndef KATENA_HTTP_HTTP_AUDIT_H
#define KATENA_HTTP_HTTP_AUDIT_H

#include "http/http_internal.h"

/* Who asks is known, or that nobody is; impersonation comes later. */
void http_audit_begin(struct http_request *request);
/* If it is granted, the request goes on as request->who. */
void http_audit_impersonation(struct http_request *request, bool granted);
/* For admission to add to; borrowed. NULL: nothing is recorded. */
json_t *http_audit_annotations(struct http_request *request);
/* request->answer is about to take the client's form. On the thread that has the request. */
void http_audit_answer(struct http_request *request);
/* The head of the answer leaves; response is NULL for an upgrade. */
void http_audit_head(struct http_request *request, struct MHD_Response *response);
void http_audit_end(struct http_request *request);

/* Records a write that a request has made in process for its user, as an event of its own at the level
 * Metadata at most. On the thread that has the request. */
void http_audit_inner(struct http_request *request, const struct api_request *write,
                      const struct api_response *response);

#endif
