/*
 * Texts that others have chosen, as the subcommands print them. Users, groups and objects may have any name,
 * so one that could pass for something else (a second line, another group, an escape sequence of the
 * terminal) is quoted.
 */
#include "chain.h"

#include "codec/utf8.h"
#include "object/quote.h"

#include <string.h>

/* Whether a name can be mistaken for no more than itself. */
static bool is_plain(const char *name)
{
    size_t left = strlen(name);
    if (!left)
        return false;
    for (size_t size; left > 0; name += size, left -= size) {
        size = utf8_length(name, left);
        if (!size || strchr(" \"\\(),", *name) || utf8_is_hidden(utf8_decode(name, size)))
            return false;
    }
    return true;
}

void chain_print_name(struct buf *out, const char *name)
{
    if (is_plain(name))
        buf_puts(out, name);
    else
        quote_append(out, name);
}

void chain_print_user(struct buf *out, const struct tx *tx)
{
    chain_print_name(out, tx->user);
    for (size_t i = 0; i < tx->group_count; i++) {
        buf_puts(out, i ? ", " : " (");
        chain_print_name(out, tx->groups[i]);
    }
    buf_puts(out, tx->group_count ? ")" : "");
}

/* A hidden character as JSON escapes it. */
static void put_escaped(struct buf *out, uint32_t character)
{
    if (character < 0x10000)
        buf_printf(out, "\\u%04x", character);
    else
        buf_printf(out, "\\u%04x\\u%04x", 0xd800 + ((character - 0x10000) >> 10),
                   0xdc00 + ((character - 0x10000) & 0x3ff));
}

void chain_print_json(struct buf *out, const char *text)
{
    for (size_t size, left = strlen(text); left > 0; text += size, left -= size) {
        size = utf8_length(text, left);
        uint32_t character = size ? utf8_decode(text, size) : 0xfffd;
        if (utf8_is_hidden(character))
            put_escaped(out, character);
        else
            buf_append(out, text, size);
        size += !size;
    }
}
