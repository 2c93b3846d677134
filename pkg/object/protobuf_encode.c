/*
 * From the text of the internal form to protobuf, field by field in the order of the numbers, as Go's
 * generated code writes it: plain scalars and structs always, pointers, lists and maps when they are there.
 * Clients written in Go get every list and event so, which is why no values are made on the way.
 */
#include "object/decode.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/json_tape.h"
#include "object/protobuf_wire.h"

#include <alloca.h>
#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define TIME_TEXT_MAX 128

struct encoder {
    struct buf *out;
    struct json_tape *tape;
};

static void put_fields(struct encoder *e, const struct schema_message *message,
                       const struct json_token *object);
static void put_field(struct encoder *e, const struct schema_field *field, const struct json_token *value);

static void put_time(struct encoder *e, const struct json_token *value)
{
    char terminated[TIME_TEXT_MAX];
    size_t len;
    int64_t unix_us;
    const char *text = json_token_string(e->tape, value, &len);
    if (len == 0 || len >= sizeof(terminated))
        return;
    *(char *)mempcpy(terminated, text, len) = '\0';
    if (!timefmt_parse(terminated, &unix_us))
        return;
    int64_t seconds = unix_us / 1000000, micros = unix_us % 1000000;
    if (micros < 0) {
        seconds--;
        micros += 1000000;
    }
    protobuf_wire_put_int(e->out, 1, seconds);
    protobuf_wire_put_int(e->out, 2, micros * 1000);
}

static void put_bytes(struct encoder *e, unsigned number, const struct json_token *value)
{
    size_t len, bin_len = 0;
    const char *text = json_token_string(e->tape, value, &len);
    mem_auto unsigned char *bin = mem_alloc(len + 1);
    if (sodium_base642bin(bin, len + 1, text, len, "\r\n", &bin_len, NULL, sodium_base64_VARIANT_ORIGINAL) !=
        0)
        bin_len = 0;
    protobuf_wire_put_bytes(e->out, number, bin, bin_len);
}

static void put_text(struct encoder *e, unsigned number, const struct json_token *value)
{
    size_t len;
    const char *text = json_token_string(e->tape, value, &len);
    protobuf_wire_put_bytes(e->out, number, text, len);
}

static void put_choice(struct encoder *e, const struct schema_message *choice, const struct json_token *value)
{
    static const struct json_token yes = {.text = "true", .len = 4, .count = 1};
    bool boolean = json_token_is(value, 't') || json_token_is(value, 'f');
    json_auto_t *alike = json_token_is(value, '[') ? json_array() : boolean ? json_true() : NULL;
    const struct schema_field *chosen = schema_choose(choice, alike);
    for (size_t i = 0; i < choice->field_count; i++) {
        const struct schema_field *field = &choice->fields[choice->numbers[i]];
        /* A schema allows what fits it. */
        put_field(e, field, field == chosen ? value : strcmp(field->name, "allows") ? NULL : &yes);
    }
}

/* What a value has within it that is a message in protobuf. */
static void put_content(struct encoder *e, const struct schema_field *field, const struct json_token *value)
{
    switch (field->type) {
    case SCHEMA_MESSAGE:
        put_fields(e, field->message, value);
        break;
    case SCHEMA_CHOICE:
        put_choice(e, field->message, value);
        break;
    case SCHEMA_QUANTITY:
        if (json_token_is(value, '"'))
            put_text(e, 1, value);
        else
            protobuf_wire_put_bytes(e->out, 1, "0", 1);
        break;
    case SCHEMA_INT_OR_STRING:
        protobuf_wire_put_int(e->out, 1, json_token_is(value, '"'));
        protobuf_wire_put_int(e->out, 2, json_token_is(value, '"') ? 0 : json_token_integer(value));
        put_text(e, 3, value);
        break;
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        put_time(e, value);
        break;
    case SCHEMA_STRINGS:
        json_token_foreach_item(value, item) put_text(e, 1, item);
        break;
    default: /* JSON that stays JSON */
        if (value)
            protobuf_wire_put_bytes(e->out, 1, value->text, value->len);
    }
}

/* One value; NULL stands for the zero value. */
static void put_value(struct encoder *e, const struct schema_field *field, unsigned number,
                      const struct json_token *value)
{
    switch ((enum schema_type)field->type) {
    case SCHEMA_STRING:
        put_text(e, number, value);
        break;
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        protobuf_wire_put_int(e->out, number, json_token_integer(value));
        break;
    case SCHEMA_BOOL:
        protobuf_wire_put_int(e->out, number, json_token_is(value, 't'));
        break;
    case SCHEMA_DOUBLE:
        protobuf_wire_put_double(e->out, number, json_token_number(value));
        break;
    case SCHEMA_BYTES:
        put_bytes(e, number, value);
        break;
    case SCHEMA_DURATION:
        break; /* no message of the API has this in protobuf */
    case SCHEMA_MESSAGE:
    case SCHEMA_CHOICE:
    case SCHEMA_QUANTITY:
    case SCHEMA_INT_OR_STRING:
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
    case SCHEMA_ANY:
    case SCHEMA_RAW:
    case SCHEMA_FIELDS_V1:
    case SCHEMA_STRINGS: {
        size_t mark = protobuf_wire_open(e->out, number);
        put_content(e, field, value);
        protobuf_wire_close(e->out, mark);
    }
    }
}

/* ---- maps ---- */

struct entry {
    const char *key;
    size_t len;
    char *own; /* the key, where it is not in the text */
    const struct json_token *value;
};

static int compare_keys(const struct entry *a, const struct entry *b)
{
    return memcmp(a->key, b->key, a->len < b->len ? a->len : b->len) ?: (a->len > b->len) - (a->len < b->len);
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    return compare_keys(a, b) ?: (a->value > b->value) - (a->value < b->value);
}

/* In the order of the keys; of equal ones the last counts. */
static void put_map(struct encoder *e, const struct schema_field *field, const struct json_token *map)
{
    mem_auto struct entry *entries = mem_reallocarray(NULL, map->count / 2, sizeof(*entries));
    size_t count = 0;
    json_token_foreach_name(map, name)
    {
        struct entry *entry = &entries[count++];
        *entry = (struct entry){.value = name + 1};
        entry->key = json_token_string(e->tape, name, &entry->len);
        if (!name->plain)
            entry->key = entry->own = mem_dup(entry->key, entry->len);
    }
    qsort(entries, count, sizeof(*entries), compare_entries);
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || compare_keys(&entries[i], &entries[i + 1]) != 0) {
            size_t mark = protobuf_wire_open(e->out, field->number);
            protobuf_wire_put_bytes(e->out, 1, entries[i].key, entries[i].len);
            put_value(e, field, 2, entries[i].value);
            protobuf_wire_close(e->out, mark);
        }
        free(entries[i].own);
    }
}

/* ---- messages ---- */

static bool is_always_written(const struct schema_field *field)
{
    return !field->pointer && field->shape == SCHEMA_SINGLE && field->type != SCHEMA_BYTES &&
           field->type != SCHEMA_STRINGS;
}

static inline void put_field(struct encoder *e, const struct schema_field *field,
                             const struct json_token *value)
{
    if ((!value && !is_always_written(field)) || !field->number)
        return;
    if (field->shape == SCHEMA_MAP)
        put_map(e, field, value);
    else if (field->shape == SCHEMA_LIST)
        json_token_foreach_item(value, item) put_value(e, field, field->number, item);
    else
        put_value(e, field, field->number, value);
}

/* Stored texts have their members in the schema's order, so the search begins behind the one before. */
static const struct schema_member *find_member(const struct schema_message *message, size_t *from,
                                               const char *name, size_t len)
{
    for (size_t i = *from; i < message->member_count; i++) {
        const struct schema_member *member = &message->members[i];
        if (member->name_len == len && !memcmp(member->name, name, len)) {
            *from = i + 1;
            return member;
        }
    }
    return schema_member_find(message, name, len);
}

static void put_fields(struct encoder *e, const struct schema_message *message,
                       const struct json_token *object)
{
    /* By the places of the fields, of which a message has some dozens at most. */
    size_t size = (message->field_count + 1) * sizeof(const struct json_token *), len, from = 0;
    const struct json_token **values = memset(alloca(size), 0, size);
    json_token_foreach_name(object, name)
    {
        const char *text = json_token_string(e->tape, name, &len);
        const struct schema_member *member = find_member(message, &from, text, len);
        if (!member)
            continue;
        size_t place = ((uintptr_t)member->field - (uintptr_t)message->fields) / sizeof(*message->fields);
        if (place < message->field_count) /* else it is an inlined message's */
            values[place] = name + 1;
    }
    for (size_t i = 0; i < message->field_count; i++) {
        const struct schema_field *field = &message->fields[message->numbers[i]];
        put_field(e, field, field->name[0] ? values[message->numbers[i]] : object);
    }
}

void protobuf_encode_tape(struct buf *out, const struct schema_message *message, struct json_tape *tape)
{
    put_fields(&(struct encoder){out, tape}, message, tape->tokens);
}

void protobuf_encode(struct buf *out, const struct schema_message *message, const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    json_tape_auto struct json_tape tape = {0};
    json_dump_buf(&text, value);
    bool read = json_tape_read(&tape, text.data, text.len);
    assert(read);
    protobuf_encode_tape(out, message, &tape);
}
