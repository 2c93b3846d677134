/* See record.h. The limits stay below those that Let's Encrypt publishes, which other CAs resemble. As there,
 * renewals are exempt from those that are shared, and do not count for them. */
#include "ingress/acme/record.h"

#include "base/fingerprint.h"
#include "codec/json_texts.h"

#include <libpsl.h>
#include <sys/param.h>

#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define WEEK_S (7 * DAY_S)
#define FIRST_PAUSE_S 60
#define ATTEMPTS_BYTES_MAX (512 << 10)
#define ISSUED_MAX 5000
#define ISSUED_DAYS 30 /* after their expiry */
#define DIGEST_LENGTH 16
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

/* ---- certificates ---- */

static int64_t last_third_of(const json_t *certificate)
{
    const int64_t until_s = json_int_or(0, certificate, "until");
    return until_s - ((until_s - json_int_or(0, certificate, "from")) / 3);
}

int64_t acme_due_at(const json_t *order, const json_t *certificate)
{
    const json_t *host;
    size_t i;
    json_array_foreach(json_at(order, "hosts"), i, host)
    {
        if (!json_has_text(json_at(certificate, "names"), json_or_empty_(host)))
            return 0;
    }
    return last_third_of(certificate);
}

static void digest_of(char out[FINGERPRINT_MAX], const json_t *order)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, json_at(order, "hosts"));
    fingerprint(out, text.data, text.len);
    out[DIGEST_LENGTH] = '\0';
}

json_t *acme_issued(const json_t *record, int64_t now_s)
{
    json_auto_t *stored = parse_member(record, "issued");
    json_t *issued = json_object(), *day;
    const char *digest;
    json_object_foreach(stored, digest, day)
    {
        if (json_integer_value(day) > (now_s / DAY_S) - ISSUED_DAYS)
            json_object_set(issued, digest, day);
    }
    return issued;
}

void acme_issued_add(json_t *issued, const json_t *order, const json_t *certificate)
{
    char digest[FINGERPRINT_MAX];
    digest_of(digest, order);
    if (acme_due_at(order, certificate) &&
        (json_object_size(issued) < ISSUED_MAX || json_object_get(issued, digest)))
        json_set_int(issued, digest, json_int_or(0, certificate, "until") / DAY_S);
}

bool acme_is_renewal(const json_t *issued, const json_t *order)
{
    char digest[FINGERPRINT_MAX];
    digest_of(digest, order);
    return json_object_get(issued, digest);
}

const json_t *acme_if_issued(const json_t *issued, const json_t *order, const json_t *certificate)
{
    char digest[FINGERPRINT_MAX];
    digest_of(digest, order);
    const bool same_day = json_int_or(-1, issued, digest) == json_int_or(0, certificate, "until") / DAY_S;
    return same_day && acme_due_at(order, certificate) ? certificate : NULL;
}

/* ---- attempts ---- */

/* One from the future was made before the clock was set back, and would delay orders for as long. */
static bool counts(const json_t *attempt, int64_t now_s)
{
    const int64_t time_s = json_int_or(0, attempt, "time");
    return time_s > now_s - WEEK_S && time_s < now_s + HOUR_S;
}

json_t *acme_attempt_add(json_t *attempts, const json_t *order, bool renewal, int64_t now_s)
{
    size_t bytes = 0;
    json_array_append_new(attempts, json_pack("{sI sO sO so* ss}", "time", (json_int_t)now_s, "secret",
                                              json_at(order, "secret"), "hosts", json_at(order, "hosts"),
                                              "renewal", renewal ? json_true() : NULL, "error",
                                              "the order has not been completed"));
    for (size_t i = json_array_size(attempts); i--;) {
        bytes += json_dumpb(json_array_get(attempts, i), NULL, 0, JSON_COMPACT) + 1;
        if (bytes > ATTEMPTS_BYTES_MAX || !counts(json_array_get(attempts, i), now_s))
            json_array_remove(attempts, i);
    }
    return json_array_get(attempts, json_array_size(attempts) - 1);
}

/* A CA may date a certificate back so far that it is due at once. */
void acme_attempt_succeed(json_t *attempt, const json_t *certificate, int64_t now_s)
{
    const int64_t halfway_s = now_s + ((json_int_or(0, certificate, "until") - now_s + 1) / 2);
    json_object_del(attempt, "error");
    json_set_int(attempt, "due", MAX(last_third_of(certificate), halfway_s));
}

/* ---- which attempts a limit counts ---- */

static bool has_failed(const json_t *attempt)
{
    return json_at(attempt, "error");
}

/* The registered domain, by the Public Suffix List. */
static const char *domain_of(const char *host)
{
    return psl_registrable_domain(psl_builtin(), host) ?: host;
}

/* names: a set of hosts, or of domains. */
static bool has_any(const json_t *attempt, const json_t *names, bool by_domain)
{
    const json_t *host;
    size_t i;
    json_array_foreach(json_at(attempt, "hosts"), i, host)
    {
        if (json_object_get(names, by_domain ? domain_of(json_or_empty_(host)) : json_or_empty_(host)))
            return true;
    }
    return false;
}

/* An order, prepared for comparing it with many attempts. */
struct wish {
    const json_t *order;
    json_t *hosts, *domains; /* sets */
};

static bool is_of_namespace(const json_t *attempt, const json_t *order)
{
    const char *key = json_str_or_empty(order, "secret");
    return !strncmp(json_str_or_empty(attempt, "secret"), key, strcspn(key, "/") + 1);
}

int64_t acme_last_attempt_at(const json_t *attempts, const json_t *order)
{
    for (size_t i = json_array_size(attempts); i--;)
        if (is_of_namespace(json_array_get(attempts, i), order))
            return json_int_or(0, json_array_get(attempts, i), "time");
    return 0;
}

static bool is_duplicate(const json_t *attempt, const struct wish *wish)
{
    return !has_failed(attempt) && json_equal(json_at(attempt, "hosts"), json_at(wish->order, "hosts"));
}

static bool is_new(const json_t *attempt, const struct wish *wish)
{
    (void)wish;
    return !json_at(attempt, "renewal");
}

static bool is_new_in_domain(const json_t *attempt, const struct wish *wish)
{
    return is_new(attempt, wish) && !has_failed(attempt) && has_any(attempt, wish->domains, true);
}

static bool is_failure_of_namespace(const json_t *attempt, const struct wish *wish)
{
    return is_new(attempt, wish) && has_failed(attempt) && is_of_namespace(attempt, wish->order);
}

struct limit {
    bool (*applies)(const json_t *attempt, const struct wish *wish);
    int64_t count, window_s;
    bool shared; /* a namespace gets two thirds of what the others have left */
    const char *why;
};

static const struct limit duplicates = {is_duplicate, 4, WEEK_S, false,
                                        "4 certificates for these hosts have been issued within a week"};

static const struct limit for_new_hosts[] = {
    {is_new_in_domain, 45, WEEK_S, true,
     "this namespace has had its share of the 45 new certificates that a domain gets within a week"},
    {is_failure_of_namespace, 20, 3 * HOUR_S, false,
     "20 orders of this namespace have failed within three hours"},
    {is_new, 200, 3 * HOUR_S, true,
     "this namespace has had its share of the 200 new orders within three hours"},
};

static int64_t end_of_limit(const struct limit *limit, const json_t *attempts, const struct wish *wish,
                            int64_t now_s)
{
    int64_t left = limit->count, own = 0;
    for (size_t i = json_array_size(attempts); i--;) {
        const json_t *attempt = json_array_get(attempts, i);
        if (!counts(attempt, now_s) || !limit->applies(attempt, wish))
            continue;
        own += limit->shared && is_of_namespace(attempt, wish->order);
        if (own >= 2 * --left)
            return json_int_or(0, attempt, "time") + limit->window_s;
    }
    return 0;
}

/* That limit is against a loop, so it ends when the last certificate is due. Earlier releases did not record
 * when that is. */
static int64_t end_of_duplicates(const json_t *attempts, const struct wish *wish, const json_t *certificate,
                                 int64_t now_s)
{
    const int64_t end_s = end_of_limit(&duplicates, attempts, wish, now_s);
    for (size_t i = json_array_size(attempts); end_s && i--;) {
        const json_t *attempt = json_array_get(attempts, i);
        if (is_duplicate(attempt, wish))
            return MIN(end_s, json_int_or(acme_due_at(wish->order, certificate) ?: end_s, attempt, "due"));
    }
    return end_s;
}

/* A day, but the last third of a short lifetime has to have several attempts. Once it has expired, those get
 * rarer. */
static int64_t longest_pause(const json_t *certificate, int64_t failed_s)
{
    const int64_t until_s = json_int_or(0, certificate, "until"),
                  lifetime_s = until_s - json_int_or(0, certificate, "from");
    return certificate ? MIN(MAX(MAX(lifetime_s / 24, failed_s - until_s), 1), DAY_S) : DAY_S;
}

/* Each failure in a row for one of the hosts makes the pause four times as long. So the first hour has four
 * attempts. */
static int64_t end_of_pause(const json_t *attempts, const struct wish *wish, const json_t *certificate,
                            int64_t now_s, const char **why)
{
    int64_t last_s = 0, pause_s = FIRST_PAUSE_S / 4;
    for (size_t i = json_array_size(attempts); i--;) {
        const json_t *attempt = json_array_get(attempts, i);
        if (!counts(attempt, now_s) || !has_any(attempt, wish->hosts, false))
            continue;
        if (!has_failed(attempt))
            break;
        *why = last_s ? *why : json_str_or_empty(attempt, "error");
        last_s = last_s ?: json_int_or(0, attempt, "time");
        pause_s = MIN(pause_s * 4, DAY_S);
    }
    return last_s ? last_s + MIN(pause_s, longest_pause(certificate, last_s)) : 0;
}

static void delay(int64_t *allowed_s, const char **why, int64_t end_s, const struct limit *limit)
{
    *why = end_s > *allowed_s && !*why ? limit->why : *why;
    *allowed_s = MAX(*allowed_s, end_s);
}

int64_t acme_allowed_at(const json_t *attempts, const json_t *order, bool renewal, const json_t *certificate,
                        int64_t now_s, const char **why)
{
    json_auto_t *hosts = json_object(), *domains = json_object();
    const struct wish wish = {order, hosts, domains};
    const json_t *host;
    size_t i;
    json_array_foreach(json_at(order, "hosts"), i, host)
    {
        json_object_set_new(hosts, json_or_empty_(host), json_true());
        json_object_set_new(domains, domain_of(json_or_empty_(host)), json_true());
    }
    *why = NULL;
    const int64_t paused_s = end_of_pause(attempts, &wish, certificate, now_s, why);
    int64_t allowed_s = MAX(paused_s, now_s);
    delay(&allowed_s, why, end_of_duplicates(attempts, &wish, certificate, now_s), &duplicates);
    for (i = 0; !renewal && i < sizeof(for_new_hosts) / sizeof(*for_new_hosts); i++)
        delay(&allowed_s, why, end_of_limit(&for_new_hosts[i], attempts, &wish, now_s), &for_new_hosts[i]);
    return allowed_s;
}
