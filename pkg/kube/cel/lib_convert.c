/* Conversions: int(), string(), timestamp() and the like. Strings are parsed and formatted as in Go. */
#include "cel/function_internal.h"

#include "codec/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static struct cel_value refused(struct cel_run *run, struct cel_value from, enum cel_kind to)
{
    return cel_error(run, "type conversion error from '%s' to '%s'", cel__kind_name(from.kind),
                     cel__kind_name(to));
}

/* Go's %g: the fewest digits that read back as the number. */
static const char *real_text(struct cel_run *run, double real)
{
    if (!isfinite(real))
        return isnan(real) ? "NaN" : real > 0 ? "+Inf" : "-Inf";
    char text[32];
    int decimals = 0;
    for (; decimals < 17; decimals++) {
        cel__spend(run, 16);
        snprintf(text, sizeof(text), "%.*e", decimals, real);
        if (strtod(text, NULL) == real)
            break;
    }
    int exponent = (int)strtol(strchr(text, 'e') + 1, NULL, 10);
    if (exponent < -4 || exponent >= 6)
        return cel__dup(run, text, strlen(text));
    return cel__printf(run, "%.*f", decimals > exponent ? decimals - exponent : 0, real);
}

struct cel_value cel__to_string(struct cel_run *run, struct cel_value value)
{
    switch (value.kind) {
    case CEL_STRING:
    case CEL_ERROR:
        return value;
    case CEL_NULL:
        return cel__str("null");
    case CEL_BOOL:
        return cel__str(value.truth ? "true" : "false");
    case CEL_INT:
        return cel__str(cel__printf(run, "%" PRId64, value.integer));
    case CEL_UINT:
        return cel__str(cel__printf(run, "%" PRIu64, value.natural));
    case CEL_DOUBLE:
        return cel__str(real_text(run, value.real));
    case CEL_BYTES:
        cel__spend(run, value.len / 16);
        return utf8_is_valid(value.text, value.len)
                   ? cel__string(value.text, value.len)
                   : cel__fault("invalid UTF-8 in bytes, cannot convert to string");
    case CEL_DURATION:
    case CEL_TIMESTAMP:
        return cel__time_string(run, value);
    case CEL_TYPE:
        return cel__str(cel__kind_name(value.integer));
    default:
        return refused(run, value, CEL_STRING);
    }
}

const char *cel__shown(struct cel_run *run, struct cel_value value)
{
    struct cel_value text = cel__to_string(run, value);
    return text.kind == CEL_STRING ? cel__printf(run, "%.*s", (int)text.len, text.text)
                                   : cel__kind_name(value.kind);
}

static bool parse_bool(struct cel_value *out, const char *text)
{
    static const char words[][6] = {"0",     "1",    "f",     "t",    "F",     "T",
                                    "false", "true", "False", "True", "FALSE", "TRUE"};
    for (size_t i = 0; i < CEL__COUNT(words); i++) {
        *out = cel__bool(i % 2);
        if (!strcmp(text, words[i]))
            return true;
    }
    return false;
}

static bool parse_number(struct cel_value *out, const char *text, enum cel_kind kind)
{
    char *end;
    if (!isgraph((unsigned char)*text) || (kind == CEL_UINT && !isdigit((unsigned char)*text)))
        return false;
    errno = 0;
    if (kind == CEL_DOUBLE) {
        *out = cel__double(strtod(text, &end));
        return !*end && !(errno && isinf(out->real)) && !strpbrk(text, "(") &&
               !strpbrk(text, "xX") == !strpbrk(text, "pP");
    }
    *out = kind == CEL_INT ? cel__int(strtoll(text, &end, 10)) : cel__uint(strtoull(text, &end, 10));
    return !*end && !errno;
}

static struct cel_value from_string(struct cel_run *run, struct cel_value string, enum cel_kind kind)
{
    if (kind == CEL_BYTES)
        return CEL__VALUE(CEL_BYTES, .len = string.len, .text = string.text);
    const char *text = cel__c_string(run, string);
    struct cel_value value;
    bool parsed = kind == CEL_BOOL        ? parse_bool(&value, text)
                  : kind == CEL_DURATION  ? cel__parse_duration(&value, text)
                  : kind == CEL_TIMESTAMP ? cel__parse_timestamp(&value, text)
                                          : parse_number(&value, text, kind);
    return parsed ? value : refused(run, string, kind);
}

static struct cel_value to_int(struct cel_value value)
{
    if (value.kind == CEL_DOUBLE ? !(fabs(value.real) < 0x1p63) : value.kind == CEL_UINT && value.integer < 0)
        return cel__fault("integer overflow");
    return cel__int(value.kind == CEL_DOUBLE ? (int64_t)value.real : value.integer);
}

static struct cel_value to_uint(struct cel_value value)
{
    if (value.kind == CEL_DOUBLE ? !(value.real >= 0 && value.real < 0x1p64) : value.integer < 0)
        return cel__fault("unsigned integer overflow");
    return cel__uint(value.kind == CEL_DOUBLE ? (uint64_t)value.real : value.natural);
}

/* The variant is the kind of the result. */
static struct cel_value convert(const struct cel__call *call)
{
    struct cel_value value = call->args[0];
    if (value.kind == call->variant || call->variant == CEL_DYN)
        return value;
    if (value.kind == CEL_STRING)
        return from_string(call->run, value, call->variant);
    switch (call->variant) {
    case CEL_INT:
        return to_int(value);
    case CEL_UINT:
        return to_uint(value);
    case CEL_DOUBLE:
        return cel__double(value.kind == CEL_INT ? (double)value.integer : (double)value.natural);
    case CEL_TIMESTAMP:
        return cel__timestamp(value.integer, 0, 0);
    default:
        return cel__to_string(call->run, value);
    }
}

static struct cel_value type_of(const struct cel__call *call)
{
    return CEL__VALUE(CEL_TYPE, .integer = call->args[0].kind);
}

#define CONVERSION(name, from, to)                                   \
    {                                                                \
        name, {CEL_T(from)}, CEL_T(to), convert, .variant = CEL_##to \
    }

const struct cel__overload cel__conversions[] = {
    CONVERSION("bool", BOOL, BOOL),
    CONVERSION("bool", STRING, BOOL),
    CONVERSION("bytes", BYTES, BYTES),
    {"bytes", {T_STRING}, T_BYTES, convert, PRICE_TO_BYTES, CEL_BYTES},
    CONVERSION("double", DOUBLE, DOUBLE),
    CONVERSION("double", INT, DOUBLE),
    CONVERSION("double", STRING, DOUBLE),
    CONVERSION("double", UINT, DOUBLE),
    CONVERSION("duration", DURATION, DURATION),
    CONVERSION("duration", STRING, DURATION),
    CONVERSION("int", INT, INT),
    CONVERSION("int", DOUBLE, INT),
    CONVERSION("int", DURATION, INT),
    CONVERSION("int", STRING, INT),
    CONVERSION("int", TIMESTAMP, INT),
    CONVERSION("int", UINT, INT),
    CONVERSION("string", STRING, STRING),
    CONVERSION("string", BOOL, STRING),
    {"string", {T_BYTES}, T_STRING, convert, PRICE_FROM_BYTES, CEL_STRING},
    CONVERSION("string", DOUBLE, STRING),
    CONVERSION("string", DURATION, STRING),
    CONVERSION("string", INT, STRING),
    CONVERSION("string", TIMESTAMP, STRING),
    CONVERSION("string", UINT, STRING),
    CONVERSION("timestamp", TIMESTAMP, TIMESTAMP),
    CONVERSION("timestamp", INT, TIMESTAMP),
    CONVERSION("timestamp", STRING, TIMESTAMP),
    CONVERSION("uint", UINT, UINT),
    CONVERSION("uint", DOUBLE, UINT),
    CONVERSION("uint", INT, UINT),
    CONVERSION("uint", STRING, UINT),
    {"dyn", {T_A}, CEL_T(DYN), convert, .variant = CEL_DYN},
    {"type", {T_A}, &(const struct cel_type){CEL_TYPE, .item = T_A}, .function = type_of},
    {0},
};
