/*
 * Decodes protobuf into the internal form: first into a JSON value that mirrors the bytes, then through
 * decode_json, which orders and completes it. So both wire formats give the same object.
 */
#include "object/encoding/decode.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/json_size.h"
#include "codec/utf8.h"
#include "object/encoding/protobuf_wire.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX JSON_DEPTH_MAX
#define NO_UTF8 ERR_INVALID /* marks the one error that tells its place */

static int decode_fields(json_t *object, const struct schema_message *message, const uint8_t *bytes,
                         size_t len, unsigned depth, struct err *err);

/* Texts for people may have been cut in the middle of a character by whoever made them. */
static bool is_told(const struct schema_field *field)
{
    return !strcmp(field->name, "message") || !strcmp(field->name, "note");
}

/* Go's decoder takes any bytes as a text and shows U+FFFD for what is no UTF-8. The chain keeps what is
 * shown, so where the bytes may matter they are refused: nothing is changed without a word. */
static json_t *make_text(const struct schema_field *field, const struct pbwire_field *wire, struct err *err)
{
    const char *text = (const char *)wire->bytes;
    if (utf8_is_valid(text, wire->len))
        return json_stringn_nocheck(text, wire->len);
    buf_auto struct buf mended = BUF_INIT;
    utf8_append_mended(&mended, text, wire->len);
    if (is_told(field))
        return json_stringn_nocheck(mended.data, mended.len);
    err_set(err, NO_UTF8, ": the text \"%.64s\" is not UTF-8", buf_str(&mended));
    return NULL;
}

/* Puts a step of the way to the field in front of what make_text has said. */
static void add_step(struct err *err, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void add_step(struct err *err, const char *format, ...)
{
    if (!err || err->code != NO_UTF8)
        return;
    char step[256];
    mem_auto char *rest = mem_strdup(err->message);
    va_list args;
    va_start(args, format);
    vsnprintf(step, sizeof(step), format, args);
    va_end(args);
    err_set(err, NO_UTF8, "%s%s%s", step, strchr(":[", *rest) ? "" : ".", rest);
}

static int malformed(const struct schema_message *message, struct err *err)
{
    if (err && err->code == NO_UTF8)
        return err->code;
    return err_set(err, ERR_BAD_REQUEST, "proto: %s: malformed message", strrchr(message->name, '.') + 1);
}

static json_t *make_bytes(const struct pbwire_field *wire)
{
    size_t size = sodium_base64_encoded_len(wire->len, sodium_base64_VARIANT_ORIGINAL);
    mem_auto char *text = mem_alloc(size);
    return json_string(sodium_bin2base64(text, size, wire->bytes, wire->len, sodium_base64_VARIANT_ORIGINAL));
}

/* {1: seconds, 2: nanos}; no bytes at all are Go's zero time, null in JSON. */
static json_t *make_time(const struct pbwire_field *wire, bool micro)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field field;
    int64_t seconds = 0, nanos = 0;
    int rc;
    while ((rc = protobuf_wire_next(&reader, &field)) > 0) {
        if (field.type == WIRE_VARINT && field.number == 1)
            seconds = (int64_t)field.value;
        if (field.type == WIRE_VARINT && field.number == 2)
            nanos = (int64_t)field.value;
    }
    if (rc < 0)
        return NULL;
    if (wire->len == 0)
        return json_null();
    if (seconds < TIMEFMT_FIRST_S || seconds > TIMEFMT_LAST_S || nanos < 0 || nanos > 999999999)
        return NULL;
    char text[TIMEFMT_MAX];
    if (micro)
        timefmt_micro(text, seconds * 1000000 + nanos / 1000);
    else
        timefmt_seconds(text, seconds);
    return json_string(text);
}

/* The bytes of field 1, which Quantity, RawExtension and FieldsV1 consist of. */
static bool first_bytes(const struct pbwire_field *wire, struct pbwire_field *out)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field field;
    *out = (struct pbwire_field){.bytes = wire->bytes};
    int rc;
    while ((rc = protobuf_wire_next(&reader, &field)) > 0)
        if (field.number == 1 && field.type == WIRE_BYTES)
            *out = field;
    return rc == 0;
}

static json_t *make_quantity(const struct pbwire_field *wire)
{
    struct pbwire_field text;
    if (!first_bytes(wire, &text))
        return NULL;
    return text.len ? json_stringn((const char *)text.bytes, text.len) : json_string("0");
}

static json_t *make_raw(const struct pbwire_field *wire, struct err *err)
{
    struct pbwire_field raw;
    if (!first_bytes(wire, &raw))
        return NULL;
    return raw.len ? json_parse(raw.bytes, raw.len, err) : json_null();
}

static json_t *make_int_or_string(const struct pbwire_field *wire)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field field, text = {.bytes = wire->bytes};
    uint64_t type = 0;
    int32_t number = 0;
    int rc;
    while ((rc = protobuf_wire_next(&reader, &field)) > 0) {
        if (field.number == 1 && field.type == WIRE_VARINT)
            type = field.value;
        else if (field.number == 2 && field.type == WIRE_VARINT)
            number = (int32_t)field.value;
        else if (field.number == 3 && field.type == WIRE_BYTES)
            text = field;
    }
    if (rc < 0 || type > 1)
        return NULL;
    return type == 0 ? json_integer(number) : json_stringn((const char *)text.bytes, text.len);
}

static json_t *make_strings(const struct pbwire_field *wire)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field field;
    json_t *out = json_array();
    int rc;
    while ((rc = protobuf_wire_next(&reader, &field)) > 0)
        if (field.number == 1 && field.type == WIRE_BYTES &&
            json_array_append_new(out, json_stringn((const char *)field.bytes, field.len)) != 0)
            break;
    if (rc == 0)
        return out;
    json_decref(out);
    return NULL;
}

static json_t *make_message(const struct schema_message *message, const struct pbwire_field *wire,
                            unsigned depth, struct err *err)
{
    json_t *out = json_object();
    if (decode_fields(out, message, wire->bytes, wire->len, depth + 1, err) == 0)
        return out;
    json_decref(out);
    return NULL;
}

/* A schema goes before what stands beside it. */
static json_t *make_choice(const struct schema_message *choice, const struct pbwire_field *wire,
                           unsigned depth, struct err *err)
{
    json_auto_t *fields = make_message(choice, wire, depth, err);
    json_t *value = json_object_get(fields, "schema");
    if (!value)
        value = json_object_iter_value(json_object_iter(fields));
    return value || !fields ? json_incref(value) : json_null();
}

static json_t *make_length_delimited(const struct schema_field *field, const struct pbwire_field *wire,
                                     unsigned depth, struct err *err)
{
    switch ((enum schema_type)field->type) {
    case SCHEMA_STRING:
        return make_text(field, wire, err);
    case SCHEMA_MESSAGE:
        return make_message(field->message, wire, depth, err);
    case SCHEMA_CHOICE:
        return make_choice(field->message, wire, depth, err);
    case SCHEMA_BYTES:
        return make_bytes(wire);
    case SCHEMA_QUANTITY:
        return make_quantity(wire);
    case SCHEMA_INT_OR_STRING:
        return make_int_or_string(wire);
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        return make_time(wire, field->type == SCHEMA_MICRO_TIME);
    case SCHEMA_ANY:
    case SCHEMA_RAW:
    case SCHEMA_FIELDS_V1:
        return make_raw(wire, err);
    case SCHEMA_STRINGS:
        return make_strings(wire);
    default:
        return NULL;
    }
}

/* A single value; NULL when the wire type does not fit or the bytes are malformed. */
static json_t *make_value(const struct schema_field *field, const struct pbwire_field *wire, unsigned depth,
                          struct err *err)
{
    if (wire->type == WIRE_BYTES)
        return make_length_delimited(field, wire, depth, err);
    if (wire->type == WIRE_FIXED64 && field->type == SCHEMA_DOUBLE) {
        double real;
        memcpy(&real, &wire->value, sizeof(real));
        return json_real(real); /* NULL for what JSON cannot say */
    }
    if (wire->type != WIRE_VARINT)
        return NULL;
    switch ((enum schema_type)field->type) {
    case SCHEMA_BOOL:
        return json_boolean(wire->value);
    case SCHEMA_INT32:
        return json_integer((int32_t)wire->value);
    case SCHEMA_INT64:
        return json_integer((int64_t)wire->value);
    default:
        return NULL;
    }
}

static json_t *zero_of_entry(const struct schema_field *field)
{
    switch ((enum schema_type)field->type) {
    case SCHEMA_MESSAGE:
        return json_object();
    case SCHEMA_STRINGS:
        return json_array();
    case SCHEMA_QUANTITY:
        return json_string("0");
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        return json_integer(0);
    default:
        return json_string("");
    }
}

/* {1: key, 2: value}; absent ones have their zero value. */
static int decode_entry(json_t *map, const struct schema_field *field, const struct pbwire_field *wire,
                        unsigned depth, struct err *err)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field part, key = {.bytes = wire->bytes};
    json_auto_t *value = NULL;
    int rc;
    while ((rc = protobuf_wire_next(&reader, &part)) > 0) {
        if (part.number == 1 && part.type == WIRE_BYTES) {
            key = part;
        } else if (part.number == 2) {
            json_decref(value);
            value = make_value(field, &part, depth, err);
            if (!value) {
                add_step(err, "[%.*s]", (int)key.len, key.bytes);
                return -1;
            }
        }
    }
    if (rc < 0 || memchr(key.bytes, 0, key.len))
        return -1;
    if (!value)
        value = zero_of_entry(field);
    mem_auto char *name = mem_strndup((const char *)key.bytes, key.len);
    return json_object_set(map, name, value);
}

/* Numbers in a list may come packed. */
static int decode_packed(json_t *list, const struct schema_field *field, const struct pbwire_field *wire)
{
    struct pbwire_reader reader = {wire->bytes, wire->bytes + wire->len};
    struct pbwire_field item = {.type = WIRE_VARINT};
    while (reader.at < reader.end) {
        if (!protobuf_wire_varint(&reader, &item.value))
            return -1;
        json_array_append_new(list, make_value(field, &item, 0, NULL));
    }
    return 0;
}

static bool is_number(const struct schema_field *field)
{
    return field->type == SCHEMA_INT32 || field->type == SCHEMA_INT64 || field->type == SCHEMA_BOOL;
}

static int decode_field(json_t *object, const struct schema_field *field, const struct pbwire_field *wire,
                        unsigned depth, struct err *err)
{
    if (!field->name[0])
        return wire->type == WIRE_BYTES
                   ? decode_fields(object, field->message, wire->bytes, wire->len, depth + 1, err)
                   : -1;
    if (field->shape == SCHEMA_MAP)
        return wire->type == WIRE_BYTES
                   ? decode_entry(json_object_ensure(object, field->name), field, wire, depth, err)
                   : -1;
    if (field->shape == SCHEMA_LIST) {
        bool packed = wire->type == WIRE_BYTES && is_number(field);
        if (packed && !wire->len)
            return 0; /* as if the field were not there: an empty list cannot be told from none */
        json_t *list = json_array_ensure(object, field->name);
        if (packed)
            return decode_packed(list, field, wire);
        int rc = json_array_append_new(list, make_value(field, wire, depth, err));
        if (rc)
            add_step(err, "[%zu]", json_array_size(list));
        return rc;
    }
    return json_object_set_new(object, field->name, make_value(field, wire, depth, err));
}

static int decode_fields(json_t *object, const struct schema_message *message, const uint8_t *bytes,
                         size_t len, unsigned depth, struct err *err)
{
    if (depth > DEPTH_MAX)
        return err_set(err, ERR_BAD_REQUEST, "exceeded max depth");
    struct pbwire_reader reader = {bytes, bytes + len};
    struct pbwire_field wire;
    int rc;
    while ((rc = protobuf_wire_next(&reader, &wire)) > 0) {
        const struct schema_field *field = schema_field_by_number(message, wire.number);
        if (!field)
            continue;
        int failed = decode_field(object, field, &wire, depth, err);
        if (failed && *field->name)
            add_step(err, "%s", field->name);
        if (failed < -1)
            return failed; /* already worded */
        if (failed)
            return malformed(message, err);
    }
    return rc == 0 ? 0 : malformed(message, err);
}

/* Counts the list items that are messages, without making them. It stops at what is malformed, which the
 * decoder reports. */
static size_t count_items(const struct schema_message *message, const uint8_t *bytes, size_t len,
                          unsigned depth)
{
    struct pbwire_reader reader = {bytes, bytes + len};
    struct pbwire_field wire;
    size_t count = 0;
    while (depth <= DEPTH_MAX && protobuf_wire_next(&reader, &wire) > 0) {
        const struct schema_field *field = schema_field_by_number(message, wire.number);
        if (!field || !field->message || wire.type != WIRE_BYTES)
            continue;
        if (field->shape != SCHEMA_MAP) {
            count +=
                (field->shape == SCHEMA_LIST) + count_items(field->message, wire.bytes, wire.len, depth + 1);
            continue;
        }
        struct pbwire_reader entry = {wire.bytes, wire.bytes + wire.len};
        while (protobuf_wire_next(&entry, &wire) > 0)
            if (wire.number == 2 && wire.type == WIRE_BYTES)
                count += count_items(field->message, wire.bytes, wire.len, depth + 1);
    }
    return count;
}

int protobuf_decode(const struct schema_message *message, const uint8_t *raw, size_t len, json_t **out,
                    struct err *err)
{
    json_auto_t *object = json_object();
    *out = NULL;
    if (len / 2 > JSON_ITEMS_MAX && count_items(message, raw, len, 0) > JSON_ITEMS_MAX)
        return err_set(err, ERR_BAD_REQUEST, JSON_ITEMS_EXCEEDED);
    if (message->kind) {
        char api_version[128];
        bool meta = strcmp(message->group, "meta.k8s.io") == 0;
        snprintf(api_version, sizeof(api_version), "%s%s%s", meta ? "" : message->group,
                 message->group[0] && !meta ? "/" : "", message->version);
        json_set_str(object, "kind", message->kind);
        json_set_str(object, "apiVersion", api_version);
    }
    struct err why = {0};
    int rc = decode_fields(object, message, len ? raw : (const uint8_t *)"", len, 0, &why);
    if (rc < 0)
        return err_set(err, ERR_BAD_REQUEST, "%s", why.message);
    return decode_json(message, object, out, NULL, err);
}
