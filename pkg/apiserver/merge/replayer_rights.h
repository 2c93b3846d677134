/*
 * Which steps of a merge must not overtake each other because of RBAC, when one of them is deferred. The
 * chain checks a user's permissions at the position of each transaction. Pure; all arguments are borrowed.
 */
#ifndef KATENA_MERGE_REPLAYER_RIGHTS_H
#define KATENA_MERGE_REPLAYER_RIGHTS_H

#include "chain/tx.h"

/* What a step has to do with permissions. */
struct rights_use {
    uint64_t namespace; /* its ledger_merge_scope; 0: the object is cluster-scoped */
    bool needs;         /* see orphan_is_restricted */
    bool grants;        /* it creates or changes a role or a binding */
    bool revokes;       /* it changes or removes one */
};

struct rights_use rights_use_of(const struct tx *tx);
/* Whether later may revoke what earlier needs, or need what earlier grants. */
bool rights_must_follow(const struct rights_use *later, const struct rights_use *earlier);

#endif
