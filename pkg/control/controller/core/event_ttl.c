/*
 * Deletes Events after their TTL of one hour. They are deleted in batches, at least several minutes apart, so
 * that a mostly idle cluster rarely writes. One key: "sweep".
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/removals.h"

#include <string.h>

#define EVENT_TTL_US 3600000000LL
#define SWEEP_MIN_US 300000000LL /* between two batches */

struct event_ttl_controller {
    struct controller base;
    pthread_mutex_t lock;
    bool armed; /* a sweep is due some time */
};

static void event_ttl_start(struct controller *self)
{
    pthread_mutex_init(&((struct event_ttl_controller *)self)->lock, NULL);
}

static void event_ttl_stop(struct controller *self)
{
    pthread_mutex_destroy(&((struct event_ttl_controller *)self)->lock);
}

static bool event_ttl_arm(struct event_ttl_controller *c, bool armed)
{
    pthread_mutex_lock(&c->lock);
    bool before = c->armed;
    c->armed = armed;
    pthread_mutex_unlock(&c->lock);
    return before;
}

static void event_ttl_event(struct controller *self, const struct watched *kind, enum client_event event,
                            const json_t *object)
{
    (void)object;
    if (kind->id != KIND_EVENT || event == CLIENT_DELETED)
        return;
    /* Those that a restart finds may be old already: a first sweep comes soon after the start. */
    if (!event_ttl_arm((struct event_ttl_controller *)self, true))
        controller_add_after(self, "sweep", SWEEP_MIN_US);
}

/* The sweep that this node was to make may have been left out as another's. */
static void event_ttl_again(struct controller *self, const struct watched *kind, const json_t *object)
{
    (void)object;
    if (kind->id != KIND_EVENT)
        return;
    event_ttl_arm((struct event_ttl_controller *)self, true);
    controller_add_after(self, "sweep", SWEEP_MIN_US);
}

static int64_t event_time(const json_t *event)
{
    int64_t last = kube_time(json_str(event, "lastTimestamp"));
    int64_t series = kube_time(json_str(event, "series", "lastObservedTime"));
    int64_t created = kube_created(event);
    last = series > last ? series : last;
    return created > last ? created : last;
}

struct sweep {
    int64_t now_us;
    int64_t oldest_us; /* of those that stay */
};

/* "uid namespace/name" of one that is due: a busy cluster has too many to hold more of each. */
static json_t *pick_due(void *arg, json_t *event)
{
    struct sweep *sweep = arg;
    int64_t at = event_time(event);
    if (at + EVENT_TTL_US <= sweep->now_us)
        return json_sprintf("%s %s/%s", kube_uid(event), kube_namespace(event), kube_name(event));
    sweep->oldest_us = at < sweep->oldest_us ? at : sweep->oldest_us;
    return NULL;
}

static int remove_all(struct controller *self, const json_t *due, struct err *err)
{
    struct removals removals;
    size_t i;
    json_t *line;
    removals_begin(&removals, self->client);
    json_array_foreach(due, i, line)
    {
        mem_auto char *text = mem_strdup(json_string_value(line));
        char *key = text;
        const char *uid = strsep(&key, " "), *namespace, *name;
        kube_key_split(key, &namespace, &name);
        json_auto_t *event =
            json_pack("{s{ss ss ss}}", "metadata", "uid", uid, "namespace", namespace, "name", name);
        removals_add(&removals, &kube_events, event, "Background");
    }
    return removals_end(&removals, err);
}

static int event_ttl_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                          struct err *err)
{
    struct event_ttl_controller *c = (struct event_ttl_controller *)self;
    event_ttl_arm(c, false); /* an event that comes from now on arms it again */
    struct sweep sweep = {.now_us = in->now_us, .oldest_us = INT64_MAX};
    json_auto_t *due = NULL;
    int rc = client_list_picked(self->client, &kube_events, pick_due, &sweep, &due, err)
                 ?: remove_all(self, due, err);
    if (!rc && sweep.oldest_us != INT64_MAX) {
        event_ttl_arm(c, true);
        *again_us = sweep.oldest_us + EVENT_TTL_US - in->now_us;
        *again_us = *again_us < SWEEP_MIN_US ? SWEEP_MIN_US : *again_us;
    }
    return rc;
}

const struct controller_type event_ttl_controller = {
    .name = "event-ttl",
    .account = "event-ttl-controller",
    .size = sizeof(struct event_ttl_controller),
    .kind = &kube_events,
    .start = event_ttl_start,
    .stop = event_ttl_stop,
    .event = event_ttl_event,
    .again = event_ttl_again,
    .sync = event_ttl_sync,
};
