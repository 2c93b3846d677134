/* Which anchors and receipts are kept, and what they show. */
#include "unit.h"

#include "codec/json.h"
#include "links/anchor_plan.h"

#define HOUR_US INT64_C(3600000000)

static json_t *block_at(int height, const char *hash)
{
    return json_pack("{si ss}", "height", height, "hash", hash);
}

static void replace(json_t **list, json_t *next)
{
    json_decref(*list);
    *list = next;
}

static void test_receipts_cover_a_year_of_anchors(void **state)
{
    (void)state;
    json_auto_t *anchors = NULL, *receipts = NULL;
    for (int hour = 1; hour <= 8760; hour++) {
        json_auto_t *block = block_at(hour, "a");
        replace(&receipts, anchor_add_receipt(receipts, anchor_last(anchors), block, hour * HOUR_US));
        if (hour % 7) /* other offers are lost */
            replace(&anchors, anchor_append(anchors, block, hour * HOUR_US));
        for (size_t i = 0; hour % 97 == 0 && i < json_array_size(anchors); i++)
            assert_int_equal(anchor_judge_pruned(receipts, json_array_get(anchors, i)),
                             ANCHOR_MATCHES_RECEIPT);
    }
    assert_in_range(json_array_size(receipts), 40, 50);
    assert_int_equal(json_int_or(0, json_array_get(anchors, 0), "height"), 1);
    int64_t newest = json_int_or(0, anchor_last(anchors), "number");
    for (size_t i = 1; i < json_array_size(anchors); i++) {
        int64_t older = json_int_or(0, json_array_get(anchors, i - 1), "number");
        assert_true(json_int_or(0, json_array_get(anchors, i), "number") - older <= (newest - older) / 4 + 1);
    }
}

static void test_the_other_cluster_chooses_no_number(void **state)
{
    (void)state;
    json_auto_t *block = json_pack("{si si}", "height", 5, "number", 1000000),
                *anchors = anchor_append(NULL, block, 0);
    assert_int_equal(json_int_or(0, anchor_last(anchors), "number"), 1);
}

static void test_a_rewrite_shows_without_headers(void **state)
{
    (void)state;
    json_auto_t *offered = block_at(10, "a"), *other = block_at(10, "b"), *later = block_at(11, "a"),
                *earlier = block_at(9, "a");
    json_auto_t *receipts = anchor_add_receipt(NULL, NULL, offered, 0);
    assert_int_equal(anchor_judge_pruned(receipts, other), ANCHOR_DIFFERS);
    assert_int_equal(anchor_judge_pruned(receipts, later), ANCHOR_DIFFERS);
    assert_int_equal(anchor_judge_pruned(NULL, offered), ANCHOR_DIFFERS);
    assert_int_equal(anchor_judge_pruned(receipts, earlier), ANCHOR_UNKNOWN);
}

static void test_due_after_the_interval_or_a_clock_jump(void **state)
{
    (void)state;
    json_auto_t *block = block_at(1, "a"), *anchors = anchor_append(NULL, block, 100 * HOUR_US);
    assert_true(anchor_is_due(NULL, HOUR_US, 0));
    assert_false(anchor_is_due(anchors, HOUR_US, 101 * HOUR_US - 1));
    assert_false(anchor_is_due(anchors, HOUR_US, 100 * HOUR_US - 1));
    assert_true(anchor_is_due(anchors, HOUR_US, 101 * HOUR_US));
    assert_true(anchor_is_due(anchors, HOUR_US, 50 * HOUR_US));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_receipts_cover_a_year_of_anchors),
    cmocka_unit_test(test_the_other_cluster_chooses_no_number),
    cmocka_unit_test(test_a_rewrite_shows_without_headers),
    cmocka_unit_test(test_due_after_the_interval_or_a_clock_jump),
};

UNIT_MAIN(tests)
