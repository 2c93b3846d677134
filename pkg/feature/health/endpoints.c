/* GET /katena/v1/exposure/NODE[?since=TIME] reports on a stolen node (exposure.h). */
#include "health/exposure.h"

#include "base/timefmt.h"
#include "codec/json.h"
#include "health/survey.h"
#include "http/extension.h"

static int get_exposure(struct api_exchange *x)
{
    const char *since = exchange_argument(x, "since", NULL);
    json_auto_t *report = NULL;
    int64_t since_us = 0;
    if (since && (!timefmt_parse(since, &since_us) || since_us <= 0))
        return err_set(&x->err, ERR_BAD_REQUEST, "since must be an RFC 3339 time after 1970");
    int rc = exposure_report(x->server, &x->user, x->name, since_us, &report, &x->err);
    if (!rc)
        json_dump_buf(x->out, report);
    return rc;
}

static void put_metrics(struct api_server *server, bool costly, struct buf *out)
{
    survey_node_metrics(server, out);
    if (costly)
        survey_problem_metrics(server, out);
}

static const struct api_endpoint endpoints[] = {
    {"GET", "exposure", NULL, get_exposure, .flags = ENDPOINT_ON_THREAD},
    {0},
};

const struct api_extension health_extension = {.endpoints = endpoints, .metrics = put_metrics};
