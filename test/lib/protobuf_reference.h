/* Protobuf of a value in the plainest way: each field of the schema is looked up, in the order of the
 * numbers. */
#ifndef KATENA_TEST_PROTOBUF_REFERENCE_H
#define KATENA_TEST_PROTOBUF_REFERENCE_H

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "object/encoding/protobuf_wire.h"
#include "object/schema.h"

#include <sodium.h>

static inline void reference_message(struct buf *out, const struct schema_message *message,
                                     const json_t *object);
static inline void reference_field(struct buf *out, const struct schema_field *field, const json_t *value);

static inline void reference_text(struct buf *out, unsigned number, const json_t *value)
{
    protobuf_wire_put_bytes(out, number, json_string_value(value), json_string_length(value));
}

static inline void reference_choice(struct buf *out, const struct schema_message *choice, const json_t *value)
{
    for (size_t i = 0; i < choice->field_count; i++) {
        const struct schema_field *field = &choice->fields[choice->numbers[i]];
        const json_t *otherwise = strcmp(field->name, "allows") ? NULL : json_true();
        reference_field(out, field, field == schema_choose(choice, value) ? value : otherwise);
    }
}

static inline void reference_content(struct buf *out, const struct schema_field *field, const json_t *value)
{
    int64_t us;
    if (field->type == SCHEMA_MESSAGE) {
        reference_message(out, field->message, value);
    } else if (field->type == SCHEMA_CHOICE) {
        reference_choice(out, field->message, value);
    } else if (field->type == SCHEMA_QUANTITY) {
        json_auto_t *zero = json_string("0");
        reference_text(out, 1, json_is_string(value) ? value : zero);
    } else if (field->type == SCHEMA_INT_OR_STRING) {
        protobuf_wire_put_int(out, 1, json_is_string(value));
        protobuf_wire_put_int(out, 2, json_integer_value(value));
        reference_text(out, 3, value);
    } else if (field->type == SCHEMA_TIME || field->type == SCHEMA_MICRO_TIME) {
        if (!timefmt_parse(json_or_empty_(value), &us)) /* the tests have none before 1970 */
            return;
        protobuf_wire_put_int(out, 1, us / 1000000);
        protobuf_wire_put_int(out, 2, us % 1000000 * 1000);
    } else if (field->type == SCHEMA_STRINGS) {
        for (size_t i = 0; i < json_array_size(value); i++)
            reference_text(out, 1, json_array_get(value, i));
    } else if (value) {
        buf_auto struct buf text = BUF_INIT;
        json_dump_buf(&text, value);
        protobuf_wire_put_bytes(out, 1, text.data, text.len);
    }
}

static inline void reference_value(struct buf *out, const struct schema_field *field, unsigned number,
                                   const json_t *value)
{
    buf_auto struct buf content = BUF_INIT;
    if (field->type == SCHEMA_STRING) {
        reference_text(out, number, value);
    } else if (field->type == SCHEMA_INT32 || field->type == SCHEMA_INT64) {
        protobuf_wire_put_int(out, number, json_integer_value(value));
    } else if (field->type == SCHEMA_BOOL) {
        protobuf_wire_put_int(out, number, json_is_true(value));
    } else if (field->type == SCHEMA_DOUBLE) {
        protobuf_wire_put_double(out, number, json_number_value(value));
    } else if (field->type == SCHEMA_BYTES) {
        size_t len = json_string_length(value);
        buf_reserve(&content, len);
        if (sodium_base642bin((unsigned char *)content.data, len + 1, json_or_empty_(value), len, "\r\n",
                              &content.len, NULL, sodium_base64_VARIANT_ORIGINAL))
            content.len = 0;
        protobuf_wire_put_bytes(out, number, content.data, content.len);
    } else if (field->type != SCHEMA_DURATION) {
        reference_content(&content, field, value);
        protobuf_wire_put_bytes(out, number, content.data, content.len);
    }
}

static inline void reference_map(struct buf *out, const struct schema_field *field, const json_t *map)
{
    size_t count;
    mem_auto const char **keys = json_sorted_keys(map, &count);
    for (size_t i = 0; i < count; i++) {
        buf_auto struct buf entry = BUF_INIT;
        protobuf_wire_put_bytes(&entry, 1, keys[i], strlen(keys[i]));
        reference_value(&entry, field, 2, json_object_get(map, keys[i]));
        protobuf_wire_put_bytes(out, field->number, entry.data, entry.len);
    }
}

static inline void reference_field(struct buf *out, const struct schema_field *field, const json_t *value)
{
    bool always = !field->pointer && field->type != SCHEMA_BYTES && field->type != SCHEMA_STRINGS;
    if (!field->number)
        return;
    if (field->shape == SCHEMA_MAP)
        reference_map(out, field, value);
    for (size_t i = 0; field->shape == SCHEMA_LIST && i < json_array_size(value); i++)
        reference_value(out, field, field->number, json_array_get(value, i));
    if (field->shape == SCHEMA_SINGLE && (value || always))
        reference_value(out, field, field->number, value);
}

static inline void reference_message(struct buf *out, const struct schema_message *message,
                                     const json_t *object)
{
    for (size_t i = 0; i < message->field_count; i++) {
        const struct schema_field *field = &message->fields[message->numbers[i]];
        reference_field(out, field, field->name[0] ? json_object_get(object, field->name) : object);
    }
}

#endif
