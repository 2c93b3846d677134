/* The pure parts of merge reports: when there is one, what ran twice, and how nodes' parts are joined. */
#include "json_text.h"

#include "merge/report/report_internal.h"

#define SECOND INT64_C(1000000)

static void assert_json(const json_t *value, const char *expected)
{
    json_auto_t *wanted = jq("%s", expected);
    if (!json_equal(value, wanted))
        fail_msg("%s is not %s", json_dumps(value, JSON_ENCODE_ANY), expected);
}

/* ---- contact ---- */

/* live: which of the nodes a (this one), b and c. */
static void observe(struct contact *c, const char *live, int64_t now_s)
{
    struct ledger_validator members[3] = {{.name = "a", .self = true}, {.name = "b"}, {.name = "c"}};
    for (uint8_t i = 0; i < 3; i++) {
        members[i].key[0] = i;
        members[i].live = strstr(live, members[i].name);
    }
    contact_observe(c, members, 3, false, now_s * SECOND);
}

static void test_a_short_fork_is_no_partition(void **state)
{
    (void)state;
    struct contact c;
    contact_init(&c, 100 * SECOND);
    observe(&c, "a", 100);
    observe(&c, "abc", 102);
    assert_false(contact_was_partition(&c, 101 * SECOND, 103 * SECOND)); /* it has just started */
    observe(&c, "ab", 200);
    assert_false(contact_was_partition(&c, 300 * SECOND, 301 * SECOND)); /* c is down */
    observe(&c, "abc", 400);
    assert_false(contact_was_partition(&c, 401 * SECOND, 402 * SECOND));
    assert_true(contact_was_partition(&c, 399 * SECOND, 400 * SECOND));
    contact_free(&c);
}

static void test_the_sides_of_a_partition(void **state)
{
    (void)state;
    struct contact c;
    json_auto_t *side = json_object(), *others = json_object();
    contact_init(&c, 100 * SECOND);
    observe(&c, "abc", 100);
    observe(&c, "ab", 200);
    observe(&c, "abc", 900);
    assert_int_equal(contact_lost_at(&c, 240 * SECOND), 200 * SECOND);
    assert_int_equal(contact_returned_since(&c, 240 * SECOND), 900 * SECOND);
    contact_sides(&c, 240 * SECOND, 901 * SECOND, side, others);
    assert_json(side, "{'a':true,'b':true}");
    assert_json(others, "{'c':true}");
    contact_free(&c);
}

static void test_a_partition_without_orphans(void **state)
{
    (void)state;
    static const uint8_t a[TX_KEY_SIZE] = {0}, b[TX_KEY_SIZE] = {1}, third[TX_KEY_SIZE] = {2};
    struct contact c;
    contact_init(&c, 100 * SECOND);
    observe(&c, "a", 100);
    observe(&c, "abc", 115); /* a slow start */
    observe(&c, "ab", 200);
    observe(&c, "abc", 205);
    assert_int_equal(contact_long_absence(&c, 0), 0);
    observe(&c, "ab", 300);
    assert_int_equal(contact_long_absence(&c, 0), 0);
    observe(&c, "abc", 900);
    assert_int_equal(contact_long_absence(&c, 899 * SECOND), 300 * SECOND);
    assert_int_equal(contact_long_absence(&c, 900 * SECOND), 0);
    assert_int_equal(contact_was_apart(&c, third, 340 * SECOND, 0), 900 * SECOND);
    assert_int_equal(contact_was_apart(&c, third, 898 * SECOND, 0), 0); /* it has restarted */
    assert_int_equal(contact_was_apart(&c, a, 340 * SECOND, 0), 0);
    assert_int_equal(contact_was_apart(&c, b, 340 * SECOND, 0), 0);
    contact_free(&c);
}

/* ---- what ran twice ---- */

static void note(json_t *facts, struct resource_key key, enum replay_verb verb, json_t *base, json_t *object,
                 int64_t time_s)
{
    const struct tx_output output = {.key = key};
    const struct orphan_part part = {.output = &output, .verb = verb, .base = base, .orphan = object};
    side_facts_note(facts, &part, time_s * SECOND);
    json_decref(base);
    json_decref(object);
}

static void note_pod(json_t *facts, enum replay_verb verb, const char *kind, const char *name,
                     const char *node)
{
    note(
        facts, (struct resource_key){"", "pods", "n", name}, verb, NULL,
        jq("{'metadata':{'namespace':'n','name':'%s','uid':'%s%s','ownerReferences':[{'kind':'%s','name':'o',"
           "'controller':true}]},'spec':{'nodeName':'%s'},'status':{'phase':'Running'}}",
           name, name, node, kind, node),
        0);
}

static void note_lease(json_t *facts, const char *before, const char *holder, int64_t time_s)
{
    note(facts, (struct resource_key){"coordination.k8s.io", "leases", "n", "l"}, REPLAY_CHANGE,
         jq("{'spec':{'holderIdentity':'%s'}}", before),
         jq("{'metadata':{'namespace':'n','name':'l'},'spec':{'holderIdentity':'%s','leaseDurationSeconds':"
            "15}}",
            holder),
         time_s);
}

/* Of the sides with the nodes a and b. */
static void assert_twice(const json_t *at_a, const json_t *at_b, const char *expected)
{
    json_auto_t *a = jq("{'a':true}"), *b = jq("{'b':true}");
    json_auto_t *found = report_ran_twice((const json_t *[]){at_a, at_b}, (const json_t *[]){a, b});
    assert_json(found, expected);
}

static void test_a_replacement_is_a_duplicate_only_of_a_pod_out_of_reach(void **state)
{
    (void)state;
    json_auto_t *facts = json_object();
    note_pod(facts, REPLAY_DELETE, "ReplicaSet", "old", "b");
    note_pod(facts, REPLAY_CREATE, "ReplicaSet", "new", "b");
    note_pod(facts, REPLAY_DELETE, "StatefulSet", "db-0", "a");
    assert_twice(NULL, facts, "[]");
    note_pod(facts, REPLAY_CREATE, "StatefulSet", "db-0", "b");
    assert_twice(NULL, facts,
                 "[{'what':'StatefulSetPod','namespace':'n','name':'db-0','count':2,"
                 "'instances':['db-0 on a','db-0 on b']}]");
}

static void test_a_lease_has_two_holders_only_if_the_first_went_on(void **state)
{
    (void)state;
    json_auto_t *at_a = json_object(), *at_b = json_object();
    note_lease(at_a, "first", "first", 105);
    note_lease(at_b, "first", "second", 115);
    assert_twice(at_a, at_b, "[]");
    note_lease(at_a, "first", "first", 116);
    assert_twice(at_a, at_b,
                 "[{'what':'Lease','namespace':'n','name':'l','count':2,'instances':['first','second']}]");
}

/* ---- joining ---- */

static void join(json_t *report, const char *node, const char *text)
{
    json_auto_t *addition = report_new(100 * SECOND, 200 * SECOND), *more = jq("%s", text);
    json_object_update(addition, more);
    report_join(report, addition, node);
}

static void test_three_sides_and_a_witness(void **state)
{
    (void)state;
    json_auto_t *report = json_object();
    join(report, "c",
         "{'sides':[{'nodes':['a','b'],'prevailed':true},{'nodes':['c']}],'reachedWitness':['c']}");
    join(report, "b", "{'sides':[{'nodes':['a','c'],'prevailed':true},{'nodes':['b']}]}");
    join(report, "", "{'reachedWitness':['a']}");
    assert_json(json_at(report, "sides"), "[{'nodes':['a'],'prevailed':true,'byWitness':true},"
                                          "{'nodes':['c'],'prevailed':false,'byWitness':true},"
                                          "{'nodes':['b'],'prevailed':false,'byWitness':false}]");
}

static void test_a_node_has_the_last_word_on_its_writes(void **state)
{
    (void)state;
    json_auto_t *report = json_object();
    join(report, "a", "{'writes':[{'node':'a','mergedOmitted':1},{'node':'b','mergedOmitted':1}]}");
    join(report, "b", "{'writes':[{'node':'a','mergedOmitted':2},{'node':'b','mergedOmitted':2}]}");
    assert_json(json_at(report, "writes"), "[{'node':'a','mergedOmitted':1},{'node':'b','mergedOmitted':2}]");
}

static void test_each_side_adds_what_ran_twice(void **state)
{
    (void)state;
    json_auto_t *report = json_object();
    for (int again = 0; again < 2; again++) {
        join(report, "b", "{'ranTwice':[{'what':'Replicas','count':2,'instances':['a','b']}]}");
        join(report, "c", "{'ranTwice':[{'what':'Replicas','count':2,'instances':['a','c']}]}");
    }
    assert_json(json_at(report, "ranTwice"), "[{'what':'Replicas','count':3,'instances':['a','b','c']}]");
    for (int again = 0; again < 2; again++)
        join(report, "d",
             "{'ranTwice':[{'what':'Replicas','count':8,'instances':['a','1','2','3','4','5','6','7']}]}");
    assert_json(json_at(report, "ranTwice"),
                "[{'what':'Replicas','count':10,'instances':['a','b','c','1','2','3','4','5']}]");
}

static void test_a_report_is_bounded(void **state)
{
    (void)state;
    json_auto_t *report = json_object(), *addition = report_new(100 * SECOND, 200 * SECOND);
    for (int i = 0; i < 150; i++) {
        json_t *writes = jq("{'node':'%d','notReplayed':[]}", i);
        for (int k = 0; k < REPORT_STEPS_MAX; k++)
            json_array_append_new(json_at(writes, "notReplayed"), json_object());
        json_array_append_new(json_array_ensure(addition, "writes"), writes);
        json_array_append_new(json_array_ensure(addition, "ranTwice"), jq("{'what':'Job','name':'%d'}", i));
    }
    report_join(report, addition, "");
    const json_t *first = json_array_get(json_at(report, "writes"), 0);
    assert_int_equal(json_array_size(json_at(report, "writes")), 32);
    assert_int_equal(json_array_size(json_at(first, "notReplayed")), 12);
    assert_int_equal(json_int_or(0, first, "notReplayedOmitted"), 88);
    assert_int_equal(json_int_or(0, report, "ranTwiceOmitted"), 50);
    assert_true(json_bool_at(report, "incomplete"));
}

static void test_a_later_partition_is_another_merge(void **state)
{
    (void)state;
    json_auto_t *first = report_new(100 * SECOND, 200 * SECOND),
                *same = report_new(103 * SECOND, 210 * SECOND);
    json_auto_t *next = report_new(203 * SECOND, 206 * SECOND),
                *longer = report_new(90 * SECOND, 900 * SECOND);
    assert_true(report_is_same_merge(first, same));
    assert_false(report_is_same_merge(first, next) || report_is_same_merge(first, longer));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_short_fork_is_no_partition),
    cmocka_unit_test(test_the_sides_of_a_partition),
    cmocka_unit_test(test_a_partition_without_orphans),
    cmocka_unit_test(test_a_replacement_is_a_duplicate_only_of_a_pod_out_of_reach),
    cmocka_unit_test(test_a_lease_has_two_holders_only_if_the_first_went_on),
    cmocka_unit_test(test_three_sides_and_a_witness),
    cmocka_unit_test(test_a_node_has_the_last_word_on_its_writes),
    cmocka_unit_test(test_each_side_adds_what_ran_twice),
    cmocka_unit_test(test_a_report_is_bounded),
    cmocka_unit_test(test_a_later_partition_is_another_merge),
};

UNIT_MAIN(tests)
