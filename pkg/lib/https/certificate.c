/* See certificate.h. */
#include "https/certificate.h"

#include "base/mem.h"
#include "https/name_constraints.h"

#include <arpa/inet.h>
#include <gnutls/abstract.h>
#include <string.h>

#define PEM_BEGIN "-----BEGIN CERTIFICATE-----"
#define PEM_END "-----END CERTIFICATE-----"
#define OID_MAX 128
#define NAME_MAX_BYTES 4096
#define RSA_BITS_MIN 1024
#define RSA_BITS_MAX 8192
#define OID_KEY_USAGE "2.5.29.15"
#define OID_ALTERNATIVE_NAMES "2.5.29.17"
#define OID_NAME_CONSTRAINTS "2.5.29.30"

/* ---- lists ---- */

bool certificates_add_der(struct certificates *list, const gnutls_datum_t *der)
{
    struct certificate cert = {0};
    if (gnutls_x509_crt_init(&cert.x509) < 0)
        return false;
    if (gnutls_x509_crt_import(cert.x509, der, GNUTLS_X509_FMT_DER) < 0) {
        gnutls_x509_crt_deinit(cert.x509);
        return false;
    }
    buf_append(&cert.der, der->data, der->size);
    list->items = mem_reallocarray(list->items, list->count + 1, sizeof(*list->items));
    list->items[list->count++] = cert;
    return true;
}

/* Whether a line is this mark, and nothing else. */
static bool is_mark(const char *line, const char *mark)
{
    if (strncmp(line, mark, strlen(mark)) != 0)
        return false;
    line += strlen(mark);
    return !strcspn(line + strspn(line, " \t\r"), "\n");
}

void certificates_add_pem(struct certificates *list, const char *text)
{
    const char *begin = NULL;
    for (const char *line = text, *next; *line; line = next + (*next == '\n')) {
        next = strchrnul(line, '\n');
        if (is_mark(line, PEM_BEGIN))
            begin = line;
        if (!begin || !is_mark(line, PEM_END))
            continue;
        gnutls_datum_t pem = {(unsigned char *)begin, (unsigned)(next - begin)}, der;
        if (gnutls_pem_base64_decode2("CERTIFICATE", &pem, &der) >= 0) {
            certificates_add_der(list, &der);
            gnutls_free(der.data);
        }
        begin = NULL;
    }
}

bool certificates_have(const struct certificates *list, const struct certificate *cert)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].der.len == cert->der.len &&
            !memcmp(list->items[i].der.data, cert->der.data, cert->der.len))
            return true;
    return false;
}

void certificates_free(struct certificates *list)
{
    for (size_t i = 0; i < list->count; i++) {
        gnutls_x509_crt_deinit(list->items[i].x509);
        buf_free(&list->items[i].der);
    }
    free(list->items);
}

/* ---- extensions and keys ---- */

static bool may_be_critical(const char *oid)
{
    /* Key usage, alternative names, basic and name constraints, lists of revocations, policies with their
     * mappings and constraints, extended usage, and the inhibition of any policy. */
    static const char *const known[] = {"2.5.29.15", "2.5.29.17", "2.5.29.19", "2.5.29.30", "2.5.29.31",
                                        "2.5.29.32", "2.5.29.33", "2.5.29.36", "2.5.29.37", "2.5.29.54"};
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++)
        if (!strcmp(oid, known[i]))
            return true;
    return false;
}

/* The value of an extension. One that is there but can't be read is empty, which no reader of DER takes. */
struct extension {
    bool present;
    struct der value;
};

static struct extension extension_of(const struct certificate *cert, const char *oid)
{
    gnutls_datum_t value;
    unsigned critical;
    int rc = gnutls_x509_crt_get_extension_by_oid2(cert->x509, oid, 0, &value, &critical);
    if (rc < 0)
        return (struct extension){.present = rc != GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE};
    return (struct extension){true, {value.data, value.size}};
}

static void extension_free(struct extension *extension)
{
    void *bytes = (void *)extension->value.bytes;
    gnutls_free(bytes);
}
#define extension_auto __attribute__((cleanup(extension_free)))

static bool has_negative_serial(const struct certificate *cert)
{
    uint8_t serial[128] = {0};
    return gnutls_x509_crt_get_serial(cert->x509, serial, &(size_t){sizeof(serial)}) >= 0 && serial[0] & 0x80;
}

/* A bit string: the number of unused bits in its last byte, which are zero, then the bytes. */
static bool is_key_usage(struct der value)
{
    struct der bits;
    if (!der_take_tagged(&value, DER_BIT_STRING, &bits) || !bits.len || bits.bytes[0] > 7)
        return false;
    return bits.len == 1 ? !bits.bytes[0] : !(bits.bytes[bits.len - 1] & ((1U << bits.bytes[0]) - 1));
}

static bool are_alternative_names(struct der value)
{
    struct der names;
    if (!der_take_tagged(&value, DER_SEQUENCE, &names))
        return false;
    for (struct general_name name; names.len;)
        if (!der_take(&names, &name.type, &name.value) || !general_name_is_well_formed(&name))
            return false;
    return true;
}

static bool are_name_constraints(struct der value)
{
    struct name_constraints constraints;
    return name_constraints_read(&constraints, value);
}

static bool is_absent_or(const struct certificate *cert, const char *oid, bool (*is_valid)(struct der))
{
    extension_auto struct extension extension = extension_of(cert, oid);
    return !extension.present || is_valid(extension.value);
}

static bool is_read_or_absent(int rc)
{
    return rc >= 0 || rc == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

bool certificate_is_well_formed(const struct certificate *cert)
{
    unsigned ignored;
    return !has_negative_serial(cert) && is_absent_or(cert, OID_KEY_USAGE, is_key_usage) &&
           is_absent_or(cert, OID_ALTERNATIVE_NAMES, are_alternative_names) &&
           is_absent_or(cert, OID_NAME_CONSTRAINTS, are_name_constraints) &&
           is_read_or_absent(gnutls_x509_crt_get_key_usage(cert->x509, &ignored, NULL)) &&
           is_read_or_absent(gnutls_x509_crt_get_basic_constraints(cert->x509, NULL, &ignored, NULL));
}

static bool constrains_known_names(const struct certificate *cert)
{
    extension_auto struct extension extension = extension_of(cert, OID_NAME_CONSTRAINTS);
    struct name_constraints constraints;
    return name_constraints_read(&constraints, extension.value) && !constraints.has_unknown;
}

bool certificate_demands_more(const struct certificate *cert)
{
    for (unsigned i = 0, critical;; i++) {
        char oid[OID_MAX];
        int rc = gnutls_x509_crt_get_extension_info(cert->x509, i, oid, &(size_t){sizeof(oid)}, &critical);
        if (rc < 0)
            return rc != GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
        if (critical &&
            (!may_be_critical(oid) || (!strcmp(oid, OID_NAME_CONSTRAINTS) && !constrains_known_names(cert))))
            return true;
    }
}

bool certificate_constrains_policies(const struct certificate *cert)
{
    return gnutls_x509_crt_get_extension_by_oid(cert->x509, "2.5.29.36", 0, NULL, &(size_t){0}, NULL) !=
           GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
}

bool certificate_is_for_servers(const struct certificate *cert)
{
    for (unsigned i = 0;; i++) {
        char oid[OID_MAX];
        int rc = gnutls_x509_crt_get_key_purpose_oid(cert->x509, i, oid, &(size_t){sizeof(oid)}, NULL);
        if (rc < 0)
            return !i && rc == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
        if (!strcmp(oid, GNUTLS_KP_TLS_WWW_SERVER) || !strcmp(oid, GNUTLS_KP_ANY))
            return true;
    }
}

bool certificate_has_usual_key(const struct certificate *cert)
{
    unsigned bits = 0;
    int type = gnutls_x509_crt_get_pk_algorithm(cert->x509, &bits);
    if (type == GNUTLS_PK_RSA)
        return bits >= RSA_BITS_MIN && bits <= RSA_BITS_MAX;
    return type == GNUTLS_PK_EDDSA_ED25519 || (type == GNUTLS_PK_ECDSA && bits >= 224);
}

/* ---- signatures ---- */

bool certificate_has_safe_signature(const struct certificate *cert)
{
    gnutls_digest_algorithm_t hash =
        gnutls_sign_get_hash_algorithm(gnutls_x509_crt_get_signature_algorithm(cert->x509));
    return hash == GNUTLS_DIG_SHA256 || hash == GNUTLS_DIG_SHA384 || hash == GNUTLS_DIG_SHA512;
}

/* Takes both. */
static bool are_equal(gnutls_datum_t a, gnutls_datum_t b)
{
    bool equal = a.size == b.size && (!a.size || !memcmp(a.data, b.data, a.size));
    gnutls_free(a.data);
    gnutls_free(b.data);
    return equal;
}

static gnutls_datum_t subject_of(const struct certificate *cert)
{
    gnutls_datum_t name;
    return gnutls_x509_crt_get_raw_dn(cert->x509, &name) < 0 ? (gnutls_datum_t){0} : name;
}

static gnutls_datum_t alternative_names_of(const struct certificate *cert)
{
    gnutls_datum_t names;
    unsigned critical;
    int rc = gnutls_x509_crt_get_extension_by_oid2(cert->x509, OID_ALTERNATIVE_NAMES, 0, &names, &critical);
    return rc < 0 ? (gnutls_datum_t){0} : names;
}

bool certificate_names_issuer(const struct certificate *cert, const struct certificate *issuer)
{
    gnutls_datum_t named;
    return gnutls_x509_crt_get_raw_issuer_dn(cert->x509, &named) >= 0 && are_equal(named, subject_of(issuer));
}

bool certificate_is_twin(const struct certificate *a, const struct certificate *b)
{
    unsigned char keys[2][32] = {0};
    if (!are_equal(subject_of(a), subject_of(b)) ||
        !are_equal(alternative_names_of(a), alternative_names_of(b)))
        return false;
    gnutls_x509_crt_get_key_id(a->x509, GNUTLS_KEYID_USE_SHA256, keys[0], &(size_t){sizeof(*keys)});
    gnutls_x509_crt_get_key_id(b->x509, GNUTLS_KEYID_USE_SHA256, keys[1], &(size_t){sizeof(*keys)});
    return !memcmp(keys[0], keys[1], sizeof(*keys));
}

/* The first member of a certificate, with its tag and length; empty when that is no DER. */
static gnutls_datum_t signed_part(const struct certificate *cert)
{
    struct der whole = {(const uint8_t *)cert->der.data, cert->der.len}, members, content;
    if (!der_take_tagged(&whole, DER_SEQUENCE, &members))
        return (gnutls_datum_t){0};
    const uint8_t *start = members.bytes;
    der_take_tagged(&members, DER_SEQUENCE, &content);
    return (gnutls_datum_t){(unsigned char *)start, (unsigned)(members.bytes - start)};
}

bool certificate_is_signed_by(const struct certificate *cert, const struct certificate *issuer)
{
    unsigned char bytes[RSA_BITS_MAX / 8];
    size_t len = sizeof(bytes);
    gnutls_datum_t text = signed_part(cert);
    gnutls_pubkey_t key = NULL;
    bool good = text.size && certificate_has_usual_key(issuer) &&
                gnutls_x509_crt_get_signature(cert->x509, (char *)bytes, &len) >= 0 &&
                gnutls_pubkey_init(&key) >= 0 && gnutls_pubkey_import_x509(key, issuer->x509, 0) >= 0 &&
                gnutls_pubkey_verify_data2(key, gnutls_x509_crt_get_signature_algorithm(cert->x509), 0, &text,
                                           &(gnutls_datum_t){bytes, (unsigned)len}) >= 0;
    gnutls_pubkey_deinit(key);
    return good;
}

/* ---- names ---- */

struct name {
    int type;                       /* GNUTLS_SAN_…; an error of GnuTLS: there is none */
    char bytes[NAME_MAX_BYTES + 1]; /* and a NUL */
    size_t len;
};

static void unmap_ipv4(struct name *name)
{
    if (name->type != GNUTLS_SAN_IPADDRESS || name->len != 16 ||
        memcmp(name->bytes, "\0\0\0\0\0\0\0\0\0\0\xff\xff", 12) != 0)
        return;
    memmove(name->bytes, name->bytes + 12, 4);
    name->len = 4;
}

static bool read_name(struct name *out, const struct certificate *cert, unsigned index)
{
    out->len = NAME_MAX_BYTES;
    out->type = gnutls_x509_crt_get_subject_alt_name(cert->x509, index, out->bytes, &out->len, NULL);
    if (out->type < 0)
        return false;
    out->bytes[out->len] = '\0';
    unmap_ipv4(out);
    return true;
}

static bool read_common_name(struct name *out, const struct certificate *cert)
{
    *out = (struct name){.type = GNUTLS_SAN_DNSNAME, .len = NAME_MAX_BYTES};
    return gnutls_x509_crt_get_dn_by_oid(cert->x509, GNUTLS_OID_X520_COMMON_NAME, 0, 0, out->bytes,
                                         &out->len) >= 0;
}

static void read_host(struct name *out, const char *host)
{
    mem_auto char *bare = *host == '[' ? mem_strndup(host + 1, strcspn(host + 1, "]")) : mem_strdup(host);
    out->type = GNUTLS_SAN_IPADDRESS;
    out->len = inet_pton(AF_INET, bare, out->bytes) ? 4 : inet_pton(AF_INET6, bare, out->bytes) ? 16 : 0;
    unmap_ipv4(out);
    if (out->len)
        return;
    out->type = GNUTLS_SAN_DNSNAME;
    out->len = strnlen(host, NAME_MAX_BYTES);
    out->len -= out->len && host[out->len - 1] == '.';
    memcpy(out->bytes, host, out->len);
    out->bytes[out->len] = '\0';
}

/* A star stands for the whole first label, and for no more. */
static bool covers(const struct name *name, const struct name *host)
{
    if (name->type != host->type || !host->len)
        return false;
    if (name->type == GNUTLS_SAN_IPADDRESS)
        return name->len == host->len && !memcmp(name->bytes, host->bytes, host->len);
    const char *domain = strchr(host->bytes, '.');
    if (strlen(name->bytes) != name->len)
        return false;
    return !strcasecmp(name->bytes, host->bytes) ||
           (*name->bytes == '*' && domain && domain > host->bytes && !strcasecmp(name->bytes + 1, domain));
}

static void append_name(struct buf *list, const struct name *name)
{
    char address[INET6_ADDRSTRLEN] = "?";
    bool numeric = name->type == GNUTLS_SAN_IPADDRESS;
    if (numeric && (name->len == 4 || name->len == 16))
        inet_ntop(name->len == 4 ? AF_INET : AF_INET6, name->bytes, address, sizeof(address));
    buf_puts(list, list->len ? ", " : "");
    for (const char *p = numeric ? address : name->bytes; *p; p++)
        buf_putc(list, *p > ' ' && *p <= '~' ? *p : '?');
}

int certificate_check_host(const struct certificate *cert, const char *host, struct err *err)
{
    struct name wanted, name;
    buf_auto struct buf others = BUF_INIT;
    bool only_addresses = true;
    read_host(&wanted, host);
    for (unsigned i = 0; read_name(&name, cert, i); i++) {
        if (covers(&name, &wanted))
            return 0;
        if (name.type == wanted.type)
            append_name(&others, &name);
        only_addresses &= name.type == GNUTLS_SAN_IPADDRESS;
    }
    if (others.len)
        return err_set(err, ERR_UNAVAILABLE, "certificate is valid for %s, not %s", others.data, host);
    if (wanted.type == GNUTLS_SAN_IPADDRESS)
        return err_set(err, ERR_UNAVAILABLE,
                       "cannot validate certificate for %s because it doesn't contain any IP SANs", host);
    only_addresses &= name.type == GNUTLS_E_REQUESTED_DATA_NOT_AVAILABLE;
    if (only_addresses && read_common_name(&name, cert) && covers(&name, &wanted))
        return 0;
    return err_set(err, ERR_UNAVAILABLE, "certificate is not valid for any names, but wanted to match %s",
                   host);
}

bool certificate_permits(const struct certificate *issuer, const struct certificate *below, const char *host)
{
    extension_auto struct extension extension = extension_of(issuer, OID_NAME_CONSTRAINTS);
    struct name_constraints constraints;
    if (!extension.present)
        return true;
    if (!name_constraints_read(&constraints, extension.value))
        return false;
    /* The host may be the common name, which no alternative name repeats. */
    struct name wanted;
    read_host(&wanted, host);
    struct general_name name = {wanted.type == GNUTLS_SAN_IPADDRESS ? GENERAL_NAME_IP : GENERAL_NAME_DNS,
                                {(const uint8_t *)wanted.bytes, wanted.len}};
    extension_auto struct extension names = extension_of(below, OID_ALTERNATIVE_NAMES);
    return name_constraints_allow(&constraints, &name) &&
           (!names.present || name_constraints_allow_all(&constraints, names.value));
}
