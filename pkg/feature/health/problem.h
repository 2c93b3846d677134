/*
 * Health checks: what counts as a problem. The dashboard shows problems, alerts report them, and metrics
 * count them. Pure.
 *
 * Problems are the members of a JSON object. Each has a key that is the same on all nodes and for as long as
 * it lasts:
 *
 *     "PodFailing/ReplicaSet/shop/web-5d9": {"reason": "PodFailing", "urgent": true, "count": 3,
 *         "title": "Pod shop/web-5d9-x keeps failing", "detail": "…", "node": "barn",
 *         "object": {"apiVersion": "v1", "kind": "Pod", "namespace": "shop", "name": "web-5d9-x"}}
 *
 * The pods of one owner are one problem, which counts them. `node` is set when only that node can see it.
 */
#ifndef KATENA_HEALTH_PROBLEM_H
#define KATENA_HEALTH_PROBLEM_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum problem_reason {
    PROBLEM_NODE_AWAY,
    PROBLEM_COMMITTEE_NO_QUORUM,
    PROBLEM_NODE_CLONED,
    PROBLEM_CLUSTER_DIVERGED,
    PROBLEM_PATH_BROKEN,
    PROBLEM_NETWORK_FAULT,
    PROBLEM_LINK_NOT_METERED,
    PROBLEM_NODE_PRESSURE,
    PROBLEM_DISK_FILLS,
    PROBLEM_DISK_FORGETS,
    PROBLEM_DISK_FAILING,
    PROBLEM_CLOCK_WRONG,
    PROBLEM_UNSAFE_SETTING,
    PROBLEM_BACKUP_LATE,
    PROBLEM_BACKUP_INCOMPLETE,
    PROBLEM_VOLUME_NOT_KEPT,
    PROBLEM_TASK_LATE,
    PROBLEM_QUARANTINED,
    PROBLEM_UPDATE_FAILED,
    PROBLEM_LINK_DOWN,
    PROBLEM_LINK_NOT_ANCHORED,
    PROBLEM_VOLUME_STALE,
    PROBLEM_VOLUME_RETAINED,
    PROBLEM_OBJECTIVE_BREACHED,
    PROBLEM_ERROR_BUDGET_BURNING,
    PROBLEM_ACCOUNT_DRY,
    PROBLEM_BILLING_STALLED,
    PROBLEM_CERTIFICATE_ENDS,
    PROBLEM_CERTIFICATE_ORDER_FAILED,
    PROBLEM_KEY_ROTATION_STUCK,
    PROBLEM_DNS_ZONE_FAILING,
    PROBLEM_POD_RANGES_FULL,
    PROBLEM_CONSISTENCY_SUSPENDED,
    PROBLEM_POD_FAILING,
    PROBLEM_INGRESS_UNAVAILABLE,
    PROBLEM_POD_WAITING, /* from here on they are not urgent: the dashboard shows them as warnings */
    PROBLEM_WORKLOAD_SHORT,
    PROBLEM_HOST_DEFECT,
    PROBLEM_MANIFEST_FAILED,
    PROBLEM_CANNOT_SLEEP,
    PROBLEM_LOAD_BALANCER_PENDING,
    PROBLEM_ERROR_BUDGET_EXHAUSTED,
    PROBLEM_OBSERVATION_FAILING,
    PROBLEM_JOB_FAILED,
    PROBLEM_SUBSCRIPTION_FAILING,
    PROBLEM_REPUTATION_STALE,
    PROBLEM_PROGRAM_REFUSED,
    PROBLEM_VOLUME_LOST,
    PROBLEM_CONFLICT,
    PROBLEM_REASONS
};
const char *problem_reason_name(enum problem_reason reason);
enum problem_reason problem_reason_named(const char *name); /* PROBLEM_REASONS: there is none */

/* Adds one, or counts it when there is one of that reason and subject. Returns it, borrowed. */
json_t *problem_add(json_t *problems, enum problem_reason reason, const char *subject, const char *detail,
                    const char *title_format, ...) __attribute__((format(printf, 5, 6)));

/* The same with the title "KIND NAMESPACE/NAME what", and a reference to the object. */
json_t *problem_of_object(json_t *problems, enum problem_reason reason, const json_t *object,
                          const char *what, const char *detail);

/* Adds PROBLEM_DISK_FAILING, once however many signs there are. Returns it, borrowed. */
json_t *problem_of_disk(json_t *problems, const char *node, const char *detail);
/* Likewise PROBLEM_NETWORK_FAULT and PROBLEM_CLOCK_WRONG. */
json_t *problem_of_network(json_t *problems, const char *node, const char *detail);
json_t *problem_of_clock(json_t *problems, const char *node, long long ahead_s);

/* The resources that are looked at, up to one whose name is NULL. */
struct problem_judge {
    const char *group, *resource;
    const char *name; /* of the only object that matters; NULL: all */
    /* Adds what is wrong with an object. Returns whether it is well, which one that is starting is not. */
    bool (*judge)(json_t *problems, const json_t *object, int64_t now_us);
    bool by_status; /* it needs only that and the metadata */
};
extern const struct problem_judge problem_judges[];

/* The time that the first certificate of a PEM text is good for, in seconds since 1970. */
struct problem_lifetime {
    int64_t from_s, until_s;
};
bool problem_lifetime_read(struct problem_lifetime *out, const char *pem);
/* Adds a problem, and returns it, when whoever renews the certificate should have done so by now. */
json_t *problem_of_certificate(json_t *problems, const char *subject, const struct problem_lifetime *lifetime,
                               int64_t now_us);

/* Whether a container's run (its state "terminated") was ended by a reboot, a power cut or the loss of the
 * runtime's data, so that it is no crash. */
bool problem_ended_with_sandbox(const json_t *pod, const json_t *end);

#endif
