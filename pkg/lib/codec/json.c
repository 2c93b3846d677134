/* See json.h. */
#include "codec/json.h"

#include "base/mem.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#define NOTES_MAX 100
#define NOTE_LEN_MAX 4096

/* A failed allocation ends the process, as everywhere else. jansson would report it to callers that do not
 * look, and an object would lose a field. */
__attribute__((constructor)) static void set_allocator(void)
{
    json_set_alloc_funcs(mem_alloc, free);
}

json_t *json_at_(const json_t *value, ...)
{
    va_list names;
    va_start(names, value);
    json_t *at = (json_t *)value;
    for (const char *name; at && (name = va_arg(names, const char *));)
        at = json_object_get(at, name);
    va_end(names);
    return at;
}

const char *json_or_empty_(const json_t *value)
{
    const char *s = json_string_value(value);
    return s ? s : "";
}

bool json_has_nul(const json_t *value)
{
    size_t len = json_string_length(value);
    return len && memchr(json_string_value(value), 0, len);
}

int64_t json_int_or_(int64_t fallback, const json_t *value)
{
    return json_is_integer(value) ? json_integer_value(value) : fallback;
}

json_t *json_object_ensure(json_t *object, const char *name)
{
    json_t *member = json_object_get(object, name);
    if (!json_is_object(member)) {
        member = json_object();
        json_object_set_new(object, name, member);
    }
    return member;
}

json_t *json_array_ensure(json_t *object, const char *name)
{
    json_t *member = json_object_get(object, name);
    if (!json_is_array(member)) {
        member = json_array();
        json_object_set_new(object, name, member);
    }
    return member;
}

void json_set_str(json_t *object, const char *name, const char *value)
{
    json_object_set_new_nocheck(object, name, json_string(value));
}

void json_set_int(json_t *object, const char *name, int64_t value)
{
    json_object_set_new_nocheck(object, name, json_integer(value));
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char **json_sorted_keys(const json_t *object, size_t *count)
{
    const char **keys = mem_calloc(json_object_size(object) + 1, sizeof(*keys));
    bool sorted = true;
    size_t n = 0;
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)object, key, value)
    {
        sorted = sorted && (n == 0 || strcmp(keys[n - 1], key) < 0);
        keys[n++] = key;
    }
    if (!sorted)
        qsort(keys, n, sizeof(*keys), compare_keys);
    *count = n;
    return keys;
}

void json_note(json_t *notes, const char *text, size_t len)
{
    size_t i;
    json_t *note;
    if (json_array_size(notes) >= NOTES_MAX)
        return;
    if (len > NOTE_LEN_MAX) /* a hundred of them may share one long path */
        for (len = NOTE_LEN_MAX; len && (text[len] & 0xc0) == 0x80;)
            len--;
    json_array_foreach(notes, i, note)
    {
        if (json_string_length(note) == len && !memcmp(json_string_value(note), text, len))
            return;
    }
    json_array_append_new(notes, json_stringn(text, len));
}

bool json_notes_full(const json_t *notes)
{
    return json_array_size(notes) >= NOTES_MAX;
}

void json_put_identity(struct buf *out, const json_t *value)
{
    if (json_is_string(value)) {
        buf_putc(out, '"');
        buf_append(out, json_string_value(value), json_string_length(value));
    } else if (value) {
        char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT | JSON_SORT_KEYS);
        buf_puts(out, text ? text : "");
        free(text);
    }
}

const char *json_kind_name(const json_t *value)
{
    switch (json_typeof(value)) {
    case JSON_OBJECT:
        return "object";
    case JSON_ARRAY:
        return "array";
    case JSON_STRING:
        return "string";
    case JSON_INTEGER:
    case JSON_REAL:
        return "number";
    case JSON_TRUE:
    case JSON_FALSE:
        return "bool";
    default:
        return "null";
    }
}
