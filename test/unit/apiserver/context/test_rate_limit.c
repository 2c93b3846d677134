/* Token buckets by name. */
#include "unit.h"

#include "context/rate_limit.h"

static void test_a_client_waits_after_its_burst(void **state)
{
    (void)state;
    struct rate_limit *limit = rate_limit_new(100);
    assert_int_equal(rate_limit_charge(limit, "a", 100, 0, 1000), 0);
    assert_int_equal(rate_limit_charge(limit, "a", 30, 0, 1000), 0);
    assert_int_equal(rate_limit_charge(limit, "b", 30, 0, 1000), 0);
    assert_int_equal(rate_limit_charge(limit, "a", 30, 29, 1000), -1);
    assert_int_equal(rate_limit_charge(limit, "a", 30, 30, 1000), 30);
    assert_int_equal(rate_limit_charge(limit, "a", 30, 0, 1060), 0);
    /* A long pause saves no more than the burst. */
    assert_int_equal(rate_limit_charge(limit, "a", 500, 0, 9000), 0);
    assert_int_equal(rate_limit_charge(limit, "a", 1, 999, 9000), 400);
    rate_limit_free(limit);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_a_client_waits_after_its_burst)};
UNIT_MAIN(tests)
