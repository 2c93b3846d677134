/* The lexer. The source ends with a NUL, so every rule can look ahead without a bounds check. */
#include "cel/compile_internal.h"

#include "codec/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#define DIGITS "0123456789"
#define HEX_DIGITS DIGITS "abcdefABCDEF"

/* From the beginning of the token up to and with the character at `last`. */
static _Noreturn void unrecognized(struct cel__compiler *c, const struct cel__token *token, const char *last)
{
    const char *start = c->source + token->at;
    if (*last)
        last += utf8_length(last, c->source + c->len - last);
    cel__refuse(c, token->at, "Syntax error: token recognition error at: '%.*s'", (int)(last - start), start);
}

/* Behind the fraction and the exponent that follow the digits of a number, if any do. */
static const char *skip_fraction(const char *p)
{
    if (*p == '.' && isdigit((unsigned char)p[1]))
        p += 1 + strspn(p + 1, DIGITS);
    if (*p != 'e' && *p != 'E')
        return p;
    const char *exponent = p + 1 + (p[1] == '+' || p[1] == '-');
    size_t len = strspn(exponent, DIGITS);
    return len ? exponent + len : p;
}

static const char *lex_number(struct cel__compiler *c, struct cel__token *token, const char *p)
{
    bool hex = p[0] == '0' && p[1] == 'x' && isxdigit((unsigned char)p[2]);
    const char *end = hex ? p + 2 + strspn(p + 2, HEX_DIGITS) : p + strspn(p, DIGITS);
    if (!hex && skip_fraction(end) != end) {
        token->value = cel__double(strtod(p, NULL));
        if (isinf(token->value.real))
            cel__refuse(c, token->at, "invalid double literal");
        return skip_fraction(end);
    }
    bool is_unsigned = *end == 'u' || *end == 'U';
    errno = 0;
    token->value = CEL__VALUE(is_unsigned ? CEL_UINT : CEL_INT, .natural = strtoull(p, NULL, hex ? 16 : 10));
    if (errno && is_unsigned)
        cel__refuse(c, token->at, "invalid uint literal");
    return end + is_unsigned;
}

/* p is behind the backslash. */
static const char *lex_escape(struct cel__compiler *c, const struct cel__token *token, struct buf *out,
                              const char *p, bool bytes)
{
    static const char letters[] = "abfnrtv\\'\"`?", meanings[] = "\a\b\f\n\r\t\v\\'\"`?";
    const char *letter = *p ? strchr(letters, *p) : NULL;
    if (letter) {
        buf_putc(out, meanings[letter - letters]);
        return p + 1;
    }
    bool octal = *p >= '0' && *p <= '3';
    size_t len = octal ? 3 : *p == 'x' || *p == 'X' ? 2 : *p == 'u' ? 4 : *p == 'U' ? 8 : 0;
    if (!len)
        unrecognized(c, token, p);
    p += !octal;
    size_t found = strspn(p, octal ? "01234567" : HEX_DIGITS);
    if (found < len)
        unrecognized(c, token, p + found);
    unsigned long code = strtoul(cel__dup(c->run, p, len), NULL, octal ? 8 : 16);
    if (bytes && len > 3)
        cel__refuse(c, token->at, "unable to unescape string");
    if (code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff))
        cel__refuse(c, token->at, "invalid unicode code point");
    if (bytes)
        buf_putc(out, (char)code);
    else
        utf8_append(out, code);
    return p + len;
}

static const char *lex_string(struct cel__compiler *c, struct cel__token *token, const char *quote,
                              bool bytes, bool raw)
{
    size_t quote_len = quote[1] == *quote && quote[2] == *quote ? 3 : 1;
    struct buf *out = cel__text(c->run);
    const char *p = quote + quote_len;
    while (strncmp(p, quote, quote_len) != 0) {
        if (p == c->source + c->len || (quote_len == 1 && (*p == '\n' || *p == '\r')))
            unrecognized(c, token, p);
        if (*p == '\\' && !raw) {
            p = lex_escape(c, token, out, p + 1, bytes);
        } else if (*p == '\r') {
            buf_putc(out, '\n');
            p += p[1] == '\n' ? 2 : 1;
        } else {
            buf_putc(out, *p++);
        }
    }
    token->value = cel__text_value(c->run);
    token->value.kind = bytes ? CEL_BYTES : CEL_STRING;
    return p + quote_len;
}

static const char *lex_word(struct cel__token *token, const char *start)
{
    const char *end = start;
    while (isalnum((unsigned char)*end) || *end == '_')
        end++;
    struct cel_value word = cel__string(start, end - start);
    if (cel__is(word, "true") || cel__is(word, "false"))
        token->value = cel__bool(*start == 't');
    else if (!cel__is(word, "null"))
        token->kind = cel__is(word, "in") ? TOKEN_SYMBOL : TOKEN_NAME;
    return end;
}

static const char *lex_symbol(struct cel__compiler *c, struct cel__token *token, const char *p)
{
    static const char pairs[][3] = {"==", "!=", "<=", ">=", "&&", "||"};
    token->kind = TOKEN_SYMBOL;
    for (size_t i = 0; i < CEL__COUNT(pairs); i++)
        if (!strncmp(p, pairs[i], 2))
            return p + 2;
    if (!*p || !strchr("<>[]{}().,-!?:+*/%", *p))
        unrecognized(c, token, p + (*p && strchr("=&|", *p)));
    return p + 1;
}

static const char *skip_space(const char *p)
{
    for (;; p += strcspn(p, "\n")) {
        p += strspn(p, " \t\r\n\f");
        if (p[0] != '/' || p[1] != '/')
            return p;
    }
}

struct cel__token cel__lex(struct cel__compiler *c, size_t from)
{
    const char *p = skip_space(c->source + from), *end = p;
    struct cel__token token = {.kind = TOKEN_LITERAL, .at = p - c->source};
    bool bytes = *p == 'b' || *p == 'B', raw = p[bytes] == 'r' || p[bytes] == 'R';
    const char *quote = p + bytes + raw;
    if (token.at == c->len)
        token.kind = TOKEN_END;
    else if (*quote == '"' || *quote == '\'')
        end = lex_string(c, &token, quote, bytes, raw);
    else if (isdigit((unsigned char)p[*p == '.']))
        end = lex_number(c, &token, p);
    else if (isalpha((unsigned char)*p) || *p == '_')
        end = lex_word(&token, p);
    else
        end = lex_symbol(c, &token, p);
    token.len = end - p;
    return token;
}
