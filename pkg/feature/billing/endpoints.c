/*
 * GET /katena/v1/billing/NAME (billing/report.h). Every user may ask; RBAC decides what the response has.
 *
 *   usage    takes from, to, by, namespace and prices
 *   verify
 */
#include "http/extension.h"

#include "base/timefmt.h"
#include "billing/report.h"
#include "codec/json.h"
#include "object/names.h"

static int read_time(struct api_exchange *x, const char *name, int64_t *time_s)
{
    const char *text = exchange_argument(x, name, "");
    int64_t time_us = *time_s * 1000000;
    if (*text && !timefmt_parse(text, &time_us))
        return err_set(&x->err, ERR_BAD_REQUEST, "%s: must be a time in RFC 3339 format", name);
    *time_s = time_us / 1000000;
    return 0;
}

static int read_name(struct api_exchange *x, const char *name, const char **out)
{
    struct name_faults faults = {0};
    *out = exchange_argument(x, name, "");
    return !**out || name_check_dns_subdomain(&faults, *out)
               ? 0
               : err_set(&x->err, ERR_BAD_REQUEST, "%s: must be a valid name", name);
}

static int report(struct api_exchange *x)
{
    const char *by = exchange_argument(x, "by", "namespace");
    struct report_query query = {
        .user = &x->user, .period = {0, TIMEFMT_LAST_S}, .by_owner = !strcmp(by, "owner")};
    if (read_time(x, "from", &query.period.from_s) || read_time(x, "to", &query.period.to_s) ||
        read_name(x, "namespace", &query.namespace) || read_name(x, "prices", &query.prices))
        return x->err.code;
    if (!query.by_owner && strcmp(by, "namespace") != 0)
        return err_set(&x->err, ERR_BAD_REQUEST, "by: must be namespace or owner");
    if (query.period.to_s < query.period.from_s)
        return err_set(&x->err, ERR_BAD_REQUEST, "to: must not be before from");
    json_t *result = NULL;
    return billing_report(x->server, &query, &result, &x->err) ?: exchange_reply(x, result);
}

static int verify(struct api_exchange *x)
{
    json_t *result = NULL;
    return billing_verify(x->server, &x->user, &result, &x->err) ?: exchange_reply(x, result);
}

static const struct api_endpoint endpoints[] = {
    {"GET", "billing", "usage", report,
     .flags = ENDPOINT_ANY_USER | ENDPOINT_ON_THREAD | ENDPOINT_READS_CHAIN},
    {"GET", "billing", "verify", verify,
     .flags = ENDPOINT_ANY_USER | ENDPOINT_ON_THREAD | ENDPOINT_READS_CHAIN},
    {0},
};

const struct api_extension billing_extension = {.endpoints = endpoints};
