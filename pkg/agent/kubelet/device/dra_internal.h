/*
 * Declarations shared by the files that implement dra.h.
 *
 * A *record* says that a driver may have prepared a claim for a pod: pod, entry, driver, claim {namespace,
 * name, uid}, held (dra_held), and the devices in the driver's response. It is stored in
 * <data-dir>/claims.json from before the first call to the driver until after the last.
 */
#ifndef KATENA_KUBELET_DRA_INTERNAL_H
#define KATENA_KUBELET_DRA_INTERNAL_H

#include "base/keyed_mutex.h"
#include "helpers/dra.h"
#include "kubelet/device/dra.h"
#include "kubelet/kubelet_internal.h"

struct dra {
    struct kubelet *kubelet;
    struct task sweep_task;
    struct keyed_mutex locks; /* by the uids of claims */
    atomic_bool watches;
    struct client_watch *claim_watch; /* from the first pod with claims on */
    pthread_mutex_t lock;
    /* under lock: */
    json_t *drivers;
    int64_t sweep_us; /* when they have been the same for long enough, monotonic */
    json_t *records;  /* by "pod/entry/driver" */
};

/* dra.c; results are the caller's */
json_t *dra__driver(struct dra *dra, const char *name); /* NULL: it is not registered */
json_t *dra__records(struct dra *dra, const char *pod); /* a list; NULL for those of all pods */
/* ERR_CONFLICT: another claim has one of its devices. */
int dra__keep(struct dra *dra, const json_t *record, struct err *err);
void dra__drop(struct dra *dra, const json_t *record);
void dra__watch_claims(struct dra *dra);

#endif
