/* Strings. They are valid UTF-8, and their indices count characters. */
#include "cel/function_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/utf8.h"

#include <ctype.h>
#include <inttypes.h>

static struct cel_value part(struct cel_value string, size_t from, size_t to)
{
    return cel__string(string.text + from, to - from);
}

size_t cel__next_character(struct cel_value string, size_t at)
{
    do
        at++;
    while (at < string.len && (string.text[at] & 0xc0) == 0x80);
    return at;
}

/* Where the character of an index begins, or the string ends; -1 for any other index. */
static int64_t offset_of(struct cel_run *run, struct cel_value string, int64_t index)
{
    size_t at = 0;
    for (; index > 0 && at < string.len; index--)
        at = cel__next_character(string, at);
    cel__spend(run, at / 16);
    return index ? -1 : (int64_t)at;
}

/* The offset of the first occurrence at `from` or later; -1: there is none. */
static int64_t search(struct cel_value string, struct cel_value sought, size_t from)
{
    const char *found =
        from > string.len ? NULL : memmem(string.text + from, string.len - from, sought.text, sought.len);
    return found ? found - string.text : -1;
}

static struct cel_value out_of_range(struct cel_run *run, int64_t index)
{
    return cel_error(run, "index out of range: %" PRId64, index);
}

static struct cel_value contains(const struct cel__call *call)
{
    return cel__bool(search(call->args[0], call->args[1], 0) >= 0);
}

/* The variant says whether at the end. */
static struct cel_value has_affix(const struct cel__call *call)
{
    struct cel_value string = call->args[0], affix = call->args[1];
    return cel__bool(
        affix.len <= string.len &&
        !memcmp(string.text + (call->variant ? string.len - affix.len : 0), affix.text, affix.len));
}

static struct cel_value char_at(const struct cel__call *call)
{
    struct cel_value string = call->args[0];
    int64_t at = offset_of(call->run, string, call->args[1].integer);
    if (at < 0)
        return out_of_range(call->run, call->args[1].integer);
    return part(string, at, at < string.len ? cel__next_character(string, at) : string.len);
}

static int64_t search_back(struct cel_run *run, struct cel_value string, struct cel_value sought, int64_t at)
{
    for (; at >= 0; at--) {
        if (string.len - at < sought.len || string.text[at] != *sought.text)
            continue;
        cel__spend(run, sought.len / 64);
        if (!memcmp(string.text + at, sought.text, sought.len))
            break;
    }
    return at;
}

/* The variant says whether backwards. */
static struct cel_value index_of(const struct cel__call *call)
{
    struct cel_value string = call->args[0], sought = call->args[1];
    bool bounded = call->count > 2;
    int64_t from = bounded         ? call->args[2].integer
                   : call->variant ? (int64_t)cel__size(call->run, string)
                                   : 0;
    if (!sought.len)
        return cel__int(from);
    if (from < 0)
        return out_of_range(call->run, from);
    int64_t at = offset_of(call->run, string, from);
    if (at < 0 || (bounded && at == string.len))
        return cel__int(-1);
    at = call->variant ? search_back(call->run, string, sought, at) : search(string, sought, at);
    return cel__int(at < 0 ? -1 : (int64_t)cel__size(call->run, part(string, 0, at)));
}

/* The variant says whether to upper case. */
static struct cel_value change_case(const struct cel__call *call)
{
    struct cel_value string = call->args[0];
    char *text = cel__dup(call->run, string.text, string.len);
    for (size_t i = 0; i < string.len; i++)
        if (isascii(text[i]))
            text[i] = (char)(call->variant ? toupper(text[i]) : tolower(text[i]));
    return cel__string(text, string.len);
}

/* An empty text occurs before each character, and at the end. A negative limit is none. */
static struct cel_value replace(const struct cel__call *call)
{
    struct cel_value string = call->args[0], old = call->args[1], new = call->args[2];
    uint64_t limit = call->count > 3 ? call->args[3].natural : UINT64_MAX;
    size_t done = 0;
    cel__text(call->run);
    for (int64_t at = search(string, old, 0); at >= 0 && limit; limit--) {
        cel__put(call->run, string.text + done, at - done);
        cel__put(call->run, new.text, new.len);
        done = at + old.len;
        at = search(string, old, old.len ? done : cel__next_character(string, done));
    }
    cel__put(call->run, string.text + done, string.len - done);
    return cel__text_value(call->run);
}

/* An empty separator stands between characters. A negative limit is none. */
static struct cel_value split(const struct cel__call *call)
{
    struct cel_value string = call->args[0], separator = call->args[1];
    struct cel_value list = cel__container(call->run, CEL_LIST, 2);
    uint64_t limit = call->count > 2 ? call->args[2].natural : UINT64_MAX;
    size_t done = 0;
    if (!limit || (!string.len && !separator.len))
        return list;
    while (--limit) {
        int64_t at = search(string, separator, separator.len ? done : cel__next_character(string, done));
        if (at < 0 || at == string.len)
            break;
        cel__append(call->run, &list, part(string, done, at));
        done = at + separator.len;
    }
    cel__append(call->run, &list, part(string, done, string.len));
    return list;
}

static struct cel_value substring(const struct cel__call *call)
{
    struct cel_value string = call->args[0];
    int64_t start = call->args[1].integer, end = call->args[2].integer;
    if (call->count > 2 && start > end)
        return cel_error(call->run, "invalid substring range. start: %" PRId64 ", end: %" PRId64, start, end);
    int64_t from = offset_of(call->run, string, start);
    int64_t to = call->count > 2 ? offset_of(call->run, string, end) : string.len;
    return from < 0 || to < 0 ? out_of_range(call->run, from < 0 ? start : end) : part(string, from, to);
}

/* Unicode's White_Space. */
static bool is_space(uint32_t c)
{
    return (c >= '\t' && c <= '\r') || c == ' ' || c == 0x85 || c == 0xa0 || c == 0x1680 ||
           (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029 || c == 0x202f || c == 0x205f ||
           c == 0x3000;
}

struct cel_value cel_shorten(struct cel_value string, size_t len)
{
    if (string.len <= len)
        return string;
    while (len && (string.text[len] & 0xc0) == 0x80)
        len--;
    return part(string, 0, len);
}

static bool is_space_at(struct cel_value string, size_t at)
{
    return is_space(utf8_decode(string.text + at, cel__next_character(string, at) - at));
}

struct cel_value cel_trim(struct cel_value string)
{
    while (string.len && is_space_at(string, 0))
        string = part(string, cel__next_character(string, 0), string.len);
    while (string.len) {
        struct cel_value shorter = cel_shorten(string, string.len - 1);
        if (!is_space_at(string, shorter.len))
            break;
        string = shorter;
    }
    return string;
}

struct cel_value cel_trim_json(const json_t *string)
{
    return cel_trim(cel__string(json_or_empty_(string), json_string_length(string)));
}

char *cel_message(struct cel_value value)
{
    if (value.kind != CEL_STRING)
        return NULL;
    value = cel_trim(value);
    bool fits = value.len && value.len <= CEL_MESSAGE_MAX && !memchr(value.text, '\n', value.len);
    return fits ? mem_strndup(value.text, value.len) : NULL;
}

static struct cel_value trim(const struct cel__call *call)
{
    return cel_trim(call->args[0]);
}

static struct cel_value join(const struct cel__call *call)
{
    cel__text(call->run);
    for (struct cel__cursor at = {.of = call->args[0]}; cel__next(call->run, &at);) {
        if (at.value.kind != CEL_STRING)
            return cel_error(call->run, "join: invalid input: %s", cel__shown(call->run, at.value));
        if (at.count > 1 && call->count > 1)
            cel__put(call->run, call->args[1].text, call->args[1].len);
        cel__put(call->run, at.value.text, at.value.len);
    }
    return cel__text_value(call->run);
}

static struct cel_value quote(const struct cel__call *call)
{
    static const char specials[] = "\a\b\f\n\r\t\v\\\"", letters[] = "abfnrtv\\\"";
    struct cel_value string = call->args[0];
    struct buf *out = cel__text(call->run);
    buf_putc(out, '"');
    for (size_t i = 0; i < string.len; i++) {
        const char *special = memchr(specials, string.text[i], sizeof(specials) - 1);
        if (special)
            buf_putc(out, '\\');
        buf_putc(out, special ? letters[special - specials] : string.text[i]);
    }
    buf_putc(out, '"');
    return cel__text_value(call->run);
}

const struct cel__overload cel__strings[] = {
    {".contains", {T_STRING, T_STRING}, T_BOOL, contains, .price = PRICE_CONTAINS},
    {".startsWith", {T_STRING, T_STRING}, T_BOOL, has_affix, PRICE_AFFIX, false},
    {".endsWith", {T_STRING, T_STRING}, T_BOOL, has_affix, PRICE_AFFIX, true},
    {".charAt", {T_STRING, T_INT}, T_STRING, .function = char_at},
    {".indexOf", {T_STRING, T_STRING}, T_INT, index_of, PRICE_TRAVERSE, false},
    {".indexOf", {T_STRING, T_STRING, T_INT}, T_INT, index_of, PRICE_TRAVERSE, false},
    {".lastIndexOf", {T_STRING, T_STRING}, T_INT, index_of, PRICE_TRAVERSE, true},
    {".lastIndexOf", {T_STRING, T_STRING, T_INT}, T_INT, index_of, PRICE_TRAVERSE, true},
    {".lowerAscii", {T_STRING}, T_STRING, change_case, PRICE_REWRITE, false},
    {".upperAscii", {T_STRING}, T_STRING, change_case, PRICE_REWRITE, true},
    {".replace", {T_STRING, T_STRING, T_STRING}, T_STRING, replace, .price = PRICE_REPLACE},
    {".replace", {T_STRING, T_STRING, T_STRING, T_INT}, T_STRING, replace, .price = PRICE_REPLACE},
    {".split", {T_STRING, T_STRING}, T_LIST(T_STRING), split, .price = PRICE_SPLIT},
    {".split", {T_STRING, T_STRING, T_INT}, T_LIST(T_STRING), split, .price = PRICE_SPLIT},
    {".substring", {T_STRING, T_INT}, T_STRING, substring, .price = PRICE_REWRITE},
    {".substring", {T_STRING, T_INT, T_INT}, T_STRING, substring, .price = PRICE_REWRITE},
    {".trim", {T_STRING}, T_STRING, trim, .price = PRICE_REWRITE},
    {".join", {T_LIST(T_STRING)}, T_STRING, join, .price = PRICE_JOIN},
    {".join", {T_LIST(T_STRING), T_STRING}, T_STRING, join, .price = PRICE_JOIN},
    {"strings.quote", {T_STRING}, T_STRING, quote, .price = PRICE_QUOTE},
    {0},
};
