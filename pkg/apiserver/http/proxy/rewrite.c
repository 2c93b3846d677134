/*
 * See rewrite.h. HTML is not parsed, only scanned for the attributes of tags: everything else stays byte for
 * byte.
 */
#include "http/proxy/rewrite.h"

#include "base/mem.h"
#include "http/proxy/framing.h"

#include <ctype.h>
#include <strings.h>

#define SPACE " \t\r\n\f"
#define URL_ATTRIBUTES "action,background,cite,data,formaction,href,longdesc,manifest,poster,src"
#define TEXT_ELEMENTS "script,style,textarea,title" /* what looks like a tag in them is none */
#define GROWN_MAX (4u << 20)                        /* links behind it stay as they are */

/* The absolute path that a URL names on the server; NULL: none. */
static const char *own_path(const struct rewrite *rewrite, const char *url)
{
    url += !strncasecmp(url, "http://", 7) ? 5 : !strncasecmp(url, "https://", 8) ? 6 : 0;
    if (strncmp(url, "//", 2) != 0)
        return *url == '/' ? url : NULL;
    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(rewrite->hosts[i]);
        if (!strncasecmp(url + 2, rewrite->hosts[i], len) && url[2 + len] == '/')
            return url + 2 + len;
    }
    return NULL;
}

void rewrite_url(struct buf *out, const struct rewrite *rewrite, const char *url)
{
    const char *path = own_path(rewrite, url);
    if (path && strncmp(path, rewrite->prefix, strlen(rewrite->prefix)) != 0)
        buf_puts(out, rewrite->prefix);
    buf_puts(out, path ? path : url);
}

static const char *copy(struct buf *out, const char *from, size_t len)
{
    buf_append(out, from, len);
    return from + len;
}

static const char *copy_until(struct buf *out, const char *from, const char *end)
{
    const char *p = from;
    while (*p && strncasecmp(p, end, strlen(end)) != 0)
        p++;
    return copy(out, from, (size_t)(p - from));
}

static const char *copy_attribute(struct buf *out, const struct rewrite *rewrite, const char *p)
{
    mem_auto char *name = mem_strndup(p, strcspn(p, SPACE "=>"));
    p = copy(out, p, strlen(name));
    p = copy(out, p, strspn(p, SPACE));
    if (*p != '=')
        return p;
    p = copy(out, p, 1 + strspn(p + 1, SPACE));
    const char *quote = *p == '"' ? "\"" : *p == '\'' ? "'" : NULL;
    p = copy(out, p, quote != NULL);
    mem_auto char *value = mem_strndup(p, strcspn(p, quote ? quote : SPACE ">"));
    if (out->len < GROWN_MAX && framing_lists(URL_ATTRIBUTES, name))
        rewrite_url(out, rewrite, value);
    else
        buf_puts(out, value);
    p += strlen(value);
    return copy(out, p, quote && *p);
}

static const char *copy_tag(struct buf *out, const struct rewrite *rewrite, const char *p)
{
    mem_auto char *name = mem_strndup(p + 1, strcspn(p + 1, SPACE "/>"));
    p = copy(out, p, 1 + strlen(name));
    while (*p && *p != '>')
        p = copy_attribute(out, rewrite, p);
    if (!framing_lists(TEXT_ELEMENTS, name))
        return p;
    mem_auto char *end = mem_printf("</%s", name);
    return copy_until(out, p, end);
}

void rewrite_html(struct buf *out, const struct rewrite *rewrite, const struct buf *page)
{
    for (const char *p = buf_str(page), *end = p + page->len; p < end;) {
        if (!strncmp(p, "<!--", 4))
            p = copy_until(out, p, "-->");
        else if (*p == '<' && isalpha((unsigned char)p[1]))
            p = copy_tag(out, rewrite, p);
        else
            p = copy(out, p, 1 + strcspn(p + 1, "<"));
    }
}
