/* The options of alerts.h. */
#include "alert/alerts.h"

#include "alert/send.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "health/problem.h"
#include "https/https.h"

#define AFTER_MIN_US 1000000
#define AFTER_MAX_US INT64_C(86400000000)

_Static_assert(PROBLEM_REASONS <= 64, "alert_options.ignored has a bit for each reason");

/* With or without an s behind the scheme. */
static bool is_url(const char *text, const char *scheme)
{
    size_t len = strlen(scheme);
    mem_auto char *host = https_url_host(text);
    return host && !strncmp(text, scheme, len) &&
           (!strncmp(text + len, "://", 3) || !strncmp(text + len, "s://", 4));
}

static int take_ignored(struct alert_options *options, const char *value, struct err *err)
{
    mem_auto char *list = mem_strdup(value);
    char *rest = NULL;
    for (const char *name = strtok_r(list, ", ", &rest); name; name = strtok_r(NULL, ", ", &rest)) {
        enum problem_reason reason = problem_reason_named(name);
        if (reason == PROBLEM_REASONS) {
            buf_auto struct buf all = BUF_INIT;
            for (reason = 0; reason < PROBLEM_REASONS; reason++)
                buf_printf(&all, "%s%s", reason ? ", " : "", problem_reason_name(reason));
            return err_set(err, ERR_INVALID, "takes some of %s", buf_str(&all));
        }
        options->ignored |= UINT64_C(1) << reason;
    }
    return 0;
}

static int take_receiver(struct alert_options *options, const char *value, struct err *err)
{
    if (!is_url(value, "http") && !alert_is_mail_address(value))
        return err_set(err, ERR_INVALID, "takes a URL with http:// or https://, or a mail address");
    if (!alert_format_of(value))
        return err_set(err, ERR_INVALID,
                       "takes json, discord, google-chat, slack, teams or telegram after #format=");
    if (options->receiver_count == ALERT_RECEIVERS_MAX)
        return err_set(err, ERR_INVALID, "may be given %d times", ALERT_RECEIVERS_MAX);
    for (size_t i = 0; i < options->receiver_count; i++)
        if (!strcmp(options->receivers[i], value))
            return 0;
    options->receivers[options->receiver_count++] = value;
    return 0;
}

int alert_options_take(struct alert_options *options, const char *name, const char *value, struct err *err)
{
    if (!strcmp(name, "alerts-after")) {
        bool good = timefmt_duration(value, &options->after_us) && options->after_us >= AFTER_MIN_US &&
                    options->after_us <= AFTER_MAX_US;
        return good ? 0 : err_set(err, ERR_INVALID, "takes a duration from 1s to 24h");
    }
    if (!strcmp(name, "alerts-smtp")) {
        options->smtp = value;
        return is_url(value, "smtp")
                   ? 0
                   : err_set(err, ERR_INVALID,
                             "takes smtp[s]://[USER:PASSWORD@]HOST[:PORT], with %%40 for an @ in USER");
    }
    if (!strcmp(name, "alerts-from")) {
        options->from = value;
        return alert_is_mail_address(value) ? 0 : err_set(err, ERR_INVALID, "takes a mail address");
    }
    return !strcmp(name, "alerts-ignore") ? take_ignored(options, value, err)
                                          : take_receiver(options, value, err);
}
