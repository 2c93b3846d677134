#include "json_text.h"

#include "aggregator/offers.h"
#include "codec/json.h"

#define OFFER(group, version, of_group, of_version)                                          \
    "{'spec':{'group':'" group "','version':'" version "','groupPriorityMinimum':" #of_group \
    ",'versionPriority':" #of_version "}"

static void test_priorities(void **state)
{
    (void)state;
    json_auto_t *list = jq("{'groups':[{'name':'own'}]}");
    json_auto_t *offers =
        jq("[%s},%s},%s}]", OFFER("a", "v1", 5, 1), OFFER("b", "v2", 9, 1), OFFER("b", "v1", 1, 2));
    offers_add(list, OFFERS_GROUP_LIST, offers);
    const json_t *groups = json_at(list, "groups");
    assert_int_equal(json_array_size(groups), 3);
    assert_string_equal(json_str(json_array_get(groups, 1), "preferredVersion", "groupVersion"), "b/v1");
}

/* As Calico has it: "ippools" are those of its server, not those of the definitions behind that. */
static void test_place_among_groups(void **state)
{
    (void)state;
    static const char *const wanted[] = {"top", "apps", "high", "next", "custom", "low"};
    json_auto_t *list = jq("{'groups':[{'name':'apps'},{'name':'custom'}]}");
    json_auto_t *offers =
        jq("[%s},%s},%s},%s},%s}]", OFFER("low", "v1", 100, 1), OFFER("next", "v1", 1200, 1),
           OFFER("high", "v1", 1500, 1), OFFER("high", "v2", 1, 1), OFFER("top", "v1", 20000, 1));
    offers_add(list, OFFERS_GROUP_LIST, offers);
    const json_t *groups = json_at(list, "groups");
    assert_int_equal(json_array_size(groups), sizeof(wanted) / sizeof(*wanted));
    for (size_t i = 0; i < json_array_size(groups); i++)
        assert_string_equal(json_str(json_array_get(groups, i), "name"), wanted[i]);
}

static void test_a_group_that_has_definitions_too(void **state)
{
    (void)state;
    static const char *const wanted[] = {"v1alpha1", "v2", "v1", "v1beta1", "v3"};
    json_auto_t *list = jq("{'groups':[{'name':'custom'},{'name':'both','versions':[{'version':'v1'}]}]}");
    json_auto_t *offers = jq("[%s},%s},%s},%s}]", OFFER("both", "v3", 1, 50), OFFER("both", "v2", 1, 100),
                             OFFER("both", "v1beta1", 1, 100), OFFER("both", "v1alpha1", 2000, 200));
    offers_add(list, OFFERS_GROUP_LIST, offers);
    const json_t *group = json_array_get(json_at(list, "groups"), 0), *versions = json_at(group, "versions");
    assert_int_equal(json_array_size(versions), sizeof(wanted) / sizeof(*wanted));
    for (size_t i = 0; i < json_array_size(versions); i++)
        assert_string_equal(json_str(json_array_get(versions, i), "version"), wanted[i]);
    assert_string_equal(json_str(group, "preferredVersion", "version"), "v1alpha1");
}

static void test_an_offer_takes_the_place_of_what_is_there(void **state)
{
    (void)state;
    json_auto_t *list =
        jq("{'items':[{'metadata':{'name':'a'},'versions':[{'version':'v1','resources':[{}]}]}]}");
    json_auto_t *offers = jq("[%s},%s,'resources':[{'name':'x/scale','kind':'Scale','group':'g'},"
                             "{'name':'x','kind':'X','verbs':['get']}]}]",
                             OFFER("a", "v1", 1, 1), OFFER("a", "v2", 1, 1));
    json_auto_t *wanted =
        jq("[{'metadata':{'name':'a'},'versions':[{'version':'v1','freshness':'Stale'},"
           "{'version':'v2','freshness':'Current','resources':[{'resource':'x','scope':'Cluster',"
           "'singularResource':'','verbs':['get'],'responseKind':{'group':'a','version':'v2','kind':'X'},"
           "'subresources':[{'subresource':'scale',"
           "'responseKind':{'group':'g','version':'v2','kind':'Scale'}}]}]}]}]");
    offers_add(list, OFFERS_DISCOVERY_LIST, offers);
    assert_true(json_equal(json_at(list, "items"), wanted));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_priorities),
    cmocka_unit_test(test_place_among_groups),
    cmocka_unit_test(test_a_group_that_has_definitions_too),
    cmocka_unit_test(test_an_offer_takes_the_place_of_what_is_there),
};
UNIT_MAIN(tests)
