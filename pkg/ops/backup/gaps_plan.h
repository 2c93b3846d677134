/*
 * Gaps: the volumes that should be in a backup, and of which none has a copy. Pure; results are the caller's.
 *
 * A gap is {"volume", "namespace", "claim", "reason", "message"}, and the "agent" that has it.
 */
#ifndef KATENA_BACKUP_GAPS_PLAN_H
#define KATENA_BACKUP_GAPS_PLAN_H

#include "base/buf.h"
#include "base/err.h"
#include "volume/backup_scope.h"

#include <jansson.h>
#include <stdbool.h>

/* The reason that only the volume's own node can find. All others follow from the cluster's objects. */
#define BACKUP_GAP_NO_COPY "NoCopy"

/* What one node knows. All is borrowed. */
struct gap_view {
    const json_t *nodes; /* an array of all Nodes */
    const char *node;
    const json_t *point;    /* its newest */
    const json_t *problems; /* by volume: why it could not be copied; may be NULL */
};

/* NULL: the volume is no gap, or only another node can tell, in which case *unknown (may be NULL) is set. */
json_t *backup_gap(const struct gap_view *view, const json_t *volume, bool *unknown);

/* Appends "NAMESPACE/CLAIM: why" and a newline for each of an array of gaps. */
void backup_gaps_print(struct buf *out, const json_t *gaps);
/* ERR_NOT_FOUND, with their number and the remedy; 0: there are none. */
int backup_gaps_error(const json_t *gaps, struct err *err);

#endif
