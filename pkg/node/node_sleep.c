/* Starts and stops scale to zero. */
#include "node/node_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/sleep.h"
#include "node/node_agent.h"
#include "sleep/sleep.h"
#include "validator/registry.h"

static bool has_older_member(void *node)
{
    mem_auto struct registry_validator *members = NULL;
    size_t count = node_load_members(node, &members);
    for (size_t i = 0; i < count; i++)
        if (members[i].program.level < SLEEP_LEVEL)
            return true;
    return false;
}

static char *server_of_agent(void *node)
{
    json_auto_t *state = uplink_state(((struct node *)node)->agent->uplink);
    return mem_strdup(json_str_or_empty(state, "server"));
}

void node_start_sleep(struct node *node)
{
    const struct sleeper_options options = {
        .node_name = node->name,
        .reader = node->controller_client,
        .writer = node->agent ? NULL : node_client(node, SLEEP_USER, RIGHTS_OF_USER),
        .peers = node->neighbours,
        .proxy = node->options.disabled & NODE_SERVICE_PROXY ? NULL : node->proxy,
        .has_older_member = has_older_member,
        .server = node->agent ? server_of_agent : NULL,
        .arg = node};
    node->sleeper = sleeper_start(&options);
}

void node_stop_sleep(struct node *node)
{
    sleeper_stop(node->sleeper);
}
