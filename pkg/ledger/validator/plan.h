/*
 * The migration plan of rebalancing, as an object of the chain (docs/workloads/rebalancing.md;
 * docs/internals/chain-format.md numbers its rules):
 *
 *   katena.io / plans / current   {"round":N,"moves":[{"pod":UID,"from":NAME,"to":NAME}],"reports":[…]}
 *
 * The migrations follow from the signed reports alone, so checking them needs no pod, no policy and no clock.
 * Everything here, including the constants, is a rule of the chain: a change needs a new feature level
 * (program.h).
 *
 * Pure; any thread.
 */
#ifndef KATENA_VALIDATOR_PLAN_H
#define KATENA_VALIDATOR_PLAN_H

#include "validator/registry.h"

#define PLAN_LEVEL 3
#define PLAN_NODES_MAX 1024
#define PLAN_OFFERS_MAX 8     /* in a report */
#define PLAN_DEPARTURES_MAX 4 /* from one node in a plan */
#define PLAN_AMOUNT_MAX INT32_MAX
#define PLAN_UID_MAX 64

/* Loads are thousandths of a node. A pod moves when … */
#define PLAN_GAP 100   /* … the two nodes differ by more than this, */
#define PLAN_MARGIN 50 /* the target stays so far below what the source had, */
#define PLAN_RELIEF 5  /* and the source loses this much. */

extern const struct resource_key plan_key;

/* What reports are signed for. Nodes are the acting validators, and known by their places here. */
struct plan_round {
    int64_t number;
    uint8_t after[TX_ID_SIZE]; /* the transaction of the plan before; zeros: there is none */
    uint8_t digest[HASH_SIZE]; /* of all this, and the chain's id */
    const struct registry_validator *nodes[PLAN_NODES_MAX];
    uint32_t count;
};

/* The registry is ascending by key, and has to outlive the round. */
void plan_round_init(struct plan_round *round, const uint8_t chain_id[TX_ID_SIZE], int64_t number,
                     const uint8_t after[TX_ID_SIZE], const struct registry_validator *registry,
                     size_t count);
uint32_t plan_place(const struct plan_round *round, const char *name); /* round->count: it has none */

/* ---- plan_report.c ---- */

struct plan_amount {
    int64_t cpu_milli, memory_mib;
};

/* A pod that may move now. */
struct plan_offer {
    char uid[PLAN_UID_MAX];
    struct plan_amount uses;
    uint8_t targets[PLAN_NODES_MAX / 8]; /* a bit for each place that it may go to */
};

struct plan_report {
    uint32_t place;
    struct plan_amount has; /* zeros: the node sits this round out */
    struct plan_amount uses;
    struct plan_offer offers[PLAN_OFFERS_MAX]; /* what it wants to lose most comes first */
    size_t offer_count;
    uint8_t signature[TX_SIGNATURE_SIZE];
};

void plan_offer_allow(struct plan_offer *offer, uint32_t place);
bool plan_offer_allows(const struct plan_offer *offer, uint32_t place);

void plan_report_sign(struct plan_report *report, const struct plan_round *round,
                      const uint8_t secret_key[64]);
json_t *plan_report_dump(const struct plan_report *report, const struct plan_round *round);
/* ERR_INVALID: it is malformed, or not signed by its node for this round. */
int plan_report_read(struct plan_report *out, const struct plan_round *round, const json_t *value,
                     struct err *err);

/* ---- plan_moves.c ---- */

/* The larger of the two shares; 0 where the node has nothing. */
int64_t plan_load(struct plan_amount uses, struct plan_amount has);

struct plan_move {
    const struct plan_offer *pod; /* of the reports */
    uint32_t from, to;
};
/* reports are ascending by place, and moves has room for as many. Returns how many it has. */
size_t plan_moves(struct plan_move *moves, const struct plan_report *reports, size_t count);

/* ---- plan.c ---- */

/* The object for reports that are ascending by place. NULL: they are too few, or nothing is to move. */
json_t *plan_make(const struct plan_round *round, const struct plan_report *reports, size_t count);
/* ERR_INVALID: it is not what plan_make gives for the reports in it. */
int plan_check(const struct plan_round *round, const json_t *plan, struct err *err);
/* It still has to be signed: see ledger_encode. */
struct tx *plan_tx(const struct plan_round *round, const json_t *plan);

#endif
