/* See replica_verdict.h. */
#include "volume/replica_verdict.h"

#include "codec/json.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

enum replica_verdict replica_verdict(const json_t *volume, const char *node)
{
    json_auto_t *state = kept_state(volume);
    const char *path;
    json_t *verdict;
    if (!strcmp(local_volume_node(volume), node))
        return REPLICA_STAYS;
    json_object_foreach(json_object_get(state, "displaced"), path, verdict)
    {
        if (!strcmp(json_str_or_empty(verdict, "node"), node))
            return REPLICA_SET_ASIDE;
    }
    return REPLICA_UNDECIDED;
}
