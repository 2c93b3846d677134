/* Records with a staged block: it is written once, and found again after any kind of start. */
#include "unit.h"
#include "scratch.h"
#include "store_fixture.h"

#include "base/file.h"

#include <glob.h>
#include <sys/stat.h>

static struct tx_fixture f;
static struct scratch dir;
static struct blockstore *store;

static void open_store(void)
{
    const struct blockstore_options options = {.dir = dir.path, .first_segment = 65536};
    struct err err;
    if (blockstore_open(&store, &options, &err))
        fail_msg("%s", err.message);
}

static int setup(void **state)
{
    (void)state;
    tx_fixture_begin(&f);
    scratch_make_in_memory(&dir);
    open_store();
    return store_fixture_genesis(&f, store, NULL);
}

static int teardown(void **state)
{
    (void)state;
    blockstore_close(store);
    scratch_remove(&dir);
    tx_fixture_end(&f);
    return 0;
}

static void reopen(bool from_log)
{
    blockstore_close(store);
    if (from_log)
        assert_int_equal(blockstore_forget_state(dir.path, true, NULL), 0);
    open_store();
}

static void make(struct made_block *made, const char *name)
{
    struct tx *tx = store_fixture_pod(&f, store, name, "100", NULL);
    store_fixture_make(made, &f, store, &tx, 1);
}

static void stage(const struct made_block *made, const char *record)
{
    buf_auto struct buf block = BUF_INIT;
    buf_append(&block, made->block->encoded, made->block->encoded_len);
    assert_int_equal(blockstore_put_staged(store, record, strlen(record), &block, NULL), 0);
}

static void commit(const struct made_block *made)
{
    assert_int_equal(blockstore_commit_tentative(store, made->block, &made->update, NULL), 0);
}

static void expect_staged(const char *record, const struct buf *block)
{
    buf_auto struct buf found_record = BUF_INIT, found_block = BUF_INIT;
    assert_int_equal(blockstore_get_staged(store, &found_record, &found_block, NULL), 0);
    assert_string_equal(buf_str(&found_record), record);
    assert_int_equal(found_block.len, block->len);
    assert_memory_equal(buf_str(&found_block), block->data ?: "", block->len);
}

static void expect_block(uint64_t height, const struct buf *encoded)
{
    struct block *block;
    assert_int_equal(blockstore_block_at(store, height, &block, NULL), 0);
    assert_int_equal(block->encoded_len, encoded->len);
    assert_memory_equal(block->encoded, encoded->data, encoded->len);
    block_free(block);
}

static size_t copies_in_log(const struct buf *bytes, size_t *segments)
{
    glob_t found;
    size_t count = 0;
    assert_int_equal(glob(scratch_file(&dir, "log-*.seg"), 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        buf_auto struct buf log = BUF_INIT;
        assert_int_equal(file_read(&log, found.gl_pathv[i], NULL), 0);
        const char *at = log.data, *end = log.data + log.len;
        for (; (at = memmem(at, (size_t)(end - at), bytes->data, bytes->len)); at++)
            count++;
    }
    *segments = found.gl_pathc;
    globfree(&found);
    return count;
}

/* As a voter does: two votes, and then the block. */
static void vote_and_commit(struct buf *encoded, const char *name)
{
    struct made_block made;
    make(&made, name);
    buf_append(encoded, made.block->encoded, made.block->encoded_len);
    stage(&made, "first vote");
    stage(&made, "second vote");
    commit(&made);
    made_block_free(&made);
}

static void test_a_block_is_written_once(void **state)
{
    (void)state;
    buf_auto struct buf encoded = BUF_INIT;
    size_t segments;
    vote_and_commit(&encoded, "a");
    assert_int_equal(copies_in_log(&encoded, &segments), 1);
    for (int start = 0; start < 3; start++) {
        expect_staged("second vote", &encoded);
        expect_block(1, &encoded);
        reopen(start == 1);
    }
}

static void test_a_block_that_is_not_applied(void **state)
{
    (void)state;
    buf_auto struct buf encoded = BUF_INIT, rival = BUF_INIT, none = BUF_INIT;
    struct made_block made;
    struct blockstore_head head;
    make(&made, "a");
    buf_append(&encoded, made.block->encoded, made.block->encoded_len);
    stage(&made, "vote");
    made_block_free(&made);
    reopen(true);
    expect_staged("vote", &encoded);
    assert_int_equal(blockstore_head(store, &head, NULL), 0);
    assert_int_equal(head.header.height, 0);

    vote_and_commit(&rival, "b");
    assert_int_equal(blockstore_put_record(store, "plain", 5, NULL), 0);
    reopen(true);
    expect_staged("plain", &none);
    expect_block(1, &rival);
}

/* A segment is pruned as a whole, so no record may refer to another one. */
static void test_segments_end_anywhere(void **state)
{
    (void)state;
    enum { BLOCKS = 600 };
    static struct buf encoded[BLOCKS];
    size_t segments, twice = 0;
    for (size_t i = 0; i < BLOCKS; i++) {
        mem_auto char *name = mem_printf("p%zu", i);
        vote_and_commit(&encoded[i], name);
    }
    reopen(true);
    for (size_t i = 0; i < BLOCKS; i++) {
        expect_block(i + 1, &encoded[i]);
        twice += copies_in_log(&encoded[i], &segments) - 1;
        buf_free(&encoded[i]);
    }
    assert_true(segments > 2);
    assert_in_range(twice, 0, segments - 1);
}

static void test_earlier_releases_are_kept_out(void **state)
{
    (void)state;
    buf_auto struct buf encoded = BUF_INIT;
    struct stat st;
    assert_int_equal(blockstore_put_record(store, "plain", 5, NULL), 0);
    assert_int_equal(stat(scratch_file(&dir, "ready"), &st), -1);
    vote_and_commit(&encoded, "a");
    reopen(false);
    assert_int_equal(stat(scratch_file(&dir, "ready"), &st), 0);
    assert_true(S_ISREG(st.st_mode));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_block_is_written_once, setup, teardown),
    cmocka_unit_test_setup_teardown(test_a_block_that_is_not_applied, setup, teardown),
    cmocka_unit_test_setup_teardown(test_segments_end_anywhere, setup, teardown),
    cmocka_unit_test_setup_teardown(test_earlier_releases_are_kept_out, setup, teardown),
};
UNIT_MAIN(tests)
