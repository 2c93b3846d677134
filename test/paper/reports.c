/* Figure 12 of the paper on application migration: how long reports take. */
#include "paper.h"

#include "rebalance/overlay.h"
#include "fleet.h"

#include <math.h>
#include <stdlib.h>

#define NODES 1000
#define CLUSTERS 50
#define ROUNDS 101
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

bool paper_figure_12(const char *svg_path)
{
    double all_s[4][ROUNDS];
    struct svg_panel panels[4];
    struct fleet f;
    fleet_begin(&f, 12, NODES, 1);
    printf("\nFigure 12: seconds until the last report is in (median, most of %d rounds); %d nodes, %d "
           "groups, the delays\n"
           "of figure 8, a new TLS connection for each question\nprinted: both phases under %.1f s\n",
           ROUNDS, NODES, CLUSTERS, BOUND_S);
    printf("%-36s %18s %18s %15s\n", "", "to representative", "and to producer", "fewest reports");
    measure(&f, &panels[0], "k-means, waiting for all", all_s[0], gather_by_k_means);
    measure(&f, &panels[1], "katena", all_s[1], fleet_gather);
    for (int i = 0; i < NODES; i += 20)
        f.nodes[i].side = 1;
    measure(&f, &panels[2], "katena, 5 % known to be down", all_s[2], fleet_gather);
    for (int i = 0; i < NODES; i += 20)
        f.nodes[i] = (struct fleet_node){.manner = FLEET_SILENT};
    uint32_t fewest = measure(&f, &panels[3], "katena, 5 % connected but silent", all_s[3], fleet_gather);
    fleet_end(&f);
    printf("katena's producer waits %d s at most, and needs more than half of the reports\n",
           OVERLAY_GROUP_S);
    printf("wrong in the paper: its text gives reports two thirds of a slot, this figure one third; and it "
           "does not say\n"
           "which points k-means groups (here they are drawn)\n");
    return svg_bars(svg_path, "Seconds until the producer has the reports, rounds in ascending order", panels,
                    4) &&
           all_s[3][ROUNDS - 1] < BOUND_S && fewest > NODES / 2;
}
