/*
 * Custom kinds as the merged state defines them. While a reorg's watch events are held back, a node still
 * serves the kinds of the abandoned branch, which may have had another schema, or no definition and so no
 * finalizers.
 *
 * For the thread of replayer.c. It reads the open draft.
 */
#ifndef KATENA_MERGE_REPLAYER_KINDS_H
#define KATENA_MERGE_REPLAYER_KINDS_H

#include "merge/replayer_internal.h"

/* Replaces *kind, a served one or NULL, with that of the stored definition, if there is one. *kinds is the
 * caller's reference for *kind, and is exchanged too. cache: begins as BUF_INIT. */
void orphan_kind_refresh(struct api_server *server, struct buf *cache, const struct kind_set **kinds,
                         const struct schema_kind **kind);
void orphan_kind_cache_free(struct buf *cache);

#endif
