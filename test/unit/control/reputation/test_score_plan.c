/* The score of one node over months. */
#include "json_text.h"

#include "codec/json.h"
#include "helpers/reputation.h"
#include "reputation/score_plan.h"

#define HOUR INT64_C(3600)
#define MONTH (720 * HOUR)

static struct {
    json_t *reputation;
    int64_t now_s, job_s, breach_s;
    const char *key;
    bool down;
} world;

/* One sample after so many seconds. Returns whether it is written. */
static bool step(int64_t seconds)
{
    json_auto_t *members = jq("{'a':{'key':'%s','reachable':%s}}", world.key, world.down ? "false" : "true");
    json_auto_t *jobs = jq("{'a':%lld}", (long long)world.job_s),
                *breaches = jq("{'a':%lld}", (long long)world.breach_s);
    world.now_s += seconds;
    json_t *next =
        reputation_next(world.reputation, &(struct reputation_facts){members, jobs, breaches, world.now_s});
    if (next) {
        json_decref(world.reputation);
        world.reputation = next;
    }
    return next;
}

static void run(int64_t seconds)
{
    for (; seconds > 0; seconds -= HOUR)
        assert_true(step(HOUR));
}

static int64_t field(const char *name)
{
    return json_int_or(0, reputation_of_node(world.reputation, "a", NULL), name);
}

static void begin(void **state)
{
    (void)state;
    json_decref(world.reputation);
    world = (typeof(world)){.reputation = json_object(), .now_s = 600 * MONTH, .key = "01"};
    assert_true(step(0));
    assert_int_equal(field("score"), REPUTATION_NEW_SCORE);
}

static void test_an_outage_counts_between_two_writes(void **state)
{
    begin(state);
    assert_false(step(HOUR - 60));
    assert_true(step(60));
    world.down = true;
    assert_true(step(60));
    assert_false(step(60));
    world.down = false;
    assert_true(step(1740));
    assert_int_equal(field("reachableSeconds"), 3660);
    assert_int_equal(field("unreachableSeconds"), 1800);
    assert_int_equal(field("score"), 337 + 150);
}

static void test_totals_halve_each_month(void **state)
{
    begin(state);
    world.job_s = world.breach_s = world.now_s;
    world.down = true;
    assert_true(step(0));
    assert_int_equal(field("score"), 500 + 5 - 25);
    world.down = false;
    run(MONTH);
    assert_in_range(field("microJobs"), 499970, 500000);
    assert_in_range(field("unreachableSeconds"), 1770, 1800);
    run(MONTH);
    assert_in_range(field("microBreaches"), 249970, 250000);
    run(10 * MONTH);
    assert_int_equal(field("score"), 692 + 150);
}

static void test_a_flood_counts_once_an_hour(void **state)
{
    begin(state);
    world.job_s = world.now_s - 1; /* before the record began */
    assert_false(step(0));
    for (int minute = 0; minute < 40 * 60; minute++) {
        world.job_s = world.breach_s = world.now_s;
        step(60);
        if (minute == 119)
            assert_int_equal(field("microJobs"), 2 * REPUTATION_MICRO);
    }
    assert_int_equal(field("workPoints"), 150);
    assert_int_equal(field("objectivePoints"), 0);
}

static void test_clock_jumps(void **state)
{
    begin(state);
    world.job_s = world.now_s + 100 * MONTH;
    assert_true(step(100 * MONTH));
    assert_true(step(-100 * MONTH));
    assert_int_equal(field("reachableSeconds"), HOUR + 120);
    world.job_s = world.now_s + HOUR;
    run(HOUR);
    assert_int_equal(field("microJobs"), 2 * REPUTATION_MICRO);
}

static void test_a_replaced_node_begins_anew(void **state)
{
    begin(state);
    world.down = true;
    run(MONTH);
    assert_in_range(field("score"), 150, 160);
    world.key = "02";
    assert_true(step(1));
    assert_int_equal(field("score"), REPUTATION_NEW_SCORE);
}

static void test_absurd_totals(void **state)
{
    begin(state);
    json_object_update_new(
        reputation_of_node(world.reputation, "a", NULL),
        jq("{'reachableSeconds':9223372036854775807,'unreachableSeconds':-5,'microBreaches':-9000000}"));
    run(48 * HOUR);
    assert_int_equal(field("score"), 699 + 150);
}

static void test_which_pods_count(void **state)
{
    (void)state;
    static const struct {
        const char *listed, *owner, *phase;
        int64_t now_s, expected;
    } cases[] = {
        {"shop", "Job", "Succeeded", HOUR, HOUR}, {"*", "Job", "Succeeded", HOUR, HOUR},
        {"other", "Job", "Succeeded", HOUR, 0},   {"shop", "Job", "Failed", HOUR, 0},
        {"shop", "Node", "Succeeded", HOUR, 0},   {"shop", "Job", "Succeeded", 0, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_auto_t *latest = json_object(), *listed = jq("['%s']", cases[i].listed);
        json_auto_t *pod =
            jq("{'metadata':{'namespace':'shop','ownerReferences':[{'kind':'%s','controller':true}]},"
               "'spec':{'nodeName':'a'},'status':{'phase':'%s','containerStatuses':"
               "[{'state':{'terminated':{'finishedAt':'1970-01-01T01:00:00Z'}}}]}}",
               cases[i].owner, cases[i].phase);
        reputation_note_pod(latest, listed, pod, cases[i].now_s);
        assert_int_equal(json_int_or(0, latest, "a"), cases[i].expected);
    }
}

static void test_which_breaches_count(void **state)
{
    (void)state;
    json_auto_t *latest = json_object(), *shop = jq("['shop']"), *other = jq("['other']"),
                *expected = jq("{'a':60}");
    json_auto_t *objective =
        jq("{'metadata':{'namespace':'shop'},'status':{'record':{'changes':["
           "{'slot':60,'values':[0],'nodes':['a']},{'slot':120,'values':[1],'nodes':['b']}]}}}");
    reputation_note_objective(latest, other, objective, HOUR);
    assert_int_equal(json_object_size(latest), 0);
    reputation_note_objective(latest, shop, objective, HOUR);
    assert_true(json_equal(latest, expected));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_an_outage_counts_between_two_writes),
    cmocka_unit_test(test_totals_halve_each_month),
    cmocka_unit_test(test_a_flood_counts_once_an_hour),
    cmocka_unit_test(test_clock_jumps),
    cmocka_unit_test(test_a_replaced_node_begins_anew),
    cmocka_unit_test(test_absurd_totals),
    cmocka_unit_test(test_which_pods_count),
    cmocka_unit_test(test_which_breaches_count),
};
UNIT_MAIN(tests)
