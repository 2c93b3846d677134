/* Which side of a partition starts the pods of Jobs, CronJobs and StatefulSets. */
#include "json_text.h"
#include "unit.h"

#include "helpers/partition/start_plan.h"

static struct start_case side(enum partition_policy policy, uint32_t reachable)
{
    bool majority = reachable > 1;
    return (struct start_case){.view = {.policy = policy,
                                        .members = 3,
                                        .reachable = reachable,
                                        .quorum = majority,
                                        .majority = majority},
                               .fits_here = true,
                               .fits_away = true};
}

static void test_the_policy_decides_for_pods_that_fit_both_sides(void **state)
{
    (void)state;
    for (enum partition_policy policy = PARTITION_AVAILABLE; policy <= PARTITION_STRICT; policy++) {
        struct start_case minority = side(policy, 1), majority = side(policy, 2), whole = side(policy, 3);
        assert_int_equal(start_decide(&minority), policy == PARTITION_AVAILABLE ? START_NOW : START_MINORITY);
        assert_int_equal(start_decide(&majority), START_NOW);
        assert_int_equal(start_decide(&whole), START_NOW);
    }
}

static void test_a_minority_starts_what_is_its_own(void **state)
{
    (void)state;
    for (enum partition_policy policy = PARTITION_AVAILABLE; policy <= PARTITION_STRICT; policy++) {
        struct start_case created = side(policy, 1), tied = created;
        enum start_verdict expected = policy == PARTITION_STRICT ? START_MINORITY : START_NOW;
        created.new_owner = created.doubtful = tied.doubtful = true;
        tied.fits_away = false;
        assert_int_equal(start_decide(&created), expected);
        assert_int_equal(start_decide(&tied), expected);
    }
    struct start_case nowhere = side(PARTITION_SAFE, 1);
    nowhere.fits_here = nowhere.fits_away = false;
    assert_int_equal(start_decide(&nowhere), START_MINORITY);
}

static void test_the_majority_leaves_what_is_tied_to_the_others(void **state)
{
    (void)state;
    struct start_case c = side(PARTITION_SAFE, 2);
    c.fits_here = false;
    assert_int_equal(start_decide(&c), START_ELSEWHERE);
    assert_non_null(start_reason(START_ELSEWHERE));
}

static void test_only_a_quorum_starts_in_a_short_partition(void **state)
{
    (void)state;
    struct start_case minority = side(PARTITION_AVAILABLE, 1), majority = side(PARTITION_AVAILABLE, 2);
    minority.doubtful = majority.doubtful = true;
    assert_int_equal(start_decide(&minority), START_DOUBT);
    assert_int_equal(start_decide(&majority), START_NOW);
}

/* Takes the JSON over. */
static bool fits(json_t *spec, json_t *volumes, bool failover)
{
    json_auto_t *pod = json_pack("{so}", "spec", spec), *list = volumes;
    json_auto_t *node = jq("{'metadata':{'name':'a','labels':{'site':'ship'}}}");
    return start_fits(pod, list, node, failover);
}

static json_t *volume_at(const char *site, const char *provisioner)
{
    return jq("[{'metadata':{'annotations':{'pv.kubernetes.io/provisioned-by':'%s'}},'spec':{'nodeAffinity':{"
              "'required':{'nodeSelectorTerms':[{'matchExpressions':[{'key':'site','operator':'In','values':["
              "'%s']}]}]}}}}]",
              provisioner, site);
}

static void test_what_ties_a_pod_to_nodes(void **state)
{
    (void)state;
    assert_true(fits(jq("{}"), NULL, true));
    assert_true(fits(jq("{'nodeName':'a'}"), NULL, true));
    assert_false(fits(jq("{'nodeName':'b'}"), NULL, true));
    assert_true(fits(jq("{'nodeSelector':{'site':'ship'}}"), NULL, true));
    assert_false(fits(jq("{'nodeSelector':{'site':'port'}}"), NULL, true));
    assert_true(fits(jq("{}"), volume_at("ship", "rancher.io/local-path"), true));
    assert_false(fits(jq("{}"), volume_at("port", "rancher.io/local-path"), true));
    assert_true(fits(jq("{}"), volume_at("port", "katena.io/kept"), true));
    assert_false(fits(jq("{}"), volume_at("port", "katena.io/kept"), false));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_the_policy_decides_for_pods_that_fit_both_sides),
    cmocka_unit_test(test_a_minority_starts_what_is_its_own),
    cmocka_unit_test(test_the_majority_leaves_what_is_tied_to_the_others),
    cmocka_unit_test(test_only_a_quorum_starts_in_a_short_partition),
    cmocka_unit_test(test_what_ties_a_pod_to_nodes),
};
UNIT_MAIN(tests)
