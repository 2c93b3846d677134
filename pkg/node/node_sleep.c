/* Starts and stops scale to zero. */
#include "node/node_internal.h"

#include "base/mem.h"
#include "helpers/sleep.h"
#include "request/local.h"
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

void node_start_sleep(struct node *node)
{
    static const char *const groups[] = {"system:authenticated"};
    node->sleep_client = api_local_client(node->api, SLEEP_USER, groups, 1);
    const struct sleeper_options options = {
        .node_name = node->name,
        .reader = node->controller_client,
        .writer = node->sleep_client,
        .peers = node->neighbours,
        .proxy = node->options.disabled & NODE_SERVICE_PROXY ? NULL : node->proxy,
        .has_older_member = has_older_member,
        .arg = node};
    node->sleeper = sleeper_start(&options);
}

void node_stop_sleep(struct node *node)
{
    if (!node->sleeper)
        return;
    sleeper_stop(node->sleeper);
    api_local_client_free(node->sleep_client);
}
