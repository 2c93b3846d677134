/* See pod_commit.h. */
#include "kubelet/partition/pod_commit.h"

#include "base/clock.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "kubelet/partition/fence.h"
#include "kubelet/partition/fence_plan.h"

#include <string.h>

#define REASON "WaitingForFinality"
#define MESSAGE                                                                                         \
    "The pod has the annotation katena.io/commit: irreversible, and starts when a quorum of nodes has " \
    "made its binding final"
#define ROUND_US INT64_C(125000) /* of votes */
#define NO_QUORUM_US INT64_C(1000000)

/* After a reboot only the status knows. */
static bool has_started(const struct kubelet_pod *pod, const json_t *object)
{
    static const char *const lists[] = {"initContainerStatuses", "containerStatuses"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        const json_t *statuses = json_at(object, "status", lists[k]);
        for (size_t i = 0; i < json_array_size(statuses); i++)
            if (json_str(json_array_get(statuses, i), "containerID") ||
                json_at(json_array_get(statuses, i), "lastState", "terminated"))
                return true;
    }
    return pod->sandbox_id != NULL;
}

static void report(struct kubelet_pod *pod, const json_t *object, bool waits)
{
    bool waited = pod->container_count && !strcmp(pod->containers[0]->wait_reason ?: "", REASON);
    for (size_t i = 0; waits != waited && i < pod->container_count; i++)
        container_set_wait(pod->containers[i], waits ? REASON : NULL, waits ? MESSAGE : NULL);
    if (waits && !waited)
        event_record(pod->kubelet->events, object, EVENT_NORMAL, REASON, MESSAGE);
}

int64_t pod_commit_wait(struct kubelet_pod *pod, const json_t *object)
{
    if (fence_delays_start(pod, object))
        return clock_wall_us() + NO_QUORUM_US;
    struct partition_view view;
    client_partition(pod->kubelet->client, pod->namespace, &view);
    const char *level = json_str_or_empty(object, "metadata", "annotations", "katena.io/commit");
    bool irreversible = !strcmp(level, "irreversible");
    bool unique = pod->fence.enlisted ||
                  (pod->kubelet->agent && view.policy == PARTITION_STRICT && pod_has_stateful_owner(object));
    bool waits = (irreversible || (unique && fence_needs_final_binding(&view))) &&
                 !has_started(pod, object) && !client_is_final(pod->kubelet->client, object);
    report(pod, object, waits && irreversible);
    return waits ? clock_wall_us() + (view.quorum ? ROUND_US : NO_QUORUM_US) : 0;
}
