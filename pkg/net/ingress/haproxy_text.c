/* See haproxy_text.h. */
#include "ingress/haproxy_text.h"

#include "codec/json.h"
#include "ingress/filter/template.h"

#include <assert.h>
#include <ctype.h>

void haproxy_put_word(struct buf *out, const char *text)
{
    assert(*text);
    buf_putc(out, ' ');
    for (const unsigned char *at = (const unsigned char *)text; *at; at++) {
        if (*at <= '~' && (isalnum(*at) || strchr("-._/:=,()[]%+*^?|;@!<>~&", *at)))
            buf_putc(out, (char)*at);
        else
            buf_printf(out, "\\x%02x", *at);
    }
}

static void append_literal(struct buf *format, const char *text)
{
    for (; *text; text++)
        buf_append(format, *text == '%' ? "%%" : text, *text == '%' ? 2 : 1);
}

void haproxy_put_literal(struct buf *out, const char *text)
{
    buf_auto struct buf format = BUF_INIT;
    append_literal(&format, text);
    haproxy_put_word(out, buf_str(&format));
}

void haproxy_put_template(struct buf *out, const json_t *template)
{
    static const char *const samples[VARIABLES] = {[VARIABLE_SCHEME] = "var(txn.proto)",
                                                   [VARIABLE_HOST] = "var(txn.host)",
                                                   [VARIABLE_AUTHORITY] = "var(txn.authority)",
                                                   [VARIABLE_HOSTNAME] = "var(txn.authority),regsub(:\\d*$,)",
                                                   [VARIABLE_PATH] = "path",
                                                   [VARIABLE_URI] = "pathq",
                                                   [VARIABLE_ESCAPED_URI] = "pathq,url_enc",
                                                   [VARIABLE_CLIENT] = "var(txn.client)",
                                                   [VARIABLE_METHOD] = "method"};
    buf_auto struct buf format = BUF_INIT;
    const json_t *part;
    size_t i;
    json_array_foreach(template, i, part)
    {
        if (json_is_integer(part))
            buf_printf(&format, "%%[%s]", samples[json_integer_value(part)]);
        else
            append_literal(&format, json_or_empty_(part));
    }
    haproxy_put_word(out, buf_str(&format));
}

/* The arguments of a converter are parsed a second time. Between apostrophes nothing else has a meaning. */
void haproxy_put_substitution(struct buf *out, const char *variable, const char *pattern, const char *prefix,
                              const json_t *replacement)
{
    buf_auto struct buf by = BUF_INIT, expression = BUF_INIT;
    const json_t *part;
    size_t i;
    buf_puts(&by, prefix);
    json_array_foreach(replacement, i, part)
    {
        if (json_is_integer(part))
            buf_printf(&by, "\\%d", (int)json_integer_value(part));
        else
            buf_puts(&by, json_or_empty_(part));
    }
    assert(!strchr(pattern, '\'') && !strchr(buf_str(&by), '\''));
    buf_printf(&expression, "var(%s),regsub('%s','%s')", variable, pattern, buf_str(&by));
    haproxy_put_word(out, expression.data);
}

void haproxy_put_list(struct buf *out, const json_t *strings)
{
    buf_auto struct buf list = BUF_INIT;
    for (size_t i = 0; i < json_array_size(strings); i++)
        buf_printf(&list, "%s%s", i ? "," : "", json_or_empty_(json_array_get(strings, i)));
    haproxy_put_word(out, list.len ? list.data : "-");
}
