/* Declarations shared by the source files of the validator. */
#ifndef KATENA_VALIDATOR_INTERNAL_H
#define KATENA_VALIDATOR_INTERNAL_H

#include "chain/bytemap.h"
#include "validator/rbac_policy.h"
#include "validator/validator.h"

struct validator {
    const struct validator_chain *chain;
    struct state_view *view;
    struct rbac_policy *base_policy; /* at the parent block */
    struct rbac_policy *policy;      /* with the changes applied so far but those noted in changes */
    struct rbac_change *changes;
    size_t change_count, change_cap;
    struct bytemap applied; /* ids of the block's transactions so far, and what they are rebased forms of */
    bool registry_changed;  /* by one of them */
    bool checks_block;      /* somebody's block is checked, not what may go into one */
    bool knows_enforced;
    uint32_t enforced; /* the generation of keys (rotation.h), read once for a block */
};

bool validator_is_registered(const struct validator_chain *chain, const uint8_t key[TX_KEY_SIZE]);

/* The rules of the objects in the group REGISTRY_GROUP; any other transaction holds. */
int validator_check_registry(struct validator *v, const struct tx *tx, struct err *err);
int validator_check_seed(struct validator *v, const struct tx *tx, const struct tx_output *output,
                         struct err *err);
/* For an output that is the committee's settings or a ballot. */
int validator_check_committee(struct validator *v, const struct tx *tx, const struct tx_output *output,
                              struct err *err);
int validator_check_first_seat(struct validator *v, const struct registry_validator *joining,
                               struct err *err);
/* Whether enough voters support a change of this validator's seat. */
int validator_check_ballots(struct validator *v, const struct registry_validator *subject, struct err *err);
/* Any other output than a ServiceObjective or an Oracle holds. old is what it replaces, or NULL. */
int validator_check_observations(struct validator *v, const struct tx_output *output,
                                 const struct state_object *old, struct err *err);
/* Any other output than the plan holds. old is what it replaces, or NULL. */
int validator_check_plan(struct validator *v, const struct tx *tx, const struct tx_output *output,
                         const struct state_object *old, struct err *err);
/* For an output that has a key lock or replaces one. may_lock: RBAC grants the user the verb "lock" on it. */
int validator_check_lock(struct validator *v, const struct tx *tx, const struct tx_output *output,
                         const struct tx_input *input, const struct state_object *old, bool may_lock,
                         struct err *err);
/* From PROGRAM_LEVEL_VOIDING on, for any output: keeps the dates of the level, of validators and of locks
 * true. old is what it replaces, or NULL. */
int validator_check_dates(struct validator *v, const struct tx_output *output, const struct state_object *old,
                          struct err *err);
/* Whether the object's key lock is void. ERR_NOT_FOUND: nobody has confirmed that; ERR_FORBIDDEN: it is not.
 */
int validator_check_voiding(struct validator *v, const struct state_object *locked, struct err *err);
/* Keeps out of this node's own blocks what another node accepted with compromised keys (rotation.h). */
int validator_check_stamp(struct validator *v, const struct tx *tx, struct err *err);
/* Refuses the deletion of a namespace or a CustomResourceDefinition that has locked objects. */
int validator_check_container(struct validator *v, const struct tx_output *output, struct err *err);

#endif
