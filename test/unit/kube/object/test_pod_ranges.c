/* Several pod ranges: which may follow, and the positions of nodes in them. */
#include "unit.h"

#include "object/pod_ranges.h"

#define DUAL "10.42.0.0/16,fd00:42::/48"

static void test_which_range_may_follow(void **state)
{
    static const struct {
        const char *ranges, *next;
        int code;
    } cases[] = {
        {"10.42.0.0/16", "10.44.0.0/14", 0},
        {"10.42.0.0/16", "10.42.0.0/16", ERR_EXISTS},
        {"10.42.0.0/16", "10.42.7.0/24", ERR_INVALID},
        {"10.42.0.0/16", "10.0.0.0/8", ERR_INVALID},
        {"10.42.0.0/16 10.44.0.0/14", "10.45.0.0/16", ERR_INVALID},
        {"10.42.0.0/16", "10.45.0.0/14", ERR_INVALID},
        {"10.42.0.0/16", "10.44.0.0/25", ERR_INVALID},
        {"10.42.0.0/16", "127.1.0.0/16", ERR_INVALID},
        {"10.42.0.0/16", "fd00:44::/56", ERR_INVALID},
        {"10.42.0.0/16", "10.44.0.0/16 10.45.0.0/16", ERR_INVALID},
        {"10.42.0.0/16", "", ERR_INVALID},
        {DUAL, "10.44.0.0/14,fd00:44::/54", 0},
        {DUAL, "10.44.0.0/14", ERR_INVALID},
        {DUAL, "fd00:44::/54,10.44.0.0/14", ERR_INVALID},
        {DUAL, "10.44.0.0/14,fd00:42::/54", ERR_INVALID},
    };
    struct pod_ranges ranges;
    struct ip_pair next;
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_true(pod_ranges_parse(&ranges, cases[i].ranges));
        if (pod_ranges_check_next(&next, &ranges, cases[i].next, NULL) != cases[i].code)
            fail_msg("%s after %s", cases[i].next, cases[i].ranges);
    }
}

static void test_the_number_of_ranges_is_limited(void **state)
{
    struct pod_ranges ranges;
    struct ip_pair next;
    (void)state;
    assert_true(pod_ranges_parse(&ranges, "10.42.0.0/16"));
    while (ranges.count < POD_RANGES_MAX)
        ranges.items[ranges.count++] = ranges.items[0];
    assert_int_equal(pod_ranges_check_next(&next, &ranges, "10.44.0.0/16", NULL), ERR_INVALID);
}

static uint64_t index_of(const char *pod_cidr)
{
    struct pod_ranges ranges;
    struct ip network;
    assert_true(pod_ranges_parse(&ranges, DUAL " 10.44.0.0/14,fd00:44::/54"));
    assert_true(ip_parse_network(&network, pod_cidr));
    return pod_ranges_index(&ranges, &network);
}

static void test_both_families_of_a_node_have_one_position(void **state)
{
    (void)state;
    assert_int_equal(index_of("10.42.3.0/24"), 3);
    assert_int_equal(index_of("10.44.3.0/24"), 259);
    assert_int_equal(index_of("fd00:44:0:3::/64"), 259);
    assert_int_equal(index_of("10.43.0.0/24"), UINT64_MAX);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_which_range_may_follow),
    cmocka_unit_test(test_the_number_of_ranges_is_limited),
    cmocka_unit_test(test_both_families_of_a_node_have_one_position),
};
UNIT_MAIN(tests)
