/* Which certificates of servers are believed. The rules are those that kube-apiserver 1.35 has for webhooks.
 */
#include "unit.h"

#include "base/mem.h"
#include "https/belief.h"

#include <arpa/inet.h>
#include <gnutls/abstract.h>
#include <gnutls/x509-ext.h>
#include <gnutls/x509.h>
#include <stdbool.h>

#define NOW_S 1800000000
#define HOST "hook.default.svc"
#define UNKNOWN "unknown authority"

struct cert {
    const char *name, *alternative, *purpose, *critical, *permitted, *excluded;
    const struct cert *by;     /* NULL: itself */
    const struct cert *key_of; /* NULL: a new key */
    bool ca, last_ca, expired, sha1;
    unsigned usage;

    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t x509;
    gnutls_datum_t der, pem;
};

static struct cert made[64];
static size_t made_count;

static void add_constraints(const struct cert *c)
{
    gnutls_x509_name_constraints_t constraints;
    const char *domain = c->permitted ?: c->excluded;
    gnutls_datum_t name = {(unsigned char *)domain, (unsigned)strlen(domain)};
    gnutls_x509_name_constraints_init(&constraints);
    if (c->permitted)
        gnutls_x509_name_constraints_add_permitted(constraints, GNUTLS_SAN_DNSNAME, &name);
    else
        gnutls_x509_name_constraints_add_excluded(constraints, GNUTLS_SAN_DNSNAME, &name);
    assert_int_equal(gnutls_x509_crt_set_name_constraints(c->x509, constraints, 1), 0);
    gnutls_x509_name_constraints_deinit(constraints);
}

static void add_extensions(const struct cert *c)
{
    struct in6_addr address;
    if (c->alternative && inet_pton(AF_INET6, c->alternative, &address))
        gnutls_x509_crt_set_subject_alt_name(c->x509, GNUTLS_SAN_IPADDRESS, &address, 16, 0);
    else if (c->alternative)
        gnutls_x509_crt_set_subject_alt_name(c->x509, GNUTLS_SAN_DNSNAME, c->alternative,
                                             (unsigned)strlen(c->alternative), 0);
    gnutls_x509_crt_set_basic_constraints(c->x509, c->ca, c->last_ca ? 0 : -1);
    if (c->usage)
        gnutls_x509_crt_set_key_usage(c->x509, c->usage);
    if (c->purpose)
        gnutls_x509_crt_set_key_purpose_oid(c->x509, c->purpose, 0);
    if (c->critical)
        gnutls_x509_crt_set_extension_by_oid(c->x509, c->critical, "\5", 2, 1);
    if (c->permitted || c->excluded)
        add_constraints(c);
}

static const struct cert *make(struct cert wish)
{
    assert_true(made_count < sizeof(made) / sizeof(*made));
    struct cert *c = &made[made_count++];
    *c = wish;
    const struct cert *by = c->by ?: c;
    gnutls_x509_privkey_init(&c->key);
    if (c->key_of)
        gnutls_x509_privkey_cpy(c->key, c->key_of->key);
    else
        gnutls_x509_privkey_generate(c->key, GNUTLS_PK_ECDSA,
                                     GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0);
    gnutls_x509_crt_init(&c->x509);
    gnutls_x509_crt_set_version(c->x509, 3);
    gnutls_x509_crt_set_serial(c->x509, &(uint8_t){(uint8_t)made_count}, 1);
    gnutls_x509_crt_set_key(c->x509, c->key);
    gnutls_x509_crt_set_dn_by_oid(c->x509, GNUTLS_OID_X520_COMMON_NAME, 0, c->name,
                                  (unsigned)strlen(c->name));
    gnutls_x509_crt_set_activation_time(c->x509, NOW_S - 9);
    gnutls_x509_crt_set_expiration_time(c->x509, c->expired ? NOW_S - 1 : NOW_S + 9);
    add_extensions(c);
    assert_int_equal(
        gnutls_x509_crt_sign2(c->x509, by->x509, by->key, c->sha1 ? GNUTLS_DIG_SHA1 : GNUTLS_DIG_SHA256, 0),
        0);
    gnutls_x509_crt_export2(c->x509, GNUTLS_X509_FMT_DER, &c->der);
    gnutls_x509_crt_export2(c->x509, GNUTLS_X509_FMT_PEM, &c->pem);
    return c;
}

#define CA(...) make((struct cert){.ca = true, .name = __VA_ARGS__})
#define LEAF(...) make((struct cert){.name = "leaf", .alternative = HOST, .by = __VA_ARGS__})
#define NAMED(text, issuer) make((struct cert){.name = HOST, .alternative = (text), .by = (issuer)})
#define PEM(cert) ((const char *)(cert)->pem.data)

/* words NULL: believed. */
static void judged(const char *words, const char *host, const char *bundle, const struct cert *const *certs)
{
    gnutls_datum_t shown[8];
    unsigned count = 0;
    struct err err = {0};
    for (; certs[count]; count++)
        shown[count] = certs[count]->der;
    int rc = belief_check_server(shown, count, &(struct belief_terms){bundle, host, NOW_S}, &err);
    if (words ? rc != ERR_UNAVAILABLE || !strstr(err.message, words) : rc != 0)
        fail_msg("expected %s, got \"%s\"", words ?: "belief", err.message);
}

#define SHOWN(...) ((const struct cert *const[]){__VA_ARGS__, NULL})
#define BELIEVED(root, ...) judged(NULL, HOST, PEM(root), SHOWN(__VA_ARGS__))
#define REFUSED(words, root, ...) judged(words, HOST, PEM(root), SHOWN(__VA_ARGS__))

static void test_a_certificate_of_the_bundle_needs_no_issuer(void **state)
{
    (void)state;
    const struct cert *root = CA("root"), *leaf = LEAF(root), *own = LEAF(NULL),
                      *old = LEAF(NULL, .expired = true);
    const struct cert *own_ca = LEAF(NULL, .ca = true);
    BELIEVED(leaf, leaf);
    BELIEVED(leaf, leaf, root);
    BELIEVED(own, own);
    BELIEVED(own_ca, own_ca);
    REFUSED("has expired", old, old);
    REFUSED(UNKNOWN, leaf, LEAF(root), root);
    REFUSED(UNKNOWN, own_ca, LEAF(NULL, .ca = true, .key_of = own_ca));
    judged("valid for " HOST ", not other", "other", PEM(leaf), SHOWN(leaf));
}

static void test_a_path_is_found_in_any_order(void **state)
{
    (void)state;
    const struct cert *root = CA("root"), *upper = CA("upper", .by = root), *lower = CA("lower", .by = upper);
    const struct cert *leaf = LEAF(lower), *old = CA("lower", .by = upper, .key_of = lower, .expired = true);
    BELIEVED(root, leaf, root, upper, CA("other"), lower, lower);
    BELIEVED(lower, leaf);
    BELIEVED(upper, leaf, old, lower);
    REFUSED("has expired", upper, leaf, old);
    REFUSED(UNKNOWN, root, leaf, lower);
    REFUSED(UNKNOWN, CA("root"), leaf, lower, upper, root);
    judged("shows 0", HOST, PEM(root), SHOWN(NULL));
}

static void test_an_issuer_has_to_be_one(void **state)
{
    (void)state;
    const struct cert *root = CA("root"), *leaf = NAMED("x", root), *last = CA("last", .last_ca = true);
    const struct cert *below = CA("below", .by = last),
                      *signer = CA("signer", .usage = GNUTLS_KEY_DIGITAL_SIGNATURE);
    const struct cert *of_clients = CA("clients", .purpose = GNUTLS_KP_TLS_WWW_CLIENT);
    const struct cert *strict = CA("strict", .by = root, .critical = "2.5.29.36");
    REFUSED("cannot sign", root, LEAF(leaf), leaf);
    REFUSED("cannot sign", leaf, LEAF(leaf));
    REFUSED("cannot sign", signer, LEAF(signer));
    BELIEVED(last, LEAF(last));
    REFUSED("path length", last, LEAF(below), below);
    REFUSED("incompatible key usage", of_clients, LEAF(of_clients));
    REFUSED("policy constraints", root, LEAF(strict), strict);
}

static void test_what_a_server_says_of_itself(void **state)
{
    (void)state;
    const struct cert *root = CA("root");
    BELIEVED(root, LEAF(root, .usage = GNUTLS_KEY_KEY_ENCIPHERMENT));
    BELIEVED(root, LEAF(root, .purpose = GNUTLS_KP_ANY));
    REFUSED("incompatible key usage", root, LEAF(root, .purpose = GNUTLS_KP_TLS_WWW_CLIENT));
    REFUSED("critical extension", root, LEAF(root, .critical = "1.2.3.4"));
    REFUSED("insecure algorithm", root, LEAF(root, .sha1 = true));
}

static void test_names(void **state)
{
    (void)state;
    static const char *const others[] = {"*.svc", "*.*.svc",           "h*.default.svc",
                                         "*",     "hook.default.svc.", "hook.default"};
    const struct cert *root = CA("root"), *inner = CA("inner", .permitted = "svc"),
                      *outer = CA("outer", .permitted = "com"), *but = CA("but", .excluded = HOST);
    BELIEVED(root, NAMED("*.Default.svc", root));
    for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
        REFUSED("certificate is valid for", root, NAMED(others[i], root));
    BELIEVED(root, NAMED(NULL, root));
    REFUSED("not authorized", outer, NAMED(NULL, outer));
    judged("not valid for any names", "other.default.svc", PEM(root), SHOWN(NAMED(NULL, root)));
    judged(NULL, "[::1]", PEM(root), SHOWN(NAMED("::1", root)));
    judged(NULL, "10.0.0.1", PEM(root), SHOWN(NAMED("::ffff:10.0.0.1", root)));
    judged("any IP SANs", "10.0.0.1", PEM(root), SHOWN(NAMED("10.0.0.1", root)));
    BELIEVED(inner, LEAF(inner));
    REFUSED("not authorized", outer, LEAF(outer));
    REFUSED("not authorized", but, NAMED("*.default.svc", but));
}

static void test_a_bundle_may_have_more(void **state)
{
    (void)state;
    const struct cert *root = CA("root"), *leaf = LEAF(root),
                      *old = CA("root", .key_of = root, .expired = true);
    mem_auto char *more =
        mem_printf("# old\n%s-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n%s\n%s.", PEM(old),
                   PEM(CA("root")), PEM(root));
    mem_auto char *indented = mem_printf(" %s", PEM(root));
    judged(NULL, HOST, more, SHOWN(leaf));
    judged("no root certificates", HOST, indented, SHOWN(leaf));
    judged(UNKNOWN, HOST, NULL, SHOWN(leaf, root));
    REFUSED("has expired", old, leaf);
}

static int forget(void **state)
{
    (void)state;
    while (made_count) {
        struct cert *c = &made[--made_count];
        gnutls_x509_crt_deinit(c->x509);
        gnutls_x509_privkey_deinit(c->key);
        gnutls_free(c->der.data);
        gnutls_free(c->pem.data);
    }
    return 0;
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_a_certificate_of_the_bundle_needs_no_issuer, forget),
    cmocka_unit_test_teardown(test_a_path_is_found_in_any_order, forget),
    cmocka_unit_test_teardown(test_an_issuer_has_to_be_one, forget),
    cmocka_unit_test_teardown(test_what_a_server_says_of_itself, forget),
    cmocka_unit_test_teardown(test_names, forget),
    cmocka_unit_test_teardown(test_a_bundle_may_have_more, forget),
};
UNIT_MAIN(tests)
