/*
 * A cursor in a JSON text, for code that reads a stored object once from its beginning and keeps nothing.
 *
 * The text must be one that json_is_stored accepts, and must outlive the cursor. Other bytes give unspecified
 * values, but no out-of-bounds read. A copy of a cursor reads the same again. Any thread.
 *
 * A function that reads a value advances past it, whatever its type. A value of another type reads as the
 * zero value, and so does a cursor without a text.
 */
#ifndef KATENA_CODEC_JSON_CURSOR_H
#define KATENA_CODEC_JSON_CURSOR_H

#include "base/buf.h"
#include "codec/json_plain.h"

struct json_cursor {
    const char *at; /* a name, a value, a closing bracket, or the end */
    const char *end;
};

struct json_text {
    const char *bytes; /* not terminated */
    size_t len;
};

static inline bool json_cursor__is_between(char c)
{
    static const bool between[256] = {
        [','] = true, [':'] = true, [' '] = true, ['\t'] = true, ['\n'] = true, ['\r'] = true};
    return between[(unsigned char)c];
}

static inline void json_cursor__move(struct json_cursor *c, const char *to)
{
    while (to < c->end && json_cursor__is_between(*to))
        to++;
    c->at = to;
}

struct json_text json_cursor__any_string(struct json_cursor *c, struct buf *scratch);

static inline struct json_cursor json_cursor_of(const char *text, size_t len)
{
    struct json_cursor c = {text, text + len};
    json_cursor__move(&c, text);
    return c;
}

/* first: the first byte of that type's text, of '{', '[', '"', 't', 'f' and 'n'. */
static inline bool json_cursor_is(const struct json_cursor *c, char first)
{
    return c->at != c->end && *c->at == first;
}

/* The value as it is written. */
struct json_text json_cursor_pass(struct json_cursor *c);
int64_t json_cursor_integer(struct json_cursor *c);
double json_cursor_number(struct json_cursor *c);

/* Passes an object or array only if it is written just so. */
static inline bool json_cursor_pass_same(struct json_cursor *c, struct json_text text)
{
    bool same = (size_t)(c->end - c->at) >= text.len && !memcmp(c->at, text.bytes, text.len);
    if (same)
        json_cursor__move(c, c->at + text.len);
    return same;
}

/* A name or a string. Where it has escapes, its bytes are in scratch, in place of what was there. */
static inline struct json_text json_cursor_string(struct json_cursor *c, struct buf *scratch)
{
    if (json_cursor_is(c, '"')) {
        const char *text = c->at + 1, *stop = text + json_plain_len(text, (size_t)(c->end - text), 1);
        if (stop < c->end && *stop == '"') {
            json_cursor__move(c, stop + 1);
            return (struct json_text){text, (size_t)(stop - text)};
        }
    }
    return json_cursor__any_string(c, scratch);
}

/* Into an object or array, as the bracket says. False: the value was something else. */
static inline bool json_cursor_enter(struct json_cursor *c, char bracket)
{
    bool is = json_cursor_is(c, bracket);
    if (is)
        json_cursor__move(c, c->at + 1);
    else
        json_cursor_pass(c);
    return is;
}

/* Whether an item, or a name and a value, are to be read. If not, the cursor leaves what it has entered. */
static inline bool json_cursor_more(struct json_cursor *c)
{
    if (c->at == c->end)
        return false;
    if (*c->at != '}' && *c->at != ']')
        return true;
    json_cursor__move(c, c->at + 1);
    return false;
}

/* At the value of an object's first member of that name; without a text if there is none. */
struct json_cursor json_cursor_member(struct json_cursor object, const char *name);

#endif
