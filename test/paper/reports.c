/* Figure 12 of the paper on application migration: how long reports take. */
#include "paper.h"

#include "rebalance/overlay.h"
#include "fleet.h"

#include <math.h>
#include <sodium.h>
#include <stdlib.h>

#define NODES 1000
#define CLUSTERS 50
#define ROUNDS 11
#define PANELS 6
#define BOUND_S 5.4

struct cluster {
    int64_t x, y, size;
};

static int nearest(const struct cluster *centres, struct cluster point)
{
    int best = 0;
    int64_t least = INT64_MAX;
    for (int k = 0; k < CLUSTERS; k++) {
        int64_t dx = centres[k].x - point.x, dy = centres[k].y - point.y;
        if (dx * dx + dy * dy < least) {
            least = dx * dx + dy * dy;
            best = k;
        }
    }
    return best;
}

/* Lloyd's algorithm, on points that are drawn. */
static void k_means(struct fleet *f, struct cluster *centres)
{
    struct cluster points[NODES] = {0};
    for (int i = 0; i < NODES; i++) {
        points[i].x = fleet_draw(f, 65536);
        points[i].y = fleet_draw(f, 65536);
    }
    memcpy(centres, points, CLUSTERS * sizeof(*centres));
    for (int pass = 0; pass < 8; pass++) {
        struct cluster sums[CLUSTERS] = {0};
        for (int i = 0; i < NODES; i++) {
            struct cluster *sum = &sums[nearest(centres, points[i])];
            *sum = (struct cluster){sum->x + points[i].x, sum->y + points[i].y, sum->size + 1};
        }
        for (int k = 0; k < CLUSTERS; k++)
            centres[k] = (struct cluster){sums[k].x / (sums[k].size ?: 1), sums[k].y / (sums[k].size ?: 1),
                                          sums[k].size};
    }
}

static void gather_by_k_means(struct fleet *f, struct fleet_gathering *out, int side, int64_t round)
{
    struct cluster clusters[CLUSTERS];
    (void)side, (void)round;
    k_means(f, clusters);
    *out = (struct fleet_gathering){.count = NODES};
    for (int k = 0; k < CLUSTERS; k++) {
        double group_s = 0;
        for (int64_t i = 1; i < clusters[k].size; i++)
            group_s = fmax(group_s, fleet_ask_s(f));
        out->groups_s = fmax(out->groups_s, group_s);
        out->all_s = fmax(out->all_s, group_s + fleet_ask_s(f));
    }
}

static struct registry_validator registry[NODES];
static uint8_t secrets[NODES][crypto_sign_SECRETKEYBYTES];
static bool forgery_accepted;

static void make_keys(void)
{
    for (uint32_t i = 0; i < NODES; i++) {
        crypto_sign_seed_keypair(registry[i].key, secrets[i], (uint8_t[32]){(uint8_t)i, (uint8_t)(i >> 8)});
        snprintf(registry[i].name, REGISTRY_NAME_MAX, "n%u", i);
        registry[i].phase = REGISTRY_ACTING;
    }
}

/* A liar answers in the name of the node before it, which is down. */
static void gather_by_katena(struct fleet *f, struct fleet_gathering *out, int side, int64_t number)
{
    static const uint8_t zeros[TX_ID_SIZE];
    static struct plan_report reports[NODES];
    struct plan_round round;
    plan_round_init(&round, zeros, number, zeros, registry, NODES);
    fleet_report(f, reports);
    for (uint32_t i = 0; i < NODES; i++) {
        reports[i].place -= f->nodes[i].manner == FLEET_CLAIMS_IDLE;
        plan_report_sign(&reports[i], &round, secrets[i]);
    }
    fleet_gather(f, out, side, &round, reports);
    for (uint32_t i = 0; i < NODES; i++)
        forgery_accepted |= out->heard[i] && f->nodes[i].side != side;
}

static int ascending(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

/* all_s gets the times of the rounds, ascending. Returns the fewest reports of any. */
static uint32_t measure(struct fleet *f, struct svg_panel *panel, const char *name, double *all_s,
                        void (*gather)(struct fleet *f, struct fleet_gathering *out, int side, int64_t round))
{
    double groups_s[ROUNDS];
    uint32_t fewest = NODES;
    for (int round = 0; round < ROUNDS; round++) {
        struct fleet_gathering gathering;
        gather(f, &gathering, 0, round);
        groups_s[round] = gathering.groups_s;
        all_s[round] = gathering.all_s;
        fewest = gathering.count < fewest ? gathering.count : fewest;
    }
    qsort(groups_s, ROUNDS, sizeof(double), ascending);
    qsort(all_s, ROUNDS, sizeof(double), ascending);
    printf("%-36s %12.1f, %4.1f %12.1f, %4.1f %15u\n", name, groups_s[ROUNDS / 2], groups_s[ROUNDS - 1],
           all_s[ROUNDS / 2], all_s[ROUNDS - 1], fewest);
    *panel = (struct svg_panel){name, all_s, ROUNDS, BOUND_S, "#e07a1f"};
    return fewest;
}

static const struct scenario {
    const char *name;
    int unreachable;          /* of each 20 nodes */
    enum fleet_manner manner; /* of the next one */
} scenarios[PANELS - 1] = {
    {"katena", 0, FLEET_HONEST},
    {"katena, 5 % known to be down", 1, FLEET_HONEST},
    {"katena, 5 % connected but silent", 0, FLEET_SILENT},
    {"katena, 35 % behind a partition", 7, FLEET_HONEST},
    {"katena, 5 % down and 5 % lying", 1, FLEET_CLAIMS_IDLE},
};

bool paper_figure_12(const char *svg_path)
{
    double all_s[PANELS][ROUNDS];
    struct svg_panel panels[PANELS];
    struct fleet f;
    fleet_begin(&f, 12, NODES, NODES);
    make_keys();
    printf("\nFigure 12: seconds until the last report is in (median, most of %d rounds); %d nodes, %d "
           "groups, the delays\n"
           "of figure 8, a new TLS connection for each question\nprinted: both phases under %.1f s\n",
           ROUNDS, NODES, CLUSTERS, BOUND_S);
    printf("%-36s %18s %18s %15s\n", "", "to representative", "and to producer", "fewest reports");
    measure(&f, &panels[0], "k-means, waiting for all", all_s[0], gather_by_k_means);
    bool holds = true;
    for (int k = 1; k < PANELS; k++) {
        const struct scenario *s = &scenarios[k - 1];
        for (int i = 0; i < NODES; i++)
            f.nodes[i] = (struct fleet_node){.side = i % 20 < s->unreachable,
                                             .manner = i % 20 == s->unreachable ? s->manner : FLEET_HONEST};
        holds &= measure(&f, &panels[k], s->name, all_s[k], gather_by_katena) > NODES / 2;
        holds &= all_s[k][ROUNDS - 1] < BOUND_S;
    }
    fleet_end(&f);
    printf("katena's producer waits %d s at most, and needs more than half of the reports\n",
           OVERLAY_GROUP_S);
    printf("wrong in the paper: its text gives reports two thirds of a slot, this figure one third; and it "
           "does not say\n"
           "which points k-means groups (here they are drawn)\n");
    return svg_bars(svg_path, "Seconds until the producer has the reports, rounds in ascending order", panels,
                    PANELS) &&
           holds && !forgery_accepted;
}
