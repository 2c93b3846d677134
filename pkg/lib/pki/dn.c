/* See dn.h. */
#include "pki/dn.h"

#include <string.h>

bool dn_unescape(char *part, size_t len)
{
    char *out = part;
    if (strlen(part) != len || *part == '#') /* what is no text is written in hexadecimal */
        return false;
    for (const char *p = part; *p; p++) {
        if (*p == '\\' && (!*++p || !strchr(",+\"\\<>;#= ", *p)))
            return false;
        *out++ = *p;
    }
    *out = '\0';
    return true;
}

bool dn_decode(char *part, size_t len)
{
    enum { UTF8 = 12, PRINTABLE = 19, IA5 = 22 };
    if (len < 2 || (*part != UTF8 && *part != PRINTABLE && *part != IA5))
        return false;
    size_t head = 2 + (part[1] & 0x80 ? (size_t)(part[1] & 0x7f) : 0);
    if (head > len || memchr(part + head, '\0', len - head))
        return false;
    memmove(part, part + head, len - head);
    part[len - head] = '\0';
    return true;
}
