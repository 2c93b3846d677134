/*
 * Self-fencing under the partition policy Strict (docs/concepts/partitions.md): when a node without the
 * majority has to stop a pod. Pure; all times are of one clock, which goes on while the host is suspended.
 *
 * The majority replaces such a pod no sooner than its toleration, its grace period and
 * PARTITION_FENCING_MARGIN_US after it has tainted the node. The node counts from its last contact, which is
 * earlier, and uses at most FENCE_TOLERATION_MIN_US and FENCE_KILL_DELAY_US of that margin.
 */
#ifndef KATENA_KUBELET_FENCE_PLAN_H
#define KATENA_KUBELET_FENCE_PLAN_H

#include "client/partition.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define FENCE_POLL_US INT64_C(1000000)
#define FENCE_GAP_US (3 * FENCE_POLL_US)          /* without a poll for so long, katena was dead or hung */
#define FENCE_TOLERATION_MIN_US INT64_C(10000000) /* so that a restart of katena stops nothing */
#define FENCE_KILL_DELAY_US INT64_C(5000000)      /* after the grace period, until the watchdog kills */
#define FENCE_NEVER INT64_MAX
#define FENCE_WAIT_REASON "WaitingForMajority" /* of the containers of a pod that must not run */

/* The node's contact with the majority. A connection alone does not renew it: the majority may have tainted
 * the node, and counts on while that taint is there. So after each interruption it has to be confirmed. */
struct fence_contact {
    int64_t last_us; /* 0: there has been none since the host booted */
    int64_t polled_us;
    bool confirmed;
};

/* connected: the node is with the majority, which it last heard at heard_us, and is not tainted unreachable.
 */
void fence_poll(struct fence_contact *contact, bool connected, int64_t heard_us, int64_t now_us);
/* A write that the node made at written_us is final, and the node has no such taint after it. */
void fence_confirm(struct fence_contact *contact, int64_t written_us);

/* Whether a pod that is to be fenced first starts only once its binding is final. The majority waits only for
 * pods that it knows of, and a node goes on binding for some seconds until it notices a partition. */
bool fence_needs_final_binding(const struct partition_view *view);

/* How long a pod may run without contact; FENCE_NEVER: it tolerates that for ever. */
int64_t fence_toleration_us(const json_t *pod);
int64_t fence_grace_us(const json_t *pod);

/* From when on a pod with this toleration must not run. */
int64_t fence_deadline_us(const struct fence_contact *contact, int64_t toleration_us);

/* What the watchdog sends to the pod's processes now: 0, SIGTERM or SIGKILL. While katena polls, it leaves
 * the graceful stop to the kubelet. */
int fence_watchdog_signal(const struct fence_contact *contact, int64_t toleration_us, int64_t grace_us,
                          int64_t now_us);

struct fence_deferral {
    int64_t contact_us, since_us; /* which contact was found too old, and when */
};

/* Over an idle metered link, the contact is only as fresh as the tolerations so far have required. Returns
 * whether a pod keeps its previous toleration (FENCE_NEVER: none) while the majority is probed, for at most
 * half of the new one. */
bool fence_defers(struct fence_deferral *deferral, const struct fence_contact *contact, int64_t before_us,
                  int64_t toleration_us, int64_t now_us);

#endif
