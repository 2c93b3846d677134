/*
 * What counts as wrong. The page shows it, alerts tell it, and metrics count it. Pure.
 *
 * Troubles are a JSON object. Each has a key that is the same on all nodes and for as long as it lasts:
 *
 *     "PodFailing/ReplicaSet/shop/web-5d9": {"reason": "PodFailing", "urgent": true, "count": 3,
 *         "title": "Pod shop/web-5d9-x keeps failing", "detail": "…", "node": "barn",
 *         "object": {"apiVersion": "v1", "kind": "Pod", "namespace": "shop", "name": "web-5d9-x"}}
 *
 * Pods of one owner are one trouble, which counts them. `node` is there when only that node can see it.
 */
#ifndef KATENA_TROUBLE_TROUBLE_H
#define KATENA_TROUBLE_TROUBLE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum trouble_reason {
    TROUBLE_NODE_AWAY,
    TROUBLE_NODE_CLONED,
    TROUBLE_NODE_PRESSURE,
    TROUBLE_DISK_FILLS,
    TROUBLE_DISK_FORGETS,
    TROUBLE_BACKUP_LATE,
    TROUBLE_VOLUME_NOT_KEPT,
    TROUBLE_TASK_LATE,
    TROUBLE_QUARANTINED,
    TROUBLE_UPDATE_FAILED,
    TROUBLE_VOLUME_STALE,
    TROUBLE_VOLUME_RETAINED,
    TROUBLE_CERTIFICATE_ENDS,
    TROUBLE_POD_FAILING,
    TROUBLE_INGRESS_UNAVAILABLE,
    TROUBLE_POD_WAITING, /* from here on they are not urgent: the dashboard shows them as warnings */
    TROUBLE_WORKLOAD_SHORT,
    TROUBLE_LOAD_BALANCER_PENDING,
    TROUBLE_JOB_FAILED,
    TROUBLE_VOLUME_LOST,
    TROUBLE_CONFLICT,
    TROUBLE_REASONS
};
const char *trouble_reason_name(enum trouble_reason reason);
enum trouble_reason trouble_reason_named(const char *name); /* TROUBLE_REASONS: there is none */

/* Adds one, or counts it when there is one of that reason and subject. Returns it, borrowed. */
json_t *trouble_add(json_t *troubles, enum trouble_reason reason, const char *subject, const char *detail,
                    const char *title_format, ...) __attribute__((format(printf, 5, 6)));

/* The same with the title "KIND NAMESPACE/NAME what", and a reference to the object. */
void trouble_of_object(json_t *troubles, enum trouble_reason reason, const json_t *object, const char *what,
                       const char *detail);

/* The resources that are looked at, up to one whose name is NULL. */
struct trouble_judge {
    const char *group, *resource;
    const char *name; /* of the only object that matters; NULL: all */
    /* Adds what is wrong with an object. Returns whether it is well, which one that is starting is not. */
    bool (*judge)(json_t *troubles, const json_t *object, int64_t now_us);
    bool by_status; /* it needs only that and the metadata */
};
extern const struct trouble_judge trouble_judges[];

/* The time that the first certificate of a PEM text is good for, in seconds since 1970. */
struct trouble_lifetime {
    int64_t from_s, until_s;
};
bool trouble_lifetime_read(struct trouble_lifetime *out, const char *pem);
/* Adds a trouble, and returns it, when whoever renews the certificate should have done so by now. */
json_t *trouble_of_certificate(json_t *troubles, const char *subject, const struct trouble_lifetime *lifetime,
                               int64_t now_us);

#endif
