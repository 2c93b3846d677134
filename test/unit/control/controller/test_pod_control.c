/* How many pods are made at once. */
#include "unit.h"

#include "controller/pod_control.h"

static void test_batches_double(void **state)
{
    (void)state;
    size_t batch = 0, left = 10;
    static const size_t expected[] = {1, 2, 4, 3};
    for (size_t i = 0; i < 4; i++) {
        batch = pods_next_batch(batch, left);
        assert_int_equal(batch, expected[i]);
        left -= batch;
    }
    assert_int_equal(left, 0);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_batches_double)};
UNIT_MAIN(tests)
