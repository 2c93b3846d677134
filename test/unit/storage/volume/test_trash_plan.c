/* The decisions of the volume trash. */
#include "unit.h"

#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "volume/local/local_volume_plan.h"
#include "volume/trash/trash_plan.h"

#define HOUR INT64_C(3600000000)
#define YEAR (8760 * HOUR)

static json_t *with(const char *map, const char *key, const char *value)
{
    return json_pack("{s{s{ss}}}", "metadata", map, key, value);
}

static void test_what_is_kept(void **state)
{
    (void)state;
    json_auto_t *day = with("annotations", TRASH_RETENTION, "24h"),
                *off = with("annotations", TRASH_RETENTION, "0");
    json_auto_t *no = with("annotations", TRASH_ANNOTATION, "false"),
                *yes = with("annotations", TRASH_ANNOTATION, "true");
    json_auto_t *plain = json_object(), *retained = with("labels", STORAGE_RETAINED, "pvc-1");
    assert_int_equal(trash_retention_us(plain, NULL, day), 24 * HOUR);
    assert_int_equal(trash_retention_us(plain, plain, plain), 0);
    json_auto_t *number = with("annotations", TRASH_RETENTION, "7"),
                *seconds = with("annotations", TRASH_RETENTION, "86400");
    assert_int_equal(trash_retention_us(plain, NULL, number), 100 * YEAR);
    assert_int_equal(trash_retention_us(plain, NULL, seconds), 24 * HOUR);
    json_auto_t *months = with("annotations", TRASH_RETENTION, "24m"),
                *minutes = with("annotations", TRASH_RETENTION, "60m");
    assert_int_equal(trash_retention_us(plain, NULL, months), 100 * YEAR);
    assert_int_equal(trash_retention_us(plain, NULL, minutes), HOUR);
    assert_int_equal(trash_retention_us(yes, yes, off), 0);
    assert_int_equal(trash_retention_us(no, yes, day), 0);
    assert_int_equal(trash_retention_us(yes, no, day), 0);
    assert_int_equal(trash_retention_us(retained, yes, day), 0);
}

static void test_expiry_survives_clock_jumps_and_reboots(void **state)
{
    (void)state;
    const struct trash_entry entry = {.retention_us = 24 * HOUR, .deleted = {50 * YEAR, HOUR, "first"}};
    static const struct {
        struct trash_time now;
        int64_t remaining_us;
    } cases[] = {
        {{50 * YEAR + HOUR, 2 * HOUR, "first"}, 23 * HOUR},
        {{60 * YEAR, 2 * HOUR, "first"}, 23 * HOUR}, /* the clock jumps ahead */
        {{0, 25 * HOUR, "first"}, 0},                /* and back */
        {{50 * YEAR + 10 * HOUR, 2 * HOUR, "second"}, 14 * HOUR},
        {{50 * YEAR + 30 * HOUR, HOUR, "second"}, 0},
        {{60 * YEAR, 0, "second"}, TRASH_BOOT_GRACE_US}, /* it may yet be corrected */
        {{0, 4 * HOUR, "second"}, 20 * HOUR},            /* a host without a real-time clock */
        {{0, 24 * HOUR, "second"}, 0},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_int_equal(trash_remaining_us(&entry, &cases[i].now), cases[i].remaining_us);
}

static json_t *deleted_volume(const char *uid, const char *namespace)
{
    return json_pack("{s{ss ss ss s{ss ss}} s{s{ss} s{ss ss}}}", "metadata", "name", "pv", "uid", uid,
                     "deletionTimestamp", "2026-01-01T00:00:00Z", "annotations", STORAGE_COPIES, "{}",
                     STORAGE_GIVEN_UP, "old", "spec", "hostPath", "path", "/disk/pv_0", "claimRef",
                     "namespace", namespace, "name", "db");
}

static void test_a_restored_volume(void **state)
{
    (void)state;
    json_auto_t *old = deleted_volume("1", "shop"), *record = trash_volume_record(old);
    json_auto_t *claim =
        json_pack("{s{ss ss ss}}", "metadata", "namespace", "shop", "name", "db", "uid", "new");
    json_set_str(json_at(record, "metadata", "annotations"), STORAGE_CONVERT_ERROR,
                 "an agent may not set it");
    const struct trash_entry entry = {.id = "id", .volume = record};
    json_auto_t *stored = trash_stored_volume(&entry), *restored = trash_restored_volume(&entry, claim);
    assert_string_equal(local_volume_path(stored), "/disk/.trash/id/pv_0");
    assert_string_equal(local_volume_path(restored), "/disk/pv_id_shop_db");
    assert_true(storage_is_for(restored, claim) && kube_has_finalizer(restored, STORAGE_DATA_FINALIZER));
    assert_string_equal(json_str_or_empty(restored, "spec", "hostPath", "type"), "Directory");
    assert_false(kube_deleting(restored));
    assert_null(kube_annotation(restored, STORAGE_CONVERT_ERROR));
    assert_null(kube_annotation(restored, STORAGE_COPIES));
    assert_null(kube_annotation(restored, STORAGE_GIVEN_UP));

    json_auto_t *namesake = deleted_volume("2", "shop"), *rebound = deleted_volume("1", "other");
    assert_true(trash_same_data(restored, old));
    assert_false(trash_same_data(restored, namesake));
    assert_false(trash_same_data(restored, rebound));
}

static void test_the_namespace_with_most_entries_loses_one(void **state)
{
    (void)state;
    json_auto_t *shop = deleted_volume("1", "shop"), *ci = deleted_volume("2", "ci");
    struct trash_entry db = {.volume = shop}, older = {.volume = ci}, newer = {.volume = ci};
    struct trash_entry *entries[] = {&db, &older, &newer};
    assert_ptr_equal(trash_surplus_entry(entries, 3), &older);
    assert_ptr_equal(trash_surplus_entry(entries, 2), &db);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_namespace_with_most_entries_loses_one),
    cmocka_unit_test(test_what_is_kept),
    cmocka_unit_test(test_expiry_survives_clock_jumps_and_reboots),
    cmocka_unit_test(test_a_restored_volume),
};
UNIT_MAIN(tests)
