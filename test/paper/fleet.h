/*
 * Simulated nodes with applications, for the migration plan. Handovers are decided by the kubelet's code
 * (migration/move_plan.h) and reports are collected by the rebalancer's (rebalance/gather.h); processes,
 * measurements and the network are a model.
 */
#ifndef KATENA_PAPER_FLEET_H
#define KATENA_PAPER_FLEET_H

#include "migration/move_plan.h"
#include "validator/plan.h"

#define FLEET_SETTLE_STEPS 16 /* a whole handover takes fewer */

enum fleet_copy { COPY_NONE, COPY_STILL, COPY_RUNS };

struct fleet_app {
    int64_t load;
    bool moving;
    struct fleet_end {
        uint32_t node;
        struct move_side side;
        enum fleet_copy copy;
    } ends[2]; /* where it is, and where it goes */
};

enum fleet_manner { FLEET_HONEST, FLEET_SILENT, FLEET_CLAIMS_IDLE, FLEET_CLAIMS_BUSY };

struct fleet {
    uint64_t chance;
    uint32_t count, app_count;
    struct fleet_node {
        enum fleet_manner manner; /* who is not honest passes no other's report on */
        int side;                 /* of a cut */
        int rests;                /* rounds that it sits out */
    } nodes[PLAN_NODES_MAX];
    struct fleet_app *apps; /* the largest first */
    uint32_t noise_percent; /* by which measurements are off at most */
    uint32_t moved;
};

/* Two applications for each node, of 5 to 15 % each, all on the first `crowded` nodes. */
void fleet_begin(struct fleet *f, uint64_t seed, uint32_t count, uint32_t crowded);
void fleet_end(struct fleet *f);
uint32_t fleet_draw(struct fleet *f, uint32_t bound);

/* In per cent, for each node; returns the highest. */
double fleet_loads(const struct fleet *f, double *loads);
/* One for each node, unsigned. Time goes on by a round. */
void fleet_report(struct fleet *f, struct plan_report *reports);
/* Begins a move, if the application is that node's. */
void fleet_depart(struct fleet *f, const char *uid, uint32_t from, uint32_t to);
/* A step of each handover. late: their time is up. False: an application runs twice, or is lost. */
bool fleet_step(struct fleet *f, bool late);

/* The delay of a question and its answer, with the connection for them. */
double fleet_ask_s(struct fleet *f);
struct fleet_gathering {
    bool heard[PLAN_NODES_MAX];
    uint32_t count;
    double groups_s,
        all_s; /* until the representatives have theirs, and until the producer has all that come */
};
/* The node at place I of the round is named "nI", and answers with reports[I]. */
void fleet_gather(struct fleet *f, struct fleet_gathering *out, int side, const struct plan_round *round,
                  const struct plan_report *reports);

#endif
