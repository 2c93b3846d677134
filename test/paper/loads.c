/* Figures 9 and 11 of the paper on application migration: all applications begin on one node. */
#include "paper.h"

#include "base/mem.h"
#include "fleet.h"

#include <math.h>

#define NODES 100
#define SLOTS 750
#define LATE_SLOT 400

enum rule { AS_PRINTED, CORRECTED, KATENA, RULES };
static const char *const rule_names[RULES] = {"algorithm 1 as printed", "abs(NextDelta) < Delta", "katena"};

struct course {
    double loads[SLOTS][NODES], highest[SLOTS];
    uint32_t moves, late_moves, slots_over_40;
};

/* The paper's nodes sit no slot out. */
static void algorithm_1(struct fleet *f, const struct plan_report *reports, enum rule rule)
{
    const struct plan_report *max = reports, *min = reports;
    for (const struct plan_report *r = reports; r < reports + NODES; r++) {
        max = r->uses.cpu_milli > max->uses.cpu_milli ? r : max;
        min = r->uses.cpu_milli < min->uses.cpu_milli ? r : min;
    }
    int64_t delta = max->uses.cpu_milli - min->uses.cpu_milli,
            next = delta - 2 * max->offers[0].uses.cpu_milli;
    if (delta > (rule == AS_PRINTED ? next : llabs(next)))
        fleet_depart(f, max->offers[0].uid, max->place, min->place);
    f->nodes[max->place].rests = f->nodes[min->place].rests = 0;
}

static struct course *run(enum rule rule, uint32_t noise_percent)
{
    struct course *c = mem_zalloc(sizeof(*c));
    mem_auto struct plan_report *reports = mem_calloc(NODES, sizeof(*reports));
    struct plan_move moves[NODES];
    struct fleet f;
    fleet_begin(&f, 9, NODES, 1);
    f.noise_percent = noise_percent;
    for (int slot = 0; slot < SLOTS; slot++) {
        c->highest[slot] = fleet_loads(&f, c->loads[slot]);
        c->slots_over_40 += c->highest[slot] > 40;
        fleet_report(&f, reports);
        if (rule != KATENA)
            algorithm_1(&f, reports, rule);
        for (size_t i = rule == KATENA ? plan_moves(moves, reports, NODES) : 0; i-- > 0;)
            fleet_depart(&f, moves[i].pod->uid, moves[i].from, moves[i].to);
        for (int i = 0; i < FLEET_SETTLE_STEPS; i++)
            fleet_step(&f, false);
        c->late_moves += slot >= LATE_SLOT ? f.moved - c->moves : 0;
        c->moves = f.moved;
    }
    fleet_end(&f);
    return c;
}

static double mean_of(const double *loads)
{
    double sum = 0;
    for (int i = 0; i < NODES; i++)
        sum += loads[i];
    return sum / NODES;
}

static double deviation_of(const double *loads)
{
    double mean = mean_of(loads), sum = 0;
    for (int i = 0; i < NODES; i++)
        sum += (loads[i] - mean) * (loads[i] - mean);
    return sqrt(sum / NODES);
}

bool paper_figure_9(const char *svg_path)
{
    static const uint32_t noises[] = {0, 10, 30};
    static double shown[RULES][SLOTS];
    struct svg_panel panels[RULES];
    bool ok = true;
    printf("\nFigure 9: %d nodes, %d applications that begin on one, %d slots; no averaging, no pause for a "
           "pod\n",
           NODES, 2 * NODES, SLOTS);
    printf("%-24s %8s %7s %10s %16s %10s %10s\n", "", "noise %", "moves", "after 400", "slots over 40 %",
           "highest %", "deviation");
    for (enum rule rule = 0; rule < RULES; rule++) {
        for (size_t i = 0; i < sizeof(noises) / sizeof(*noises); i++) {
            mem_auto struct course *c = run(rule, noises[i]);
            printf("%-24s %8u %7u %10u %16u %10.1f %10.1f\n", rule_names[rule], noises[i], c->moves,
                   c->late_moves, c->slots_over_40, c->highest[SLOTS - 1], deviation_of(c->loads[SLOTS - 1]));
            for (int slot = 0; !i && slot < SLOTS; slot++)
                shown[rule][slot] = fmin(c->highest[slot], 100);
            ok = ok && (rule != KATENA || noises[i] > 10 || (!c->late_moves && c->highest[SLOTS - 1] < 40));
        }
        panels[rule] = (struct svg_panel){rule_names[rule], shown[rule], SLOTS, 100, "#2a6f97"};
    }
    printf("wrong in the paper: algorithm 1 takes abs() of a comparison that is always true, so it never "
           "rests; after\n"
           "new applications it reads variables that it has not set; and moving load cannot lower its mean "
           "(figure 11)\n");
    return svg_bars(svg_path, "The highest load in each slot, up to 100 %", panels, RULES) && ok;
}

bool paper_figure_11(const char *svg_path)
{
    static const struct {
        const char *name;
        int slot;
    } times[] = {{"slot 0", 0}, {"slot 60", 60}, {"slot 120", 120}, {"slot 749", SLOTS - 1}};
    enum { TIMES = sizeof(times) / sizeof(*times) };
    mem_auto struct course *ours = run(KATENA, 0), *theirs = run(AS_PRINTED, 0);
    struct svg_panel panels[TIMES];
    printf("\nFigure 11: the loads of figure 9 at four times, in %% of a node: highest, mean, deviation\n");
    printf("printed: uneven at first, even in the end\n%-10s %26s %26s\n", "", rule_names[AS_PRINTED],
           rule_names[KATENA]);
    for (int i = 0; i < TIMES; i++) {
        int slot = times[i].slot;
        printf("%-10s %10.1f %7.1f %7.1f %10.1f %7.1f %7.1f\n", times[i].name, theirs->highest[slot],
               mean_of(theirs->loads[slot]), deviation_of(theirs->loads[slot]), ours->highest[slot],
               mean_of(ours->loads[slot]), deviation_of(ours->loads[slot]));
        panels[i] =
            (struct svg_panel){times[i].name, ours->loads[slot], NODES, ours->highest[slot], "#5b8c3a"};
    }
    return svg_bars(svg_path, "The load of each node under katena's plan, in %", panels, TIMES);
}
