/* CronJobs. Time zones are those of this host. */
#include "kind/groups/batch_job.h"
#include "kind/table/table_internal.h"

#include "base/timezone.h"
#include "codec/json.h"
#include "object/schedule.h"

#include <string.h>
#include <strings.h>

#define NAME_MAX_OF_JOBS 52 /* a Job's name has the minute behind it */

static void check_schedule(struct field_errors *errors, const struct where *at, const char *text)
{
    struct schedule schedule;
    struct err err = {0};
    if (!*text)
        error_required(errors, at, "");
    else if (strstr(text, "TZ"))
        error_invalid_text(errors, at, text,
                           "cannot use TZ or CRON_TZ in schedule, use timeZone field instead");
    else if (schedule_parse(&schedule, text, &err))
        error_invalid_text(errors, at, text, err.message);
}

static void check_zone(struct field_errors *errors, const struct where *at, const json_t *value)
{
    const char *name = json_or_empty_(value);
    struct timezone_info *zone = NULL;
    struct err err = {0};
    if (!*name)
        error_invalid_text(errors, at, name, "timeZone must be nil or non-empty string");
    else if (!strcasecmp(name, "Local"))
        error_invalid_text(
            errors, at, name,
            "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones");
    else if (timezone_open(&zone, name, &err))
        error_invalid_text(errors, at, name, err.message);
    timezone_free(zone);
}

static void check_job_template(struct field_errors *errors, const struct where *at, const json_t *template)
{
    static const char *const unset[] = {"nil", "false", NULL};
    const json_t *spec = json_object_get(template, "spec");
    const struct where *spec_at = AT(at, "spec");
    check_job_spec(errors, spec_at, spec);
    if (json_object_get(spec, "selector"))
        error_invalid(errors, AT(spec_at, "selector"), json_object_get(spec, "selector"),
                      "`selector` will be auto-generated");
    if (json_bool_at(spec, "manualSelector"))
        error_not_supported(errors, AT(spec_at, "manualSelector"), "true", unset);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const policies[] = {"Allow", "Forbid", "Replace", NULL};
    static const char *const counts[] = {"startingDeadlineSeconds", "successfulJobsHistoryLimit",
                                         "failedJobsHistoryLimit"};
    const json_t *spec = json_object_get(object, "spec"), *zone = json_object_get(spec, "timeZone");
    const json_t *old_zone = json_at(old, "spec", "timeZone");
    const struct where *at = AT(NULL, "spec"), *metadata = AT(NULL, "metadata");
    const char *name = json_str_or_empty(object, "metadata", "name");
    if (!old && strlen(name) > NAME_MAX_OF_JOBS)
        error_invalid_text(errors, AT(metadata, "name"), name, "must be no more than 52 characters");
    check_schedule(errors, AT(at, "schedule"), text_at(spec, "schedule"));
    if (zone && !(old_zone && json_equal(zone, old_zone)))
        check_zone(errors, AT(at, "timeZone"), zone);
    for (size_t i = 0; i < sizeof(counts) / sizeof(counts[0]); i++)
        check_not_negative(errors, AT(at, counts[i]), json_object_get(spec, counts[i]));
    check_enum(errors, AT(at, "concurrencyPolicy"), text_at(spec, "concurrencyPolicy"), policies);
    check_job_template(errors, AT(at, "jobTemplate"), json_object_get(spec, "jobTemplate"));
}

static json_t *cell_suspend(const struct table__call *call)
{
    return json_string(json_bool_at(call->object, "spec", "suspend") ? "True" : "False");
}

static json_t *cell_last(const struct table__call *call)
{
    buf_auto struct buf out = BUF_INIT;
    const json_t *last = json_at(call->object, "status", "lastScheduleTime");
    if (last)
        table__put_age(&out, last, call->now_us);
    else
        buf_puts(&out, "<none>");
    return table__text(&out);
}

static const struct table__function cells[] = {
    {"cron_suspend", cell_suspend},
    {"cron_last", cell_last},
    {NULL, NULL},
};

KIND_RULES(batch_cron_job) = {
    .name = name_check_dns_subdomain,
    .validate = validate,
    .warn = warn_of_job_template,
    .cells = cells,
};
