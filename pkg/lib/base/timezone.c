/*
 * See timezone.h. A zone file lists the past transitions; a rule at its end, in the format of the variable
 * TZ, gives the later ones.
 */
#include "base/timezone.h"

#include "base/mem.h"
#include "base/subprocess.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ZONES "/usr/share/zoneinfo/"
#define FILE_MAX (1024 * 1024)
#define HEADER 44
#define DAY 86400

/* The day and the time at which clocks change, "M3.5.0/2": the last Sunday of March at two. */
struct change {
    int month, week, weekday;
    int64_t seconds;
};

struct timezone_info {
    size_t count;
    int64_t *times, *offsets; /* from which time on which offset holds */
    int64_t first;            /* before all of them */
    bool has_rule, has_summer;
    int64_t standard, summer;
    struct change begins, ends; /* of summer */
};

void timezone_free(struct timezone_info *zone)
{
    if (!zone)
        return;
    free(zone->times);
    free(zone->offsets);
    free(zone);
}

/* ---- The rule ---- */

static bool skip_name(const char **text)
{
    const char *start = *text;
    if (**text == '<')
        *text += strcspn(*text, ">") + (strchr(*text, '>') != NULL);
    else
        *text += strcspn(*text, "+-,0123456789\n");
    return *text > start;
}

/* "[+-]h[:m[:s]]" */
static int64_t read_time(const char **text)
{
    int64_t sign = **text == '-' ? -1 : 1, total = 0;
    *text += **text == '-' || **text == '+';
    for (int64_t unit = 3600; unit; unit /= 60) {
        char *end;
        total += strtol(*text, &end, 10) * unit;
        *text = end;
        if (*end != ':')
            break;
        ++*text;
    }
    return sign * total;
}

static bool read_change(const char **text, struct change *out)
{
    int used = 0;
    if (sscanf(*text, ",M%2d.%1d.%1d%n", &out->month, &out->week, &out->weekday, &used) != 3 || !used)
        return false;
    *text += used;
    out->seconds = 7200;
    if (**text == '/') {
        ++*text;
        out->seconds = read_time(text);
    }
    return out->month >= 1 && out->month <= 12 && out->week >= 1 && out->week <= 5 && out->weekday < 7;
}

static void read_rule(struct timezone_info *zone, const char *text)
{
    if (!skip_name(&text))
        return;
    zone->standard = -read_time(&text);
    zone->has_rule = true;
    if (*text == '\n' || !skip_name(&text))
        return;
    zone->summer = *text == ',' ? zone->standard + 3600 : -read_time(&text);
    zone->has_summer = read_change(&text, &zone->begins) && read_change(&text, &zone->ends);
}

/* When clocks change in a year, in seconds of the clock before the change. */
static int64_t change_time(const struct change *change, int year)
{
    struct tm first = {.tm_year = year, .tm_mon = change->month - 1, .tm_mday = 1};
    struct tm next = {.tm_year = year, .tm_mon = change->month, .tm_mday = 1};
    int64_t start = timegm(&first), end = timegm(&next);
    int64_t at = start + ((change->weekday - first.tm_wday + 7) % 7 + (change->week - 1) * 7) * (int64_t)DAY;
    return (at >= end ? at - 7 * (int64_t)DAY : at) + change->seconds;
}

static int64_t offset_by_rule(const struct timezone_info *zone, int64_t unix_s)
{
    time_t local = unix_s + zone->standard;
    struct tm civil;
    if (!zone->has_summer || !gmtime_r(&local, &civil))
        return zone->standard;
    int64_t begins = change_time(&zone->begins, civil.tm_year) - zone->standard;
    int64_t ends = change_time(&zone->ends, civil.tm_year) - zone->summer;
    bool summer = begins < ends ? unix_s >= begins && unix_s < ends : unix_s >= begins || unix_s < ends;
    return summer ? zone->summer : zone->standard;
}

int64_t timezone_offset(const struct timezone_info *zone, int64_t unix_s)
{
    if (!zone)
        return 0;
    size_t low = 0, high = zone->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (zone->times[middle] <= unix_s)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == zone->count && zone->has_rule)
        return offset_by_rule(zone, unix_s);
    return low ? zone->offsets[low - 1] : zone->first;
}

/* ---- The file ---- */

static int64_t read_int(const uint8_t *p, size_t size)
{
    uint64_t value = p[0] & 0x80 ? UINT64_MAX : 0;
    for (size_t i = 0; i < size; i++)
        value = value << 8 | p[i];
    return (int64_t)value;
}

/* The counts of a header: UTC and standard marks, leap seconds, changes, types, letters. */
struct counts {
    uint64_t utc, standard, leaps, times, types, letters;
};

static bool read_header(const uint8_t *data, size_t len, struct counts *out)
{
    if (len < HEADER || memcmp(data, "TZif", 4) != 0)
        return false;
    uint64_t *fields[] = {&out->utc, &out->standard, &out->leaps, &out->times, &out->types, &out->letters};
    for (size_t i = 0; i < 6; i++)
        *fields[i] = (uint64_t)read_int(data + 20 + 4 * i, 4) & UINT32_MAX;
    return true;
}

static uint64_t body_size(const struct counts *n, uint64_t time_size)
{
    return n->times * (time_size + 1) + n->types * 6 + n->letters + n->leaps * (time_size + 4) + n->standard +
           n->utc;
}

static bool read_changes(struct timezone_info *zone, const uint8_t *body, const struct counts *n)
{
    const uint8_t *types = body + n->times * 8, *infos = types + n->times;
    zone->times = mem_calloc(n->times + 1, sizeof(*zone->times));
    zone->offsets = mem_calloc(n->times + 1, sizeof(*zone->offsets));
    zone->first = read_int(infos, 4);
    for (; zone->count < n->times; zone->count++) {
        if (types[zone->count] >= n->types)
            return false;
        zone->times[zone->count] = read_int(body + zone->count * 8, 8);
        zone->offsets[zone->count] = read_int(infos + types[zone->count] * (size_t)6, 4);
    }
    return true;
}

int timezone_parse(struct timezone_info **out, const uint8_t *data, size_t len, struct err *err)
{
    struct counts n;
    const char *what = "the file has no time zone of version 2 or later";
    if (!read_header(data, len, &n) || data[4] < '2' || body_size(&n, 4) > len - HEADER)
        return err_set(err, ERR_CORRUPT, "%s", what);
    const uint8_t *second = data + HEADER + body_size(&n, 4);
    size_t left = len - (size_t)(second - data);
    if (!read_header(second, left, &n) || !n.types || body_size(&n, 8) > left - HEADER)
        return err_set(err, ERR_CORRUPT, "%s", what);
    struct timezone_info *zone = mem_zalloc(sizeof(*zone));
    if (!read_changes(zone, second + HEADER, &n)) {
        timezone_free(zone);
        return err_set(err, ERR_CORRUPT, "%s", what);
    }
    size_t rule = HEADER + (size_t)body_size(&n, 8);
    mem_auto char *text = mem_strndup((const char *)second + rule, left - rule);
    if (*text == '\n')
        read_rule(zone, text + 1);
    *out = zone;
    return 0;
}

static bool is_name(const char *name)
{
    return *name && *name != '/' && !strstr(name, "..") &&
           !name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_+-/")];
}

/* The host's file, or else that of the portable installation. */
static FILE *open_zone(const char *name)
{
    mem_auto char *path = mem_printf(ZONES "%s", name), *relative = mem_printf("zoneinfo/%s", name);
    FILE *file = fopen(path, "re");
    mem_auto char *bundled = file ? NULL : subprocess_find_data(relative);
    return bundled ? fopen(bundled, "re") : file;
}

int timezone_open(struct timezone_info **out, const char *name, struct err *err)
{
    *out = NULL;
    if (!strcmp(name, "UTC"))
        return 0;
    FILE *file = is_name(name) ? open_zone(name) : NULL;
    if (!file)
        return err_set(err, ERR_NOT_FOUND, "unknown time zone %s", name);
    mem_auto uint8_t *data = mem_alloc(FILE_MAX);
    size_t len = fread(data, 1, FILE_MAX, file);
    fclose(file);
    return timezone_parse(out, data, len, NULL) ? err_set(err, ERR_NOT_FOUND, "unknown time zone %s", name)
                                                : 0;
}
