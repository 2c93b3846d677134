/*
 * Keeps metadata.generation monotonic. Clients have seen the generations of the abandoned branch, and skip an
 * update that has no higher one. So the object that stays gets at least the generation that a rolled-back
 * transaction gave it, and a higher one if its spec differs.
 *
 * For the thread of replayer.c. Arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_GENERATION_H
#define KATENA_MERGE_REPLAYER_GENERATION_H

#include "merge/replayer_internal.h"

/* Raises the generation of a version of the part's object, where needed. Returns whether it was. */
bool orphan_generation_raise(const struct orphan_part *part, json_t *object);

/* These two write the objects of a transaction that is not replayed, where needed. The first adds the writes
 * to a draft, as far as it has space. The second commits them, while the draft has no unsubmitted entries;
 * it logs a failure. */
void orphan_generations_draft(struct api_server *server, struct draft *draft, const struct tx *tx);
void orphan_generations_commit(struct api_server *server, const struct tx *tx);

#endif
