/*
 * What the binder does about a PersistentVolumeClaim, and about a PersistentVolume. Pure. Reasons and texts
 * are those of Kubernetes' persistentvolume-controller.
 */
#ifndef KATENA_CONTROLLER_VOLUME_PLAN_H
#define KATENA_CONTROLLER_VOLUME_PLAN_H

#include <jansson.h>
#include <stdbool.h>

/* What is to be told of it. */
struct volume_news {
    const char *type, *reason; /* NULL: nothing */
    char *message;             /* the caller frees it */
};

struct claim_plan {
    const char *phase;       /* Pending, Bound or Lost */
    const json_t *volume;    /* that it has, or is to have; of those that were given */
    const char *provisioner; /* who is to make one; NULL: nobody; the class's */
    struct volume_news news;
};

/* volumes: the one that the claim names, or else all; classes: all. */
void claim_decide(struct claim_plan *out, const json_t *claim, const json_t *volumes, const json_t *classes);

enum volume_step {
    VOLUME_LEAVE,
    VOLUME_FREE, /* it was chosen for a claim that has another one: others may have it */
    VOLUME_SAVE, /* the same, but there may be data in it, which nobody may remove unasked */
};

struct volume_plan {
    const char *phase; /* NULL: as it is */
    enum volume_step step;
    struct volume_news news;
};

/* claim: the one of the name in claimRef; NULL: there is none. */
void volume_decide(struct volume_plan *out, const json_t *volume, const json_t *claim);
/* Changes the plan for a volume with STORAGE_MOUNTED_APART, so that no provisioner deletes it. */
void volume_hold_back(struct volume_plan *plan, const json_t *volume, bool node_reachable);

#endif
