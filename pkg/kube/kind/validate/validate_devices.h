/* Checks that the kinds of resource.k8s.io share, in the manner of validate_internal.h. */
#ifndef KATENA_KIND_VALIDATE_DEVICES_H
#define KATENA_KIND_VALIDATE_DEVICES_H

#include "codec/json.h"
#include "kind/validate/validate_internal.h"
#include "kind/validate/validate_storage.h"
#include "object/dra.h"

#define DEVICES_LIST_MAX 32 /* of most lists */

/* The rules of a list. */
struct device_list {
    const char *member;
    int max;
    const char *key; /* the member in which its items differ; may be NULL */
    /* claim: spec.devices of the claim that it is in; NULL: it is in none. */
    void (*check)(struct field_errors *errors, const struct where *at, const json_t *item,
                  const json_t *claim);
};
/* at is the parent. */
void check_device_list(struct field_errors *errors, const struct where *at, const json_t *parent,
                       const struct device_list *list, const json_t *claim);

extern const struct device_list device_selectors, device_configs, device_request_names, device_taints;

void check_pool_name(struct field_errors *errors, const struct where *at, const char *name);
void check_attribute_name(struct field_errors *errors, const struct where *at, const char *name);
/* What only a driver understands. */
void check_driver_data(struct field_errors *errors, const struct where *at, const json_t *data);
/* Those of a device or of a result. */
void check_binding_conditions(struct field_errors *errors, const struct where *at, const json_t *parent);

/* validate_device_sharing.c */
extern const struct device_list device_counter_sets, device_consumptions;
/* What a request asks for, or a result has consumed. */
void check_capacity_amounts(struct field_errors *errors, const struct where *at, json_t *amounts);
/* That of a capacity; shared: its device allows multiple allocations. */
void check_request_policy(struct field_errors *errors, const struct where *at, const json_t *capacity,
                          bool shared);

/* resource_claim_status.c */
validate_kind check_resource_claim_status;
/* validate_pod_claims.c; at is the spec of a pod. */
void check_pod_claims(struct field_errors *errors, const struct where *at, const json_t *spec);

#endif
