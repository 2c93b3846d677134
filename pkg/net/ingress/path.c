/* See path.h. */
#include "ingress/path.h"

#include "base/hex.h"

#include <ctype.h>

#define BACKSLASH "%5C"
#define SEMICOLON "%3B"

static bool ends_with(const struct buf *text, const char *end)
{
    return text->len >= strlen(end) && !strcmp(buf_str(text) + text->len - strlen(end), end);
}

static void drop_dot_segment(struct buf *out)
{
    if (ends_with(out, "/."))
        out->data[--out->len] = '\0';
}

static void put_slash(struct buf *out)
{
    drop_dot_segment(out);
    if (!ends_with(out, "/"))
        buf_putc(out, '/');
}

void ingress_path_put_normal(struct buf *out, const char *path, size_t len)
{
    buf_putc(out, '/');
    for (size_t i = 0; i < len; i++) {
        uint8_t c = (uint8_t)path[i], decoded;
        if (c == '%' && i + 2 < len && hex_decode(&decoded, 1, (char[]){path[i + 1], path[i + 2], '\0'})) {
            c = decoded == '/' ? '\\' : decoded;
            i += 2;
        }
        if (c == '/')
            put_slash(out);
        else if (c && c <= '~' && (isalnum(c) || strchr("-._~", c)))
            buf_putc(out, (char)c);
        else
            buf_printf(out, "%%%02X", c);
    }
    drop_dot_segment(out);
}

char *ingress_path_folded(const char *route)
{
    struct buf out = BUF_INIT;
    bool in_parameter = false;
    for (const char *at = route; *at; at++) {
        if (*at == '/' || !strncmp(at, BACKSLASH, strlen(BACKSLASH))) {
            at += *at == '/' ? 0 : strlen(BACKSLASH) - 1;
            in_parameter = false;
            put_slash(&out);
            continue;
        }
        in_parameter |= !strncmp(at, SEMICOLON, strlen(SEMICOLON));
        if (!in_parameter)
            buf_putc(&out, (char)tolower((unsigned char)*at));
    }
    /* As a prefix, "/." stands for names with a leading dot. */
    if (strcmp(strrchr(route, '/') ?: "", "/.") != 0)
        drop_dot_segment(&out);
    return buf_steal(&out);
}

size_t ingress_path_literal(const char *path)
{
    size_t len = strcspn(path, "([{*+?|^$\\");
    bool quantifier = path[len] && strchr("{*+?", path[len]);
    return quantifier && len > 1 ? len - 1 : len;
}
