/* Runs those steps of a start that compare the options with the data directory, and changes nothing. */
#include "node/node_agent.h"

#include "base/mem.h"
#include "node/node_join.h"
#include "node/node_vip.h"

static int check_server(struct node *node, struct err *err)
{
    const struct node_options *o = &node->options;
    int rc = node_agent_check_absent(node->data_dir, err) ?: node_resolve_name(node, err);
    if (rc || (o->join && !node->record.has_chain)) /* the networks are those of a cluster not yet known */
        return rc;
    if (o->join && o->token)
        rc = node_join_check(node->data_dir, o->token, err);
    return rc ?: node_resolve_networks(node, err) ?: node_resolve_settings(node, err) ?: node_vip_check(node, err);
}

int node_check_options(const struct node_options *options, struct err *err)
{
    mem_auto struct node *node = mem_zalloc(sizeof(*node));
    mem_auto char *data_dir = mem_strdup(options->data_dir);
    bool has_joined;
    node->options = *options;
    node->data_dir = data_dir;
    int rc = node_record_load(&node->record, data_dir, err);
    if (!rc)
        rc = options->agent ? node_agent_identify(node, &has_joined, err) : check_server(node, err);
    node_record_free(&node->record);
    return rc;
}
