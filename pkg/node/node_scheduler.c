/* See node_scheduler.h. */
#include "node/node_scheduler.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "node/node_internal.h"
#include "scheduler/scheduler.h"

#include <string.h>

#define NAMESPACE "kube-system"
#define NAME "katena-scheduler-disabled"

struct scheduler_opt_out {
    struct node *node;
    struct client_watch *watch;
    pthread_mutex_t lock; /* what follows */
    json_t *names;        /* of the nodes that have the option, as members; may be NULL */
    bool synced;
};

static int publish(struct client *client, const char *node_name, bool disabled, struct err *err)
{
    json_auto_t *stored = NULL;
    int rc = client_get(client, &kube_configmaps, NAMESPACE, NAME, &stored, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (disabled == (json_at(stored, "data", node_name) != NULL))
        return 0;
    json_auto_t *object = json_pack("{ss ss s{ss} s{ss?}}", "apiVersion", "v1", "kind", "ConfigMap",
                                    "metadata", "name", NAME, "data", node_name, disabled ? "true" : NULL);
    if (!stored && (rc = client_create(client, &kube_configmaps, NAMESPACE, object, NULL, err)) != ERR_EXISTS)
        return rc;
    return client_patch(client, &kube_configmaps, NULL, NAMESPACE, NAME, CLIENT_PATCH_MERGE, object, NULL,
                        err);
}

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    struct scheduler_opt_out *o = arg;
    pthread_mutex_lock(&o->lock);
    if (event == CLIENT_SYNCED) {
        o->synced = true;
    } else {
        json_decref(o->names);
        o->names = event == CLIENT_DELETED ? NULL : json_deep_copy(json_at(object, "data"));
    }
    pthread_mutex_unlock(&o->lock);
    scheduler_retry(o->node->scheduler);
}

static bool other_member_schedules(void *arg)
{
    struct scheduler_opt_out *o = arg;
    mem_auto struct registry_validator *members = NULL;
    size_t count = node_load_members(o->node, &members);
    bool found = false;
    pthread_mutex_lock(&o->lock);
    for (size_t i = 0; o->synced && i < count; i++)
        found |= strcmp(members[i].name, o->node->name) != 0 && !json_object_get(o->names, members[i].name);
    pthread_mutex_unlock(&o->lock);
    return found;
}

int node_start_scheduler(struct node *node, struct err *err)
{
    struct client *client = node_client(node, "system:katena", RIGHTS_OF_ADMIN);
    api_local_client_measure(node->scheduler_client);
    bool disabled = node->options.disabled & NODE_SCHEDULER;
    struct err why;
    if (publish(client, node->name, disabled, &why))
        log_warn("node",
                 "other nodes do not learn whether the scheduler is disabled here until the next start: %s",
                 why.message);
    if (!disabled)
        return scheduler_start(&node->scheduler, node->scheduler_client, err);
    struct scheduler_opt_out *o = node->scheduler_opt_out = mem_alloc(sizeof(*o));
    *o = (struct scheduler_opt_out){.node = node, .lock = PTHREAD_MUTEX_INITIALIZER};
    int rc =
        scheduler_start_conditional(&node->scheduler, node->scheduler_client, other_member_schedules, o, err);
    if (!rc)
        o->watch =
            client_watch_start(client, &kube_configmaps, NAMESPACE, "metadata.name=" NAME, on_event, o);
    return rc;
}

void node_stop_scheduler(struct node *node)
{
    struct scheduler_opt_out *o = node->scheduler_opt_out;
    if (o && o->watch)
        client_watch_stop(o->watch);
    scheduler_stop(node->scheduler);
    if (!o)
        return;
    json_decref(o->names);
    pthread_mutex_destroy(&o->lock);
    free(o);
}
