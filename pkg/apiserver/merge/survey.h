/*
 * The steps that examine all rolled-back transactions (orphans) together, before any of them is replayed: the
 * index (replayer_branch.h), the merge report (report.h), Helm releases (release_internal.h), and deletions
 * of removed pods (replayer_eviction.h). For the thread of replayer.c.
 */
#ifndef KATENA_MERGE_SURVEY_H
#define KATENA_MERGE_SURVEY_H

#include "merge/replayer_internal.h"

/* Does nothing unless there are orphans above *surveyed, which it raises: replay takes none beyond it. May
 * write to the chain, and removes the orphans that are not to be replayed. After a failure nothing new may be
 * replayed, and it is called again. */
int replayer_survey(struct api_server *server, struct orphan_aliases *aliases, uint64_t *surveyed,
                    struct err *err);

/* Calls fn with each orphan whose number is in (after, until], in order; tx is valid during the call. */
typedef void (*orphan_fn)(void *arg, uint64_t number, const struct tx *tx);
int replayer_each(struct api_server *server, uint64_t after, uint64_t until, orphan_fn fn, void *arg,
                  struct err *err);

#endif
