/* See replica_verdict.h. */
#include "kubelet/replica_verdict.h"

#include "kubelet/local_volume_plan.h"

#include <string.h>

enum replica_verdict replica_verdict(const json_t *volume, const char *node)
{
    return !strcmp(local_volume_node(volume), node) ? REPLICA_STAYS : REPLICA_SET_ASIDE;
}
