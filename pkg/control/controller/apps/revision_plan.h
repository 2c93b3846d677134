/*
 * Revision history: one ControllerRevision, with an increasing number, for each template that its owner has
 * had. A revision holds a patch that restores the template, which is what `kubectl rollout undo` sends. Pure.
 */
#ifndef KATENA_CONTROLLER_REVISION_PLAN_H
#define KATENA_CONTROLLER_REVISION_PLAN_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define REVISION_HASH_LABEL "controller-revision-hash"

struct revision_plan {
    json_t *current; /* that of the template as it is, as it should be; owned */
    bool create;     /* it does not exist yet */
    bool renumber;   /* its number is not the highest any more: the template is back */
    json_t *old;     /* the others, oldest first; owned */
};

/* revisions: all that owner controls. A new one has its hash in label. Takes reference over, which names
 * owner as controller. */
void revision_plan(struct revision_plan *out, const json_t *owner, const char *label, const json_t *revisions,
                   json_t *reference);
void revision_plan_free(struct revision_plan *plan);

/* Whether a revision is of the owner's template. */
bool revision_matches(const json_t *revision, const json_t *owner);
/* What pods of this revision have in REVISION_HASH_LABEL: the same as the revision has there, else its name.
 */
const char *revision_hash(const json_t *revision);
bool revision_is_live(const json_t *revision, const json_t *pods);
/* A new array of the old revisions beyond spec.revisionHistoryLimit, oldest first; those that a pod is of
 * stay. */
json_t *revision_surplus(const struct revision_plan *plan, const json_t *owner, const json_t *pods);

#endif
