/* See json_size.h. */
#include "codec/json_size.h"

/* What jansson allocates on a 64-bit machine, with malloc's overhead. */
#define OBJECT_BYTES 224
#define MEMBER_BYTES 96
#define ARRAY_BYTES 128
#define ITEM_BYTES 16
#define STRING_BYTES 64
#define NUMBER_BYTES 32

static void add(struct json_size *size, const json_t *value, size_t depth)
{
    size->values++;
    size->depth = depth > size->depth ? depth : size->depth;
    size->text += json_string_length(value);
    size->memory += json_is_object(value)   ? OBJECT_BYTES + json_object_size(value) * MEMBER_BYTES
                    : json_is_array(value)  ? ARRAY_BYTES + json_array_size(value) * ITEM_BYTES
                    : json_is_string(value) ? STRING_BYTES
                                            : NUMBER_BYTES;
    for (size_t i = 0; i < json_array_size(value); i++) {
        const json_t *item = json_array_get(value, i);
        size->items += json_is_object(item) || json_is_array(item);
        add(size, item, depth + 1);
    }
    for (void *at = json_object_iter((json_t *)value); at; at = json_object_iter_next((json_t *)value, at)) {
        size->text += json_object_iter_key_len(at);
        add(size, json_object_iter_value(at), depth + 1);
    }
}

struct json_size json_size_of(const json_t *value)
{
    struct json_size size = {0};
    if (value)
        add(&size, value, 1);
    size.memory += size.text;
    return size;
}
