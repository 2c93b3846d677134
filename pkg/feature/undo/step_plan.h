/*
 * Decides what an undo does to one object. Pure.
 *
 * An edit is reverted with the three-way merge that replays changes after a partition (replay/replay.h): the
 * change from its result back to its base is merged into the present object.
 */
#ifndef KATENA_UNDO_STEP_PLAN_H
#define KATENA_UNDO_STEP_PLAN_H

#include "object/schema.h"

#include <jansson.h>
#include <stdbool.h>

/* What the unit did to an object, and what has happened to it since. Objects are NULL where they are absent.
 */
struct step_facts {
    const struct schema_kind *kind; /* NULL: it is not served at present */
    const char *resource;           /* "jobs.batch" */
    json_t *created;                /* the unit created it, and left it like this. Otherwise: */
    json_t *edits;                  /* [{before, after}] of the unit, oldest first, */
    json_t *deleted;                /* and the last version, if the unit then deleted it */
    json_t *live;
    bool terminating;   /* its deletion had not finished when the history was read */
    bool changed_later; /* by someone other than a controller or an undo */
    bool revived;       /* a later undo has created the live object */
};

enum step_action {
    STEP_NONE,
    STEP_CREATE,
    STEP_UPDATE,
    STEP_DELETE,
    STEP_DERIVED,  /* a controller creates it again */
    STEP_WAIT,     /* its deletion has not finished */
    STEP_CONFLICT, /* a later change stays */
    STEP_LOST,     /* it cannot be created again */
};

struct step_decision {
    enum step_action action;
    json_t *object;     /* to create, or to update to */
    json_t *conflicts;  /* paths of the fields that keep a later value, also with STEP_UPDATE */
    const char *reason; /* a constant, or NULL */
};

/* uids maps the UIDs of deleted objects to those of their successors. */
void step_decide(struct step_decision *out, const struct step_facts *facts, const json_t *uids);
void step_decision_free(struct step_decision *decision);

#endif
