/* Shared by the parts of decide.h. */
#ifndef KATENA_SCHEDULER_DECIDE_INTERNAL_H
#define KATENA_SCHEDULER_DECIDE_INTERNAL_H

#include "base/buf.h"
#include "object/selector/selector.h"
#include "scheduler/decide.h"
#include "scheduler/domains.h"
#include "scheduler/index.h"

struct sched_attempt;

/* ---- affinity.c ---- */

/* Whether spec.nodeSelector and the required node affinity of a pod select the node. */
bool sched_node_selected(const struct sched_node *node, const json_t *pod);
/* The same question, prepared for many nodes of one model. */
struct sched_choice {
    const json_t *pod;
    bool affinity; /* it has a required one */
    struct sched_wanted *labels;
    size_t count;
};
void sched_choice_load(struct sched_choice *out, const struct sched_model *model, const json_t *pod);
void sched_choice_free(struct sched_choice *choice);
bool sched_choice_takes(const struct sched_choice *choice, const struct sched_node *node);
/* The one node that the required node affinity names, as for the pod of a DaemonSet; NULL: it does not. */
const char *sched_node_named(const json_t *pod);
/* Whether every term of the required node affinity names its nodes, and none names this one. */
bool sched_node_unnamed(const struct sched_node *node, const json_t *pod);
/* One term of a node selector. */
bool sched_term_matches(const struct sched_node *node, const json_t *term);
/* Whether the pod tolerates every taint that would keep it away. */
bool sched_tolerates(const struct sched_node *node, const json_t *pod);

/* Selects pods: a PodAffinityTerm or a TopologySpreadConstraint, written in some namespace. */
struct sched_term {
    const char *key;              /* topologyKey */
    struct selector *selector;    /* NULL: no pod */
    const json_t *label_selector; /* what that was made of */
    struct selector *namespace_selector;
    const json_t *namespaces;
    const char *home; /* that namespace; NULL: the two above say it */
    size_t home_len;
};

/* home is borrowed, as is what the term holds. */
void sched_term_load(struct sched_term *out, const json_t *term, const char *home, size_t home_len);
void sched_term_free(struct sched_term *term);
/* Whether it speaks of the pods of a namespace at all. */
bool sched_term_reaches(const struct sched_term *term, const struct sched_model *model, const char *name,
                        size_t len);
bool sched_term_selects(const struct sched_term *term, const struct sched_model *model, const char *namespace,
                        size_t namespace_len, const json_t *labels);

/* Adds the pods that it may select. */
void sched_term_find(struct sched_found *out, const struct sched_term *term, const struct sched_model *model);

/* ---- topology.c ---- */

/* What the pods that are there forbid to a pod, counted once for all nodes. */
struct sched_topology;
struct sched_topology *sched_topology_new(const struct sched_attempt *attempt);
void sched_topology_free(struct sched_topology *t);
/* As if one more pod (sign 1) or one less (-1) were on the node. */
void sched_topology_account(struct sched_topology *t, const struct sched_pod *pod,
                            const struct sched_node *node, int sign);
/* Why the node is refused; NULL: it is not. *resolvable: other pods going could change that. */
const char *sched_topology_refuses(struct sched_topology *t, const struct sched_node *node, bool *resolvable);

/* ---- fit.c ---- */

/* One attempt to place a pod. */
struct sched_attempt {
    const struct sched_model *model;
    const json_t *pod;
    struct sched_pod *facts;
    struct sched_choice choice;
    unsigned needs; /* helpers/node_features.h */
    const struct sched_claims *claims;
    struct sched_devices *devices;
    struct sched_topology *topology;
};

enum sched_fit {
    SCHED_FITS,
    SCHED_FULL,  /* not now; other pods going could change that */
    SCHED_UNFIT, /* … could not */
};

/* Whether the node takes the pod, also when the pods come that room is kept for there. reasons counts each
 * reason against it: text to nodes. */
enum sched_fit sched_fit(const struct sched_attempt *attempt, const struct sched_node *node, json_t *reasons);
void sched_count_reason(json_t *reasons, const char *text);

/* ---- score.c, score_pods.c ---- */

/* The best of count nodes that all fit. */
const struct sched_node *sched_best(const struct sched_attempt *attempt,
                                    const struct sched_node *const *nodes, size_t count);
/* Adds to the score of each node what the pod and others wish about each other. */
void sched_score_spreading(const struct sched_attempt *attempt, const struct sched_node *const *nodes,
                           int64_t *scores, size_t count);
void sched_score_affinity(const struct sched_attempt *attempt, const struct sched_node *const *nodes,
                          int64_t *scores, size_t count);

#define SCHED_SCORE_MAX 100

/* ---- budgets.c ---- */

/* Whether the disruption budgets allow no more when it is a pod's turn to go; the caller frees the array. */
bool *sched_budgets_broken(const struct sched_model *model, const struct sched_pod *const *pods,
                           size_t count);

/* ---- preempt.c ---- */

/* Sets nominated and victims of out. fits: of each node of the model. Returns what to say of it, a new text;
 * NULL: victims were found. */
char *sched_preempt(struct sched_decision *out, const struct sched_attempt *attempt,
                    const enum sched_fit *fits);

/* "0/3 nodes are available: 1 Insufficient cpu, 2 …." */
void sched_append_reasons(struct buf *out, const json_t *reasons, size_t nodes);

#endif
