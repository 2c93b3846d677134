/*
 * A JSON text as one array of tokens that point into it: for who reads all of a stored object once and keeps
 * nothing.
 *
 * The text has to be one that json_is_stored accepts, and to outlive the tape. Of other bytes some tape comes
 * or none, and nothing outside of them is read. Any thread; a tape belongs to one.
 */
#ifndef KATENA_CODEC_JSON_TAPE_H
#define KATENA_CODEC_JSON_TAPE_H

#include "base/buf.h"

/* The items of an array follow its token, and so do the members of an object, each as a name and a value. */
struct json_token {
    const char *text; /* as it is written, with its quotes or brackets */
    uint32_t len;
    uint32_t count; /* of its tokens, this one included */
    bool plain;     /* a string that is what stands between its quotes */
};

struct json_tape {
    struct json_token *tokens;
    size_t count, cap;
    struct buf scratch;
};

#define json_tape_auto __attribute__((cleanup(json_tape_free)))

/* The token of the whole text, good until the tape is used for another one; NULL: it is no JSON. A tape
 * begins as zeros. */
const struct json_token *json_tape_read(struct json_tape *tape, const char *text, size_t len);
void json_tape_free(struct json_tape *tape);

/* The functions below take NULL, and a token of another type, for the zero value. */

/* first: the first byte of that type's text, of '{', '[', '"', 't', 'f' and 'n'. */
static inline bool json_token_is(const struct json_token *token, char first)
{
    return token && *token->text == first;
}

#define json_token_foreach_item(array, item)                                             \
    for (const struct json_token *item = json_token_is(array, '[') ? (array) + 1 : NULL; \
         item && item < (array) + (array)->count; item += item->count)

/* The value of a name is name + 1. */
#define json_token_foreach_name(object, name)                                              \
    for (const struct json_token *name = json_token_is(object, '{') ? (object) + 1 : NULL; \
         name && name < (object) + (object)->count; name += 1 + name[1].count)

/* A string's bytes, which are not terminated and good until the next call. */
const char *json_token_string(struct json_tape *tape, const struct json_token *token, size_t *len);
int64_t json_token_integer(const struct json_token *token);
double json_token_number(const struct json_token *token);
/* The value of an object's last member of that name; NULL: none. */
const struct json_token *json_token_member(struct json_tape *tape, const struct json_token *object,
                                           const char *name);

#endif
