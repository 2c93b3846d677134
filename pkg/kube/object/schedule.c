/* See schedule.h; the grammar is that of Kubernetes' documentation: "CronJob", "Schedule syntax". */
#include "object/schedule.h"

#include "base/mem.h"
#include "base/timefmt.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define HORIZON_S (5 * 366 * 86400LL)

struct field {
    int low, high;
    const char *names; /* three letters each, from low on; NULL: none */
};
static const struct field fields[] = {
    {0, 59, NULL},
    {0, 23, NULL},
    {1, 31, NULL},
    {1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {0, 6, "sunmontuewedthufrisat"},
};

static int read_number(const char *text, const struct field *field, long *out, struct err *err)
{
    for (size_t i = 0; field->names && strlen(text) == 3 && field->names[i]; i += 3) {
        if (!strncasecmp(field->names + i, text, 3)) {
            *out = field->low + (long)i / 3;
            return 0;
        }
    }
    size_t digits = strspn(text, "0123456789");
    if (!digits || digits > 9 || text[digits])
        return err_set(err, ERR_INVALID, "failed to parse int from %s", text);
    *out = strtol(text, NULL, 10);
    return 0;
}

/* The bounds of "*", "?", "a" or "a-b"; a number alone that has a step goes on to the end. */
static int read_range(char *text, const struct field *field, bool stepped, long *low, long *high,
                      struct err *err)
{
    *low = field->low;
    *high = field->high;
    if (!strcmp(text, "*") || !strcmp(text, "?"))
        return 0;
    char *dash = strchr(text, '-');
    if (dash && strchr(dash + 1, '-'))
        return err_set(err, ERR_INVALID, "too many hyphens: %s", text);
    if (dash)
        *dash = '\0';
    int rc = read_number(text, field, low, err);
    if (!rc && dash)
        rc = read_number(dash + 1, field, high, err);
    else if (!rc && !stepped)
        *high = *low;
    return rc;
}

static int check_range(const char *text, const struct field *field, long low, long high, struct err *err)
{
    if (low < field->low)
        return err_set(err, ERR_INVALID, "beginning of range (%ld) below minimum (%d): %s", low, field->low,
                       text);
    if (high > field->high)
        return err_set(err, ERR_INVALID, "end of range (%ld) above maximum (%d): %s", high, field->high,
                       text);
    if (low > high)
        return err_set(err, ERR_INVALID, "beginning of range (%ld) beyond end of range (%ld): %s", low, high,
                       text);
    return 0;
}

static int read_part(const char *text, const struct field *field, uint64_t *bits, struct err *err)
{
    mem_auto char *copy = mem_strdup(text);
    char *slash = strchr(copy, '/');
    long low, high, step = 1;
    if (slash && strchr(slash + 1, '/'))
        return err_set(err, ERR_INVALID, "too many slashes: %s", text);
    if (slash)
        *slash = '\0';
    int rc = read_range(copy, field, slash, &low, &high, err);
    if (!rc && slash)
        rc = read_number(slash + 1, &(struct field){0, 0, NULL}, &step, err);
    if (!rc)
        rc = check_range(text, field, low, high, err);
    if (!rc && !step)
        rc = err_set(err, ERR_INVALID, "step of range should be a positive number: %s", text);
    for (long i = low; !rc && i <= high; i += step)
        *bits |= 1ULL << i;
    return rc;
}

static int read_field(char *text, const struct field *field, uint64_t *bits, bool *any, struct err *err)
{
    char *save = NULL;
    int rc = 0;
    *any = false;
    for (char *part = strtok_r(text, ",", &save); part && !rc; part = strtok_r(NULL, ",", &save)) {
        *any = *any || !strcmp(part, "*") || !strcmp(part, "?");
        rc = read_part(part, field, bits, err);
    }
    return rc;
}

static int read_macro(struct schedule *out, const char *text, struct err *err)
{
    static const char *const macros[][2] = {
        {"@yearly", "0 0 1 1 *"}, {"@annually", "0 0 1 1 *"}, {"@monthly", "0 0 1 * *"},
        {"@weekly", "0 0 * * 0"}, {"@daily", "0 0 * * *"},    {"@midnight", "0 0 * * *"},
        {"@hourly", "0 * * * *"},
    };
    for (size_t i = 0; i < sizeof(macros) / sizeof(macros[0]); i++)
        if (!strcmp(text, macros[i][0]))
            return schedule_parse(out, macros[i][1], err);
    int64_t every_us;
    if (strncmp(text, "@every ", 7) != 0)
        return err_set(err, ERR_INVALID, "unrecognized descriptor: %s", text);
    if (!timefmt_duration(text + 7, &every_us))
        return err_set(err, ERR_INVALID, "failed to parse duration %s", text);
    out->every_s = every_us < 1000000 ? 1 : every_us / 1000000;
    return 0;
}

int schedule_parse(struct schedule *out, const char *text, struct err *err)
{
    *out = (struct schedule){0};
    if (*text == '@')
        return read_macro(out, text, err);
    mem_auto char *copy = mem_strdup(text);
    char *parts[6], *save = NULL;
    int count = 0, rc = 0;
    for (char *part = strtok_r(copy, " \t\n", &save); part; part = strtok_r(NULL, " \t\n", &save), count++)
        if (count < 5)
            parts[count] = part;
    if (count != 5)
        return err_set(err, ERR_INVALID, "expected exactly 5 fields, found %d: [%s]", count, text);
    uint64_t *bits[] = {&out->minutes, &out->hours, &out->days, &out->months, &out->weekdays};
    bool any[5] = {false};
    for (int i = 0; i < 5 && !rc; i++)
        rc = read_field(parts[i], &fields[i], bits[i], &any[i], err);
    out->any_day = any[2];
    out->any_weekday = any[4];
    return rc;
}

static bool is_day(const struct schedule *s, const struct tm *civil)
{
    bool day = s->days >> civil->tm_mday & 1, weekday = s->weekdays >> civil->tm_wday & 1;
    return s->any_day || s->any_weekday ? day && weekday : day || weekday;
}

int64_t schedule_next(const struct schedule *s, const struct timezone_info *zone, int64_t after_s)
{
    if (s->every_s)
        return after_s + s->every_s;
    for (int64_t at = after_s - after_s % 60 + 60; at < after_s + HORIZON_S;) {
        time_t local = at + timezone_offset(zone, at);
        struct tm civil;
        gmtime_r(&local, &civil);
        bool hour = s->months >> (civil.tm_mon + 1) & 1 && is_day(s, &civil) && s->hours >> civil.tm_hour & 1;
        if (hour && s->minutes >> civil.tm_min & 1)
            return at;
        at += hour ? 60 : 3600 - civil.tm_min * 60;
    }
    return 0;
}

static int64_t last_within(const struct schedule *s, const struct timezone_info *zone, int64_t after_s,
                           int64_t now_s)
{
    int64_t last = 0;
    for (int64_t at = after_s; (at = schedule_next(s, zone, at)) && at <= now_s;)
        last = at;
    return last;
}

int64_t schedule_last(const struct schedule *s, const struct timezone_info *zone, int64_t after_s,
                      int64_t now_s, int limit, int *missed)
{
    *missed = 0;
    for (int64_t at = after_s; *missed < limit && (at = schedule_next(s, zone, at)) && at <= now_s;)
        ++*missed;
    if (!*missed)
        return 0;
    if (s->every_s)
        return now_s - (now_s - after_s) % s->every_s;
    /* Looks back further and further, so that a long pause costs no walk through all of it. */
    static const int64_t windows_s[] = {60, 3600, 86400, 32 * 86400LL, 366 * 86400LL};
    for (size_t i = 0; i < sizeof(windows_s) / sizeof(windows_s[0]) && now_s - windows_s[i] > after_s; i++) {
        int64_t last = last_within(s, zone, now_s - windows_s[i], now_s);
        if (last)
            return last;
    }
    return last_within(s, zone, after_s, now_s);
}
