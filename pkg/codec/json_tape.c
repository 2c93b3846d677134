/* See json_tape.h. Only the structure is checked; what is rare goes to the parser, token by token. */
#include "codec/json_tape.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_plain.h"

#define EXACT_DIGITS 18 /* so many fit an int64_t, whichever they are */

static inline struct json_token *push(struct json_tape *tape, const char *at)
{
    if (tape->count == tape->cap) {
        tape->cap = tape->cap ? 2 * tape->cap : 256;
        tape->tokens = mem_reallocarray(tape->tokens, tape->cap, sizeof(*tape->tokens));
    }
    struct json_token *token = &tape->tokens[tape->count++];
    *token = (struct json_token){.text = at, .count = 1, .plain = true};
    return token;
}

/* Behind the closing quote; NULL: there is none. */
static const char *pass_string(struct json_token *token, const char *end)
{
    const char *at = token->text + 1;
    for (at += json_plain_len(at, (size_t)(end - at), 1); at < end && *at != '"';) {
        token->plain = false;
        at += *at == '\\' && end - at > 1 ? 2 : 1;
        at += json_plain_len(at, (size_t)(end - at), 0);
    }
    return at < end ? at + 1 : NULL;
}

static bool is_between(char c)
{
    return c == ',' || c == ':' || (unsigned char)c <= ' ';
}

static const char *pass_word(const char *at, const char *end)
{
    while (at < end && !is_between(*at) && *at != '}' && *at != ']')
        at++;
    return at;
}

/* While an object or array is open, its token has in `len` how many tokens stand right in it, and in `count`
 * which one was open before it. */
struct reader {
    struct json_tape *tape;
    const char *end;
    uint32_t open; /* the place of the innermost one, plus 1; 0: none */
};

/* Both return what follows; NULL: it is no JSON. */
static const char *read_close(struct reader *r, const char *at)
{
    struct json_token *token = r->open ? &r->tape->tokens[r->open - 1] : NULL;
    if (!token || (*token->text == '{' && token->len % 2))
        return NULL;
    uint32_t outer = token->count;
    token->count = (uint32_t)r->tape->count - (r->open - 1);
    token->len = (uint32_t)(at + 1 - token->text);
    r->open = outer;
    return at + 1;
}

static const char *read_token(struct reader *r, const char *at)
{
    struct json_token *outer = r->open ? &r->tape->tokens[r->open - 1] : NULL;
    if (outer ? outer->len++ % 2 == 0 && *outer->text == '{' && *at != '"' : r->tape->count > 0)
        return NULL;
    struct json_token *token = push(r->tape, at);
    if (*at == '{' || *at == '[') {
        token->count = r->open;
        r->open = (uint32_t)r->tape->count;
        return at + 1;
    }
    const char *behind = *at == '"' ? pass_string(token, r->end) : pass_word(at, r->end);
    if (!behind)
        return NULL;
    token->len = (uint32_t)(behind - at);
    return behind + (behind < r->end && (*behind == ':' || *behind == ',')); /* spares a round of the loop */
}

const struct json_token *json_tape_read(struct json_tape *tape, const char *text, size_t len)
{
    tape->count = 0;
    if (len == 0 || len > UINT32_MAX)
        return NULL;
    struct reader r = {.tape = tape, .end = text + len};
    const char *at = text;
    while (at && at < r.end)
        at = is_between(*at) ? at + 1 : *at == '}' || *at == ']' ? read_close(&r, at) : read_token(&r, at);
    return at && !r.open && tape->count ? tape->tokens : NULL;
}

void json_tape_free(struct json_tape *tape)
{
    free(tape->tokens);
    buf_free(&tape->scratch);
    *tape = (struct json_tape){0};
}

static json_t *value_of(const struct json_token *token)
{
    return token ? json_parse_stored(token->text, token->len, NULL) : NULL;
}

const char *json_token_string(struct json_tape *tape, const struct json_token *token, size_t *len)
{
    *len = 0;
    if (!json_token_is(token, '"'))
        return "";
    if (token->plain) {
        *len = token->len - 2;
        return token->text + 1;
    }
    json_auto_t *value = value_of(token);
    *len = json_string_length(value);
    buf_clear(&tape->scratch);
    buf_append(&tape->scratch, json_string_value(value), *len);
    return tape->scratch.data;
}

int64_t json_token_integer(const struct json_token *token)
{
    int64_t sum = 0;
    for (uint32_t i = 0; token && i < token->len; i++) {
        if (i == EXACT_DIGITS || token->text[i] < '0' || token->text[i] > '9') {
            json_auto_t *value = value_of(token);
            return json_integer_value(value);
        }
        sum = 10 * sum + (token->text[i] - '0');
    }
    return sum;
}

double json_token_number(const struct json_token *token)
{
    json_auto_t *value = value_of(token);
    return json_number_value(value);
}

const struct json_token *json_token_member(struct json_tape *tape, const struct json_token *object,
                                           const char *name)
{
    const struct json_token *found = NULL;
    size_t name_len = strlen(name), len;
    json_token_foreach_name(object, at)
    {
        const char *text = json_token_string(tape, at, &len);
        if (len == name_len && !memcmp(text, name, len))
            found = at + 1;
    }
    return found;
}
