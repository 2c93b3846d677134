/*
 * The migration plan in a fleet (fleet.h) with liars, forks and cuts. Reports are signed, and each plan is a
 * transaction that two validators with states of their own check, one for each branch. Which branch prevails
 * is given here: fork choice has its own simulators.
 */
#include "paper.h"

#include "codec/json.h"
#include "fleet.h"
#include "validator/upgrade.h"
#include "validator_fixture.h"

#define ROUNDS_MAX 60
#define CUTS 2

struct world {
    struct fleet fleet;
    struct registry_validator registry[PLAN_NODES_MAX];
    uint8_t secrets[PLAN_NODES_MAX][64];
    struct validator_fixture branches[2];
    struct plan_round round;
    struct plan_report reports[PLAN_NODES_MAX], heard[PLAN_NODES_MAX];
    size_t heard_count;
    unsigned plans, forgeries, forks, caught, frozen;
    bool failed;
};

static void expect(struct world *w, bool holds, const char *violation)
{
    if (!holds)
        printf("violated in round %lld: %s\n", (long long)w->round.number, violation);
    w->failed |= !holds;
}

/* ---- the chain ---- */

/* Takes the transaction. The same content has the same id on both branches. */
static int run(struct world *w, int branch, struct tx *tx, struct err *err)
{
    memcpy(tx->chain_id, w->branches[0].chain.id, TX_ID_SIZE);
    expect(w, !tx_sign(tx, w->secrets[0], err), "a plan does not fit a transaction");
    return validator_fixture_run(&w->branches[branch], tx, err);
}

static void include(struct world *w, int branch, const json_t *plan)
{
    struct err err = {0};
    expect(w, !run(w, branch, plan_tx(&w->round, plan), &err), err.message);
}

static void refuse(struct world *w, int branch, struct tx *tx, const char *words)
{
    struct err err = {0};
    mem_auto char *violation = mem_printf("a forged plan is not refused with \"%s\"", words);
    expect(w, validator_is_verdict(run(w, branch, tx, &err)) && strstr(err.message, words), violation);
    w->forgeries++;
}

static void commit(struct world *w)
{
    validator_fixture_commit(&w->branches[0]);
    validator_fixture_commit(&w->branches[1]);
    expect(w, !memcmp(w->branches[0].head.state_digest, w->branches[1].head.state_digest, HASH_SIZE),
           "the states differ");
}

static int by_public_key(const void *a, const void *b)
{
    return memcmp((const uint8_t *)a + 32, (const uint8_t *)b + 32, TX_KEY_SIZE);
}

static void begin(struct world *w, uint32_t count, uint64_t seed)
{
    fleet_begin(&w->fleet, seed, count, count / 5);
    for (uint32_t i = 0; i < count; i++)
        crypto_sign_seed_keypair(w->registry[i].key, w->secrets[i],
                                 (uint8_t[32]){(uint8_t)i, (uint8_t)(i >> 8)});
    qsort(w->secrets, count, sizeof(*w->secrets), by_public_key);
    for (uint32_t i = 0; i < count; i++) {
        snprintf(w->registry[i].name, REGISTRY_NAME_MAX, "n%u", i);
        memcpy(w->registry[i].key, w->secrets[i] + 32, TX_KEY_SIZE);
        w->registry[i].phase = REGISTRY_ACTING;
        w->fleet.nodes[i].manner = i % 50 <= FLEET_CLAIMS_BUSY ? (enum fleet_manner)(i % 50) : FLEET_HONEST;
    }
    for (int branch = 0; branch < 2; branch++) {
        validator_fixture_begin(&w->branches[branch]);
        w->branches[branch].chain.registry = w->registry;
        w->branches[branch].chain.registry_count = count;
        struct err err = {0};
        expect(w, !run(w, branch, upgrade_tx(PLAN_LEVEL, 0, w->round.after), &err), err.message);
    }
    commit(w);
}

/* ---- a round ---- */

static void open_round(struct world *w)
{
    struct state_object before = {0};
    state_view_get(w->branches[0].view, &plan_key, &before, NULL);
    plan_round_init(&w->round, w->branches[0].chain.id, w->round.number + 1, before.tx_id, w->registry,
                    w->fleet.count);
    fleet_report(&w->fleet, w->reports);
    for (uint32_t i = 0; i < w->fleet.count; i++)
        plan_report_sign(&w->reports[i], &w->round, w->secrets[i]);
}

static json_t *produce(struct world *w, int side)
{
    struct fleet_gathering gathering;
    fleet_gather(&w->fleet, &gathering, side, &w->round, w->reports);
    w->heard_count = 0;
    for (uint32_t i = 0; i < w->fleet.count; i++)
        if (gathering.heard[i])
            w->heard[w->heard_count++] = w->reports[i];
    return plan_make(&w->round, w->heard, w->heard_count);
}

static void step(struct world *w, int steps, bool late)
{
    while (steps--)
        expect(w, fleet_step(&w->fleet, late), "an application runs twice, or is lost");
}

/* The moves begin at different times, so that what comes next finds some in each phase. */
static void follow(struct world *w, const json_t *plan)
{
    const json_t *moves = json_at(plan, "moves"), *move;
    size_t i;
    json_array_foreach(moves, i, move)
    {
        fleet_depart(&w->fleet, json_str(move, "pod"), plan_place(&w->round, json_str(move, "from")),
                     plan_place(&w->round, json_str(move, "to")));
        step(w, i % (json_array_size(moves) / 8 + 1) == 0, false);
    }
    w->plans += plan != NULL;
}

/* False: there is no plan. */
static bool plain_round(struct world *w)
{
    open_round(w);
    json_auto_t *plan = produce(w, 0);
    if (!plan)
        return false;
    include(w, 0, plan);
    include(w, 1, plan);
    commit(w);
    follow(w, plan);
    return true;
}

/* ---- what goes wrong ---- */

/* Returns words of the refusal; NULL: there are no more ways. */
static const char *forge(json_t *plan, int way)
{
    json_t *moves = json_at(plan, "moves"), *reports = json_at(plan, "reports"),
           *report = json_array_get(reports, 0);
    switch (way) {
    case 0:
        json_set_str(json_array_get(moves, 0), "pod", "another");
        return "does not follow";
    case 1:
        json_array_remove(moves, 0);
        return "does not follow";
    case 2:
        json_set_int(json_at(report, "uses"), "cpuMilli", 99999);
        return "has not signed";
    case 3:
        json_set_int(plan, "round", 99999);
        return "has not signed";
    case 4:
        json_array_set(reports, 1, report);
        return "repeated";
    case 5:
        json_set_str(report, "node", "stranger");
        return "not from a voting validator";
    default:
        return NULL;
    }
}

static void forge_all(struct world *w, const json_t *plan)
{
    for (int way = 0;; way++) {
        json_auto_t *forged = json_deep_copy(plan);
        const char *words = forge(forged, way);
        if (!words)
            return;
        refuse(w, 0, plan_tx(&w->round, forged), words);
    }
}

/* Two producers have heard different majorities. Both plans are followed before one branch is left. */
static void fork_round(struct world *w)
{
    open_round(w);
    json_auto_t *plan = produce(w, 0),
                *rival = plan_make(&w->round, w->heard + w->heard_count / 10, w->heard_count * 9 / 10);
    expect(w, plan && rival, "a crowded fleet has no plan");
    if (!plan || !rival)
        return;
    forge_all(w, plan);
    include(w, 0, plan);
    include(w, 1, rival);
    follow(w, rival);
    follow(w, plan);
    validator_restart(w->branches[1].v);
    include(w, 1, plan);
    commit(w);
    struct err err;
    expect(w, validator_is_verdict(run(w, 1, plan_tx(&w->round, rival), &err)),
           "the plan of an abandoned branch comes back");
    struct state_object now;
    state_view_get(w->branches[1].view, &plan_key, &now, NULL);
    memcpy(w->round.after, now.tx_id, TX_ID_SIZE);
    refuse(w, 1, plan_tx(&w->round, rival), "has not signed");
    w->forks++;
}

/* Each runs, unless the cut came just between its being given and the target's hearing of that. */
static void check_alive(struct world *w, bool cut)
{
    for (const struct fleet_app *app = w->fleet.apps; app < w->fleet.apps + w->fleet.app_count; app++) {
        if (app->ends[0].copy == COPY_RUNS || app->ends[1].copy == COPY_RUNS)
            continue;
        expect(w, cut && app->ends[0].side.state == MOVE_GIVEN, "an application does not run");
        w->frozen++;
    }
}

static void cut_round(struct world *w)
{
    struct fleet *f = &w->fleet;
    for (uint32_t i = 0; i < f->count; i++)
        f->nodes[i].side = fleet_draw(f, 100) < 30;
    for (const struct fleet_app *app = f->apps; app < f->apps + f->app_count; app++)
        w->caught += app->moving && f->nodes[app->ends[0].node].side != f->nodes[app->ends[1].node].side;
    step(w, FLEET_SETTLE_STEPS, false);
    open_round(w);
    json_auto_t *none = produce(w, 1),
                *forged = json_pack("{sI s[]}", "round", (json_int_t)w->round.number, "reports");
    expect(w, !none, "the smaller side makes a plan");
    for (size_t i = 0; i < w->heard_count; i++)
        json_array_append_new(json_at(forged, "reports"), plan_report_dump(&w->heard[i], &w->round));
    refuse(w, 1, plan_tx(&w->round, forged), "reports of");
    json_auto_t *plan = produce(w, 0);
    if (plan)
        include(w, 0, plan);
    follow(w, plan);
    step(w, FLEET_SETTLE_STEPS, false);
    step(w, FLEET_SETTLE_STEPS, true);
    check_alive(w, true);
    for (uint32_t i = 0; i < f->count; i++)
        f->nodes[i].side = 0;
    if (plan)
        include(w, 1, plan);
    commit(w);
    step(w, FLEET_SETTLE_STEPS, false);
    check_alive(w, false);
}

/* ---- the run ---- */

static double highest_of(const struct fleet *f, enum fleet_manner manner)
{
    double loads[PLAN_NODES_MAX], highest = 0;
    fleet_loads(f, loads);
    for (uint32_t i = 0; i < f->count; i++)
        if (f->nodes[i].manner == manner && loads[i] > highest)
            highest = loads[i];
    return highest;
}

static void come_to_rest(struct world *w)
{
    for (uint32_t i = 0; i < w->fleet.count; i++)
        w->fleet.nodes[i].manner = FLEET_HONEST;
    int quiet = 0;
    while (quiet < 3 && w->round.number < ROUNDS_MAX) {
        quiet = plain_round(w) ? 0 : quiet + 1;
        step(w, FLEET_SETTLE_STEPS, false);
    }
    expect(w, quiet == 3, "plans do not end");
    expect(w, highest_of(&w->fleet, FLEET_HONEST) <= 40, "a node stays crowded");
    check_alive(w, false);
}

bool paper_plans(uint32_t nodes, uint64_t seed)
{
    if (nodes < 100 || nodes > PLAN_NODES_MAX)
        return false;
    mem_auto struct world *w = mem_zalloc(sizeof(*w));
    begin(w, nodes, seed);
    printf("\nThe plan: %u nodes, %u applications on a fifth of them; 2 %% each are silent, claim to be "
           "idle, claim others' pods\n",
           nodes, w->fleet.app_count);
    printf("%-68s %6.0f %%\n", "highest load at the start", highest_of(&w->fleet, FLEET_HONEST));
    for (int cut = 0; cut < CUTS; cut++) {
        fork_round(w);
        cut_round(w);
        plain_round(w);
        step(w, FLEET_SETTLE_STEPS, false);
    }
    expect(w, w->caught, "no cut has met a move");
    printf("%-68s %6.0f %%\n", "highest load of an honest node when the lying ends",
           highest_of(&w->fleet, FLEET_HONEST));
    come_to_rest(w);
    printf("%-68s %6.0f %%\n", "highest load at the end", highest_of(&w->fleet, FLEET_HONEST));
    printf("%-68s %6lld, %u, %u\n", "rounds, plans, moves", (long long)w->round.number, w->plans,
           w->fleet.moved);
    printf("%-68s %6u, %d, %u\n", "forks, cuts, forged plans", w->forks, CUTS, w->forgeries);
    printf("%-68s %6u, %u\n", "moves that a cut went through; of them frozen until it ended", w->caught,
           w->frozen);
    if (!w->failed)
        printf("all forged plans were refused; no application was lost or ran twice\n");
    printf("the paper has a fork end when a migration crosses it; over a link that is cut none does\n");
    validator_fixture_end(&w->branches[0]);
    validator_fixture_end(&w->branches[1]);
    fleet_end(&w->fleet);
    return !w->failed;
}
