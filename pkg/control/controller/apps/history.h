/*
 * Stores the revision history of a template as ControllerRevisions: carries out what revision_plan.h decides,
 * for objects of a controller's own kind.
 */
#ifndef KATENA_CONTROLLER_HISTORY_H
#define KATENA_CONTROLLER_HISTORY_H

#include "controller/apps/revision_plan.h"
#include "controller/manager_internal.h"
#include "controller/ownership.h"

extern const struct client_resource history_revisions;

/* A change of any revision: asks for its owner, which misses one that goes. True for a new orphan, which may
 * be somebody's. On the dispatcher's thread. */
bool history_event(struct controller *self, struct orphans *orphans, enum client_event event,
                   const json_t *revision);

/* Adopts what is the owner's, and writes the revision of its template where there is none, or where it is not
 * the newest. label is as for revision_plan. The caller frees *history after success. */
int history_load(struct controller *self, struct orphans *orphans, json_t *owner, const char *label,
                 struct revision_plan *history, struct err *err);

int history_remove(struct controller *self, const json_t *revisions, struct err *err);

#endif
