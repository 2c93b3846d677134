/*
 * Maintains the requested number of pods: shared by the ReplicaSet and ReplicationController controllers,
 * each for its own kind. Keys: see adopter.h.
 */
#ifndef KATENA_CONTROLLER_REPLICASET_H
#define KATENA_CONTROLLER_REPLICASET_H

#include "controller/adopter.h"

struct replica_controller {
    struct adopter adopter;
    _Atomic int64_t members_changed_us; /* clock_mono_us; 0: never */
};

/* Members of a struct controller_type, whose struct is a replica_controller. */
void replicaset_event(struct controller *self, const struct watched *kind, enum client_event event,
                      const json_t *object);
void replicaset_again(struct controller *self, const struct watched *kind, const json_t *object);
int replicaset_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err);

#endif
