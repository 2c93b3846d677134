/* Which data may join a cluster that was restored. */
#include "unit.h"

#include "codec/json.h"
#include "ledger/restored.h"

#define NEWEST RESTORED_NEWEST

static json_t *restore(const char *id, int64_t at_us, const json_t *before)
{
    json_auto_t *nodes = json_pack("{sb}", "shed", true);
    return restored_cluster(id, 1000, at_us, nodes, before);
}

/* As the admitting node sees it. */
static bool joins(const json_t *cluster, const char *node, struct restored_data data)
{
    json_auto_t *sent = restored_data_encode(&data);
    restored_data_decode(&data, sent);
    return !restored_check(cluster, node, &data, NULL);
}

static void only_data_of_the_moment_joins(void **state)
{
    json_auto_t *cluster = restore("a", 100, NULL);
    (void)state;
    assert_true(joins(cluster, "shed", (struct restored_data){RESTORED_BACKUP, 90, 100, "", ""}));
    assert_true(joins(cluster, "shed", (struct restored_data){RESTORED_BACKUP, 90, NEWEST, "", ""}));
    assert_false(joins(cluster, "shed", (struct restored_data){RESTORED_BACKUP, 101, NEWEST, "", ""}));
    assert_false(joins(cluster, "shed", (struct restored_data){RESTORED_BACKUP, 50, 60, "", ""}));
    assert_true(joins(cluster, "shed", (struct restored_data){RESTORED_BACKUP, 2000, NEWEST, "a", ""}));
    assert_true(joins(cluster, "shed", (struct restored_data){RESTORED_NOTHING, 0, 0, "", ""}));
}

static void old_volumes_join_unless_the_cluster_went_back(void **state)
{
    json_auto_t *back = restore("a", 100, NULL), *newest = restore("a", NEWEST, NULL);
    const struct restored_data volumes = {RESTORED_LEFT_OVER, NEWEST, NEWEST, "", ""};
    (void)state;
    assert_false(joins(back, "shed", volumes));
    assert_true(joins(back, "new", volumes));
    assert_true(joins(newest, "shed", volumes));
    assert_true(joins(NULL, "shed", volumes));
}

static void the_moment_of_a_trial_is_refused_but_the_users_own_is_not(void **state)
{
    (void)state;
    assert_false(joins(NULL, "shed", (struct restored_data){RESTORED_BACKUP, 90, 100, "", "b"}));
    assert_true(joins(NULL, "shed", (struct restored_data){RESTORED_BACKUP, 90, 100, "", ""}));
}

static void a_missed_restore_is_not_hidden_by_the_next(void **state)
{
    json_auto_t *first = restore("a", 100, NULL), *second = restore("b", NEWEST, first);
    (void)state;
    assert_int_equal(restored_moment(second, ""), 100);
    assert_int_equal(restored_moment(second, "a"), NEWEST);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(only_data_of_the_moment_joins),
    cmocka_unit_test(old_volumes_join_unless_the_cluster_went_back),
    cmocka_unit_test(the_moment_of_a_trial_is_refused_but_the_users_own_is_not),
    cmocka_unit_test(a_missed_restore_is_not_hidden_by_the_next),
};
UNIT_MAIN(tests)
