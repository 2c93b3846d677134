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
    struct fork_choice *fc = fork_choice_new(5, 3, &root);
    fork_choice_trust_releases(fc);
    return fc;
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

static char head_after_a_release(struct fork_choice *fc)
{
    const struct fork_block staged = {.hash = {'s'}, .parent = {'b'}, .staged = true};
    add(fc, 'b', 'a');
    add(fc, 'c', 'a');
    fork_choice_add(fc, &staged);
    attest(fc, 0, 1, 'c');
    assert_int_equal(head(fc, 1), 'c');
    add(fc, 't', 's');
    add(fc, 'u', 't');
    assert_int_equal(head(fc, 1), 'c'); /* the rest of the branch may be on its way */
    fork_choice_release(fc, fork_node_block(node(fc, 't'))->hash);
    const char name = head(fc, 1);
    fork_choice_free(fc);
    return name;
}

static void a_released_block_beats_more_validators_if_releases_are_trusted(void **state)
{
    (void)state;
    assert_int_equal(head_after_a_release(tree_new()), 'u');
    assert_int_equal(head_after_a_release(fork_choice_new(5, 3, &(struct fork_block){.hash = {'a'}})), 'c');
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

static bool released[BLOCKS + 1];

struct branch {
    bool majority, staged;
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
        for (const struct fork_node *up = n;
             released[fork_node_block(n)->hash[0]] && up != fork_node_parent(first);
             up = fork_node_parent(up))
            b.staged |= fork_node_block(up)->staged;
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
        uint64_t rank = (uint64_t)b.majority << 25 | (uint64_t)b.staged << 24 | b.weight << 16 |
                        b.height << 8 | (255u - fork_node_block(n)->hash[0]);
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
            released[i] = rand_r(&seed) % 8 == 0 && fork_choice_release(fc, block.hash);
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

/* ---- eviction, against a tree without it ---- */

#define LONG_BLOCKS 3000

static struct {
    struct fork_choice *whole;
    const struct fork_node *head; /* of the stored chain, in that tree */
} stored;

static bool stored_height(void *arg, const uint8_t hash[HASH_SIZE], uint64_t *height)
{
    (void)arg;
    const struct fork_node *found = fork_choice_find(stored.whole, hash);
    *height = found ? fork_node_block(found)->height : 0;
    return found && fork_node_leads_to(found, stored.head);
}

static struct fork_block stored_block(void *arg, uint64_t height)
{
    (void)arg;
    struct fork_block block = *fork_node_block(fork_node_at_height(stored.head, height));
    block.tag = 0;
    return block;
}

static const struct fork_node *twin(const struct fork_choice *fc, const struct fork_node *of)
{
    return fork_choice_find(fc, fork_node_block(of)->hash);
}

static void assert_alike(const struct fork_node *a, const struct fork_node *b)
{
    assert_int_equal(!a, !b);
    if (!a)
        return;
    assert_memory_equal(fork_node_block(a)->hash, fork_node_block(b)->hash, HASH_SIZE);
    assert_int_equal(fork_node_block(a)->tag, fork_node_block(b)->tag);
    assert_int_equal(fork_node_claim_height(a), fork_node_claim_height(b));
}

static const struct fork_node *any_block(unsigned *seed)
{
    return fork_choice_node(stored.whole, (size_t)rand_r(seed) % fork_choice_count(stored.whole));
}

static void compare_answers(struct fork_choice *fc, unsigned *seed)
{
    const struct fork_node *a = any_block(seed), *b = any_block(seed), *tip = twin(fc, stored.head);
    const struct fork_block *at = fork_node_block(any_block(seed));
    assert_alike(fork_node_at_height(tip, at->height), fork_node_at_height(stored.head, at->height));
    int64_t time_us = fork_node_block(any_block(seed))->time_us + rand_r(seed) % 2;
    assert_alike(fork_node_at_time(tip, time_us), fork_node_at_time(stored.head, time_us));
    assert_alike(fork_node_parent(twin(fc, a)), fork_node_parent(a));
    assert_alike(fork_node_common(twin(fc, a), twin(fc, b)), fork_node_common(a, b));
    assert_int_equal(fork_node_leads_to(twin(fc, a), twin(fc, b)), fork_node_leads_to(a, b));
    const uint8_t *vote = fork_node_block(any_block(seed))->hash;
    struct fork_choice *both[] = {fc, stored.whole};
    for (size_t i = 0; i < 2; i++) {
        fork_choice_withdraw(both[i], 0);
        fork_choice_attest(both[i], 0, 1, vote);
    }
    assert_alike(fork_choice_head(fc, fork_choice_root(fc), 1),
                 fork_choice_head(stored.whole, fork_choice_root(stored.whole), 1));
}

/* The stored chain follows a child of its head, and now and then one of a new fork. */
static void grow(struct fork_choice *fc, uint32_t number, bool forks, unsigned *seed)
{
    const struct fork_node *parent = forks && rand_r(seed) % 100 == 0 ? any_block(seed) : stored.head;
    struct fork_block block = *fork_node_block(parent);
    memcpy(block.parent, block.hash, HASH_SIZE);
    memcpy(block.hash + 1, &number, sizeof(number));
    block.time_us += 2;
    block.majority ^= forks && rand_r(seed) % 50 == 0;
    block.staged = rand_r(seed) % (forks ? 200 : 2) == 0;
    block.tag += forks && rand_r(seed) % 50 == 0;
    assert_int_equal(fork_choice_add(fc, &block), FORK_ADDED);
    fork_choice_add(stored.whole, &block);
    fork_choice_release(fc, block.hash);
    fork_choice_release(stored.whole, block.hash);
    if (parent != stored.head && rand_r(seed) % 3)
        return;
    fork_choice_load_above(fc, twin(fc, stored.head),
                           fork_node_block(fork_node_common(parent, stored.head))->height);
    stored.head = fork_choice_find(stored.whole, block.hash);
    fork_choice_evict(fc, twin(fc, stored.head));
}

static struct fork_choice *evicting_tree_new(uint32_t resident)
{
    struct fork_choice *fc = tree_new();
    stored.whole = tree_new();
    stored.head = fork_choice_root(stored.whole);
    fork_choice_use_store(fc, &(struct fork_store){NULL, stored_height, stored_block, resident});
    return fc;
}

static void eviction_changes_no_answer(void **state)
{
    (void)state;
    for (unsigned trial = 0; trial < 20; trial++) {
        unsigned seed = trial;
        struct fork_choice *fc = evicting_tree_new(trial % 2 ? 2 : 32);
        for (uint32_t i = 1; i <= LONG_BLOCKS; i++) {
            grow(fc, i, true, &seed);
            if (rand_r(&seed) % 40 == 0)
                compare_answers(fc, &seed);
            if (rand_r(&seed) % 1000)
                continue;
            const struct fork_node *final = fork_node_common(any_block(&seed), stored.head);
            fork_choice_finalize(fc, twin(fc, final));
            fork_choice_finalize(stored.whole, final);
        }
        fork_choice_free(fc);
        fork_choice_free(stored.whole);
    }
}

static void a_long_chain_takes_bounded_memory(void **state)
{
    (void)state;
    unsigned seed = 0;
    struct fork_choice *fc = evicting_tree_new(32);
    for (uint32_t i = 1; i <= LONG_BLOCKS; i++) {
        grow(fc, i, false, &seed);
        assert_in_range(fork_choice_count(fc), 1, 8 * 32);
    }
    fork_choice_free(fc);
    fork_choice_free(stored.whole);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(eviction_changes_no_answer),
    cmocka_unit_test(a_long_chain_takes_bounded_memory),
    cmocka_unit_test(random_trees_follow_the_rule),
    cmocka_unit_test(without_attestations_the_longer_then_the_lower),
    cmocka_unit_test(more_validators_beat_a_longer_chain),
    cmocka_unit_test(a_released_block_beats_more_validators_if_releases_are_trusted),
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
