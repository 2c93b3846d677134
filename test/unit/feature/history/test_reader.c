/* The reader on real stores: pruned, restored, and made from a snapshot with peers that fail or lie. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/log.h"
#include "codec/json.h"
#include "history/blocks.h"
#include "validator/registry.h"

#define HOUR_US (INT64_C(3600) * 1000000)

static struct tx_fixture f;
static struct scratch dirs[2];
static struct blockstore *first, *second;
static struct err err;

/* Both answer from the first store. */
static struct peer {
    const char *name;
    int failure;
    size_t flip; /* in pages of blocks, the byte before this offset is changed; 0: none */
} peers[2];
static size_t questions, page_len;

static int ask(void *arg, const char *node, const json_t *question, struct buf *answer, struct err *why)
{
    (void)arg;
    const struct peer *peer = &peers[strcmp(node, peers[0].name) != 0];
    questions++;
    if (peer->failure)
        return err_set(why, peer->failure, "down");
    int rc = history_peers_answer(first, question, answer, why);
    if (!rc && !strcmp(json_str(question, "ask"), "blocks")) {
        page_len = answer->len;
        if (peer->flip)
            answer->data[peer->flip - 1] ^= 1;
    }
    return rc;
}

static struct history *reader(struct blockstore *store)
{
    return history_open_source(&(struct history_source){.store = store, .ask = ask});
}

static void open_store(struct blockstore **out, const struct scratch *dir)
{
    assert_int_equal(
        blockstore_open(out, &(struct blockstore_options){.dir = dir->path, .first_segment = 4096}, &err), 0);
}

struct change {
    char id[2 * TX_ID_SIZE + 1];
    int64_t time_us;
};

static struct change commit(struct blockstore *store, struct tx *tx)
{
    struct change change;
    hex_encode(change.id, tx->id, TX_ID_SIZE);
    assert_int_equal(store_fixture_commit(&f, store, &tx, 1, false, &err), 0);
    change.time_us = f.now_us;
    return change;
}

/* The content is a number; NULL deletes. */
static struct change put(struct blockstore *store, const char *name, const char *number)
{
    return commit(store, store_fixture_pod(&f, store, name, number, NULL));
}

static void commit_membership(struct tx *tx)
{
    memcpy(tx->chain_id, f.genesis->header.hash, TX_ID_SIZE);
    tx_fixture_sign(&f, tx);
    commit(first, tx);
}

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dirs[0]);
    scratch_make_in_memory(&dirs[1]);
    open_store(&first, &dirs[0]);
    assert_int_equal(store_fixture_genesis(&f, first, &err), 0);
    for (int i = 0; i < 2; i++) {
        struct registry_validator member = {.phase = REGISTRY_ACTING};
        uint8_t secret[64];
        peers[i] = (struct peer){.name = i ? "shed" : "barn"};
        snprintf(member.name, sizeof(member.name), "%s", peers[i].name);
        tx_fixture_key(member.key, secret, (uint8_t)(20 + i));
        commit_membership(registry_put_tx(&member, NULL));
    }
    second = NULL;
    questions = 0;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    blockstore_close(first);
    blockstore_close(second);
    scratch_remove(&dirs[0]);
    scratch_remove(&dirs[1]);
    tx_fixture_end(&f);
    return 0;
}

static void join(void)
{
    struct blockstore_export *export;
    struct blockstore_import *import;
    buf_auto struct buf bytes = BUF_INIT;
    assert_int_equal(blockstore_export_begin(first, &export, &err), 0);
    assert_int_equal(blockstore_export_manifest(export, &bytes, &err), 0);
    assert_int_equal(
        blockstore_import_begin(&import, dirs[1].path, bytes.data, bytes.len, f.genesis->header.hash, &err),
        0);
    for (size_t i = 0; i < blockstore_export_chunks(export); i++) {
        buf_clear(&bytes);
        assert_int_equal(blockstore_export_chunk(export, i, &bytes, &err), 0);
        assert_int_equal(blockstore_import_chunk(import, i, bytes.data, bytes.len, &err), 0);
    }
    blockstore_export_end(export);
    assert_int_equal(blockstore_import_finish(import, &err), 0);
    open_store(&second, &dirs[1]);
}

/* The pod's number then; 0: there was none; or an error. */
static int64_t number_at(struct blockstore *store, const char *name, int64_t time_us)
{
    history_auto struct history *history = reader(store);
    const struct resource_key key = tx_fixture_key_of("pods", "default", name);
    json_auto_t *value = NULL;
    return history_object_at(history, &key, time_us, &value, &err) ?: json_integer_value(value);
}

static int64_t number_before(struct blockstore *store, const char *digits)
{
    history_auto struct history *history = reader(store);
    history_entry_auto struct history_entry *entry = NULL;
    json_auto_t *value = NULL;
    return history_find(history, digits, &entry, &err) ?: history_before(history, entry, 0, &value, &err) ?: json_integer_value(value);
}

static bool collect(void *bytes, const struct history_entry *entry)
{
    buf_append(bytes, entry->tx->encoded, entry->tx->encoded_len);
    buf_append(bytes, &entry->rv, sizeof(entry->rv));
    return true;
}

/* Whatever the second store's reader gives is the truth, and all of it unless it fails. */
static int walk_both(void)
{
    history_auto struct history *own = reader(first), *joined = reader(second);
    buf_auto struct buf wanted = BUF_INIT, got = BUF_INIT;
    assert_int_equal(history_walk(own, HISTORY_ALL, collect, &wanted, &err), 0);
    int rc = history_walk(joined, HISTORY_ALL, collect, &got, &err);
    assert_true(rc ? got.len < wanted.len : got.len == wanted.len);
    assert_memory_equal(buf_str(&got), wanted.data, got.len);
    return rc;
}

static void test_moments_and_ids(void **state)
{
    (void)state;
    struct change made = put(first, "a", "1"), changed = put(first, "a", "2"), gone = put(first, "a", NULL),
                  again = put(first, "a", "3");
    assert_int_equal(number_at(first, "a", made.time_us - 1), 0);
    assert_int_equal(number_at(first, "a", made.time_us), 1);
    assert_int_equal(number_at(first, "a", changed.time_us), 2);
    assert_int_equal(number_at(first, "a", gone.time_us), 0);
    assert_int_equal(number_at(first, "a", again.time_us), 3);
    assert_int_equal(number_at(first, "a", INT64_MAX), 3);
    gone.id[12] = '\0';
    assert_int_equal(number_before(first, gone.id), 2);
    assert_int_equal(number_before(first, "ffffffffffff"), ERR_NOT_FOUND);
    assert_int_equal(number_before(first, "xyz"), ERR_BAD_REQUEST);
    commit(first, store_fixture_pod(&f, first, "a", "4", (const uint8_t[TX_ID_SIZE]){0xab, 0xcd, 0xef}));
    assert_int_equal(number_before(first, "ABCDEF00"), 3);
    assert_int_equal(questions, 0);
}

static void test_clock_was_set_back(void **state)
{
    (void)state;
    const struct resource_key key = tx_fixture_key_of("pods", "default", "a");
    struct change made = put(first, "a", "1");
    put(first, "a", "2");
    history_auto struct history *history =
        history_open_source(&(struct history_source){.store = first, .ahead_us = HOUR_US});
    history_entry_auto struct history_entry *entry = NULL;
    json_auto_t *value = NULL;
    assert_int_equal(history_find(history, made.id, &entry, &err), 0);
    assert_int_equal(entry->time_us, made.time_us - HOUR_US);
    assert_int_equal(history_object_at(history, &key, entry->time_us, &value, &err), 0);
    assert_int_equal(json_integer_value(value), 1);
}

static void pass_hours(int hours, int writes)
{
    for (int i = 0; i < writes; i++)
        put(first, "busy", "1");
    f.now_us += hours * HOUR_US;
    assert_int_equal(blockstore_checkpoint(first, &err), 0);
}

/* With the default retention. One version is younger than that when it is replaced, and one is months old. */
static void test_replaced_versions_last_as_long_as_the_change(void **state)
{
    (void)state;
    put(first, "old", "7");
    pass_hours(2000, 0);
    struct change made = put(first, "young", "8");
    pass_hours(20, 100);
    struct change old = put(first, "old", NULL), young = put(first, "young", "9");
    pass_hours(47, 0);
    while (!number_before(first, made.id)) {
        pass_hours(0, 1);
        usleep(10000);
    }
    assert_non_null(strstr(err.message, "pruned"));
    pass_hours(0, 5);
    assert_int_equal(number_before(first, old.id), 7);
    assert_int_equal(number_before(first, young.id), 8);
    assert_int_equal(number_at(first, "young", made.time_us), ERR_EXPIRED);
    assert_int_equal(questions, 0);
    join();
    assert_int_equal(number_before(second, old.id), 7);
    assert_int_equal(number_at(second, "young", made.time_us), ERR_EXPIRED);
    assert_non_null(strstr(err.message, "pruned"));
}

static int walk_archive(void *history, uint64_t after_rv, uint64_t before_rv, history_visit_fn visit,
                        void *arg, struct err *why)
{
    (void)before_rv;
    return history_walk(history, block_time_of_rv(after_rv), visit, arg, why);
}

static void test_restored_with_an_archive(void **state)
{
    (void)state;
    struct change made = put(first, "a", "1");
    struct blockstore_carried carried;
    f.now_us += HOUR_US;
    const struct blockstore_carry carry = {
        .dir = dirs[1].path, .now_us = f.now_us, .secret_key = f.secret_key};
    assert_int_equal(blockstore_carry_over(first, &carry, &carried, &err), 0);
    open_store(&second, &dirs[1]);
    put(second, "a", NULL);
    assert_int_equal(number_at(second, "a", carry.now_us), 1);
    assert_int_equal(number_at(second, "a", made.time_us), ERR_EXPIRED);
    assert_non_null(strstr(err.message, "restored"));

    history_auto struct history *old = reader(first), *history = reader(second);
    history_entry_auto struct history_entry *entry = NULL;
    buf_auto struct buf all = BUF_INIT;
    history_set_archive(history, &(struct history_archive){.walk = walk_archive, .arg = old});
    assert_int_equal(history_find(history, made.id, &entry, &err), 0);
    assert_int_equal(history_walk(history, HISTORY_ALL, collect, &all, &err), ERR_EXPIRED);
    assert_non_null(memmem(all.data, all.len, entry->tx->encoded, entry->tx->encoded_len));
}

static void test_joined_later(void **state)
{
    (void)state;
    struct change made = put(first, "a", "1"), changed = put(first, "a", "2");
    pass_hours(1, HISTORY_PAGE_HEADERS + 2 * HISTORY_PAGE_BLOCKS);
    struct change last = put(first, "b", "1");
    join();
    assert_int_equal(walk_both(), 0);
    assert_in_range(questions, 1, 25);
    assert_int_equal(number_before(second, changed.id), 1);
    assert_int_equal(number_at(second, "a", made.time_us), 1);
    assert_int_equal(number_before(second, "ffffffffffff"), ERR_NOT_FOUND);

    questions = 0;
    put(second, "a", NULL);
    assert_int_equal(number_at(second, "a", last.time_us), 2);
    assert_int_equal(questions, 0);
}

static void test_large_blocks_from_peers(void **state)
{
    (void)state;
    mem_auto char *large = mem_printf("5%*s", 1 << 20, "");
    put(first, "a", large);
    struct change changed = put(first, "a", large);
    for (int i = 0; i < 22; i++)
        put(first, "b", large);
    join();
    assert_int_equal(walk_both(), 0);
    assert_in_range(questions, 1, 18);
    assert_int_equal(number_before(second, changed.id), 5);
}

static void test_peers_are_away_or_old(void **state)
{
    (void)state;
    join();
    peers[0].failure = ERR_UNAVAILABLE;
    assert_int_equal(walk_both(), 0);
    peers[1].failure = ERR_METHOD;
    assert_int_equal(walk_both(), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, "node barn may have more"));
    peers[0].failure = ERR_METHOD;
    assert_int_equal(walk_both(), ERR_EXPIRED);
    assert_non_null(strstr(err.message, "joined"));
    assert_null(strstr(err.message, "pruned"));
}

static void test_each_byte_of_a_page_is_verified(void **state)
{
    (void)state;
    size_t refused = 0;
    put(first, "a", "1");
    join();
    assert_int_equal(walk_both(), 0);
    for (size_t flip = 1; flip <= page_len; flip++) {
        peers[0].flip = peers[1].flip = flip;
        refused += walk_both() == ERR_UNAVAILABLE;
        peers[1].flip = 0;
        assert_int_equal(walk_both(), 0);
    }
    assert_int_equal(refused, page_len - 3); /* the others are the empty records of three blocks */
}

static void test_name_of_a_removed_node(void **state)
{
    (void)state;
    mem_auto struct registry_validator *members = NULL;
    buf_auto struct buf all = BUF_INIT;
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(first);
    assert_int_equal(registry_load(&members, blockstore_ops(), snapshot), 2);
    blockstore_ops()->snapshot_end(snapshot);
    commit_membership(registry_delete_tx(&members[0]));
    history_auto struct history *history = reader(first);
    assert_int_equal(history_walk(history, HISTORY_ALL, collect, &all, &err), 0);
    for (int i = 0; i < 2; i++)
        assert_string_equal(history_node_name(history, members[i].key), members[i].name);
}

static bool roll_back(void *height, const struct history_entry *entry)
{
    (void)entry;
    assert_int_equal(blockstore_rewind(first, *(uint64_t *)height, &err), 0);
    put(first, "b", "1");
    return true;
}

static void test_reorg_during_a_walk(void **state)
{
    (void)state;
    uint64_t height = blockstore_final_height(first);
    for (int i = 0; i < 2; i++) {
        struct tx *tx = store_fixture_pod(&f, first, "a", "1", NULL);
        assert_int_equal(store_fixture_commit(&f, first, &tx, 1, true, &err), 0);
    }
    history_auto struct history *history = reader(first);
    assert_int_equal(history_walk(history, HISTORY_ALL, roll_back, &height, &err), ERR_UNAVAILABLE);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_moments_and_ids, setup, teardown),
    cmocka_unit_test_setup_teardown(test_clock_was_set_back, setup, teardown),
    cmocka_unit_test_setup_teardown(test_replaced_versions_last_as_long_as_the_change, setup, teardown),
    cmocka_unit_test_setup_teardown(test_restored_with_an_archive, setup, teardown),
    cmocka_unit_test_setup_teardown(test_joined_later, setup, teardown),
    cmocka_unit_test_setup_teardown(test_large_blocks_from_peers, setup, teardown),
    cmocka_unit_test_setup_teardown(test_peers_are_away_or_old, setup, teardown),
    cmocka_unit_test_setup_teardown(test_each_byte_of_a_page_is_verified, setup, teardown),
    cmocka_unit_test_setup_teardown(test_name_of_a_removed_node, setup, teardown),
    cmocka_unit_test_setup_teardown(test_reorg_during_a_walk, setup, teardown),
};

UNIT_MAIN(tests)
