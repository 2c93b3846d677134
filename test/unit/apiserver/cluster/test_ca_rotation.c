/* A rotation of the cluster's keys: its steps, who can read the new keys, and what producers refuse
 * afterwards. */
#include "unit.h"

#include "base/hex.h"
#include "cluster/ca_rotation_plan.h"
#include "codec/json.h"
#include "context/encryption_keys.h"
#include "context/key_envelope.h"
#include "validator/registry.h"
#include "validator/rotation.h"

#include <sodium.h>

static struct ca_rotation_view view;
static struct err err;

static json_t *add_member(const char *name, const char *phase)
{
    json_t *member = json_pack("{ss ss ss sb sb sb}", "name", name, "key", name, "phase", phase, "live", true,
                               "acting", !strcmp(phase, "Acting"), "self", !strcmp(name, "a"));
    json_array_append_new(view.members, member);
    return member;
}

static int set_up(void **state)
{
    (void)state;
    view = (struct ca_rotation_view){.members = json_array(), .quorum = 2};
    add_member("a", "Acting");
    add_member("b", "Acting");
    add_member("c", "Acting");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    cluster_keys_free(&view.chain);
    json_decref(view.members);
    return 0;
}

/* Returns the current generation afterwards, or an error. stolen NULL: a planned rotation. */
static int request(const char *stolen)
{
    json_auto_t *body = json_pack("{sb s[s*]}", "compromised", stolen != NULL, "nodes", stolen);
    json_t *next = NULL;
    int rc = ca_rotation_check_request(body, &err) ?: ca_rotation_declare(&next, &view, body, 0, &err);
    if (next) {
        json_decref(view.chain.current.value);
        view.chain.current = (struct cluster_keys_object){
            .value = next, .generation = (uint32_t)json_int_or(0, next, "generation")};
    }
    return rc ?: (int)view.chain.current.generation;
}

#define assert_next(wanted) assert_int_equal(ca_rotation_next(&view).action, CA_ROTATION_##wanted)

static void expect_removal_of_last(const char *name)
{
    assert_next(REMOVE);
    assert_string_equal(ca_rotation_next(&view).node, name);
    json_array_remove(view.members, json_array_size(view.members) - 1);
}

static void test_steps_after_a_compromise(void **state)
{
    (void)state;
    assert_next(NONE);
    add_member("joining", "Joining");
    assert_int_equal(request("c"), 1);
    assert_next(WAIT);
    view.chain.current.final = true;
    expect_removal_of_last("joining");
    expect_removal_of_last("c");
    assert_next(ISSUE);
    view.chain.keys.generation = 1;
    assert_false(cluster_keys_due(&view.chain, 0));
    view.chain.keys.final = true;
    assert_true(cluster_keys_due(&view.chain, 0));
    assert_next(WAIT);
    view.generation = 1;
    add_member("late", "Acting");
    assert_next(ENFORCE);
    view.chain.enforced = (struct cluster_keys_object){.value = json_object(), .generation = 1};
    assert_next(WAIT);
    view.chain.enforced.final = true;
    expect_removal_of_last("late");
    assert_next(FINISH);
    view.quorum = 3;
    assert_next(WAIT);
    json_object_set_new(view.chain.current.value, "complete", json_true());
    assert_next(NONE);
    assert_int_equal(request("c"), 2);
}

static void test_only_a_compromise_supersedes_a_rotation(void **state)
{
    (void)state;
    assert_int_equal(request(NULL), 1);
    assert_int_equal(request(NULL), 1);
    assert_int_equal(request("a"), ERR_CONFLICT);
    assert_int_equal(request("c"), 2);
    assert_int_equal(request("c"), 2);
    assert_int_equal(request(NULL), ERR_CONFLICT);
    add_member("late", "Acting");
    assert_int_equal(request("b"), 3);
    assert_true(ca_rotation_names(&view, "c"));
    json_auto_t *recipients = ca_rotation_recipients(&view), *wanted = json_pack("{ss}", "a", "a");
    assert_true(json_equal(recipients, wanted));
}

static void test_another_member_takes_over(void **state)
{
    (void)state;
    request("c");
    json_set_str(view.chain.current.value, "coordinator", "b");
    assert_false(ca_rotation_is_driver(&view));
    json_object_del(json_array_get(view.members, 1), "live");
    assert_true(ca_rotation_is_driver(&view));
}

static void test_a_repeated_request_takes_over_with_the_new_keys(void **state)
{
    (void)state;
    request("c");
    json_set_str(view.chain.current.value, "coordinator", "b");
    for (view.generation = 0; view.generation <= 1; view.generation++) {
        view.chain.current.final = true;
        assert_int_equal(request("c"), 1);
        bool written = !view.chain.current.final;
        assert_int_equal(written, view.generation == 1);
    }
}

static void test_planned_rotations_leave_room_for_compromises(void **state)
{
    (void)state;
    view.generation = 255;
    view.encryption_keys = ENCRYPTION_KEYS_PLANNED_MAX;
    assert_int_equal(request(NULL), ERR_CONFLICT);
    assert_int_equal(request("c"), 256);
    view.encryption_keys = ENCRYPTION_KEYS_MAX;
    assert_int_equal(request("b"), ERR_CONFLICT);
}

static void test_invalid_requests(void **state)
{
    (void)state;
    const char *const texts[] = {"",
                                 "[]",
                                 "{\"compromized\":true}",
                                 "{\"compromised\":\"true\"}",
                                 "{\"nodes\":[\"c\"]}",
                                 "{\"compromised\":true,\"nodes\":\"c\"}",
                                 "{\"compromised\":true,\"nodes\":[\"\"]}",
                                 "{\"compromised\":true,\"overlapSeconds\":1}",
                                 "{\"overlapSeconds\":-1}",
                                 "{\"overlapSeconds\":99999999}",
                                 NULL};
    for (const char *const *text = texts; *text; text++) {
        json_auto_t *body = json_loads(*text, 0, NULL);
        assert_int_equal(ca_rotation_check_request(body, &err), ERR_BAD_REQUEST);
    }
}

static void test_only_recipients_open_an_envelope(void **state)
{
    (void)state;
    enum { ISSUER, MEMBER, STOLEN, NODES };
    uint8_t public[TX_KEY_SIZE], keys[NODES][NODE_KEY_SIZE];
    char digits[NODES][2 * TX_KEY_SIZE + 1];
    for (int i = 0; i < NODES; i++) {
        crypto_sign_keypair(public, keys[i]);
        hex_encode(digits[i], public, sizeof(public));
    }
    json_auto_t *bundle = json_pack("{s{si}}", "keyHistory", "generation", 3), *opened = NULL;
    json_auto_t *recipients = json_pack("{ss ss}", digits[MEMBER], "b", "no key", "x");
    json_auto_t *envelope = key_envelope_make(bundle, recipients, keys[ISSUER]);
    json_t *none, *tickets = json_at(envelope, "recipients");
    assert_int_equal(key_envelope_open(&opened, envelope, keys[MEMBER], &err), 0);
    assert_true(json_equal(opened, bundle));
    assert_int_equal(key_envelope_open(&none, envelope, keys[STOLEN], &err), ERR_NOT_FOUND);
    json_object_set(tickets, digits[STOLEN], json_at(tickets, digits[MEMBER]));
    assert_int_equal(key_envelope_open(&none, envelope, keys[STOLEN], &err), ERR_CORRUPT);
    json_set_int(envelope, "generation", 4);
    assert_int_equal(key_envelope_open(&none, envelope, keys[MEMBER], &err), ERR_CORRUPT);
    json_auto_t *forged = key_envelope_make(bundle, recipients, keys[STOLEN]);
    json_set_str(forged, "issuer", digits[ISSUER]);
    assert_int_equal(key_envelope_open(&none, forged, keys[MEMBER], &err), ERR_CORRUPT);
}

/* Takes tx. */
static bool needs_stamp(struct tx *tx)
{
    const uint8_t secret[ROTATION_SECRET_SIZE] = {1};
    bool needs = !rotation_admits(tx, 2);
    assert_true(rotation_admits(tx, 0));
    for (uint32_t generation = 1; generation <= 257; generation++) {
        rotation_stamp(tx->nonce, generation, secret, tx->node_key);
        assert_int_equal(rotation_admits(tx, 2), !needs || generation >= 2);
    }
    tx_free(tx);
    return needs;
}

static void test_only_the_consensus_writes_without_a_stamp(void **state)
{
    (void)state;
    json_auto_t *value = json_object();
    struct registry_validator member = {.name = "d", .phase = REGISTRY_JOINING};
    uint8_t key[NODE_KEY_SIZE];
    crypto_sign_keypair(member.key, key);
    assert_true(needs_stamp(registry_object_tx(&(struct resource_key){"", "pods", "a", "b"}, value, NULL)));
    assert_true(needs_stamp(registry_object_tx(&rotation_current_key, value, NULL)));
    assert_true(needs_stamp(registry_put_tx(&member, NULL)));
    member.phase = REGISTRY_ACTING;
    assert_false(needs_stamp(registry_put_tx(&member, &member)));
    member.phase = REGISTRY_LEAVING;
    assert_true(needs_stamp(registry_put_tx(&member, &member)));
    struct tx *removal = registry_delete_tx(&member);
    registry_add_certificate(removal, "x", 1);
    assert_false(needs_stamp(removal));
}

static void test_a_stamp_needs_the_secret_and_names_its_signer(void **state)
{
    (void)state;
    const uint8_t one[TX_KEY_SIZE] = {1}, other[TX_KEY_SIZE] = {2};
    uint8_t stamp[ROTATION_STAMP_SIZE], forged[ROTATION_STAMP_SIZE];
    rotation_stamp(stamp, 1, one, one);
    rotation_stamp(forged, 1, other, one);
    assert_memory_not_equal(stamp, forged, sizeof(stamp));
    rotation_stamp(forged, 1, one, other);
    assert_memory_not_equal(stamp, forged, sizeof(stamp));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_stamp_needs_the_secret_and_names_its_signer),
    cmocka_unit_test_setup_teardown(test_steps_after_a_compromise, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_only_a_compromise_supersedes_a_rotation, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_another_member_takes_over, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_a_repeated_request_takes_over_with_the_new_keys, set_up, tear_down),
    cmocka_unit_test_setup_teardown(test_planned_rotations_leave_room_for_compromises, set_up, tear_down),
    cmocka_unit_test(test_invalid_requests),
    cmocka_unit_test(test_only_recipients_open_an_envelope),
    cmocka_unit_test(test_only_the_consensus_writes_without_a_stamp),
};

UNIT_MAIN(tests)
