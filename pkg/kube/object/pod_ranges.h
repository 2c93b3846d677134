/*
 * The IP ranges from which nodes get their pod CIDRs: --cluster-cidr, and those that were added. As text they
 * are separated by spaces, and each is one network or, with a comma, one of each family. Pure.
 */
#ifndef KATENA_OBJECT_POD_RANGES_H
#define KATENA_OBJECT_POD_RANGES_H

#include "base/err.h"
#include "base/ip.h"

#define POD_RANGES_MAX 16

struct pod_ranges {
    struct ip_pair items[POD_RANGES_MAX];
    size_t count; /* 0 after a failure */
};

bool pod_ranges_parse(struct pod_ranges *out, const char *text); /* NULL is not valid */

/* The range that contains an address or a network; NULL: none. */
const struct ip_pair *pod_ranges_find(const struct pod_ranges *ranges, const struct ip *part);

/* The network of one family. False: the range has none. */
bool pod_range_print(char out[IP_TEXT_MAX], const struct ip_pair *range, enum ip_family family);

int pod_range_node_bits(enum ip_family family);
/* How many nodes a range holds: as many as its smaller family. */
uint32_t pod_range_capacity(const struct ip_pair *range);

/* The position of a node's pod CIDR among those of all ranges, which a further range does not change.
 * UINT64_MAX: it is in none. */
uint64_t pod_ranges_index(const struct pod_ranges *ranges, const struct ip *pod_cidr);

bool pod_range_overlaps(const struct ip_pair *range, const struct ip *network);

/* Parses a range that is to follow these. ERR_EXISTS: it is one of them; ERR_INVALID says what else is wrong.
 */
int pod_ranges_check_next(struct ip_pair *out, const struct pod_ranges *ranges, const char *text,
                          struct err *err);

#endif
