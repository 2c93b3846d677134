/* Which labels katena changes, and which it leaves to others. */
#include "json_text.h"

#include "codec/json.h"
#include "hardware/label_plan.h"

#define LABEL(name, value) "'" HARDWARE_PREFIX name "':" value
#define RECORD(value) "'" HARDWARE_ANNOTATION "':" value

/* changes NULL: nothing is written. */
static void check(const char *labels, const char *annotations, const char *found, const char *changes,
                  const char *record)
{
    static const char form[] = "{'metadata':{'resourceVersion':'7','labels':{%s},'annotations':{%s}}}";
    json_auto_t *node = jq(form, labels, annotations), *hardware = jq("{%s}", found);
    json_auto_t *patch = hardware_label_patch(node, hardware),
                *expected = changes ? jq(form, changes, record) : NULL;
    assert_true(expected ? json_equal(patch, expected) : !patch);
}

static void test_labels_follow_the_hardware(void **state)
{
    (void)state;
    check("", "", "", NULL, NULL);
    check("", "", "'b':'','a':'1'", LABEL("a", "'1',") LABEL("b", "''"), RECORD("'a=1,b='"));
    check(LABEL("a", "'1'"), RECORD("'a=1'"), "'a':'1'", NULL, NULL);
    check(LABEL("a", "'1'"), RECORD("'a=1'"), "'a':'2'", LABEL("a", "'2'"), RECORD("'a=2'"));
    check(LABEL("a", "'1'"), RECORD("'a=1'"), "", LABEL("a", "null"), RECORD("null"));
    check("", RECORD("'a=1'"), "'a':'1'", LABEL("a", "'1'"), RECORD("'a=1'"));
}

static void test_labels_of_users_stay(void **state)
{
    (void)state;
    check(LABEL("a", "'1'"), "", "'a':'1'", NULL, NULL);
    check(LABEL("a", "'mine'"), "", "", NULL, NULL);
    check(LABEL("a", "'mine'"), RECORD("'a=1'"), "'a':'1'", "", RECORD("null"));
    check(LABEL("a", "'mine'"), RECORD("'a=1'"), "", "", RECORD("null"));
    check("'zone':'1'", RECORD("'zone=1,,='"), "", "", RECORD("null"));
}

static void test_labels_of_nfd_stay(void **state)
{
    (void)state;
    check(LABEL("a", "'1'"), RECORD("'a=1',") "'nfd.node.kubernetes.io/feature-labels':'x,a'", "", "",
          RECORD("null"));
    check("", "'gpu.nfd.node.kubernetes.io/feature-labels':'a'", "'a':'1'", NULL, NULL);
}

static bool stays(json_t *missing, bool present, int64_t now_s)
{
    json_auto_t *node =
        jq("{'metadata':{'labels':{%s},'annotations':{%s}}}", LABEL("a", "'1'"), RECORD("'a=1'"));
    json_auto_t *found = present ? jq("{'a':'1'}") : json_object();
    hardware_keep_missing(found, missing, node, now_s * 1000000);
    json_auto_t *patch = hardware_label_patch(node, found);
    return !patch;
}

static void test_a_label_goes_after_a_minute_of_absence(void **state)
{
    (void)state;
    json_auto_t *missing = json_object();
    assert_true(stays(missing, false, 100));
    assert_true(stays(missing, true, 110));
    assert_true(stays(missing, false, 200));
    assert_true(stays(missing, false, 259));
    assert_false(stays(missing, false, 260));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_labels_follow_the_hardware),
    cmocka_unit_test(test_labels_of_users_stay),
    cmocka_unit_test(test_labels_of_nfd_stay),
    cmocka_unit_test(test_a_label_goes_after_a_minute_of_absence),
};
UNIT_MAIN(tests)
