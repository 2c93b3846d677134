/* Which stretches of a forgotten chain stay. */
#include "unit.h"

#include "blockstore/retained_ids.h"

#include <string.h>

static struct retained_ids trails;
static uint64_t height;

static int setup(void **state)
{
    (void)state;
    trails.count = height = 0;
    return 0;
}

/* Blocks of three transactions, made in turn by so many producers. */
static void pass(uint32_t blocks, uint32_t producers)
{
    for (uint32_t i = 0; i < blocks; i++) {
        struct block_header header = {.height = ++height, .tx_count = 3};
        uint32_t producer = i % producers;
        memcpy(header.producer, &producer, sizeof(producer));
        retained_ids_pass(&trails, &header);
    }
}

static void expect_stretch(uint64_t from, uint64_t until)
{
    assert_false(retained_ids_cover(&trails, from - 1));
    assert_true(retained_ids_cover(&trails, from) && retained_ids_cover(&trails, until));
    assert_false(retained_ids_cover(&trails, until + 1));
}

static void test_stays_with_who_is_away(void **state)
{
    (void)state;
    static struct retained_ids read;
    buf_auto struct buf bytes = BUF_INIT;
    pass(9000, 3);
    expect_stretch(8998 - TRAIL_BEFORE, 9000);
    pass(1000, 2);
    retained_ids_encode(&bytes, &trails);
    assert_false(retained_ids_decode(&read, bytes.data, bytes.len - 1));
    assert_true(retained_ids_decode(&read, bytes.data, bytes.len));
    trails = read;
    pass(90000, 2);
    expect_stretch(9000 - TRAIL_BEFORE, 9000 + TRAIL_AFTER / 4);
    expect_stretch(99999 - TRAIL_BEFORE, 100000);
    pass(3, 3);
    assert_false(retained_ids_cover(&trails, 9000));
}

static void test_goes_with_who_is_removed(void **state)
{
    (void)state;
    const uint8_t members[2][TX_KEY_SIZE] = {{0}, {1}};
    pass(3, 3);
    pass(9000, 2);
    assert_true(retained_ids_cover(&trails, 3));
    retained_ids_keep(&trails, (const uint8_t *)members, 2);
    expect_stretch(9002 - TRAIL_BEFORE, 9003);
}

static void test_the_oldest_makes_way(void **state)
{
    (void)state;
    height = 5000;
    pass(RETAINED_IDS_MAX + 10, UINT32_MAX);
    assert_int_equal(trails.count, RETAINED_IDS_MAX);
    expect_stretch(5011 - TRAIL_BEFORE, height);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(test_stays_with_who_is_away, setup),
    cmocka_unit_test_setup(test_goes_with_who_is_removed, setup),
    cmocka_unit_test_setup(test_the_oldest_makes_way, setup),
};

UNIT_MAIN(tests)
