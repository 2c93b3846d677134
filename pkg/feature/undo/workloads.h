/*
 * The workloads (workload_plan.h) that a change may have affected, and their stale pods (stale_plan.h). They
 * are read with the node's own permissions, so check `readable` before showing or deleting anything. On the
 * undo's thread; errors are those of the history and of listing.
 */
#ifndef KATENA_UNDO_WORKLOADS_H
#define KATENA_UNDO_WORKLOADS_H

#include "undo/undo_internal.h"
#include "undo/workload_plan.h"

/* All is borrowed for the call of the visitor. */
struct workload {
    struct resource_key key;
    const json_t *object;
    const json_t *pods;      /* its active ones */
    const json_t *namespace; /* the object, if it has pods */
    const json_t *admission; /* the indexes of the steps that may have changed them in admission */
    bool involved;           /* the change has written it, or what its pods read */
    bool worse;              /* it is less ready than before the change, and no later change explains that */
    bool readable, pods_readable;
};

typedef int workload_visitor(struct undo *undo, const struct workload *w, void *arg, struct err *err);
int undo_visit_workloads(struct undo *undo, workload_visitor *visit, void *arg, struct err *err);

struct staleness {
    char *reason;         /* the caller's; NULL: the pod is not stale */
    const char *obstacle; /* why the undo cannot replace it, a constant; NULL: it can */
    bool pending;         /* the object is not restored yet, so a new pod would be stale too */
};

/* stale.c */
int undo_judge_pod(struct undo *undo, const struct workload *w, const json_t *pod, struct staleness *out,
                   struct err *err);
/* The step of the object that an item of stale_sources names; NULL: it has none. */
struct step *undo_step_of_source(const struct undo *undo, const json_t *pod, const json_t *item);

/* past.c. An object just before a position, with its status: the caller's, or NULL if there was none. */
int undo_read_before(struct undo *undo, const struct resource_key *key, uint64_t rv, json_t **out,
                     struct err *err);
/* Fills step->reversal, once. If the undo leaves the object as it is, it has neither version. */
int undo_load_reversal(struct undo *undo, struct step *step, struct err *err);

#endif
