/* Semantic versions, by semver.org 2.0.0. A value's len is that of its text. */
#include "cel/function_internal.h"

#include <errno.h>
#include <stdlib.h>

#define DIGITS "0123456789"
#define IDENTIFIER DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-"

struct version {
    uint64_t numbers[3];
    const char *prerelease; /* NULL: it is a release */
};

/* The parsers return a fault or NULL. */
static const char *parse_number(struct cel_run *run, uint64_t *out, const char *text, size_t index, bool lax)
{
    static const char names[][2][6] = {{"major", "Major"}, {"minor", "Minor"}, {"patch", "Patch"}};
    errno = 0;
    *out = strtoull(text, NULL, 10);
    if (errno || !*text || text[strspn(text, DIGITS)])
        return cel__printf(run, "Invalid character(s) found in %s number %s", names[index][0],
                           cel__quoted(run, cel__str(text)));
    if (!lax && *text == '0' && text[1])
        return cel__printf(run, "%s number must not contain leading zeroes \"%s\"", names[index][1], text);
    return NULL;
}

static const char *check_identifiers(struct cel_run *run, const char *text, bool of_build)
{
    for (size_t len; text; text = text[len] ? text + len + 1 : NULL) {
        len = strcspn(text, ".");
        if (!len)
            return of_build ? "Build meta data is empty" : "Prerelease is empty";
        if (strspn(text, IDENTIFIER) < len)
            return cel__printf(run, "Invalid character(s) found in %s %s",
                               of_build ? "build meta data" : "prerelease",
                               cel__quoted(run, cel__string(text, len)));
        if (!of_build && len > 1 && *text == '0' && strspn(text, DIGITS) == len)
            return cel__printf(run, "Numeric PreRelease version must not contain leading zeroes \"%.*s\"",
                               (int)len, text);
    }
    return NULL;
}

/* lax allows a v in front, zeros before numbers, and missing numbers. */
static const char *parse_version(struct cel_run *run, struct version *out, char *text, bool lax)
{
    if (!*text)
        return "Version string empty";
    char *build = text + (lax && *text == 'v');
    char *prerelease = strsep(&build, "+");
    char *rest = strsep(&prerelease, "-");
    const char *major = strsep(&rest, "."), *minor = strsep(&rest, ".");
    if (!rest && !lax)
        return "No Major.Minor.Patch elements found";
    if (!rest && (build || prerelease))
        return "short version cannot contain PreRelease/Build meta data";
    const char *numbers[] = {major, minor, rest}, *fault = NULL;
    for (size_t i = 0; i < 3 && numbers[i] && !fault; i++)
        fault = parse_number(run, &out->numbers[i], numbers[i], i, lax);
    out->prerelease = prerelease;
    fault = fault ? fault : check_identifiers(run, prerelease, false);
    return fault ? fault : check_identifiers(run, build, true);
}

/* Identifier by identifier: numbers by value and before words, and fewer before more. */
static int compare_prereleases(const char *a, const char *b)
{
    while (*a && *b) {
        size_t a_len = strcspn(a, "."), b_len = strcspn(b, ".");
        bool a_number = strspn(a, DIGITS) == a_len, b_number = strspn(b, DIGITS) == b_len;
        if (a_number != b_number)
            return b_number - a_number;
        int order = a_number && a_len != b_len ? 0 : memcmp(a, b, a_len < b_len ? a_len : b_len);
        if (order || a_len != b_len)
            return order ? CEL__SIGN(order, 0) : CEL__SIGN(a_len, b_len);
        a += a_len + (a[a_len] == '.');
        b += b_len + (b[b_len] == '.');
    }
    return !*b - !*a;
}

int cel__semver_compare(struct cel_run *run, struct cel_value a, struct cel_value b)
{
    const struct version *x = a.opaque, *y = b.opaque;
    cel__spend(run, (a.len + b.len) / 4);
    for (size_t i = 0; i < 3; i++)
        if (x->numbers[i] != y->numbers[i])
            return CEL__SIGN(x->numbers[i], y->numbers[i]);
    if (!x->prerelease || !y->prerelease)
        return !x->prerelease - !y->prerelease;
    return compare_prereleases(x->prerelease, y->prerelease);
}

struct cel_value cel__semver(struct cel_run *run, struct cel_value string, bool lax)
{
    struct version *version = cel__alloc(run, sizeof(*version));
    const char *fault = parse_version(run, version, cel__c_string(run, string), lax);
    return fault ? cel__fault(fault) : CEL__VALUE(CEL_SEMVER, .len = string.len, .opaque = version);
}

static struct cel_value parse(const struct cel__call *call)
{
    return cel__semver(call->run, call->args[0], cel_is_true(call->args[1]));
}

static struct cel_value parses(const struct cel__call *call)
{
    return cel__bool(parse(call).kind != CEL_ERROR);
}

static struct cel_value compare(const struct cel__call *call)
{
    return cel__ordered(cel__semver_compare(call->run, call->args[0], call->args[1]), call->variant);
}

static struct cel_value number(const struct cel__call *call)
{
    return cel__int(((const struct version *)call->args[0].opaque)->numbers[call->variant]);
}

#define T_SEMVER CEL_T(SEMVER)

const struct cel__overload cel__versions[] = {
    {"semver", {T_STRING}, T_SEMVER, parse, .price = PRICE_SCAN},
    {"semver", {T_STRING, T_BOOL}, T_SEMVER, parse, .price = PRICE_SCAN},
    {"isSemver", {T_STRING}, T_BOOL, parses, .price = PRICE_SCAN},
    {"isSemver", {T_STRING, T_BOOL}, T_BOOL, parses, .price = PRICE_SCAN},
    {".isGreaterThan", {T_SEMVER, T_SEMVER}, T_BOOL, compare, .variant = CEL__GREATER},
    {".isLessThan", {T_SEMVER, T_SEMVER}, T_BOOL, compare, .variant = CEL__LESS},
    {".compareTo", {T_SEMVER, T_SEMVER}, T_INT, .function = compare},
    {".major", {T_SEMVER}, T_INT, number, .variant = 0},
    {".minor", {T_SEMVER}, T_INT, number, .variant = 1},
    {".patch", {T_SEMVER}, T_INT, number, .variant = 2},
    {0},
};
