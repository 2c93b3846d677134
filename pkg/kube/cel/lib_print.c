/*
 * String formatting: "%s of %d".format([a, b]), as in version 2 of cel-go's library, which writes %f and %e
 * in US notation: 1,234.500000. Functions here append to the run's buffer, and return an error or NULL.
 */
#include "cel/compile_internal.h"

#include "object/quote.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#define KIND(name) (1U << CEL_##name)
#define INTEGERS (KIND(INT) | KIND(UINT))
#define PRECISION_MAX 500

static const struct verb {
    char letters[3];
    uint32_t kinds;
    const char *otherwise;
} verbs[] = {
    {"s", KIND(OPTIONAL) - 1,
     "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, "
     "and timestamps"},
    {"d", INTEGERS, "decimal clause can only be used on integers"},
    {"f", KIND(DOUBLE) | KIND(STRING), "fixed-point clause can only be used on doubles"},
    {"e", KIND(DOUBLE) | KIND(STRING), "scientific clause can only be used on doubles"},
    {"b", INTEGERS | KIND(BOOL), "only integers and bools can be formatted as binary"},
    {"xX", INTEGERS | KIND(STRING) | KIND(BYTES),
     "only integers, byte buffers, and strings can be formatted as hex"},
    {"o", INTEGERS, "octal clause can only be used on integers"},
};

struct reader {
    struct cel_value format;
    size_t at, given, used; /* the last two count arguments */
    const char *fault;
    /* the clause that was read */
    const struct verb *verb;
    char letter;
    int precision;
};

static const char *read_clause(struct cel_run *run, struct reader *r)
{
    const char *text = r->format.text;
    r->precision = 6;
    if (text[r->at] == '.') {
        size_t first = ++r->at;
        for (r->precision = 0; r->at < r->format.len && text[r->at] >= '0' && text[r->at] <= '9'; r->at++)
            if ((r->precision = r->precision * 10 + text[r->at] - '0') > PRECISION_MAX)
                return "error while parsing precision: it is too large";
        if (r->at == r->format.len || r->at == first)
            return "error while parsing precision: could not find end of precision specifier";
    }
    size_t at = r->at;
    r->letter = text[at];
    r->at = cel__next_character(r->format, at);
    for (r->verb = verbs; r->verb < verbs + CEL__COUNT(verbs); r->verb++)
        if (r->letter && strchr(r->verb->letters, r->letter))
            return NULL;
    return cel__printf(run, "unrecognized formatting clause \"%.*s\"", (int)(r->at - at), text + at);
}

/* Appends the text up to the next clause, and reads that. False at the end, and at a fault. */
static bool next_clause(struct cel_run *run, struct reader *r)
{
    while (r->at < r->format.len) {
        const char *p = r->format.text + r->at++, *fault;
        if (*p != '%' || (r->at < r->format.len && p[1] == '%')) {
            r->at += *p == '%';
            cel__put(run, p, 1);
            continue;
        }
        if (r->at == r->format.len)
            r->fault = "unexpected end of string";
        else if (r->used++ == r->given)
            r->fault = cel__printf(run, "index %zu out of range", r->given);
        else if ((fault = read_clause(run, r)))
            r->fault = cel__printf(run, "could not parse formatting clause: %s", fault);
        else
            return true;
        break;
    }
    return false;
}

static const char *misfit(struct cel_run *run, const struct verb *verb, enum cel_kind kind)
{
    return cel__printf(run, "%s, was given %s", verb->otherwise, cel__kind_name(kind));
}

void cel__check_format(struct cel__compiler *c, const struct cel__node *call)
{
    struct reader r = {.format = call->args[0]->value, .given = call->args[1]->count};
    cel__text(c->run);
    while (next_clause(c->run, &r)) {
        const struct cel__node *arg = call->args[1]->args[r.used - 1];
        if (!((r.verb->kinds | KIND(DYN)) & 1U << arg->type->kind)) {
            cel__report(c, arg->at, "error during formatting: %s", misfit(c->run, r.verb, arg->type->kind));
            return;
        }
    }
    if (r.fault)
        cel__report(c, call->at, "%s", r.fault);
    else if (r.used < r.given)
        cel__report(c, call->at, "too many arguments supplied to string.format (expected %zu, got %zu)",
                    r.used, r.given);
}

static void put(struct cel_run *run, const char *text)
{
    cel__put(run, text, strlen(text));
}

static const char *put_value(struct cel_run *run, struct cel_value value);

/* Within lists and maps, values are written as literals. */
static const char *put_literal(struct cel_run *run, struct cel_value value)
{
    bool is_time = value.kind == CEL_TIMESTAMP || value.kind == CEL_DURATION;
    if (value.kind == CEL_DOUBLE && isfinite(value.real)) {
        put(run, cel__printf(run, "%f", value.real));
        return NULL;
    }
    if (!is_time && !cel__is_text(value.kind) && value.kind != CEL_DOUBLE)
        return put_value(run, value);
    struct cel_value text = cel__to_string(run, value);
    if (text.kind == CEL_ERROR)
        return text.text;
    if (is_time)
        put(run, value.kind == CEL_TIMESTAMP ? "timestamp(" : "duration(");
    put(run, value.kind == CEL_BYTES ? "b" : "");
    cel__count_memory(run, text.len * (size_t)4);
    quote_append_n(&run->_text, text.text, text.len);
    put(run, is_time ? ")" : "");
    return NULL;
}

/* Entries are written one by one, taken out of the buffer, and put back in the order of their keys' texts. */
static const char *put_entries(struct cel_run *run, struct cel_value map)
{
    struct cel_value keys = cel__container(run, CEL_LIST, map.len),
                     entries = cel__container(run, CEL_LIST, map.len);
    size_t start = run->_text.len;
    for (struct cel__cursor at = {.of = map}; cel__next(run, &at); run->_text.len = start) {
        const char *fault = put_literal(run, at.key);
        size_t key_len = run->_text.len - start;
        put(run, ":");
        if (fault || (fault = put_literal(run, at.value)))
            return fault;
        const char *entry = cel__dup(run, run->_text.data + start, run->_text.len - start);
        cel__append(run, &keys, cel__string(entry, key_len));
        cel__append(run, &entries, cel__string(entry, run->_text.len - start));
    }
    for (struct cel__cursor at = {.of = cel__sorted(run, entries, keys)}; cel__next(run, &at);) {
        put(run, at.count > 1 ? ", " : "");
        cel__put(run, at.value.text, at.value.len);
    }
    return NULL;
}

static const char *put_items(struct cel_run *run, struct cel_value list)
{
    const char *fault = NULL;
    for (size_t i = 0; !fault && i < list.len; i++) {
        put(run, i ? ", " : "");
        fault = put_literal(run, cel__item(run, list, i));
    }
    return fault;
}

static const char *put_value(struct cel_run *run, struct cel_value value)
{
    if (value.kind != CEL_LIST && value.kind != CEL_MAP) {
        struct cel_value text = cel__to_string(run, value);
        if (text.kind == CEL_ERROR)
            return text.text;
        cel__put(run, text.text, text.len);
        return NULL;
    }
    cel__enter(run);
    put(run, value.kind == CEL_LIST ? "[" : "{");
    const char *fault = value.kind == CEL_LIST ? put_items(run, value) : put_entries(run, value);
    put(run, value.kind == CEL_LIST ? "]" : "}");
    cel__leave(run);
    return fault;
}

static void put_digits(struct cel_run *run, uint64_t number, unsigned base, const char *digits)
{
    if (number >= base)
        put_digits(run, number / base, base, digits);
    cel__put(run, &digits[number % base], 1);
}

static void put_in_base(struct cel_run *run, struct cel_value value, char letter)
{
    const char *digits = letter == 'X' ? "0123456789ABCDEF" : "0123456789abcdef";
    if (cel__is_text(value.kind)) {
        for (size_t i = 0; i < value.len; i++)
            cel__put(run, (char[]){digits[(uint8_t)value.text[i] >> 4], digits[value.text[i] & 15]}, 2);
        return;
    }
    bool negative = value.kind == CEL_INT && value.integer < 0;
    uint64_t number = value.kind == CEL_BOOL ? value.truth : negative ? -value.natural : value.natural;
    put(run, negative ? "-" : "");
    put_digits(run, number, letter == 'b' ? 2 : letter == 'o' ? 8 : 16, digits);
}

static void put_fixed(struct cel_run *run, double magnitude, int precision)
{
    const char *text = cel__printf(run, "%.*f", precision, magnitude);
    for (size_t left = strcspn(text, "."); left--; text++) {
        cel__put(run, text, 1);
        put(run, left && left % 3 == 0 ? "," : "");
    }
    put(run, text);
}

/* With six decimals, whatever the precision is. */
static void put_scientific(struct cel_run *run, double magnitude)
{
    static const char raised[][4] = {"⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹"};
    const char *text = cel__printf(run, "%e", magnitude);
    size_t len = strcspn(text, "e");
    cel__put(run, text, len);
    put(run, "×10");
    put(run, text[len + 1] == '-' ? "⁻" : "");
    for (text += len + 2; *text; text++)
        put(run, raised[*text - '0']);
}

static const char *put_real(struct cel_run *run, const struct reader *r, struct cel_value value)
{
    bool named = value.kind == CEL_STRING;
    if (named && !cel__is(value, "NaN") && !cel__is(value, "Infinity") && !cel__is(value, "-Infinity"))
        return misfit(run, r->verb, value.kind);
    double real = named ? strtod(cel__c_string(run, value), NULL) : value.real;
    put(run, real < 0 ? "-" : "");
    if (!isfinite(real))
        put(run, isnan(real) ? "NaN" : "∞");
    else if (r->letter == 'f')
        put_fixed(run, fabs(real), r->precision);
    else
        put_scientific(run, fabs(real));
    return NULL;
}

static struct cel_value format(const struct cel__call *call)
{
    struct cel_run *run = call->run;
    struct reader r = {.format = call->args[0], .given = call->args[1].len};
    cel__text(run);
    while (next_clause(run, &r)) {
        struct cel_value value = cel__item(run, call->args[1], r.used - 1);
        const char *fault = NULL;
        if (!(r.verb->kinds & 1U << value.kind))
            fault = misfit(run, r.verb, value.kind);
        else if (r.letter == 's' || r.letter == 'd')
            fault = put_value(run, value);
        else if (r.letter == 'f' || r.letter == 'e')
            fault = put_real(run, &r, value);
        else
            put_in_base(run, value, r.letter);
        if (fault)
            return cel_error(run, "error during formatting: %s", fault);
    }
    return r.fault ? cel__fault(r.fault) : cel__text_value(run);
}

const struct cel__overload cel__printing[] = {
    {".format", {T_STRING, CEL_T(LIST)}, T_STRING, format, .price = PRICE_SCAN},
    {0},
};
