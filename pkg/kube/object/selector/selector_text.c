/* Label selectors of objects in the text form that clients put into a query. */
#include "object/selector/selector.h"

#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

static int compare_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void join(struct buf *out, const char *separator)
{
    if (out->len > 0)
        buf_puts(out, separator);
}

static void write_labels(struct buf *out, const json_t *labels)
{
    size_t count = json_object_size(labels), i = 0;
    const char **names = calloc(count + 1, sizeof(*names));
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)labels, name, value) names[i++] = name;
    qsort(names, count, sizeof(*names), compare_text);
    for (i = 0; i < count; i++) {
        join(out, ",");
        buf_printf(out, "%s=%s", names[i], json_str_or_empty(labels, names[i]));
    }
    free(names);
}

static void write_requirement(struct buf *out, const json_t *requirement)
{
    const char *key = json_str_or_empty(requirement, "key");
    const char *operator= json_str_or_empty(requirement, "operator");
    join(out, ",");
    if (!strcmp(operator, "Exists") || !strcmp(operator, "DoesNotExist")) {
        buf_printf(out, "%s%s", *operator== 'D' ? "!" : "", key);
        return;
    }
    buf_printf(out, "%s %s (", key, !strcmp(operator, "In") ? "in" : "notin");
    size_t i;
    const json_t *value;
    json_array_foreach(json_object_get(requirement, "values"), i, value)
        buf_printf(out, "%s%s", i ? "," : "", json_string_value(value));
    buf_putc(out, ')');
}

void selector_write(struct buf *out, const json_t *selector)
{
    write_labels(out, selector_labels(selector));
    size_t i;
    const json_t *requirement;
    json_array_foreach(json_object_get(selector, "matchExpressions"), i, requirement)
        write_requirement(out, requirement);
}
