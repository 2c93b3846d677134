/*
 * Shared by the files of rebalancing. The handlers of peer requests run on the threads of blob/peer_rpc.h,
 * everything else on the worker's thread.
 */
#ifndef KATENA_REBALANCE_INTERNAL_H
#define KATENA_REBALANCE_INTERNAL_H

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move_policy.h"
#include "rebalance/gather.h"
#include "rebalance/offer_plan.h"
#include "rebalance/overlay.h"
#include "rebalance/rebalance.h"

#define ROUND_US INT64_C(10000000)
#define CLOCKS_DIFFER "the clocks of the nodes differ by more than a minute"
#define SERVICE_NEWS "news"       /* {"round"}: it is worth asking for reports */
#define SERVICE_PLANNED "planned" /* {"round"}: its plan takes pods from this node */

/* What a node compares to find that it has news. */
struct standing {
    int64_t load, at_us;
    bool offers;
    uint8_t rest[HASH_SIZE]; /* of all else that bears on a plan */
};

struct rebalance {
    struct rebalance_options o;
    struct worker worker;
    atomic_bool on;     /* some policy asks for it */
    atomic_bool wanted; /* a node has news for this one */

    /* The dispatcher's. */
    struct client_watch *watch;
    json_t *policies; /* the keys of those that ask, as a set */
    bool begun;

    /* The worker's; times are monotonic. */
    int64_t measured_us, measure_due_us, produce_due_us, linger_until_us;

    /* Under the lock. Only the worker changes the first four, so it reads them without. */
    pthread_mutex_t lock;
    json_t *gauge;
    int rests;                /* measurements until the gauge can be trusted */
    uint8_t seen[TX_ID_SIZE]; /* the last plan that was looked at */
    struct standing standing, reported;
    json_t *barred; /* uids of pods whose Moves were refused: until when they are not offered */
};

/* ---- cluster_view.c: what is read of chain and API ---- */

struct scene {
    struct registry_validator *registry;
    struct plan_round round;
    json_t *plan;                  /* the newest, without its reports; NULL: none */
    uint32_t live[PLAN_NODES_MAX]; /* places, in the order of the round: the first is its producer */
    uint32_t live_count;
};
#define scene_auto __attribute__((cleanup(scene_free)))

int64_t scene_round_now(void);
bool scene_round_is_fresh(int64_t number);
void scene_read(struct scene *scene, const struct rebalance *b, int64_t number);
void scene_free(struct scene *scene);
/* Whether the plan is fresh, and moves a pod from the node or to it. */
bool scene_plan_names(const struct scene *scene, const char *node);

extern const struct client_resource scene_budgets;
#define view_auto __attribute__((cleanup(scene_view_free)))
int scene_view(struct offer_view *view, const struct rebalance *b,
               struct err *err); /* to be freed in any case */
void scene_view_free(struct offer_view *view);

/* ---- survey.c ---- */

#define SURVEY_RESTS 2 /* a pod's use of the processor is known from the second measurement on */
void survey_measure(struct rebalance *b, const struct scene *scene);
void survey_forget(struct rebalance *b);
bool survey_has_news(struct rebalance *b);
int survey_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

/* ---- producer.c ---- */

void producer_tell(struct rebalance *b, const struct scene *scene);
int producer_answer(void *arg, const json_t *question, struct sink answer, struct err *err);
void producer_run(struct rebalance *b);

/* ---- evict.c ---- */

void depart_follow(struct rebalance *b, const struct scene *scene);
int depart_answer(void *arg, const json_t *question, struct sink answer, struct err *err);

#endif
