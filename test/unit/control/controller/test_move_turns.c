/* Which Moves of a drain wait for others, and which of a pod are kept. */
#include "json_text.h"
#include "unit.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/node/move_plan.h"

#define CREATED "2026-01-01T00:00:00Z"

/* One more than may go at once. The first in the list, "0", is the last in line. */
static json_t *drain(void)
{
    json_t *moves = json_array();
    for (int i = 0; i <= MOVE_AT_ONCE; i++)
        json_array_append_new(
            moves, jq("{'metadata':{'uid':'%d','resourceVersion':'%d','creationTimestamp':'%s',"
                      "'labels':{'%s':'x'}},'status':{'phase':'Pending','mode':'Memory','from':'a'}}",
                      i, 10 - i, CREATED, MOVE_EVICTED));
    return moves;
}

static void test_the_last_waits_for_a_while(void **state)
{
    (void)state;
    json_auto_t *moves = drain();
    int64_t now_us = kube_time(CREATED);
    assert_int_equal(move_wait_us(moves, "0", now_us), MOVE_TURN_US);
    assert_int_equal(move_wait_us(moves, "1", now_us), 0);
    assert_int_equal(move_wait_us(moves, "0", now_us + MOVE_TURN_US + 1), 0);
    json_set_str(json_at(json_array_get(moves, 0), "status"), "phase", "Saving");
    assert_int_equal(move_wait_us(moves, "0", now_us), 0);
    assert_int_equal(move_wait_us(moves, "1", now_us), MOVE_TURN_US);
}

static void test_who_holds_nobody_up(void **state)
{
    (void)state;
    static const char *const changes[][2] = {{"phase", "Failed"}, {"from", "b"}, {"mode", "Files"}};
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
        json_auto_t *moves = drain();
        json_set_str(json_at(json_array_get(moves, 1), "status"), changes[i][0], changes[i][1]);
        assert_int_equal(move_wait_us(moves, "0", kube_time(CREATED)), 0);
    }
}

static void test_only_the_newest_successes_stay(void **state)
{
    (void)state;
    json_auto_t *moves = jq("[{'metadata':{'resourceVersion':'1'},'status':{'phase':'Failed'}},"
                            "{'metadata':{'resourceVersion':'999'},'status':{'phase':'Pending'}}]");
    for (int version = 9; version <= 9 + MOVE_KEPT_MAX; version++)
        json_array_append_new(
            moves, jq("{'metadata':{'resourceVersion':'%d'},'status':{'phase':'Succeeded'}}", version));
    for (size_t i = 0; i < json_array_size(moves); i++)
        assert_int_equal(move_outnumbered(moves, json_array_get(moves, i)), i == 2);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_last_waits_for_a_while),
    cmocka_unit_test(test_who_holds_nobody_up),
    cmocka_unit_test(test_only_the_newest_successes_stay),
};

UNIT_MAIN(tests)
