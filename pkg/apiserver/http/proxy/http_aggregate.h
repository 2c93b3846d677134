/* Proxies requests to aggregated API servers (aggregator/aggregator.h). On the connection's thread. */
#ifndef KATENA_HTTP_HTTP_AGGREGATE_H
#define KATENA_HTTP_HTTP_AGGREGATE_H

#include "aggregator/offers.h"
#include "http/http_internal.h"

/* Sets request->elsewhere, for one that is such. */
void http_aggregate_find(struct http_request *request);
/* Authorizes one for a resource. Its parameters are for the other server to judge. */
int http_aggregate_prepare(struct http_request *request);
enum MHD_Result http_aggregate_run(struct http_request *request);

/* Puts what those servers offer into the text of a document; false: there are none. */
bool http_aggregate_offers(struct http_request *request, enum offers_document type, struct buf *text);
/* As discovery_group, with what they offer. */
bool http_aggregate_group(struct http_request *request, struct buf *text);

#endif
