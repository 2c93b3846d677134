/* See json_cursor.h. Nothing is validated; rare cases go to the parser, value by value. */
#include "codec/json_cursor.h"

#include "codec/json.h"

#define EXACT_DIGITS 18 /* so many fit an int64_t, whichever they are */

static inline const char *behind_string(const char *at, const char *end)
{
    for (at++; at < end; at += *at == '\\' && end - at > 1 ? 2 : 1) {
        at += json_plain_len(at, (size_t)(end - at), 0);
        if (at == end)
            break;
        if (*at == '"')
            return at + 1;
    }
    return end;
}

/* A bit for each quote, backslash and bracket among the next sixteen bytes, and for some other bytes. */
static inline unsigned marks_at(const char *at, const char *end)
{
    if (end - at < (ptrdiff_t)sizeof(bytes16))
        return (1u << (end - at)) - 1;
    bytes16 bytes = bytes16_load(at), curly = bytes | 0x20; /* of a square bracket, too */
    return bytes16_bits((bytes == '"') | ((curly >= '{') & (curly <= '}')));
}

static const char *behind_collection(const char *at, const char *end)
{
    const char *escaped = NULL;
    bool quoted = false;
    for (size_t open = 0;; at += sizeof(bytes16)) {
        for (unsigned marks = marks_at(at, end); marks; marks &= marks - 1) {
            const char *mark = at + __builtin_ctz(marks);
            if (*mark == '"')
                quoted ^= mark != escaped;
            else if (quoted)
                escaped = *mark == '\\' && mark != escaped ? mark + 1 : escaped;
            else if ((*mark | 0x20) == '{')
                open++;
            else if ((*mark | 0x20) == '}' && --open == 0)
                return mark + 1;
        }
        if (end - at <= (ptrdiff_t)sizeof(bytes16))
            return end;
    }
}

static const char *behind_word(const char *at, const char *end)
{
    while (at < end && !json_cursor__is_between(*at) && *at != '}' && *at != ']')
        at++;
    return at;
}

struct json_text json_cursor_pass(struct json_cursor *c)
{
    const char *first = c->at;
    if (first == c->end)
        return (struct json_text){"", 0};
    const char *behind = *first == '"'                    ? behind_string(first, c->end)
                         : *first == '{' || *first == '[' ? behind_collection(first, c->end)
                                                          : behind_word(first, c->end);
    json_cursor__move(c, behind);
    return (struct json_text){first, (size_t)(behind - first)};
}

static json_t *value_of(struct json_text text)
{
    return json_parse_stored(text.bytes, text.len, NULL);
}

struct json_text json_cursor__any_string(struct json_cursor *c, struct buf *scratch)
{
    struct json_text text = json_cursor_pass(c);
    if (*text.bytes != '"')
        return (struct json_text){"", 0};
    json_auto_t *value = value_of(text);
    buf_clear(scratch);
    buf_append(scratch, json_string_value(value), json_string_length(value));
    return (struct json_text){scratch->data, scratch->len};
}

int64_t json_cursor_integer(struct json_cursor *c)
{
    struct json_text text = json_cursor_pass(c);
    int64_t sum = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (i == EXACT_DIGITS || text.bytes[i] < '0' || text.bytes[i] > '9') {
            json_auto_t *value = value_of(text);
            return json_integer_value(value);
        }
        sum = 10 * sum + (text.bytes[i] - '0');
    }
    return sum;
}

double json_cursor_number(struct json_cursor *c)
{
    struct json_text text = json_cursor_pass(c);
    json_auto_t *value = text.len ? value_of(text) : NULL;
    return json_number_value(value);
}

struct json_cursor json_cursor_member(struct json_cursor object, const char *name)
{
    buf_auto struct buf scratch = BUF_INIT;
    size_t len = strlen(name);
    for (bool in = json_cursor_enter(&object, '{'); in && json_cursor_more(&object);
         json_cursor_pass(&object)) {
        struct json_text found = json_cursor_string(&object, &scratch);
        if (found.len == len && !memcmp(found.bytes, name, len))
            return object;
    }
    return (struct json_cursor){0};
}
