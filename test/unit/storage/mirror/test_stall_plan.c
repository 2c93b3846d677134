/* When the disk of a replica counts as hanging. */
#include "unit.h"

#include "base/mem.h"
#include "mirror/stall_plan.h"

/* The other devices have requests, and make no progress. */
static bool look(struct stall *stall, int written, int pending, int64_t now_us)
{
    mem_auto char *status =
        mem_printf("version: 8.4.11 (api:1/proto:86-101)\n"
                   "1000: cs:Unconfigured\n"
                   "11001: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                   "    ns:0 nr:0 dw:8 dr:0 al:0 bm:0 lo:5 pe:0 ua:0 ap:5 ep:1 wo:f oos:0\n"
                   "1001: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
                   "    ns:0 nr:0 dw:%d dr:4 al:1 bm:0 lo:%d pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n",
                   written, pending);
    struct stall unconfigured = {8, 1};
    assert_false(stall_update(&unconfigured, &(struct stall_view){status, 1000, 1, 0, 2 * STALL_US}));
    return stall_update(stall, &(struct stall_view){status, 1001, .now_us = now_us});
}

static void test_it_hangs_only_with_requests_and_without_progress(void **state)
{
    (void)state;
    struct stall stall = {0};
    assert_false(look(&stall, 8, 0, STALL_US));
    assert_false(look(&stall, 8, 0, 2 * STALL_US)); /* idle */
    assert_false(look(&stall, 8, 3, 3 * STALL_US));
    assert_false(look(&stall, 12, 3, 4 * STALL_US)); /* slow */
    assert_false(look(&stall, 12, 9, 5 * STALL_US - 1));
    assert_true(look(&stall, 12, 9, 5 * STALL_US));
    assert_false(look(&stall, 16, 8, 6 * STALL_US));
}

struct state {
    const char *connection, *flags;
    int awaiting_peer, in_drbd;
    uint64_t above_drbd, completed_meanwhile;
};

static bool hangs_with(struct state s)
{
    mem_auto char *status =
        mem_printf("version: 8.4.11 (api:1/proto:86-101)\n"
                   "1001: cs:%s ro:Primary/Unknown ds:UpToDate/DUnknown   %s\n"
                   "    ns:56464 nr:0 dw:53392 dr:366926 al:21 bm:0 lo:0 pe:%d ua:0 ap:%d ep:1 wo:f oos:0\n",
                   s.connection ?: "StandAlone", s.flags ?: "r-----", s.awaiting_peer, s.in_drbd);
    struct stall stall = {0};
    assert_false(stall_update(&stall, &(struct stall_view){status, 1001, s.above_drbd, 0, 1}));
    return stall_update(
        &stall, &(struct stall_view){status, 1001, s.above_drbd, s.completed_meanwhile, 1 + STALL_US});
}

static void test_a_request_that_waits_for_nothing_hangs(void **state)
{
    (void)state;
    assert_true(hangs_with((struct state){.in_drbd = 1}));
    assert_false(hangs_with((struct state){.in_drbd = 1, .awaiting_peer = 1}));
    assert_false(hangs_with((struct state){.in_drbd = 1, .flags = "s-----"}));
}

static void test_a_flush_that_bypasses_drbd_hangs(void **state)
{
    (void)state;
    assert_true(hangs_with((struct state){.above_drbd = 1}));
    assert_false(hangs_with((struct state){.above_drbd = 1, .completed_meanwhile = 1}));
    assert_false(hangs_with((struct state){.above_drbd = 1, .flags = "s-----"}));
    assert_false(hangs_with((struct state){.above_drbd = 1, .connection = "WFBitMapS"}));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_it_hangs_only_with_requests_and_without_progress),
    cmocka_unit_test(test_a_request_that_waits_for_nothing_hangs),
    cmocka_unit_test(test_a_flush_that_bypasses_drbd_hangs),
};
UNIT_MAIN(tests)
