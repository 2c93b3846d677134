/*
 * An index of the model's pods, which finds those relevant to a decision without a full scan: by node,
 * controller, namespace and labels, and by the labels that their own affinity selects. It is keyed by hashes,
 * so it returns every match and occasionally false positives: the caller still tests each pod. Pure.
 */
#ifndef KATENA_SCHEDULER_INDEX_H
#define KATENA_SCHEDULER_INDEX_H

#include "scheduler/model.h"

/* A pod is in the index while it is in the model, and does not change meanwhile. */
void sched_index_add(struct sched_model *m, struct sched_pod *pod);
void sched_index_remove(struct sched_model *m, struct sched_pod *pod);
/* Some pod with the same controller and labels; NULL: none was found soon. */
const struct sched_pod *sched_index_sibling(const struct sched_model *m, const struct sched_pod *pod);

/* What one or more searches have found, in no order. Begins as {0}. */
struct sched_found {
    struct sched_pod **pods;
    size_t count, cap;
    bool mixed; /* one may be there twice */
};

void sched_find_on_node(struct sched_found *out, const struct sched_model *m, const char *node);
void sched_find_siblings(struct sched_found *out, const struct sched_model *m, uint64_t controller);
/* Those that a LabelSelector may select. namespace NULL: in any. */
void sched_find_selected(struct sched_found *out, const struct sched_model *m, const json_t *selector,
                         const char *namespace, size_t namespace_len);
/* Those whose affinity or anti-affinity may speak of a pod with these labels. */
void sched_find_concerned(struct sched_found *out, const struct sched_model *m, const json_t *labels);

/* Calls fn once for each, and frees what was found. */
void sched_found_visit(struct sched_found *found, void (*fn)(void *arg, struct sched_pod *pod), void *arg);

#endif
