/* Admits an agent's requests about replicas of volumes; see helpers/agent_replicas.h. */
#include "agents/agents_internal.h"

#include "client/agent_node.h"
#include "codec/json.h"
#include "helpers/agent_replicas.h"

bool agents__admit_replica_request(const struct agent_session *s, const char **service, json_t *question)
{
    pthread_mutex_lock(&s->agents->lock);
    const json_t *node = json_object_get(s->agents->nodes, s->name);
    bool allowed = node && node_is_allowed(node, AGENT_ALLOW_REPLICAS);
    pthread_mutex_unlock(&s->agents->lock);
    bool fetches = allowed && !strcmp(*service, "blobs") &&
                   !strncmp(json_str_or_empty(question, "shelf"), KEPT_SHELF, strlen(KEPT_SHELF));
    if (!json_is_object(question) || (!fetches && strcmp(*service, AGENT_REPLICAS_CHECK) != 0))
        return false;
    if (fetches)
        *service = AGENT_REPLICAS_BLOBS;
    json_set_str(question, "agent", s->name);
    return true;
}
