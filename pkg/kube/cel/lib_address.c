/* IP addresses and networks, without zones and without IPv4 in IPv6. A value's len is the bytes of its
 * prefix. */
#include "cel/function_internal.h"

#include <arpa/inet.h>
#include <stdlib.h>

#define NO_NETWORK "network address parse error during conversion from string: "

struct address {
    uint8_t bytes[16];
    uint8_t len;  /* 4 or 16 */
    uint8_t bits; /* of the prefix; all for a single address */
};

enum scope { UNSPECIFIED, LOOPBACK, LINK_MULTICAST, LINK_UNICAST, GLOBAL_UNICAST, OTHER };

static const struct address mapped = {{[10] = 0xff, 0xff}, 16, 96};

static struct cel_value value_of(struct cel_run *run, enum cel_kind kind, struct address address)
{
    return CEL__VALUE(kind, .len = (address.bits + 7) / 8,
                      .opaque = cel__dup(run, &address, sizeof(address)));
}

static struct address address_of(struct cel_value value)
{
    return *(const struct address *)value.opaque;
}

static struct address masked(struct address address, unsigned bits)
{
    for (unsigned i = bits / 8; i < address.len; i++)
        address.bytes[i] &= i == bits / 8 ? 0xff00 >> bits % 8 : 0;
    return address;
}

static bool covers(struct address network, struct address other)
{
    struct address a = masked(network, network.bits), b = masked(other, network.bits);
    return a.len == b.len && a.bits <= b.bits && !memcmp(a.bytes, b.bytes, a.len);
}

bool cel__address_equal(struct cel_value a, struct cel_value b)
{
    return !memcmp(a.opaque, b.opaque, sizeof(struct address));
}

static bool parse_address(struct address *out, const char *text)
{
    bool six = strchr(text, ':');
    *out = (struct address){.len = six ? 16 : 4, .bits = six ? 128 : 32};
    return inet_pton(six ? AF_INET6 : AF_INET, text, out->bytes) == 1;
}

static struct cel_value parse_ip(struct cel_run *run, struct cel_value string)
{
    struct address address;
    char *zone = cel__c_string(run, string);
    bool parsed = parse_address(&address, strsep(&zone, "%"));
    if (parsed && !zone && !covers(mapped, address))
        return value_of(run, CEL_IP, address);
    const char *quoted = cel__quoted(run, string);
    if (!parsed)
        return cel_error(
            run, "IP Address %s parse error during conversion from string: ParseAddr(%s): unable to parse IP",
            quoted, quoted);
    return zone ? cel_error(run, "IP address %s with zone value is not allowed", quoted)
                : cel_error(run, "IPv4-mapped IPv6 address %s is not allowed", quoted);
}

static struct cel_value parse_cidr(struct cel_run *run, struct cel_value string)
{
    struct address address;
    char *bits = cel__c_string(run, string);
    bool parsed = parse_address(&address, strsep(&bits, "/"));
    const char *fault = NULL;
    if (!bits || !parsed)
        fault = bits ? "unable to parse IP" : "no '/'";
    else if (!*bits || bits[strspn(bits, "0123456789")] || (*bits == '0' && bits[1]))
        fault = "bad bits after slash";
    else if (strtoul(bits, NULL, 10) > address.bits)
        fault = "prefix length out of range";
    if (fault)
        return cel_error(run, NO_NETWORK NO_NETWORK "netip.ParsePrefix(%s): %s", cel__quoted(run, string),
                         fault);
    if (covers(mapped, address))
        return cel_error(run, NO_NETWORK "IPv4-mapped IPv6 address %s is not allowed",
                         cel__quoted(run, string));
    address.bits = strtoul(bits, NULL, 10);
    return value_of(run, CEL_CIDR, address);
}

/* The last argument as the kind that the variant names. */
static struct cel_value parse(const struct cel__call *call)
{
    struct cel_value value = call->args[call->count - 1];
    if (value.kind != CEL_STRING)
        return value;
    return call->variant == CEL_IP ? parse_ip(call->run, value) : parse_cidr(call->run, value);
}

static struct cel_value parses(const struct cel__call *call)
{
    return cel__bool(parse(call).kind != CEL_ERROR);
}

static const char *text_of(struct cel_run *run, struct address address)
{
    char *text = cel__alloc(run, INET6_ADDRSTRLEN);
    const uint8_t *b = address.bytes;
    inet_ntop(address.len == 4 ? AF_INET : AF_INET6, b, text, INET6_ADDRSTRLEN);
    /* The C library writes ::1.2.3.4 where RFC 5952 has ::102:304. */
    if (address.len == 16 && strchr(text, '.'))
        return cel__printf(run, "::%x:%x", b[12] << 8 | b[13], b[14] << 8 | b[15]);
    return text;
}

static struct cel_value to_string(const struct cel__call *call)
{
    struct address address = address_of(call->args[0]);
    const char *text = text_of(call->run, address);
    return cel__str(call->args[0].kind == CEL_IP ? text
                                                 : cel__printf(call->run, "%s/%u", text, address.bits));
}

static struct cel_value is_canonical(const struct cel__call *call)
{
    struct cel_value ip = parse_ip(call->run, call->args[0]);
    return ip.kind == CEL_ERROR ? ip : cel__bool(cel__is(call->args[0], text_of(call->run, address_of(ip))));
}

static enum scope scope_of(struct address address)
{
    static const struct {
        struct address network;
        enum scope scope;
    } special[] = {
        {{{0}, 4, 32}, UNSPECIFIED},
        {{{0}, 16, 128}, UNSPECIFIED},
        {{{127}, 4, 8}, LOOPBACK},
        {{{[15] = 1}, 16, 128}, LOOPBACK},
        {{{169, 254}, 4, 16}, LINK_UNICAST},
        {{{0xfe, 0x80}, 16, 10}, LINK_UNICAST},
        {{{224}, 4, 24}, LINK_MULTICAST},
        {{{224}, 4, 4}, OTHER},
        {{{255, 255, 255, 255}, 4, 32}, OTHER},
    };
    if (address.len == 16 && address.bytes[0] == 0xff)
        return (address.bytes[1] & 0x0f) == 2 ? LINK_MULTICAST : OTHER;
    for (size_t i = 0; i < CEL__COUNT(special); i++)
        if (covers(special[i].network, address))
            return special[i].scope;
    return GLOBAL_UNICAST;
}

static struct cel_value has_scope(const struct cel__call *call)
{
    return cel__bool((int)scope_of(address_of(call->args[0])) == call->variant);
}

static struct cel_value family(const struct cel__call *call)
{
    return cel__int(address_of(call->args[0]).len == 4 ? 4 : 6);
}

static struct cel_value contains(const struct cel__call *call)
{
    struct cel_value other = parse(call);
    return other.kind == CEL_ERROR ? other : cel__bool(covers(address_of(call->args[0]), address_of(other)));
}

static struct cel_value ip_of(const struct cel__call *call)
{
    struct address address = address_of(call->args[0]);
    address.bits = address.len * 8;
    return value_of(call->run, CEL_IP, address);
}

static struct cel_value prefix_length(const struct cel__call *call)
{
    return cel__int(address_of(call->args[0]).bits);
}

static struct cel_value mask(const struct cel__call *call)
{
    struct address address = address_of(call->args[0]);
    return value_of(call->run, CEL_CIDR, masked(address, address.bits));
}

const struct cel__overload cel__addresses[] = {
    {"ip", {T_STRING}, CEL_T(IP), parse, PRICE_SCAN, CEL_IP},
    {"isIP", {T_STRING}, T_BOOL, parses, PRICE_SCAN, CEL_IP},
    {"ip.isCanonical", {T_STRING}, T_BOOL, is_canonical, .price = PRICE_SCAN_TWICE},
    {"string", {CEL_T(IP)}, T_STRING, .function = to_string},
    {".family", {CEL_T(IP)}, T_INT, .function = family},
    {".isUnspecified", {CEL_T(IP)}, T_BOOL, has_scope, .variant = UNSPECIFIED},
    {".isLoopback", {CEL_T(IP)}, T_BOOL, has_scope, .variant = LOOPBACK},
    {".isLinkLocalMulticast", {CEL_T(IP)}, T_BOOL, has_scope, .variant = LINK_MULTICAST},
    {".isLinkLocalUnicast", {CEL_T(IP)}, T_BOOL, has_scope, .variant = LINK_UNICAST},
    {".isGlobalUnicast", {CEL_T(IP)}, T_BOOL, has_scope, .variant = GLOBAL_UNICAST},
    {"cidr", {T_STRING}, CEL_T(CIDR), parse, PRICE_SCAN, CEL_CIDR},
    {"isCIDR", {T_STRING}, T_BOOL, parses, PRICE_SCAN, CEL_CIDR},
    {"string", {CEL_T(CIDR)}, T_STRING, .function = to_string},
    {".containsIP", {CEL_T(CIDR), T_STRING}, T_BOOL, contains, PRICE_HAS_IP, CEL_IP},
    {".containsIP", {CEL_T(CIDR), CEL_T(IP)}, T_BOOL, contains, PRICE_HAS_IP, CEL_IP},
    {".containsCIDR", {CEL_T(CIDR), T_STRING}, T_BOOL, contains, PRICE_HAS_CIDR, CEL_CIDR},
    {".containsCIDR", {CEL_T(CIDR), CEL_T(CIDR)}, T_BOOL, contains, PRICE_HAS_CIDR, CEL_CIDR},
    {".ip", {CEL_T(CIDR)}, CEL_T(IP), .function = ip_of},
    {".prefixLength", {CEL_T(CIDR)}, T_INT, .function = prefix_length},
    {".masked", {CEL_T(CIDR)}, CEL_T(CIDR), .function = mask},
    {0},
};
