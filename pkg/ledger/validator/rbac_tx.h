/* RBAC as the chain applies it to a transaction (rules T10 and T12), without the other rules. Pure. */
#ifndef KATENA_VALIDATOR_RBAC_TX_H
#define KATENA_VALIDATOR_RBAC_TX_H

#include "chain/tx.h"
#include "validator/rbac.h"

/* Whether the transaction's user may write all its outputs. Locks are not considered. */
bool rbac_allows_tx(const struct rbac_policy *policy, const struct tx *tx);

#endif
