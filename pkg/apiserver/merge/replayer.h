/*
 * Orphans: what becomes of transactions whose blocks were abandoned in a switch of chains
 * (docs/internals/replay.md). One thread, which sleeps while there are none:
 *
 *   1. New orphans are planned (merge_plan.h) and brought back in batches, a block for each, by every node
 * that has them: as they are where they hold, else rebased by a three-way merge of their fields
 *      (replay/replay.h), signed anew, naming the original. The chain takes one form of each.
 *   2. What the branch created and deleted again is never seen.
 *   3. What a batch could not decide is put off, and replayed by the node that signed it. Where that node is
 *      away, another one does it after two seconds, chosen by rendezvous, or after four whoever has it.
 *   4. What is lost becomes a Conflict (api/katena) and an Event on the object.
 *
 * An orphan is done when it, or its rebased form, is in the chain, or when there is nothing to be done; and
 * not before what it lost is in the chain, too. So after a crash in between the next run tells it.
 */
#ifndef KATENA_MERGE_REPLAYER_H
#define KATENA_MERGE_REPLAYER_H

#include "context/shared.h"

struct api_orphans;

/* After the verbs and the events have been started; takes care of what an earlier run left, too. */
int replayer_start(struct api_server *server, struct err *err);
void replayer_stop(struct api_server *server); /* before the verbs are stopped; takes a server without any */

#endif
