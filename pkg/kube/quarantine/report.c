/* See report.h. */
#include "quarantine/report.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "quarantine/quarantine.h"

/* The object of an entry, the caller's; NULL: it is a file, or gone, or cannot be read now. */
static json_t *check(struct client *client, const json_t *entry)
{
    const char *key = json_str_or_empty(entry, "key"), *namespace, *name;
    kind_set_auto const struct kind_set *kinds = client_kinds(client);
    struct client_resource resource = {json_str_or_empty(entry, "group"), NULL,
                                       json_str_or_empty(entry, "resource")};
    if (!*resource.resource)
        return NULL;
    const struct schema_kind *kind = kind_set_by_resource(kinds, resource.group, NULL, resource.resource);
    mem_auto char *parts = mem_strdup(key);
    json_t *object = NULL;
    kube_key_split(parts, &namespace, &name);
    resource.version = kind ? kind->version : NULL;
    int rc = kind ? client_get(client, &resource, namespace, name, &object, NULL) : ERR_NOT_FOUND;
    if (!rc || rc == ERR_NOT_FOUND)
        quarantine_observe(&resource, key, object);
    return object;
}

static void report(const char *node_name, struct event_recorder *events, const json_t *entry,
                   const json_t *object)
{
    const char *resource = json_str_or_empty(entry, "resource"),
               *message = json_str_or_empty(entry, "message");
    json_auto_t *self = json_pack("{ss ss s{ss ss}}", "apiVersion", "v1", "kind", "Node", "metadata", "name",
                                  node_name, "uid", node_name);
    log_error("quarantine", "%s %s is in quarantine: %s", *resource ? resource : "file",
              json_str_or_empty(entry, "key"), message);
    event_record(events, object ?: self, EVENT_WARNING, "Quarantined", "On node %s, %s", node_name, message);
}

static void *start(const struct node_env *env)
{
    json_auto_t *before = quarantine_list();
    if (!json_array_size(before))
        return NULL;
    struct client *client = node_env_client(env, "system:katena", RIGHTS_OF_ADMIN);
    struct event_recorder *events = event_recorder_new(client, "quarantine", env->node_name);
    for (size_t i = 0; i < json_array_size(before); i++)
        json_decref(check(client, json_array_get(before, i)));
    json_auto_t *left = quarantine_list();
    for (size_t i = 0; i < json_array_size(left); i++) {
        json_auto_t *object = check(client, json_array_get(left, i));
        report(env->node_name, events, json_array_get(left, i), object);
    }
    return events;
}

static void stop(void *events)
{
    event_recorder_free(events);
}

const struct node_component quarantine_component = {.start = start, .stop = stop};
