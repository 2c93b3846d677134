/* Which certificates of servers are believed. The rules are those that kube-apiserver 1.35 has for webhooks.
 */
#include "unit.h"

#include "base/mem.h"
#include "https/x509_verify.h"
#include "https/name_constraints.h"

#include <arpa/inet.h>
#include <gnutls/abstract.h>
#include <gnutls/x509-ext.h>
#include <gnutls/x509.h>
#include <stdbool.h>

#define NOW_S 1800000000
#define HOST "hook.default.svc"
#define UNKNOWN "unknown authority"

struct cert {
    const char *name, *alternative, *further, *purpose, *critical, *permitted, *excluded;
    const struct cert *by;     /* NULL: itself */
    const struct cert *key_of; /* NULL: a new key */
    bool ca, last_ca, expired, sha1;
    unsigned usage;
    const char *usage_der; /* in place of usage */

    gnutls_x509_privkey_t key;
    gnutls_x509_crt_t x509;
    gnutls_datum_t der, pem;
};

static struct cert made[64];
static size_t made_count;

/* "email:…", "uri:…", "ip:…" for IPv4, an IPv6 address, or else a DNS name. A subtree of addresses has their
 * first byte. */
struct typed_name {
    gnutls_x509_subject_alt_name_t type;
    unsigned char bytes[64];
    unsigned len;
};

static struct typed_name typed(const char *text, bool subtree)
{
    struct typed_name name = {.type = GNUTLS_SAN_IPADDRESS};
    const char *value = strchr(text, ':');
    if (inet_pton(AF_INET6, text, name.bytes))
        name.len = 16;
    else if (!strncmp(text, "ip:", 3) && inet_pton(AF_INET, text + 3, name.bytes))
        name.len = 4;
    if (name.len) {
        name.bytes[name.len] = 0xff;
        name.len *= subtree ? 2 : 1;
        return name;
    }
    name.type = !value ? GNUTLS_SAN_DNSNAME : *text == 'e' ? GNUTLS_SAN_RFC822NAME : GNUTLS_SAN_URI;
    name.len = (unsigned)snprintf((char *)name.bytes, sizeof(name.bytes), "%s", value ? value + 1 : text);
    return name;
}

static void add_alternative(const struct cert *c, const char *text)
{
    struct typed_name name = typed(text, false);
    assert_int_equal(
        gnutls_x509_crt_set_subject_alt_name(c->x509, name.type, name.bytes, name.len, GNUTLS_FSAN_APPEND),
        0);
}

static void add_constraints(const struct cert *c)
{
    gnutls_x509_name_constraints_t constraints;
    struct typed_name subtree = typed(c->permitted ?: c->excluded, true);
    gnutls_datum_t name = {subtree.bytes, subtree.len};
    gnutls_x509_name_constraints_init(&constraints);
    if (c->permitted)
        gnutls_x509_name_constraints_add_permitted(constraints, subtree.type, &name);
    else
        gnutls_x509_name_constraints_add_excluded(constraints, subtree.type, &name);
    assert_int_equal(gnutls_x509_crt_set_name_constraints(c->x509, constraints, 1), 0);
    gnutls_x509_name_constraints_deinit(constraints);
}

static void add_extensions(const struct cert *c)
{
    if (c->alternative)
        add_alternative(c, c->alternative);
    if (c->further)
        add_alternative(c, c->further);
    if (c->usage_der)
        gnutls_x509_crt_set_extension_by_oid(c->x509, "2.5.29.15", c->usage_der, strlen(c->usage_der), 1);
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
    int rc = x509_check_server(shown, count, &(struct x509_terms){bundle, host, NOW_S, false}, &err);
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
    judged("presents 0", HOST, PEM(root), SHOWN(NULL));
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

static void test_name_constraints_have_the_rules_of_go(void **state)
{
    (void)state;
    static const struct {
        const char *permitted, *excluded, *further;
        bool allowed;
    } cases[] = {
        {NULL, "Default.svc", NULL, false},
        {NULL, "bank.example", "hook.Bank.example", false},
        {NULL, "hook.bank.example", "*.bank.example", false},
        {NULL, "bank.example", "tank.example", true},
        {NULL, "bank.example", "bank.example.", false},
        {"Default.svc", NULL, NULL, true},
        {".default.svc", NULL, "default.svc", false},
        {"ip:10.0.0.0", NULL, "ip:10.1.2.3", true},
        {"ip:10.0.0.0", NULL, "fd00::1", false},
        {"fd00::", NULL, "ip:10.1.2.3", false},
        {NULL, "ip:10.0.0.0", "::ffff:10.1.2.3", false},
        {"uri:bank.example", NULL, "uri:spiffe://u@Bank.example:1/x", true},
        {"uri:bank.example", NULL, "uri:spiffe://shop.test/bank.example", false},
        {"uri:bank.example", NULL, "uri:https://shop.test#@bank.example", false},
        {NULL, "uri:bank.example", "uri:urn:uuid:1", false},
        {"email:bank.example", NULL, "email:anna@BANK.example", true},
        {"email:anna@bank.example", NULL, "email:Anna@bank.example", false},
        {NULL, "email:anna@bank.example", "email:anna@Bank.example", false},
    };
    const struct cert *root = CA("root");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        const struct cert *issuer =
            CA("issuer", .by = root, .permitted = cases[i].permitted, .excluded = cases[i].excluded);
        const struct cert *leaf = LEAF(issuer, .further = cases[i].further);
        judged(cases[i].allowed ? NULL : "not authorized", HOST, PEM(root), SHOWN(leaf, issuer));
        gnutls_datum_t shown[] = {leaf->der, issuer->der};
        struct x509_terms terms = {PEM(root), HOST, NOW_S, false};
        assert_int_equal(x509_check_name_constraints(shown, 2, &terms, NULL),
                         cases[i].allowed ? 0 : ERR_UNAVAILABLE);
    }
}

static void test_a_permitted_network_of_mapped_addresses_permits_none(void **state)
{
    (void)state;
    /* Two permitted subtrees, at first both ::/0. */
    uint8_t extension[76] = {0x30, 74, 0xa0, 72, 0x30, 34, 0x87, 32, [40] = 0x30, 34, 0x87, 32};
    const uint8_t address[16] = {0xfd, [15] = 1};
    const struct general_name name = {GENERAL_NAME_IP, {address, sizeof(address)}};
    struct name_constraints constraints;
    assert_true(name_constraints_read(&constraints, (struct der){extension, sizeof(extension)}));
    assert_true(name_constraints_allow(&constraints, &name));
    memset(extension + 44 + 10, 0xff, 2); /* the second becomes ::ffff:0:0/96 */
    memset(extension + 44 + 16, 0xff, 12);
    assert_true(name_constraints_read(&constraints, (struct der){extension, sizeof(extension)}));
    assert_false(name_constraints_allow(&constraints, &name));
}

static void test_an_extension_that_cannot_be_decoded_is_refused(void **state)
{
    (void)state;
    const struct cert *root = CA("root"), *no_bits = CA("a", .by = root, .usage_der = "\4\1\4"),
                      *padded = CA("b", .by = root, .usage_der = "\3\2\2\5"),
                      *good = CA("c", .by = root, .usage_der = "\3\2\2\4"),
                      *dotted = CA("d", .by = root, .excluded = "bank.example.");
    BELIEVED(root, LEAF(good), good);
    REFUSED("malformed", root, LEAF(no_bits), no_bits);
    REFUSED("malformed", no_bits, LEAF(no_bits));
    REFUSED("malformed", root, LEAF(padded), padded);
    REFUSED("malformed", root, LEAF(dotted), dotted);
}

static void test_the_common_name_of_a_person_or_workload_is_no_host(void **state)
{
    (void)state;
    const struct cert *root = CA("root");
    BELIEVED(root, NAMED("ip:10.0.0.1", root));
    REFUSED("not valid for any names", root, NAMED("email:anna@bank.example", root));
    REFUSED("not valid for any names", root, NAMED("uri:spiffe://bank.example/a", root));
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
    cmocka_unit_test_teardown(test_name_constraints_have_the_rules_of_go, forget),
    cmocka_unit_test_teardown(test_a_permitted_network_of_mapped_addresses_permits_none, forget),
    cmocka_unit_test_teardown(test_an_extension_that_cannot_be_decoded_is_refused, forget),
    cmocka_unit_test_teardown(test_the_common_name_of_a_person_or_workload_is_no_host, forget),
    cmocka_unit_test_teardown(test_a_bundle_may_have_more, forget),
};
UNIT_MAIN(tests)
