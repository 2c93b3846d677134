/* See go_value.h. */
#include "object/go_value.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quote.h"

#include <stdlib.h>
#include <string.h>

/* What differs between the two forms. */
struct style {
    const char *map_open, *list_open, *close_map, *close_list;
    const char *separator;
    const char *none;
    bool quotes;
};

static const struct style plain = {"map[", "[", "]", "]", " ", "<nil>", false};
static const struct style syntax = {
    "map[string]interface {}{", "[]interface {}{", "}", "}", ", ", "interface {}(nil)", true};

static void append(struct buf *out, const json_t *value, const struct style *style);

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void append_text(struct buf *out, const char *text, size_t len, const struct style *style)
{
    if (style->quotes)
        quote_append_n(out, text, len);
    else
        buf_append(out, text, len);
}

static void append_map(struct buf *out, const json_t *value, const struct style *style)
{
    mem_auto const char **names = mem_calloc(json_object_size(value) + 1, sizeof(*names));
    size_t count = 0;
    const char *name;
    json_t *member;
    json_object_foreach((json_t *)value, name, member) names[count++] = name;
    qsort(names, count, sizeof(*names), by_name);
    buf_puts(out, style->map_open);
    for (size_t i = 0; i < count; i++) {
        buf_puts(out, i ? style->separator : "");
        append_text(out, names[i], strlen(names[i]), style);
        buf_putc(out, ':');
        append(out, json_object_get(value, names[i]), style);
    }
    buf_puts(out, style->close_map);
}

static void append(struct buf *out, const json_t *value, const struct style *style)
{
    size_t i;
    json_t *item;
    if (json_is_string(value)) {
        append_text(out, json_string_value(value), json_string_length(value), style);
    } else if (json_is_object(value)) {
        append_map(out, value, style);
    } else if (json_is_array(value)) {
        buf_puts(out, style->list_open);
        json_array_foreach(value, i, item)
        {
            buf_puts(out, i ? style->separator : "");
            append(out, item, style);
        }
        buf_puts(out, style->close_list);
    } else if (!value || json_is_null(value)) {
        buf_puts(out, style->none);
    } else {
        json_dump_buf(out, value);
    }
}

void go_value_append(struct buf *out, const json_t *value)
{
    append(out, value, &plain);
}

void go_value_append_syntax(struct buf *out, const json_t *value)
{
    append(out, value, &syntax);
}
