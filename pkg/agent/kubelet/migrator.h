/*
 * The kubelet's hooks for live migration (migration/migration.h) in a pod's lifecycle. On a node without a
 * migrator, the functions below behave as for a pod that has never migrated.
 *
 * Functions that take a pod or a container run on the pod's task. Arguments and results are borrowed.
 */
#ifndef KATENA_KUBELET_MIGRATOR_H
#define KATENA_KUBELET_MIGRATOR_H

#include "kubelet/state.h"

enum move_verdict {
    MOVE_RUN,    /* the sync goes on as for any pod */
    MOVE_HOLD,   /* nothing else may be done with the pod now */
    MOVE_FORGET, /* the pod is another node's, and nothing of it is here */
};

struct migrator {
    /* Reads the node's records of migrations, sets k->moves, and starts to answer other nodes. */
    int (*start)(struct kubelet *k, const struct kubelet_options *options, struct err *err);
    void (*stop)(struct moves *moves); /* when no task runs any more; NULL is fine */

    /* The others are described at the functions that call them. */
    bool (*unwatched)(struct kubelet_pod *pod);
    enum move_verdict (*advance)(struct kubelet_pod *pod, const json_t *object, bool deleted,
                                 int64_t *due_us);
    void (*notice)(struct kubelet_pod *pod, const json_t *object, int64_t *due_us);
    void (*release)(struct kubelet_pod *pod);
    const char *(*address)(const struct kubelet_pod *pod);
    void (*notice_sandbox)(struct kubelet_pod *pod);
    json_t *(*volumes_to_follow)(const struct kubelet_pod *pod);
    bool (*volumes_expected)(const struct kubelet_pod *pod);
    int (*start_container)(struct kubelet_container *c, struct err *err);
    bool (*start_owed)(const struct kubelet_container *c);
    bool (*has_moved)(const struct kubelet_container *c, const char *id);
    bool (*restores)(const struct kubelet_pod *pod);
};

/* Begins a sync. True: this node has to handle the pod, although the watch of its pods may not show it. */
bool migrator_unwatched(struct kubelet_pod *pod);
/* Takes a migration as far as it goes. *due_us: when to sync again, by the wall clock; only made earlier. */
enum move_verdict migrator_advance(struct kubelet_pod *pod, const json_t *object, bool deleted,
                                   int64_t *due_us);
/* Ends the sync of a pod that runs here: begins a pending Move, and reports how the last one ended. */
void migrator_notice(struct kubelet_pod *pod, const json_t *object, int64_t *due_us);
void migrator_release(struct kubelet_pod *pod); /* frees pod->move */

/* The IP address that the pod has brought into its ready sandbox; NULL: it has the sandbox's own. */
const char *migrator_address(const struct kubelet_pod *pod);
void migrator_notice_sandbox(struct kubelet_pod *pod); /* a new one */

/* While this node prepares for the pod: the array for volume_context's follow. Else NULL. */
json_t *migrator_volumes_to_follow(const struct kubelet_pod *pod);
/* Whether the pod has arrived, and the replicated volumes that follow it are not late yet. */
bool migrator_volumes_expected(const struct kubelet_pod *pod);

/* Starts the container that was just created, with the files and the memory that it has brought along. */
int migrator_start_container(struct kubelet_container *c, struct err *err);
/* Whether that has failed, and is tried again whatever the restart policy says. */
bool migrator_start_owed(const struct kubelet_container *c);
/* Whether an instance that the pod's status shows is missing here because of a migration, and is not lost. */
bool migrator_has_moved(const struct kubelet_container *c, const char *id);
/* Whether containers that start now are restored from a checkpoint: without hooks, and not yet with probes.
 */
bool migrator_restores(const struct kubelet_pod *pod);

#endif
