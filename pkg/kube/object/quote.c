/* See quote.h. */
#include "object/quote.h"

#include "codec/utf8.h"

#include <string.h>

static const char *short_escape(unsigned char c)
{
    switch (c) {
    case '"':
        return "\\\"";
    case '\\':
        return "\\\\";
    case '\a':
        return "\\a";
    case '\b':
        return "\\b";
    case '\f':
        return "\\f";
    case '\n':
        return "\\n";
    case '\r':
        return "\\r";
    case '\t':
        return "\\t";
    case '\v':
        return "\\v";
    default:
        return NULL;
    }
}

/* One character; len 0: a byte that is none. */
static void put_character(struct buf *out, const char *text, size_t len)
{
    unsigned char first = (unsigned char)*text;
    uint32_t character = utf8_decode(text, len);
    const char *escape = short_escape(first);
    if (len == 0 || (first < 0x80 && !escape && utf8_is_hidden(character)))
        buf_printf(out, "\\x%02x", first);
    else if (escape)
        buf_puts(out, escape);
    else if (utf8_is_hidden(character))
        buf_printf(out, character < 0x10000 ? "\\u%04x" : "\\U%08x", character);
    else
        buf_append(out, text, len);
}

void quote_append_n(struct buf *out, const char *text, size_t len)
{
    buf_putc(out, '"');
    for (size_t size; len > 0; text += size, len -= size) {
        size = utf8_length(text, len);
        put_character(out, text, size);
        size += !size;
    }
    buf_putc(out, '"');
}

void quote_append(struct buf *out, const char *text)
{
    quote_append_n(out, text, strlen(text));
}

char *quote_text(const char *text)
{
    struct buf out = BUF_INIT;
    quote_append(&out, text);
    return buf_steal(&out);
}
