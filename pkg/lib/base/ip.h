/* IPv4 and IPv6 addresses and networks. Pure. The parsers treat NULL as not an address. */
#ifndef KATENA_BASE_IP_H
#define KATENA_BASE_IP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sockaddr;

enum ip_family { IP_V4, IP_V6 };
#define IP_FAMILIES 2

#define IP_TEXT_MAX 52                /* an address or a network, and a NUL */
#define IP_PAIR_MAX (2 * IP_TEXT_MAX) /* two, with a comma */

/* An address, or a network. Has no padding, so memcmp tells whether two are the same. */
struct ip {
    enum ip_family family;
    int bits;          /* that count: all of an address. The others are 0 */
    uint8_t bytes[16]; /* as on the wire; IPv4 has the first four */
};

int ip_family_bits(enum ip_family family);         /* 32, 128 */
int ip_family_domain(enum ip_family family);       /* AF_INET, AF_INET6 */
const char *ip_family_name(enum ip_family family); /* "IPv4", "IPv6" */
enum ip_family ip_family_of(const char *text);     /* of a valid address or network */

bool ip_parse(struct ip *out, const char *text);
bool ip_parse_network(struct ip *out, const char *text); /* "10.42.0.7/16" is 10.42.0.0/16 */
struct ip ip_from_bytes(enum ip_family family, const void *bytes);
bool ip_from_socket(struct ip *out, const struct sockaddr *address); /* false: NULL, or of another family */

/* The one spelling of RFC 5952. Both return out. */
char *ip_print(char out[IP_TEXT_MAX], const struct ip *address);
char *ip_print_network(char out[IP_TEXT_MAX], const struct ip *network);
/* "HOST:PORT", with brackets around an address of IPv6. The caller frees. */
char *ip_with_port(const char *host, int port);

/* Whether an address, or all of a network, is within a network. */
bool ip_within(const struct ip *part, const struct ip *network);
bool ip_is_loopback(const char *text);
bool ip_is_any(const char *text); /* 0.0.0.0 or :: */

/* A network falls into parts of so many bits: its addresses, when these are all. How many there are, 2^31 at
 * most; one of them; and which one a part is. */
uint32_t ip_part_count(const struct ip *network, int bits);
struct ip ip_part(const struct ip *network, int bits, uint32_t index);
uint32_t ip_part_index(const struct ip *network, const struct ip *part);

/* One or two, of different families; the first is the primary one. As text they have a comma between them. */
struct ip_pair {
    struct ip items[IP_FAMILIES];
    size_t count; /* 0 after a failure */
};
bool ip_pair_parse(struct ip_pair *out, const char *text);
bool ip_pair_parse_networks(struct ip_pair *out, const char *text);
char *ip_pair_print(char out[IP_PAIR_MAX], const struct ip_pair *addresses);
char *ip_pair_print_networks(char out[IP_PAIR_MAX], const struct ip_pair *networks);
const struct ip *ip_pair_find(const struct ip_pair *pair, enum ip_family family); /* NULL: none */
/* The network of a family in such a text. False, with out empty: there is none. */
bool ip_network_of(char out[IP_TEXT_MAX], const char *networks, enum ip_family family);

#endif
