/* Our reader and writer against jansson's: what jansson reads we read to the same value, and what we write it
 * reads back. A cursor and a clone have what our reader has. */
#include "codec/json.h"
#include "codec/json_clone.h"
#include "codec/json_cursor.h"

#include <assert.h>
#include <string.h>

#define READING (JSON_DECODE_ANY | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* value NULL: the text is no JSON, and is only gone through. */
static void check_cursor(struct json_cursor *c, const json_t *value)
{
    buf_auto struct buf scratch = BUF_INIT;
    struct json_cursor as_string = *c, as_integer = *c, as_number = *c;
    struct json_text text = json_cursor_string(&as_string, &scratch);
    int64_t integer = json_cursor_integer(&as_integer);
    double number = json_cursor_number(&as_number);
    if (!value)
        return;
    assert(text.len == json_string_length(value) && !memcmp(text.bytes, json_or_empty_(value), text.len));
    assert(integer == json_integer_value(value) && number == json_number_value(value));
    assert(json_cursor_is(c, 't') == json_is_true(value) && json_cursor_is(c, '{') == json_is_object(value));
    size_t count = 0;
    bool object = json_is_object(value);
    for (bool in = json_cursor_enter(c, object ? '{' : '['); in && json_cursor_more(c); count++) {
        if (object)
            text = json_cursor_string(c, &scratch);
        const json_t *part =
            object ? json_object_getn(value, text.bytes, text.len) : json_array_get(value, count);
        assert(part);
        check_cursor(c, part);
    }
    assert(count == json_array_size(value) + json_object_size(value));
    assert(c->at == as_string.at && c->at == as_integer.at && c->at == as_number.at);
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
    struct json_cursor cursor = json_cursor_of((const char *)data, size);
    check_cursor(&cursor, ours);
    if (theirs && ours)
        assert(json_equal(ours, theirs));
    if (!ours) {
        assert(err.code == ERR_BAD_REQUEST);
        return 0;
    }
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *clone = json_clone(ours);
    json_dump_buf(&text, clone);
    json_auto_t *back = json_loadb(text.data, text.len, READING, NULL);
    assert(back && json_equal(ours, back));
    return 0;
}
