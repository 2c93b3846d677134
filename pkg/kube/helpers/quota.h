/*
 * Evaluates ResourceQuotas for all components that use them: the API server when an object is created, and
 * the controller that counts usage. Pure.
 *
 * Amounts are a JSON object that maps the resource names of quotas ("pods", "requests.cpu",
 * "count/jobs.batch") to thousandths of a unit: {"pods": 1000}.
 */
#ifndef KATENA_HELPERS_QUOTA_H
#define KATENA_HELPERS_QUOTA_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* An object that quotas may be for. */
struct quota_object {
    const char *group, *resource; /* "", "pods" */
    const json_t *object;
    int64_t now_us;
};

/* ---- quota_usage.c ---- */

/* The name for the number of objects: "count/jobs.batch". */
void quota_count_name(char *out, size_t size, const char *group, const char *resource);

/* Whether objects of a kind may take something that a quota has this name for. */
bool quota_concerns(const char *group, const char *resource, const char *name);

/* What an object takes, of whatever quota: amounts, the caller's. */
json_t *quota_usage(const struct quota_object *object);

/* Until when a pod that is being deleted takes anything but its place in the store; 0: it is not. */
int64_t quota_forgets_pod_us(const json_t *pod);

/* Whether the scopes of a quota select the object. */
bool quota_selects(const json_t *quota, const struct quota_object *object);

/* Whether an update takes a pod from some scopes to others. */
bool quota_changes_scope(const struct quota_object *object, const json_t *old);

/* ---- quota.c ---- */

enum quota_verdict {
    QUOTA_FREE,    /* the object takes nothing of it */
    QUOTA_TAKEN,   /* it is written with the object, so that nobody else takes the same */
    QUOTA_REFUSED, /* why says so, in Kubernetes' words */
};
/* Takes out of a quota what an object needs: quota's status.used grows by it. old is what it replaces, or
 * NULL; it counts if the quota was for it. What the controller has not counted yet is free. */
enum quota_verdict quota_take(json_t *quota, const struct quota_object *object, const json_t *old,
                              struct buf *why);

/* The status of a quota of which so much is in use. Names that amounts lacks are 0. The caller's. */
json_t *quota_status(const json_t *quota, const json_t *amounts);

/* Adds what an object takes of a quota to amounts, when the quota is for it. */
void quota_add(json_t *amounts, const json_t *quota, const struct quota_object *object);

#endif
