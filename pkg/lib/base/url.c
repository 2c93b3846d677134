/* See url.h. */
#include "base/url.h"

#include <ctype.h>

void url_put_encoded(struct buf *out, const char *text)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
    for (const char *p = text; *p; p++) {
        if (strchr(plain, *p))
            buf_putc(out, *p);
        else
            buf_printf(out, "%%%02X", (unsigned char)*p);
    }
}

void url_put_target(struct buf *out, const char *text)
{
    bool in_query = false;
    for (const unsigned char *p = (const unsigned char *)text; *p && *p != '#'; p++) {
        in_query |= *p == '?';
        bool stray_percent = *p == '%' && !(isxdigit(p[1]) && isxdigit(p[2]));
        if (*p <= ' ' || *p > '~' || (!in_query && (stray_percent || strchr("\"<>\\^`{|}", *p))))
            buf_printf(out, "%%%02X", *p);
        else
            buf_putc(out, (char)*p);
    }
}

const char *url_after_host(const char *url)
{
    const char *p = url;
    while (isalpha((unsigned char)*p))
        p++;
    p = p > url && *p == ':' ? p + 1 : url;
    return strncmp(p, "//", 2) != 0 ? url : p + 2 + strcspn(p + 2, "/?#");
}
