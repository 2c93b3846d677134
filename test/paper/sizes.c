/* Figures 4.2 and 4.3 of the paper on component networks: the size of one whose members crash. */
#include "paper.h"

#include "base/mem.h"
#include "leader_election/plan.h"
#include "fleet.h"

#define MACHINES 100
#define STEPS 100
#define STEP_S 60
#define WINDOW_S 600 /* the default of churnWindowSeconds */
#define RUNS 10
#define MIN_MEMBERS 4
#define JOINS 5

static const uint32_t join_chances[JOINS] = {200, 100, 50, 25, 10}; /* of 1,000 */

enum rule { AS_PRINTED, LEFT_ONLY, NO_CHURN, KATENA, RULES };
static const char *const rule_names[RULES] = {"churn = left - joined (printed)", "churn = left",
                                              "no rule of churn", "katena"};

struct setting {
    enum rule rule;
    int max;
    uint32_t join, crash; /* of 1,000 */
};

struct tally {
    int sum, least, most;  /* of sizes, between joining and crashing */
    int short_steps;       /* with fewer than MIN_MEMBERS */
    int no_majority_steps; /* in which half of the members crash, or more */
    bool wrong;            /* katena's members were not the pods that live, or had no leader */
};

static int draw_many(struct fleet *dice, int count, uint32_t chance)
{
    int hits = 0;
    while (count-- > 0)
        hits += fleet_draw(dice, 1000) < chance;
    return hits;
}

static void note(struct tally *t, int size, int crashed)
{
    t->sum += size;
    t->least = size < t->least ? size : t->least;
    t->most = size > t->most ? size : t->most;
    t->short_steps += size < MIN_MEMBERS;
    t->no_majority_steps += 2 * crashed >= size;
}

/* The paper's algorithm 1. It does not say over which time churn is counted: here the step before. */
static void run_paper(struct tally *t, struct fleet *dice, const struct setting *s)
{
    int size = 1, churn = 0;
    for (int step = 0; step < STEPS; step++) {
        int before = size;
        for (int asking = draw_many(dice, MACHINES - size, s->join); asking > 0 && size < s->max; asking--)
            size += s->rule == NO_CHURN || size <= MIN_MEMBERS || size - MIN_MEMBERS <= churn;
        int crashed = draw_many(dice, size, s->crash);
        note(t, size, crashed);
        churn = s->rule == AS_PRINTED ? crashed - (size - before) : crashed;
        size -= crashed;
    }
}

static json_t *ready_pod(int number)
{
    mem_auto char *name = mem_printf("%d", number);
    return json_pack("{s{ss ss} s{ss} s{s[{ss ss}]}}", "metadata", "name", name, "uid", name, "spec",
                     "nodeName", "any", "status", "conditions", "type", "Ready", "status", "True");
}

/* Lets the node's code decide; `living` of the pods are ready. */
static void settle(struct tally *t, json_t *network, const json_t *pods, int step, int living)
{
    json_auto_t *nodes = json_pack("{s{sb sb}}", "any", "live", true, "serves", true);
    struct plan_time time = {SECOND_US * STEP_S * (step + 1), INT64_MAX};
    json_object_set_new(network, "status", network_plan(network, pods, nodes, &time));
    t->wrong |= (int)json_array_size(json_at(network, "status", "members")) != living ||
                plan_says("", network, "status", "leader") != (living == 0);
}

/* A machine that asks gets a pod if the network's Deployment lacks one. */
static void run_katena(struct tally *t, struct fleet *dice, const struct setting *s)
{
    int made = 0;
    json_auto_t *pods = json_pack("[o]", ready_pod(made++));
    json_auto_t *network = json_pack("{s{si si si}}", "spec", "minMembers", MIN_MEMBERS, "maxMembers", s->max,
                                     "churnWindowSeconds", WINDOW_S);
    for (int step = 0; step < STEPS; step++) {
        int size = (int)json_array_size(pods), wanted = (int)network_size(network);
        while (size > wanted)
            json_array_remove(pods, --size);
        for (int asking = draw_many(dice, MACHINES - size, s->join); asking > 0 && size < wanted;
             asking--, size++)
            json_array_append_new(pods, ready_pod(made++));
        settle(t, network, pods, step, size);
        json_t *living = json_array();
        for (int i = 0; i < size; i++)
            if (draw_many(dice, 1, s->crash))
                json_object_del(json_array_get(pods, i), "status");
            else
                json_array_append(living, json_array_get(pods, i));
        settle(t, network, pods, step, (int)json_array_size(living));
        note(t, size, size - (int)json_array_size(living));
        json_decref(pods);
        pods = living;
    }
}

/* A line of the table, with a mean for each chance to join. */
static bool print_rule(struct setting s, double means[JOINS])
{
    bool ok = true;
    int no_majority = 0;
    printf("  %-32s", rule_names[s.rule]);
    for (int j = 0; j < JOINS; j++) {
        struct fleet dice = {.chance = 1};
        struct tally t = {.least = MACHINES};
        s.join = join_chances[j];
        for (int run = 0; run < RUNS; run++)
            (s.rule == KATENA ? run_katena : run_paper)(&t, &dice, &s);
        means[j] = (double)t.sum / (RUNS * STEPS);
        printf("%5.1f %2d-%-2d %3.0f %% |", means[j], t.least, t.most,
               100.0 * t.short_steps / (RUNS * STEPS));
        no_majority += t.no_majority_steps;
        ok = ok && !t.wrong && t.most <= s.max;
    }
    if (s.rule == KATENA)
        printf(" needs none\n");
    else
        printf(" %.0f %%\n", 100.0 * no_majority / (JOINS * RUNS * STEPS));
    return ok;
}

/* claims: what the paper's text says for each chance to crash. */
static bool print_figure(const char *svg_path, const char *name, int max, const char *const claims[2])
{
    double means[RULES][2][JOINS];
    struct svg_panel panels[2 * RULES];
    char titles[2 * RULES][64];
    bool ok = true;
    printf("\nFigure %s: a network of %d to %d members among %d machines; %d runs of %d steps\n"
           "Mean size, its range, and the steps below the minimum; j: chance to ask to join, f: to crash\n",
           name, MIN_MEMBERS, max, MACHINES, RUNS, STEPS);
    for (int f = 0, at = 0; f < 2; f++) {
        uint32_t crash = f ? 750 : 500;
        printf("f = %-30g", crash / 1000.0);
        for (int j = 0; j < JOINS; j++)
            printf("  j = %-12g|", join_chances[j] / 1000.0);
        printf(" majority lost\n");
        for (enum rule rule = 0; rule < RULES; rule++, at++) {
            ok &= print_rule((struct setting){.rule = rule, .max = max, .crash = crash}, means[rule][f]);
            snprintf(titles[at], sizeof(titles[at]), "f = %g, %s", crash / 1000.0, rule_names[rule]);
            panels[at] = (struct svg_panel){titles[at], means[rule][f], JOINS, max < 40 ? max : 40,
                                            rule == KATENA ? "#1f6fe0" : "#e07a1f"};
        }
        printf("  the paper: %s\n", claims[f]);
    }
    return ok && svg_bars(svg_path, "Mean size for j = 0.2, 0.1, 0.05, 0.025, 0.01", panels, 2 * RULES);
}

bool paper_figure_4_2(const char *svg_path)
{
    static const char *const claims[] = {"a mean of 4 or more from j = 0.025 on, and of 2 at j = 0.01",
                                         "a mean above 4 from j = 0.05 on, failure below"};
    bool ok = print_figure(svg_path, "4.2", 10, claims);
    puts("wrong in the paper: its removals and elections need a majority of the members, which most steps "
         "lose");
    return ok;
}

bool paper_figure_4_3(const char *svg_path)
{
    static const char *const claims[] = {"more tolerant than with 10; never 100; above 4 for j above 0.1",
                                         "j = 0.1 keeps the minimum"};
    bool ok = print_figure(svg_path, "4.3", 100, claims);
    puts("wrong in the paper: by the rule of churn that it prints, a maximum of 100 does no better than 10");
    return ok;
}
