/*
 * Encodes the JSON text of the internal form as protobuf, in the order of the field numbers, as Go's
 * generated code does: plain scalars and structs always; pointers, lists and maps when they are present.
 *
 * Go clients receive every list and event in this encoding. So the text is read once and no JSON values are
 * built: fields and entries are written in input order, and moved afterwards if that order is wrong.
 */
#include "object/encoding/decode.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "codec/json.h"
#include "codec/json_cursor.h"
#include "object/encoding/protobuf_memo.h"
#include "object/encoding/protobuf_wire.h"

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#define TIME_TEXT_MAX 128

struct encoder {
    struct buf *out;
    struct buf scratch;
    struct protobuf_memo *memo; /* NULL: none */
    uint32_t path;              /* of what is being written, for the memo */
};

/* All of these read one value, and take a cursor without a text for the zero value. */
static void put_fields(struct encoder *e, const struct schema_message *message, struct json_cursor *in);
static void put_field(struct encoder *e, const struct schema_field *field, struct json_cursor *in);

/* Apart, or each value would pay for the guard of its array. */
__attribute__((noinline)) static void put_time(struct encoder *e, struct json_cursor *in)
{
    char terminated[TIME_TEXT_MAX];
    int64_t unix_us;
    struct json_text text = json_cursor_string(in, &e->scratch);
    if (text.len == 0 || text.len >= sizeof(terminated))
        return;
    *(char *)mempcpy(terminated, text.bytes, text.len) = '\0';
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

static void put_bytes(struct encoder *e, unsigned number, struct json_cursor *in)
{
    size_t len = 0;
    struct json_text text = json_cursor_string(in, &e->scratch);
    mem_auto unsigned char *bin = mem_alloc(text.len + 1);
    if (sodium_base642bin(bin, text.len + 1, text.bytes, text.len, "\r\n", &len, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0)
        len = 0;
    protobuf_wire_put_bytes(e->out, number, bin, len);
}

static inline void put_text(struct encoder *e, unsigned number, struct json_cursor *in)
{
    struct json_text text = json_cursor_string(in, &e->scratch);
    protobuf_wire_put_bytes(e->out, number, text.bytes, text.len);
}

static void put_quantity(struct encoder *e, struct json_cursor *in)
{
    if (json_cursor_is(in, '"')) {
        put_text(e, 1, in);
    } else {
        json_cursor_pass(in);
        protobuf_wire_put_bytes(e->out, 1, "0", 1);
    }
}

static void put_int_or_string(struct encoder *e, struct json_cursor *in)
{
    bool text = json_cursor_is(in, '"');
    protobuf_wire_put_int(e->out, 1, text);
    protobuf_wire_put_int(e->out, 2, text ? 0 : json_cursor_integer(in));
    put_text(e, 3, text ? in : &(struct json_cursor){0});
}

static void put_choice(struct encoder *e, const struct schema_message *choice, struct json_cursor *in)
{
    bool boolean = json_cursor_is(in, 't') || json_cursor_is(in, 'f'), given = in->at != in->end;
    json_auto_t *alike = json_cursor_is(in, '[') ? json_array() : boolean ? json_true() : NULL;
    const struct schema_field *chosen = schema_choose(choice, alike);
    for (size_t i = 0; i < choice->field_count; i++) {
        const struct schema_field *field = &choice->fields[choice->numbers[i]];
        if (field == chosen && given)
            put_field(e, field, in);
        else if (!strcmp(field->name, "allows")) /* a schema allows what fits it */
            protobuf_wire_put_int(e->out, field->number, true);
        else if (choice->always >> i & 1)
            put_field(e, field, &(struct json_cursor){0});
    }
}

/* What a value has within it that is a message in protobuf. */
static void put_content(struct encoder *e, const struct schema_field *field, struct json_cursor *in)
{
    switch (field->type) {
    case SCHEMA_MESSAGE:
        put_fields(e, field->message, in);
        break;
    case SCHEMA_CHOICE:
        put_choice(e, field->message, in);
        break;
    case SCHEMA_QUANTITY:
        put_quantity(e, in);
        break;
    case SCHEMA_INT_OR_STRING:
        put_int_or_string(e, in);
        break;
    case SCHEMA_TIME:
    case SCHEMA_MICRO_TIME:
        put_time(e, in);
        break;
    case SCHEMA_STRINGS:
        for (bool list = json_cursor_enter(in, '['); list && json_cursor_more(in);)
            put_text(e, 1, in);
        break;
    default: { /* JSON that stays JSON */
        struct json_text text = json_cursor_pass(in);
        if (text.len)
            protobuf_wire_put_bytes(e->out, 1, text.bytes, text.len);
    }
    }
}

static void put_value(struct encoder *e, const struct schema_field *field, unsigned number,
                      struct json_cursor *in)
{
    switch ((enum schema_type)field->type) {
    case SCHEMA_STRING:
        put_text(e, number, in);
        break;
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        protobuf_wire_put_int(e->out, number, json_cursor_integer(in));
        break;
    case SCHEMA_BOOL:
        protobuf_wire_put_int(e->out, number, *json_cursor_pass(in).bytes == 't');
        break;
    case SCHEMA_DOUBLE:
        protobuf_wire_put_double(e->out, number, json_cursor_number(in));
        break;
    case SCHEMA_BYTES:
        put_bytes(e, number, in);
        break;
    case SCHEMA_DURATION:
        json_cursor_pass(in); /* no message of the API has this in protobuf */
        break;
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
        put_content(e, field, in);
        protobuf_wire_close(e->out, mark);
    }
    }
}

/* Takes what stands from `first` on out of `out`, to be put back in another order. */
static const char *take_back(struct encoder *e, size_t first)
{
    buf_clear(&e->scratch);
    buf_append(&e->scratch, e->out->data + first, e->out->len - first);
    e->out->len = first;
    return e->scratch.data;
}

/* ---- maps ---- */

struct entry {
    const uint8_t *first, *end;
    struct pbwire_field key;
};

/* Reads the next of the entries that put_map has written. */
static bool read_entry(struct pbwire_reader *entries, struct entry *out)
{
    struct pbwire_field whole;
    out->first = entries->at;
    if (protobuf_wire_next(entries, &whole) <= 0)
        return false;
    out->end = entries->at;
    return protobuf_wire_next(&(struct pbwire_reader){whole.bytes, out->end}, &out->key) > 0;
}

static int compare_keys(const struct pbwire_field *a, const struct pbwire_field *b)
{
    return memcmp(a->bytes, b->bytes, a->len < b->len ? a->len : b->len)
               ?: (a->len > b->len) - (a->len < b->len);
}

static int compare_entries(const void *left, const void *right)
{
    const struct entry *a = left, *b = right;
    return compare_keys(&a->key, &b->key) ?: (a->first > b->first) - (a->first < b->first);
}

static bool is_sorted(const char *written, size_t len)
{
    struct pbwire_reader entries = {(const uint8_t *)written, (const uint8_t *)written + len};
    struct entry before, entry;
    for (bool any = read_entry(&entries, &before); any && read_entry(&entries, &entry); before = entry)
        if (compare_keys(&before.key, &entry.key) >= 0)
            return false;
    return true;
}

/* Of equal keys the last counts. */
static void sort_entries(struct encoder *e, size_t first, size_t count)
{
    const uint8_t *taken = (const uint8_t *)take_back(e, first);
    struct pbwire_reader reader = {taken, taken + e->scratch.len};
    mem_auto struct entry *entries = mem_reallocarray(NULL, count, sizeof(*entries));
    for (size_t i = 0; i < count; i++) {
        bool read = read_entry(&reader, &entries[i]);
        assert(read);
    }
    qsort(entries, count, sizeof(*entries), compare_entries);
    for (size_t i = 0; i < count; i++)
        if (i + 1 == count || compare_keys(&entries[i].key, &entries[i + 1].key) != 0)
            buf_append(e->out, entries[i].first, (size_t)(entries[i].end - entries[i].first));
}

/* In the order of the keys. */
static void put_map(struct encoder *e, const struct schema_field *field, struct json_cursor *in)
{
    size_t first = e->out->len, count = 0;
    for (bool map = json_cursor_enter(in, '{'); map && json_cursor_more(in); count++) {
        size_t mark = protobuf_wire_open(e->out, field->number);
        put_text(e, 1, in);
        put_value(e, field, 2, in);
        protobuf_wire_close(e->out, mark);
    }
    if (count > 1 && !is_sorted(e->out->data + first, e->out->len - first))
        sort_entries(e, first, count);
}

/* ---- messages ---- */

/* Most are strings and messages. */
static inline void put_single(struct encoder *e, const struct schema_field *field, struct json_cursor *in)
{
    if (field->type == SCHEMA_STRING) {
        put_text(e, field->number, in);
    } else if (field->type == SCHEMA_MESSAGE) {
        size_t mark = protobuf_wire_open(e->out, field->number);
        put_fields(e, field->message, in);
        protobuf_wire_close(e->out, mark);
    } else {
        put_value(e, field, field->number, in);
    }
}

static void put_field(struct encoder *e, const struct schema_field *field, struct json_cursor *in)
{
    if (field->shape == SCHEMA_SINGLE)
        put_value(e, field, field->number, in);
    else if (field->shape == SCHEMA_MAP)
        put_map(e, field, in);
    else
        for (bool list = json_cursor_enter(in, '['); list && json_cursor_more(in); e->path++)
            put_single(e, field, in);
}

/* An object or array, which may be the same as in the object before. */
static void put_remembered(struct encoder *e, const struct schema_field *field, struct json_cursor *in)
{
    uint32_t outer = e->path, mixed = (outer * 64 + field->number) * 0x9e3779b1;
    struct protobuf_place place = {field, mixed ^ mixed >> 16};
    if (protobuf_memo_repeat(e->memo, place, in, e->out))
        return;
    const char *text = in->at;
    size_t first = e->out->len;
    e->path = place.path;
    put_field(e, field, in);
    e->path = outer;
    protobuf_memo_note(e->memo, place, (struct json_text){text, (size_t)(in->at - text)},
                       buf_str(e->out) + first, e->out->len - first);
}

static inline bool same_ends(const char *a, const char *b, size_t len, size_t end)
{
    return !memcmp(a, b, end) && !memcmp(a + len - end, b + len - end, end);
}

/* Most names are compared without a call. */
static inline bool same_name(const char *a, const char *b, size_t len)
{
    return len >= 4 && len < 8     ? same_ends(a, b, len, 4)
           : len >= 8 && len <= 16 ? same_ends(a, b, len, 8)
                                   : !memcmp(a, b, len);
}

/* Stored texts have their members in the schema's order, so the search begins behind the one before. */
static const struct schema_member *find_member(const struct schema_message *message,
                                               const struct schema_member **from, struct json_text name)
{
    const struct schema_member *end = message->members + message->member_count;
    for (const struct schema_member *member = *from; member != end; member++) {
        if (member->name_len == name.len && same_name(member->name, name.bytes, name.len)) {
            *from = member + 1;
            return member;
        }
    }
    return schema_member_find(message, name.bytes, name.len);
}

struct span {
    uint32_t first, len;
};

/* A message that is being written. Fields go by their places in `numbers`. */
struct written {
    const struct schema_message *message;
    struct json_cursor object;
    size_t first;
    uint64_t fields; /* a bit for each */
    bool disordered;
    struct span spans[SCHEMA_FIELD_MAX]; /* from `first` on */
};

static inline void note_field(struct written *w, unsigned place, size_t from, size_t to)
{
    w->disordered |= w->fields >> place != 0;
    w->fields |= (uint64_t)1 << place;
    w->spans[place] = (struct span){(uint32_t)(from - w->first), (uint32_t)(to - from)};
}

/* Fields that are written although the text has not named them so far. */
static void put_unnamed(struct encoder *e, struct written *w, uint64_t places)
{
    for (; places; places &= places - 1) {
        unsigned place = (unsigned)__builtin_ctzll(places);
        const struct schema_field *field = &w->message->fields[w->message->numbers[place]];
        size_t from = e->out->len;
        if (field->type == SCHEMA_STRING) {
            protobuf_wire_put_bytes(e->out, field->number, NULL, 0);
        } else { /* an inlined message picks its members out of the same object */
            struct json_cursor in = field->name[0] ? (struct json_cursor){0} : w->object;
            put_value(e, field, field->number, &in);
        }
        note_field(w, place, from, e->out->len);
    }
}

static void order_fields(struct encoder *e, const struct written *w)
{
    const char *taken = take_back(e, w->first);
    char *to = e->out->data + w->first;
    for (uint64_t places = w->fields; places; places &= places - 1) {
        const struct span *span = &w->spans[__builtin_ctzll(places)];
        to = mempcpy(to, taken + span->first, span->len);
    }
    *to = '\0';
    e->out->len = (size_t)(to - e->out->data);
}

/* Of a member that comes twice the last counts. */
static void put_fields(struct encoder *e, const struct schema_message *message, struct json_cursor *in)
{
    struct written w; /* most spans are never used */
    w.message = message;
    w.object = *in;
    w.first = e->out->len;
    w.fields = 0;
    w.disordered = false;
    const struct schema_member *next = message->members;
    for (bool object = json_cursor_enter(in, '{'); object && json_cursor_more(in);) {
        const struct schema_member *member = find_member(message, &next, json_cursor_string(in, &e->scratch));
        if (!member || !member->turn) {
            json_cursor_pass(in);
            continue;
        }
        unsigned place = member->turn - 1u;
        uint64_t passed = message->always & ~w.fields & (((uint64_t)1 << place) - 1);
        if (passed)
            put_unnamed(e, &w, passed);
        size_t from = e->out->len;
        if (e->memo && (json_cursor_is(in, '{') || json_cursor_is(in, '[')))
            put_remembered(e, member->field, in);
        else if (member->field->shape == SCHEMA_SINGLE)
            put_single(e, member->field, in);
        else
            put_field(e, member->field, in);
        note_field(&w, place, from, e->out->len);
    }
    if (message->always & ~w.fields)
        put_unnamed(e, &w, message->always & ~w.fields);
    if (w.disordered && e->out->len > w.first)
        order_fields(e, &w);
}

void protobuf_encode_text(struct buf *out, const struct schema_message *message, const char *json, size_t len,
                          struct protobuf_memo *memo)
{
    struct encoder e = {.out = out, .memo = memo};
    struct json_cursor in = json_cursor_of(json, len);
    put_fields(&e, message, &in);
    buf_free(&e.scratch);
}

void protobuf_encode(struct buf *out, const struct schema_message *message, const json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    protobuf_encode_text(out, message, text.data, text.len, NULL);
}
