/*
 * The side of a network partition that this node is on, and the policy that says what a side may do
 * (docs/concepts/partitions.md). A client without other nodes is the whole cluster.
 *
 * Threads: any thread; no call blocks. The function given to client_on_members is called after each change of
 * a partition_view.
 */
#ifndef KATENA_CLIENT_PARTITION_H
#define KATENA_CLIENT_PARTITION_H

#include "client/client.h"
#include "client/merge_gate.h"

enum partition_policy { PARTITION_AVAILABLE, PARTITION_SAFE, PARTITION_STRICT };

#define PARTITION_POLICY_LABEL "katena.io/partition-policy" /* of a Namespace */
#define PARTITION_AUTONOMOUS "katena.io/autonomous"         /* annotation of a Node */
#define PARTITION_PROBE "katena.io/majority-probe" /* annotation by which a Node confirms its contact */
#define PARTITION_OUT_OF_SERVICE "node.kubernetes.io/out-of-service"

/* Under Strict: how much longer than toleration and grace period the majority waits for a node to stop a pod.
 */
#define PARTITION_FENCING_MARGIN_US INT64_C(30000000)

struct partition_view {
    enum partition_policy policy; /* in force for the namespace that was asked for */
    uint32_t members, reachable;  /* voters and standby servers, with this node once it has joined */
    bool quorum;                  /* enough are reachable to make blocks final */
    /* This side is the majority as the policy counts: without unreachable nodes that are out of service, and,
     * except under Strict, also with exactly half of the members and the witness. */
    bool majority;
    bool by_witness; /* the majority rests on the witness */
    /* clock_mono_us of the last contact with a majority, negative if that was before the boot. The first is 0
     * while this side is the majority. The second is set then, too, and stops if the peers' thread hangs. */
    int64_t minority_since_us, heard_us;
};

/* namespace NULL: with the cluster's policy. */
void client_partition(struct client *client, const char *namespace, struct partition_view *out);

/* Whether this side may do what must not happen on two sides: replace the pods of StatefulSets and Jobs, fail
 * volumes over, fire CronJobs, renew Leases. */
static inline bool partition_may_take_over(const struct partition_view *view)
{
    return view->policy == PARTITION_AVAILABLE || view->majority;
}

/* False while this side is the majority only over metered links that have been idle for age_us, and may have
 * failed unnoticed. They are probed then, so within seconds this is true again, with a view that is current.
 */
#define PARTITION_CURRENT_US INT64_C(6000000) /* more than the age of any contact over unmetered links */
bool client_majority_is_current(struct client *client, int64_t age_us);
/* For some seconds, a voter behind other servers counts as heard only by its answers to the probes of
 * client_majority_is_current. */
void client_require_proof_of_contact(struct client *client);

/* Whether an object was created on this side since the fork: its creation is not final, and no unreachable
 * member is known to have it. */
bool client_created_on_this_side(struct client *client, const json_t *object);

/* Whether this version of an object is in a final block. */
bool client_is_final(struct client *client, const json_t *object);

bool node_is_autonomous(const json_t *node);
bool node_is_out_of_service(const json_t *node);

/* What an implementation provides for the calls above, and for the merge gate. */
struct client_partition_ops {
    void (*view)(struct client *client, const char *namespace, struct partition_view *out);
    bool (*created_on_this_side)(struct client *client, const json_t *object);
    bool (*is_final)(struct client *client, const json_t *object);
    bool (*gate_is_open)(struct client *client, enum gate_need need, const char *scope); /* NULL: always */
    bool (*majority_is_current)(struct client *client, int64_t age_us);                  /* NULL: always */
    void (*require_proof)(struct client *client);                                        /* may be NULL */
};

#endif
