/* See timeparse.h. */
#include "base/timeparse.h"

#include "base/timefmt.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define SECOND_US INT64_C(1000000)
#define TEXT_MAX 64

struct moment {
    struct tm tm;
    int64_t fraction_us;
    bool has_day, has_zone;
    long zone_s; /* east of UTC */
};

static bool take_word(const char **text, const char *word)
{
    bool found = !strncasecmp(*text, word, strlen(word));
    if (found)
        *text += strlen(word);
    return found;
}

/* Changes nothing unless the whole format matches. */
static bool take_fields(const char **text, const char *format, struct tm *tm)
{
    struct tm read = *tm;
    const char *end = strptime(*text, format, &read);
    if (end) {
        *text = end;
        *tm = read;
    }
    return end;
}

static void go_back_a_day(struct tm *tm)
{
    tm->tm_mday--;
    timegm(tm); /* normalizes the date */
}

static bool take_day(const char **text, struct tm *tm)
{
    if (take_word(text, "yesterday")) {
        go_back_a_day(tm);
        return true;
    }
    return take_word(text, "today") ||
           (strspn(*text, "0123456789") == 4 && take_fields(text, "%Y-%m-%d", tm));
}

static bool take_clock(const char **text, struct moment *moment)
{
    struct tm zone = {0};
    if (!take_fields(text, "%H:%M", &moment->tm))
        return false;
    if (take_fields(text, ":%S", &moment->tm) && take_word(text, "."))
        for (int64_t unit = SECOND_US / 10; isdigit((unsigned char)**text); ++*text, unit /= 10)
            moment->fraction_us += (**text - '0') * unit;
    moment->has_zone = take_word(text, " UTC") || take_word(text, "z") || take_fields(text, "%z", &zone);
    moment->zone_s = zone.tm_gmtoff;
    return true;
}

static bool same_reading(const struct tm *a, const struct tm *b)
{
    return a->tm_mday == b->tm_mday && a->tm_hour == b->tm_hour && a->tm_min == b->tm_min;
}

static bool read_moment(const char *text, time_t now, struct moment *out)
{
    struct tm today;
    localtime_r(&now, &today);
    *out =
        (struct moment){.tm = {.tm_year = today.tm_year, .tm_mon = today.tm_mon, .tm_mday = today.tm_mday}};
    out->has_day = take_day(&text, &out->tm);
    bool has_clock = !out->has_day || take_word(&text, " ") || take_word(&text, "T");
    if ((has_clock && !take_clock(&text, out)) || *text || (out->has_zone && !out->has_day))
        return false;
    struct tm normal = out->tm;
    time_t reading = timegm(&normal);
    if (!same_reading(&normal, &out->tm))
        return false; /* such as the 30th of February */
    if (!out->has_day && reading > now + today.tm_gmtoff)
        go_back_a_day(&out->tm);
    return true;
}

/* Returns how often the local clock shows this reading: 0, 1 or 2. */
static int find_local(const struct tm *reading, time_t *out)
{
    int count = 0;
    for (int summer = 0; summer < 2; summer++) {
        struct tm tm = *reading;
        tm.tm_isdst = summer;
        time_t found = mktime(&tm);
        if (tm.tm_isdst == summer && same_reading(&tm, reading)) {
            *out = found;
            count++;
        }
    }
    return count;
}

/* A number without a unit is refused: "14" could as well mean a time of day. */
static bool read_age(const char *text, int64_t *age_us)
{
    char duration[TEXT_MAX];
    size_t len = strcspn(text, " ");
    if (!len || len >= sizeof(duration) || isdigit((unsigned char)text[len - 1]) ||
        (text[len] && strcmp(text + len, " ago") != 0))
        return false;
    snprintf(duration, sizeof(duration), "%.*s", (int)len, text);
    return timefmt_duration(duration, age_us);
}

int timeparse(const char *text, int64_t now_us, int64_t *unix_us, struct err *err)
{
    int64_t age_us = 0;
    struct moment moment;
    if (!strcmp(text, "now") || read_age(text, &age_us)) {
        *unix_us = now_us - age_us;
        return 0;
    }
    tzset();
    if (!read_moment(text, (time_t)(now_us / SECOND_US), &moment))
        return err_set(err, ERR_BAD_REQUEST, "\"%.*s\" is not a time; use a form such as " TIMEPARSE_EXAMPLES,
                       TEXT_MAX, text);
    time_t seconds = timegm(&moment.tm) - moment.zone_s;
    int count = moment.has_zone ? 1 : find_local(&moment.tm, &seconds);
    if (count != 1)
        return err_set(err, ERR_BAD_REQUEST,
                       "daylight saving time %s the local time \"%s\"; give the date and the offset, as in "
                       "2026-10-25T02:30+02:00",
                       count ? "repeats" : "skips", text);
    *unix_us = seconds * SECOND_US + moment.fraction_us;
    return 0;
}
