/* The difference between two versions of an object, in one line. Pure. See history.h. */
#include "history/history_internal.h"

#include "codec/json.h"
#include "codec/utf8.h"

#define FIELDS_SHOWN 3
#define PATH_BYTES 100
#define VALUE_BYTES 48
#define CONTEXT_BYTES 16 /* of a long value, before its first difference */

void history_strip(json_t *object, bool with_status)
{
    json_t *metadata = json_object_get(object, "metadata");
    json_t *annotations = json_object_get(metadata, "annotations");
    if (!with_status)
        json_object_del(object, "status");
    json_object_del(metadata, "resourceVersion");
    json_object_del(metadata, "generation");
    json_object_del(metadata, "managedFields");
    json_object_del(annotations, "kubectl.kubernetes.io/last-applied-configuration");
    if (!json_object_size(annotations))
        json_object_del(metadata, "annotations");
}

struct summary {
    struct buf *out;
    struct buf path;
    size_t count;
    bool secret;
};

static void put_excerpt(struct buf *out, const struct buf *text, size_t from, size_t bytes)
{
    const char *all = buf_str(text);
    while (from && (all[from] & 0xc0) == 0x80)
        from--; /* to the beginning of a character */
    size_t at = from;
    buf_puts(out, from ? "..." : "");
    while (at < text->len && at - from < bytes) {
        size_t size = utf8_length(all + at, text->len - at);
        uint32_t character = size ? utf8_decode(all + at, size) : 0xfffd;
        if (utf8_is_hidden(character))
            buf_printf(out, "\\u%04x", character);
        else
            utf8_append(out, character);
        at += size ?: 1;
    }
    buf_puts(out, at < text->len ? "..." : "");
}

static void put_values(struct buf *out, const json_t *before, const json_t *after)
{
    buf_auto struct buf old = BUF_INIT, new = BUF_INIT;
    size_t same = 0;
    if (before)
        json_dump_buf(&old, before);
    json_dump_buf(&new, after);
    while (same < old.len && same < new.len &&old.data[same] == new.data[same])
        same++;
    bool fits = old.len <= VALUE_BYTES && new.len <= VALUE_BYTES;
    size_t from = fits || same < CONTEXT_BYTES ? 0 : same - CONTEXT_BYTES;
    buf_puts(out, ": ");
    if (before) {
        put_excerpt(out, &old, from, VALUE_BYTES);
        buf_puts(out, " -> ");
    }
    put_excerpt(out, &new, from, VALUE_BYTES);
}

static void put_field(struct summary *summary, const json_t *before, const json_t *after)
{
    if (summary->count++ >= FIELDS_SHOWN)
        return;
    buf_puts(summary->out, summary->count > 1 ? ", " : "");
    buf_puts(summary->out, !before ? "+" : !after ? "-" : "");
    put_excerpt(summary->out, &summary->path, 0, PATH_BYTES);
    if (after && !summary->secret)
        put_values(summary->out, before, after);
}

/* The items of a list as an object, by a member or (NULL) by position. NULL: that does not identify them. */
static json_t *items_by(const json_t *list, const char *member)
{
    json_auto_t *items = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *item = json_array_get(list, i);
        char position[24];
        snprintf(position, sizeof(position), "%zu", i);
        const char *name = member ? json_string_value(json_object_get(item, member)) : position;
        if (!json_is_object(item) || !name || json_object_get(items, name))
            return NULL;
        json_object_set(items, name, item);
    }
    return json_incref(items);
}

static void compare(struct summary *summary, json_t *before, json_t *after);

static void compare_member(struct summary *summary, const char *name, bool item, json_t *before,
                           json_t *after)
{
    size_t len = summary->path.len;
    buf_printf(&summary->path, "%s%s%s", item ? "[" : len ? "." : "", name, item ? "]" : "");
    if (item && (!before || !after))
        put_field(summary, before, after);
    else
        compare(summary, before, after);
    summary->path.len = len;
    summary->path.data[len] = '\0';
}

static void compare_members(struct summary *summary, bool items, json_t *before, json_t *after)
{
    const char *name;
    json_t *value;
    json_object_foreach(after, name, value)
    {
        compare_member(summary, name, items, json_object_get(before, name), value);
    }
    json_object_foreach(before, name, value)
    {
        if (!json_object_get(after, name))
            compare_member(summary, name, items, value, NULL);
    }
}

static void compare_lists(struct summary *summary, const json_t *before, const json_t *after)
{
    static const char *const members[] = {"name", "type", NULL};
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        json_auto_t *old = items_by(before, members[i]), *new = items_by(after, members[i]);
        if (old && new) {
            compare_members(summary, true, old, new);
            return;
        }
    }
}

static void compare(struct summary *summary, json_t *before, json_t *after)
{
    size_t count = summary->count;
    if (json_equal(before, after))
        return;
    if ((!before || json_is_object(before)) && (!after || json_is_object(after)))
        compare_members(summary, false, before, after);
    else if ((!before || json_is_array(before)) && (!after || json_is_array(after)))
        compare_lists(summary, before, after);
    if (summary->count == count)
        put_field(summary, before, after);
}

void history_summarize_stripped(struct buf *out, json_t *before, json_t *after)
{
    struct summary summary = {.out = out, .secret = !strcmp(json_str_or_empty(after, "kind"), "Secret")};
    if (before && after)
        compare(&summary, before, after);
    if (summary.count > FIELDS_SHOWN)
        buf_printf(out, ", and %zu more", summary.count - FIELDS_SHOWN);
    buf_free(&summary.path);
}

void history_summarize(struct buf *out, const json_t *before, const json_t *after)
{
    const size_t len = out->len;
    for (int with_status = 0; before && after && out->len == len && with_status < 2; with_status++) {
        json_auto_t *old = json_deep_copy(before), *new = json_deep_copy(after);
        history_strip(old, with_status);
        history_strip(new, with_status);
        history_summarize_stripped(out, old, new);
    }
}
