/*
 * The names in certificates (GeneralName, RFC 5280 4.2.1.6), and whether one lies in a subtree of a name
 * constraint (4.2.1.10). Domains are compared without case. A form that is unusual, such as a mailbox with a
 * quoted local part, counts as invalid: that refuses more than Go does, and never less. Pure; any thread.
 */
#ifndef KATENA_HTTPS_GENERAL_NAME_H
#define KATENA_HTTPS_GENERAL_NAME_H

#include "https/der.h"

/* The DER tags of the types that are understood. */
#define GENERAL_NAME_EMAIL 0x81
#define GENERAL_NAME_DNS 0x82
#define GENERAL_NAME_URI 0x86
#define GENERAL_NAME_IP 0x87

struct general_name {
    uint8_t type;
    struct der value;
};

bool general_name_is_understood(const struct general_name *name);
/* Whether any certificate may have it as an alternative name: ASCII, a URI, an address. */
bool general_name_is_well_formed(const struct general_name *name);
/* Whether it can be compared with subtrees. A URI without a host name can't, for example. */
bool general_name_is_comparable(const struct general_name *name);
bool general_name_is_valid_subtree(const struct general_name *subtree);
/* Whether a valid subtree is a network of IPv6 whose last address is IPv4-mapped, such as ::ffff:0:0/96. */
bool general_name_ends_in_mapped_ipv4(const struct general_name *subtree);

/* Both take a comparable name and a valid subtree of the same type. They differ for wildcards: one is within
 * a subtree when all that it matches is, and overlaps it when anything is. */
bool general_name_is_within(const struct general_name *name, const struct general_name *subtree);
bool general_name_overlaps(const struct general_name *name, const struct general_name *subtree);

#endif
