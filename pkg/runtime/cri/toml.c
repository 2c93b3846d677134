/* See toml.h. */
#include "cri/toml.h"

#include "base/buf.h"

#include <ctype.h>

#define DEPTH_MAX 16
#define BARE_KEY "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

struct parser {
    const char *at;
    const char *fault; /* the first */
};

static void *fail(struct parser *p, const char *fault)
{
    p->fault = p->fault ?: fault;
    return NULL;
}

static bool take(struct parser *p, const char *token)
{
    p->at += strspn(p->at, " \t");
    bool found = !strncmp(p->at, token, strlen(token));
    p->at += found ? strlen(token) : 0;
    return found;
}

/* Whether the line ends here, after a comment or not; then the parser is on the next one. */
static bool take_line_end(struct parser *p)
{
    if (take(p, "#"))
        p->at += strcspn(p->at, "\n");
    return take(p, "\n") || take(p, "\r\n") || !*p->at;
}

static void skip_empty_lines(struct parser *p)
{
    while (*p->at && take_line_end(p))
        ;
}

/* False: there is none here, or it has a fault. */
static bool take_string(struct parser *p, struct buf *out)
{
    static const char *const quotes[] = {"\"\"\"", "'''", "\"", "'"};
    const char *quote = NULL;
    for (size_t i = 0; !quote && i < sizeof(quotes) / sizeof(*quotes); i++)
        quote = take(p, quotes[i]) ? quotes[i] : NULL;
    if (!quote)
        return false;
    for (size_t len = strlen(quote); strncmp(p->at, quote, len) != 0; p->at++) {
        if (!*p->at || (*p->at == '\n' && len == 1))
            return fail(p, "a string is not closed");
        bool escape = *quote == '"' && *p->at == '\\' && p->at[1];
        if (escape && !strchr("\"\\btnfruU\r\n", p->at[1]))
            return fail(p, "a string has an unknown escape");
        p->at += escape && strchr("\"\\", p->at[1]);
        buf_putc(out, *p->at);
    }
    p->at += strlen(quote);
    return true;
}

static bool take_simple_key(struct parser *p, struct buf *out)
{
    buf_clear(out);
    if (take_string(p, out) || p->fault)
        return !p->fault;
    size_t len = strspn(p->at, BARE_KEY);
    buf_append(out, p->at, len);
    p->at += len;
    return len || fail(p, "a key is expected");
}

static json_t *table_in(struct parser *p, json_t *table, const char *key)
{
    if (!json_object_get(table, key))
        json_object_set_new_nocheck(table, key, json_object());
    json_t *inner = json_object_get(table, key);
    return json_is_object(inner) ? inner : fail(p, "a key is defined twice");
}

/* Reads a.b.c: returns the table a.b, borrowed, and leaves c in last. */
static json_t *take_key(struct parser *p, json_t *table, struct buf *last)
{
    for (int depth = 0; table && take_simple_key(p, last); depth++) {
        if (!take(p, "."))
            return table;
        table = depth < DEPTH_MAX ? table_in(p, table, buf_str(last)) : fail(p, "it is nested too deeply");
    }
    return NULL;
}

static json_t *take_value(struct parser *p, int depth);

static void take_pair(struct parser *p, json_t *table, int depth)
{
    buf_auto struct buf key = BUF_INIT;
    table = take_key(p, table, &key);
    if (table && !take(p, "="))
        fail(p, "= is expected after a key");
    else if (table && json_object_get(table, buf_str(&key)))
        fail(p, "a key is defined twice");
    else if (table)
        json_object_set_new_nocheck(table, buf_str(&key), take_value(p, depth));
}

/* The items of an array or of an inline table, up to its end. */
static json_t *take_items(struct parser *p, json_t *into, const char *end, int depth)
{
    for (skip_empty_lines(p); !p->fault && !take(p, end);) {
        if (json_is_array(into))
            json_array_append_new(into, take_value(p, depth));
        else
            take_pair(p, into, depth);
        if (p->fault)
            break;
        skip_empty_lines(p);
        if (take(p, ","))
            skip_empty_lines(p);
        else if (*p->at != *end)
            fail(p, "a comma or a closing bracket is expected");
    }
    return into;
}

static json_t *take_value(struct parser *p, int depth)
{
    buf_auto struct buf text = BUF_INIT;
    if (depth == DEPTH_MAX)
        return fail(p, "it is nested too deeply");
    if (take_string(p, &text) || p->fault)
        return json_string_nocheck(buf_str(&text));
    if (take(p, "["))
        return take_items(p, json_array(), "]", depth + 1);
    if (take(p, "{"))
        return take_items(p, json_object(), "}", depth + 1);
    if (take(p, "true"))
        return json_true();
    if (take(p, "false"))
        return json_false();
    if (!isdigit((unsigned char)p->at[*p->at == '-' || *p->at == '+']))
        return fail(p, "a value is expected; text needs quotes");
    p->at += strspn(p->at, "0123456789abcdefxoABCDEFTZ_+-.:");
    return json_integer(0);
}

/* After "[". headers: the tables that had a header already. */
static json_t *take_header(struct parser *p, json_t *root, json_t *headers)
{
    buf_auto struct buf key = BUF_INIT;
    json_t *above = take_key(p, root, &key), *table = above ? table_in(p, above, buf_str(&key)) : NULL;
    if (table && !take(p, "]"))
        return fail(p, "] is expected; a key with : or / needs quotes");
    for (size_t i = 0; table && i < json_array_size(headers); i++)
        if (json_array_get(headers, i) == table)
            return fail(p, "a table is defined twice");
    json_array_append(headers, table);
    return table;
}

json_t *toml_parse(const char *text, struct err *err)
{
    struct parser p = {.at = text};
    json_auto_t *root = json_object(), *headers = json_array();
    json_t *table = root;
    take(&p, BYTE_ORDER_MARK);
    for (skip_empty_lines(&p); *p.at; skip_empty_lines(&p)) {
        if (take(&p, "["))
            table = take_header(&p, root, headers);
        else
            take_pair(&p, table, 0);
        if (!p.fault && !take_line_end(&p))
            fail(&p, "the line is expected to end");
        if (p.fault)
            break;
    }
    if (!p.fault)
        return json_incref(root);
    int line = 1;
    for (const char *c = text; c < p.at; c++)
        line += *c == '\n';
    err_set(err, ERR_INVALID, "line %d: %s", line, p.fault);
    return NULL;
}

void toml_put_string(struct buf *out, const char *text)
{
    buf_putc(out, '"');
    for (const char *p = text; *p; p++) {
        if (*p == '"' || *p == '\\')
            buf_printf(out, "\\%c", *p);
        else if ((unsigned char)*p < ' ' || *p == 127)
            buf_printf(out, "\\u%04x", (unsigned)*p);
        else
            buf_putc(out, *p);
    }
    buf_putc(out, '"');
}
