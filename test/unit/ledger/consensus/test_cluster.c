/*
 * Several real cores: joining, producing in turns, answers, take-over, switching, finality.
 *
 * Tier: full
 */
#include "unit.h"

#include "cluster_fixture.h"

#define MINUTE_US INT64_C(60000000)
#define HOUR_US (60 * MINUTE_US)

static int setup(void **state)
{
    static struct cluster c;
    cluster_begin(&c, 3);
    *state = &c;
    return 0;
}

static int setup_many(void **state, uint32_t count, uint32_t flags)
{
    static struct cluster many;
    struct cluster *c = *state = &many;
    cluster_begin_with(c, count, flags);
    cluster_join_all(c);
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "namespaces", "", "default"));
    cluster_run(c, 2000000);
    assert_int_equal(c->codes[token], 0);
    return 0;
}

static int setup_two(void **state)
{
    return setup_many(state, 2, 0);
}

static int setup_joined(void **state)
{
    return setup_many(state, 3, 0);
}

/* The last one is no member, and follows. */
static int setup_follower(void **state)
{
    static struct cluster many;
    struct cluster *c = *state = &many;
    cluster_begin_with(c, 4, 0);
    c->count = 3;
    cluster_join_all(c);
    c->count = 4;
    cluster_connect(c, 3);
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "namespaces", "", "default"));
    cluster_run(c, 2000000);
    assert_int_equal(c->codes[token], 0);
    return 0;
}

static int setup_four(void **state)
{
    return setup_many(state, 4, 0);
}

static int setup_five(void **state)
{
    return setup_many(state, 5, 0);
}

static int setup_byzantine(void **state)
{
    return setup_many(state, 4, BLOCK_BYZANTINE);
}

static int teardown(void **state)
{
    cluster_end(*state);
    return 0;
}

static void test_followers_follow(void **state)
{
    struct cluster *c = *state;
    for (uint32_t i = 0; i < 3; i++)
        cluster_connect(c, i);
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "namespaces", "", "default"));
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(consensus_head(c->nodes[i].core)->height, 1);
        assert_int_equal(consensus_final_height(c->nodes[i].core), 1);
        assert_int_equal(c->nodes[i].blamed, 0);
    }
}

static void test_validators_join(void **state)
{
    struct cluster *c = *state;
    cluster_join_all(c);
    cluster_run(c, 2000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 3; i++) {
        struct consensus_validator v[4];
        assert_int_equal(consensus_validators(c->nodes[i].core, v, 4), 3);
        for (int k = 0; k < 3; k++)
            assert_true(v[k].acting && v[k].live && !v[k].equivocated);
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
        assert_int_equal(c->nodes[i].blamed, 0);
    }
}

/* All is final, so nobody has anything to say, and no timer is set. */
static void test_idle_is_silent(void **state)
{
    struct cluster *c = *state;
    size_t sent = 0, again = 0;
    for (uint32_t i = 0; i < 3; i++) {
        sent += c->nodes[i].sent;
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
        assert_true(c->nodes[i].wake_us == INT64_MAX);
    }
    cluster_run(c, 60000000);
    for (uint32_t i = 0; i < 3; i++)
        again += c->nodes[i].sent;
    assert_int_equal(sent, again);
}

static void test_each_node_is_answered(void **state)
{
    struct cluster *c = *state;
    size_t tokens[30];
    char name[16];
    int64_t start[30];
    for (uint32_t i = 0; i < 30; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        start[i] = c->now_us;
        tokens[i] = cluster_submit(c, i % 3, cluster_create(c, i % 3, "configmaps", "default", name));
        cluster_run(c, 177000);
    }
    cluster_run(c, 1000000);
    for (uint32_t i = 0; i < 30; i++) {
        assert_int_equal(c->codes[tokens[i]], 0);
        assert_true(c->answered_us[tokens[i]] - start[i] < 20000);
    }
    assert_true(cluster_agrees(c));
    size_t switches = 0;
    for (uint32_t i = 0; i < 3; i++)
        switches += c->nodes[i].switches;
    assert_int_equal(switches, 0);
    cluster_run(c, 1000000);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
}

/* What is accepted at once goes to the producer in one message, wherever it is, and nobody waits longer. */
static void test_many_at_once(void **state)
{
    struct cluster *c = *state;
    size_t tokens[3][20];
    char name[16];
    for (uint32_t n = 0; n < 3; n++) {
        size_t messages = c->message_count;
        for (uint32_t i = 0; i < 20; i++) {
            snprintf(name, sizeof(name), "cm-%u-%u", n, i);
            struct tx *tx = cluster_create(c, n, "configmaps", "default", name);
            tokens[n][i] = cluster_submit_more(c, n, tx, i < 19);
        }
        assert_true(c->message_count <= messages + 1);
    }
    uint64_t before = consensus_head(c->nodes[0].core)->height;
    cluster_run(c, 500000);
    for (uint32_t n = 0; n < 3; n++)
        for (uint32_t i = 0; i < 20; i++)
            assert_int_equal(c->codes[tokens[n][i]], 0);
    assert_true(cluster_agrees(c));
    assert_true(consensus_head(c->nodes[0].core)->height < before + 20);
}

static void test_rejection_comes_back(void **state)
{
    struct cluster *c = *state;
    for (uint32_t i = 0; i < 3; i++) {
        size_t token = cluster_submit(c, i, cluster_create(c, i, "configmaps", "nowhere", "a"));
        cluster_run(c, 500000);
        assert_int_equal(c->codes[token], ERR_NOT_FOUND);
    }
    size_t first = cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "a"));
    size_t second = cluster_submit(c, 2, cluster_create(c, 2, "configmaps", "default", "a"));
    cluster_run(c, 500000);
    assert_true((c->codes[first] == 0 && c->codes[second] == ERR_EXISTS) ||
                (c->codes[second] == 0 && c->codes[first] == ERR_EXISTS));
}

/* Whom a node takes for the producer. */
static uint32_t producer_by(const struct cluster *c, uint32_t at)
{
    struct consensus_validator v[4];
    size_t n = c->nodes[at].core ? consensus_validators(c->nodes[at].core, v, 4) : 0;
    for (size_t i = 0; i < n; i++)
        if (v[i].producer)
            return cluster_node_of(c, v[i].key);
    return CLUSTER_MAX;
}

static uint32_t producer_now(const struct cluster *c)
{
    uint32_t producer = CLUSTER_MAX;
    for (uint32_t at = 0; at < 3 && producer == CLUSTER_MAX; at++)
        producer = producer_by(c, at);
    return producer;
}

/* Durable here is not enough while others are there: one of them has to have it, too. */
static void test_answers_wait_for_another_disk(void **state)
{
    struct cluster *c = *state;
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "warm"));
    cluster_run(c, 50000);
    uint32_t producer = producer_now(c);
    size_t token = cluster_submit(c, producer, cluster_create(c, producer, "configmaps", "default", "a"));
    uint64_t before = consensus_head(c->nodes[producer].core)->height;
    cluster_run(c, CLUSTER_DELAY_US + CLUSTER_DISK_US);
    assert_int_equal(consensus_head(c->nodes[producer].core)->height, before + 1);
    assert_int_equal(c->codes[token], 1);
    cluster_run(c, CLUSTER_DELAY_US + 100);
    assert_int_equal(c->codes[token], 0);
    assert_int_equal(c->answers[token].height, before + 1);
}

/* The third node tells the submitter that a block is durable, so that one slow disk delays nothing, and lets
 * the submitter tell the producer. */
static void test_bystander_stands_in_for_a_slow_disk(void **state)
{
    struct cluster *c = *state;
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "warm"));
    cluster_run(c, 50000);
    uint32_t producer = producer_now(c), other = (producer + 1) % 3, third = (producer + 2) % 3;
    cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "warmer"));
    cluster_run(c, 80000);
    assert_int_equal(producer_now(c), producer);
    size_t said = c->nodes[third].sent;
    size_t quick = cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "a"));
    cluster_run(c, 10 * CLUSTER_DELAY_US);
    assert_int_equal(c->codes[quick], 0);
    assert_int_equal(c->nodes[third].sent, said + 1);
    c->nodes[producer].slow_us = 100000;
    int64_t start = c->now_us;
    size_t slow = cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "b"));
    cluster_run(c, 50000);
    assert_int_equal(c->codes[slow], 0);
    assert_true(c->answered_us[slow] - start < 10000);
}

/* A node sends its block while it writes it. When only the others could, it lacks the block as it would lack
 * one of theirs. */
static void test_own_block_comes_back_to_a_full_disk(void **state)
{
    struct cluster *c = *state;
    struct cluster_node *n = &c->nodes[0];
    char name[16];
    int i = 0;
    do {
        snprintf(name, sizeof(name), "cm-%d", i++);
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 100000);
    } while (memcmp(consensus_head(n->core)->producer, n->public_key, TX_KEY_SIZE) != 0);
    n->full = true;
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "late"));
    cluster_run(c, 100000);
    assert_int_equal(c->codes[token], ERR_UNAVAILABLE);
    const struct block_header *head = consensus_head(c->nodes[1].core);
    assert_int_equal(head->height, consensus_head(n->core)->height + 1);
    assert_memory_equal(head->producer, n->public_key, TX_KEY_SIZE);
    cluster_run(c, 5000000);
    assert_true(n->lacks);
    n->full = false;
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
}

static void test_killed_producer_is_replaced_at_once(void **state)
{
    struct cluster *c = *state;
    uint32_t other = (producer_now(c) + 1) % 3;
    cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "warm"));
    cluster_run(c, 100000);
    uint32_t producer = producer_now(c);
    other = (producer + 1) % 3;
    int64_t start = c->now_us;
    size_t token = cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "a"));
    cluster_kill(c, producer);
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
    assert_true(c->answered_us[token] - start < 50000);
}

/* The submitter hears first that the producer is gone, and hands a transaction to the next one, who passes it
 * on to the dead; or, when it is an orphan that the dead had accepted, to nobody. */
static void hears_it_last(struct cluster *c, bool orphan)
{
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "warm"));
    cluster_run(c, 100000);
    uint32_t producer = producer_now(c), submitter = (producer + 1) % 3, next = (producer + 2) % 3;
    consensus_free(c->nodes[producer].core);
    c->nodes[producer].core = NULL;
    cluster_link(c, producer, submitter, false);
    if (producer_by(c, submitter) == submitter) {
        cluster_link(c, producer, submitter, true);
        submitter = next;
        next = (producer + 1) % 3;
        cluster_link(c, producer, submitter, false);
    }
    assert_int_equal(producer_by(c, submitter), next);
    assert_int_equal(producer_by(c, next), producer);
    int64_t start = c->now_us;
    uint32_t signer = orphan ? producer : submitter;
    size_t token = cluster_submit(c, submitter, cluster_create(c, signer, "configmaps", "default", "a"));
    cluster_run(c, 2 * CLUSTER_DELAY_US);
    cluster_link(c, producer, next, false);
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
    /* That the other node has the block is told to the signer at once, and to the submitter in the next
     * round. */
    assert_true(c->answered_us[token] - start < (orphan ? 130000 : 20000));
}

static void test_next_producer_hears_it_last(void **state)
{
    hears_it_last(*state, false);
}

static void test_next_producer_hears_of_an_orphan(void **state)
{
    hears_it_last(*state, true);
}

/* A merge submits transactions of several signers together. Its node may not be connected to the producer
 * yet. */
static void test_a_batch_of_several_signers_is_passed_on_whole(void **state)
{
    struct cluster *c = *state;
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "warm"));
    cluster_run(c, 100000);
    uint32_t producer = producer_now(c), submitter = (producer + 1) % 3, relay = (producer + 2) % 3;
    cluster_link(c, producer, submitter, false);
    if (producer_by(c, submitter) == submitter) {
        cluster_link(c, producer, submitter, true);
        submitter = relay;
        relay = (producer + 1) % 3;
        cluster_link(c, producer, submitter, false);
    }
    assert_int_equal(producer_by(c, submitter), relay);
    assert_int_equal(producer_by(c, relay), producer);
    size_t others =
        cluster_submit_more(c, submitter, cluster_create(c, relay, "configmaps", "default", "a"), true);
    size_t own = cluster_submit(c, submitter, cluster_create(c, submitter, "configmaps", "default", "b"));
    cluster_run(c, 20000000);
    assert_int_equal(c->codes[others], 0);
    assert_int_equal(c->codes[own], 0);
    assert_int_equal(c->answers[others].height, c->answers[own].height);
}

/* The block that a producer was sending when it was killed reached only one of the others. */
static void kill_while_sending(struct cluster *c, bool to_submitter)
{
    uint32_t other = (producer_now(c) + 1) % 3;
    cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "warm"));
    cluster_run(c, 100000);
    uint32_t producer = producer_now(c), third = 3 - producer - (producer + 1) % 3;
    other = (producer + 1) % 3;
    uint32_t unreached = to_submitter ? third : other, reached = to_submitter ? other : third;
    uint64_t before = consensus_head(c->nodes[reached].core)->height;
    c->linked[producer][unreached] = false;
    c->nodes[producer].slow_us = 100000;
    size_t token = cluster_submit(c, other, cluster_create(c, other, "configmaps", "default", "a"));
    cluster_run(c, 2 * CLUSTER_DELAY_US + CLUSTER_DISK_US + 200);
    assert_int_equal(consensus_head(c->nodes[reached].core)->height, before + 1);
    assert_int_equal(consensus_head(c->nodes[unreached].core)->height, before);
    assert_int_equal(c->codes[token], 1);
    int64_t start = c->now_us;
    c->linked[producer][unreached] = true;
    cluster_kill(c, producer);
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
    assert_true(c->answered_us[token] - start < 10000);
    assert_int_equal(c->nodes[other].switches + c->nodes[third].switches, 0);
}

static void test_killed_while_sending_to_the_submitter(void **state)
{
    kill_while_sending(*state, true);
}

static void test_killed_while_sending_to_another(void **state)
{
    kill_while_sending(*state, false);
}

/* A node that is connected and says nothing more costs a turn once, not in each of its slots. */
static void test_silent_producer_is_passed_over(void **state)
{
    struct cluster *c = *state;
    for (uint32_t i = 0; i < 2; i++)
        c->linked[2][i] = c->linked[i][2] = false; /* nobody is told */
    unsigned late = 0;
    for (unsigned i = 0; i < 60; i++) {
        char name[16];
        snprintf(name, sizeof(name), "cm-%u", i);
        int64_t start = c->now_us;
        size_t token = cluster_submit(c, i % 2, cluster_create(c, i % 2, "configmaps", "default", name));
        cluster_run(c, 500000);
        if (c->codes[token] == 1) /* the third in the order waits for two turns */
            cluster_run(c, 500000);
        assert_int_equal(c->codes[token], 0);
        late += c->answered_us[token] - start > 100000;
    }
    assert_true(late >= 1 && late <= 3);
}

/* Both sides go on; the side with the majority prevails, and what the other held is taken over. */
static void test_partition_heals(void **state)
{
    struct cluster *c = *state;
    cluster_link(c, 0, 1, false);
    cluster_link(c, 0, 2, false);
    size_t alone = cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "minor"));
    size_t major = cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "major"));
    cluster_run(c, 3000000);
    assert_int_equal(c->codes[alone], 0);
    assert_int_equal(c->codes[major], 0);
    assert_false(cluster_agrees(c));
    assert_true(consensus_final_height(c->nodes[0].core) < consensus_head(c->nodes[0].core)->height);
    assert_int_equal(consensus_final_height(c->nodes[1].core), consensus_head(c->nodes[1].core)->height);

    cluster_link(c, 0, 1, true);
    cluster_link(c, 0, 2, true);
    cluster_run(c, 3000000);
    assert_true(cluster_agrees(c));
    assert_int_equal(c->nodes[0].switches, 1);
    assert_int_equal(c->nodes[1].switches + c->nodes[2].switches, 0);
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
        assert_int_equal(c->nodes[i].blamed, 0);
    }
    /* What the abandoned block held waits to be submitted again. */
    assert_int_equal(c->nodes[0].mem.orphan_count, 1);
}

/* Whoever submits again what is in a block that is being left has to wait until another one has it. */
static void test_asked_again_while_its_block_is_left(void **state)
{
    struct cluster *c = *state;
    struct cluster_node *n = &c->nodes[0];
    struct tx *tx = cluster_create(c, 0, "configmaps", "default", "minor"), *again;
    uint64_t height = 0;
    uint32_t index;
    assert_int_equal(tx_decode(&again, tx->encoded, tx->encoded_len, NULL), 0);
    again->trusted = true;
    cluster_link(c, 0, 1, false);
    cluster_link(c, 0, 2, false);
    cluster_submit(c, 0, tx);
    cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "major"));
    cluster_run(c, 3000000);
    n->slow_us = 5000;
    cluster_link(c, 0, 1, true);
    cluster_link(c, 0, 2, true);
    while (!n->writing || n->writing->type != CONSENSUS_PERSIST_REWIND)
        cluster_run(c, 100);
    size_t token = cluster_submit(c, 0, again);
    while (c->codes[token] == 1)
        cluster_run(c, 100);
    assert_int_equal(c->codes[token], 0);
    assert_int_equal(chain_store_op_place_of_tx(&n->mem, c->answers[token].tx_id, &height, &index, NULL), 0);
    assert_int_equal(height, c->answers[token].height);
}

/* The votes of two nodes that finalize a block, as node 0 receives them. */
static void deliver_finalizing_votes(struct cluster *c, const uint8_t block[HASH_SIZE])
{
    uint64_t round = (uint64_t)(c->now_us / CONSENSUS_SETTINGS_DEFAULT.round_us);
    struct vote votes[2];
    for (uint32_t i = 0; i < 2; i++) {
        votes[i] = (struct vote){.kind = VOTE_CHECKPOINT, .number = round + 1, .round = round + 2};
        memcpy(votes[i].chain, c->tx.genesis->header.hash, HASH_SIZE);
        memcpy(votes[i].source, block, HASH_SIZE);
        memcpy(votes[i].target, block, HASH_SIZE);
        vote_sign(&votes[i], c->nodes[i + 1].secret_key);
    }
    buf_auto struct buf bytes = BUF_INIT;
    message_encode(&bytes, &(struct message){.type = MESSAGE_VOTES, .votes = votes, .vote_count = 2});
    cluster_deliver(c, &(struct cluster_message){.from = 1, .to = 0, .bytes = bytes.data, .len = bytes.len});
}

/* The rewind cannot be cancelled, so the block becomes final when the node has returned to it. */
static void test_votes_finalize_a_block_that_is_being_reverted(void **state)
{
    struct cluster *c = *state;
    struct cluster_node *n = &c->nodes[0];
    cluster_kill(c, 2);
    cluster_link(c, 0, 1, false);
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "short"));
    cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "long"));
    cluster_run(c, 1000000);
    cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "longer"));
    cluster_run(c, 1000000);
    const struct block_header own = *consensus_head(n->core);
    n->slow_us = 5000;
    cluster_link(c, 0, 1, true);
    for (int i = 0; i < 10000 && !n->switches; i++)
        cluster_run(c, 100);
    assert_true(n->writing && n->writing->type == CONSENSUS_PERSIST_REWIND);
    deliver_finalizing_votes(c, own.hash);
    assert_true(consensus_final_height(n->core) < own.height);
    cluster_link(c, 0, 1, false);
    cluster_run(c, 1000000);
    assert_memory_equal(consensus_head(n->core)->hash, own.hash, HASH_SIZE);
    assert_int_equal(consensus_final_height(n->core), own.height);
}

static bool has_block_of(struct cluster *c, uint32_t at, int64_t time_us)
{
    for (uint64_t height = consensus_head(c->nodes[at].core)->height; height > 0; height--)
        if (c->nodes[at].mem.chain[height].block->header.time_us == time_us)
            return true;
    return false;
}

/* Somebody whose clock was ahead has written. */
static void put_head_ahead(struct cluster *c)
{
    c->now_us += 5000000;
    struct tx *ahead = cluster_create(c, 0, "configmaps", "default", "ahead");
    c->now_us -= 5000000;
    cluster_submit(c, 0, ahead);
    cluster_run(c, 100000);
    assert_true(consensus_head(c->nodes[0].core)->time_us > c->now_us);
}

/* A resourceVersion is a time: on both sides of a cut it would be of another content. Here the head is ahead
 * of the clocks, so that time goes on by itself. */
static void test_sides_make_no_blocks_of_the_same_time(void **state)
{
    struct cluster *c = *state;
    char name[24];
    put_head_ahead(c);
    uint64_t fork = consensus_head(c->nodes[0].core)->height;
    for (uint32_t i = 0; i < 3; i++)
        for (uint32_t k = 0; k < i; k++)
            cluster_link(c, i, k, false);
    for (uint32_t i = 0; i < 30; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        for (uint32_t k = 0; k < 3; k++)
            cluster_submit(c, k, cluster_create(c, k, "configmaps", "default", name));
        cluster_run(c, 100000);
    }
    for (uint64_t height = consensus_head(c->nodes[0].core)->height; height > fork; height--)
        for (uint32_t k = 1; k < 3; k++)
            assert_false(has_block_of(c, k, c->nodes[0].mem.chain[height].block->header.time_us));
}

/* A block that was sent and is not on the disk is followed by another one after the restart, on the same
 * parent. Two of one place would prove that the node lies, and it would have to leave. */
static void test_killed_while_the_head_is_ahead(void **state)
{
    struct cluster *c = *state;
    put_head_ahead(c);
    uint32_t killed = producer_now(c);
    c->nodes[killed].slow_us = 100000;
    cluster_submit(c, killed, cluster_create(c, killed, "configmaps", "default", "sent"));
    cluster_run(c, 2 * CLUSTER_DELAY_US);
    cluster_kill(c, killed);
    c->nodes[killed].slow_us = 0;
    cluster_start(c, killed);
    cluster_submit(c, killed, cluster_create(c, killed, "configmaps", "default", "other"));
    cluster_run(c, 1000000);
    cluster_connect(c, killed);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < c->count; i++)
        assert_int_equal(c->nodes[i].proved, 0);
}

/* A node whose clock is an hour ahead is alone with its blocks, also when the clock is right again. */
static void test_blocks_of_the_future_are_left(void **state)
{
    struct cluster *c = *state;
    char name[24];
    cluster_link(c, 0, 1, false);
    size_t other = cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", "right"));
    cluster_run(c, 1000000);
    c->now_us += HOUR_US;
    for (int i = 0; i < 5; i++) {
        snprintf(name, sizeof(name), "early-%d", i);
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 100000);
    }
    c->now_us -= HOUR_US;
    assert_int_equal(c->codes[other], 0);
    assert_true(consensus_head(c->nodes[0].core)->time_us > c->now_us + HOUR_US / 2);
    cluster_link(c, 0, 1, true);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 2; i++)
        cluster_submit(c, i, cluster_create(c, i, "configmaps", "default", i ? "a" : "b"));
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (size_t i = 0; i < c->token_count; i++)
        assert_int_equal(c->codes[i], 0);
}

static void write_each(struct cluster *c, const char *prefix, uint32_t times)
{
    char name[32];
    for (uint32_t i = 0; i < times; i++) {
        for (uint32_t k = 0; k < c->count; k++) {
            snprintf(name, sizeof(name), "%s-%u-%u", prefix, i, k);
            cluster_submit(c, k, cluster_create(c, k, "configmaps", "default", name));
        }
        cluster_run(c, 1000000);
    }
}

static void clock_set(struct cluster *c, uint32_t node, int64_t ahead_us)
{
    c->nodes[node].ahead_us = ahead_us;
    c->nodes[node].wake_us = c->now_us;
}

/* All are members as before: each answers, and blocks become final, which takes the votes of both. */
static void assert_both_work(struct cluster *c)
{
    cluster_connect(c, 0);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    write_each(c, "together", 5);
    cluster_run(c, 2000000);
    assert_true(cluster_agrees(c));
    for (size_t i = 0; i < c->token_count; i++)
        assert_int_equal(c->codes[i], 0);
    for (uint32_t i = 0; i < c->count; i++) {
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
        assert_int_equal(c->nodes[i].proved, 0);
    }
}

/* What a node has dated by such a clock may come to the others, be it later. */
static void test_date_of_a_wrong_clock(void **state)
{
    struct cluster *c = *state;
    c->nodes[0].ahead_us = 8 * HOUR_US;
    struct tx *tx = cluster_create(c, 0, "configmaps", "default", "early");
    c->nodes[0].ahead_us = 0;
    size_t token = cluster_submit(c, 0, tx);
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
    assert_true(consensus_head(c->nodes[0].core)->time_us <= c->now_us);
    assert_int_equal(consensus_final_height(c->nodes[0].core), consensus_head(c->nodes[0].core)->height);
}

/* A node begins with a clock that is hours ahead, and is alone with it until the clock is right. */
static void test_clock_that_was_ahead(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 0);
    c->nodes[0].ahead_us = 8 * HOUR_US;
    cluster_start(c, 0);
    write_each(c, "apart", 10);
    clock_set(c, 0, 0);
    cluster_run(c, 3000000);
    assert_both_work(c);
}

/* The same when it starts again before it sees the others. */
static void test_start_after_the_clock_was_ahead(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 0);
    c->nodes[0].ahead_us = 8 * HOUR_US;
    cluster_start(c, 0);
    write_each(c, "apart", 10);
    cluster_kill(c, 0);
    c->nodes[0].ahead_us = 0;
    cluster_start(c, 0);
    assert_both_work(c);
}

/* Only the node with the wrong clock has written: nobody else has a block that it could go over to. */
static void test_nothing_but_blocks_of_the_future(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 0);
    c->nodes[0].ahead_us = 8 * HOUR_US;
    cluster_start(c, 0);
    for (const char *name = "abcde"; *name; name++) {
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 1000000);
    }
    clock_set(c, 0, 0);
    cluster_run(c, 3000000);
    cluster_connect(c, 0);
    cluster_run(c, 1000000);
    assert_true(cluster_agrees(c));
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "right"));
    cluster_run(c, 3000000);
    assert_int_equal(c->codes[token], 0);
    assert_both_work(c);
}

/* The clock is set wrong while all are together; they part when the others notice. */
static void test_clock_that_leaps(void **state)
{
    struct cluster *c = *state;
    write_each(c, "before", 1);
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "at-once"));
    clock_set(c, 0, 8 * HOUR_US);
    cluster_run(c, 1000000);
    cluster_link(c, 0, 1, false);
    write_each(c, "apart", 10);
    clock_set(c, 0, 0);
    cluster_run(c, 3000000);
    assert_both_work(c);
}

/* Others keep what is said of half a minute ahead. Who said it does not say something else there once its
 * clock is right, nor after a crash. */
static void test_nothing_is_said_twice_after_a_leap(void **state)
{
    struct cluster *c = *state;
    clock_set(c, 0, 20000000);
    write_each(c, "ahead", 2);
    clock_set(c, 0, 0);
    write_each(c, "right", 2);
    cluster_kill(c, 0);
    cluster_start(c, 0);
    cluster_connect(c, 0);
    write_each(c, "again", 25);
    assert_both_work(c);
}

static void clocks_set(struct cluster *c, int64_t ahead_us)
{
    for (uint32_t i = 0; i < c->count; i++)
        clock_set(c, i, ahead_us);
}

static void assert_chain_is_ahead(const struct cluster *c, int64_t least_us, int64_t most_us)
{
    for (uint32_t i = 0; i < c->count; i++) {
        int64_t ahead_us = consensus_head(c->nodes[i].core)->time_us - c->now_us;
        assert_true(ahead_us >= least_us && ahead_us <= most_us);
    }
}

static void test_all_clocks_go_back(void **state)
{
    struct cluster *c = *state;
    clocks_set(c, -3 * HOUR_US);
    assert_both_work(c);
    assert_chain_is_ahead(c, -MINUTE_US, 0);
    clocks_set(c, 0);
    write_each(c, "right", 2);
    for (uint32_t i = 0; i < c->count; i++)
        assert_int_equal(consensus_spare_lead_us(c->nodes[i].core), 0);
    assert_true(cluster_agrees(c));
    assert_chain_is_ahead(c, -2000000, 0);
}

/* Each begins its spare clock at the same block, minutes after the other. The last has missed blocks, and its
 * clock is not behind what it knows itself. */
static void test_starts_with_clocks_that_are_behind(void **state)
{
    struct cluster *c = *state;
    uint32_t last = c->count - 1;
    cluster_kill(c, last);
    cluster_run(c, 2 * HOUR_US);
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "missed"));
    cluster_run(c, 3000000);
    for (uint32_t i = 0; i < last; i++)
        cluster_kill(c, i);
    clocks_set(c, -HOUR_US);
    for (uint32_t i = 0; i < c->count; i++) {
        cluster_start(c, i);
        cluster_run(c, 2 * MINUTE_US);
    }
    for (uint32_t i = 0; i < c->count; i++)
        cluster_connect(c, i);
    assert_both_work(c);
}

/* The clocks were wrong before, and are right now: the chain's time is ahead until they have passed it. */
static void test_clocks_catch_up_with_the_chain(void **state)
{
    struct cluster *c = *state;
    clocks_set(c, HOUR_US);
    write_each(c, "ahead", 2);
    clocks_set(c, 0);
    write_each(c, "right", 2);
    assert_chain_is_ahead(c, HOUR_US - MINUTE_US, HOUR_US);
    cluster_run(c, HOUR_US + MINUTE_US);
    assert_both_work(c);
    assert_chain_is_ahead(c, -MINUTE_US, 0);
}

/* It makes no difference to the others how far behind it was. */
static void test_one_clock_is_behind_for_a_while(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 0);
    c->nodes[0].ahead_us = -8760 * HOUR_US;
    cluster_start(c, 0);
    write_each(c, "apart", 5);
    clock_set(c, 0, 0);
    assert_both_work(c);
    assert_chain_is_ahead(c, -MINUTE_US, 0);
}

/* Neither by what it calls justified, nor by the rounds that it speaks in. */
static void test_a_liar_sets_no_spare_clock(void **state)
{
    struct cluster *c = *state;
    uint64_t round = (uint64_t)((c->now_us + 8760 * HOUR_US) / CONSENSUS_SETTINGS_DEFAULT.round_us);
    struct consensus_event event = {.type = CONSENSUS_MESSAGE, .peer = c->nodes[3].public_key};
    event.message = &(struct message){.type = MESSAGE_STATUS, .justified.round = round, .verified = true};
    cluster_step(c, 0, event);
    assert_int_equal(consensus_spare_lead_us(c->nodes[0].core), 0);

    clocks_set(c, -3 * HOUR_US);
    write_each(c, "back", 1);
    struct vote vote = {.kind = VOTE_ATTESTATION, .round = round};
    memcpy(vote.chain, c->tx.genesis->header.hash, HASH_SIZE);
    vote_sign(&vote, c->nodes[3].secret_key);
    event.message = &(struct message){
        .type = MESSAGE_VOTES, .votes = mem_dup(&vote, sizeof(vote)), .vote_count = 1, .verified = true};
    cluster_step(c, 0, event);
    assert_both_work(c);
    assert_chain_is_ahead(c, -MINUTE_US, 0);
}

/* Many blocks on both sides: more than one answer holds, more than are fetched ahead. */
static void test_long_branches(void **state)
{
    struct cluster *c = *state;
    char name[24];
    cluster_link(c, 0, 1, false);
    cluster_link(c, 0, 2, false);
    for (uint32_t i = 0; i < 330; i++) {
        uint32_t at = i % 3 == 0 ? 0 : 1;
        snprintf(name, sizeof(name), "cm-%u", i);
        cluster_submit(c, at, cluster_create(c, at, "configmaps", "default", name));
        cluster_run(c, 3000);
    }
    for (uint32_t i = 330; i < 450; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 3000);
    }
    assert_true(consensus_head(c->nodes[0].core)->height > 200);
    assert_true(consensus_head(c->nodes[1].core)->height > 100);
    cluster_link(c, 0, 1, true);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
        assert_int_equal(c->nodes[i].blamed, 0);
        assert_true(c->nodes[i].wake_us == INT64_MAX);
    }
    assert_int_equal(c->nodes[0].switches, 1);
}

/* The longer branch has the fewer attesters, and the node that is to switch has to learn of all of the other
 * before it can tell. */
static void test_long_branch_of_a_majority_that_voted_nothing(void **state)
{
    struct cluster *c = *state;
    char name[24];
    for (uint32_t a = 0; a < 5; a++)
        for (uint32_t b = 3; b < 5; b++)
            cluster_link(c, a, b, a >= 3);
    cluster_link(c, 0, 2, false);
    cluster_link(c, 1, 2, false); /* 2 | 1 | 2 of 5: nobody finalizes */
    for (uint32_t i = 0; i < 400; i++) {
        uint32_t at = i % 4 == 0 ? 0 : i % 4 == 1 ? 2 : 3;
        snprintf(name, sizeof(name), "cm-%u", i);
        cluster_submit(c, at, cluster_create(c, at, "configmaps", "default", name));
        cluster_run(c, 3000);
    }
    for (uint32_t a = 0; a < 5; a++)
        cluster_connect(c, a);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 5; i++)
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
}

static void create_many(struct cluster *c, const char *prefix, uint32_t count, uint32_t at, uint32_t beside)
{
    char name[24];
    for (uint32_t i = 0; i < count; i++) {
        snprintf(name, sizeof(name), "%s-%u", prefix, i);
        cluster_submit(c, at, cluster_create(c, at, "configmaps", "default", name));
        if (beside != at)
            cluster_submit(c, beside, cluster_create(c, beside, "configmaps", "default", name));
        cluster_run(c, 3000);
    }
}

/* The branches part so far above the last final block that an answer from there holds nothing new. */
static void test_long_branches_without_a_final_block_between(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 2);
    cluster_kill(c, 3);
    create_many(c, "both", 100, 0, 0);
    cluster_run(c, 1000000);
    assert_true(cluster_agrees(c));
    assert_true(consensus_head(c->nodes[0].core)->height - consensus_final_height(c->nodes[0].core) > 64);
    cluster_link(c, 0, 1, false);
    create_many(c, "one", 190, 0, 1);
    for (uint32_t i = 2; i < 4; i++)
        cluster_start(c, i);
    for (uint32_t i = 0; i < 4; i++)
        cluster_connect(c, i);
    cluster_run(c, 5000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
}

/* The lowest block on its way to a node; 0: none. */
static uint64_t lowest_sent(const struct cluster *c, uint32_t to)
{
    uint64_t height = 0;
    for (size_t i = 0; i < c->message_count && !height; i++) {
        struct message m;
        assert_int_equal(message_decode(&m, c->messages[i].bytes, c->messages[i].len, NULL), 0);
        if (m.type == MESSAGE_BLOCK && c->messages[i].to == to)
            height = m.block->header.height;
        message_free(&m);
    }
    return height;
}

/* Node 0 is connected to a peer until one answer has come. Returns where that began. */
static uint64_t fetch_once(struct cluster *c, uint32_t peer)
{
    cluster_link(c, 0, peer, true);
    for (int i = 0; i < 1000 && !lowest_sent(c, 0); i++)
        cluster_run(c, CLUSTER_DELAY_US / 2);
    uint64_t first = lowest_sent(c, 0);
    cluster_run(c, CLUSTER_DELAY_US);
    cluster_link(c, 0, peer, false);
    cluster_run(c, 2 * CLUSTER_DELAY_US);
    return first;
}

/* The refusal names a block before the one that the transaction is built on. */
static void test_refusal_of_a_producer_that_lags(void **state)
{
    struct cluster *c = *state;
    const struct block_header before = *consensus_head(c->nodes[0].core);
    size_t made = cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "one"));
    cluster_run(c, 50000);
    uint32_t producer = producer_now(c), at = (producer + 1) % 3;
    struct tx *tx =
        tx_fixture_delete(&c->tx, tx_fixture_key_of("configmaps", "default", "one"), c->answers[made].tx_id);
    struct message refusal = {
        .type = MESSAGE_REJECT, .height = before.height, .code = ERR_NOT_FOUND, .verified = true};
    memcpy(refusal.hash, before.hash, HASH_SIZE);
    memcpy(refusal.tx_id, tx->id, TX_ID_SIZE);
    size_t token = cluster_submit(c, at, tx);
    cluster_step(c, at,
                 (struct consensus_event){
                     .type = CONSENSUS_MESSAGE, .peer = c->nodes[producer].public_key, .message = &refusal});
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], 0);
}

static void test_who_is_outrun_knows_it(void **state)
{
    struct cluster *c = *state;
    cluster_link(c, 0, 1, false);
    cluster_link(c, 0, 2, false);
    create_many(c, "longer", 20, 0, 0);
    cluster_run(c, 4000000);
    create_many(c, "cm", 150, 0, 1);
    cluster_run(c, 1000000);
    cluster_connect(c, 0);
    cluster_run(c, 2 * CLUSTER_DELAY_US);
    assert_int_equal(consensus_outrun(c->nodes[0].core), consensus_final_height(c->nodes[1].core));
    assert_int_equal(consensus_outrun(c->nodes[1].core), 0);
    cluster_run(c, 2000000);
    assert_int_equal(consensus_outrun(c->nodes[0].core), 0);
}

static void test_another_peer_goes_on_with_a_branch(void **state)
{
    struct cluster *c = *state;
    cluster_link(c, 0, 1, false);
    cluster_link(c, 0, 2, false);
    create_many(c, "cm", 100, 0, 1);
    cluster_run(c, 1000000);
    uint64_t first = fetch_once(c, 1);
    assert_int_equal(fetch_once(c, 2), first + 64);
}

/* Its disk takes 20 blocks in a second, and clients would have 33 made. */
static void test_a_slow_node_is_not_left_behind(void **state)
{
    struct cluster *c = *state;
    char name[24];
    cluster_kill(c, 2);
    create_many(c, "cm", 150, 0, 0);
    c->nodes[2].slow_us = 50000;
    cluster_start(c, 2);
    cluster_connect(c, 2);
    for (uint32_t i = 0; i < 340; i++) {
        snprintf(name, sizeof(name), "later-%u", i);
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 30000);
    }
    assert_in_range(consensus_head(c->nodes[0].core)->height - consensus_head(c->nodes[2].core)->height, 0,
                    200);
    assert_int_equal(c->nodes[0].switches + c->nodes[1].switches, 0);
}

/* The heights of the blocks that node 0 answers node 1 with, whose question names unknown blocks and then one
 * that both have. */
static void ask_from_afar(struct cluster *c, size_t unknown, uint64_t known, uint64_t *first, uint64_t *last)
{
    uint8_t(*hashes)[HASH_SIZE] = mem_calloc(unknown + 1, HASH_SIZE);
    for (size_t i = 0; i < unknown; i++)
        hashes[i][0] = (uint8_t)(i + 1);
    memcpy(hashes[unknown], c->nodes[0].mem.chain[known].block->header.hash, HASH_SIZE);
    struct message question = {
        .type = MESSAGE_GET_CHAIN, .hashes = hashes, .hash_count = unknown + 1, .verified = true};
    size_t before = c->message_count;
    cluster_step(c, 0,
                 (struct consensus_event){
                     .type = CONSENSUS_MESSAGE, .peer = c->nodes[1].public_key, .message = &question});
    *first = *last = 0;
    for (size_t i = before; i < c->message_count; i++) {
        struct message m;
        assert_int_equal(message_decode(&m, c->messages[i].bytes, c->messages[i].len, NULL), 0);
        if (m.type == MESSAGE_BLOCK) {
            *first = *first ? *first : m.block->header.height;
            *last = m.block->header.height;
        }
        message_free(&m);
    }
    cluster_run(c, 2 * CLUSTER_DELAY_US);
}

/* Whoever names blocks far apart, and gets nothing new, asks the same again: it is given what comes next, as
 * far as the distance goes. */
static void test_same_question_is_answered_with_what_comes_next(void **state)
{
    struct cluster *c = *state;
    uint64_t first, last;
    create_many(c, "cm", 300, 0, 0);
    cluster_run(c, 2000000);
    for (uint64_t from = 11; from < 11 + 128; from = last + 1) { /* 128 from the hash before */
        ask_from_afar(c, 39, 10, &first, &last);
        assert_int_equal(first, from);
        assert_int_equal(last, from + 63);
    }
    ask_from_afar(c, 39, 10, &first, &last);
    assert_int_equal(first, 11);
    ask_from_afar(c, 5, 10, &first, &last); /* 1 from the hash before: what comes next is new */
    assert_int_equal(first, 11);
}

/* Who has no vote writes no record for it. What is final there stays so all the same, or the node might leave
 * it after a crash. */
static void test_follower_knows_what_is_final(void **state)
{
    struct cluster *c = *state;
    struct cluster_node *follower = &c->nodes[3];
    uint64_t before = consensus_final_height(follower->core), final = before;
    char name[16];
    for (uint32_t i = 0; final == before || final == consensus_head(follower->core)->height; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", name));
        cluster_run(c, 5000);
        final = consensus_final_height(follower->core);
    }
    for (uint32_t i = 0; i < 3; i++)
        cluster_link(c, i, 3, false);
    cluster_run(c, 1000000);
    cluster_kill(c, 3);
    cluster_start(c, 3);
    assert_int_equal(consensus_final_height(follower->core), final);
}

static void test_restart_catches_up(void **state)
{
    struct cluster *c = *state;
    cluster_kill(c, 2);
    char name[16];
    for (uint32_t i = 0; i < 100; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        cluster_submit(c, i % 2, cluster_create(c, i % 2, "configmaps", "default", name));
        cluster_run(c, 20000);
    }
    cluster_run(c, 1000000);
    cluster_start(c, 2);
    cluster_connect(c, 2);
    cluster_run(c, 1000000);
    assert_true(cluster_agrees(c));
    cluster_run(c, 2000000);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
}

/* Right after a connection came up, nobody knows what there is to catch up with. */
static void test_heads_are_heard(void **state)
{
    struct cluster *c = *state;
    assert_true(consensus_has_heard(c->nodes[2].core));
    cluster_link(c, 2, 0, false);
    assert_true(consensus_has_heard(c->nodes[2].core));
    cluster_link(c, 2, 1, false);
    assert_false(consensus_has_heard(c->nodes[2].core));
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "a"));
    cluster_run(c, 1000000);
    cluster_link(c, 2, 0, true);
    assert_false(consensus_has_heard(c->nodes[2].core));
    assert_int_equal(consensus_behind(c->nodes[2].core), 0);
    cluster_run(c, CLUSTER_DELAY_US);
    assert_true(consensus_has_heard(c->nodes[2].core));
    assert_true(consensus_behind(c->nodes[2].core) > 0);
    cluster_link(c, 2, 1, true);
    assert_false(consensus_has_heard(c->nodes[2].core));
}

/* A store that was fetched anew from a node that was not as far may lack the block that the record, which was
 * kept, calls final. The lock holds on, and the others show the rest. */
static void test_record_is_ahead_of_the_store(void **state)
{
    struct cluster *c = *state;
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "one"));
    cluster_run(c, 2000000);
    assert_int_equal(consensus_final_height(c->nodes[2].core), consensus_head(c->nodes[2].core)->height);
    cluster_kill(c, 2);
    struct chain_store *mem = &c->nodes[2].mem;
    struct buf record = mem->record;
    assert_true(record.len > 0);
    mem->record = (struct buf)BUF_INIT;
    chain_store_end(mem);
    chain_store_begin(mem, c->tx.genesis);
    mem->record = record;
    cluster_start(c, 2);
    cluster_connect(c, 2);
    cluster_run(c, 2000000);
    assert_true(cluster_agrees(c));
    cluster_submit(c, 2, cluster_create(c, 2, "configmaps", "default", "two"));
    cluster_run(c, 2000000);
    assert_true(cluster_agrees(c));
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(consensus_final_height(c->nodes[i].core), consensus_head(c->nodes[i].core)->height);
}

static int damaged_header_at(void *store, uint64_t height, struct block_header *out, struct err *err)
{
    int rc = chain_store_op_header_at(store, height, out, err);
    if (!rc)
        out->hash[0] ^= 1;
    return rc;
}

/* A damaged disk gets an error, so that the node fetches the state again. It must not trip an assertion. */
static void test_damaged_header_of_the_finalized_block(void **state)
{
    struct cluster *c = *state;
    struct cluster_node *n = &c->nodes[2];
    cluster_link(c, 2, 0, false);
    cluster_link(c, 2, 1, false);
    cluster_submit(c, 2, cluster_create(c, 2, "configmaps", "default", "not-final"));
    cluster_run(c, 1000000);
    assert_true(consensus_final_height(n->core) < consensus_head(n->core)->height);
    cluster_kill(c, 2);
    struct consensus_options options = chain_store_options(&n->mem, n->secret_key, c->now_us);
    struct consensus_chain_ops ops = *options.chain_ops;
    struct err err;
    ops.header_at = damaged_header_at;
    options.chain_ops = &ops;
    assert_int_equal(consensus_new(&n->core, &options, &err), ERR_CORRUPT);
    assert_non_null(strstr(err.message, "header is damaged"));
}

/* Who comes back far behind makes no blocks and refuses nobody until it has caught up. */
static void test_return_under_load(void **state)
{
    struct cluster *c = *state;
    char name[24];
    cluster_kill(c, 2);
    for (uint32_t i = 0; i < 450; i++) {
        snprintf(name, sizeof(name), "cm-%u", i);
        uint32_t at = i % 2;
        struct tx *tx = cluster_create(c, at, "configmaps", "default", name);
        cluster_submit(c, at, tx);
        cluster_run(c, 4000);
        if (i == 300) {
            cluster_start(c, 2);
            cluster_connect(c, 2);
        }
    }
    assert_true(cluster_agrees(c) || consensus_head(c->nodes[2].core)->height > 400);
    cluster_run(c, 3000000);
    assert_true(cluster_agrees(c));
    size_t switches = 0;
    for (uint32_t i = 0; i < 3; i++)
        switches += c->nodes[i].switches;
    assert_int_equal(switches, 0);
    for (size_t i = 0; i < c->token_count; i++)
        assert_int_equal(c->codes[i], 0);
}

static bool seed_at(const struct cluster *c, uint32_t at, struct registry_seed *seed)
{
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(c->nodes[at].mem.state);
    bool found = registry_load_seed(seed, c->tx.genesis->header.hash, state_mem_ops(), snapshot);
    state_mem_ops()->snapshot_end(snapshot);
    return found;
}

/* A node that was asked for the next seed. */
static uint32_t evaluator(const struct cluster *c)
{
    uint32_t at = 0;
    while (at < c->count && c->nodes[at].evaluate.difficulty == 0)
        at++;
    assert_true(at < c->count);
    return at;
}

static void evaluate(const struct cluster *c, uint32_t at, uint8_t proof[REGISTRY_SEED_PROOF_SIZE])
{
    struct vdf_work *work = vdf_work_new(c->nodes[at].evaluate.seed, c->nodes[at].evaluate.difficulty);
    while (!vdf_work_step(work, 100000))
        ;
    struct vdf_proof result;
    vdf_work_result(work, &result);
    vdf_work_free(work);
    memcpy(proof, result.output, VDF_ELEMENT_SIZE);
    memcpy(proof + VDF_ELEMENT_SIZE, result.proof, VDF_ELEMENT_SIZE);
}

static void tell_seed(struct cluster *c, uint32_t at, const uint8_t proof[REGISTRY_SEED_PROOF_SIZE])
{
    cluster_step(c, at, (struct consensus_event){.type = CONSENSUS_EVALUATED, .proof = proof});
}

/* Ends some epochs later. */
static void get_first_seed(struct cluster *c)
{
    struct registry_seed seed, other;
    uint8_t proof[REGISTRY_SEED_PROOF_SIZE];
    uint32_t at = evaluator(c);
    assert_false(seed_at(c, at, &seed));
    evaluate(c, at, proof);
    tell_seed(c, at, proof);
    cluster_run(c, 3000000);
    assert_true(seed_at(c, 0, &seed));
    assert_true(seed_at(c, 1, &other));
    assert_memory_equal(seed.seed, other.seed, VDF_SEED_SIZE);
    assert_true(cluster_agrees(c));
    /* An epoch in which nobody needs anything gets none, for a seed alone is no use of the chain. */
    for (at = 0; at < c->count; at++)
        memset(&c->nodes[at].evaluate, 0, sizeof(c->nodes[at].evaluate));
    uint64_t height = consensus_head(c->nodes[0].core)->height;
    cluster_run(c, 100000000);
    assert_int_equal(consensus_head(c->nodes[0].core)->height, height);
    assert_true(c->nodes[0].wake_us == INT64_MAX);
}

/* How many nodes evaluate the next seed after a write. */
static size_t evaluators_after(struct cluster *c, const char *name)
{
    cluster_submit(c, 1, cluster_create(c, 1, "configmaps", "default", name));
    cluster_run(c, 20000);
    size_t asked = 0;
    for (uint32_t at = 0; at < c->count; at++)
        asked += c->nodes[at].evaluate.difficulty != 0;
    return asked;
}

static void test_epochs_get_seeds(void **state)
{
    struct cluster *c = *state;
    get_first_seed(c);
    assert_int_equal(evaluators_after(c, "soon"), 0);
    cluster_run(c, HOUR_US);
    assert_int_equal(evaluators_after(c, "late"), 3);
}

static void test_a_busy_chain_gets_seeds_sooner(void **state)
{
    struct cluster *c = *state;
    char name[16] = "first";
    int writes = 1;
    get_first_seed(c);
    for (; writes < 2000 && !evaluators_after(c, name); writes++)
        snprintf(name, sizeof(name), "c%d", writes);
    assert_in_range(writes, 1024, 1100);
}

static void test_a_byzantine_chain_gets_a_seed_in_each_epoch(void **state)
{
    get_first_seed(*state);
    assert_int_equal(evaluators_after(*state, "soon"), 3);
}

/* The first nodes are left by the others, of which the last has a change of its own. While nothing is final
 * nothing is pruned, so what they write without being asked would fill their disks. */
static void stall(struct cluster *c, uint32_t left, size_t records_max)
{
    const uint32_t last = c->count - 1;
    for (uint32_t i = 0; i < last; i++)
        cluster_link(c, i, last, false);
    for (uint32_t i = left; i < last; i++)
        cluster_kill(c, i);
    cluster_submit(c, last, cluster_create(c, last, "configmaps", "default", "apart"));
    cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "early"));
    cluster_run(c, 1000000);
    cluster_kill(c, last);
    cluster_run(c, HOUR_US / 5);
    size_t records = c->nodes[0].records, switches = c->nodes[0].switches;
    memset(&c->nodes[0].evaluate, 0, sizeof(c->nodes[0].evaluate));
    size_t token = cluster_submit(c, 0, cluster_create(c, 0, "configmaps", "default", "late"));
    cluster_run(c, HOUR_US / 6);
    assert_int_equal(c->codes[token], 0);
    assert_in_range(c->nodes[0].records - records, 0, records_max);
    assert_int_equal(c->nodes[0].evaluate.difficulty, 0);
    /* The quorum is back, and they have not lost their say. */
    cluster_start(c, last);
    cluster_connect(c, last);
    cluster_run(c, 3000000);
    assert_true(cluster_agrees(c));
    assert_int_equal(c->nodes[0].switches, switches);
    assert_int_equal(consensus_final_height(c->nodes[0].core), consensus_head(c->nodes[0].core)->height);
    assert_int_equal(c->nodes[last].blamed, 0);
}

static void test_one_of_two_writes_nothing_by_itself(void **state)
{
    stall(*state, 1, 0);
}

static void test_two_of_four_write_little_by_themselves(void **state)
{
    stall(*state, 2, 2);
}

/* Who is first in the order of a slot. */
static uint32_t first_of(const struct cluster *c, const uint8_t seed[VDF_SEED_SIZE], uint64_t slot)
{
    struct registry_validator *all = NULL;
    uint32_t order[REGISTRY_MAX];
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(c->nodes[0].mem.state);
    size_t count = registry_load(&all, state_mem_ops(), snapshot);
    state_mem_ops()->snapshot_end(snapshot);
    roles_order(order, (uint32_t)count, seed, slot);
    uint32_t first = cluster_node_of(c, all[order[0]].key);
    free(all);
    return first;
}

static size_t create_now(struct cluster *c, uint32_t at, const char *name)
{
    return cluster_submit(c, at, cluster_create(c, at, "configmaps", "default", name));
}

/* A seed comes in the middle of a slot, in the order of which it puts him first who has yielded it to
 * another: each would take the other for the producer. */
static void test_new_seed_in_a_slot(void **state)
{
    struct cluster *c = *state;
    struct roles_settings roles = ROLES_SETTINGS_DEFAULT;
    struct registry_seed before;
    uint8_t proof[REGISTRY_SEED_PROOF_SIZE], after[VDF_SEED_SIZE];
    uint32_t at = evaluator(c);
    seed_at(c, at, &before);
    evaluate(c, at, proof);
    registry_seed_of_proof(after, proof);
    uint64_t slot = roles_slot(&roles, c->now_us) + 2;
    while (first_of(c, before.seed, slot) == first_of(c, before.seed, slot - 1) ||
           first_of(c, after, slot) != first_of(c, before.seed, slot - 1))
        slot++;
    cluster_run(c, roles_slot_start_us(&roles, slot) - 100000 - c->now_us);
    create_now(c, 0, "before");
    cluster_run(c, 101000);
    create_now(c, 0, "first");
    cluster_run(c, 10000);
    tell_seed(c, at, proof);
    cluster_run(c, 40000);
    assert_true(seed_at(c, 0, &before));
    assert_memory_equal(before.seed, after, VDF_SEED_SIZE);
    const char *const names[] = {"from-0", "from-1", "from-2"};
    for (int32_t i = 0; i < 3; i++) {
        int64_t begun_us = c->now_us;
        size_t token = create_now(c, (uint32_t)i, names[i]);
        cluster_run(c, 100000);
        assert_int_equal(c->codes[token], 0);
        assert_in_range(c->answered_us[token] - begun_us, 0, 20000);
    }
}

/* A false seed is refused by every node, and nobody is blamed for handing it on. */
static void test_false_seed(void **state)
{
    struct cluster *c = *state;
    struct registry_seed before;
    seed_at(c, 0, &before);
    uint8_t proof[REGISTRY_SEED_PROOF_SIZE] = {[VDF_ELEMENT_SIZE - 1] = 2,
                                               [REGISTRY_SEED_PROOF_SIZE - 1] = 3};
    struct tx *tx = registry_seed_tx(1000000000, proof, &before, false);
    cluster_sign(c, 1, tx);
    size_t token = cluster_submit(c, 1, tx);
    cluster_run(c, 1000000);
    assert_int_equal(c->codes[token], ERR_INVALID);
}

/* Node 0 hears two heads of node 2 in one round. */
static void contradict(struct cluster *c)
{
    struct vote votes[2];
    for (uint8_t i = 0; i < 2; i++) {
        votes[i] = (struct vote){.kind = VOTE_ATTESTATION, .target = {i}};
        votes[i].round = (uint64_t)(c->now_us / CONSENSUS_SETTINGS_DEFAULT.round_us) + 1;
        memcpy(votes[i].chain, c->tx.genesis->header.hash, HASH_SIZE);
        vote_sign(&votes[i], c->nodes[2].secret_key);
        struct message message = {.type = MESSAGE_VOTES, .vote_count = 1, .verified = true};
        message.votes = mem_dup(&votes[i], sizeof(votes[i]));
        cluster_step(c, 0,
                     (struct consensus_event){
                         .type = CONSENSUS_MESSAGE, .peer = c->nodes[2].public_key, .message = &message});
    }
    assert_int_equal(c->nodes[0].proved, 1);
    assert_string_equal(c->nodes[0].blame, "it signed contradicting messages (equivocation)");
}

/* The proof goes round, and the liar has to leave. */
static void test_liar_leaves(void **state)
{
    struct cluster *c = *state;
    struct registry_validator v;
    contradict(c);
    cluster_run(c, 3000000);
    assert_int_equal(c->nodes[1].proved, 1);
    assert_false(cluster_lookup(c, 0, 2, &v)); /* proved, certified, gone */
    assert_false(cluster_lookup(c, 1, 2, &v));
    struct consensus_validator seen[3];
    assert_int_equal(consensus_validators(c->nodes[1].core, seen, 3), 2);
}

/* Where liars are reckoned with, they count as having voted for everything; but for a certificate it takes
 * the votes of a quorum. */
static void test_liar_leaves_those_who_reckon_with_it(void **state)
{
    struct cluster *c = *state;
    struct registry_validator v;
    contradict(c);
    cluster_run(c, 10000);
    cluster_kill(c, 2); /* it would help */
    cluster_run(c, 5000000);
    for (uint32_t i = 0; i < c->count; i++)
        assert_true(i == 2 || !cluster_lookup(c, i, 2, &v));
}

/* Who is left alone has nobody to ask, so what made it the only one is final, too. */
static void test_last_removal_is_final(void **state)
{
    struct cluster *c = *state;
    struct registry_validator before, v;
    assert_true(cluster_lookup(c, 0, 1, &before));
    v = before;
    v.phase = REGISTRY_LEAVING;
    struct tx *tx = registry_put_tx(&v, &before);
    cluster_sign(c, 0, tx);
    cluster_submit(c, 0, tx);
    cluster_run(c, 5000000);
    assert_false(cluster_lookup(c, 0, 1, &v));
    assert_int_equal(consensus_final_height(c->nodes[0].core), consensus_head(c->nodes[0].core)->height);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_followers_follow, setup, teardown),
    cmocka_unit_test_setup_teardown(test_validators_join, setup, teardown),
    cmocka_unit_test_setup_teardown(test_last_removal_is_final, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_idle_is_silent, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_each_node_is_answered, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_many_at_once, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_rejection_comes_back, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_answers_wait_for_another_disk, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_bystander_stands_in_for_a_slow_disk, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_own_block_comes_back_to_a_full_disk, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_killed_producer_is_replaced_at_once, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_next_producer_hears_it_last, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_next_producer_hears_of_an_orphan, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_a_batch_of_several_signers_is_passed_on_whole, setup_joined,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_killed_while_sending_to_the_submitter, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_killed_while_sending_to_another, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_silent_producer_is_passed_over, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_partition_heals, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_asked_again_while_its_block_is_left, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_votes_finalize_a_block_that_is_being_reverted, setup_joined,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_sides_make_no_blocks_of_the_same_time, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_killed_while_the_head_is_ahead, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_blocks_of_the_future_are_left, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_date_of_a_wrong_clock, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_clock_that_was_ahead, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_start_after_the_clock_was_ahead, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_nothing_but_blocks_of_the_future, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_clock_that_leaps, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_nothing_is_said_twice_after_a_leap, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_all_clocks_go_back, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_all_clocks_go_back, setup_five, teardown),
    cmocka_unit_test_setup_teardown(test_starts_with_clocks_that_are_behind, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_starts_with_clocks_that_are_behind, setup_byzantine, teardown),
    cmocka_unit_test_setup_teardown(test_clocks_catch_up_with_the_chain, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_one_clock_is_behind_for_a_while, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_a_liar_sets_no_spare_clock, setup_byzantine, teardown),
    cmocka_unit_test_setup_teardown(test_long_branches, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_long_branch_of_a_majority_that_voted_nothing, setup_five, teardown),
    cmocka_unit_test_setup_teardown(test_long_branches_without_a_final_block_between, setup_four, teardown),
    cmocka_unit_test_setup_teardown(test_same_question_is_answered_with_what_comes_next, setup_joined,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_another_peer_goes_on_with_a_branch, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_a_slow_node_is_not_left_behind, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_who_is_outrun_knows_it, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_refusal_of_a_producer_that_lags, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_return_under_load, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_epochs_get_seeds, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_a_busy_chain_gets_seeds_sooner, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_a_byzantine_chain_gets_a_seed_in_each_epoch, setup_byzantine,
                                    teardown),
    cmocka_unit_test_setup_teardown(test_one_of_two_writes_nothing_by_itself, setup_two, teardown),
    cmocka_unit_test_setup_teardown(test_two_of_four_write_little_by_themselves, setup_four, teardown),
    cmocka_unit_test_setup_teardown(test_new_seed_in_a_slot, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_false_seed, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_liar_leaves, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_liar_leaves_those_who_reckon_with_it, setup_byzantine, teardown),
    cmocka_unit_test_setup_teardown(test_follower_knows_what_is_final, setup_follower, teardown),
    cmocka_unit_test_setup_teardown(test_restart_catches_up, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_heads_are_heard, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_record_is_ahead_of_the_store, setup_joined, teardown),
    cmocka_unit_test_setup_teardown(test_damaged_header_of_the_finalized_block, setup_joined, teardown),
};

UNIT_MAIN(tests)
