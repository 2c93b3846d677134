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
    assert_false(stall_update(&unconfigured, status, 1000, 2 * STALL_US));
    return stall_update(stall, status, 1001, now_us);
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

static bool hangs_with(const char *flags, int awaiting_peer)
{
    mem_auto char *status =
        mem_printf("version: 8.4.11 (api:1/proto:86-101)\n"
                   "1001: cs:StandAlone ro:Primary/Unknown ds:Diskless/DUnknown   %s\n"
                   "    ns:56464 nr:0 dw:53392 dr:366926 al:21 bm:0 lo:0 pe:%d ua:0 ap:1 ep:1 wo:f oos:0\n",
                   flags, awaiting_peer);
    struct stall stall = {0};
    assert_false(stall_update(&stall, status, 1001, 1));
    return stall_update(&stall, status, 1001, 1 + STALL_US);
}

static void test_a_request_that_waits_for_nothing_hangs(void **state)
{
    (void)state;
    assert_true(hangs_with("r-----", 0));
    assert_false(hangs_with("r-----", 1));
    assert_false(hangs_with("s-----", 0));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_it_hangs_only_with_requests_and_without_progress),
    cmocka_unit_test(test_a_request_that_waits_for_nothing_hangs),
};
UNIT_MAIN(tests)
