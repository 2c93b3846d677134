/* See millionths.h. */
#include "base/millionths.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define WHOLE_DIGITS_MAX 9 /* so that clients which read JSON numbers as doubles lose nothing */

static size_t count_digits(const char *text, const char *end)
{
    size_t count = 0;
    while (text + count < end && text[count] >= '0' && text[count] <= '9')
        count++;
    return count;
}

bool millionths_parse(int64_t *out, const char *text, size_t len)
{
    const char *end = text + len;
    bool negative = len && *text == '-';
    text += negative || (len && *text == '+');
    size_t digits = count_digits(text, end);
    if (!digits || digits > WHOLE_DIGITS_MAX)
        return false;
    int64_t value = 0;
    while (digits--)
        value = value * 10 + (*text++ - '0') * MILLIONTHS_ONE;
    if (text < end && (*text++ != '.' || text == end || text + count_digits(text, end) != end))
        return false;
    for (int64_t place = MILLIONTHS_ONE / 10; text < end; place /= 10)
        value += (*text++ - '0') * place;
    *out = negative ? -value : value;
    return true;
}

bool millionths_parse_with_unit(int64_t *out, const char *text, const char *unit)
{
    size_t len = strspn(text, "+-.0123456789");
    return !strcmp(text + len, unit) && millionths_parse(out, text, len);
}

char *millionths_print(char out[MILLIONTHS_TEXT_MAX], int64_t value)
{
    uint64_t size = value < 0 ? -(uint64_t)value : (uint64_t)value;
    int len = snprintf(out, MILLIONTHS_TEXT_MAX, "%s%" PRIu64 ".%06" PRIu64, value < 0 ? "-" : "",
                       size / MILLIONTHS_ONE, size % MILLIONTHS_ONE);
    while (out[len - 1] == '0')
        len--;
    out[len - (out[len - 1] == '.')] = '\0';
    return out;
}
