/*
 * Admission control: the steps that mutate or reject an object before it is written to the chain. They run on
 * the request's thread, read from its snapshot, and reject by a negative return with call->err set.
 */
#ifndef KATENA_ADMISSION_H
#define KATENA_ADMISSION_H

#include "context/call.h"

/* In this order; docs/reference/admission.md has more. */
enum admission_stage {
    ADMISSION_FILL,   /* what the cluster adds to what was sent; once more when a webhook has changed that */
    ADMISSION_MUTATE, /* policies, webhooks, and what has to see their work */
    ADMISSION_ALLOCATE, /* once defaults are set */
    ADMISSION_MADE,     /* a new object, once it has its name and uid */
    ADMISSION_VALIDATE, /* the last word */
};

/* Sets call->admission, and runs the first two stages. object is NULL for a deletion. */
int admission_begin(struct api_call *call, struct call_admission about, json_t *object);
int admission_run(struct api_call *call, enum admission_stage stage, json_t *object);

/* All of it, for deleting call->live. options may be NULL. */
int admission_of_deletion(struct api_call *call, json_t *options);
/* All of it, for what is sent to have something done. old may be NULL. */
int admission_of_action(struct api_call *call, enum admission_operation operation, json_t *sent, json_t *old);

/* Whether the cluster's policies, as they are now, would refuse what call->admission is about; call->err says
 * why. Neither webhooks nor quotas are asked. */
bool admission_would_refuse(struct api_call *call, json_t *object);

/* What a refusal calls an object: it may have no name yet. */
const char *admission_name(const json_t *object);

/* The steps that admission.c lists. */
int admission_namespace(struct api_call *call, json_t *object);
int admission_mutate(struct api_call *call, json_t *object); /* by policies and webhooks (mutation.h) */
int admission_webhooks_validate(struct api_call *call, json_t *object);
int admission_service_account(struct api_call *call, json_t *pod);
int admission_pod(struct api_call *call, json_t *pod);
int admission_pod_final(struct api_call *call, json_t *pod);
int admission_pod_update(struct api_call *call, json_t *pod);
/* What kubelet would make of a pod that names its node: it failed when there is no room. */
int admission_pod_direct(struct api_call *call, json_t *pod);
int admission_definition(struct api_call *call, json_t *definition);
int admission_definition_scope(struct api_call *call, json_t *definition);
int admission_custom(struct api_call *call, json_t *object);
int admission_node(struct api_call *call, json_t *node);
int admission_node_deletion(struct api_call *call, json_t *nothing);
int admission_volume(struct api_call *call, json_t *volume);
int admission_volume_conversion(struct api_call *call, json_t *volume);
int admission_volume_cow(struct api_call *call, json_t *volume);
int admission_storage_class(struct api_call *call, json_t *class);
int admission_attributes_class(struct api_call *call, json_t *class);
int admission_claim(struct api_call *call, json_t *claim);
int admission_claim_size(struct api_call *call, json_t *claim);
int admission_ingress(struct api_call *call, json_t *ingress);
int admission_priority_class(struct api_call *call, json_t *class);
int admission_certificate_new(struct api_call *call, json_t *request);
int admission_certificate_approval(struct api_call *call, json_t *request);
int admission_certificate_status(struct api_call *call, json_t *request);
int admission_role(struct api_call *call, json_t *role);
int admission_role_binding(struct api_call *call, json_t *binding);
/* Join tokens take a right of their own (join_approval.c). */
int admission_join_token(struct api_call *call, json_t *secret);
/* The Pod Security Standards of a namespace: their labels, pods, and what makes pods. */
int admission_security_namespace(struct api_call *call, json_t *namespace);
int admission_security_pod(struct api_call *call, json_t *pod);
int admission_security_template(struct api_call *call, json_t *object);

/* Whether the user has a right to the signer, or to all of its domain. */
bool admission_may_use_signer(struct api_call *call, const char *verb, const char *signer);
int admission_trust_bundle(struct api_call *call, json_t *bundle);
int admission_trust_bundle_attest(struct api_call *call, json_t *bundle);
int admission_pod_certificate_request(struct api_call *call, json_t *request);
int admission_pod_certificate_status(struct api_call *call, json_t *request);

/* adminAccess in ResourceClaims and their templates, and in allocations. */
int admission_device_requests(struct api_call *call, json_t *object);
int admission_device_results(struct api_call *call, json_t *claim);
/* The times of device taints. */
int admission_device_taint_rule(struct api_call *call, json_t *rule);
int admission_device_taints(struct api_call *call, json_t *slice);

/* LimitRanges (limits.h): a new pod is completed, and held against them once it is valid; so is a claim,
 * whenever it changes. */
int admission_limits(struct api_call *call, json_t *pod);
int admission_limits_valid(struct api_call *call, json_t *object);
int admission_limits_claim(struct api_call *call, json_t *claim);
int admission_limits_anew(struct api_call *call, json_t *object);

/* ValidatingAdmissionPolicies, and who may name the parameters of any policy (policy_params.c). */
int admission_policies(struct api_call *call, json_t *object);
int admission_policy_param_kind(struct api_call *call, json_t *policy);
int admission_policy_param_ref(struct api_call *call, json_t *binding);

/* Deployments and StatefulSets that scale to zero. */
int admission_sleep(struct api_call *call, json_t *workload);

/* Moves; and for evictions, which make some: what stands in the way of one, and a Node (NULL: there is none).
 */
int admission_move(struct api_call *call, json_t *move);
int admission_move_possible(struct api_call *call, const json_t *move, const json_t *pod, struct err *err);
json_t *admission_move_node(struct api_call *call, const char *name);
/* MovePolicies; and those of a pod, the caller's. */
int admission_move_policy(struct api_call *call, json_t *policy);
int admission_move_policies(struct api_call *call, const json_t *pod, json_t **out);

/* ServiceObjectives and Oracles (admission_witnessed.c). */
int admission_author(struct api_call *call, json_t *object);
int admission_objective(struct api_call *call, json_t *objective);
int admission_oracle_agents(struct api_call *call, json_t *oracle);
int admission_oracle(struct api_call *call, json_t *oracle);
int admission_witnessed_status(struct api_call *call, json_t *object);

/* The name of a node, up or down, whose program does not serve a kind; the caller's. NULL: all do. */
char *admission_node_without(struct api_call *call, const char *group, const char *resource);
/* Refuses a new object of a kind that a node does not serve. */
int admission_served_by_all(struct api_call *call, json_t *object);
/* Refuses a ResourceSlice, a claim or its template with a field that a node's scheduler does not know. */
int admission_device_features(struct api_call *call, json_t *object);
int admission_autoscaler_zero(struct api_call *call, json_t *autoscaler); /* likewise */

/* ClaimSnapshots, and claims that begin with one. */
int admission_snapshot(struct api_call *call, json_t *object);
int admission_claim_source(struct api_call *call, json_t *claim);

/* Limits the number of DNSZones. */
int admission_dns_zone(struct api_call *call, json_t *zone);

/* What a Helm command writes after its revision has lost in a merge: records, and the release's objects. */
int admission_helm_record(struct api_call *call, json_t *record);
int admission_helm_object(struct api_call *call, json_t *object);

/* Billing. admission_funds refuses if the namespace's Account says so; the four after it only what is new or
 * larger. */
int admission_price_list(struct api_call *call, json_t *list);
int admission_node_billing(struct api_call *call, json_t *node);
int admission_owner(struct api_call *call, json_t *object);
int admission_funds(struct api_call *call, json_t *object);
int admission_funds_pod(struct api_call *call, json_t *pod);
int admission_funds_workload(struct api_call *call, json_t *object);
int admission_funds_scale(struct api_call *call, json_t *scale);
int admission_funds_claim(struct api_call *call, json_t *claim);

/* ResourceQuotas, which have the last word. */
int admission_quota(struct api_call *call, json_t *object);

/* Parts of admission_pod. */
int admission_priority(struct api_call *call, json_t *pod);
int admission_runtime_class(struct api_call *call, json_t *pod);
void admission_topology(struct api_call *call, json_t *pod);
/* Notes what a transaction was refused for: the node of a pod that may_fail has not enough of something. */
bool admission_pod_lacks(struct api_call *call, const char *refusal);

#endif
