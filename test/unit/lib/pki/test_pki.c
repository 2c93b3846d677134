/* The PKI on disk: what the first start makes, what later starts keep, renew or refuse. */
#include "unit.h"

#include "base/mem.h"
#include "pki/pki_internal.h"

#include <dirent.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static char *directory_make(void)
{
    char *dir = mem_strdup("/tmp/katena-pki-XXXXXX");
    assert_non_null(mkdtemp(dir));
    return dir;
}

static void directory_remove(char *dir)
{
    const char *const names[] = {
        "pki/ca.key",         "pki/ca.crt",   "pki/serving.key", "pki/serving.crt", "pki/service-account.key",
        "pki/seal.key",       "pki/peer.key", "pki/peer.crt",    "kubeconfig",      "pki/.seal.key.sum",
        "pki/seal.key.former"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        mem_auto char *path = mem_printf("%s/%s", dir, names[i]);
        unlink(path);
    }
    mem_auto char *pki = mem_printf("%s/pki", dir);
    assert_int_equal(rmdir(pki), 0); /* nothing else was left there, no temporary file either */
    assert_int_equal(rmdir(dir), 0);
    free(dir);
}

static struct pki *open_at(const char *dir, const char *const *addresses)
{
    struct err err = {0};
    struct pki *pki = NULL;
    struct pki_options options = {.data_dir = dir, .node_name = "node-a", .addresses = addresses};
    if (pki_open(&pki, &options, &err))
        fail_msg("%s", err.message);
    return pki;
}

static gnutls_x509_crt_t parse(const char *pem)
{
    gnutls_x509_crt_t cert;
    struct buf text = BUF_INIT;
    buf_puts(&text, pem);
    assert_int_equal(pki_cert_import(&cert, &text, NULL), 0);
    buf_free(&text);
    return cert;
}

static void test_first_start_makes_everything_private(void **state)
{
    (void)state;
    char *dir = directory_make();
    pki_close(open_at(dir, NULL));
    mem_auto char *sub = mem_printf("%s/pki", dir);
    DIR *d = opendir(sub);
    int files = 0;
    for (struct dirent *e; (e = readdir(d));) {
        struct stat st;
        if (e->d_name[0] == '.')
            continue;
        mem_auto char *path = mem_printf("%s/%s", sub, e->d_name);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        files++;
    }
    closedir(d);
    assert_int_equal(files, 8);
    directory_remove(dir);
}

static void test_second_start_keeps_everything(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct pki *a = open_at(dir, NULL);
    struct pki *b = open_at(dir, NULL);
    assert_string_equal(pki_ca_cert(a), pki_ca_cert(b));
    assert_string_equal(pki_serving_cert(a), pki_serving_cert(b));
    assert_string_equal(pki_serving_key(a), pki_serving_key(b));
    assert_memory_equal(pki_seal_key(a), pki_seal_key(b), PKI_SEAL_KEY_SIZE);
    assert_string_equal(a->verifiers->kid, b->verifiers->kid);
    pki_close(a);
    pki_close(b);
    directory_remove(dir);
}

static void test_serving_certificate_names(void **state)
{
    (void)state;
    char *dir = directory_make();
    static const char *const addresses[] = {"10.43.0.1", "katena.example", "fd00::1", NULL};
    static const char *const wanted[] = {"localhost", "127.0.0.1",  "::1",
                                         "node-a",    "10.43.0.1",  "katena.example",
                                         "fd00::1",   "kubernetes", "kubernetes.default.svc.cluster.local",
                                         NULL};
    static const char *const other[] = {"other.example", NULL};
    struct pki *pki = open_at(dir, addresses);
    gnutls_x509_crt_t cert = parse(pki_serving_cert(pki));
    assert_true(pki_cert_covers(cert, wanted));
    assert_false(pki_cert_covers(cert, other));
    assert_true(pki_cert_fresh(pki, cert, time(NULL)));
    gnutls_x509_crt_deinit(cert);

    /* A new address makes a new certificate of the same CA and key. */
    struct pki *again = open_at(dir, other);
    cert = parse(pki_serving_cert(again));
    assert_true(pki_cert_covers(cert, other));
    assert_string_equal(pki_serving_key(pki), pki_serving_key(again));
    assert_string_equal(pki_ca_cert(pki), pki_ca_cert(again));
    gnutls_x509_crt_deinit(cert);
    pki_close(pki);
    pki_close(again);
    directory_remove(dir);
}

/* A host that has another address, and a disk that takes nothing. */
static void test_a_new_address_on_a_full_disk(void **state)
{
    (void)state;
    char *dir = directory_make();
    static const char *const addresses[] = {"other.example", NULL};
    pki_close(open_at(dir, NULL));
    struct rlimit before, none;
    getrlimit(RLIMIT_FSIZE, &before);
    none = (struct rlimit){0, before.rlim_max};
    signal(SIGXFSZ, SIG_IGN);
    setrlimit(RLIMIT_FSIZE, &none);
    struct pki *pki = open_at(dir, addresses);
    setrlimit(RLIMIT_FSIZE, &before);
    gnutls_x509_crt_t cert = parse(pki_serving_cert(pki));
    assert_true(pki_cert_covers(cert, addresses));
    gnutls_x509_crt_deinit(cert);
    pki_close(pki);
    directory_remove(dir);
}

static void test_renewal_comes_before_expiry(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    gnutls_x509_crt_t cert = parse(pki_serving_cert(pki));
    int64_t expiry = gnutls_x509_crt_get_expiration_time(cert);
    assert_true(pki_cert_fresh(pki, cert, expiry - PKI_RENEW_BEFORE_S - 10));
    assert_false(pki_cert_fresh(pki, cert, expiry - PKI_RENEW_BEFORE_S + 10));
    gnutls_x509_crt_deinit(cert);

    /* Who runs on until then is told to renew it, in time. */
    assert_false(pki_renewal_due(pki, expiry - PKI_RENEW_BEFORE_S));
    assert_true(pki_renewal_due(pki, expiry - PKI_RENEW_BEFORE_S + PKI_RENEW_SPREAD_S + 1));

    /* One that is nearly over is replaced at the next start. */
    gnutls_x509_privkey_t key;
    struct buf pem = BUF_INIT;
    buf_puts(&pem, pki_serving_key(pki));
    assert_int_equal(pki_key_import(&key, &pem, NULL), 0);
    struct pki_subject subject = {.common_name = "node-a"};
    assert_int_equal(pki_cert_make(pki, &cert, key, PKI_SERVER, &subject, time(NULL), 3600, NULL), 0);
    mem_auto char *text = NULL;
    assert_int_equal(pki_cert_export(cert, &text, NULL), 0);
    assert_int_equal(pki_file_write(pki->dir, "serving.crt", text, strlen(text), NULL), 0);
    struct pki *again = open_at(dir, NULL);
    assert_null(strstr(pki_serving_cert(again), text));
    gnutls_x509_crt_deinit(cert);
    gnutls_x509_privkey_deinit(key);
    buf_free(&pem);
    pki_close(pki);
    pki_close(again);
    directory_remove(dir);
}

static void write_cert(struct pki *pki, const char *name, gnutls_x509_crt_t cert)
{
    mem_auto char *text = NULL;
    assert_int_equal(pki_cert_export(cert, &text, NULL), 0);
    assert_int_equal(pki_file_write(pki->dir, name, text, strlen(text), NULL), 0);
}

/* What a first start leaves whose clock is ahead. */
static void make_ahead(const char *dir, int64_t ahead_s)
{
    struct pki *pki = open_at(dir, NULL);
    const int64_t then = time(NULL) + ahead_s;
    const struct pki_period valid = pki_period_from(then, PKI_CA_LIFETIME_S);
    gnutls_x509_crt_deinit(pki->ca);
    assert_int_equal(pki_ca_make(&pki->ca, pki->ca_key, &valid, NULL), 0);
    write_cert(pki, "ca.crt", pki->ca);
    gnutls_x509_privkey_t key;
    struct buf pem = BUF_INIT;
    buf_puts(&pem, pki_serving_key(pki));
    assert_int_equal(pki_key_import(&key, &pem, NULL), 0);
    struct pki_subject subject = {.common_name = "node-a"};
    gnutls_x509_crt_t cert;
    assert_int_equal(pki_cert_make(pki, &cert, key, PKI_SERVER, &subject, then, PKI_CERT_LIFETIME_S, NULL),
                     0);
    write_cert(pki, "serving.crt", cert);
    gnutls_x509_crt_deinit(cert);
    gnutls_x509_privkey_deinit(key);
    buf_free(&pem);
    pki_close(pki);
}

static void test_what_is_not_valid_yet_is_renewed(void **state)
{
    (void)state;
    static const int64_t ahead_s[] = {8 * 3600, 4 * 365 * 86400LL, 25 * 365 * 86400LL};
    for (size_t i = 0; i < sizeof(ahead_s) / sizeof(*ahead_s); i++) {
        struct pki_shared shared;
        char *dir = directory_make(), *other_dir = directory_make();
        make_ahead(dir, ahead_s[i]);
        struct pki old = {.dir = mem_printf("%s/pki", dir)};
        struct buf ca = BUF_INIT;
        assert_int_equal(pki_file_read(old.dir, "ca.crt", &ca, NULL), 0);
        old.ca_pem = buf_steal(&ca);
        assert_int_equal(pki_shared_load(&shared, &old, NULL), 0);
        shared.seal_key[0] = 1;
        assert_int_equal(pki_shared_store(&shared, other_dir, NULL), 0);
        struct pki *pki = open_at(dir, NULL), *other = open_at(other_dir, NULL);
        const int64_t now = time(NULL);
        gnutls_x509_crt_t cert = parse(pki_serving_cert(pki));
        assert_true(gnutls_x509_crt_get_activation_time(pki->ca) <= now);
        assert_true(gnutls_x509_crt_get_expiration_time(pki->ca) > now + PKI_CA_LIFETIME_S / 3);
        assert_true(pki_cert_fresh(pki, cert, now));
        assert_false(pki_renewal_due(pki, now));
        assert_true(pki_renewal_due(pki, now - 2 * 3600)); /* the clock is set back while the node runs */
        assert_string_equal(pki_ca_cert(pki), pki_ca_cert(other)); /* a cluster still has one CA */
        gnutls_x509_crt_deinit(cert);
        pki_shared_free(&shared);
        free(old.dir);
        free(old.ca_pem);
        pki_close(pki);
        pki_close(other);
        directory_remove(dir);
        directory_remove(other_dir);
    }
}

static void test_a_foreign_or_lost_certificate_is_replaced(void **state)
{
    (void)state;
    char *dir = directory_make();
    char *other_dir = directory_make();
    struct pki *other = open_at(other_dir, NULL);
    struct pki *pki = open_at(dir, NULL);
    gnutls_x509_crt_t foreign = parse(pki_serving_cert(other));
    assert_false(pki_cert_fresh(pki, foreign, time(NULL)));
    gnutls_x509_crt_deinit(foreign);

    mem_auto char *ca = mem_printf("%s/ca.crt", pki->dir);
    assert_int_equal(unlink(ca), 0);
    struct pki *again = open_at(dir, NULL); /* the CA's key remains, so what it signed stays good */
    gnutls_x509_crt_t cert = parse(pki_serving_cert(pki));
    assert_true(pki_cert_fresh(again, cert, time(NULL)));
    gnutls_x509_crt_deinit(cert);
    pki_close(pki);
    pki_close(again);
    pki_close(other);
    directory_remove(dir);
    directory_remove(other_dir);
}

static void test_damaged_keys_are_refused(void **state)
{
    (void)state;
    static const char *const names[] = {"ca.key", "service-account.key", "seal.key", "ca.crt"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        char *dir = directory_make();
        struct pki *pki = open_at(dir, NULL);
        assert_int_equal(pki_file_write(pki->dir, names[i], "garbage", 7, NULL), 0);
        struct err err = {0};
        struct pki *again = NULL;
        struct pki_options options = {.data_dir = dir, .node_name = "node-a"};
        assert_true(pki_open(&again, &options, &err) < 0);
        assert_null(again);
        assert_non_null(strstr(err.message, names[i]));
        assert_non_null(strstr(err.message, "copy the file from another server"));
        pki_close(pki);
        directory_remove(dir);
    }
}

static int try_to_open(const char *dir, struct err *err)
{
    struct pki *pki = NULL;
    int rc = pki_open(&pki, &(struct pki_options){.data_dir = dir, .node_name = "node-a"}, err);
    pki_close(pki);
    return rc;
}

static void test_another_seal_key_is_damage(void **state)
{
    (void)state;
    struct err err;
    uint8_t other[PKI_SEAL_KEY_SIZE];
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    mem_auto char *path = mem_printf("%s/seal.key", pki->dir);
    memcpy(other, pki_seal_key(pki), sizeof(other));
    other[7] ^= 4;
    assert_int_equal(pki_file_write(pki->dir, "seal.key", other, sizeof(other), NULL), 0);
    assert_int_equal(try_to_open(dir, &err), ERR_CORRUPT);
    assert_non_null(strstr(err.message, "seal.key is damaged: copy the file from another server"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(try_to_open(dir, &err), ERR_CORRUPT);

    /* The remedy, and then a damaged checksum. */
    assert_int_equal(pki_file_write(pki->dir, "seal.key", pki_seal_key(pki), sizeof(other), NULL), 0);
    assert_int_equal(try_to_open(dir, &err), 0);
    assert_int_equal(pki_file_write(pki->dir, ".seal.key.sum", other, sizeof(other), NULL), 0);
    assert_int_equal(try_to_open(dir, &err), 0);

    /* After a rotation, it is the old key that is wrong. */
    assert_int_equal(pki_seal_key_replace(pki->dir, other, &err), 0);
    assert_int_equal(try_to_open(dir, &err), 0);
    assert_int_equal(pki_file_write(pki->dir, "seal.key", pki_seal_key(pki), sizeof(other), NULL), 0);
    assert_int_equal(try_to_open(dir, &err), ERR_CORRUPT);
    pki_close(pki);
    directory_remove(dir);
}

static void test_damaged_files_of_the_node_are_made_again(void **state)
{
    (void)state;
    static const char *const names[] = {"serving.key", "serving.crt", "peer.key", "peer.crt"};
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        buf_auto struct buf text = BUF_INIT;
        assert_int_equal(pki_file_write(pki->dir, names[i], "garbage", 7, NULL), 0);
        struct pki *again = open_at(dir, NULL);
        assert_string_equal(pki_ca_cert(again), pki_ca_cert(pki));
        assert_int_equal(pki_file_read(pki->dir, names[i], &text, NULL), 0);
        assert_non_null(strstr(buf_str(&text), "-----BEGIN "));
        pki_close(again);
    }
    pki_close(pki);
    directory_remove(dir);
}

static void test_client_certificate(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    static const char *const groups[] = {"team-a", "team-b"};
    mem_auto char *pem = NULL;
    mem_auto char *key = NULL;
    assert_int_equal(pki_issue_client(pki, "ann", groups, 2, PKI_CERT_LIFETIME_S, &pem, &key, NULL), 0);
    gnutls_x509_crt_t cert = parse(pem);
    char text[64];
    size_t size = sizeof(text);
    assert_int_equal(gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, 0, text, &size), 0);
    assert_string_equal(text, "ann");
    size = sizeof(text);
    assert_int_equal(
        gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_ORGANIZATION_NAME, 1, 0, text, &size), 0);
    assert_string_equal(text, "team-b");
    size = sizeof(text);
    unsigned critical;
    assert_int_equal(gnutls_x509_crt_get_key_purpose_oid(cert, 0, text, &size, &critical), 0);
    assert_string_equal(text, GNUTLS_KP_TLS_WWW_CLIENT);
    assert_true(pki_cert_fresh(pki, cert, time(NULL)));
    gnutls_x509_crt_deinit(cert);
    pki_close(pki);
    directory_remove(dir);
}

/* The decoded value behind a key of a kubeconfig. */
static gnutls_x509_crt_t certificate_in(const struct buf *kubeconfig, const char *key)
{
    const char *at = strstr(buf_str(kubeconfig), key);
    assert_non_null(at);
    at += strlen(key) + 2;
    gnutls_datum_t in = {(unsigned char *)at, (unsigned)strcspn(at, "\n")}, pem;
    assert_int_equal(gnutls_base64_decode2(&in, &pem), 0);
    mem_auto char *text = mem_strndup((const char *)pem.data, pem.size);
    gnutls_free(pem.data);
    return parse(text);
}

static void test_kubeconfig_of_another_user(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct buf text = BUF_INIT;
    struct err err;
    static const char *const groups[] = {"dev", "ops"};
    assert_int_equal(pki_user_kubeconfig(dir, "jane", groups, 2, 3600, &text, &err), ERR_NOT_FOUND);
    assert_int_equal(text.len, 0);
    struct pki *pki = open_at(dir, NULL);
    mem_auto char *path = mem_printf("%s/kubeconfig", dir);
    assert_int_equal(pki_write_kubeconfig(pki, path, "https://192.0.2.1:6443", NULL, NULL), 0);
    assert_int_equal(pki_user_kubeconfig(dir, "jane", groups, 2, 3600, &text, &err), 0);
    assert_non_null(strstr(buf_str(&text), "server: https://192.0.2.1:6443\n"));
    gnutls_x509_crt_t cert = certificate_in(&text, "client-certificate-data");
    gnutls_x509_crt_t ca = certificate_in(&text, "certificate-authority-data");
    char name[64];
    size_t size = sizeof(name);
    assert_int_equal(gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &size), 0);
    assert_string_equal(name, "jane");
    size = sizeof(name);
    assert_int_equal(
        gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_ORGANIZATION_NAME, 1, 0, name, &size), 0);
    assert_string_equal(name, "ops");
    assert_true(gnutls_x509_crt_check_issuer(cert, ca));
    assert_true(gnutls_x509_crt_get_expiration_time(cert) <= time(NULL) + 3600);
    gnutls_x509_crt_deinit(cert);
    gnutls_x509_crt_deinit(ca);
    buf_free(&text);
    pki_close(pki);
    directory_remove(dir);
}

static void test_kubeconfig_is_kept_while_valid(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    mem_auto char *path = mem_printf("%s/kubeconfig", dir);
    buf_auto struct buf first = BUF_INIT;
    buf_auto struct buf second = BUF_INIT;
    struct stat st;
    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:6443", NULL, NULL), 0);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &first, NULL), 0);
    assert_non_null(strstr(first.data, "server: https://127.0.0.1:6443\n"));
    assert_non_null(strstr(first.data, "current-context: katena\n"));

    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:6443", NULL, NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    assert_string_equal(first.data, second.data);

    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:7443", NULL, NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    assert_non_null(strstr(second.data, "server: https://127.0.0.1:7443\n"));

    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:7443", "home lab", NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    assert_non_null(strstr(second.data, "clusters:\n- name: \"home lab\"\n"));
    assert_non_null(strstr(second.data, "    user: \"home lab\"\ncurrent-context: \"home lab\"\n"));
    assert_null(strstr(second.data, ": katena\n"));
    buf_clear(&second);
    assert_int_equal(pki_user_kubeconfig(dir, "jane", NULL, 0, 3600, &second, NULL), 0);
    assert_non_null(strstr(second.data, "current-context: \"home lab\"\n"));

    /* The key of an earlier release is replaced. */
    buf_auto struct buf earlier = BUF_INIT;
    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:7443", NULL, NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    buf_append(&earlier, second.data, (size_t)(strstr(second.data, "client-key-data") - second.data));
    buf_puts(&earlier, "client-key-data: ");
    pki_base64(&earlier, pki_serving_key(pki), strlen(pki_serving_key(pki)));
    buf_putc(&earlier, '\n');
    assert_int_equal(pki_file_write(dir, "kubeconfig", earlier.data, earlier.len, NULL), 0);
    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:7443", NULL, NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    assert_non_null(strstr(second.data, "client-key-data: LS0tLS1CRUdJTiBFQyBQ")); /* "-----BEGIN EC P" */

    assert_int_equal(pki_file_write(dir, "kubeconfig", "server: x\n", 10, NULL), 0);
    assert_int_equal(pki_write_kubeconfig(pki, path, "https://127.0.0.1:7443", NULL, NULL), 0);
    assert_int_equal(pki_file_read(dir, "kubeconfig", &second, NULL), 0);
    assert_non_null(strstr(second.data, "client-key-data: "));
    pki_close(pki);
    directory_remove(dir);
}

/* A second directory with what the first one shares: the same CA, the same tokens, the same sealed Secrets.
 */
static void test_shared_keys_make_another_node_of_the_cluster(void **state)
{
    (void)state;
    struct pki_shared shared;
    uint8_t first_hash[PKI_HASH_SIZE], second_hash[PKI_HASH_SIZE];
    char *first = directory_make(), *second = directory_make();
    struct pki *a = open_at(first, NULL);
    assert_int_equal(pki_shared_load(&shared, a, NULL), 0);
    assert_int_equal(pki_ca_hash_of(second_hash, second, NULL), ERR_NOT_FOUND);
    assert_int_equal(pki_shared_store(&shared, second, NULL), 0);
    assert_int_equal(pki_shared_store(&shared, second, NULL), 0); /* once more is harmless */
    struct pki *b = open_at(second, NULL);
    assert_string_equal(pki_ca_cert(a), pki_ca_cert(b));
    assert_string_not_equal(pki_serving_key(a), pki_serving_key(b));
    assert_memory_equal(pki_seal_key(a), pki_seal_key(b), PKI_SEAL_KEY_SIZE);
    assert_int_equal(pki_ca_hash(first_hash, pki_ca_cert(a), NULL), 0);
    assert_int_equal(pki_ca_hash_of(second_hash, second, NULL), 0);
    assert_memory_equal(first_hash, second_hash, PKI_HASH_SIZE);
    buf_auto struct buf token = BUF_INIT, claims = BUF_INIT;
    assert_int_equal(pki_sign_token(a, "{}", &token, NULL), 0);
    assert_int_equal(pki_verify_token(b, token.data, &claims, NULL), 0);
    pki_close(a);
    pki_close(b);
    pki_shared_free(&shared);
    directory_remove(first);
    directory_remove(second);
}

static void test_two_clusters_do_not_mix(void **state)
{
    (void)state;
    struct pki_shared shared;
    struct err err;
    char *first = directory_make(), *second = directory_make();
    struct pki *a = open_at(first, NULL), *b = open_at(second, NULL);
    assert_int_equal(pki_shared_load(&shared, a, NULL), 0);
    assert_int_equal(pki_shared_store(&shared, second, &err), ERR_CONFLICT);
    free(shared.ca_key);
    struct pki_shared other;
    assert_int_equal(pki_shared_load(&other, b, NULL), 0);
    shared.ca_key = mem_strdup(other.ca_key);
    assert_int_equal(pki_shared_store(&shared, first, &err), ERR_INVALID); /* not this certificate's key */
    pki_shared_free(&shared);
    pki_shared_free(&other);
    pki_close(a);
    pki_close(b);
    directory_remove(first);
    directory_remove(second);
}

static void test_peer_certificate_serves_and_connects(void **state)
{
    (void)state;
    char *dir = directory_make();
    struct pki *pki = open_at(dir, NULL);
    struct buf pem = BUF_INIT;
    char oid[64], name[64];
    bool server = false, client = false;
    assert_int_equal(pki_file_read(pki->dir, "peer.crt", &pem, NULL), 0);
    assert_string_equal(strrchr(pki_peer_files(pki).cert, '/'), "/peer.crt");
    gnutls_x509_crt_t cert = parse(buf_str(&pem));
    size_t size = sizeof(oid);
    for (unsigned i = 0; gnutls_x509_crt_get_key_purpose_oid(cert, i, oid, &size, NULL) >= 0; i++) {
        server |= !strcmp(oid, GNUTLS_KP_TLS_WWW_SERVER);
        client |= !strcmp(oid, GNUTLS_KP_TLS_WWW_CLIENT);
        size = sizeof(oid);
    }
    assert_true(server && client);
    size = sizeof(name);
    assert_true(gnutls_x509_crt_get_dn_by_oid(cert, GNUTLS_OID_X520_COMMON_NAME, 0, 0, name, &size) >= 0);
    assert_string_equal(name, "system:katena:peer:node-a");
    gnutls_x509_crt_deinit(cert);
    buf_free(&pem);
    pki_close(pki);
    directory_remove(dir);
}

/* Every other key has its first bit set, and one in 85 a number that begins with a zero. */
static void test_keys_are_written_with_numbers_of_one_length(void **state)
{
    (void)state;
    for (int i = 0; i < 1000; i++) {
        gnutls_x509_privkey_t key, again;
        gnutls_datum_t der;
        unsigned char ids[2][20];
        mem_auto char *pem = NULL;
        assert_int_equal(pki_key_make(&key, NULL), 0);
        bool sec1 = i % 2;
        assert_int_equal((sec1 ? pki_key_export_for_client : pki_key_export)(key, &pem, NULL), 0);
        gnutls_datum_t text = {(unsigned char *)pem, (unsigned)strlen(pem)};
        assert_int_equal(gnutls_pem_base64_decode2(sec1 ? "EC PRIVATE KEY" : "PRIVATE KEY", &text, &der), 0);
        assert_memory_equal(der.data + (sec1 ? 2 : 31), "\2\1\1\4\40", 5); /* version 1, and 32 bytes */
        assert_int_equal(pki_key_import(&again, &(struct buf){pem, text.size, 0}, NULL), 0);
        assert_int_equal(gnutls_x509_privkey_verify_params(again), 0); /* its halves fit */
        assert_int_equal(gnutls_x509_privkey_get_key_id(key, 0, ids[0], &(size_t){sizeof(*ids)}), 0);
        assert_int_equal(gnutls_x509_privkey_get_key_id(again, 0, ids[1], &(size_t){sizeof(*ids)}), 0);
        assert_memory_equal(ids[0], ids[1], sizeof(*ids));
        gnutls_free(der.data);
        gnutls_x509_privkey_deinit(key);
        gnutls_x509_privkey_deinit(again);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_keys_are_written_with_numbers_of_one_length),
    cmocka_unit_test(test_first_start_makes_everything_private),
    cmocka_unit_test(test_second_start_keeps_everything),
    cmocka_unit_test(test_serving_certificate_names),
    cmocka_unit_test(test_a_new_address_on_a_full_disk),
    cmocka_unit_test(test_renewal_comes_before_expiry),
    cmocka_unit_test(test_what_is_not_valid_yet_is_renewed),
    cmocka_unit_test(test_a_foreign_or_lost_certificate_is_replaced),
    cmocka_unit_test(test_damaged_keys_are_refused),
    cmocka_unit_test(test_another_seal_key_is_damage),
    cmocka_unit_test(test_damaged_files_of_the_node_are_made_again),
    cmocka_unit_test(test_client_certificate),
    cmocka_unit_test(test_kubeconfig_of_another_user),
    cmocka_unit_test(test_kubeconfig_is_kept_while_valid),
    cmocka_unit_test(test_shared_keys_make_another_node_of_the_cluster),
    cmocka_unit_test(test_two_clusters_do_not_mix),
    cmocka_unit_test(test_peer_certificate_serves_and_connects),
};

UNIT_MAIN(tests)
