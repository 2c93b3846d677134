/*
 * String formats: the OpenAPI formats that stand for another type, and those that an expression can validate
 * a string against: format.dns1123Label().validate(name). A value's len is the pattern length that its cost
 * is computed from.
 */
#include "cel/function_internal.h"

#include "object/custom/format.h"
#include "object/names.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <strings.h>

#define DATE_LEN 10

/* In either alphabet. */
static bool parse_base64(struct cel_run *run, struct cel_value *out, const char *text)
{
    size_t room = strlen(text), len;
    unsigned char *bytes = cel__alloc(run, room);
    int alphabet = strpbrk(text, "-_") ? sodium_base64_VARIANT_URLSAFE : sodium_base64_VARIANT_ORIGINAL;
    if (sodium_base642bin(bytes, room, text, room, "\r\n", &len, NULL, alphabet))
        return false;
    *out = CEL__VALUE(CEL_BYTES, .len = len, .text = (char *)bytes);
    return true;
}

static int64_t unit_in_words(const char *word, size_t len)
{
    static const struct {
        char sign[3], stem[6];
        int64_t nanos;
    } units[] = {
        {"ns", "nano", 1},
        {"us", "micro", 1000},
        {"ms", "milli", 1000000},
        {"s", "sec", CEL__NANOS},
        {"m", "min", 60 * CEL__NANOS},
        {"h", "hour", 3600 * CEL__NANOS},
        {"hr", "hour", 3600 * CEL__NANOS},
        {"d", "day", 86400 * CEL__NANOS},
        {"w", "week", 604800 * CEL__NANOS},
        {"wk", "week", 604800 * CEL__NANOS},
    };
    for (size_t i = 0; i < CEL__COUNT(units); i++)
        if ((len == strlen(units[i].sign) && !strncasecmp(word, units[i].sign, len)) ||
            !strncasecmp(word, units[i].stem, strlen(units[i].stem)))
            return units[i].nanos;
    return 0;
}

/* OpenAPI's durations may also be "3d" or "2 weeks and 1 hour". */
static bool parse_duration_in_words(struct cel_value *out, char *text)
{
    bool found = false;
    *out = CEL__VALUE(CEL_DURATION, .natural = 0);
    while (*(text += strcspn(text, "0123456789"))) {
        uint64_t count = strtoull(text, &text, 10);
        size_t len = 0;
        for (text += strspn(text, " \t\n\f\r"); isalpha((unsigned char)text[len]);)
            len++;
        int64_t unit = unit_in_words(text, len);
        out->natural = cel_cost_sum(out->natural, cel_cost_product(count, unit));
        found |= unit > 0;
    }
    return found && out->integer >= 0;
}

static bool parse_date_or_time(struct cel_run *run, struct cel_value *out, char *text)
{
    for (char *letter = text; (letter = strpbrk(letter, "tz"));)
        *letter = (char)toupper(*letter);
    return cel__parse_timestamp(out,
                                strlen(text) == DATE_LEN ? cel__printf(run, "%sT00:00:00Z", text) : text);
}

struct cel_value cel__from_format(struct cel_run *run, struct cel_value string, enum cel_kind kind)
{
    struct cel_value value;
    char *text = cel__c_string(run, string);
    if (kind == CEL_BYTES)
        return parse_base64(run, &value, text) ? value
                                               : cel_error(run, "Invalid byte formatted string %s", text);
    if (kind == CEL_TIMESTAMP)
        return parse_date_or_time(run, &value, text)
                   ? value
                   : cel_error(run, "Invalid date-time formatted string %s", text);
    bool parsed = cel__parse_duration(&value, text) || parse_duration_in_words(&value, text);
    return parsed ? value : cel_error(run, "Invalid duration %s", text);
}

/* Name, length as a pattern, check. */
#define FORMATS(X)                                                                      \
    X(dns1123Label, 30, .check = name_check_dns_label)                                  \
    X(dns1123Subdomain, 60, .check = name_check_dns_subdomain)                          \
    X(dns1035Label, 30, .check = name_check_dns1035_label)                              \
    X(dns1123LabelPrefix, 30, .check = name_check_dns_label, .is_prefix = true)         \
    X(dns1123SubdomainPrefix, 60, .check = name_check_dns_subdomain, .is_prefix = true) \
    X(dns1035LabelPrefix, 30, .check = name_check_dns1035_label, .is_prefix = true)     \
    X(qualifiedName, 60, .check = name_check_label_key)                                 \
    X(labelValue, 40, .check = name_check_label_value)                                  \
    X(uri, 1103, .fault = cel__url_fault)                                               \
    X(uuid, 70, .misfit = "does not match the UUID format")                             \
    X(byte, 84, .misfit = "invalid base64")                                             \
    X(date, 71, .misfit = "invalid date")                                               \
    X(datetime, 71, .misfit = "invalid datetime")
#define AS_INDEX(name, ...) FORMAT_##name,
#define AS_FORMAT(name, ...) {#name, __VA_ARGS__},
#define AS_OVERLOAD(name, ...) {"format." #name, {0}, CEL_T(FORMAT), constant, .variant = FORMAT_##name},

enum { FORMATS(AS_INDEX) };

static const struct format {
    const char *name;
    uint32_t pattern_len;
    bool is_prefix; /* of a generated name, so it may end with a dash */
    name_check *check;
    const char *(*fault)(struct cel_run *run, struct cel_value string);
    const char *misfit; /* what is said, where it is a format of schemas, too */
} formats[] = {FORMATS(AS_FORMAT)};

static struct cel_value value_of(const struct format *format)
{
    return CEL__VALUE(CEL_FORMAT, .len = format->pattern_len, .opaque = format);
}

static struct cel_value constant(const struct cel__call *call)
{
    return value_of(&formats[call->variant]);
}

static struct cel_value named(const struct cel__call *call)
{
    for (size_t i = 0; i < CEL__COUNT(formats); i++)
        if (cel__is(call->args[0], formats[i].name))
            return cel__some(call->run, value_of(&formats[i]));
    return CEL__NONE;
}

static struct cel_value validate(const struct cel__call *call)
{
    const struct format *format = call->args[0].opaque;
    struct cel_value string = call->args[1];
    struct name_faults faults = {0};
    if (format->check) {
        char *name = cel__c_string(call->run, string);
        if (format->is_prefix && string.len > 1 && name[string.len - 1] == '-')
            memcpy(name + string.len - 2, "a", 2);
        format->check(&faults, name);
    } else if (format->misfit) {
        if (!format_fits(format->name, cel__c_string(call->run, string), string.len))
            faults.texts[faults.count++] = format->misfit;
    } else if ((faults.texts[0] = format->fault(call->run, string))) {
        faults.count = 1;
    }
    struct cel_value list = cel__container(call->run, CEL_LIST, faults.count);
    for (size_t i = 0; i < faults.count; i++)
        cel__append(call->run, &list, cel__str(faults.texts[i]));
    return list.len ? cel__some(call->run, list) : CEL__NONE;
}

const struct cel__overload cel__formats[] = {
    {"format.named", {T_STRING}, T_OPTIONAL(CEL_T(FORMAT)), .function = named},
    {".validate", {CEL_T(FORMAT), T_STRING}, T_OPTIONAL(T_LIST(T_STRING)), validate, .price = PRICE_VALIDATE},
    FORMATS(AS_OVERLOAD){0},
};
