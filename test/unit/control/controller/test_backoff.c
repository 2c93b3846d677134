/* What fails again and again is tried more and more rarely. */
#include "unit.h"

#include "controller/backoff.h"

#define SECOND 1000000LL

static void test_waits_double(void **state)
{
    (void)state;
    struct backoffs d;
    backoffs_init(&d);
    int64_t now = 1000 * SECOND;
    assert_int_equal(backoffs_ask(&d, "a", now), 0);
    assert_int_equal(backoffs_ask(&d, "a", now), SECOND);
    assert_int_equal(backoffs_ask(&d, "b", now), 0);
    now += SECOND;
    assert_int_equal(backoffs_ask(&d, "a", now), 0);
    assert_int_equal(backoffs_ask(&d, "a", now + SECOND / 2), SECOND * 3 / 2);
    for (int i = 0; i < 20; i++)
        now += backoffs_ask(&d, "a", now);
    assert_int_equal(backoffs_ask(&d, "a", now), 900 * SECOND);
    assert_int_equal(backoffs_ask(&d, "a", now + 2000 * SECOND), 0);
    assert_int_equal(backoffs_ask(&d, "a", now + 2000 * SECOND), SECOND);
    assert_int_equal(json_object_size(d.items), 1);
    backoffs_free(&d);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(test_waits_double)};
UNIT_MAIN(tests)
