/*
 * Parses JSON text into jansson's values. jansson's own parser reads a stream character by character. This
 * one works on the text in memory, which makes a write several times cheaper, and its error messages are
 * those of Go's decoder, as the API server's clients expect.
 *
 * As in Go, invalid UTF-8 bytes become U+FFFD.
 */
#include "codec/json.h"

#include "base/mem.h"
#include "codec/json_lean.h"
#include "codec/json_plain.h"
#include "codec/json_size.h"
#include "codec/utf8.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REPLACEMENT "\xef\xbf\xbd"
#define NUMBER_MAX 512 /* digits of one number */
#define MANY_VALUES 50000

struct step {
    const struct step *parent;
    const char *name; /* of the member, not terminated; NULL for an item */
    size_t len;       /* of name, or the item's index */
};

struct parser {
    const char *at;
    const char *end;
    struct buf scratch; /* text with escapes resolved */
    json_t *duplicates; /* NULL: refuse them */
    unsigned depth, depth_max;
    size_t values;
    size_t items, items_max;   /* see JSON_ITEMS_MAX; items_max 0: no limit */
    const char *last, *except; /* of json_parse_beginning; NULL: all is read */
    bool ended;                /* what was asked for is complete */
    bool lean, outline;        /* json_lean.h */
    bool no_nul;               /* refuse U+0000 in values, too */
    bool lenient;              /* duplicates that nobody is told of are none of our business */
    bool dry;                  /* go over the text and make no values: json_true stands for each */
    struct err *err;
};

static json_t *parse_value(struct parser *p, const struct step *step);

/* `invalid character 'x' <where>`, or the end of the text. */
static bool refuse(struct parser *p, const char *where)
{
    if (p->at >= p->end) {
        err_set(p->err, ERR_BAD_REQUEST, "unexpected end of JSON input");
        return false;
    }
    unsigned char c = (unsigned char)*p->at;
    char shown[8];
    if (c == '\'' || c == '"')
        snprintf(shown, sizeof(shown), c == '"' ? "'\"'" : "'\\''");
    else if (c >= ' ' && c < 127)
        snprintf(shown, sizeof(shown), "'%c'", c);
    else if (c == '\n' || c == '\t' || c == '\r')
        snprintf(shown, sizeof(shown), "'\\%c'", c == '\n' ? 'n' : c == '\t' ? 't' : 'r');
    else
        snprintf(shown, sizeof(shown), "'\\x%02x'", c);
    err_set(p->err, ERR_BAD_REQUEST, "invalid character %s %s", shown, where);
    return false;
}

static inline void skip_space(struct parser *p)
{
    while (p->at < p->end && *p->at <= ' ' &&
           (*p->at == ' ' || *p->at == '\n' || *p->at == '\t' || *p->at == '\r'))
        p->at++;
}

/* Four hexadecimal digits. */
static bool parse_hex(struct parser *p, unsigned long *code)
{
    *code = 0;
    for (int i = 0; i < 4; i++, p->at++) {
        char c = p->at < p->end ? *p->at : '\0';
        unsigned digit = c >= '0' && c <= '9'   ? (unsigned)(c - '0')
                         : c >= 'a' && c <= 'f' ? (unsigned)(c - 'a' + 10)
                         : c >= 'A' && c <= 'F' ? (unsigned)(c - 'A' + 10)
                                                : 16;
        if (digit == 16)
            return refuse(p, "in \\u hexadecimal character escape");
        *code = *code << 4 | digit;
    }
    return true;
}

/* Behind "\u". A lone surrogate becomes U+FFFD. */
static bool parse_unicode(struct parser *p)
{
    unsigned long code, low;
    if (!parse_hex(p, &code))
        return false;
    if (code == 0 && p->no_nul) {
        err_set(p->err, ERR_BAD_REQUEST, "invalid character '\\x00' in string literal");
        return false;
    }
    if (code >= 0xd800 && code < 0xdc00 && p->end - p->at >= 6 && p->at[0] == '\\' && p->at[1] == 'u') {
        const char *back = p->at;
        p->at += 2;
        if (!parse_hex(p, &low))
            return false;
        if (low >= 0xdc00 && low < 0xe000) {
            utf8_append(&p->scratch, 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00));
            return true;
        }
        p->at = back;
    }
    utf8_append(&p->scratch, code >= 0xd800 && code < 0xe000 ? 0xfffd : code);
    return true;
}

static bool parse_escape(struct parser *p)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
    p->at++;
    if (p->at < p->end && *p->at == 'u') {
        p->at++;
        return parse_unicode(p);
    }
    const char *found = p->at < p->end && *p->at ? strchr(from, *p->at) : NULL;
    if (!found)
        return refuse(p, "in string escape code");
    buf_putc(&p->scratch, to[found - from]);
    p->at++;
    return true;
}

static bool parse_any_string(struct parser *p, const char **text, size_t *len)
{
    const char *start = ++p->at, *copied = start;
    bool changed = false;
    for (;;) {
        p->at += json_plain_len(p->at, (size_t)(p->end - p->at), 1);
        if (p->at >= p->end || (unsigned char)*p->at < ' ')
            return refuse(p, "in string literal");
        if (*p->at == '"')
            break;
        size_t sequence = *p->at == '\\' ? 0 : utf8_length(p->at, (size_t)(p->end - p->at));
        if (sequence) {
            p->at += sequence;
            continue;
        }
        if (!changed)
            buf_clear(&p->scratch);
        changed = true;
        buf_append(&p->scratch, copied, (size_t)(p->at - copied));
        if (*p->at != '\\') {
            buf_puts(&p->scratch, REPLACEMENT);
            p->at++;
        } else if (!parse_escape(p)) {
            return false;
        }
        copied = p->at;
    }
    if (changed)
        buf_append(&p->scratch, copied, (size_t)(p->at - copied));
    *text = changed ? buf_str(&p->scratch) : start;
    *len = changed ? p->scratch.len : (size_t)(p->at - start);
    p->at++;
    return true;
}

/* The text up to the closing quote, which is taken too. It stands in the input itself unless something in it
 * had to be replaced; then it stands in scratch until the next call. */
static inline bool parse_string(struct parser *p, const char **text, size_t *len)
{
    *text = p->at + 1;
    *len = json_plain_len(*text, (size_t)(p->end - *text), 1);
    if (*text + *len == p->end || (*text)[*len] != '"')
        return parse_any_string(p, text, len);
    p->at += *len + 2;
    return true;
}

static bool is_digit(const struct parser *p)
{
    return p->at < p->end && *p->at >= '0' && *p->at <= '9';
}

static void skip_digits(struct parser *p)
{
    while (is_digit(p))
        p->at++;
}

/* Goes over a number by JSON's grammar; *whole says that it has neither fraction nor exponent. */
static bool scan_number(struct parser *p, bool *whole)
{
    *whole = true;
    if (*p->at == '-')
        p->at++;
    if (!is_digit(p))
        return refuse(p, "in numeric literal");
    if (*p->at == '0')
        p->at++;
    else
        skip_digits(p);
    if (p->at < p->end && *p->at == '.') {
        *whole = false;
        p->at++;
        if (!is_digit(p))
            return refuse(p, "after decimal point in numeric literal");
        skip_digits(p);
    }
    if (p->at < p->end && (*p->at == 'e' || *p->at == 'E')) {
        *whole = false;
        p->at++;
        if (p->at < p->end && (*p->at == '+' || *p->at == '-'))
            p->at++;
        if (!is_digit(p))
            return refuse(p, "in exponent of numeric literal");
        skip_digits(p);
    }
    return true;
}

static json_t *parse_number(struct parser *p)
{
    const char *start = p->at;
    bool whole;
    if (!scan_number(p, &whole))
        return NULL;
    char text[NUMBER_MAX];
    size_t len = (size_t)(p->at - start);
    if (len >= sizeof(text)) {
        err_set(p->err, ERR_BAD_REQUEST, "json: cannot unmarshal number into Go value of type float64");
        return NULL;
    }
    memcpy(text, start, len);
    text[len] = '\0';
    errno = 0;
    long long integer = whole ? strtoll(text, NULL, 10) : 0;
    if (whole && errno == 0)
        return p->dry ? json_true() : json_integer(integer);
    double real = strtod(text, NULL); /* no program here sets a locale */
    if (isinf(real)) {
        err_set(p->err, ERR_BAD_REQUEST, "json: cannot unmarshal number %.64s into Go value of type float64",
                text);
        return NULL;
    }
    return p->dry ? json_true() : json_real(real);
}

static json_t *parse_word(struct parser *p, const char *word, json_t *value)
{
    for (const char *c = word; *c; c++, p->at++) {
        if (p->at < p->end && *p->at == *c)
            continue;
        char where[64];
        snprintf(where, sizeof(where), "in literal %s (expecting '%c')", word, *c);
        refuse(p, where);
        return NULL;
    }
    return value;
}

static void put_path(struct buf *out, const struct step *step)
{
    if (!step)
        return;
    put_path(out, step->parent);
    if (!step->name)
        buf_printf(out, "[%zu]", step->len);
    else
        buf_printf(out, "%s%.*s", out->len ? "." : "", (int)step->len, step->name);
}

/* A member came twice: the last one counts, as in Go, when the caller wants to hear of it. */
static bool report_duplicate(struct parser *p, const struct step *step)
{
    if (json_notes_full(p->duplicates))
        return true;
    buf_auto struct buf path = BUF_INIT;
    put_path(&path, step);
    buf_auto struct buf text = BUF_INIT;
    buf_puts(&text, "duplicate field \"");
    buf_append(&text, buf_str(&path), path.len);
    buf_putc(&text, '"');
    if (!p->duplicates) {
        err_set(p->err, ERR_BAD_REQUEST, "%s", buf_str(&text));
        return false;
    }
    json_note(p->duplicates, text.data, text.len);
    return true;
}

static bool is_name(const struct step *step, const char *name)
{
    return strlen(name) == step->len && memcmp(step->name, name, step->len) == 0;
}

static bool skip_string(struct parser *p);

/* Over an array by its brackets alone, without a look at what is between them. */
static bool skip_array(struct parser *p)
{
    for (size_t open = 0; p->at < p->end;) {
        char c = *p->at;
        if (c == '"') {
            if (!skip_string(p))
                return false;
            continue;
        }
        p->at++;
        open += c == '[';
        if (c == ']' && --open == 0)
            return true;
    }
    return false;
}

/* Of the member whose value comes next. */
static bool is_left_out(const struct parser *p, const struct step *step)
{
    if (p->depth != 2 || p->at == p->end || *p->at != '[' || !step->parent->name)
        return false;
    return is_name(step->parent, "metadata") ? is_name(step, "managedFields")
                                             : p->outline && is_name(step->parent, "spec");
}

/* One `"name": value`, put into object. */
static bool parse_member(struct parser *p, json_t *object, const struct step *parent)
{
    const char *text;
    size_t len;
    if (p->at >= p->end || *p->at != '"')
        return refuse(p, "looking for beginning of object key string");
    if (!parse_string(p, &text, &len))
        return false;
    bool put_together = text == p->scratch.data;
    if (put_together && memchr(text, 0, len)) {
        err_set(p->err, ERR_BAD_REQUEST, "invalid character '\\x00' in object key string");
        return false;
    }
    /* A name that was put together in scratch does not outlive the next string. */
    mem_auto char *kept = put_together ? mem_strndup(text, len) : NULL;
    struct step step = {parent, kept ? kept : text, len};
    if (p->last && p->depth == 2 && is_name(&step, p->except)) {
        p->ended = true;
        return true;
    }
    skip_space(p);
    if (p->at >= p->end || *p->at != ':')
        return refuse(p, "after object key");
    p->at++;
    if (p->lean && is_left_out(p, &step))
        return skip_array(p);
    json_t *value = parse_value(p, &step);
    if (!value)
        return false;
    if (p->last && p->depth == 1 && is_name(&step, p->last))
        p->ended = true;
    if (p->dry)
        return true;
    if (p->lenient)
        return !json_object_setn_new_nocheck(object, step.name, len, value);
    size_t size = json_object_size(object);
    json_object_setn_new_nocheck(object, step.name, len, value);
    return json_object_size(object) > size || report_duplicate(p, &step);
}

static json_t *parse_object(struct parser *p, const struct step *step)
{
    json_t *object = p->dry ? json_true() : json_object();
    p->at++;
    skip_space(p);
    if (p->at < p->end && *p->at == '}') {
        p->at++;
        return object;
    }
    for (;;) {
        skip_space(p);
        if (!parse_member(p, object, step))
            break;
        if (p->ended)
            return object;
        skip_space(p);
        if (p->at < p->end && *p->at == '}') {
            p->at++;
            return object;
        }
        if (p->at >= p->end || *p->at != ',') {
            refuse(p, "after object key:value pair");
            break;
        }
        p->at++;
    }
    json_decref(object);
    return NULL;
}

static json_t *parse_array(struct parser *p, const struct step *parent)
{
    json_t *array = p->dry ? json_true() : json_array();
    p->at++;
    skip_space(p);
    if (p->at < p->end && *p->at == ']') {
        p->at++;
        return array;
    }
    for (size_t i = 0;; i++) {
        struct step step = {parent, NULL, i};
        json_t *item = parse_value(p, &step);
        if (!item)
            break;
        if (!p->dry)
            json_array_append_new(array, item);
        skip_space(p);
        if (p->at < p->end && *p->at == ']') {
            p->at++;
            return array;
        }
        if (p->at >= p->end || *p->at != ',') {
            refuse(p, "after array element");
            break;
        }
        p->at++;
    }
    json_decref(array);
    return NULL;
}

/* Over a string whose text nobody wants. */
static bool skip_string(struct parser *p)
{
    for (p->at++;;) {
        p->at += json_plain_len(p->at, (size_t)(p->end - p->at), 0);
        if (p->at >= p->end || (unsigned char)*p->at < ' ')
            return refuse(p, "in string literal");
        if (*p->at == '"') {
            p->at++;
            return true;
        }
        buf_clear(&p->scratch);
        if (!parse_escape(p))
            return false;
    }
}

static json_t *parse_text(struct parser *p)
{
    if (p->dry)
        return skip_string(p) ? json_true() : NULL;
    const char *text = NULL;
    size_t len = 0;
    return parse_string(p, &text, &len) ? json_stringn_nocheck(text, len) : NULL;
}

static json_t *parse_collection(struct parser *p, const struct step *step)
{
    if (p->depth == p->depth_max) {
        err_set(p->err, ERR_BAD_REQUEST, "exceeded max depth");
        return NULL;
    }
    if (p->items_max && step && !step->name && ++p->items > p->items_max) {
        err_set(p->err, ERR_BAD_REQUEST, JSON_ITEMS_EXCEEDED);
        return NULL;
    }
    p->depth++;
    json_t *value = *p->at == '{' ? parse_object(p, step) : parse_array(p, step);
    p->depth--;
    return value;
}

static json_t *parse_value(struct parser *p, const struct step *step)
{
    /* Such an object passes through a dozen threads, and the heap of each would keep the room for its copies.
     */
    if (++p->values == MANY_VALUES && !p->dry)
        mem_trim();
    skip_space(p);
    char c = p->at < p->end ? *p->at : '\0';
    if (c == '{' || c == '[')
        return parse_collection(p, step);
    if (c == '"')
        return parse_text(p);
    if (c == '-' || (c >= '0' && c <= '9'))
        return parse_number(p);
    if (c == 't')
        return parse_word(p, "true", json_true());
    if (c == 'f')
        return parse_word(p, "false", json_false());
    if (c == 'n')
        return parse_word(p, "null", json_null());
    refuse(p, "looking for beginning of value");
    return NULL;
}

static json_t *parse_whole(struct parser *p)
{
    json_t *value = parse_value(p, NULL);
    skip_space(p);
    if (value && p->at < p->end) {
        refuse(p, "after top-level value");
        json_decref(value);
        value = NULL;
    }
    buf_free(&p->scratch);
    return value;
}

static struct parser parser_of(const void *text, size_t len, unsigned depth_max, struct err *err)
{
    const char *start = len ? text : "";
    return (struct parser){.at = start, .end = start + len, .depth_max = depth_max, .err = err};
}

json_t *json_parse(const void *text, size_t len, struct err *err)
{
    struct parser p = parser_of(text, len, JSON_DEPTH_MAX, err);
    return parse_whole(&p);
}

json_t *json_parse_without_nul(const void *text, size_t len, struct err *err)
{
    struct parser p = parser_of(text, len, JSON_DEPTH_MAX, err);
    p.no_nul = true;
    return parse_whole(&p);
}

json_t *json_parse_stored(const void *text, size_t len, struct err *err)
{
    struct parser p = parser_of(text, len, 2 * JSON_DEPTH_MAX, err);
    p.lenient = true;
    return parse_whole(&p);
}

json_t *json_parse_lean(const void *text, size_t len)
{
    struct parser p = parser_of(text, len, 2 * JSON_DEPTH_MAX, NULL);
    p.lenient = p.lean = true;
    return parse_whole(&p);
}

json_t *json_parse_outline(const void *text, size_t len)
{
    struct parser p = parser_of(text, len, 2 * JSON_DEPTH_MAX, NULL);
    p.lenient = p.lean = p.outline = true;
    return parse_whole(&p);
}

bool json_is_stored(const void *text, size_t len, struct err *err)
{
    struct parser p = parser_of(text, len, 2 * JSON_DEPTH_MAX, err);
    p.lenient = p.dry = true;
    return parse_whole(&p) != NULL;
}

json_t *json_parse_beginning(const void *text, size_t len, const char *last, const char *except,
                             struct err *err)
{
    struct parser p = parser_of(text, len, 2 * JSON_DEPTH_MAX, err);
    p.last = last;
    p.except = except;
    json_t *value = parse_value(&p, NULL);
    buf_free(&p.scratch);
    return value;
}

json_t *json_parse_reporting(const void *text, size_t len, json_t *duplicates, struct err *err)
{
    struct parser p = parser_of(text, len, JSON_DEPTH_MAX, err);
    p.duplicates = duplicates;
    p.items_max = JSON_ITEMS_MAX;
    return parse_whole(&p);
}
