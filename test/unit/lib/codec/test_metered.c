/* Which links the marks of Nodes make metered, and their limits. */
#include "unit.h"

#include "codec/metered.h"

static json_t *node(const char *name, const char *zone, const char *mark, const char *peers,
                    const char *limit)
{
    return json_pack("{s{ss s{ss* ss*} s{ss* ss*}}}", "metadata", "name", name, "labels",
                     "topology.kubernetes.io/zone", zone, METERED_LABEL, mark, "annotations", METERED_PEERS,
                     peers, METERED_LIMIT, limit);
}

static void test_either_end_marks_a_link(void **state)
{
    (void)state;
    static const struct {
        const char *zone, *mark, *peers, *other_zone;
        bool link, whole;
    } cases[] = {
        {"sea", NULL, NULL, "land", false, false},      {"sea", "false", NULL, "land", false, false},
        {"sea", "true", NULL, "sea", true, true},       {"sea", "zone", NULL, "sea", false, true},
        {"sea", "zone", NULL, "land", true, true},      {NULL, "zone", NULL, NULL, true, true},
        {NULL, NULL, "x, port", NULL, true, false},     {NULL, NULL, "port2,,zone:", NULL, false, false},
        {NULL, NULL, "zone:land", "land", true, false}, {NULL, NULL, "land,zone:port", "land", false, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *ship = node("ship", cases[i].zone, cases[i].mark, cases[i].peers, NULL);
        json_auto_t *port = node("port", cases[i].other_zone, NULL, NULL, NULL);
        assert_int_equal(metered_link(ship, port), cases[i].link);
        assert_int_equal(metered_link(port, ship), cases[i].link);
        assert_int_equal(metered_node(ship), cases[i].whole);
    }
}

static void test_the_lower_limit_applies_to_metered_links(void **state)
{
    (void)state;
    json_auto_t *ship = node("ship", NULL, "true", NULL, "1M"), *port = node("port", NULL, NULL, NULL, "64k");
    assert_int_equal(metered_rate(ship, NULL), 125000);
    assert_int_equal(metered_rate(NULL, ship), 125000);
    assert_int_equal(metered_rate(ship, port), 8000);
    assert_int_equal(metered_rate(port, NULL), 0);
}

static void test_invalid_values(void **state)
{
    (void)state;
    static const char *const limits[] = {"", "k", "0", "15k", "-1M", "1.5M", "1MB", "99999999999G"};
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++)
        assert_false(metered_limit_is_valid(limits[i]));
    assert_true(metered_limit_is_valid("999999999Gi"));
    assert_false(metered_label_is_valid("yes"));
    assert_true(metered_peers_are_valid("a.b, zone:North_1"));
    assert_false(metered_peers_are_valid("zone:"));
    assert_false(metered_peers_are_valid("zone=north"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_either_end_marks_a_link),
    cmocka_unit_test(test_the_lower_limit_applies_to_metered_links),
    cmocka_unit_test(test_invalid_values),
};
UNIT_MAIN(tests)
