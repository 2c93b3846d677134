/* From the transactions of an abandoned branch to what is replayed, and what shares a block. */
#include "tx_fixture.h"
#include "unit.h"

#include "base/mem.h"
#include "merge/merge_plan.h"

static struct tx_fixture fixture;
static struct merge_plan plan;
static uint64_t added;

/* An object, as far as its next change has to know. */
struct thing {
    const char *group, *resource, *namespace;
    char name[32], uid[32];
    const struct thing *owner;
    uint8_t version[TX_ID_SIZE];
};

static int setup(void **state)
{
    (void)state;
    tx_fixture_begin(&fixture);
    added = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    merge_plan_free(&plan);
    tx_fixture_end(&fixture);
    return 0;
}

static struct thing thing(const char *resource, const char *namespace, const char *name)
{
    static unsigned uids;
    struct thing t = {.group = "", .resource = resource, .namespace = namespace, .version = {1}};
    snprintf(t.name, sizeof(t.name), "%s", name);
    snprintf(t.uid, sizeof(t.uid), "uid-%u", uids++);
    return t;
}

/* Returns the step. orphan has what is not the default. */
static uint32_t add(struct thing *t, const char *verb, struct merge_orphan orphan)
{
    struct tx *tx = tx_fixture_new(&fixture, verb);
    struct tx_index_term owner = {"owner", t->owner ? t->owner->uid : ""};
    struct tx_output output = {.op = strcmp(verb, "delete") ? TX_OUTPUT_PUT : TX_OUTPUT_DELETE,
                               .key = {t->group, t->resource, t->namespace, t->name},
                               .uid = t->uid};
    if (output.op == TX_OUTPUT_PUT) {
        output.encoding = TX_CONTENT_PLAIN;
        output.content = (const uint8_t *)"{}";
        output.content_len = 2;
        output.terms = &owner;
        output.term_count = t->owner != NULL;
    }
    if (strcmp(verb, "create") != 0)
        tx_fixture_input(tx, TX_INPUT_DIRECT, output.key, t->version);
    tx_add_output(tx, &output);
    assert_int_equal(tx_encode(tx, fixture.public_key, NULL), 0);
    memcpy(t->version, tx->id, TX_ID_SIZE);
    orphan.number = ++added;
    orphan.tx = tx;
    orphan.accepted_us = orphan.accepted_us ?: (int64_t)added * 10;
    merge_plan_add(&plan, &orphan);
    tx_free(tx);
    return (uint32_t)added - 1;
}

static uint32_t step(struct thing *t, const char *verb)
{
    return add(t, verb, (struct merge_orphan){0});
}

static void finish(uint32_t outputs)
{
    merge_plan_finish(&plan, &(struct merge_limits){outputs, 1u << 30, 1u << 30});
}

/* The steps in their order, with a bar between batches. */
static void assert_batches(const char *expected)
{
    buf_auto struct buf text = BUF_INIT;
    for (uint32_t b = 0; b < plan.batch_count; b++)
        for (uint32_t i = plan.batches[b].begin; i < plan.batches[b].end; i++)
            buf_printf(&text, "%s%u", i > plan.batches[b].begin ? " " : b ? " | " : "", plan.order[i]);
    assert_string_equal(buf_str(&text), expected);
}

static void test_what_was_created_and_deleted_is_transient(void **state)
{
    (void)state;
    struct thing gone = thing("pods", "a", "gone"), old = thing("pods", "a", "old");
    uint32_t creation = step(&gone, "create"), change = step(&gone, "patch"), removal = step(&gone, "delete");
    uint32_t old_change = step(&old, "patch"), old_removal = step(&old, "delete");
    finish(100);
    assert_int_equal(plan.steps[creation].role, MERGE_TRANSIENT);
    assert_int_equal(plan.steps[change].role, MERGE_SUPERSEDED);
    assert_int_equal(plan.steps[removal].role, MERGE_SUPERSEDED);
    assert_int_equal(plan.steps[old_change].role, MERGE_REPLAY);
    assert_int_equal(plan.steps[old_removal].role, MERGE_REPLAY);
    assert_true(plan.steps[old_change].outputs[0].undone);
}

static void test_what_the_chain_has_is_not_transient(void **state)
{
    (void)state;
    struct thing pod = thing("pods", "a", "p");
    add(&pod, "create", (struct merge_orphan){.included = true});
    uint32_t removal = step(&pod, "delete");
    finish(100);
    assert_int_equal(plan.steps[removal].role, MERGE_REPLAY);
}

static void test_a_removal_supersedes_only_what_it_knew(void **state)
{
    (void)state;
    struct thing pod = thing("pods", "a", "p");
    step(&pod, "create");
    struct thing elsewhere = pod;
    uint32_t unknown = step(&elsewhere, "patch");
    step(&pod, "delete");
    finish(100);
    assert_int_equal(plan.steps[unknown].role, MERGE_REPLAY);
    assert_false(plan.steps[unknown].outputs[0].undone);
}

static void test_what_comes_back_with_its_uid_is_not_transient(void **state)
{
    (void)state;
    struct thing pod = thing("pods", "a", "p");
    step(&pod, "delete");
    uint32_t creation = step(&pod, "create");
    finish(100);
    assert_int_equal(plan.steps[creation].role, MERGE_REPLAY);
}

static void test_inputs_count_for_more_than_clocks(void **state)
{
    (void)state;
    struct thing a = thing("pods", "a", "a"), b = thing("pods", "a", "b");
    add(&a, "create", (struct merge_orphan){.accepted_us = 30});
    add(&a, "patch", (struct merge_orphan){.accepted_us = 20});
    add(&b, "create", (struct merge_orphan){.accepted_us = 10});
    finish(100);
    assert_batches("2 0 1");
}

static void test_the_last_of_a_name_replaces_the_first(void **state)
{
    (void)state;
    struct thing first = thing("pods", "a", "p"), second = thing("pods", "a", "p"),
                 third = thing("pods", "a", "p");
    uint32_t removal = step(&first, "delete");
    step(&second, "create");
    step(&second, "delete");
    uint32_t creation = step(&third, "create");
    finish(100);
    assert_int_equal(plan.steps[creation].replaces, removal);
    assert_true(plan.steps[removal].replaced);
    assert_batches("0 1 2 3");
}

static void test_a_new_namespace_follows_the_end_of_the_old_one(void **state)
{
    (void)state;
    struct thing old = thing("namespaces", "", "a"), new = thing("namespaces", "", "a");
    struct thing other = thing("pods", "b", "p"), before = thing("pods", "a", "p"),
                 after = thing("pods", "a", "p");
    step(&other, "create");
    step(&before, "delete");
    step(&old, "delete");
    step(&new, "create");
    step(&after, "create");
    step(&other, "patch");
    finish(100);
    assert_batches("1 2 | 0 3 4 5");
}

static void test_it_does_so_when_only_the_request_to_delete_is_left(void **state)
{
    (void)state;
    struct thing old = thing("namespaces", "", "a"), new = thing("namespaces", "", "a"),
                 pod = thing("pods", "a", "p");
    step(&old, "deletecollection"); /* in this fixture, the verb that marks without removing */
    step(&new, "create");
    step(&pod, "create");
    finish(100);
    assert_batches("0 | 1 2");
}

static void test_a_large_merge_is_cut_between_namespaces(void **state)
{
    (void)state;
    struct thing a = thing("pods", "a", "p"), b = thing("pods", "b", "p"), node = thing("nodes", "", "n");
    struct thing volume = thing("persistentvolumes", "", "v"), event = thing("events", "a", "e");
    step(&a, "create");
    step(&event, "create");
    step(&b, "create");
    add(&volume, "create", (struct merge_orphan){.claim_namespace = "b", .claim_uid = "claim"});
    step(&a, "patch");
    step(&node, "patch");
    finish(3);
    assert_batches("0 4 5 | 1 2 3");
}

static void test_a_large_namespace_is_cut_between_families(void **state)
{
    (void)state;
    struct thing jobs[] = {thing("jobs", "a", "one"), thing("jobs", "a", "two")};
    struct thing pods[] = {thing("pods", "a", "one"), thing("pods", "a", "two")};
    for (size_t i = 0; i < 2; i++) {
        step(&jobs[i], "create");
        pods[i].owner = &jobs[i];
    }
    for (size_t i = 0; i < 2; i++)
        step(&pods[i], "create");
    for (size_t i = 0; i < 2; i++)
        step(&jobs[i], "patch");
    finish(4);
    assert_batches("0 2 4 | 1 3 5");
}

static void test_a_binding_outlasts_what_it_allowed(void **state)
{
    (void)state;
    struct thing binding = thing("rolebindings", "a", "hook"), secret = thing("secrets", "a", "s");
    binding.group = "rbac.authorization.k8s.io";
    step(&binding, "create");
    add(&secret, "create", (struct merge_orphan){.restricted = true});
    step(&binding, "delete");
    finish(1);
    for (uint32_t i = 0; i < 3; i++)
        assert_true(plan.steps[i].role == MERGE_REPLAY && plan.steps[i].in_sequence);
    assert_batches("0 | 1 | 2");
}

static void test_a_long_life_is_cut_in_its_order(void **state)
{
    (void)state;
    enum { STEPS = 100000, BATCH = 1000 };
    struct thing counter = thing("configmaps", "a", "c");
    for (int i = 0; i < STEPS; i++) /* by a clock that runs backwards */
        add(&counter, "patch", (struct merge_orphan){.accepted_us = STEPS - i});
    finish(BATCH);
    assert_int_equal(plan.batch_count, STEPS / BATCH);
    for (uint32_t i = 0; i < STEPS; i++)
        assert_int_equal(plan.order[i], i);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static const struct CMUnitTest tests[] = {
    CASE(test_what_was_created_and_deleted_is_transient),
    CASE(test_what_the_chain_has_is_not_transient),
    CASE(test_a_removal_supersedes_only_what_it_knew),
    CASE(test_what_comes_back_with_its_uid_is_not_transient),
    CASE(test_inputs_count_for_more_than_clocks),
    CASE(test_the_last_of_a_name_replaces_the_first),
    CASE(test_a_new_namespace_follows_the_end_of_the_old_one),
    CASE(test_it_does_so_when_only_the_request_to_delete_is_left),
    CASE(test_a_large_merge_is_cut_between_namespaces),
    CASE(test_a_large_namespace_is_cut_between_families),
    CASE(test_a_binding_outlasts_what_it_allowed),
    CASE(test_a_long_life_is_cut_in_its_order),
};

UNIT_MAIN(tests)
