/* See backup_scope.h. */
#include "volume/backup_scope.h"

#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/placement.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

static bool is_directory(const json_t *volume)
{
    return *local_volume_path(volume) == '/' &&
           strcmp(json_str_or_empty(volume, "spec", "volumeMode"), "Block") != 0;
}

bool backup_volume_is_on(const json_t *volume, const json_t *node)
{
    const json_t *terms = json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), *term;
    bool reached = !terms;
    size_t i;
    json_array_foreach(terms, i, term) reached |=
        placement_term_matches(term, kube_name(node), json_at(node, "metadata", "labels"));
    return reached && is_directory(volume);
}

bool backup_includes_volume(const json_t *volume)
{
    const char *wish = kube_annotation(volume, BACKUP_ANNOTATION);
    bool usual = json_at(volume, "spec", "local") || local_volume_has_own_directory(volume);
    return (wish ? strcmp(wish, "false") != 0 : usual) && is_directory(volume);
}

bool backup_takes_volume(const json_t *volume, const json_t *node)
{
    return backup_includes_volume(volume) && backup_volume_is_on(volume, node);
}

const json_t *backup_agent_of(const json_t *volume, const json_t *nodes)
{
    const json_t *found = NULL, *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (!backup_volume_is_on(volume, node))
            continue;
        if (found || !node_is_agent(node))
            return NULL;
        found = node;
    }
    return found;
}
