/*
 * A pod that began and ended on an abandoned branch reaches the chain only as a creation and a removal. So
 * that its usage can still be metered, the removal's intent lists what the pod held of which node, and from
 * when.
 */
#ifndef KATENA_MERGE_REPLAYER_CLAIMS_H
#define KATENA_MERGE_REPLAYER_CLAIMS_H

#include "context/shared.h"
#include "merge/merge_plan.h"

/* removal is not encoded yet. It stays as it is unless the life is that of a pod that was bound. */
void orphan_record_claims(struct api_server *server, const struct merge_plan *plan,
                          const struct merge_life *life, struct tx *removal);

#endif
