/* Timestamps of the years 1 to 9999 and durations, both to the nanosecond. */
#include "cel/function_internal.h"

#include "base/timefmt.h"
#include "base/timezone.h"
#include "cel/duration.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#define DATE_AND_TIME_LEN 19 /* 2026-01-02T03:04:05 */
#define STEPS_OF_A_FILE 1000

__extension__ typedef __int128 wide;

enum part {
    HOURS,
    MINUTES,
    SECONDS,
    MILLISECONDS,
    YEAR,
    MONTH,
    DAY_OF_YEAR,
    DAY_OF_MONTH,
    DATE,
    DAY_OF_WEEK
};

struct cel_value cel__timestamp(int64_t seconds, uint32_t nanos, int zone_minutes)
{
    if (seconds < CEL__YEAR_ONE_S || seconds > TIMEFMT_LAST_S)
        return cel__fault("timestamp overflow");
    return CEL__VALUE(CEL_TIMESTAMP, .zone_minutes = zone_minutes, .nanos = nanos, .integer = seconds);
}

/* "+01:30", "-8:00", "02:00" */
static bool parse_offset(int *minutes, const char *text)
{
    char *colon, *end;
    long hours = strtol(text, &colon, 10);
    if (colon == text || *colon != ':' || !isdigit((unsigned char)colon[1]))
        return false;
    long rest = strtol(colon + 1, &end, 10);
    if (*end || hours < -99 || hours > 99 || rest > 99)
        return false;
    *minutes = (int)(hours * 60 + (*text == '-' ? -rest : rest));
    return true;
}

/* ".25" of a unit, if that is at *p. */
static int64_t parse_fraction(const char **p, int64_t unit)
{
    wide digits = 0, scale = 1;
    if (**p != '.')
        return 0;
    while (isdigit((unsigned char)*++*p)) {
        if (scale < INT64_MAX) {
            digits = digits * 10 + (**p - '0');
            scale *= 10;
        }
    }
    return (int64_t)(digits * unit / scale);
}

bool cel__parse_timestamp(struct cel_value *out, const char *text)
{
    int64_t us;
    if (strpbrk(text, "tz") || !timefmt_parse(text, &us))
        return false;
    const char *rest = text + DATE_AND_TIME_LEN;
    int64_t nanos = parse_fraction(&rest, CEL__NANOS);
    int minutes = 0;
    parse_offset(&minutes, rest);
    *out = cel__timestamp((us - nanos / 1000) / 1000000, nanos, minutes);
    return true;
}

static int64_t unit_nanos(struct cel_value name)
{
    static const struct {
        char name[4];
        int64_t nanos;
    } units[] = {{"ns", 1},       {"us", 1000},      {"\u00b5s", 1000},      {"\u03bcs", 1000},
                 {"ms", 1000000}, {"s", CEL__NANOS}, {"m", 60 * CEL__NANOS}, {"h", 3600 * CEL__NANOS}};
    for (size_t i = 0; i < CEL__COUNT(units); i++)
        if (cel__is(name, units[i].name))
            return units[i].nanos;
    return 0;
}

bool cel_duration_parse(int64_t *nanos, const char *text)
{
    bool negative = *text == '-';
    const char *p = text + (negative || *text == '+');
    wide total = 0;
    if (!*p)
        return false;
    for (p += !strcmp(p, "0"); *p;) {
        const char *name = p + strspn(p, ".0123456789"), *fraction = p + strspn(p, "0123456789");
        size_t name_len = strcspn(name, ".0123456789");
        int64_t unit = unit_nanos(cel__string(name, name_len));
        if (!unit || !isdigit((unsigned char)p[*p == '.']))
            return false;
        total += (wide)strtoull(p, NULL, 10) * unit + parse_fraction(&fraction, unit);
        if (fraction != name || total > (wide)INT64_MAX + negative)
            return false;
        p = name + name_len;
    }
    *nanos = (int64_t)(negative ? -total : total);
    return true;
}

bool cel__parse_duration(struct cel_value *out, const char *text)
{
    int64_t nanos;
    if (!cel_duration_parse(&nanos, text))
        return false;
    *out = CEL__VALUE(CEL_DURATION, .integer = nanos);
    return true;
}

static const char *fraction_text(struct cel_run *run, long long nanos)
{
    int digits = 9;
    if (!nanos)
        return "";
    for (; nanos % 10 == 0; nanos /= 10)
        digits--;
    return cel__printf(run, ".%0*lld", digits, nanos);
}

struct cel_value cel__time_string(struct cel_run *run, struct cel_value time)
{
    if (time.kind == CEL_DURATION)
        return cel__str(cel__printf(run, "%s%lld%ss", time.integer < 0 ? "-" : "",
                                    llabs(time.integer / CEL__NANOS),
                                    fraction_text(run, llabs(time.integer % CEL__NANOS))));
    char local[TIMEFMT_MAX];
    int minutes = abs(time.zone_minutes);
    timefmt_seconds(local, time.integer + time.zone_minutes * 60);
    const char *zone = minutes ? cel__printf(run, "%c%02d:%02d", time.zone_minutes < 0 ? '-' : '+',
                                             minutes / 60, minutes % 60)
                               : "Z";
    return cel__str(
        cel__printf(run, "%.*s%s%s", (int)strlen(local) - 1, local, fraction_text(run, time.nanos), zone));
}

static wide nanos_of(struct cel_value time)
{
    return time.kind == CEL_DURATION ? time.integer : (wide)time.integer * CEL__NANOS + time.nanos;
}

/* The variant is the sign of the second argument. */
static struct cel_value add(const struct cel__call *call)
{
    struct cel_value a = call->args[0], b = call->args[1];
    wide sum = nanos_of(a) + call->variant * nanos_of(b);
    if (a.kind == b.kind)
        return sum < INT64_MIN || sum > INT64_MAX ? cel__fault("integer overflow")
                                                  : CEL__VALUE(CEL_DURATION, .integer = (int64_t)sum);
    uint32_t nanos = (sum % CEL__NANOS + CEL__NANOS) % CEL__NANOS;
    return cel__timestamp((int64_t)((sum - nanos) / CEL__NANOS), nanos, a.zone_minutes + b.zone_minutes);
}

/* Seconds ahead of UTC, or an error. */
static struct cel_value zone_offset(struct cel_run *run, const char *name, int64_t seconds)
{
    int minutes = 0;
    if (!*name || parse_offset(&minutes, name))
        return cel__int(minutes * 60);
    struct timezone_info *zone;
    cel__spend(run, STEPS_OF_A_FILE);
    if (timezone_open(&zone, name, NULL))
        return cel_error(run, "unknown time zone %s", name);
    int64_t offset = timezone_offset(zone, seconds);
    timezone_free(zone);
    return cel__int(offset);
}

static struct cel_value timestamp_part(const struct cel__call *call)
{
    struct cel_value time = call->args[0];
    struct cel_value offset =
        zone_offset(call->run, call->count > 1 ? cel__c_string(call->run, call->args[1]) : "", time.integer);
    if (offset.kind == CEL_ERROR)
        return offset;
    struct tm tm;
    gmtime_r(&(time_t){time.integer + offset.integer}, &tm);
    const int parts[] = {
        [HOURS] = tm.tm_hour,       [MINUTES] = tm.tm_min,
        [SECONDS] = tm.tm_sec,      [MILLISECONDS] = time.nanos / 1000000,
        [YEAR] = tm.tm_year + 1900, [MONTH] = tm.tm_mon,
        [DAY_OF_YEAR] = tm.tm_yday, [DAY_OF_MONTH] = tm.tm_mday - 1,
        [DATE] = tm.tm_mday,        [DAY_OF_WEEK] = tm.tm_wday,
    };
    return cel__int(parts[call->variant]);
}

static struct cel_value duration_in(const struct cel__call *call)
{
    static const int64_t units[] = {[HOURS] = 3600 * CEL__NANOS,
                                    [MINUTES] = 60 * CEL__NANOS,
                                    [SECONDS] = CEL__NANOS,
                                    [MILLISECONDS] = 1000000};
    return cel__int(call->args[0].integer / units[call->variant]);
}

/* clang-format off */
#define OF_DATE(name, part)                                        \
    {name, {T_TIMESTAMP}, T_INT, timestamp_part, .variant = part}, \
    {name, {T_TIMESTAMP, T_STRING}, T_INT, timestamp_part, .variant = part}
#define OF_CLOCK(name, part) OF_DATE(name, part), {name, {T_DURATION}, T_INT, duration_in, .variant = part}
/* clang-format on */

const struct cel__overload cel__times[] = {
    {"_+_", {T_DURATION, T_TIMESTAMP}, T_TIMESTAMP, add, .variant = 1},
    {"_+_", {T_TIMESTAMP, T_DURATION}, T_TIMESTAMP, add, .variant = 1},
    {"_-_", {T_TIMESTAMP, T_DURATION}, T_TIMESTAMP, add, .variant = -1},
    {"_-_", {T_TIMESTAMP, T_TIMESTAMP}, T_DURATION, add, .variant = -1},
    OF_DATE(".getFullYear", YEAR),
    OF_DATE(".getMonth", MONTH),
    OF_DATE(".getDayOfYear", DAY_OF_YEAR),
    OF_DATE(".getDayOfMonth", DAY_OF_MONTH),
    OF_DATE(".getDate", DATE),
    OF_DATE(".getDayOfWeek", DAY_OF_WEEK),
    OF_CLOCK(".getHours", HOURS),
    OF_CLOCK(".getMinutes", MINUTES),
    OF_CLOCK(".getSeconds", SECONDS),
    OF_CLOCK(".getMilliseconds", MILLISECONDS),
    {0},
};
