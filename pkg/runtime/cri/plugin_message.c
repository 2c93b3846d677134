/*
 * Converts between JSON and the messages of plugin.proto, using their descriptors. The only repeated fields
 * there are strings and messages.
 */
#include "cri/plugin.h"

#include "base/mem.h"
#include "codec/json.h"

#include <assert.h>

static void *member_at(const ProtobufCMessage *message, unsigned offset)
{
    return (char *)message + offset;
}

static bool is_map(const ProtobufCFieldDescriptor *field)
{
    return field->descriptor == &plugin__pair__descriptor;
}

/* ---- to a message ---- */

static void put_one(void *place, const ProtobufCFieldDescriptor *field, const json_t *value)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        *(char **)place = mem_strdup(json_or_empty_(value));
        break;
    case PROTOBUF_C_TYPE_MESSAGE:
        *(ProtobufCMessage **)place = plugin_message_new(field->descriptor, value);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)place = json_is_true(value);
        break;
    case PROTOBUF_C_TYPE_INT32:
        *(int32_t *)place = (int32_t)json_integer_value(value);
        break;
    default:
        assert(field->type == PROTOBUF_C_TYPE_INT64);
        *(int64_t *)place = json_integer_value(value);
    }
}

static json_t *pairs_of(json_t *map)
{
    json_t *pairs = json_array(), *value;
    const char *key;
    json_object_foreach(map, key, value)
        json_array_append_new(pairs, json_pack("{ss sO}", "key", key, "value", value));
    return pairs;
}

static void put_many(ProtobufCMessage *message, const ProtobufCFieldDescriptor *field, json_t *value)
{
    json_auto_t *list = is_map(field) ? pairs_of(value) : json_incref(value);
    size_t count = json_array_size(list);
    void **items = mem_calloc(count + 1, sizeof(*items));
    for (size_t i = 0; i < count; i++)
        put_one(&items[i], field, json_array_get(list, i));
    *(void ***)member_at(message, field->offset) = items;
    *(size_t *)member_at(message, field->quantifier_offset) = count;
}

ProtobufCMessage *plugin_message_new(const ProtobufCMessageDescriptor *type, const json_t *value)
{
    ProtobufCMessage *message = mem_alloc(type->sizeof_message);
    protobuf_c_message_init(type, message);
    for (const ProtobufCFieldDescriptor *field = type->fields; field && field < type->fields + type->n_fields;
         field++) {
        json_t *member = json_object_get(value, field->name);
        if (member && field->label == PROTOBUF_C_LABEL_REPEATED)
            put_many(message, field, member);
        else if (member)
            put_one(member_at(message, field->offset), field, member);
    }
    return message;
}

/* ---- from a message ---- */

/* NULL: a message that is not there, or a text that is no UTF-8. */
static json_t *get_one(const void *place, const ProtobufCFieldDescriptor *field)
{
    switch (field->type) {
    case PROTOBUF_C_TYPE_STRING:
        return json_string(*(char *const *)place);
    case PROTOBUF_C_TYPE_MESSAGE:
        return plugin_message_value(*(ProtobufCMessage *const *)place);
    case PROTOBUF_C_TYPE_BOOL:
        return json_boolean(*(const protobuf_c_boolean *)place);
    case PROTOBUF_C_TYPE_INT32:
        return json_integer(*(const int32_t *)place);
    default:
        assert(field->type == PROTOBUF_C_TYPE_INT64);
        return json_integer(*(const int64_t *)place);
    }
}

static json_t *get_many(const ProtobufCMessage *message, const ProtobufCFieldDescriptor *field)
{
    void **items = *(void ***)member_at(message, field->offset);
    size_t count = *(size_t *)member_at(message, field->quantifier_offset);
    json_t *all = is_map(field) ? json_object() : json_array();
    for (size_t i = 0; i < count; i++) {
        json_auto_t *item = get_one(&items[i], field);
        if (is_map(field))
            json_object_set(all, json_str_or_empty(item, "key"), json_object_get(item, "value"));
        else
            json_array_append(all, item);
    }
    return all;
}

json_t *plugin_message_value(const ProtobufCMessage *message)
{
    if (!message)
        return NULL;
    const ProtobufCMessageDescriptor *type = message->descriptor;
    json_t *value = json_object();
    for (const ProtobufCFieldDescriptor *field = type->fields; field && field < type->fields + type->n_fields;
         field++)
        json_object_set_new(value, field->name,
                            field->label == PROTOBUF_C_LABEL_REPEATED
                                ? get_many(message, field)
                                : get_one(member_at(message, field->offset), field));
    return value;
}

json_t *plugin_message_read(const ProtobufCMessageDescriptor *type, const void *bytes, size_t len)
{
    ProtobufCMessage *message = protobuf_c_message_unpack(type, NULL, len, bytes);
    json_t *value = plugin_message_value(message);
    protobuf_c_message_free_unpacked(message, NULL);
    return value;
}
