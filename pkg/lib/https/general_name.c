/* See general_name.h. */
#include "https/general_name.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

/* ---- text ---- */

/* The index of the first byte that is in the set, or else the length. */
static size_t find_any(struct der text, const char *set)
{
    size_t i = 0;
    while (i < text.len && !(text.bytes[i] && strchr(set, text.bytes[i])))
        i++;
    return i;
}

static struct der before(struct der text, size_t index)
{
    return (struct der){text.bytes, index};
}

/* From an index on; empty when that is past the end. */
static struct der from(struct der text, size_t index)
{
    return index < text.len ? (struct der){text.bytes + index, text.len - index} : before(text, 0);
}

static bool consists_of(struct der text, const char *set)
{
    for (size_t i = 0; i < text.len; i++)
        if (!text.bytes[i] || !strchr(set, text.bytes[i]))
            return false;
    return true;
}

static bool is_in_range(struct der text, uint8_t lowest, uint8_t highest)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.bytes[i] < lowest || text.bytes[i] > highest)
            return false;
    return true;
}

static bool equal_without_case(struct der a, struct der b)
{
    return a.len == b.len && !strncasecmp((const char *)a.bytes, (const char *)b.bytes, a.len);
}

/* ---- domains ---- */

/* Printable labels between dots, none of them empty. */
static bool is_domain(struct der text)
{
    return text.len && is_in_range(text, '!', '~') && text.bytes[0] != '.' &&
           text.bytes[text.len - 1] != '.' && !memmem(text.bytes, text.len, "..", 2);
}

/* An empty one has all domains; with a leading dot it has only the subdomains. */
static bool is_domain_subtree(struct der text)
{
    return !text.len || is_domain(from(text, text.bytes[0] == '.'));
}

static bool domain_is_within(struct der domain, struct der subtree)
{
    if (!subtree.len)
        return true;
    if (domain.len < subtree.len)
        return false;
    size_t start = domain.len - subtree.len;
    return equal_without_case(from(domain, start), subtree) &&
           (!start || subtree.bytes[0] == '.' || domain.bytes[start - 1] == '.');
}

static struct der parent_domain(struct der domain)
{
    return from(domain, find_any(domain, "."));
}

/* ---- addresses ---- */

static bool is_address_text(struct der text)
{
    char copy[INET6_ADDRSTRLEN] = "";
    struct in6_addr address;
    if (text.len >= sizeof(copy))
        return false;
    memcpy(copy, text.bytes, text.len);
    return inet_pton(AF_INET, copy, &address) || inet_pton(AF_INET6, copy, &address);
}

/* An address, then a mask of ones that zeros follow. */
static bool is_network(struct der subtree)
{
    if (subtree.len != 8 && subtree.len != 32)
        return false;
    bool ended = false;
    for (size_t bit = subtree.len * 4; bit < subtree.len * 8; bit++) {
        bool set = subtree.bytes[bit / 8] & 0x80 >> bit % 8;
        if (set && ended)
            return false;
        ended = !set;
    }
    return true;
}

static bool address_is_within(struct der address, struct der network)
{
    if (address.len * 2 != network.len)
        return false;
    for (size_t i = 0; i < address.len; i++)
        if ((address.bytes[i] ^ network.bytes[i]) & network.bytes[address.len + i])
            return false;
    return true;
}

static bool is_mapped_ipv4(struct der address)
{
    return address.len == 16 && !memcmp(address.bytes, "\0\0\0\0\0\0\0\0\0\0\xff\xff", 12);
}

/* ---- mailboxes and URIs ---- */

static bool is_mailbox(struct der text)
{
    size_t at = find_any(text, "@");
    struct der local = before(text, at);
    return is_domain(local) && consists_of(local, LETTERS DIGITS "!#$%&'*+-/=?^_`{|}~.") &&
           is_domain(from(text, at + 1));
}

static bool has_at_sign(struct der text)
{
    return find_any(text, "@") < text.len;
}

/* The local part has a case. */
static bool is_same_mailbox(struct der a, struct der b)
{
    return equal_without_case(a, b) && !memcmp(a.bytes, b.bytes, find_any(a, "@"));
}

static bool has_valid_escapes(struct der text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.bytes[i] == '%' &&
            (i + 2 >= text.len || !isxdigit(text.bytes[i + 1]) || !isxdigit(text.bytes[i + 2])))
            return false;
    return true;
}

/* The host of SCHEME://[USER@]HOST[:PORT]…; empty when the URI has another form. */
static struct der uri_host(struct der uri)
{
    struct der none = before(uri, 0), scheme = before(uri, find_any(uri, ":")), rest = from(uri, scheme.len);
    if (!scheme.len || !isalpha(scheme.bytes[0]) || !consists_of(scheme, LETTERS DIGITS "+-.") ||
        rest.len < 3 || memcmp(rest.bytes, "://", 3) != 0)
        return none;
    rest = from(rest, 3);
    struct der authority = before(rest, find_any(rest, "/?#"));
    if (has_at_sign(authority)) {
        struct der user = before(authority, find_any(authority, "@"));
        if (!consists_of(user, LETTERS DIGITS "-._~!$&'()*+,;=:%"))
            return none;
        authority = from(authority, user.len + 1);
    }
    struct der host = before(authority, find_any(authority, ":"));
    bool valid =
        consists_of(host, LETTERS DIGITS "-._*") && consists_of(from(authority, host.len + 1), DIGITS);
    return valid ? host : none;
}

/* Where it has a host, that is a domain or an IPv6 address. */
static bool is_uri(struct der uri)
{
    struct der rest = from(uri, find_any(uri, ":"));
    bool has_host = rest.len > 3 && !memcmp(rest.bytes, "://", 3) && !strchr("/?#[", rest.bytes[3]);
    return is_in_range(uri, ' ', '~') && has_valid_escapes(uri) && (!has_host || is_domain(uri_host(uri)));
}

/* ---- names ---- */

/* What subtrees of domains are compared with, in all but an address. */
static struct der domain_of(const struct general_name *name)
{
    if (name->type == GENERAL_NAME_EMAIL)
        return from(name->value, find_any(name->value, "@") + 1);
    return name->type == GENERAL_NAME_URI ? uri_host(name->value) : name->value;
}

bool general_name_is_understood(const struct general_name *name)
{
    return name->type == GENERAL_NAME_DNS || name->type == GENERAL_NAME_IP ||
           name->type == GENERAL_NAME_EMAIL || name->type == GENERAL_NAME_URI;
}

bool general_name_is_well_formed(const struct general_name *name)
{
    if (name->type == GENERAL_NAME_IP)
        return name->value.len == 4 || name->value.len == 16;
    if (name->type == GENERAL_NAME_URI)
        return is_uri(name->value);
    return !general_name_is_understood(name) || is_in_range(name->value, 0, 0x7f);
}

bool general_name_is_comparable(const struct general_name *name)
{
    switch (name->type) {
    case GENERAL_NAME_DNS:
        return is_domain(name->value);
    case GENERAL_NAME_IP:
        /* As IPv6 a mapped address would escape the exclusions of IPv4, and the other way round. */
        return general_name_is_well_formed(name) && !is_mapped_ipv4(name->value);
    case GENERAL_NAME_EMAIL:
        return is_mailbox(name->value);
    case GENERAL_NAME_URI:
        return is_uri(name->value) && is_domain(domain_of(name)) && !is_address_text(domain_of(name));
    default:
        return false;
    }
}

bool general_name_is_valid_subtree(const struct general_name *subtree)
{
    switch (subtree->type) {
    case GENERAL_NAME_DNS:
        return is_domain_subtree(subtree->value);
    case GENERAL_NAME_IP:
        return is_network(subtree->value);
    case GENERAL_NAME_EMAIL:
        return has_at_sign(subtree->value) ? is_mailbox(subtree->value) : is_domain_subtree(subtree->value);
    case GENERAL_NAME_URI:
        return is_domain_subtree(subtree->value) && !is_address_text(subtree->value);
    default:
        return false;
    }
}

bool general_name_ends_in_mapped_ipv4(const struct general_name *subtree)
{
    uint8_t last[16];
    if (subtree->type != GENERAL_NAME_IP || subtree->value.len != 2 * sizeof(last))
        return false;
    for (size_t i = 0; i < sizeof(last); i++)
        last[i] = subtree->value.bytes[i] | (uint8_t)~subtree->value.bytes[sizeof(last) + i];
    return is_mapped_ipv4((struct der){last, sizeof(last)});
}

bool general_name_is_within(const struct general_name *name, const struct general_name *subtree)
{
    if (name->type == GENERAL_NAME_IP)
        return address_is_within(name->value, subtree->value);
    if (name->type == GENERAL_NAME_EMAIL && has_at_sign(subtree->value))
        return is_same_mailbox(name->value, subtree->value);
    return domain_is_within(domain_of(name), subtree->value);
}

bool general_name_overlaps(const struct general_name *name, const struct general_name *subtree)
{
    if (general_name_is_within(name, subtree))
        return true;
    if (name->type == GENERAL_NAME_IP || (name->type == GENERAL_NAME_EMAIL && has_at_sign(subtree->value)))
        return false;
    struct der domain = domain_of(name), parent = parent_domain(domain);
    return domain.bytes[0] == '*' && parent.len && equal_without_case(parent, parent_domain(subtree->value));
}
