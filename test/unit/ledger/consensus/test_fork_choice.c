/* fork_choice: which head, over small trees drawn by hand. */
#include "unit.h"

#include "consensus/fork_choice.h"

/* Blocks are named by one letter, which is their hash's first byte. */
static void add(struct fork_choice *fc, char name, char parent)
{
    struct fork_block block = {.time_us = name};
    block.hash[0] = (uint8_t)name;
    block.parent[0] = (uint8_t)parent;
    assert_int_equal(fork_choice_add(fc, &block), FORK_ADDED);
}

static struct fork_choice *tree_new(void)
{
    struct fork_block root = {.hash = {'a'}, .height = 10, .time_us = 'a'};
    return fork_choice_new(5, 3, &root);
}

static const struct fork_node *node(const struct fork_choice *fc, char name)
{
    uint8_t hash[HASH_SIZE] = {(uint8_t)name};
    return fork_choice_find(fc, hash);
}

static char head(struct fork_choice *fc, uint64_t round)
{
    return (char)fork_node_block(fork_choice_head(fc, fork_choice_root(fc), round))->hash[0];
}

static void attest(struct fork_choice *fc, uint32_t validator, uint64_t round, char name)
{
    uint8_t hash[HASH_SIZE] = {(uint8_t)name};
    fork_choice_attest(fc, validator, round, hash);
}

static void without_attestations_the_longer_then_the_lower(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    assert_int_equal(head(fc, 0), 'a');
    add(fc, 'c', 'a');
    add(fc, 'b', 'a');
    assert_int_equal(head(fc, 0), 'b');
    add(fc, 'd', 'c');
    assert_int_equal(head(fc, 0), 'd');
    assert_int_equal(fork_node_block(node(fc, 'd'))->height, 12);
    fork_choice_free(fc);
}

static void more_validators_beat_a_longer_chain(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    add(fc, 'd', 'c');
    add(fc, 'e', 'd');
    attest(fc, 0, 1, 'e');
    attest(fc, 1, 1, 'b');
    assert_int_equal(head(fc, 1), 'e');
    attest(fc, 2, 1, 'b');
    assert_int_equal(head(fc, 1), 'b');
    /* Votes for any block of a branch count for the whole branch. */
    attest(fc, 3, 1, 'c');
    attest(fc, 4, 1, 'd');
    assert_int_equal(head(fc, 1), 'e');
    fork_choice_free(fc);
}

static void the_latest_attestation_counts_once(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    for (uint64_t round = 1; round < 6; round++)
        attest(fc, 0, round, 'c');
    attest(fc, 1, 5, 'b');
    attest(fc, 2, 5, 'b');
    assert_int_equal(head(fc, 5), 'b');
    attest(fc, 1, 6, 'c');
    assert_int_equal(head(fc, 6), 'c');
    attest(fc, 1, 4, 'b'); /* late news */
    attest(fc, 1, 6, 'b'); /* a second head in a round */
    assert_int_equal(head(fc, 6), 'c');
    fork_choice_free(fc);
}

static void old_attestations_do_not_count(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    attest(fc, 0, 5, 'c');
    assert_int_equal(head(fc, 8), 'c');
    assert_int_equal(head(fc, 9), 'b');
    fork_choice_free(fc);
}

static void who_contradicts_itself_counts_for_nobody(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    attest(fc, 0, 1, 'c');
    assert_int_equal(head(fc, 1), 'c');
    fork_choice_exclude(fc, 0);
    assert_true(fork_choice_is_excluded(fc, 0));
    assert_int_equal(head(fc, 1), 'b');
    attest(fc, 0, 2, 'c');
    assert_int_equal(head(fc, 2), 'b');
    fork_choice_free(fc);
}

static void an_attestation_may_come_before_its_block(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    attest(fc, 0, 1, 'c');
    assert_int_equal(head(fc, 1), 'b');
    add(fc, 'c', 'a');
    assert_int_equal(head(fc, 1), 'c');
    fork_choice_free(fc);
}

static void a_finalized_block_is_never_left(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    add(fc, 'd', 'c');
    add(fc, 'e', 'b');
    for (uint32_t v = 0; v < 5; v++)
        attest(fc, v, 1, 'd');
    assert_int_equal(head(fc, 1), 'd');
    fork_choice_finalize(fc, node(fc, 'b'));
    assert_int_equal(head(fc, 1), 'e');
    assert_null(node(fc, 'a'));
    assert_null(node(fc, 'd'));
    assert_null(fork_node_parent(node(fc, 'b')));
    struct fork_block late = {.hash = {'f'}, .parent = {'d'}};
    assert_int_equal(fork_choice_add(fc, &late), FORK_NO_PARENT);
    add(fc, 'g', 'e');
    assert_int_equal(head(fc, 1), 'g');
    fork_choice_free(fc);
}

static void ancestry_and_time(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'b');
    add(fc, 'd', 'a');
    assert_true(fork_node_leads_to(node(fc, 'a'), node(fc, 'c')));
    assert_true(fork_node_leads_to(node(fc, 'c'), node(fc, 'c')));
    assert_false(fork_node_leads_to(node(fc, 'c'), node(fc, 'b')));
    assert_false(fork_node_leads_to(node(fc, 'd'), node(fc, 'c')));
    assert_ptr_equal(fork_node_at_time(node(fc, 'c'), 'b'), node(fc, 'b'));
    assert_ptr_equal(fork_node_at_time(node(fc, 'c'), 0), node(fc, 'a'));
    fork_choice_free(fc);
}

static void a_rejected_block_goes_with_its_descendants(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'b');
    add(fc, 'd', 'c');
    add(fc, 'e', 'b');
    assert_int_equal(head(fc, 0), 'd');
    assert_ptr_equal(fork_node_common(node(fc, 'd'), node(fc, 'e')), node(fc, 'b'));
    assert_ptr_equal(fork_node_common(node(fc, 'd'), node(fc, 'c')), node(fc, 'c'));
    fork_choice_reject(fc, node(fc, 'c'));
    assert_int_equal(fork_choice_count(fc), 3);
    assert_null(node(fc, 'c'));
    assert_null(node(fc, 'd'));
    assert_int_equal(head(fc, 0), 'e');
    struct fork_block below = {.hash = {'f'}, .parent = {'d'}};
    assert_int_equal(fork_choice_add(fc, &below), FORK_NO_PARENT);
    add(fc, 'c', 'b');
    add(fc, 'd', 'c');
    assert_int_equal(head(fc, 0), 'd'); /* the caller remembers what it rejected, not the tree */
    fork_choice_free(fc);
}

/* One line has one head, whatever the attestations; a fork makes them count. */
static void a_line_needs_no_choice(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    add(fc, 'b', 'a');
    add(fc, 'c', 'b');
    attest(fc, 0, 5, 'b');
    assert_int_equal(head(fc, 5), 'c');
    add(fc, 'd', 'a');
    attest(fc, 0, 6, 'd');
    assert_int_equal(head(fc, 6), 'd');
    fork_choice_finalize(fc, node(fc, 'b'));
    assert_int_equal(head(fc, 6), 'c');
    fork_choice_free(fc);
}

static void expect_ancestry_as_by_parents(const struct fork_choice *fc)
{
    size_t count = fork_choice_count(fc);
    for (size_t i = 0; i < count * count; i++) {
        const struct fork_node *a = fork_choice_node(fc, i / count), *b = fork_choice_node(fc, i % count);
        const struct fork_node *x = a, *y = b;
        while (x != y) {
            if (fork_node_block(x)->height >= fork_node_block(y)->height)
                x = fork_node_parent(x);
            else
                y = fork_node_parent(y);
        }
        assert_ptr_equal(fork_node_common(a, b), x);
        assert_int_equal(fork_node_leads_to(a, b), x == a);
    }
}

static void ancestry_over_long_branches(void **state)
{
    (void)state;
    struct fork_choice *fc = tree_new();
    for (int i = 1; i < 250; i++) {
        add(fc, (char)('a' + i), (char)('a' + (i % 50 ? i - 1 : i / 3)));
        if (i == 120)
            fork_choice_finalize(fc, node(fc, 'a' + 5));
    }
    expect_ancestry_as_by_parents(fc);
    fork_choice_finalize(fc, node(fc, 'a' + 11));
    expect_ancestry_as_by_parents(fc);
    fork_choice_reject(fc, node(fc, 'a' + 20));
    expect_ancestry_as_by_parents(fc);
    fork_choice_free(fc);
}

/* ---- random trees, against the rule as it is stated ---- */

#define BLOCKS 40

struct branch {
    bool majority;
    uint32_t weight;
    uint64_t height;
};

static struct branch weigh(const struct fork_choice *fc, const struct fork_node *first, const char votes[5])
{
    struct branch b = {0};
    for (size_t i = 0; i < fork_choice_count(fc); i++) {
        const struct fork_node *n = fork_choice_node(fc, i);
        if (!fork_node_leads_to(first, n))
            continue;
        for (size_t v = 0; v < 5; v++)
            b.weight += votes[v] == (char)fork_node_block(n)->hash[0];
        b.majority |= !fork_node_is_withheld(n) && fork_node_block(n)->majority;
        if (!fork_node_is_withheld(n) && fork_node_block(n)->height > b.height)
            b.height = fork_node_block(n)->height;
    }
    return b;
}

static const struct fork_node *plain_head(const struct fork_choice *fc, const struct fork_node *at,
                                          const char votes[5])
{
    const struct fork_node *best = NULL;
    uint64_t best_rank = 0;
    for (size_t i = 0; i < fork_choice_count(fc); i++) {
        const struct fork_node *n = fork_choice_node(fc, i);
        if (fork_node_parent(n) != at || fork_node_is_withheld(n))
            continue;
        const struct branch b = weigh(fc, n, votes);
        uint64_t rank = (uint64_t)b.majority << 24 | b.weight << 16 | b.height << 8 |
                        (255u - fork_node_block(n)->hash[0]);
        if (rank > best_rank) {
            best = n;
            best_rank = rank;
        }
    }
    return best ? plain_head(fc, best, votes) : at;
}

static void random_trees_follow_the_rule(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < 300; trial++) {
        unsigned seed = trial;
        struct fork_choice *fc = tree_new();
        char votes[5] = {0};
        for (uint8_t i = 1; i <= BLOCKS; i++) {
            size_t count = fork_choice_count(fc),
                   parent = rand_r(&seed) % 3 ? count - 1 : (size_t)rand_r(&seed) % count;
            struct fork_block block = {
                .hash = {i}, .majority = rand_r(&seed) % 20 == 0, .staged = rand_r(&seed) % 4 == 0};
            memcpy(block.parent, fork_node_block(fork_choice_node(fc, parent))->hash, HASH_SIZE);
            fork_choice_add(fc, &block);
            votes[i % 5] = (char)(1 + rand_r(&seed) % i);
            fork_choice_withdraw(fc, i % 5u);
            attest(fc, i % 5u, 1, votes[i % 5]);
            const struct fork_node *start = fork_choice_node(fc, (size_t)rand_r(&seed) % (count + 1));
            if (fork_node_is_withheld(start))
                continue;
            assert_ptr_equal(fork_choice_head(fc, start, 1), plain_head(fc, start, votes));
            if (rand_r(&seed) % 30 == 0)
                fork_choice_finalize(fc, start);
        }
        fork_choice_free(fc);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(random_trees_follow_the_rule),
    cmocka_unit_test(without_attestations_the_longer_then_the_lower),
    cmocka_unit_test(more_validators_beat_a_longer_chain),
    cmocka_unit_test(the_latest_attestation_counts_once),
    cmocka_unit_test(old_attestations_do_not_count),
    cmocka_unit_test(who_contradicts_itself_counts_for_nobody),
    cmocka_unit_test(an_attestation_may_come_before_its_block),
    cmocka_unit_test(a_finalized_block_is_never_left),
    cmocka_unit_test(a_rejected_block_goes_with_its_descendants),
    cmocka_unit_test(a_line_needs_no_choice),
    cmocka_unit_test(ancestry_and_time),
    cmocka_unit_test(ancestry_over_long_branches),
};

UNIT_MAIN(tests)
