/* See record.h. The limits stay below those that Let's Encrypt publishes, which other CAs resemble. */
#include "ingress/acme/record.h"

#include "codec/json_texts.h"

#include <sys/param.h>

#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define WEEK_S (7 * DAY_S)
#define FIRST_PAUSE_S 60
#define ATTEMPTS_BYTES_MAX (512 << 10)
#define THUMBPRINT_LENGTH 43

const char *acme_thumbprint(const json_t *record)
{
    const char *text = json_str_or_empty(record, "data", "thumbprint");
    const size_t len = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    return len == THUMBPRINT_LENGTH && !text[len] ? text : NULL;
}

static json_t *parse_member(const json_t *record, const char *name)
{
    const char *text = json_str_or_empty(record, "data", name);
    return json_parse_without_nul(text, strlen(text), NULL);
}

json_t *acme_attempts(const json_t *record)
{
    json_auto_t *attempts = parse_member(record, "attempts");
    return json_is_array(attempts) ? json_incref(attempts) : json_array();
}

json_t *acme_failures(const json_t *record)
{
    json_auto_t *failures = parse_member(record, "failures");
    return json_is_object(failures) ? json_incref(failures) : json_object();
}

/* One from the future was made before the clock was set back, and would delay orders for as long. */
static bool counts(const json_t *attempt, int64_t now_s)
{
    const int64_t time_s = json_int_or(0, attempt, "time");
    return time_s > now_s - WEEK_S && time_s < now_s + HOUR_S;
}

json_t *acme_attempt_add(json_t *attempts, const json_t *order, int64_t now_s)
{
    size_t bytes = 0;
    json_array_append_new(attempts, json_pack("{sI sO sO ss}", "time", (json_int_t)now_s, "secret",
                                              json_at(order, "secret"), "hosts", json_at(order, "hosts"),
                                              "error", "the order has not been completed"));
    for (size_t i = json_array_size(attempts); i--;) {
        bytes += json_dumpb(json_array_get(attempts, i), NULL, 0, JSON_COMPACT) + 1;
        if (bytes > ATTEMPTS_BYTES_MAX || !counts(json_array_get(attempts, i), now_s))
            json_array_remove(attempts, i);
    }
    return json_array_get(attempts, json_array_size(attempts) - 1);
}

/* ---- which attempts a limit counts ---- */

static bool has_failed(const json_t *attempt)
{
    return json_at(attempt, "error");
}

/* The last two labels. Under a suffix such as co.uk, that is stricter than the CA. */
static const char *domain_of(const char *host)
{
    const char *last = strrchr(host, '.'), *dot = last ? memrchr(host, '.', (size_t)(last - host)) : NULL;
    return dot ? dot + 1 : host;
}

static bool shares(const json_t *attempt, const json_t *order, bool by_domain)
{
    const json_t *a, *b;
    size_t i, k;
    json_array_foreach(json_at(attempt, "hosts"), i, a)
    {
        const char *host = json_or_empty_(a);
        json_array_foreach(json_at(order, "hosts"), k, b)
        {
            if (by_domain ? !strcmp(domain_of(host), domain_of(json_or_empty_(b))) : json_equal(a, b))
                return true;
        }
    }
    return false;
}

static bool is_duplicate(const json_t *attempt, const json_t *order)
{
    return !has_failed(attempt) && json_equal(json_at(attempt, "hosts"), json_at(order, "hosts"));
}

static bool is_for_same_domain(const json_t *attempt, const json_t *order)
{
    return !has_failed(attempt) && shares(attempt, order, true);
}

static bool is_failure_of_namespace(const json_t *attempt, const json_t *order)
{
    const char *key = json_str_or_empty(order, "secret");
    return has_failed(attempt) && !strncmp(json_str_or_empty(attempt, "secret"), key, strcspn(key, "/") + 1);
}

static bool is_any(const json_t *attempt, const json_t *order)
{
    (void)attempt;
    (void)order;
    return true;
}

static const struct limit {
    bool (*applies)(const json_t *attempt, const json_t *order);
    size_t count;
    int64_t window_s;
    const char *why;
} limits[] = {
    {is_duplicate, 4, WEEK_S, "4 certificates for these hosts have been issued within a week"},
    {is_for_same_domain, 45, WEEK_S, "45 certificates for this domain have been issued within a week"},
    {is_failure_of_namespace, 20, 3 * HOUR_S, "20 orders of this namespace have failed within three hours"},
    {is_any, 200, 3 * HOUR_S, "200 certificates have been ordered within three hours"},
};

static int64_t end_of_limit(const struct limit *limit, const json_t *attempts, const json_t *order,
                            int64_t now_s)
{
    size_t count = 0;
    for (size_t i = json_array_size(attempts); i--;) {
        const json_t *attempt = json_array_get(attempts, i);
        if (counts(attempt, now_s) && limit->applies(attempt, order) && ++count == limit->count)
            return json_int_or(0, attempt, "time") + limit->window_s;
    }
    return 0;
}

/* Each failure in a row for one of the hosts makes the pause four times as long, up to a day. So the first
 * hour has four attempts. */
static int64_t end_of_pause(const json_t *attempts, const json_t *order, int64_t now_s, const char **why)
{
    int64_t last_s = 0, pause_s = FIRST_PAUSE_S / 4;
    for (size_t i = json_array_size(attempts); i--;) {
        const json_t *attempt = json_array_get(attempts, i);
        if (!counts(attempt, now_s) || !shares(attempt, order, false))
            continue;
        if (!has_failed(attempt))
            break;
        *why = last_s ? *why : json_str_or_empty(attempt, "error");
        last_s = last_s ?: json_int_or(0, attempt, "time");
        pause_s = MIN(pause_s * 4, DAY_S);
    }
    return last_s ? last_s + pause_s : 0;
}

int64_t acme_allowed_at(const json_t *attempts, const json_t *order, int64_t now_s, const char **why)
{
    *why = NULL;
    int64_t allowed_s = MAX(end_of_pause(attempts, order, now_s, why), now_s);
    for (const struct limit *limit = limits; limit < limits + sizeof(limits) / sizeof(*limits); limit++) {
        const int64_t end_s = end_of_limit(limit, attempts, order, now_s);
        *why = end_s > allowed_s && !*why ? limit->why : *why;
        allowed_s = MAX(allowed_s, end_s);
    }
    return allowed_s;
}

int64_t acme_due_at(const json_t *order, const json_t *certificate)
{
    const int64_t from_s = json_int_or(0, certificate, "from"),
                  until_s = json_int_or(0, certificate, "until");
    const json_t *host;
    size_t i;
    json_array_foreach(json_at(order, "hosts"), i, host)
    {
        if (!json_has_text(json_at(certificate, "names"), json_or_empty_(host)))
            return 0;
    }
    return until_s - ((until_s - from_s) / 3);
}
