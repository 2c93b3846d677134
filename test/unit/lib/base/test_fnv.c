/* The published values: names of ReplicaSets and of the kernel's tables depend on them. */
#include "unit.h"

#include "base/fnv.h"

static void test_known_values(void **state)
{
    (void)state;
    assert_int_equal(fnv32("", 0), 0x811c9dc5);
    assert_int_equal(fnv32("foobar", 6), 0xbf9cf968);
    assert_int_equal(fnv64_text(FNV64_START, "foobar"), 0x85944171f73967e8);
    assert_int_equal(fnv64(fnv64_text(FNV64_START, "foo"), "bar", 3), 0x85944171f73967e8);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_known_values),
};

UNIT_MAIN(tests)
