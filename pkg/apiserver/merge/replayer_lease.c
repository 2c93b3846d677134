/* See replayer_lease.h. */
#include "merge/replayer_lease.h"

#include "base/clock.h"
#include "client/kube.h"
#include "context/partition.h"
#include "kind/minority.h"

#include <string.h>

static bool same_holder(const json_t *a, const json_t *b)
{
    return !strcmp(minority_lease_holder(a), minority_lease_holder(b));
}

bool orphan_lease_counts(struct api_server *server, const struct orphan_part *part)
{
    const struct kind_renewal *rules = kind_rules(part->kind)->renewal;
    /* The server writes a Lease again with its own clock, which says nothing about the holder. */
    if (!rules || part->verb != REPLAY_CHANGE || !part->base || !part->orphan ||
        !strcmp(part->tx->user, "system:apiserver"))
        return false;
    struct partition_view view;
    api_partition_view(server, part->output->key.namespace, &view);
    bool runs = clock_wall_us() - rules->time_us(part->orphan) < rules->duration_us(part->orphan);
    return view.policy != PARTITION_AVAILABLE && (runs || !same_holder(part->base, part->orphan));
}

void orphan_lease_decide(const struct orphan_part *part, const json_t *current, struct replay_decision *out)
{
    const struct kind_renewal *rules = kind_rules(part->kind)->renewal;
    if (!current || strcmp(kube_uid(current), part->output->uid) != 0)
        return;
    int64_t ahead_us = rules->time_us(part->orphan) - rules->time_us(current);
    if (same_holder(current, part->orphan) ? ahead_us <= 0
                                           : ahead_us < 0 || !same_holder(current, part->base))
        return;
    json_t *lease = json_deep_copy(current);
    json_object_set_new(lease, "spec", json_deep_copy(json_at(part->orphan, "spec")));
    *out = (struct replay_decision){.outcome = REPLAY_PUT, .merged = lease};
}
