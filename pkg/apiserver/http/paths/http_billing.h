/*
 * GET /katena/v1/billing/NAME (billing/report.h). Every user may ask; RBAC decides what the response has.
 *
 *   usage    takes from, to, by, namespace and prices
 *   verify
 */
#ifndef KATENA_HTTP_BILLING_H
#define KATENA_HTTP_BILLING_H

#include "http/http_internal.h"

enum MHD_Result http_billing_run(struct http_request *request);

#endif
