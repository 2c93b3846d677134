/* The encodings of key locks. The hashes were computed from chain-format.md with Python's hashlib. */
#include "json_text.h"

#include "base/hex.h"
#include "lock/content.h"
#include "lock/did.h"

static void assert_hash(const uint8_t *hash, const char *expected)
{
    char digits[2 * HASH_SIZE + 1];
    hex_encode(digits, hash, HASH_SIZE);
    assert_string_equal(digits, expected);
}

static void test_known_answers(void **state)
{
    (void)state;
    json_auto_t *object = jq("{'b':'x','status':{},'a':[-1,0.5,true,false,null]}");
    struct lock lock = {.policy = {1, 1, {{7}}, LOCK_RECOVERY_ADMIN, {0}}};
    struct lock_authorization authorization = {.action = LOCK_CHANGE};
    uint8_t statement[LOCK_STATEMENT_SIZE], chain[TX_ID_SIZE] = {9};
    lock_digest(lock.digest, object, NULL);
    assert_hash(lock.digest, "89e8540e97f9a85bcbb2a094ee9f9ff3df141cde16e3f267a11e40ae01a8786e");
    lock_id(authorization.base, &lock);
    lock_statement(statement, chain, &(struct resource_key){"apps", "deployments", "shop", "web"},
                   &authorization, &lock);
    assert_string_equal((char *)statement, "katena lock v1 ");
    assert_hash(statement + 16, "aecdba0909e06877d6026aea9190ed1c40bd61e6ce3fcb6a65b44177a01c5474");
}

/* The key of the all-zero seed. */
static void test_did(void **state)
{
    (void)state;
    uint8_t key[TX_KEY_SIZE];
    assert_true(did_parse(key, "did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"));
    assert_hash(key, "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29");
    assert_false(did_parse(key, "did:web:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"));
    assert_false(did_parse(key, "did:key:z6LSiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooWp"));
    assert_false(did_parse(key, "did:key:z6MkiTBz1ymuepAQ4HEHYSF1H8quG5GLVVQR3djdX3mDooW0"));
    assert_false(did_parse(key, did_of((uint8_t[TX_KEY_SIZE]){1}).text)); /* of small order */
}

static void test_invalid_policies(void **state)
{
    (void)state;
    static const struct lock_policy policies[] = {{0, 1, {{1}}, 0, {0}},
                                                  {2, 1, {{1}}, 0, {0}},
                                                  {2, 2, {{1}, {1}}, 0, {0}},
                                                  {1, 2, {{2}, {1}}, 0, {0}},
                                                  {1, 1, {{1}}, 3, {0}}};
    for (size_t i = 0; i < sizeof(policies) / sizeof(*policies); i++) {
        buf_auto struct buf bytes = BUF_INIT;
        struct lock lock = {.policy = policies[i]};
        lock_encode(&bytes, &lock);
        assert_false(lock_decode(&lock, bytes.data, bytes.len));
    }
}

static void test_free_fields(void **state)
{
    (void)state;
    json_auto_t *bare = jq("{'metadata':{}}"), *labelled = jq("{'metadata':{'labels':{'a':'b'}}}"),
                *annotated = jq("{'metadata':{'annotations':{'a':'b'}}}"),
                *managed =
                    jq("{'status':{},'metadata':{'generation':2,'finalizers':['a'],'ownerReferences':[],'"
                       "managedFields':[],"
                       "'annotations':{'deployment.kubernetes.io/revision':'2','status.katena.io/a':'b'}}}");
    assert_true(lock_same_protected(bare, managed));
    assert_false(lock_same_protected(bare, labelled));
    assert_false(lock_same_protected(bare, annotated));
}

static void test_migration(void **state)
{
    (void)state;
    json_auto_t *definition =
                    jq("{'spec':{'group':'g','versions':[{'name':'v1'},{'name':'v2','storage':true}]}}"),
                *v1 = jq("{'apiVersion':'g/v1','size':1}"), *v2 = jq("{'apiVersion':'g/v2','size':1}"),
                *changed = jq("{'apiVersion':'g/v2','size':2}");
    assert_true(lock_is_migration(v1, v2, definition));
    assert_false(lock_is_migration(v2, v1, definition));
    assert_false(lock_is_migration(v1, changed, definition));
    assert_false(lock_is_migration(v1, v2, NULL));
    json_object_set_new(json_object_get(definition, "spec"), "conversion", jq("{'strategy':'Webhook'}"));
    assert_false(lock_is_migration(v1, v2, definition));
}

static void test_only_known_actions_are_decoded(void **state)
{
    (void)state;
    for (int action = 0; action <= LOCK_REENCRYPT + 1; action++) {
        buf_auto struct buf bytes = BUF_INIT;
        struct lock_authorization authorization = {.action = (uint8_t)action,
                                                   .policy = {1, 1, {{7}}, 0, {0}}};
        lock_authorization_encode(&bytes, &authorization);
        assert_int_equal(lock_authorization_decode(&authorization, bytes.data, bytes.len),
                         action >= LOCK_CREATE && action <= LOCK_REENCRYPT);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_known_answers),    cmocka_unit_test(test_did),
    cmocka_unit_test(test_invalid_policies), cmocka_unit_test(test_free_fields),
    cmocka_unit_test(test_migration),        cmocka_unit_test(test_only_known_actions_are_decoded),
};

UNIT_MAIN(tests)
