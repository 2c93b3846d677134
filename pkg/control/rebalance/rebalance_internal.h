/*
 * Shared by the files of rebalancing. The handlers of peer requests run on the threads of blob/peer_rpc.h,
 * everything else in the reconciler's pass.
 */
#ifndef KATENA_REBALANCE_INTERNAL_H
#define KATENA_REBALANCE_INTERNAL_H

#include "blob/peer_rpc.h"
#include "client/kubelet_ops.h"
#include "ledger/ledger.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move_policy.h"
#include "rebalance/gather.h"
#include "rebalance/offer_plan.h"
#include "rebalance/overlay.h"
#include "rebalance/rebalance.h"
#include "reconcile/reconciler.h"

#define ROUND_US INT64_C(10000000)
#define CLOCKS_DIFFER "the clocks of the nodes differ by more than a minute"
#define SERVICE_NEWS "news"       /* {"round"}: it is worth asking for reports */
#define SERVICE_PLANNED "planned" /* {"round"}: its plan takes pods from this node */

/* What a node compares to detect a change that is worth reporting. */
struct load_state {
    int64_t load, at_us;
    bool offers;
    uint8_t rest[HASH_SIZE]; /* of all else that bears on a plan */
};

struct rebalance {
    const struct node_env *env;
    struct client *writer; /* REBALANCE_USER */
    struct reconciler *reconciler;
    atomic_bool on;     /* some policy asks for it */
    atomic_bool wanted; /* a node has notified this one of a change */

    /* The dispatcher's. */
    json_t *policies; /* the keys of those that ask, as a set */
    bool begun;

    /* The pass's; times are monotonic. */
    int64_t measured_us, measure_due_us, produce_due_us, linger_until_us;

    /* Under the lock. Only the pass changes the first four, so it reads them without. */
    pthread_mutex_t lock;
    json_t *gauge;
    int warm_up;              /* measurements until the gauge can be trusted */
    uint8_t seen[TX_ID_SIZE]; /* the last plan that was looked at */
    struct load_state load_state, reported;
    json_t *excluded; /* uids of pods whose Moves were refused: until when they are not offered */
};

/* ---- cluster_view.c: the state that is read from the chain and the API ---- */

struct cluster_view {
    struct registry_validator *registry;
    struct plan_round round;
    json_t *plan;                  /* the newest, without its reports; NULL: none */
    uint32_t live[PLAN_NODES_MAX]; /* node indexes, in the round's order: the first is its producer */
    uint32_t live_count;
};
#define cluster_view_auto __attribute__((cleanup(cluster_view_free)))

int64_t round_now(void);
bool round_is_fresh(int64_t number);
void cluster_view_read(struct cluster_view *cluster_view, const struct rebalance *b, int64_t number);
void cluster_view_free(struct cluster_view *cluster_view);
/* Whether the plan is fresh, and moves a pod from the node or to it. */
bool plan_involves(const struct cluster_view *cluster_view, const char *node);

extern const struct client_resource disruption_budgets;
#define view_auto __attribute__((cleanup(offer_view_free)))
int offer_view_read(struct offer_view *view, const struct rebalance *b,
                    struct err *err); /* to be freed in any case */
void offer_view_free(struct offer_view *view);

/* ---- survey.c ---- */

#define SURVEY_WARM_UP 2 /* a pod's use of the processor is known from the second measurement on */
void survey_measure(struct rebalance *b, const struct cluster_view *cluster_view);
void survey_forget(struct rebalance *b);
bool survey_has_changed(struct rebalance *b);
int survey_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

/* ---- producer.c ---- */

void producer_notify(struct rebalance *b, const struct cluster_view *cluster_view);
int producer_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
void producer_run(struct rebalance *b);

/* ---- evict.c ---- */

void evict_follow_plan(struct rebalance *b, const struct cluster_view *cluster_view);
int evict_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

#endif
