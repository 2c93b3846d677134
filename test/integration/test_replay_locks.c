/* Locked objects in a merge, in both directions, and the encryption of locked Secrets. */
#include "replay_sides.h"

#include "client/kube.h"
#include "codec/base64.h"
#include "context/encryption_keys.h"
#include "context/locked_bytes.h"
#include "validator/upgrade.h"

#include <sodium.h>

#define FINALIZER "{'metadata':{'finalizers':['example.com/f']}}"
#define OLD "b2xk"
#define NEW "bmV3"
#define SET(key) "{'data':{'" key "':'" NEW "'}}"

static const char *resource; /* of the object "c" */
static struct lock_policy policy = {.threshold = 1, .key_count = 1};
static uint8_t secret[64];

static json_t *show(struct api_fixture *f)
{
    f->extra.lock = "show";
    return api_ok(f, 200, API_GET, resource, "shop", "c", NULL);
}

static bool lock_in(struct lock *out, const json_t *answer)
{
    buf_auto struct buf bytes = BUF_INIT;
    assert_true(base64_decode(&bytes, json_str_or_empty(answer, "lock")));
    return lock_decode(out, bytes.data, bytes.len);
}

/* text NULL: a deletion. */
static json_t *send_write(struct api_fixture *f, const struct lock_authorization *authorization,
                          const char *text)
{
    buf_auto struct buf bytes = BUF_INIT, parameter = BUF_INIT;
    json_auto_t *value = text ? jq("%s", text) : NULL;
    mem_auto char *body = json_dumps(value, 0);
    if (authorization) {
        lock_authorization_encode(&bytes, authorization);
        base64_encode(&parameter, bytes.data, bytes.len);
    }
    f->extra.lock = parameter.data;
    f->extra.content_type = text ? "application/merge-patch+json" : NULL;
    return api_ok(f, 200, text ? API_PATCH : API_DELETE, resource, "shop", "c", body);
}

static void edit(struct api_fixture *f, const char *text)
{
    json_decref(send_write(f, NULL, text));
}

static void lock_it(struct api_fixture *f)
{
    json_decref(send_write(f, &(struct lock_authorization){.action = LOCK_CREATE, .policy = policy}, "{}"));
}

static void sign(struct api_fixture *f, enum lock_action action, const char *text)
{
    struct lock_authorization authorization = {.action = action, .policy = policy};
    uint8_t statement[LOCK_STATEMENT_SIZE];
    struct lock lock;
    json_auto_t *before = show(f);
    assert_true(lock_in(&lock, before));
    lock_id(authorization.base, &lock);
    f->extra.dry_run = true;
    json_auto_t *after = send_write(f, &authorization, text);
    lock_in(&lock, after);
    lock_statement(statement, ledger_chain_id(f->ledger), &(struct resource_key){"", resource, "shop", "c"},
                   &authorization, &lock);
    authorization.signature_count = 1;
    memcpy(authorization.signatures[0].key, policy.keys[0], TX_KEY_SIZE);
    crypto_sign_detached(authorization.signatures[0].bytes, NULL, statement, sizeof(statement), secret);
    json_decref(send_write(f, &authorization, text));
}

static void make_unlocked(struct api_fixture *f)
{
    struct err err;
    crypto_sign_keypair(policy.keys[0], secret);
    struct tx *tx = upgrade_tx(PROGRAM_LEVEL, 0, NULL);
    assert_int_equal(ledger_encode(f->ledger, tx, &err) ?: ledger_submit_wait(f->ledger, tx, NULL, &err), 0);
    api_do(f, 201, API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"shop\"}}");
    api_do(f, 201, API_CREATE, resource, "shop", "",
           "{\"metadata\":{\"name\":\"c\"},\"data\":{\"a\":\"" OLD "\",\"b\":\"" OLD "\"}}");
}

static void make_locked(struct api_fixture *f)
{
    make_unlocked(f);
    lock_it(f);
}

static void begin(const char *of, void (*prepare)(struct api_fixture *f))
{
    resource = of;
    cut(prepare);
}

/* Merges, and checks the object and the number of Conflicts. */
static void merge_to(bool locked, const char *a, const char *b, size_t finalizers, size_t conflict_count)
{
    struct lock lock;
    heal();
    assert_conflicts(conflict_count);
    json_auto_t *answer = show(&s.winner),
                *namespace = api_ok(&s.winner, 200, API_GET, "namespaces", "", "shop", NULL);
    assert_int_equal(lock_in(&lock, answer), locked);
    assert_text(a, json_at(answer, "object"), "data", "a");
    assert_text(b, json_at(answer, "object"), "data", "b");
    assert_int_equal(json_array_size(json_at(answer, "object", "metadata", "finalizers")), finalizers);
    assert_false(locked && json_at(namespace, "metadata", "deletionTimestamp"));
    end();
}

/* Gives the object another version with the same content, as a merge does. */
static void rewrite(struct api_fixture *f)
{
    buf_auto struct buf key = BUF_INIT;
    struct err err;
    key_encode(&key, &(struct resource_key){"", resource, "shop", "c"});
    assert_int_equal(ledger_submit_wait(f->ledger, commit_again(f->server, &key), NULL, &err), 0);
}

static void test_signed_changes_survive_free_writes(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    edit(&s.winner, FINALIZER);
    sign(&s.loser, LOCK_CHANGE, SET("a"));
    sign(&s.loser, LOCK_CHANGE, SET("b"));
    merge_to(true, NEW, NEW, 1, 0);
}

static void test_free_writes_survive_a_signed_change(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    sign(&s.winner, LOCK_CHANGE, SET("a"));
    edit(&s.loser, FINALIZER);
    merge_to(true, NEW, OLD, 1, 0);
}

static void test_a_signed_secret_is_rebased(void **state)
{
    (void)state;
    begin("secrets", make_locked);
    rewrite(&s.winner);
    sign(&s.loser, LOCK_CHANGE, SET("a"));
    merge_to(true, NEW, OLD, 0, 0);
}

static void test_two_signed_changes_are_not_mixed(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    sign(&s.winner, LOCK_CHANGE, SET("a"));
    sign(&s.loser, LOCK_CHANGE, SET("b"));
    merge_to(true, NEW, OLD, 0, 1);
}

static void test_both_sides_have_the_same_signed_change(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    sign(&s.winner, LOCK_CHANGE, SET("a"));
    sign(&s.loser, LOCK_CHANGE, SET("a"));
    merge_to(true, NEW, OLD, 0, 0);
}

static void test_a_signed_deletion_loses_to_a_signed_change(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    sign(&s.winner, LOCK_CHANGE, SET("a"));
    sign(&s.loser, LOCK_DELETE, NULL);
    merge_to(true, NEW, OLD, 0, 1);
}

static void test_a_signed_deletion_waits_for_a_new_finalizer(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    edit(&s.winner, FINALIZER);
    sign(&s.loser, LOCK_DELETE, NULL);
    merge_to(false, OLD, OLD, 1, 0);
}

static void test_an_unlock_is_rebased(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    edit(&s.winner, FINALIZER);
    sign(&s.loser, LOCK_UNLOCK, "{}");
    edit(&s.loser, SET("a"));
    merge_to(false, NEW, OLD, 1, 0);
}

static void test_a_free_write_does_not_bring_a_lock_back(void **state)
{
    (void)state;
    begin("configmaps", make_locked);
    sign(&s.winner, LOCK_UNLOCK, "{}");
    edit(&s.loser, FINALIZER);
    merge_to(false, OLD, OLD, 1, 0);
}

static void test_the_loser_did_not_know_of_the_lock(void **state)
{
    (void)state;
    begin("secrets", make_unlocked);
    lock_it(&s.winner);
    edit(&s.loser, SET("a"));
    merge_to(true, OLD, OLD, 0, 1);
}

static void test_the_loser_deleted_it(void **state)
{
    (void)state;
    begin("configmaps", make_unlocked);
    lock_it(&s.winner);
    edit(&s.loser, NULL);
    merge_to(true, OLD, OLD, 0, 1);
}

static void test_the_loser_deleted_its_namespace(void **state)
{
    (void)state;
    begin("configmaps", make_unlocked);
    lock_it(&s.winner);
    api_do(&s.loser, 200, API_DELETE, "namespaces", "", "shop", NULL);
    merge_to(true, OLD, OLD, 0, 1);
}

static void test_the_losers_lock_is_rebased(void **state)
{
    (void)state;
    begin("secrets", make_unlocked);
    edit(&s.winner, FINALIZER);
    lock_it(&s.loser);
    merge_to(true, OLD, OLD, 1, 0);
}

static void test_the_losers_lock_meets_a_change(void **state)
{
    (void)state;
    begin("configmaps", make_unlocked);
    edit(&s.winner, SET("a"));
    lock_it(&s.loser);
    merge_to(false, NEW, OLD, 0, 1);
}

static void test_the_losers_lock_meets_a_deleted_namespace(void **state)
{
    (void)state;
    begin("configmaps", make_unlocked);
    api_do(&s.winner, 200, API_DELETE, "namespaces", "", "shop", NULL);
    lock_it(&s.loser);
    merge_to(false, OLD, OLD, 0, 1);
}

static void make_with_finalizer(struct api_fixture *f)
{
    make_locked(f);
    edit(f, FINALIZER);
}

static void test_a_signed_deletion_keeps_the_winners_finalizers(void **state)
{
    (void)state;
    begin("configmaps", make_with_finalizer);
    edit(&s.winner, "{'metadata':{'finalizers':['example.com/f','example.com/g']}}");
    sign(&s.loser, LOCK_DELETE, NULL);
    merge_to(false, OLD, OLD, 2, 0);
}

static void test_a_withdrawn_lock_is_not_rebased(void **state)
{
    (void)state;
    begin("configmaps", make_unlocked);
    edit(&s.winner, FINALIZER);
    lock_it(&s.loser);
    sign(&s.loser, LOCK_UNLOCK, "{}");
    edit(&s.loser, SET("a"));
    merge_to(false, NEW, OLD, 1, 1);
}

static void make_with_dependent(struct api_fixture *f)
{
    make_unlocked(f);
    json_auto_t *owner = show(f);
    json_auto_t *child = jq("{'metadata':{'name':'child','finalizers':['example.com/f'],'ownerReferences':"
                            "[{'apiVersion':'v1','kind':'ConfigMap','name':'c','uid':'%s'}]}}",
                            kube_uid(json_at(owner, "object")));
    mem_auto char *body = json_dumps(child, 0);
    api_do(f, 201, API_CREATE, resource, "shop", "", body);
}

static void test_a_refused_deletion_has_no_cascade(void **state)
{
    (void)state;
    static const char *const groups[] = {"system:masters", CLIENT_CONTROLLERS};
    for (int by_user = 0; by_user < 2; by_user++) {
        begin("configmaps", make_with_dependent);
        lock_it(&s.winner);
        edit(&s.loser, NULL);
        const struct api_user admin = s.loser.user;
        if (!by_user)
            s.loser.user =
                (struct api_user){.name = "system:serviceaccount:kube-system:generic-garbage-collector",
                                  .uid = "",
                                  .groups = groups,
                                  .group_count = 2};
        api_do(&s.loser, 200, API_DELETE, resource, "shop", "child", NULL);
        s.loser.user = admin;
        s.loser.extra.content_type = "application/merge-patch+json";
        api_do(&s.loser, 200, API_PATCH, resource, "shop", "child", "{\"metadata\":{\"finalizers\":null}}");
        heal();
        assert_conflicts(1);
        if (by_user) {
            api_do(&s.winner, 404, API_GET, resource, "shop", "child", NULL);
        } else {
            json_auto_t *child = api_ok(&s.winner, 200, API_GET, resource, "shop", "child", NULL);
            assert_true(!kube_deleting(child) && kube_has_finalizer(child, "example.com/f"));
        }
        end();
    }
}

/* The state after a merge has dropped a re-encryption. */
static void make_with_old_key(struct api_fixture *f)
{
    char digits[2 * PKI_SEAL_KEY_SIZE + 1] = "";
    struct err err;
    make_locked(f);
    memset(digits, '7', sizeof(digits) - 1);
    assert_int_equal(encryption_keys_take(f->server->seal_keys, digits, true, &err), 0);
}

static void test_a_secret_with_an_old_key_stays_usable(void **state)
{
    (void)state;
    begin("secrets", make_with_old_key);
    assert_int_equal(encryption_keys_count(s.winner.server->seal_keys), 2);
    rewrite(&s.winner);
    sign(&s.loser, LOCK_CHANGE, SET("a"));
    merge_to(true, NEW, OLD, 0, 0);
}

static void test_a_secret_cannot_be_guessed_or_replaced(void **state)
{
    (void)state;
    const struct resource_key key = {"", "secrets", "shop", "c"};
    buf_auto struct buf text = BUF_INIT, ciphertext = BUF_INIT, bytes = BUF_INIT;
    struct state_object stored = {.key = key, .encoding = TX_CONTENT_SEALED};
    uint8_t salt[LOCK_SALT_SIZE];
    struct lock lock;
    struct err err;
    begin("secrets", make_locked);
    json_auto_t *answer = show(&s.winner);
    json_t *object = json_at(answer, "object");
    assert_true(lock_in(&lock, answer));
    assert_false(lock_matches(&lock, object, NULL));
    /* A node encrypts other content than it has shown to the key holder. */
    lock_encode(&bytes, &lock);
    json_set_str(json_at(object, "data"), "a", NEW);
    object_write(&text, object, true, &stored.rv_offset);
    assert_true(locked_encrypt(s.winner.server, &key, &text, stored.rv_offset, &lock, salt, &ciphertext));
    stored.lock = (uint8_t *)bytes.data;
    stored.lock_len = bytes.len;
    stored.content = (uint8_t *)ciphertext.data;
    stored.content_len = ciphertext.len;
    assert_null(object_parse(s.winner.server, &stored, &err));
    assert_non_null(strstr(err.message, "does not match its lock"));
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_signed_changes_survive_free_writes),
    cmocka_unit_test(test_free_writes_survive_a_signed_change),
    cmocka_unit_test(test_a_signed_secret_is_rebased),
    cmocka_unit_test(test_two_signed_changes_are_not_mixed),
    cmocka_unit_test(test_both_sides_have_the_same_signed_change),
    cmocka_unit_test(test_a_signed_deletion_loses_to_a_signed_change),
    cmocka_unit_test(test_a_signed_deletion_waits_for_a_new_finalizer),
    cmocka_unit_test(test_an_unlock_is_rebased),
    cmocka_unit_test(test_a_free_write_does_not_bring_a_lock_back),
    cmocka_unit_test(test_the_loser_did_not_know_of_the_lock),
    cmocka_unit_test(test_the_loser_deleted_it),
    cmocka_unit_test(test_the_loser_deleted_its_namespace),
    cmocka_unit_test(test_the_losers_lock_is_rebased),
    cmocka_unit_test(test_the_losers_lock_meets_a_change),
    cmocka_unit_test(test_the_losers_lock_meets_a_deleted_namespace),
    cmocka_unit_test(test_a_signed_deletion_keeps_the_winners_finalizers),
    cmocka_unit_test(test_a_withdrawn_lock_is_not_rebased),
    cmocka_unit_test(test_a_refused_deletion_has_no_cascade),
    cmocka_unit_test(test_a_secret_with_an_old_key_stays_usable),
    cmocka_unit_test(test_a_secret_cannot_be_guessed_or_replaced),
};

UNIT_MAIN(tests)
