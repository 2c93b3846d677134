/*
 * The limit on what NetworkPolicies put into a node's kernel, for one direction and IP family. Pure.
 *
 * The unit of cost is one address in a set; a rule costs many. A namespace gets only a part of the capacity,
 * and small policies are admitted first, so that a huge one harms only the pods that it selects.
 */
#ifndef KATENA_PROXY_POLICY_LIMIT_H
#define KATENA_PROXY_POLICY_LIMIT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define POLICY_RULE_COST INT64_C(10)
#define POLICY_ROOM (40000 * POLICY_RULE_COST)
#define POLICY_NAMESPACE_ROOM (POLICY_ROOM / 4)

struct policy_turn {
    const char *name;
    const json_t *policy;
    int64_t cost; /* of its rules, without the pods that they come to select */
};

/* The model's policies in the order in which they get room; direction: "ingress" or "egress". The caller
 * frees the array, which borrows from them. */
struct policy_turn *policy_turns(json_t *policies, const char *direction);

/* Notes a cost in used, an object that begins empty. False, and nothing is noted: it does not fit. */
bool policy_limit_take(json_t *used, const char *namespace, int64_t cost);

#endif
