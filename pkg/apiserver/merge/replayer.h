/*
 * The replayer: replays the rolled-back transactions (orphans) whose blocks were abandoned in a reorg
 * (docs/internals/replay.md). One thread, which sleeps while there are none:
 *
 *   1. Every node that has new orphans plans them (merge_plan.h) and replays them in batches, one block each:
 *      unchanged if they are still valid, else rebased by a three-way merge of their fields
 *      (replay/replay.h) and signed again, naming the original. The chain accepts one form of each.
 *   2. Objects that the branch created and deleted again never become visible.
 *   3. What a batch could not decide is deferred, and replayed by the node that signed it. If that node is
 *      unreachable, another one, chosen by rendezvous hashing, does it after two seconds, and any node that
 *      has it after four.
 *   4. A lost change becomes a Conflict (api/katena) and an Event on the object.
 *
 * An orphan is finished when it, or its rebased form, is in the chain, or when there is nothing to do; and
 * not before the report of what it lost is in the chain too. So after a crash in between, the next run
 * reports it.
 */
#ifndef KATENA_MERGE_REPLAYER_H
#define KATENA_MERGE_REPLAYER_H

#include "context/shared.h"

struct api_orphans;

/* After the verbs and the events have been started; takes care of what an earlier run left, too. */
int replayer_start(struct api_server *server, struct err *err);
void replayer_stop(struct api_server *server); /* before the verbs are stopped; takes a server without any */

#endif
