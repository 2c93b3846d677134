/* See netlink_attribute.h. */
#include "host/netlink_attribute.h"

#include <string.h>

const struct nlattr *attribute_find(const void *attributes, size_t len, unsigned type)
{
    const char *at = attributes, *end = at + len;
    while ((size_t)(end - at) >= sizeof(struct nlattr)) {
        const struct nlattr *attribute = (const void *)at;
        if (attribute->nla_len < NLA_HDRLEN || attribute->nla_len > end - at)
            return NULL;
        if ((attribute->nla_type & NLA_TYPE_MASK) == type)
            return attribute;
        if ((size_t)NLA_ALIGN(attribute->nla_len) >= (size_t)(end - at))
            return NULL;
        at += NLA_ALIGN(attribute->nla_len);
    }
    return NULL;
}

const struct nlattr *attribute_find_in(const struct nlattr *parent, unsigned type)
{
    if (!parent)
        return NULL;
    return attribute_find((const char *)parent + NLA_HDRLEN, parent->nla_len - (size_t)NLA_HDRLEN, type);
}

const struct nlattr *attribute_next_in(const struct nlattr *parent, const struct nlattr *previous)
{
    size_t at = (size_t)((const char *)previous - (const char *)parent) + NLA_ALIGN(previous->nla_len);
    if (at >= parent->nla_len)
        return NULL;
    return attribute_find((const char *)parent + at, parent->nla_len - at,
                          previous->nla_type & NLA_TYPE_MASK);
}

bool attribute_read(void *out, size_t size, const struct nlattr *attribute)
{
    if (!attribute || attribute->nla_len != NLA_HDRLEN + size)
        return false;
    memcpy(out, (const char *)attribute + NLA_HDRLEN, size);
    return true;
}

const char *attribute_string(const struct nlattr *attribute)
{
    if (!attribute)
        return "";
    const char *text = (const char *)attribute + NLA_HDRLEN;
    return memchr(text, '\0', attribute->nla_len - (size_t)NLA_HDRLEN) ? text : "";
}
