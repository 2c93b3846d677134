/* From counters and policies to offers, from reports to a plan, and its rules. Forgeries of a plan's content
 * are in test/paper/plans.c. */
#include "json_text.h"

#include "rebalance/gather.h"
#include "rebalance/moving_average.h"
#include "rebalance/offer_plan.h"
#include "client/kube.h"
#include "helpers/move_policy.h"
#include "codec/json.h"
#include "validator/upgrade.h"
#include "validator_fixture.h"

#define NODES 45
#define HOUR_US INT64_C(3600000000)

static struct registry_validator registry[NODES];
static uint8_t secrets[NODES][64];
static struct plan_round the_round;
static const uint8_t none[TX_ID_SIZE];
static struct err err;

static int by_public_key(const void *a, const void *b)
{
    return memcmp((const uint8_t *)a + 32, (const uint8_t *)b + 32, TX_KEY_SIZE);
}

static void open_round(const uint8_t *chain_id, size_t count)
{
    for (size_t i = 0; i < count; i++)
        tx_fixture_key(registry[i].key, secrets[i], (uint8_t)(7 + i)); /* 7: the genesis' producer */
    qsort(secrets, count, sizeof(*secrets), by_public_key);
    for (size_t i = 0; i < count; i++) {
        snprintf(registry[i].name, REGISTRY_NAME_MAX, "n%zu", i);
        memcpy(registry[i].key, secrets[i] + 32, TX_KEY_SIZE);
        registry[i].phase = REGISTRY_ACTING;
    }
    plan_round_init(&the_round, chain_id, 1, none, registry, count);
}

static struct plan_report report_of(uint32_t place, int64_t load, size_t pods, int64_t each)
{
    struct plan_report report = {.place = place, .has = {1000, 1000}, .uses = {load, 0}, .offer_count = pods};
    for (size_t i = 0; i < pods; i++)
        report.offers[i] = (struct plan_offer){{(char)('a' + i)}, {each, 0}, {0xff}};
    return report;
}

/* ---- the plan ---- */

static size_t moves_between(struct plan_report from, struct plan_report to)
{
    struct plan_move moves[2];
    return plan_moves(moves, (struct plan_report[]){from, to}, 2);
}

static void test_what_is_worth_a_move(void **state)
{
    (void)state;
    struct plan_report idle = report_of(1, 0, 0, 0), busy = report_of(0, 900, 8, 100);
    assert_int_equal(moves_between(report_of(0, 101, 1, 20), idle), 1);
    assert_int_equal(moves_between(report_of(0, 100, 1, 20), idle), 0);
    assert_int_equal(moves_between(report_of(0, 500, 1, 450), idle), 1);
    assert_int_equal(moves_between(report_of(0, 500, 1, 451), idle), 0);
    assert_int_equal(moves_between(report_of(0, 500, 1, 5), idle), 1);
    assert_int_equal(moves_between(report_of(0, 500, 1, 4), idle), 0);
    assert_int_equal(moves_between(busy, idle), 1);
    assert_int_equal(moves_between(busy, (struct plan_report){.place = 1}), 0);
    assert_int_equal(moves_between(busy, (struct plan_report){.place = 1, .has = {100, 1000}}), 0);
    idle.uses.memory_mib = 850;
    assert_int_equal(moves_between(busy, idle), 0);
}

static void test_who_gets_which(void **state)
{
    (void)state;
    struct plan_report reports[7] = {report_of(0, 900, 8, 100)};
    struct plan_move moves[7];
    for (uint32_t i = 1; i < 7; i++)
        reports[i] = report_of(i, i == 5 ? 0 : 10, 0, 0);
    reports[0].offers[0].targets[0] = 1 << 3;
    assert_int_equal(plan_moves(moves, reports, 7), PLAN_DEPARTURES_MAX);
    for (size_t i = 0; i < PLAN_DEPARTURES_MAX; i++)
        assert_int_equal(moves[i].to, "3512"[i] - '0');
}

static struct tx *signed_tx(struct validator_fixture *f, struct tx *tx)
{
    memcpy(tx->chain_id, f->chain.id, TX_ID_SIZE);
    tx_fixture_sign(&f->tx, tx);
    return tx;
}

static int run(struct validator_fixture *f, struct tx *tx)
{
    return validator_fixture_run(f, signed_tx(f, tx), &err);
}

/* As from a producer that checks nothing. */
static int check_in_block(struct validator_fixture *f, struct tx *tx)
{
    assert_int_equal(validator_apply(f->v, signed_tx(f, tx), &err), 0);
    struct block *block = block_new(mem_dup(&tx, sizeof(struct tx *)), 1);
    block->header.height = f->head.height + 1;
    block->header.time_us = f->tx.now_us;
    memcpy(block->header.parent, f->head.hash, HASH_SIZE);
    state_view_digest(f->view, block->header.state_digest);
    block_seal(block, f->tx.secret_key);
    validator_restart(f->v);
    int rc = validator_check_block(f->v, &f->head, block, &err);
    validator_restart(f->v);
    block_free(block);
    return rc;
}

static void test_rules(void **state)
{
    (void)state;
    struct validator_fixture f;
    validator_fixture_begin(&f);
    open_round(f.chain.id, 4);
    f.chain.registry = registry;
    f.chain.registry_count = 4;
    struct plan_report reports[] = {report_of(0, 900, 1, 100), report_of(1, 0, 0, 0), report_of(2, 0, 0, 0)};
    for (size_t i = 0; i < 3; i++)
        plan_report_sign(&reports[i], &the_round, secrets[i]);
    assert_null(plan_make(&the_round, reports, 2));
    json_auto_t *plan = plan_make(&the_round, reports, 3), *forged = json_deep_copy(plan);
    json_set_str(json_array_get(json_at(forged, "moves"), 0), "to", "n2");

    assert_int_equal(run(&f, plan_tx(&the_round, plan)), ERR_INVALID);
    assert_int_equal(check_in_block(&f, plan_tx(&the_round, forged)), 0);
    assert_int_equal(run(&f, upgrade_tx(PLAN_LEVEL, 0, none)), 0);
    validator_fixture_commit(&f);
    assert_int_equal(check_in_block(&f, plan_tx(&the_round, forged)), ERR_CORRUPT);
    assert_int_equal(check_in_block(&f, plan_tx(&the_round, plan)), 0);

    struct tx *tx = plan_tx(&the_round, plan);
    tx_set_user(tx, "admin", (const char *[]){REGISTRY_USER_GROUP}, 1);
    assert_int_equal(run(&f, tx), ERR_FORBIDDEN);
    tx = plan_tx(&the_round, plan);
    tx_fixture_put(tx, tx_fixture_key_of("namespaces", "", "more"), "{}");
    assert_int_equal(run(&f, tx), ERR_INVALID);
    registry[3].phase = REGISTRY_LEAVING;
    assert_int_equal(run(&f, plan_tx(&the_round, plan)), ERR_INVALID);
    validator_fixture_end(&f);
}

/* ---- the overlay ---- */

static struct peer_rpc *hosts[NODES];

/* The representative of the last of three groups is down. */
static int dial(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                struct err *why)
{
    (void)arg;
    uint32_t place = plan_place(&the_round, node);
    return place == 30 ? err_set(why, ERR_UNAVAILABLE, "down")
                       : peer_rpc_answer(hosts[place], service, question, fd, why);
}

/* One speaks in another's name, one offers more than it has. */
static int answer_report(void *arg, const json_t *question, struct sink answer, struct err *why)
{
    (void)question;
    uint32_t place = plan_place(&the_round, arg);
    struct plan_report report = report_of(place == 20 ? 3 : place, place, place == 21, 100);
    plan_report_sign(&report, &the_round, secrets[place]);
    json_auto_t *list = json_pack("[o]", plan_report_dump(&report, &the_round));
    return peer_rpc_write_json(answer, list, why);
}

static void test_representatives_bring_reports(void **state)
{
    (void)state;
    static struct plan_report reports[NODES];
    uint32_t places[NODES];
    open_round(none, NODES);
    for (uint32_t i = 0; i < NODES; i++) {
        places[i] = i;
        hosts[i] = peer_rpc_new(registry[i].name, dial, NULL);
        peer_rpc_serve(hosts[i], SERVICE_REPORT, answer_report, registry[i].name);
        peer_rpc_serve(hosts[i], SERVICE_REPORTS, gather_answer, hosts[i]);
    }
    size_t count = 0;
    for (int tries = 0; tries < 10 && count < 28; tries++) /* on a busy machine some come late */
        count = gather_reports(reports, hosts[0], &the_round, places, NODES);
    assert_int_equal(count, 28);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(reports[i].uses.cpu_milli, i < 20 ? i : i + 2);
    for (uint32_t i = 0; i < NODES; i++)
        peer_rpc_withdraw(hosts[i], SERVICE_REPORTS);
    for (uint32_t i = 0; i < NODES; i++) {
        peer_rpc_withdraw(hosts[i], SERVICE_REPORT);
        peer_rpc_free(hosts[i]);
    }
}

/* ---- offers ---- */

/* Ten seconds later; -1: not known. */
static int64_t measure(json_t **gauge, long long cpu_s)
{
    json_auto_t *before = *gauge,
                *summary = jq("{'pods': [{'podRef': {'uid': 'u'}, 'cpu': {'usageCoreNanoSeconds': %lld}}]}",
                              cpu_s * 1000000000);
    struct plan_amount uses;
    *gauge = gauge_next(before, summary, 10000000);
    return gauge_pod(*gauge, "u", &uses) ? uses.cpu_milli : -1;
}

static void test_gauge(void **state)
{
    (void)state;
    json_auto_t *gauge = NULL;
    assert_int_equal(measure(&gauge, 100), -1);
    assert_int_equal(measure(&gauge, 109), 900);
    assert_int_equal(measure(&gauge, 109), 600);
    assert_int_equal(measure(&gauge, 1), 600);
}

static json_t *node_of(int place, const char *zone, const char *cpu)
{
    return jq("{'metadata': {'name': 'n%d', 'labels': {'" MOVE_ZONE
              "': '%s'}}, 'status': {'declaredFeatures': ['Moves'],"
              "'allocatable': {'cpu': '%s', 'memory': '1Gi', 'pods': '9'}, 'conditions': [{'type': 'Ready', "
              "'status': 'True'}]}}",
              place, zone, cpu);
}

/* Where a pod that came to n0 at 22:00 is offered at 23:00, as bits. It has a policy that allows all, and one
 * with these changes. n3 is too small. */
static int offered(const char *changes, const char *moves_text, const char *budgets_text)
{
    json_auto_t *nodes = json_pack("[oooo]", node_of(0, "a", "1"), node_of(1, "a", "1"), node_of(2, "b", "1"),
                                   node_of(3, "a", "100m"));
    json_auto_t *pods =
        jq("[{'metadata': {'name': 'p', 'uid': 'u'}, 'spec': {'nodeName': 'n0', 'containers': [{'resources':"
           "{'requests': {'cpu': '500m'}}}]}, 'status': {'phase': 'Running', 'conditions': [{'type': "
           "'Ready', 'status': 'True'},"
           "{'type': 'PodScheduled', 'lastTransitionTime': '1970-01-01T22:00:00Z'}]}}]");
    json_t *policy =
        jq("{'spec': {'selector': {}, 'when': 'Balance', 'mode': 'Files', 'notMoreOftenThan': '0s'}}");
    json_auto_t *policies = json_pack("[oo]", json_deep_copy(policy), policy), *gauge = NULL;
    json_auto_t *moves = jq("[%s]", moves_text), *budgets = jq("[%s]", budgets_text);
    json_object_update_new(json_at(policy, "spec"), jq("{%s}", changes));
    measure(&gauge, 0);
    measure(&gauge, 5);
    struct offer_view view = {json_array_get(nodes, 0), pods, policies, moves, budgets, 23 * HOUR_US};
    json_auto_t *candidates = offer_candidates(&view, gauge);
    struct plan_report report = {0};
    offer_fill(&report, &the_round, &view, gauge, candidates,
               &(struct move_cluster){.nodes = nodes, .pods = pods, .moves = moves, .policies = policies});
    return report.offers[0].targets[0];
}

static void test_the_stricter_policy_counts(void **state)
{
    (void)state;
    static const struct {
        const char *changes;
        int targets;
    } cases[] = {
        {"", 6},
        {"'zones': ['a', 'c']", 2},
        {"'when': 'OnDrain'", 0},
        {"'when': 'Never'", 0},
        {"'when': 'Never', 'selector': {'matchLabels': {'a': 'b'}}", 6},
        {"'mode': 'Memory'", 0},
        {"'notMoreOftenThan': '1h'", 6},
        {"'notMoreOftenThan': '61m'", 0},
        {"'hours': '23:00-05:00'", 6},
        {"'hours': '23:01-05:00'", 0},
        {"'hours': '23:30-23:01'", 6},
        {"'hours': '05:00-23:00'", 0},
        {"'hours': '05:00-24:00'", 6},
    };
    open_round(none, 4);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        if (offered(cases[i].changes, "", "") != cases[i].targets)
            fail_msg("{%s}", cases[i].changes);
}

static void test_what_else_holds_a_pod_back(void **state)
{
    (void)state;
    open_round(none, 4);
    assert_int_equal(offered("", "{'spec': {'pod': 'p'}}", ""), 0);
    assert_int_equal(offered("", "{'spec': {'pod': 'p'}, 'status': {'phase': 'Failed'}}", ""), 6);
    assert_int_equal(offered("",
                             "{'metadata': {'labels': {'" OFFER_LABEL
                             "': '1'}}, 'spec': {'pod': 'p'}, 'status': {'phase': 'Failed'}}",
                             ""),
                     0);
    assert_int_equal(offered("", "", "{'spec': {'selector': {}}}"), 0);
    assert_int_equal(offered("", "", "{'spec': {'selector': {}}, 'status': {'disruptionsAllowed': 1}}"), 6);
    assert_int_equal(offered("", "", "{'spec': {'selector': {}}, 'metadata': {'namespace': 'other'}}"), 6);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_is_worth_a_move),
    cmocka_unit_test(test_who_gets_which),
    cmocka_unit_test(test_rules),
    cmocka_unit_test(test_representatives_bring_reports),
    cmocka_unit_test(test_gauge),
    cmocka_unit_test(test_the_stricter_policy_counts),
    cmocka_unit_test(test_what_else_holds_a_pod_back),
};

UNIT_MAIN(tests)
