/* See http_billing.h. */
#include "http/paths/http_billing.h"

#include "base/timefmt.h"
#include "billing/report.h"
#include "codec/json.h"
#include "http/http_share.h"
#include "object/names.h"

static int read_time(struct http_request *request, const char *name, int64_t *time_s, struct err *err)
{
    const char *text = http_argument(request, name) ?: "";
    int64_t time_us = *time_s * 1000000;
    if (*text && !timefmt_parse(text, &time_us))
        return err_set(err, ERR_BAD_REQUEST, "%s: must be a time in RFC 3339 format", name);
    *time_s = time_us / 1000000;
    return 0;
}

static int read_name(struct http_request *request, const char *name, const char **out, struct err *err)
{
    struct name_faults faults = {0};
    *out = http_argument(request, name) ?: "";
    return !**out || name_check_dns_subdomain(&faults, *out)
               ? 0
               : err_set(err, ERR_BAD_REQUEST, "%s: must be a valid name", name);
}

static int report(struct http_request *request, const struct api_user *user, json_t **out, struct err *err)
{
    const char *by = http_argument(request, "by") ?: "namespace";
    struct report_query query = {
        .user = user, .period = {0, TIMEFMT_LAST_S}, .by_owner = !strcmp(by, "owner")};
    if (read_time(request, "from", &query.period.from_s, err) ||
        read_time(request, "to", &query.period.to_s, err) ||
        read_name(request, "namespace", &query.namespace, err) ||
        read_name(request, "prices", &query.prices, err))
        return err->code;
    if (!query.by_owner && strcmp(by, "namespace") != 0)
        return err_set(err, ERR_BAD_REQUEST, "by: must be namespace or owner");
    if (query.period.to_s < query.period.from_s)
        return err_set(err, ERR_BAD_REQUEST, "to: must not be before from");
    return billing_report(request->http->server, &query, out, err);
}

static int answer(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct api_user user = api_identity_user(request->who);
    json_auto_t *result = NULL;
    struct err err;
    int rc = !strcmp(request->route.name, "usage")
                 ? report(request, &user, &result, &err)
                 : billing_verify(request->http->server, &user, &result, &err);
    http_share_hold(request, HTTP_POOL_CHAIN_READERS, 0);
    if (rc)
        return err_set(&request->err, rc, "%s", err.message);
    json_dump_buf(&work->body, result);
    return 0;
}

enum MHD_Result http_billing_run(struct http_request *request)
{
    if (strcmp(request->route.name, "usage") != 0 && strcmp(request->route.name, "verify") != 0)
        err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    else if (!http_share_hold(request, HTTP_POOL_CHAIN_READERS, 1))
        return http_work_run(request, answer);
    return http_reply_err(request);
}
