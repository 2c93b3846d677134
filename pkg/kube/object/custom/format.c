/* See format.h. Each format is checked by a pattern, a function, or both. */
#include "object/custom/format.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "object/names.h"
#include "pattern/pattern.h"

#include <arpa/inet.h>
#include <assert.h>
#include <ctype.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define HEX "[[:xdigit:]]"
#define UUID(third, fourth) HEX "{8}-?" HEX "{4}-?" third HEX "{3}-?" fourth HEX "{3}-?" HEX "{12}"
#define MAC(group, gap, few, more, most) \
    group "((" gap group "){" few "}|(" gap group "){" more "}|(" gap group "){" most "})"
#define OCTET "0*(25[0-5]|2[0-4]\\d|1?\\d?\\d)"
#define SHADE "\\s*(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)\\s*"
#define DAY "\\d{4}-\\d\\d-\\d\\d"
#define ATOMS "[^][()<>:;@\\\\,.\"\\s]+(\\.[^][()<>:;@\\\\,.\"\\s]+)*"
#define ADDRESS "(" ATOMS "|\"([^\"\\\\]|\\\\.)+\")@(" ATOMS "|\\[[^][]+\\])"
#define LETTER "[a-zA-Z0-9[:^ascii:]]"
#define LABEL LETTER "((" LETTER "|-)*" LETTER ")?"
#define BASE64 "[A-Za-z0-9+/]"
#define UNIT "(?i:(ns|us|µs|μs|ms|s|m|h|hr|d|w|wk)([^a-z]|$)|nano|micro|milli|sec|min|hour|day|week)"

static bool is_ipv6(const char *text)
{
    struct in6_addr address;
    return inet_pton(AF_INET6, text, &address) == 1;
}

/* The pattern knows all of IPv4, and the length of the prefix. */
static bool is_cidr(const char *text)
{
    mem_auto char *address = mem_strndup(text, strcspn(text, "/"));
    return !strchr(address, ':') || is_ipv6(address);
}

/* A path may have what a host may not. */
static bool has_plain_host(const char *uri)
{
    const char *rest = uri + strcspn(uri, ":/");
    if (strncmp(rest, "://", 3) != 0)
        return true;
    return strcspn(rest + 3, " \\^`{|}") >= strcspn(rest + 3, "/?");
}

static bool has_short_labels(const char *text)
{
    for (const char *label = text; *label; label += strspn(label, ".")) {
        size_t len = strcspn(label, ".");
        if (len > 63)
            return false;
        label += len;
    }
    return strlen(text) <= 255;
}

/* Whether it begins with a day that the calendar has. */
static bool has_day(const char *text)
{
    char midnight[TIMEFMT_MAX];
    int64_t unix_us;
    snprintf(midnight, sizeof(midnight), "%.10sT00:00:00Z", text);
    return timefmt_parse(midnight, &unix_us);
}

/* Of ten digits, or of thirteen. */
static bool has_isbn_sum(const char *text)
{
    int count = 0, sum10 = 0, sum13 = 0;
    for (; *text; text++) {
        if (!isalnum((unsigned char)*text))
            continue;
        int digit = *text == 'X' ? 10 : *text - '0';
        sum13 += count % 2 ? 3 * digit : digit;
        sum10 += ++count * digit;
    }
    return count == 10 ? sum10 % 11 == 0 : sum13 % 10 == 0;
}

static bool has_luhn_sum(const char *text)
{
    int count = 0, sum = 0;
    for (size_t i = strlen(text); i-- > 0;) {
        if (!isdigit((unsigned char)text[i]))
            continue;
        int digit = (text[i] - '0') * (count++ % 2 + 1);
        sum += digit / 10 + digit % 10;
    }
    return sum % 10 == 0;
}

static bool is_short_name(const char *text)
{
    return name_check_dns_label(&(struct name_faults){0}, text);
}

static bool is_long_name(const char *text)
{
    return name_check_dns_subdomain(&(struct name_faults){0}, text);
}

static const struct format {
    const char *name;    /* without dashes */
    const char *pattern; /* of the whole text */
    bool (*check)(const char *text);
} formats[] = {
    {"bsonobjectid", HEX "{24}", NULL},
    {"byte", "(" BASE64 "{4})*(" BASE64 "{2}==|" BASE64 "{3}=|" BASE64 "{4})", NULL},
    {"cidr", OCTET "(\\." OCTET "){3}/0*(3[0-2]|[12]?\\d)|[^/]*:[^/]*/0*(12[0-8]|1[01]\\d|\\d?\\d)", is_cidr},
    {"creditcard", "\\D*[1-6](\\D*\\d){12,15}\\D*", has_luhn_sum},
    {"date", DAY, has_day},
    {"datetime", DAY "[Tt]([01]\\d|2[0-3]):[0-5]\\d:[0-5]\\d(.\\d+)?([Zz]|[+-]\\d\\d:\\d\\d)", has_day},
    {"duration", "[+-]?0|.*\\d\\.?\\s*" UNIT ".*", NULL},
    {"email", "\\s*(" ADDRESS "|[^<>]*<" ADDRESS ">)\\s*", NULL},
    {"hexcolor", "#?(" HEX "{3}){1,2}", NULL},
    {"hostname", LABEL "|(" LABEL "\\.)+[a-zA-Z[:^ascii:]]{2,}", has_short_labels},
    {"ipv4", "(::ffff:)?" OCTET "(\\." OCTET "){3}", NULL},
    {"ipv6", NULL, is_ipv6},
    {"isbn", "(\\d[\\s-]*){9}[\\dX]|(\\d[\\s-]*){13}", has_isbn_sum},
    {"isbn10", "(\\d[\\s-]*){9}[\\dX]", has_isbn_sum},
    {"isbn13", "(\\d[\\s-]*){13}", has_isbn_sum},
    {"k8slongname", NULL, is_long_name},
    {"k8sshortname", NULL, is_short_name},
    {"mac",
     MAC(HEX HEX, ":", "5", "7", "19") "|" MAC(HEX HEX, "-", "5", "7", "19") "|" MAC(HEX "{4}", "\\.", "2",
                                                                                     "3", "9"),
     NULL},
    {"password", NULL, NULL},
    {"rgbcolor", "rgb\\(" SHADE "," SHADE "," SHADE "\\)", NULL},
    {"ssn", "\\d{3}[- ]\\d\\d[- ]\\d{4}", NULL},
    {"uri", "\\*|([a-zA-Z][a-zA-Z0-9+.-]*:|/)([^%?[:cntrl:]]|%" HEX HEX ")*(\\?[[:^cntrl:]]*)?",
     has_plain_host},
    {"uuid", UUID(HEX, HEX), NULL},
    {"uuid3", UUID("3", HEX), NULL},
    {"uuid4", UUID("4", "[89abAB]"), NULL},
    {"uuid5", UUID("5", "[89abAB]"), NULL},
};
#define FORMAT_COUNT (sizeof(formats) / sizeof(formats[0]))

static const struct format *find_format(const char *name)
{
    char plain[16] = "";
    for (size_t len = 0; *name && len < sizeof(plain) - 1; name++)
        if (*name != '-')
            plain[len++] = *name;
    for (size_t i = 0; i < FORMAT_COUNT; i++)
        if (!strcmp(formats[i].name, plain))
            return &formats[i];
    return NULL;
}

/* Compiled when it is first needed, and kept. */
static const struct pattern *pattern_of(const struct format *format)
{
    static _Atomic(struct pattern *) compiled[FORMAT_COUNT];
    struct pattern *kept = atomic_load(&compiled[format - formats]);
    if (kept)
        return kept;
    mem_auto char *whole = mem_printf("^(?:%s)$", format->pattern);
    struct pattern *mine = pattern_compile(whole, strlen(whole), NULL);
    assert(mine);
    if (atomic_compare_exchange_strong(&compiled[format - formats], &kept, mine))
        return mine;
    pattern_free(mine);
    return kept;
}

bool format_known(const char *format)
{
    return find_format(format) != NULL;
}

bool format_fits(const char *format, const char *text, size_t len)
{
    const struct format *known = find_format(format);
    if (!known)
        return true;
    if (known->pattern && !pattern_matches(pattern_of(known), text, len))
        return false;
    return !known->check || (strlen(text) == len && known->check(text));
}
