/* Several nodes apply their plans to the records of one name. */
#include "json_text.h"

#include "base/mem.h"
#include "extdns/name_plan.h"
#include "extdns/roster_plan.h"

#define ALL "{'a': true, 'b': true, 'c': true}"
#define WITHOUT_C "{'a': true, 'b': true, 'c': false}"
#define ONLY_C "{'a': false, 'b': false, 'c': true}"
#define WANTS(namespace, host) "{'namespace': '" namespace "', 'addresses': {'10.0.0." #host "': true}}"

static struct name_state name;
static json_t *listed, *values;

static json_t *keep(json_t *value)
{
    json_array_append_new(values, value);
    return value;
}

static int set_up(void **state)
{
    (void)state;
    values = json_array();
    listed = keep(json_object());
    name = (struct name_state){.name = "www.test",
                               .markers.records = keep(json_object()),
                               .addresses[IP_V4].records = keep(json_object())};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_decref(values);
    return 0;
}

/* Node a has 10.0.0.1, and so on. */
static struct zone_view view_of(const char *node, const char *members, const char *requests)
{
    bool most = strcmp(members, ONLY_C) != 0;
    return (struct zone_view){.tags = owner_tags_of("ours"),
                              .domain = "test",
                              .cluster_name = "cluster.test",
                              .ttl = 60,
                              .node = node,
                              .addresses = keep(jq("{'10.0.0.%d': true}", *node - 'a' + 1)),
                              .members = keep(jq("%s", members)),
                              .requests = keep(jq("{'www.test': [%s]}", requests)),
                              .coordinates = true,
                              .quorum = most,
                              .majority = most,
                              .stable = true};
}

static void apply(const struct dns_step *step)
{
    struct rrset *set = strcmp(step->type, "TXT") ? &name.addresses[IP_V4] : &name.markers;
    bool of_index = !strncmp(step->name, "_katena-", 8);
    if (step->operation == DNS_DELETE) {
        json_object_del(of_index ? listed : set->records, of_index ? name.name : step->data);
    } else if (step->operation == DNS_ADD && of_index) {
        json_object_set_new(listed, name.name, json_integer(0));
    } else if (step->operation == DNS_ADD) {
        set_add(set->records, step->data);
        set->ttl = step->ttl;
    }
}

/* hosts: the last digits of the name's addresses afterwards. A second plan has to be empty. */
static enum name_outcome run(struct zone_view view, const char *hosts)
{
    name_plan_auto struct name_plan plan = name_plan(&view, &name, listed);
    char got[10] = "";
    for (size_t i = 0; i < plan.update.count; i++)
        apply(&plan.update.steps[i]);
    name_plan_auto struct name_plan again = name_plan(&view, &name, listed);
    assert_int_equal(again.update.count, 0);
    const json_t *sorted = keep(set_sorted(name.addresses[IP_V4].records));
    for (size_t i = 0; i < json_array_size(sorted); i++)
        got[i] = json_string_value(json_array_get(sorted, i))[strlen("10.0.0.")];
    assert_string_equal(got, hosts);
    return plan.outcome;
}

static void test_a_foreign_record_keeps_its_ttl_and_is_never_adopted(void **state)
{
    (void)state;
    assert_int_equal(run(view_of("a", ALL, WANTS("shop", 1)), "1"), NAME_PUBLISHED);
    set_add(name.addresses[IP_V4].records, "10.0.0.9");
    name.addresses[IP_V4].ttl = 777;
    assert_int_equal(run(view_of("a", ALL, WANTS("shop", 2)), "29"), NAME_SHARED);
    run(view_of("a", ALL, WANTS("shop", 9)), "9");
    run(view_of("a", ALL, ""), "9");
    assert_int_equal(name.addresses[IP_V4].ttl, 777);
    assert_int_equal(json_object_size(name.markers.records) + json_object_size(listed), 0);
}

static void test_another_cluster_changes_nothing(void **state)
{
    (void)state;
    struct zone_view other = view_of("a", ALL, WANTS("shop", 2));
    other.tags = owner_tags_of("theirs");
    run(view_of("a", ALL, WANTS("shop", 1)), "1");
    assert_int_equal(run(other, "1"), NAME_NOT_OWNED);
    other.goal = ZONE_PURGE;
    run(other, "1");
}

static void test_an_update_requires_what_was_read(void **state)
{
    (void)state;
    struct zone_view view = view_of("a", ALL, "");
    run(view_of("a", ALL, WANTS("shop", 1)), "1");
    name_plan_auto struct name_plan plan = name_plan(&view, &name, listed);
    json_t *required = keep(json_object());
    for (size_t i = 0; i < plan.update.count; i++)
        if (plan.update.steps[i].operation == DNS_REQUIRE)
            set_add(required, plan.update.steps[i].data);
    json_object_update(name.markers.records, name.addresses[IP_V4].records);
    assert_true(json_equal(required, name.markers.records));
}

static void test_a_namespace_keeps_its_name_also_without_an_address(void **state)
{
    (void)state;
    run(view_of("a", ALL, WANTS("shop", 1)), "1");
    run(view_of("a", ALL, WANTS("older", 2) "," WANTS("shop", 1)), "1");
    run(view_of("a", ALL, WANTS("older", 2) ", {'namespace': 'shop'}"), "");
    run(view_of("a", ALL, WANTS("older", 2)), "2");
}

static void test_the_address_of_a_dead_node_goes(void **state)
{
    (void)state;
    struct zone_view early = view_of("a", WITHOUT_C, WANTS("shop", 1));
    early.stable = false;
    run(view_of("a", ALL, WANTS("shop", 3)), "3");
    run(early, "13");
    run(view_of("a", WITHOUT_C, WANTS("shop", 1)), "1");
}

static void test_the_sides_of_a_partition_keep_each_others_records(void **state)
{
    (void)state;
    run(view_of("a", ALL, WANTS("shop", 1) "," WANTS("shop", 3)), "13");
    run(view_of("c", ONLY_C, WANTS("shop", 3)), "13");
    run(view_of("a", WITHOUT_C, WANTS("shop", 2)), "23");
    run(view_of("c", ONLY_C, WANTS("shop", 4)), "24");
    assert_int_equal(run(view_of("a", WITHOUT_C, WANTS("other", 5)), "4"), NAME_HELD);
    run(view_of("a", ALL, WANTS("other", 5)), "5");
}

static void test_two_majorities_by_the_witness_keep_each_others_records(void **state)
{
    (void)state;
    struct zone_view a = view_of("a", "{'a': true, 'b': false}", WANTS("shop", 1));
    struct zone_view b = view_of("b", "{'a': false, 'b': true}", WANTS("shop", 2));
    a.quorum = b.quorum = false;
    run(a, "1");
    run(b, "12");
    run(a, "12");
    b.goal = ZONE_WITHDRAW;
    run(b, "1");
}

static void test_a_nodes_record_goes_with_its_membership(void **state)
{
    (void)state;
    name.name = "cluster.test";
    run(view_of("d", "{'d': true}", ""), "4");
    run(view_of("c", ONLY_C, ""), "34");
    run(view_of("a", WITHOUT_C, ""), "13");
    struct zone_view renamed = view_of("b", WITHOUT_C, "");
    renamed.cluster_name = "new.test";
    run(renamed, "3");
}

static void test_a_stale_node_revives_nothing(void **state)
{
    (void)state;
    struct zone_view stale = view_of("c", ONLY_C, WANTS("shop", 3) "," WANTS("shop", 9));
    stale.stale = true;
    run(stale, "");
    run(view_of("a", WITHOUT_C, WANTS("shop", 1)), "1");
    run(stale, "13");
}

static void update_roster(json_t *roster, struct zone_view view, json_t *strangers, int64_t wall_s)
{
    struct dns_update update = roster_plan(&view, roster, strangers, true, wall_s);
    for (size_t i = 0; i < update.count; i++) {
        if (update.steps[i].operation == DNS_ADD)
            set_add(roster, update.steps[i].data);
        else
            json_object_del(roster, update.steps[i].data);
    }
    dns_update_free(&update);
}

static void test_a_node_that_returns_can_withdraw_what_it_has_written(void **state)
{
    (void)state;
    run(view_of("c", ONLY_C, WANTS("shop", 3)), "3");
    struct zone_view returned = view_of("c", ALL, WANTS("shop", 3));
    returned.stable = false;
    run(returned, "3");
    returned.goal = ZONE_WITHDRAW;
    run(returned, "");
}

static void test_pins_go_when_the_heartbeat_stops(void **state)
{
    (void)state;
    struct zone_view a = view_of("a", WITHOUT_C, WANTS("shop", 1)),
                     c = view_of("c", ONLY_C, WANTS("shop", 3));
    json_t *roster = keep(json_object()), *seen = keep(json_object());
    run(c, "3");
    for (int now = 0; now < 10; now++) {
        if (now <= 5)
            update_roster(roster, c, NULL, now);
        a.silent = keep(roster_silent(&a, roster, seen, now, 3));
        run(a, now < 8 ? "13" : "1");
    }
    update_roster(roster, view_of("c", ALL, ""), NULL, 10);
    assert_int_equal(json_object_size(roster), 0);
}

static void test_a_removed_node_is_excluded_until_it_joins_again(void **state)
{
    (void)state;
    struct zone_view a = view_of("a", "{'a': true}", ""), c = view_of("c", ONLY_C, WANTS("shop", 3));
    json_t *roster = keep(json_object());
    run(c, "3");
    name_plan_auto struct name_plan plan = name_plan(&a, &name, listed);
    update_roster(roster, a, plan.strangers, 1);
    update_roster(roster, c, NULL, 2);
    assert_true(roster_excludes(&c, roster));
    update_roster(roster, view_of("a", ALL, ""), NULL, 3);
    assert_false(roster_excludes(&c, roster));
}

static void test_no_page_of_the_index_overflows(void **state)
{
    (void)state;
    int entries[NAME_INDEX_PAGES] = {0};
    for (int i = 0; i < NAME_INDEX_PAGES * 90; i++) {
        mem_auto char *host = mem_printf("%d.test", i);
        int page = name_index_page_for(listed, host);
        json_object_set_new(listed, host, json_integer(page));
        assert_in_range(++entries[page], 1, 90);
    }
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_a_foreign_record_keeps_its_ttl_and_is_never_adopted),
    CASE(test_another_cluster_changes_nothing),
    CASE(test_an_update_requires_what_was_read),
    CASE(test_a_namespace_keeps_its_name_also_without_an_address),
    CASE(test_the_address_of_a_dead_node_goes),
    CASE(test_the_sides_of_a_partition_keep_each_others_records),
    CASE(test_two_majorities_by_the_witness_keep_each_others_records),
    CASE(test_a_nodes_record_goes_with_its_membership),
    CASE(test_a_stale_node_revives_nothing),
    CASE(test_a_node_that_returns_can_withdraw_what_it_has_written),
    CASE(test_pins_go_when_the_heartbeat_stops),
    CASE(test_a_removed_node_is_excluded_until_it_joins_again),
    CASE(test_no_page_of_the_index_overflows),
};
UNIT_MAIN(tests)
