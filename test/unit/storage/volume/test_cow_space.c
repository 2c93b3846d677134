/* The size of the file system in the image of a copy-on-write volume. */
#include "unit.h"

#include "volume/cow/cow_space.h"

#define MIB (UINT64_C(1) << 20)

static uint64_t plan(uint64_t size, uint64_t least, uint64_t available)
{
    return cow_space_plan(size * MIB, least * MIB, available * MIB) / MIB;
}

static void it_follows_the_free_space_of_the_host(void **state)
{
    (void)state;
    assert_int_equal(plan(64, 256, 16000), 15256);
    assert_int_equal(plan(15256, 256, 15500), 15256);
    assert_int_equal(plan(15256, 256, 17000), 15256);
    assert_int_equal(plan(15256, 256, 8000), 7756);
    assert_int_equal(plan(7756, 256, 16000), 15256);
}

static void it_never_moves_data(void **state)
{
    (void)state;
    assert_int_equal(plan(9000, 3000, 0), 3000);
    assert_int_equal(plan(3000, 3000, 0), 3000);
    assert_int_equal(plan(64, 256, 0), 256);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(it_follows_the_free_space_of_the_host),
    cmocka_unit_test(it_never_moves_data),
};

UNIT_MAIN(tests)
