/* See replayer_rights.h. */
#include "merge/replayer_rights.h"

#include "ledger/merging.h"
#include "merge/replayer_internal.h"
#include "validator/rbac_policy.h"

struct rights_use rights_use_of(const struct tx *tx)
{
    const struct tx_output *output = tx->outputs;
    bool is_policy = rbac_is_policy_key(&output->key);
    return (struct rights_use){.namespace =
                                   *output->key.namespace ? ledger_merge_scope(output->key.namespace) : 0,
                               .needs = orphan_is_restricted(tx),
                               .grants = is_policy && output->op == TX_OUTPUT_PUT,
                               .revokes = is_policy && orphan_direct_input(tx, &output->key)};
}

static bool applies_to(const struct rights_use *policy, const struct rights_use *write)
{
    return write->needs && (!policy->namespace || policy->namespace == write->namespace);
}

bool rights_must_follow(const struct rights_use *later, const struct rights_use *earlier)
{
    return (later->revokes && applies_to(later, earlier)) || (earlier->grants && applies_to(earlier, later));
}
