/*
 * Whether a finding advises to undo its change. An undo covers the whole kubectl run or Helm revision, and
 * deletes what that has created.
 */
#ifndef KATENA_DIAGNOSIS_CORE_UNDO_OFFER_H
#define KATENA_DIAGNOSIS_CORE_UNDO_OFFER_H

#include "diagnosis/core/finding.h"

/* Adds "undo" and "undoDeletes" to the description of f->change, unless the undo would remove an installation
 * or data. */
void undo_offer_add(json_t *description, const struct finding *f);

#endif
