/* Reading the state again finds whatever is not as the chain says, in the objects and in their indexes. */
#include "blockstore/blockstore_internal.h"
#include "blockstore/lmdb_pages.h"

#include "store_setup.h"

#include <fcntl.h>
#include <lmdb.h>

static void put(const char *name, const char *value)
{
    struct tx *tx = store_fixture_pod(&f, store, name, value, NULL);
    struct err err;
    if (store_fixture_commit(&f, store, &tx, 1, false, &err))
        fail_msg("%s", err.message);
}

static void fill(void)
{
    put("a", "100");
    put("b", "20");
    put("c", "3");
    put("b", "21");
    put("a", NULL);
}

static int check(struct err *err)
{
    struct blockstore_checked checked;
    int rc = blockstore_check_state(store, &checked, err);
    if (!rc)
        assert_int_equal(checked.objects, 2);
    return rc;
}

static void test_what_is_right(void **state)
{
    (void)state;
    struct err err;
    fill();
    blockstore_close(store);
    store = open_at(dir.path);
    if (check(&err))
        fail_msg("%s", err.message);
}

enum damage { FLIP, CUT, FORGET };

/* Changes one entry of a database behind the store's back, as a page that comes back wrong would. */
static void do_damage(const char *db, enum damage damage)
{
    MDB_env *env;
    MDB_txn *txn;
    MDB_dbi dbi;
    MDB_cursor *cursor;
    MDB_val key, value;
    char copy[1024];
    assert_int_equal(mdb_env_create(&env), 0);
    mdb_env_set_maxdbs(env, 16);
    assert_int_equal(mdb_env_open(env, dir.path, MDB_NOSYNC, 0600), 0);
    assert_int_equal(mdb_txn_begin(env, NULL, 0, &txn), 0);
    assert_int_equal(mdb_dbi_open(txn, db, 0, &dbi), 0);
    assert_int_equal(mdb_cursor_open(txn, dbi, &cursor), 0);
    assert_int_equal(mdb_cursor_get(cursor, &key, &value, MDB_FIRST), 0);
    if (damage != FORGET) {
        assert_true(value.mv_size <= sizeof(copy));
        memcpy(copy, value.mv_data, value.mv_size);
        copy[value.mv_size - 1] ^= 1;
        value.mv_size -= damage == CUT;
        value.mv_data = copy;
        assert_int_equal(mdb_cursor_put(cursor, &key, &value, MDB_CURRENT), 0);
    } else {
        assert_int_equal(mdb_cursor_del(cursor, 0), 0);
    }
    mdb_cursor_close(cursor);
    assert_int_equal(mdb_txn_commit(txn), 0);
    mdb_env_close(env);
}

static void expect_damage(const char *db, enum damage damage, const char *text)
{
    struct err err;
    fill();
    blockstore_close(store);
    do_damage(db, damage);
    store = open_at(dir.path);
    assert_int_equal(check(&err), ERR_CORRUPT);
    if (!strstr(err.message, text))
        fail_msg("expected \"%s\", got \"%s\"", text, err.message);
}

static void test_content(void **state)
{
    (void)state;
    expect_damage("objects", FLIP, "pods default/b does not match the chain");
}

static void test_missing_object(void **state)
{
    (void)state;
    expect_damage("objects", FORGET, "the state in data.mdb does not match the state hash of block 5");
}

static void test_missing_term(void **state)
{
    (void)state;
    expect_damage("terms", FORGET, "the object index does not match the objects");
}

static void test_wrong_claim(void **state)
{
    (void)state;
    expect_damage("claims", FLIP, "is not the sum of its pods' requests");
}

static void test_missing_claim(void **state)
{
    (void)state;
    expect_damage("claims", FORGET, "a node's recorded resource total is missing");
}

/* Who checks a block against this state must not take it for the block's fault. */
static void test_damage_is_no_verdict(void **state)
{
    (void)state;
    struct err err;
    struct state_object object;
    const struct resource_key key = tx_fixture_key_of("pods", "default", "b");
    expect_damage("objects", CUT, "pods default/b does not match the chain");
    struct state_snapshot *snapshot = blockstore_ops()->snapshot_begin(store);
    assert_int_equal(blockstore_ops()->get(snapshot, &key, &object, &err), ERR_IO);
    assert_int_equal(err.code, ERR_IO);
    blockstore_ops()->snapshot_end(snapshot);
}

/* All objects and an index, as every start and many a request read them. */
static void walk(void)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(store);
    struct state_object object;
    for (int i = 0; i < 3; i++) {
        struct state_iter *iter =
            i % 2 ? ops->iter_index(snapshot, "node", "n1") : ops->iter_begin(snapshot, NULL, 0, NULL, 0);
        while (ops->iter_next(iter, &object)) {
        }
        ops->iter_end(iter);
    }
    ops->snapshot_end(snapshot);
}

/* A page that never got to the disk is noticed, whatever it held, and ends nobody. */
static void test_lost_pages(void **state)
{
    (void)state;
    enum { PAGE = 4096 };
    static const char nothing[PAGE];
    buf_auto struct buf whole = BUF_INIT, before = BUF_INIT, after = BUF_INIT;
    size_t damaged = 0;
    fill();
    store_fixture_dump(&before, store);
    blockstore_close(store);
    const char *path = scratch_file(&dir, "data.mdb");
    int fd = open(path, O_RDONLY);
    buf_reserve(&whole, 1 << 20);
    whole.len = (size_t)read(fd, whole.data, 1 << 20);
    close(fd);
    for (size_t at = 2 * PAGE; at < whole.len; at += PAGE) {
        fd = open(path, O_WRONLY);
        assert_int_equal(pwrite(fd, whole.data, whole.len, 0), whole.len);
        assert_int_equal(pwrite(fd, nothing, PAGE, (off_t)at), PAGE);
        close(fd);
        struct err err;
        store = open_at(dir.path);
        walk();
        walk();
        if (check(&err)) {
            assert_int_equal(err.code, ERR_CORRUPT);
            damaged++;
        } else {
            buf_clear(&after);
            store_fixture_dump(&after, store);
            assert_string_equal(buf_str(&after), buf_str(&before));
        }
        blockstore_close(store);
    }
    assert_true(damaged > 0);
    store = open_at(dir.path);
}

static void test_made_again_from_the_log(void **state)
{
    (void)state;
    struct err err;
    buf_auto struct buf before = BUF_INIT, after = BUF_INIT;
    fill();
    store_fixture_dump(&before, store);
    assert_int_equal(blockstore_forget_state(dir.path, true, &err), ERR_CONFLICT); /* it is in use */
    blockstore_close(store);
    do_damage("objects", FLIP);
    assert_int_equal(blockstore_forget_state(dir.path, true, &err), 0);
    store = open_at(dir.path);
    assert_int_equal(check(&err), 0);
    store_fixture_dump(&after, store);
    assert_string_equal(buf_str(&after), buf_str(&before));
}

/* Values of several pages in one table, and keys with a tree of values in another. Both grow and shrink. */
static void change_tables(unsigned *seed, bool grow)
{
    static const char large[70000];
    MDB_txn *txn;
    assert_int_equal(mdb_txn_begin(store->env, NULL, 0, &txn), 0);
    for (int i = 0; i < 300; i++) {
        int number[32] = {rand_r(seed) % 1000}, group = number[0] % 2;
        MDB_val key = lmdb_val(number, sizeof(number)), term = lmdb_val(&group, sizeof(group));
        MDB_val value = lmdb_val(large, (size_t)rand_r(seed) % (i % 20 ? 100 : sizeof(large)));
        int rc = grow ? mdb_put(txn, store->dbs.claims, &key, &value, 0) ?: mdb_put(txn, store->dbs.terms, &term, &key, 0)
                      : mdb_del(txn, store->dbs.claims, &key, NULL) ?: mdb_del(txn, store->dbs.terms, &term, &key);
        assert_true(!rc || rc == MDB_NOTFOUND);
    }
    assert_int_equal(mdb_txn_commit(txn), 0);
}

static void test_intact_pages_of_each_type_pass(void **state)
{
    (void)state;
    unsigned seed = 1;
    for (int round = 0; round < 60; round++) {
        change_tables(&seed, round % 30 < 10);
        assert_int_equal(lmdb_check_pages(store, NULL), 0);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_what_is_right, setup, teardown),
    cmocka_unit_test_setup_teardown(test_content, setup, teardown),
    cmocka_unit_test_setup_teardown(test_missing_object, setup, teardown),
    cmocka_unit_test_setup_teardown(test_missing_term, setup, teardown),
    cmocka_unit_test_setup_teardown(test_wrong_claim, setup, teardown),
    cmocka_unit_test_setup_teardown(test_missing_claim, setup, teardown),
    cmocka_unit_test_setup_teardown(test_damage_is_no_verdict, setup, teardown),
    cmocka_unit_test_setup_teardown(test_intact_pages_of_each_type_pass, setup, teardown),
    cmocka_unit_test_setup_teardown(test_lost_pages, setup, teardown),
    cmocka_unit_test_setup_teardown(test_made_again_from_the_log, setup, teardown),
};

UNIT_MAIN(tests)
