/* See component.h. */
#include "scheduler/component.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "scheduler/scheduler.h"

#include <pthread.h>
#include <string.h>

#define NAMESPACE "kube-system"
#define NAME "katena-scheduler-disabled"

struct scheduling {
    const struct node_env *env;
    struct scheduler *scheduler;
    struct client_watch *watch; /* only with the option */
    pthread_mutex_t lock;       /* what follows */
    json_t *names;              /* of the nodes that have the option, as members; may be NULL */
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
    struct scheduling *o = arg;
    pthread_mutex_lock(&o->lock);
    if (event == CLIENT_SYNCED) {
        o->synced = true;
    } else {
        json_decref(o->names);
        o->names = event == CLIENT_DELETED ? NULL : json_deep_copy(json_at(object, "data"));
    }
    pthread_mutex_unlock(&o->lock);
    scheduler_retry(o->scheduler);
}

static bool other_member_schedules(void *arg)
{
    struct scheduling *o = arg;
    json_auto_t *members = node_env_levels(o->env);
    const char *name;
    const json_t *level;
    bool found = false;
    pthread_mutex_lock(&o->lock);
    json_object_foreach(members, name, level)
    {
        found |= o->synced && strcmp(name, o->env->node_name) != 0 && !json_object_get(o->names, name);
    }
    pthread_mutex_unlock(&o->lock);
    return found;
}

static int start(const struct node_env *env, void **state, struct err *err)
{
    struct client *client = node_env_client(env, "system:katena", RIGHTS_OF_ADMIN);
    struct scheduling *o = *state = mem_alloc(sizeof(*o));
    struct err why;
    *o = (struct scheduling){.env = env, .lock = PTHREAD_MUTEX_INITIALIZER};
    if (publish(client, env->node_name, env->disabled, &why))
        log_warn("node",
                 "other nodes do not learn whether the scheduler is disabled here until the next start: %s",
                 why.message);
    if (!env->disabled)
        return scheduler_start(&o->scheduler, env->scheduler_client, err);
    int rc =
        scheduler_start_conditional(&o->scheduler, env->scheduler_client, other_member_schedules, o, err);
    if (!rc)
        o->watch =
            client_watch_start(client, &kube_configmaps, NAMESPACE, "metadata.name=" NAME, on_event, o);
    return rc;
}

static void stop(void *state)
{
    struct scheduling *o = state;
    if (o->watch)
        client_watch_stop(o->watch);
    scheduler_stop(o->scheduler);
    json_decref(o->names);
    pthread_mutex_destroy(&o->lock);
    free(o);
}

const struct node_component scheduler_component = {.try_start = start, .stop = stop};

struct scheduler *scheduler_of(void *state)
{
    const struct scheduling *o = state;
    return o->scheduler;
}
