/* Generations of keys: what stays trusted, and an installation that is interrupted. */
#include "unit.h"

#include "base/mem.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "pki/pki_internal.h"
#include "pki/rotation.h"

#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define HOUR_S 3600

static char *dir;
static struct pki *pki;
static struct err err;

static void reopen(void)
{
    pki_close(pki);
    if (pki_install_staged(dir, &err) || pki_open(&pki, &(struct pki_options){dir, "a", NULL}, &err))
        fail_msg("%s", err.message);
}

static int set_up(void **state)
{
    (void)state;
    dir = mkdtemp(mem_strdup("/tmp/katena-rotation-XXXXXX"));
    pki = NULL;
    reopen();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    pki_close(pki);
    tree_remove(dir);
    free(dir);
    return 0;
}

static json_t *stage(bool compromised, int64_t age_s, int64_t overlap_s)
{
    const struct pki_rotation rotation = {pki_generation(pki) + 1, compromised, time(NULL) - age_s, overlap_s,
                                          NULL};
    json_t *bundle;
    assert_int_equal(pki_bundle_make(&bundle, pki, &rotation, &err), 0);
    assert_int_equal(pki_bundle_stage(dir, bundle, &err), 0);
    return bundle;
}

static void rotate(bool compromised, int64_t age_s, int64_t overlap_s)
{
    json_decref(stage(compromised, age_s, overlap_s));
    reopen();
}

static void check_trust_after(bool compromised, int64_t age_s, int64_t overlap_s, bool trusted)
{
    buf_auto struct buf token = BUF_INIT, claims = BUF_INIT, jwks = BUF_INIT;
    mem_auto char *ca = mem_strdup(pki_ca_cert(pki));
    uint8_t hash[PKI_HASH_SIZE], seal_key[PKI_SEAL_KEY_SIZE];
    memcpy(seal_key, pki_seal_key(pki), sizeof(seal_key));
    assert_int_equal(pki_sign_token(pki, "{}", &token, &err) ?: pki_ca_hash(hash, ca, &err), 0);
    assert_false(pki_had_ca(dir, hash));
    rotate(compromised, age_s, overlap_s);
    assert_true(pki_had_ca(dir, hash));
    assert_int_equal(!pki_verify_token(pki, buf_str(&token), &claims, &err), trusted);
    assert_int_equal(strstr(pki_trusted_cas(pki), ca) != NULL, trusted);
    assert_int_equal(pki_trusted_ca_by_hash(pki, hash) != NULL, trusted);
    assert_int_equal(pki_trust_changes_s(pki) != INT64_MAX, trusted);
    assert_int_equal(memcmp(seal_key, pki_seal_key(pki), sizeof(seal_key)) != 0, compromised);
    pki_jwks(pki, &jwks);
    json_auto_t *published = json_parse(jwks.data, jwks.len, NULL);
    assert_int_equal(json_array_size(json_at(published, "keys")), 1 + trusted);
}

static void test_old_keys_are_trusted_only_during_an_overlap(void **state)
{
    (void)state;
    check_trust_after(false, 0, HOUR_S, true);
    check_trust_after(true, -HOUR_S, HOUR_S, false); /* also by a clock that is behind the issuer's */
    check_trust_after(false, -HOUR_S, 0, false);
    check_trust_after(false, HOUR_S, 60, false);
    assert_int_equal(pki_generation(pki), 4);
    assert_int_equal(pki_compromised_generation(pki), 2);
}

static void test_cross_signing_lasts_a_year(void **state)
{
    (void)state;
    rotate(false, PKI_CERT_LIFETIME_S, 0);
    assert_string_equal(pki->issuers_pem, pki->ca_pem);
    rotate(true, PKI_CERT_LIFETIME_S - HOUR_S, 0);
    assert_string_equal(pki->issuers_pem,
                        json_str(json_array_get(json_at(pki->history, "former"), 0), "crossCert"));
}

/* A directory in the place of a file stops it there. */
static void test_an_installation_resumes_at_each_file(void **state)
{
    (void)state;
    const char *const files[] = {"peer.key",
                                 PKI_HISTORY_FILE,
                                 "seal-later.json",
                                 "seal.key.former",
                                 "service-account.key",
                                 "ca.key",
                                 "ca.crt",
                                 NULL};
    for (const char *const *file = files; *file; file++) {
        mem_auto char *path = mem_printf("%s/pki/%s", dir, *file),
                      *serving = mem_strdup(pki_serving_key(pki));
        buf_auto struct buf old = BUF_INIT, former = BUF_INIT;
        json_auto_t *bundle = stage(true, 0, 0);
        buf_append(&old, pki_seal_key(pki), PKI_SEAL_KEY_SIZE);
        unlink(path);
        assert_int_equal(mkdir(path, 0700), 0);
        assert_int_not_equal(pki_install_staged(dir, &err), 0);
        assert_int_equal(rmdir(path), 0);
        reopen();
        assert_string_equal(pki_ca_cert(pki), json_str(bundle, "caCert"));
        assert_string_not_equal(pki_serving_key(pki), serving);
        assert_int_equal(pki_file_read(pki->dir, "seal.key.former", &former, &err), 0);
        assert_memory_equal(former.data + former.len - old.len, old.data, old.len);
    }
}

static void test_an_incomplete_bundle_is_not_staged(void **state)
{
    (void)state;
    json_auto_t *bundle = stage(true, 0, 0);
    const char *member;
    json_t *value;
    json_object_foreach(bundle, member, value)
    {
        json_auto_t *rest = json_copy(bundle);
        json_object_del(rest, member);
        assert_int_not_equal(pki_bundle_stage(dir, rest, &err), 0);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_old_keys_are_trusted_only_during_an_overlap, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_cross_signing_lasts_a_year, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_an_installation_resumes_at_each_file, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_an_incomplete_bundle_is_not_staged, set_up, tear_down),
};

UNIT_MAIN(tests)
