/* See protobuf_memo.h. Field paths that hash to the same entry evict each other. */
#include "object/encoding/protobuf_memo.h"

#include "base/mem.h"

#include <string.h>

#define ENTRIES 1024
#define TEXT_MAX (8 * 1024)
#define SIZE_MOST ((size_t)256 * 1024 - ENTRIES * sizeof(void *))

struct protobuf_memo_entry {
    const struct schema_field *field;
    size_t size; /* of the entry */
    size_t text_len, len;
    char data[]; /* the text, then the bytes */
};

bool protobuf_memo_repeat(const struct protobuf_memo *memo, struct protobuf_place place,
                          struct json_cursor *in, struct buf *out)
{
    const struct protobuf_memo_entry *entry = memo->entries ? memo->entries[place.path % ENTRIES] : NULL;
    if (!entry || entry->field != place.field ||
        !json_cursor_pass_same(in, (struct json_text){entry->data, entry->text_len}))
        return false;
    buf_append(out, entry->data + entry->text_len, entry->len);
    return true;
}

void protobuf_memo_note(struct protobuf_memo *memo, struct protobuf_place place, struct json_text text,
                        const char *bytes, size_t len)
{
    if (text.len > TEXT_MAX)
        return;
    if (!memo->entries)
        memo->entries = mem_calloc(ENTRIES, sizeof(void *));
    struct protobuf_memo_entry **at = &memo->entries[place.path % ENTRIES];
    size_t size = sizeof(**at) + text.len + len, had = *at ? (*at)->size : 0;
    if (size > had) {
        if (memo->size + size - had > SIZE_MOST)
            return;
        memo->size += size - had;
        *at = mem_realloc(*at, size);
        (*at)->size = size;
    }
    struct protobuf_memo_entry *entry = *at;
    entry->field = place.field;
    entry->text_len = text.len;
    entry->len = len;
    memcpy(mempcpy(entry->data, text.bytes, text.len), bytes, len);
}

void protobuf_memo_free(struct protobuf_memo *memo)
{
    for (size_t i = 0; memo->entries && i < ENTRIES; i++)
        free(memo->entries[i]);
    free(memo->entries);
    *memo = (struct protobuf_memo){0};
}
