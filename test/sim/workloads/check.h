/*
 * The invariants of docs/concepts/partitions.md, judged by what containers have done and what is on the
 * disks.
 *
 *     check.c          the list, and who is the majority as the policy says it should be
 *     check_api.c      answers, bindings and watches, while they happen
 *     check_policy.c   what ran during a partition
 *     check_heal.c     what ran after it
 *     check_disks.c    acknowledged rows
 */
#ifndef KATENA_WORKLOADSIM_CHECK_H
#define KATENA_WORKLOADSIM_CHECK_H

#include "world.h"

/* No toleration runs out in a shorter fault; in a longer one all that waits for a toleration has happened. */
#define SHORT_FAULT_US (280 * SECOND)
#define LONG_FAULT_US (480 * SECOND)
/* For what waits for no toleration to happen: pods start, or end. */
#define REACTION_US (60 * SECOND)

enum invariant {
    CONVERGES,
    ROWS_KEPT,
    ROWS_RETAINED,
    RETENTION_REPORTED,
    BUSIER_REPLICA_STAYS,
    SERVING_REPLICA_STAYS,
    NO_RESTART,
    SURPLUS_REMOVED,
    ORIGINAL_STAYS,
    JOB_NOT_FAILED,
    SUCCESS_COUNTS,
    BOUND_IN_REACH,
    DELETED_STAYS_GONE,
    NAMESPACE_RECREATED,
    UPDATE_SURVIVES,
    EFFECTS_DROPPED,
    RELEASE_IS_WHOLE,
    RESULT_AT_ONCE,
    WAIT_IS_BOUNDED,
    WARNING,
    MERGE_REPORTED,
    IRREVERSIBLE_WAITS,
    WRITES_ACCEPTED,
    WRITES_REFUSED,
    REPLICAS_REPLACED,
    MAJORITY_TAKES_OVER,
    MINORITY_WAITS,
    ONE_LEADER,
    RUNS_ON,
    NEVER_TWO,
    AUTONOMOUS,
    OUT_OF_SERVICE,
    GRANTED_ONCE,
    INVARIANTS
};

extern const char *const invariant_names[INVARIANTS];

/* Of one seed. It lies in memory that the parent process shares. */
struct findings {
    unsigned checked[INVARIANTS];
    char violations[INVARIANTS][256]; /* the first of each */
};

void check_begin(struct findings *findings);
bool check_has_failed(void);
/* Counts one case of the invariant. The text describes the violation. */
void check(enum invariant invariant, bool holds, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ---- of world.episode ---- */

int side_of(const struct sim_node *node);
int side_size(const struct sim_node *node);
bool has_quorum(const struct sim_node *node);
bool is_majority(const struct sim_node *node, enum partition_policy policy, int64_t at_us);
bool may_take_over(const struct sim_node *node, enum partition_policy policy, int64_t at_us);
int64_t fault_length_us(void);
bool is_in_episode(const struct act *act);

bool runs_at(const struct container *c, int64_t at_us); /* and is not being stopped */
bool workload_is_deleted(const struct workload *w);
/* No user has changed it since the fork, or deleted it. */
bool workload_is_untouched(const struct workload *w);
/* Whether two containers must not run together under Strict: of one StatefulSet pod, or of one Job. */
bool have_one_identity(const struct container *a, const struct container *b);

/* ---- while it happens ---- */

void check_answer(const struct sim_node *node, const struct space *space, const struct question *question,
                  const struct answer *answer);
void check_binding(const struct sim_node *binder, const struct sim_node *target, const char *what);

/* ConfigMaps that a user writes in several steps. Of these only the last two may ever be seen elsewhere. */
#define SERIES_SCRATCH "series-scratch"
#define SERIES_FIRST "series-first"
#define SERIES_SECOND "series-second"
#define SERIES_STEPS 4 /* of the first */
void observer_start(struct client *client);
void observer_expect(const struct space *space, const struct sim_node *writer); /* NULL, NULL: no series */

/* ---- when an episode is over ---- */

void check_policy(void);
void check_heal(void);
void check_chains(void); /* a part of that */
void check_disks(void);

/* Whether the Conflicts of the cluster mention a text. */
bool conflicts_mention(const char *text);

/* ---- mutations.c ---- */

bool mutation_choose(const char *name);
/* Whether a violation counts: under a mutation, only that of the invariant which is to notice it. */
bool mutation_concerns(enum invariant invariant);
void mutations_print(void);

#endif
