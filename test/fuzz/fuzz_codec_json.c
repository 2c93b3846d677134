/* Our reader and writer against jansson's: what jansson reads we read to the same value, and what we write it
 * reads back. A tape has what our reader has. */
#include "codec/json.h"
#include "codec/json_tape.h"

#include <assert.h>
#include <string.h>

#define READING (JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_token(struct json_tape *tape, const struct json_token *token, const json_t *value)
{
    size_t len, count = 0;
    const char *text = json_token_string(tape, token, &len);
    assert(len == json_string_length(value) && (!len || !memcmp(text, json_string_value(value), len)));
    assert(json_token_is(token, 't') == json_is_true(value) &&
           json_token_is(token, '{') == json_is_object(value));
    if (json_is_number(value))
        assert(json_token_integer(token) == json_integer_value(value) &&
               json_token_number(token) == json_number_value(value));
    json_token_foreach_item(token, item) check_token(tape, item, json_array_get(value, count++));
    json_token_foreach_name(token, name)
    {
        text = json_token_string(tape, name, &len);
        check_token(tape, name + 1, json_object_getn(value, text, len));
        count++;
    }
    assert(count == json_array_size(value) + json_object_size(value));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* jansson takes NUL behind a value for the end of the text. */
    if (size && memchr(data, 0, size))
        return 0;
    struct err err = {0};
    json_auto_t *ours = json_parse((const char *)data, size, &err);
    json_auto_t *theirs = json_loadb((const char *)data, size, READING, NULL);
    if (theirs && !ours) /* jansson allows far more levels, longer numbers, and U+0000 in names */
        assert(size > JSON_DEPTH_MAX || strstr(err.message, "in object key string"));
    assert(!ours || json_is_stored(data, size, NULL));
    json_tape_auto struct json_tape tape = {0};
    const struct json_token *whole = json_tape_read(&tape, (const char *)data, size);
    assert(whole || !json_is_stored(data, size, NULL));
    if (ours)
        check_token(&tape, whole, ours);
    if (theirs && ours)
        assert(json_equal(ours, theirs));
    if (!ours) {
        assert(err.code == ERR_BAD_REQUEST);
        return 0;
    }
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, ours);
    json_auto_t *back = json_loadb(text.data, text.len, READING, NULL);
    assert(back && json_equal(ours, back));
    return 0;
}
