/* Reads the attributes of netlink messages. Pure; results point into the arguments. */
#ifndef KATENA_PROXY_NETLINK_ATTRIBUTE_H
#define KATENA_PROXY_NETLINK_ATTRIBUTE_H

#include <linux/netlink.h>
#include <stdbool.h>
#include <stddef.h>

/* The first one of that type; NULL: there is none. */
const struct nlattr *attribute_find(const void *attributes, size_t len, unsigned type);

/* A parent or an attribute that is NULL counts as empty. */
const struct nlattr *attribute_find_in(const struct nlattr *parent, unsigned type);
/* Of the same type, in the same parent. */
const struct nlattr *attribute_next_in(const struct nlattr *parent, const struct nlattr *previous);
/* False: it has another size. */
bool attribute_read(void *out, size_t size, const struct nlattr *attribute);
/* "": it is no string. */
const char *attribute_string(const struct nlattr *attribute);

#endif
