/*
 * How an object that was deleted is created again from its stored form. Pure. A resource is named as in
 * kubectl: "pods", "jobs.batch".
 */
#ifndef KATENA_HELPERS_REVIVE_H
#define KATENA_HELPERS_REVIVE_H

#include <jansson.h>
#include <stdbool.h>

/* Objects are written by ascending rank: first what others need, then workloads, and last what could refuse
 * the others, such as quotas and webhooks. */
#define REVIVE_RANKS 7
int revive_rank(const char *resource);

/* Whether a controller creates the object by itself, and loses nothing by that. Claims, Secrets, ConfigMaps
 * and finished Jobs hold state, so they do not count even if a controller owns them. */
bool revive_is_derived(const char *resource, const json_t *object);

/* Whether a claim is that of a pod's ephemeral volume. */
bool revive_is_ephemeral_claim(const json_t *claim);

/* Why the object must not be created again; NULL: it may be. A constant. */
const char *revive_obstacle(const char *resource, const json_t *object);

/* The object as it is to be created; the caller's. It keeps its managedFields, and a status that cannot be
 * observed again. It has no ownerReferences, because the garbage collector would delete it before its owner
 * is back. uids maps old UIDs to new ones, and each string that is an old one is replaced; it may be NULL. */
json_t *revive_object(const char *resource, const json_t *object, const json_t *uids);

/* For the result of revive_object, if that is a claim whose expansion had not succeeded: lowers its request
 * to what it had. It could not get its volume otherwise. */
void revive_withdraw_expansion(const char *resource, json_t *revived, const json_t *original);

/* The part of revive_object that depends on the resource: removes what the cluster assigns anew, such as a
 * Job's selector, a token, or a pod's node unless its managedFields show that a user chose it. */
void revive_drop_assigned(const char *resource, json_t *object);

/* Removes from a Service the cluster IPs or the node ports that this refusal names, because another Service
 * has got them. Returns what was removed, a constant; NULL: nothing. */
const char *revive_release_allocation(json_t *service, const char *refusal);

#endif
