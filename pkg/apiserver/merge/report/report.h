/*
 * Merge reports (docs/internals/replay.md, "Merge reports"): one MergeReport for each partition whose
 * branches were merged. A node that abandons its branch records its rolled-back transactions (orphans) in a
 * journal. When replay is over, a dedicated thread looks up the outcome of each, and adds that to the report,
 * which the first such node creates. A node whose side wrote nothing does the same without orphans.
 */
#ifndef KATENA_MERGE_REPORT_H
#define KATENA_MERGE_REPORT_H

#include "chain/tx.h"
#include "context/shared.h"

/* Around replayer_start and replayer_stop. Goes on with the report that an earlier run left unwritten. */
void merges_start(struct api_server *server);
void merges_stop(struct api_server *server); /* takes a server without any */

/* Notes which members are reachable; waits for the core. The thread does that soon after each change. */
void merges_observe(struct api_server *server);

/* Orphans that came together. */
struct merge_orphans {
    uint64_t after, until; /* their numbers are in (after, until] */
    uint64_t earliest;     /* the number of the one that was accepted first, … */
    int64_t earliest_us;   /* … and when */
};

/* Before they are replayed; they may be noted twice. Those of a short fork among connected nodes are ignored.
 * Waits for the core and the disk. */
void merges_note_orphans(struct api_server *server, const struct merge_orphans *orphans);
/* An orphan that was noted is dropped with its Helm release. */
void merges_note_release_lost(struct api_server *server, const uint8_t id[TX_ID_SIZE]);

#endif
