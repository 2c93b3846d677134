/* Real cores: a transaction that was rejected stays out of the chain, even if a copy of it arrives late. */
#include "unit.h"

#include "cluster_fixture.h"
#include "state/counter.h"

#define SECOND_US INT64_C(1000000)
#define NODES 3

static struct cluster cluster, *const c = &cluster;

static int teardown(void **state)
{
    (void)state;
    cluster_end(c);
    return 0;
}

static struct resource_key key_of(const char *resource, const char *name)
{
    return tx_fixture_key_of(resource, "", name);
}

/* It consumes the present version of the object, if there is one. */
static struct tx *change_of(struct tx_output output)
{
    struct state_snapshot *snapshot = state_mem_ops()->snapshot_begin(c->nodes[0].mem.state);
    struct state_object old;
    const bool exists = !state_mem_ops()->get(snapshot, &output.key, &old, NULL);
    struct tx *tx = tx_fixture_new(&c->tx, output.op == TX_OUTPUT_DELETE ? "delete"
                                           : exists                      ? "update"
                                                                         : "create");
    struct resource_key parent;
    if (exists)
        tx_fixture_input(tx, TX_INPUT_DIRECT, output.key, old.tx_id);
    else if (key_parent(&parent, &output.key))
        tx_fixture_input(tx, TX_INPUT_INDIRECT, parent, NULL);
    state_mem_ops()->snapshot_end(snapshot);
    output.uid = "uid";
    tx_add_output(tx, &output);
    tx->staged = TX_STAGED;
    return tx;
}

static struct tx_output put_of(struct resource_key key, const char *content)
{
    return (struct tx_output){.op = TX_OUTPUT_PUT,
                              .key = key,
                              .encoding = TX_CONTENT_PLAIN,
                              .content = (const uint8_t *)content,
                              .content_len = strlen(content)};
}

static struct tx *put(struct resource_key key)
{
    return change_of(put_of(key, "{}"));
}

static struct tx *deletion(struct resource_key key)
{
    return change_of((struct tx_output){.op = TX_OUTPUT_DELETE, .key = key});
}

static size_t submit(uint32_t index, struct tx *tx)
{
    cluster_sign(c, index, tx);
    return cluster_submit(c, index, tx);
}

static void commit(struct tx *tx)
{
    size_t token = submit(0, tx);
    cluster_run(c, SECOND_US);
    assert_int_equal(c->codes[token], 0);
}

struct copy {
    struct cluster_message message;
    uint8_t id[TX_ID_SIZE];
};

/* The first producer never gets the transaction, and another one rejects it. Returns what the first was sent.
 */
static struct copy reject(struct tx *tx, int code)
{
    const uint32_t origin = (cluster_producer(c) + 1) % NODES;
    struct copy copy;
    cluster_sign(c, origin, tx);
    memcpy(copy.id, tx->id, TX_ID_SIZE);
    size_t token = cluster_submit(c, origin, tx);
    copy.message = c->messages[--c->message_count];
    assert_int_equal(cluster_message_type(&copy.message), MESSAGE_TXS);
    cluster_run(c, 2 * SECOND_US);
    assert_int_equal(c->codes[token], code);
    return copy;
}

static bool is_in_chain(const uint8_t id[TX_ID_SIZE])
{
    const struct chain_store *store = &c->nodes[0].mem;
    assert_true(cluster_agrees(c));
    for (size_t height = 1; height < store->count; height++)
        for (size_t i = 0; i < store->chain[height].block->header.tx_count; i++)
            if (!memcmp(store->chain[height].block->txs[i]->id, id, TX_ID_SIZE))
                return true;
    return false;
}

/* Its receiver is the producer in some of these slots, and passes it on in others. */
static void assert_stays_out(struct copy copy)
{
    for (int slot = 0; slot < 40; slot++) {
        cluster_producer(c);
        cluster_deliver(c, &copy.message);
    }
    cluster_run(c, SECOND_US);
    free(copy.message.bytes);
    assert_false(is_in_chain(copy.id));
}

static struct copy reject_creation(struct resource_key key)
{
    struct tx *second = put(key);
    commit(put(key));
    return reject(second, ERR_EXISTS);
}

static void test_the_object_is_deleted(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    commit(put(key_of("namespaces", "shop")));
    const struct resource_key key = tx_fixture_key_of("configmaps", "shop", "a");
    struct copy copy = reject_creation(key);
    commit(deletion(key));
    assert_stays_out(copy);
}

static void test_the_object_is_deleted_and_the_producers_restart(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    struct copy copy = reject_creation(key_of("things", "a"));
    commit(deletion(key_of("things", "a")));
    for (uint32_t i = 0; i < NODES; i++) {
        cluster_kill(c, i);
        cluster_start(c, i);
        cluster_connect(c, i);
        cluster_run(c, 10 * SECOND_US);
    }
    assert_stays_out(copy);
}

/* The ids decide the order in a block, so the deletion comes first in about half of the rounds. */
static void test_the_object_is_deleted_in_the_same_block(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    for (int round = 0; round < 12; round++) {
        mem_auto char *name = mem_printf("a%d", round);
        struct copy copy = reject_creation(key_of("things", name));
        while (cluster_producer(c) != copy.message.to)
            continue;
        size_t token = submit(copy.message.to, deletion(key_of("things", name)));
        cluster_deliver(c, &copy.message);
        free(copy.message.bytes);
        cluster_run(c, SECOND_US);
        assert_int_equal(c->codes[token], 0);
        assert_false(is_in_chain(copy.id));
    }
}

/* The producer's votes get lost, and the third node gets neither blocks nor transactions. */
static bool keeps_the_block_from_finality(const struct cluster_message *m, uint32_t producer)
{
    const enum message_type type = cluster_message_type(m);
    return type == MESSAGE_VOTES
               ? m->from == producer
               : m->to == (producer + 2) % NODES && (type == MESSAGE_BLOCK || type == MESSAGE_TXS);
}

/* A producer stages a deletion and a creation of one object, and the block expires. Then the creation alone
 * reaches the third node, which is the producer in some of the rounds. */
static void test_the_copy_is_in_an_expired_block(void **state)
{
    (void)state;
    size_t included = 0;
    cluster_begin_current(c, NODES);
    for (int round = 0; round < 36; round++) {
        mem_auto char *name = mem_printf("a%d", round);
        struct tx *again = put(key_of("things", name));
        commit(put(key_of("things", name)));
        const uint32_t producer = cluster_producer(c);
        cluster_sign(c, producer, again);
        buf_auto struct buf sent = BUF_INIT;
        message_encode(&sent, &(struct message){.type = MESSAGE_TXS, .txs = &again, .tx_count = 1});
        struct copy copy = {
            .message = {.from = producer, .to = (producer + 2) % NODES, .bytes = sent.data, .len = sent.len}};
        memcpy(copy.id, again->id, TX_ID_SIZE);
        size_t token = cluster_submit_more(c, producer, again, true);
        submit(producer, deletion(key_of("things", name)));
        cluster_run_losing(c, 3 * SECOND_US + SECOND_US / 10, keeps_the_block_from_finality, producer);
        cluster_deliver(c, &copy.message);
        cluster_run_losing(c, SECOND_US / 10, keeps_the_block_from_finality, producer);
        cluster_run(c, 10 * SECOND_US);
        included += is_in_chain(copy.id);
        assert_false(is_in_chain(copy.id) && c->codes[token] == ERR_EXISTS);
    }
    assert_true(included > 0);
}

static void test_the_namespace_is_created(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    struct copy copy = reject(put(tx_fixture_key_of("configmaps", "shop", "a")), ERR_NOT_FOUND);
    commit(put(key_of("namespaces", "shop")));
    assert_stays_out(copy);
}

static void test_the_permission_is_granted(void **state)
{
    (void)state;
    static const char role[] =
        "{\"rules\":[{\"apiGroups\":[\"*\"],\"resources\":[\"*\"],\"verbs\":[\"*\"]}]}",
                      binding[] = "{\"roleRef\":{\"kind\":\"ClusterRole\",\"name\":\"all\"},\"subjects\":[{"
                                  "\"kind\":\"User\",\"name\":\"user\"}]}";
    cluster_begin_current(c, NODES);
    commit(change_of(
        put_of((struct resource_key){"rbac.authorization.k8s.io", "clusterroles", "", "all"}, role)));
    struct tx *early = put(key_of("things", "a")), *later = put(key_of("things", "b"));
    tx_set_user(early, "user", NULL, 0);
    tx_set_user(later, "user", NULL, 0);
    struct copy copy = reject(early, ERR_FORBIDDEN);
    commit(change_of(put_of(
        (struct resource_key){"rbac.authorization.k8s.io", "clusterrolebindings", "", "all"}, binding)));
    commit(later);
    assert_stays_out(copy);
}

static struct tx *with_claim(struct resource_key key, int64_t pods)
{
    struct tx_output output = put_of(key, "{}");
    output.claim = (struct tx_claim){.node = "n", .pods = pods};
    return change_of(output);
}

static void test_the_node_gets_room(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    commit(with_claim(key_of("nodes", "n"), 1));
    commit(with_claim(key_of("things", "a"), 1));
    commit(put(key_of("things", "b")));
    struct copy copy = reject(with_claim(key_of("things", "b"), 1), ERR_CONFLICT);
    commit(with_claim(key_of("nodes", "n"), 2));
    assert_stays_out(copy);

    copy = reject(with_claim(key_of("things", "c"), 2), ERR_CONFLICT);
    commit(deletion(key_of("things", "a")));
    assert_stays_out(copy);
}

static struct tx *with_the_only_unit(struct resource_key key)
{
    static const struct tx_index_term terms[] = {{COUNTER_TERM, "quota"},
                                                 {COUNTER_AMOUNT_TERM, "quota pods 1 1"}};
    struct tx_output output = put_of(key, "{}");
    output.terms = terms;
    output.term_count = 2;
    return change_of(output);
}

static void test_the_quota_gets_room(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    commit(with_the_only_unit(key_of("things", "a")));
    struct copy copy = reject(with_the_only_unit(key_of("things", "b")), ERR_STALE);
    commit(put(key_of("things", "a")));
    assert_stays_out(copy);
}

/* The origin lacks the block with the deletion when it sends the creation. */
static void test_a_transaction_that_still_waits_is_sent_again_at_once(void **state)
{
    (void)state;
    cluster_begin_current(c, NODES);
    struct tx *again = put(key_of("things", "a"));
    commit(put(key_of("things", "a")));
    const uint32_t producer = cluster_producer(c);
    submit(producer, deletion(key_of("things", "a")));
    size_t token = submit((producer + 1) % NODES, again);
    cluster_run(c, 20 * CLUSTER_DELAY_US);
    assert_int_equal(c->codes[token], 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_teardown(test_the_object_is_deleted, teardown),
    cmocka_unit_test_teardown(test_the_object_is_deleted_and_the_producers_restart, teardown),
    cmocka_unit_test_teardown(test_the_object_is_deleted_in_the_same_block, teardown),
    cmocka_unit_test_teardown(test_the_copy_is_in_an_expired_block, teardown),
    cmocka_unit_test_teardown(test_the_namespace_is_created, teardown),
    cmocka_unit_test_teardown(test_the_permission_is_granted, teardown),
    cmocka_unit_test_teardown(test_the_node_gets_room, teardown),
    cmocka_unit_test_teardown(test_the_quota_gets_room, teardown),
    cmocka_unit_test_teardown(test_a_transaction_that_still_waits_is_sent_again_at_once, teardown),
};
UNIT_MAIN(tests)
