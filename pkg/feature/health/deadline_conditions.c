/* See deadline_conditions.h. */
#include "health/deadline_conditions.h"

#include "base/clock.h"
#include "base/deadline.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "health/late.h"
#include "health/unsafe_settings.h"

struct publisher {
    const struct node_env *env;
    struct client *client;
    struct deadline_monitor *monitor;
};

static int publish(void *arg)
{
    const struct publisher *p = arg;
    json_auto_t *object = NULL, *late = late_tasks();
    struct err err;
    int rc = client_get(p->client, &kube_nodes, NULL, p->env->node_name, &object, &err);
    bool has_news = json_object_size(late) || json_array_size(unsafe_settings());
    if (rc)
        return rc == ERR_NOT_FOUND && (!p->env->runs_pods || !has_news) ? 0 : rc;
    json_auto_t *changes = late_condition_changes(object, late, clock_wall_us());
    json_auto_t *unsafe = unsafe_settings_condition(object, clock_wall_us());
    if (unsafe)
        json_array_append(changes, unsafe);
    json_auto_t *patch = json_pack("{s{sO}}", "status", "conditions", changes);
    if (!json_array_size(changes))
        return 0;
    return client_patch(p->client, &kube_nodes, "status", NULL, p->env->node_name, CLIENT_PATCH_STRATEGIC,
                        patch, NULL, &err);
}

static void *start(const struct node_env *env)
{
    struct publisher *p = mem_alloc(sizeof(*p));
    *p = (struct publisher){.env = env, .client = node_env_client(env, NULL, RIGHTS_OF_NODE)};
    p->monitor = deadline_monitor_start(publish, p);
    return p;
}

static void stop(void *state)
{
    struct publisher *p = state;
    deadline_monitor_stop(p->monitor);
    free(p);
}

const struct node_component deadlines_component = {.start = start, .stop = stop};
