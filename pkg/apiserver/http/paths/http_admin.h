/*
 * GET lists, and POST adds to, /katena/v1/revocations (request/revocations.h) and /katena/v1/podranges
 * (context/pod_range_settings.h). GET /katena/v1/exposure/NODE[?since=TIME] reports on a stolen node
 * (health/exposure.h).
 */
#ifndef KATENA_HTTP_ADMIN_H
#define KATENA_HTTP_ADMIN_H

#include "http/http_internal.h"

int http_revocations_list(struct http_work *work);
int http_revocations_add(struct http_work *work);
int http_pod_ranges_list(struct http_work *work);
int http_pod_ranges_add(struct http_work *work);
int http_exposure_get(struct http_work *work);

#endif
