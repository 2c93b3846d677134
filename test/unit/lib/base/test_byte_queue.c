/* Bytes that are put aside come back in their order, across the ends of slabs. */
#include "unit.h"

#include "base/byte_queue.h"
#include "base/mem.h"

#include <sys/param.h>

#define MIB ((size_t)1024 * 1024)
#define TOTAL (7 * MIB + 11)

static char *pattern(void)
{
    char *bytes = mem_alloc(TOTAL);
    for (size_t i = 0; i < TOTAL; i++)
        bytes[i] = (char)(i % 251 + i / 4093);
    return bytes;
}

static void test_bytes_come_back_in_their_order(void **state)
{
    (void)state;
    static const size_t steps[] = {4099, 256 * 1024, 3 * MIB, TOTAL};
    const size_t count = sizeof(steps) / sizeof(*steps);
    mem_auto char *bytes = pattern();
    for (size_t i = 0; i < count * count; i++) {
        size_t put = steps[i / count], take = steps[i % count];
        mem_auto char *out = mem_calloc(1, TOTAL);
        struct byte_queue queue = {0};
        for (size_t in = 0, taken = 0, n; taken < TOTAL; taken += n) {
            for (size_t more; in < MIN(taken + take, TOTAL); in += more) {
                more = MIN(put, TOTAL - in);
                byte_queue_put(&queue, bytes + in, more);
            }
            assert_in_range(queue.size, in - taken, in - taken + 4 * MIB);
            n = MIN(take, TOTAL - taken);
            byte_queue_take(&queue, out + taken, n);
        }
        assert_memory_equal(out, bytes, TOTAL);
        assert_int_equal(queue.size, 0);
    }
}

static void test_a_few_bytes_take_little_and_need_not_be_taken(void **state)
{
    (void)state;
    struct byte_queue queue = {0};
    byte_queue_put(&queue, NULL, 0);
    assert_int_equal(queue.size, 0);
    byte_queue_put(&queue, "abc", 3);
    assert_in_range(queue.size, 3, MIB / 4);
    byte_queue_free(&queue);
    assert_int_equal(queue.size, 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_bytes_come_back_in_their_order),
    cmocka_unit_test(test_a_few_bytes_take_little_and_need_not_be_taken),
};

UNIT_MAIN(tests)
