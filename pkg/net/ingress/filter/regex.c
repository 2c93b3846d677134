/* See regex.h. Each function consumes one part of the expression, and returns false if that is invalid. */
#include "ingress/filter/regex.h"

#include "base/hex.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define WORD LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ_" DIGITS
#define REPEAT_MAX 1000

struct parser {
    const char *at;
    struct buf *out;
    int depth;
    bool repeatable; /* the last part may have a quantifier */
};

static bool is_one_of(char c, const char *set)
{
    return c && strchr(set, c);
}

static bool copy(struct parser *p, size_t len)
{
    buf_append(p->out, p->at, len);
    p->at += len;
    return true;
}

/* ---- characters ---- */

static bool put_literal(struct parser *p, int c)
{
    if (c < 0 || c > UINT8_MAX)
        return false;
    if (is_one_of((char)c, WORD "/%"))
        buf_putc(p->out, (char)c);
    else
        buf_printf(p->out, "\\x%02x", (unsigned)c);
    return true;
}

/* Behind \x. Negative: it is invalid. */
static int take_hex(struct parser *p)
{
    const bool braced = *p->at == '{';
    const char *digits = p->at + braced;
    const size_t len = strspn(digits, DIGITS "abcdefABCDEF");
    uint8_t byte;
    if (braced ? !len || len > 6 || digits[len] != '}' : len < 2)
        return -1;
    p->at += braced ? len + 2 : 2;
    if (braced)
        return (int)strtol(digits, NULL, 16);
    return hex_decode(&byte, 1, (char[]){digits[0], digits[1], '\0'}) ? byte : -1;
}

/* A single digit other than 0 would be a backreference. */
static int take_octal(struct parser *p)
{
    const size_t len = strspn(p->at, "01234567");
    int value = 0;
    if (len == 1 && *p->at != '0')
        return -1;
    for (size_t i = 0; i < len && i < 3; i++)
        value = (value * 8) + (*p->at++ - '0');
    return value;
}

/* A character as itself or as an escape. Negative: there is none. */
static int take_character(struct parser *p)
{
    static const char letters[] = "afnrtv", controls[] = "\a\f\n\r\t\v";
    if (!*p->at || !isascii((unsigned char)*p->at))
        return -1;
    if (*p->at++ != '\\')
        return (unsigned char)p->at[-1];
    const char c = *p->at;
    if (is_one_of(c, "01234567"))
        return take_octal(p);
    if (!c)
        return -1;
    p->at++;
    if (c == 'x')
        return take_hex(p);
    if (strchr(letters, c))
        return controls[strchr(letters, c) - letters];
    return isalnum((unsigned char)c) || !isascii((unsigned char)c) ? -1 : c;
}

static bool quoted(struct parser *p)
{
    const char *start = p->at + 2, *end = strstr(start, "\\E") ?: start + strlen(start);
    p->at = *end ? end + 2 : end;
    for (; start < end; start++) {
        p->repeatable = true;
        if (!isascii((unsigned char)*start) || !put_literal(p, *start))
            return false;
    }
    return true;
}

/* ---- classes ---- */

/* Of an escape such as \d or \p{Greek}; 0: there is none. PCRE2 checks the name. */
static size_t class_escape_length(const char *at)
{
    if (at[0] != '\\' || !is_one_of(at[1], "dDsSwWpP"))
        return 0;
    if (!is_one_of(at[1], "pP"))
        return 2;
    if (at[2] != '{')
        return is_one_of(at[2], "CLMNPSZ") ? 3 : 0;
    const size_t start = at[3] == '^' ? 4 : 3, end = start + strspn(at + start, WORD);
    return end > start && at[end] == '}' ? end + 1 : 0;
}

static bool class_member(struct parser *p)
{
    const size_t escape = class_escape_length(p->at);
    if (escape)
        return copy(p, escape);
    if (!strncmp(p->at, "[:", 2) && strstr(p->at + 2, ":]")) {
        const size_t start = p->at[2] == '^' ? 3 : 2, end = start + strspn(p->at + start, LOWER);
        return end > start && !strncmp(p->at + end, ":]", 2) && copy(p, end + 2);
    }
    const int low = take_character(p);
    if (!put_literal(p, low))
        return false;
    if (p->at[0] != '-' || p->at[1] == ']')
        return true;
    copy(p, 1);
    const int high = take_character(p);
    return high >= low && put_literal(p, high);
}

static bool bracket_class(struct parser *p)
{
    copy(p, p->at[1] == '^' ? 2 : 1);
    do {
        if (!class_member(p))
            return false;
    } while (*p->at != ']');
    return copy(p, 1);
}

/* ---- groups and quantifiers ---- */

static bool open_group(struct parser *p)
{
    const char *at = p->at;
    p->repeatable = false;
    p->depth++;
    if (at[1] != '?')
        return copy(p, 1);
    const size_t name = !strncmp(at, "(?P<", 4) ? 4 : at[2] == '<' ? 3 : 0;
    if (name) {
        const size_t end = name + strspn(at + name, WORD);
        return end > name && at[end] == '>' && copy(p, end + 1);
    }
    size_t end = 2 + strspn(at + 2, "imsU");
    if (at[end] == '-' && is_one_of(at[end + 1], "imsU"))
        end += 1 + strspn(at + end + 1, "imsU");
    p->depth -= at[end] == ')';
    return is_one_of(at[end], ":)") && copy(p, end + 1);
}

/* 0: there is none. A brace that begins none is a literal. */
static size_t quantifier_length(const char *at)
{
    if (is_one_of(*at, "*+?"))
        return 1;
    size_t end = *at == '{' ? 1 + strspn(at + 1, DIGITS) : 0;
    if (end < 2)
        return 0;
    if (at[end] == ',')
        end += 1 + strspn(at + end + 1, DIGITS);
    return at[end] == '}' ? end + 1 : 0;
}

static bool quantifier(struct parser *p, size_t len)
{
    for (size_t i = 0; i + 1 < len; i++)
        if (is_one_of(p->at[i], "{,") && strtol(p->at + i + 1, NULL, 10) > REPEAT_MAX)
            return false;
    if (!p->repeatable)
        return false;
    p->repeatable = false;
    return copy(p, len + (p->at[len] == '?'));
}

static bool part(struct parser *p)
{
    const char *at = p->at;
    if (quantifier_length(at))
        return quantifier(p, quantifier_length(at));
    if (*at == '(')
        return open_group(p);
    if (!strncmp(at, "\\Q", 2))
        return quoted(p);
    p->repeatable = *at != '|';
    if (*at == ')')
        return p->depth-- > 0 && copy(p, 1);
    if (*at == '[')
        return bracket_class(p);
    if (is_one_of(*at, "|.^$"))
        return copy(p, 1);
    if (*at == '\\' && is_one_of(at[1], "AbBz"))
        return copy(p, 2);
    return class_escape_length(at) ? copy(p, class_escape_length(at)) : put_literal(p, take_character(p));
}

const char *ingress_regex_translate(struct buf *out, const char *expression)
{
    struct parser p = {.at = expression, .out = out};
    while (*p.at) {
        const char *start = p.at;
        if (!part(&p))
            return start;
    }
    return p.depth ? expression : NULL;
}
