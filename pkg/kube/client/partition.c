/* See partition.h. */
#include "client/partition.h"

#include "codec/json.h"

#include <string.h>

void client_partition(struct client *client, const char *namespace, struct partition_view *out)
{
    if (client->ops->partition)
        client->ops->partition->view(client, namespace, out);
    else
        *out = (struct partition_view){.members = 1, .reachable = 1, .quorum = true, .majority = true};
}

bool client_created_on_this_side(struct client *client, const json_t *object)
{
    return client->ops->partition && client->ops->partition->created_on_this_side(client, object);
}

void client_require_proof_of_contact(struct client *client)
{
    const struct client_partition_ops *ops = client->ops->partition;
    if (ops && ops->require_proof)
        ops->require_proof(client);
}

bool client_majority_is_current(struct client *client, int64_t age_us)
{
    const struct client_partition_ops *ops = client->ops->partition;
    return !ops || !ops->majority_is_current || ops->majority_is_current(client, age_us);
}

bool client_is_final(struct client *client, const json_t *object)
{
    return !client->ops->partition || client->ops->partition->is_final(client, object);
}

bool node_is_autonomous(const json_t *node)
{
    return !strcmp(json_str_or_empty(node, "metadata", "annotations", PARTITION_AUTONOMOUS), "true");
}

bool node_is_out_of_service(const json_t *node)
{
    size_t i;
    json_t *taint;
    json_array_foreach(json_at(node, "spec", "taints"), i, taint)
    {
        if (!strcmp(json_str_or_empty(taint, "key"), PARTITION_OUT_OF_SERVICE))
            return true;
    }
    return false;
}
