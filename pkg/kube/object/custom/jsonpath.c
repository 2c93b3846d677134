/* See jsonpath.h. The path is parsed while the value is searched, depth first. */
#include "object/custom/jsonpath.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define PATH_MAX_BYTES 1024 /* bounds the depth of the search, … */
#define STEPS_MAX 100000    /* … and this its time */

/* Each function takes the rest of the path, and counts down *steps. */
static const json_t *search(const json_t *value, const char *path, long *steps);

static const char *skip_spaces(const char *text)
{
    return text + strspn(text, " \t");
}

/* The first of these characters that is outside of quotes and brackets, or the end. */
static const char *find_outside(const char *text, const char *characters)
{
    char quote = 0;
    for (int depth = 0; *text; text++) {
        if (*text == '\\' && text[1])
            text++;
        else if (quote)
            quote = *text == quote ? '\0' : quote;
        else if (!depth && strchr(characters, *text))
            break;
        else if (*text == '"' || *text == '\'')
            quote = *text;
        else
            depth += (*text == '[' || *text == '(') - (*text == ']' || *text == ')');
    }
    return text;
}

/* Unescapes text up to one of the characters; returns where that is. */
static const char *read_until(struct buf *out, const char *text, const char *characters)
{
    for (; *text && !strchr(characters, *text); text++) {
        text += *text == '\\' && text[1];
        buf_putc(out, *text);
    }
    return text;
}

/* ---- members ---- */

static const json_t *search_children(const json_t *value, const char *path, long *steps)
{
    const json_t *found = NULL;
    for (void *at = json_object_iter((json_t *)value); at && !found && *steps > 0;
         at = json_object_iter_next((json_t *)value, at))
        found = search(json_object_iter_value(at), path, steps);
    for (size_t i = 0; i < json_array_size(value) && !found && *steps > 0; i++)
        found = search(json_array_get(value, i), path, steps);
    return found;
}

/* path begins with a dot. */
static const json_t *search_member(const json_t *value, const char *path, long *steps)
{
    if (path[1] == '.') {
        const json_t *found = search(value, path + 1, steps);
        return found ? found : search_children(value, path, steps);
    }
    if (path[1] == '*')
        return search_children(value, path + 2, steps);
    buf_auto struct buf name = BUF_INIT;
    const char *rest = read_until(&name, path + 1, ".[ ");
    return search(name.len ? json_object_get(value, buf_str(&name)) : value, rest, steps);
}

/* ---- filters ---- */

/* A path from the item, or a literal, which *literal then owns. */
static const json_t *operand(const json_t *item, const char *text, json_t **literal, long *steps)
{
    buf_auto struct buf plain = BUF_INIT;
    text = skip_spaces(text);
    if (*text == '@' || *text == '.')
        return search(item, text + (*text == '@'), steps);
    if (*text != '"' && *text != '\'')
        return *literal = json_loads(text, JSON_DECODE_ANY, NULL);
    read_until(&plain, text + 1, *text == '"' ? "\"" : "'");
    return *literal = json_string(buf_str(&plain));
}

static bool compare(const json_t *a, const char *sign, const json_t *b)
{
    int order;
    if (json_is_string(a) && json_is_string(b))
        order = strcmp(json_string_value(a), json_string_value(b));
    else if (json_is_number(a) && json_is_number(b))
        order = (json_number_value(a) > json_number_value(b)) - (json_number_value(a) < json_number_value(b));
    else if (json_is_boolean(a) && json_is_boolean(b))
        order = json_is_true(a) - json_is_true(b);
    else
        return false;
    if (*sign == '!')
        return order != 0;
    return order ? *sign == (order < 0 ? '<' : '>') : sign[1] == '=';
}

/* filter is what follows "?(". */
static const json_t *search_filtered(const json_t *list, const char *filter, const char *path, long *steps)
{
    const char *sign = find_outside(filter, "!<>=)"), *behind = sign + strspn(sign, "!<>=");
    mem_auto char *left = mem_strndup(filter, (size_t)(sign - filter));
    mem_auto char *right = mem_strndup(behind, (size_t)(find_outside(behind, ")") - behind));
    const json_t *found = NULL;
    for (size_t i = 0; i < json_array_size(list) && !found && --*steps > 0; i++) {
        json_auto_t *first = NULL, *second = NULL;
        const json_t *item = json_array_get(list, i), *value = operand(item, left, &first, steps);
        if (value && (behind == sign || compare(value, sign, operand(item, right, &second, steps))))
            found = search(item, path, steps);
    }
    return found;
}

/* ---- items ---- */

/* A place in a list, which counts from the end when it is negative. */
static long read_place(const char **text, long size, long fallback)
{
    char *end;
    long place = strtol(*text, &end, 10);
    bool given = end != *text;
    *text = end;
    return !given ? fallback : place < 0 ? place + size : place;
}

/* "2", "1:", "0:6:2" */
static const json_t *search_slice(const json_t *list, const char *slice, const char *path, long *steps)
{
    long size = (long)json_array_size(list), from = read_place(&slice, size, 0), stride = 1;
    if (from < 0 || from >= size)
        return NULL;
    long to = from + 1;
    if (*slice == ':') {
        slice++;
        to = read_place(&slice, size, size);
    }
    if (*slice == ':') {
        slice++;
        stride = read_place(&slice, 0, 1);
    }
    if (stride < 1 || !strchr(",] ", *slice))
        return NULL;
    const json_t *found = NULL;
    for (long i = from; i < to && i < size && !found && *steps > 0; i += stride < size ? stride : size)
        found = search(json_array_get(list, (size_t)i), path, steps);
    return found;
}

static const json_t *search_choice(const json_t *value, const char *choice, const char *path, long *steps)
{
    buf_auto struct buf name = BUF_INIT;
    if (!strncmp(choice, "?(", 2))
        return search_filtered(value, choice + 2, path, steps);
    if (*choice == '*')
        return search_children(value, path, steps);
    if (*choice != '\'')
        return search_slice(value, choice, path, steps);
    read_until(&name, choice + 1, "'");
    return search(json_object_get(value, buf_str(&name)), path, steps);
}

static const json_t *search(const json_t *value, const char *path, long *steps)
{
    path = skip_spaces(path);
    if (--*steps <= 0 || !value)
        return NULL;
    if (*path == '.')
        return search_member(value, path, steps);
    if (*path != '[')
        return *path ? NULL : value;
    const char *end = find_outside(path + 1, "]");
    const json_t *found = NULL;
    for (; *end && path < end && !found; path = find_outside(path + 1, ",]"))
        found = search_choice(value, skip_spaces(path + 1), end + 1, steps);
    return found;
}

const json_t *jsonpath_first(const json_t *root, const char *path)
{
    long steps = STEPS_MAX;
    return strlen(path) <= PATH_MAX_BYTES ? search(root, path, &steps) : NULL;
}

/* ---- members alone ---- */

json_t *jsonpath_get(const json_t *root, const char *path)
{
    for (size_t len; *path == '.'; path += 1 + len) {
        len = strcspn(path + 1, ".");
        root = json_object_getn(root, path + 1, len);
    }
    return (json_t *)root;
}

void jsonpath_set(json_t *root, const char *path, json_t *value)
{
    mem_auto char *names = mem_strdup(path + (*path == '.'));
    char *rest = names, *name = strsep(&rest, ".");
    for (int depth = 1; rest && depth < JSON_DEPTH_MAX; depth++, name = strsep(&rest, ".")) {
        if (!json_is_object(json_object_get(root, name)))
            json_object_set_new(root, name, json_object());
        root = json_object_get(root, name);
    }
    json_object_set_new(root, name, value);
}
