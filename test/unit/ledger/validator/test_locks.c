/* The rules of key locks. Every transaction here is signed with a validator's own key, for system:masters. */
#include "unit.h"

#include "base/hex.h"
#include "lock/content.h"
#include "validator/upgrade.h"
#include "validator/validator_internal.h"
#include "validator_fixture.h"
#include "validator/voiding.h"
#include "validator/rotation.h"
#include "chain/script.h"

#define HEAD "{\"metadata\":{\"name\":\"a\",\"resourceVersion\":\""
#define OBJECT(metadata, rest) HEAD TX_RV_PLACEHOLDER "\"" metadata "}," rest "}"
#define A OBJECT("", "\"spec\":\"a\"")
#define B OBJECT("", "\"spec\":\"b\"")
#define TERMINATING "{\"metadata\":{\"deletionTimestamp\":\"now\"}}"

enum { ANA, BOB, EVA, RECOVERY, STRANGER, USERS };

static const struct resource_key crate = {"example.com", "crates", "default", "a"},
                                 space = {"", "namespaces", "", "default"},
                                 definition = {"apiextensions.k8s.io", "customresourcedefinitions", "",
                                               "crates.example.com"};
static struct validator_fixture f;
static struct err err;
static struct user {
    uint8_t key[TX_KEY_SIZE], secret[64];
} users[USERS];
static struct lock_policy two_of_three;

struct write {
    struct resource_key key;
    const char *content; /* NULL: a deletion */
    const char *user, *intent;
    const char *origin; /* the value of its term; NULL: it has none */
    uint32_t rv_offset;
    bool encrypted, without_term;
    struct lock lock;
    struct lock_authorization authorization;
};

static struct state_object current(struct resource_key key)
{
    struct state_object object;
    assert_int_equal(state_view_get(f.view, &key, &object, &err), 0);
    return object;
}

static int run(struct tx *tx)
{
    f.v->checks_block = true;
    int rc = validator_fixture_run(&f, tx, &err);
    if (!rc)
        validator_fixture_commit(&f);
    return rc;
}

static int submit(struct write w)
{
    buf_auto struct buf lock = BUF_INIT, unlock = BUF_INIT;
    const struct state_object old = current(w.key);
    struct tx *tx = tx_fixture_new(&f.tx, w.content ? "update" : "delete");
    if (w.lock.policy.key_count && w.content)
        lock_encode(&lock, &w.lock);
    if (w.authorization.action)
        lock_authorization_encode(&unlock, &w.authorization);
    if (w.user)
        tx_set_user(tx, w.user, NULL, 0);
    if (w.intent)
        tx_set_intent(tx, w.intent, strlen(w.intent));
    const struct tx_index_term terms[] = {{LOCK_TERM, LOCK_TERM_VALUE}, {LOCK_ORIGIN_TERM, w.origin}};
    struct tx_input input = {TX_INPUT_DIRECT, w.key, {0}, (uint8_t *)unlock.data, unlock.len};
    memcpy(input.tx_id, old.tx_id, TX_ID_SIZE);
    tx_add_input(tx, &input);
    tx_add_output(tx, &(struct tx_output){.op = w.content ? TX_OUTPUT_PUT : TX_OUTPUT_DELETE,
                                          .key = w.key,
                                          .uid = old.uid,
                                          .encoding = !w.content    ? TX_CONTENT_NONE
                                                      : w.encrypted ? TX_CONTENT_SEALED
                                                                    : TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)w.content,
                                          .content_len = strlen(w.content ?: ""),
                                          .rv_offset = w.content ? w.rv_offset : 0,
                                          .lock = (uint8_t *)lock.data,
                                          .lock_len = lock.len,
                                          .terms = terms,
                                          .term_count = !lock.len || w.without_term ? 0
                                                        : w.origin                  ? 2
                                                                                    : 1});
    tx_fixture_sign(&f.tx, tx);
    return run(tx);
}

#define accepted(write) assert_string_equal(submit(write) ? err.message : "", "")
#define refused(write, why)                                                       \
    do {                                                                          \
        assert_int_equal(submit(write), ERR_FORBIDDEN);                           \
        assert_string_equal(strstr(err.message, why) ? (why) : err.message, why); \
    } while (0)

/* Keeps the current lock. */
static struct write unsigned_write(struct resource_key key, const char *content)
{
    const struct state_object old = current(key);
    struct write w = {key, content, .rv_offset = strlen(HEAD),
                      .encrypted = old.encoding == TX_CONTENT_SEALED};
    lock_decode(&w.lock, old.lock, old.lock_len);
    return w;
}

static void set_digest(struct write *w)
{
    json_auto_t *object = json_loads(w->content, 0, NULL);
    uint8_t hash[HASH_SIZE];
    lock_digest(w->lock.digest, object, NULL);
    hash_content(hash, w->content, strlen(w->content));
    if (w->encrypted)
        lock_ciphertext_hash(w->lock.ciphertext, hash, w->rv_offset);
}

static struct write locking(struct resource_key key)
{
    struct write w = unsigned_write(key, A);
    w.authorization.action = LOCK_CREATE;
    w.lock.policy = w.authorization.policy = two_of_three;
    memcpy(w.lock.revision, current(key).tx_id, TX_ID_SIZE);
    set_digest(&w);
    return w;
}

static struct write change(enum lock_action action, const char *content)
{
    struct write w = unsigned_write(crate, content);
    w.authorization = (struct lock_authorization){.action = action, .policy = w.lock.policy};
    lock_id(w.authorization.base, &w.lock);
    memcpy(w.lock.revision, w.authorization.base, HASH_SIZE);
    if (lock_action_ends(action))
        w.lock = (struct lock){0};
    else
        set_digest(&w);
    return w;
}

static struct write by(int user, struct write w)
{
    struct lock_signature *signature = &w.authorization.signatures[w.authorization.signature_count++];
    uint8_t statement[LOCK_STATEMENT_SIZE];
    lock_statement(statement, f.chain.id, &w.key, &w.authorization, &w.lock);
    memcpy(signature->key, users[user].key, TX_KEY_SIZE);
    crypto_sign_detached(signature->bytes, NULL, statement, sizeof(statement), users[user].secret);
    return w;
}

static struct write approved(struct write w)
{
    return by(ANA, by(EVA, w));
}

static struct write as(const char *user, struct write w)
{
    w.user = user;
    return w;
}

static struct write plain(struct resource_key key, const char *content)
{
    return (struct write){.key = key, .content = content};
}

static void create(struct resource_key key, const char *content)
{
    assert_int_equal(run(tx_fixture_create(&f.tx, key, content)), 0);
}

static int compare_users(const void *a, const void *b)
{
    return memcmp(a, b, TX_KEY_SIZE);
}

static const struct resource_key level = {"katena.io", "upgrades", "", "current"};

static int setup(void **state)
{
    (void)state;
    validator_fixture_begin(&f);
    for (int i = 0; i < USERS; i++)
        tx_fixture_key(users[i].key, users[i].secret, (uint8_t)(50 + i));
    qsort(users, USERS, sizeof(*users), compare_users);
    two_of_three = (struct lock_policy){.threshold = 2, .key_count = 3, .recovery = LOCK_RECOVERY_KEY};
    for (int i = ANA; i <= EVA; i++)
        memcpy(two_of_three.keys[i], users[i].key, TX_KEY_SIZE);
    memcpy(two_of_three.recovery_key, users[RECOVERY].key, TX_KEY_SIZE);
    create(level, "{\"level\":6}");
    create(space, "{}");
    create(definition, "{}");
    create(crate, A);
    create((struct resource_key){"rbac.authorization.k8s.io", "clusterroles", "", "edit"},
           "{\"rules\":[{\"apiGroups\":[\"*\"],\"resources\":[\"*\"],\"verbs\":[\"update\"]}]}");
    create((struct resource_key){"rbac.authorization.k8s.io", "clusterrolebindings", "", "edit"},
           "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"edit\"},\"subjects\":[{\"kind\":\"User\","
           "\"name\":\"editor\"}]}");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    validator_fixture_end(&f);
    return 0;
}

static void test_a_node_cannot_change_it(void **state)
{
    (void)state;
    accepted(locking(crate));
    refused(plain(crate, A), "locked by did:key:z6Mk");
    refused(plain(crate, NULL), "not signed");
    refused(unsigned_write(crate, B), "does not match");
    refused(unsigned_write(crate, OBJECT(",\"deletionTimestamp\":\"now\"", "\"spec\":\"a\"")),
            "does not match");
    refused(unsigned_write(crate, OBJECT("", "\"spec\":\"b\",\"spec\":\"a\"")), "does not match");
    refused(locking(crate), "cannot be locked");
    refused(change(LOCK_UNLOCK, A), "lacks the signatures");
    struct write w = unsigned_write(crate, B);
    set_digest(&w);
    refused(w, "not signed");
    w = unsigned_write(crate, A);
    w.lock.policy.threshold = 1;
    refused(w, "not signed");
    w = unsigned_write(crate, A);
    w.without_term = true;
    refused(w, "does not match");
    w = unsigned_write(crate, OBJECT("", "\"spec\":\"a\",\"status\":\"" TX_RV_PLACEHOLDER "\""));
    accepted(w);
    w.rv_offset = (uint32_t)strlen(w.content) - TX_RV_DIGITS - 2;
    refused(w, "does not match");
}

static void test_signatures_and_rbac(void **state)
{
    (void)state;
    refused(as("editor", locking(crate)), "requires the verb");
    accepted(locking(crate));
    struct write w = by(ANA, change(LOCK_CHANGE, B));
    refused(w, "lacks the signatures");
    refused(by(ANA, w), "not valid");
    refused(by(STRANGER, w), "lacks the signatures");
    refused(by(RECOVERY, w), "lacks the signatures");
    refused(as("nobody", by(BOB, w)), "cannot update");
    accepted(unsigned_write(crate, OBJECT(",\"finalizers\":[\"f\"]", "\"spec\":\"a\",\"status\":1")));
    accepted(as("editor", by(BOB, w)));
    w = change(LOCK_CHANGE, B);
    w.lock.policy.threshold = w.authorization.policy.threshold = 1;
    refused(by(ANA, w), "lacks the signatures");
    refused(as("editor", approved(w)), "requires the verb");
    accepted(approved(w));
    refused(by(BOB, change(LOCK_UNLOCK, NULL)), "deletion is not signed");
    accepted(by(BOB, change(LOCK_DELETE, NULL)));
}

static void test_signatures_cannot_be_reused(void **state)
{
    (void)state;
    const struct write first_lock = locking(crate);
    accepted(first_lock);
    struct write to_b = approved(change(LOCK_CHANGE, B)), w = to_b;
    w.content = OBJECT("", "\"spec\":\"c\"");
    set_digest(&w);
    refused(w, "not valid");
    w = change(LOCK_CHANGE, B);
    w.key.name = "another";
    w = approved(w);
    w.key = crate;
    refused(w, "not valid");
    f.chain.id[0] ^= 1;
    w = approved(change(LOCK_CHANGE, B));
    f.chain.id[0] ^= 1;
    refused(w, "not valid");
    accepted(to_b);
    accepted(approved(change(LOCK_CHANGE, A)));
    refused(to_b, "another version");
    accepted(approved(change(LOCK_UNLOCK, A)));
    refused(to_b, "another version");
    refused(first_lock, "does not follow");
    accepted(locking(crate));
    refused(to_b, "another version");
}

static void test_recovery(void **state)
{
    (void)state;
    accepted(locking(crate));
    accepted(by(RECOVERY, change(LOCK_UNLOCK, A)));
    two_of_three.recovery = LOCK_RECOVERY_ADMIN;
    accepted(locking(crate));
    refused(by(RECOVERY, change(LOCK_UNLOCK, A)), "lacks the signatures");
    refused(change(LOCK_CHANGE, B), "lacks the signatures");
    refused(as("editor", change(LOCK_UNLOCK, A)), "requires the verb");
    accepted(change(LOCK_UNLOCK, A));
}

static void test_what_can_be_locked(void **state)
{
    (void)state;
    const struct resource_key keys[] = {{"", "pods", "default", "a"},
                                        {"", "nodes", "", "a"},
                                        {"", "namespaces", "", "a"},
                                        {"coordination.k8s.io", "leases", "default", "a"}};
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        create(keys[i], A);
        refused(locking(keys[i]), "cannot be locked");
    }
    const struct resource_key custom = {"example.com", "pods", "default", "a"};
    create(custom, A);
    accepted(locking(custom));
    accepted(plain(level, "{\"level\":5}"));
    refused(locking(crate), "upgrade finish");
    refused(plain(custom, B), "not signed");
}

static void test_namespaces_and_definitions(void **state)
{
    (void)state;
    const struct resource_key keys[] = {space, definition};
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        accepted(plain(keys[i], TERMINATING));
        refused(locking(crate), "is being deleted");
        accepted(plain(keys[i], "{}"));
        accepted(locking(crate));
        refused(plain(keys[i], TERMINATING), "has locked objects");
        refused(plain(keys[i], NULL), "has locked objects");
        accepted(plain(keys[i], "{\"spec\":{}}"));
        accepted(approved(change(LOCK_UNLOCK, A)));
    }
    accepted(plain(space, NULL));
}

static void test_a_free_field_cannot_disable_a_role(void **state)
{
    (void)state;
    const struct resource_key role = {"rbac.authorization.k8s.io", "clusterroles", "", "a"};
    create(role, A);
    accepted(locking(role));
    accepted(unsigned_write(role, OBJECT("", "\"spec\":\"a\",\"status\":\"x\"")));
    refused(unsigned_write(role, OBJECT("", "\"spec\":\"a\",\"status\":\"\\u0000\"")), "does not match");
}

static void confirm(json_t *intent, const struct write *w, const uint8_t secret[64])
{
    uint8_t statement[LOCK_STATEMENT_SIZE], signature[TX_SIGNATURE_SIZE];
    char key[2 * TX_KEY_SIZE + 1], digits[2 * TX_SIGNATURE_SIZE + 1];
    lock_statement(statement, f.chain.id, &w->key, &w->authorization, &w->lock);
    crypto_sign_detached(signature, NULL, statement, sizeof(statement), secret);
    hex_encode(key, secret + 32, TX_KEY_SIZE);
    hex_encode(digits, signature, sizeof(signature));
    json_object_set_new(json_object_get(intent, "confirmations"), key, json_string(digits));
}

static void test_reencryption_needs_all_validators(void **state)
{
    (void)state;
    static struct registry_validator registry[2];
    bool second = memcmp(f.tx.public_key, users[STRANGER].key, TX_KEY_SIZE) > 0;
    memcpy(registry[second].key, f.tx.public_key, TX_KEY_SIZE);
    memcpy(registry[!second].key, users[STRANGER].key, TX_KEY_SIZE);
    f.chain.registry = registry;
    f.chain.registry_count = 2;
    struct write w = plain(crate, A);
    w.encrypted = true;
    accepted(w);
    accepted(locking(crate));
    refused(unsigned_write(crate, B), "does not match");
    w = change(LOCK_REENCRYPT, B);
    refused(w, "not all validators");
    json_auto_t *intent = json_pack("{s{}}", "confirmations");
    confirm(intent, &w, f.tx.secret_key);
    mem_auto char *one = json_dumps(intent, 0);
    confirm(intent, &w, users[STRANGER].secret);
    mem_auto char *both = json_dumps(intent, 0);
    w.intent = one;
    refused(w, "not all validators");
    w.intent = both;
    accepted(w);
}

/* ---- voiding ---- */

enum { HOME, OFFICE, BARN, ADDED, SERVERS };
static struct user servers[SERVERS];
static int64_t joined_us[SERVERS];

static int compare_validators(const void *a, const void *b)
{
    const struct registry_validator *left = a, *right = b;
    return memcmp(left->key, right->key, TX_KEY_SIZE);
}

/* members has a bit for each server. One that is new joins now. The first of them signs from now on. */
static void set_members(unsigned members)
{
    static struct registry_validator registry[SERVERS];
    size_t count = 0;
    for (int i = SERVERS - 1; i >= 0; i--) {
        if (!(members & 1u << i))
            continue;
        joined_us[i] = joined_us[i] ?: f.head.time_us;
        registry[count] = (struct registry_validator){.joined_us = joined_us[i], .name = {(char)('a' + i)}};
        memcpy(registry[count++].key, servers[i].key, TX_KEY_SIZE);
        memcpy(f.tx.public_key, servers[i].key, TX_KEY_SIZE);
        memcpy(f.tx.secret_key, servers[i].secret, sizeof(servers[i].secret));
    }
    qsort(registry, count, sizeof(*registry), compare_validators);
    f.chain.registry = registry;
    f.chain.registry_count = count;
}

#define BIT(server) (1u << (server))
#define REMAINING (BIT(HOME) | BIT(OFFICE))

static int setup_three_servers(void **state)
{
    setup(state);
    memset(joined_us, 0, sizeof(joined_us));
    for (int i = 0; i < SERVERS; i++)
        tx_fixture_key(servers[i].key, servers[i].secret, (uint8_t)(70 + i));
    set_members(REMAINING | BIT(BARN));
    return 0;
}

static void raise_level(void)
{
    accepted(plain(level, "{\"level\":8}"));
}

static struct write dated(const char *origin, struct write w)
{
    w.origin = origin;
    return w;
}

static int64_t lock_time_us(void)
{
    const struct state_object object = current(crate);
    return lock_origin_of(&object).time_us;
}

/* The servers with these bits confirm that the lock of that time is void. */
static void confirm_void(unsigned signers, int64_t time_us)
{
    const struct voiding voiding = voiding_of(f.chain.id, &crate, time_us);
    const struct resource_key key = {"katena.io", VOIDINGS, "", voiding.name};
    json_auto_t *content = json_object();
    for (int i = 0; i < SERVERS; i++)
        if (signers & BIT(i))
            voiding_confirm(content, &voiding, servers[i].secret);
    mem_auto char *text = json_dumps(content, 0);
    if (state_view_get(f.view, &key, &(struct state_object){0}, NULL))
        create(key, text);
    else
        accepted(plain(key, text));
}

static void test_voiding_takes_every_remaining_server(void **state)
{
    (void)state;
    raise_level();
    accepted(dated("3", locking(crate)));
    int64_t time_us = lock_time_us();
    confirm_void(REMAINING | BIT(BARN), time_us);
    refused(change(LOCK_UNLOCK, A), "has been removed");
    set_members(REMAINING);
    confirm_void(BIT(HOME) | BIT(BARN), time_us);
    refused(change(LOCK_UNLOCK, A), "\"b\" has not confirmed");
    confirm_void(REMAINING, time_us);

    /* A signed change does not invalidate the confirmations, and they allow nothing but the end. */
    mem_auto char *origin = mem_printf("3,%lld", (long long)time_us);
    accepted(dated(origin, approved(change(LOCK_CHANGE, B))));
    refused(dated(origin, change(LOCK_CHANGE, A)), "lacks the signatures");
    refused(as("editor", change(LOCK_UNLOCK, B)), "requires the verb");
    accepted(change(LOCK_UNLOCK, A));

    accepted(dated("2", locking(crate)));
    set_members(BIT(HOME));
    refused(change(LOCK_DELETE, NULL), "lacks the signatures");
    confirm_void(BIT(HOME), lock_time_us());
    accepted(change(LOCK_DELETE, NULL));
}

static void test_adding_and_removing_servers_is_no_master_key(void **state)
{
    (void)state;
    const unsigned all = REMAINING | BIT(BARN);
    raise_level();
    accepted(dated("3", locking(crate)));
    confirm_void(all | BIT(ADDED), lock_time_us());
    set_members(all | BIT(ADDED));
    create(rotation_current_key, "{}");
    set_members(all);
    refused(change(LOCK_UNLOCK, A), "has been removed");
    set_members(BIT(ADDED));
    refused(change(LOCK_UNLOCK, A), "all servers have joined after");

    /* A replacement does not hide a removal, and has to confirm too. */
    set_members(REMAINING | BIT(ADDED));
    confirm_void(REMAINING, lock_time_us());
    refused(change(LOCK_UNLOCK, A), "\"d\" has not confirmed");
    confirm_void(REMAINING | BIT(ADDED), lock_time_us());
    accepted(change(LOCK_UNLOCK, A));
}

static void test_a_lock_after_the_removal_of_a_stolen_server(void **state)
{
    (void)state;
    char chain[2 * TX_ID_SIZE + 1];
    hex_encode(chain, f.chain.id, TX_ID_SIZE);
    mem_auto char *rotation = mem_printf("{\"chain\":\"%s\",\"compromisedGeneration\":1}", chain);
    raise_level();
    create(rotation_current_key, rotation);
    set_members(REMAINING);
    assert_int_equal(submit(dated("2", locking(crate))), ERR_STALE);
    accepted(dated("3", locking(crate)));
    confirm_void(REMAINING, lock_time_us());
    accepted(change(LOCK_UNLOCK, A));
}

/* Below the level, any node can write any origin. */
static void test_locks_from_before_the_level_hold(void **state)
{
    const char *const forged[] = {NULL, "3", "3,4000000000000000"};
    for (size_t i = 0; i < sizeof(forged) / sizeof(*forged); i++) {
        accepted(dated(forged[i], locking(crate)));
        set_members(REMAINING);
        confirm_void(REMAINING, lock_time_us());
        refused(change(LOCK_UNLOCK, A), "before the cluster had feature level 8");
        raise_level();
        refused(change(LOCK_UNLOCK, A), "before the cluster had feature level 8");
        assert_int_equal(submit(dated("3", unsigned_write(crate, A))), ERR_STALE);
        teardown(state);
        setup_three_servers(state);
    }
}

static void test_the_origin_of_a_lock_cannot_be_chosen(void **state)
{
    (void)state;
    raise_level();
    const char *const wrong[] = {NULL, "2", "4", "03", "3,1"};
    for (size_t i = 0; i < sizeof(wrong) / sizeof(*wrong); i++)
        assert_int_equal(submit(dated(wrong[i], locking(crate))), ERR_STALE);
    accepted(dated("3", locking(crate)));
    int64_t time_us = lock_time_us();
    assert_int_equal(time_us, f.head.time_us);
    mem_auto char *right = mem_printf("3,%lld", (long long)time_us),
                  *earlier = mem_printf("3,%lld", (long long)time_us - 1);
    const char *const changed[] = {NULL, "3", earlier};
    for (size_t i = 0; i < sizeof(changed) / sizeof(*changed); i++)
        assert_int_equal(submit(dated(changed[i], unsigned_write(crate, A))), ERR_STALE);
    accepted(dated(right, unsigned_write(crate, A)));
    assert_int_equal(lock_time_us(), time_us);

    assert_int_equal(submit(plain(level, "{\"level\":7}")), ERR_INVALID);
    assert_int_equal(submit(plain(level, "{\"level\":8}")), ERR_INVALID);
    assert_int_equal(submit(plain(level, NULL)), ERR_INVALID);
}

static int register_server(const struct registry_validator *server, const struct registry_validator *before)
{
    struct tx *tx = registry_put_tx(server, before);
    memcpy(tx->chain_id, f.chain.id, TX_ID_SIZE);
    tx->time_us = f.tx.now_us;
    tx_fixture_sign(&f.tx, tx);
    int rc = run(tx);
    static struct registry_validator *registry;
    free(registry);
    f.chain.registry_count = registry_load(&registry, state_mem_ops(), f.snapshot);
    f.chain.registry = registry;
    return rc;
}

static void test_the_time_of_a_join_cannot_be_chosen(void **state)
{
    (void)state;
    static struct registry_validator first = {.name = "first", .phase = REGISTRY_ACTING},
                                     second = {.name = "second"}, stored;
    memcpy(first.key, f.tx.public_key, TX_KEY_SIZE);
    memcpy(second.key, users[STRANGER].key, TX_KEY_SIZE);
    raise_level();
    assert_int_equal(register_server(&first, NULL), 0);
    assert_int_equal(register_server(&second, NULL), 0);
    int64_t time_us = f.head.time_us;
    for (int change = 0; change < 2; change++) {
        stored = *registry_find(f.chain.registry, f.chain.registry_count, second.key);
        assert_int_equal(stored.joined_us, time_us);
        stored.joined_us--;
        assert_int_equal(register_server(&second, &stored), ERR_STALE);
        stored.joined_us++;
        assert_int_equal(register_server(&second, &stored), 0);
    }
}

/* They would outlast the removal of their maker, or prevent it. */
static void test_no_lock_is_beyond_voiding(void **state)
{
    (void)state;
    const struct resource_key keys[] = {rotation_current_key, {"katena.io", VOIDINGS, "", "a"}};
    raise_level();
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
        create(keys[i], A);
        refused(dated("3", locking(keys[i])), "cannot be voided");
    }
    struct tx *tx = tx_fixture_new(&f.tx, "create");
    tx_add_output(tx, &(struct tx_output){.op = TX_OUTPUT_PUT,
                                          .key = {"example.com", "barrels", "", "a"},
                                          .uid = "a",
                                          .encoding = TX_CONTENT_PLAIN,
                                          .content = (const uint8_t *)"{}",
                                          .content_len = 2,
                                          .lock = (const uint8_t[]){SCRIPT_RBAC},
                                          .lock_len = 1});
    tx_fixture_sign(&f.tx, tx);
    assert_int_equal(run(tx), ERR_FORBIDDEN);
    assert_non_null(strstr(err.message, "cannot be voided"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_node_cannot_change_it, setup, teardown),
    cmocka_unit_test_setup_teardown(test_signatures_and_rbac, setup, teardown),
    cmocka_unit_test_setup_teardown(test_signatures_cannot_be_reused, setup, teardown),
    cmocka_unit_test_setup_teardown(test_recovery, setup, teardown),
    cmocka_unit_test_setup_teardown(test_what_can_be_locked, setup, teardown),
    cmocka_unit_test_setup_teardown(test_namespaces_and_definitions, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_free_field_cannot_disable_a_role, setup, teardown),
    cmocka_unit_test_setup_teardown(test_reencryption_needs_all_validators, setup, teardown),
    cmocka_unit_test_setup_teardown(test_voiding_takes_every_remaining_server, setup_three_servers, teardown),
    cmocka_unit_test_setup_teardown(test_adding_and_removing_servers_is_no_master_key, setup_three_servers,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_a_lock_after_the_removal_of_a_stolen_server, setup_three_servers,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_locks_from_before_the_level_hold, setup_three_servers, teardown),
    cmocka_unit_test_setup_teardown(test_the_origin_of_a_lock_cannot_be_chosen, setup_three_servers,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_no_lock_is_beyond_voiding, setup_three_servers, teardown),
    cmocka_unit_test_setup_teardown(test_the_time_of_a_join_cannot_be_chosen, setup, teardown),
};

UNIT_MAIN(tests)
