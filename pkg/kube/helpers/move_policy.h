/*
 * The combined effect of a pod's MovePolicies on rebalancing (docs/workloads/rebalancing.md). Pure; objects
 * are borrowed.
 */
#ifndef KATENA_HELPERS_MOVE_POLICY_H
#define KATENA_HELPERS_MOVE_POLICY_H

#include "helpers/move.h"

#define MOVE_ZONE "topology.kubernetes.io/zone"

extern const struct client_resource kube_move_policies;

enum move_when { MOVE_NEVER, MOVE_ON_DRAIN, MOVE_BALANCE };
enum move_when move_policy_when(const json_t *policy);

/* Those of a list (NULL: none) that are for the pod, as a new one. The functions below take such. */
json_t *move_policies_of(const json_t *all, const json_t *pod);

/* ERR_INVALID: one forbids a Move, or one to this Node (which may be NULL). */
int move_policies_check(const json_t *policies, const json_t *to, struct err *err);
/* Whether a pod that came to its node at since_us may be balanced now. */
bool move_policies_balance(const json_t *policies, int64_t since_us, int64_t now_us);

/* For a Move that no user has written. The pod's annotations come first, and may say anything. */
struct move_terms {
    const char *mode; /* NULL: nothing asks for moves */
    const char *connections;
};
struct move_terms move_terms_of(const json_t *policies, const json_t *pod);

#endif
