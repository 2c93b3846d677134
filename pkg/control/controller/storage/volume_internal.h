/*
 * Shared by the parts of the volume binder: volume_binder.c selects what to reconcile; volume_claim.c and
 * volume_volume.c carry out what volume_plan.h decides for claims and volumes.
 */
#ifndef KATENA_CONTROLLER_VOLUME_INTERNAL_H
#define KATENA_CONTROLLER_VOLUME_INTERNAL_H

#include "controller/manager_internal.h"
#include "controller/storage/volume_plan.h"

extern const struct client_resource kube_claims, kube_volumes, kube_classes, kube_claim_snapshots;

bool volume_is_kind(const struct watched *kind, const struct client_resource *resource);

struct volume_binder {
    struct controller base;
    pthread_mutex_t lock;
    /* Claims that have no volume, or whose deletion waits for a snapshot, by key, with their last message. */
    json_t *waiting;
};

/* A claim is about to be looked at: what changes from now on brings it up again. */
void volume_binder_expect(struct volume_binder *b, const char *key);
/* Notes that a claim waits, or (news NULL) does no longer. Whether the news is new. */
bool volume_binder_note(struct volume_binder *b, const char *key, const struct volume_news *news);

/* Reconcile an object that is there. */
int volume_sync_claim(struct volume_binder *b, const char *key, json_t *claim, struct err *err);
int volume_sync_volume(struct volume_binder *b, json_t *volume, struct err *err);

/* Takes a finalizer away from an object, and writes that. */
int volume_let_go(struct controller *self, const struct client_resource *resource, json_t *object,
                  const char *finalizer, struct err *err);
void volume_set_annotation(json_t *object, const char *name, const char *value);

#endif
