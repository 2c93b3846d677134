/* A node's chain in a cluster that adds up votes: refused by a program that is not built for it, with a way
 * out, and else with a key for that of each validator. */
#include "unit.h"
#include "scratch.h"

#include "base/clock.h"
#include "base/log.h"
#include "blockstore/blockstore.h"
#include "blockstore/dir.h"
#include "ledger/chain_verify.h"
#include "ledger/ledger_internal.h"
#include "ledger/node_key.h"
#include "validator/registry.h"

static struct scratch dir;
static struct err err;

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    scratch_make(&dir);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

/* What a first start with the option leaves, made without the ledger. */
static void make_chain(void)
{
    struct blockstore *store;
    uint8_t key[NODE_KEY_SIZE];
    char path[256];
    snprintf(path, sizeof(path), "%s", scratch_file(&dir, "chain"));
    struct blockstore_options options = {.dir = path};
    assert_int_equal(blockstore_open(&store, &options, &err), 0);
    assert_int_equal(node_key_make(key, scratch_file(&dir, "chain/node.key"), &err), 0);
    struct block *genesis = block_genesis_with(clock_wall_us(), BLOCK_AGGREGATES, key);
    struct lthash empty;
    lthash_init(&empty);
    struct state_update update = {.head_rv = block_head_rv(&genesis->header), .hash = &empty};
    memcpy(update.block_hash, genesis->header.hash, HASH_SIZE);
    assert_int_equal(blockstore_commit(store, genesis, &update, &err), 0);
    block_free(genesis);
    blockstore_close(store);
}

static int verify(void)
{
    struct blockstore *store;
    struct chain_verify_report report;
    char path[256];
    snprintf(path, sizeof(path), "%s", scratch_file(&dir, "chain"));
    struct blockstore_options options = {.dir = path};
    assert_int_equal(blockstore_open(&store, &options, &err), 0);
    int rc = chain_verify(store, NULL, NULL, &report, &err);
    blockstore_close(store);
    return rc;
}

static void check_validator(struct ledger *ledger)
{
    struct registry_validator self = {.name = "first", .address_count = 1, .addresses = {"10.0.0.1:6444"}};
    struct registry_validator *all;
    memcpy(self.key, ledger_node_public(ledger), TX_KEY_SIZE);
    for (int i = 0; i < 2; i++) { /* the second time with another address */
        assert_int_equal(ledger_ensure_registered(ledger, &self, &err), 0);
        const struct state_store_ops *ops = ledger_store_ops(ledger);
        struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
        assert_int_equal(registry_load(&all, ops, snapshot), 1);
        ops->snapshot_end(snapshot);
        assert_string_equal(all[0].addresses[0], self.addresses[0]);
        assert_true(all[0].has_bls);
        assert_true(bls_identity_check(&all[0].bls, self.key));
        free(all);
        self.addresses[0][0] = '2';
    }
}

static void test_chain(void **state)
{
    (void)state;
    struct ledger_options options = {.data_dir = dir.path};
    struct ledger *ledger;
    make_chain();
    if (bls_require(NULL)) {
        assert_int_equal(ledger_open(&ledger, &options, &err), ERR_INVALID);
        assert_non_null(strstr(err.message, "./hack/build bls"));
        assert_int_equal(verify(), ERR_INVALID);
        assert_non_null(strstr(err.message, "./hack/build bls"));
        return;
    }
    assert_int_equal(ledger_open(&ledger, &options, &err), 0);
    check_validator(ledger);
    ledger_close(ledger);
    assert_int_equal(verify(), 0);
}

/* Nothing is left of a first start that is refused. */
static void test_new_chain(void **state)
{
    (void)state;
    struct ledger_options options = {.data_dir = dir.path, .aggregates = true};
    struct ledger *ledger;
    bool refused = bls_require(NULL) != 0;
    assert_int_equal(ledger_open(&ledger, &options, &err), refused ? ERR_INVALID : 0);
    if (refused) {
        options.aggregates = false;
        assert_int_equal(ledger_open(&ledger, &options, &err), 0);
    }
    assert_int_equal(ledger->aggregates, !refused);
    ledger_close(ledger);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_chain, setup, teardown),
    cmocka_unit_test_setup_teardown(test_new_chain, setup, teardown),
};

UNIT_MAIN(tests)
