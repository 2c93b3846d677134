/*
 * Serves the feeds of an agent from watches that have all rights. The agent's own rights are checked for each
 * object that is sent, and an object is sent only if its digest differs from that of the agent's copy.
 *
 * A feed pauses while the connection is congested, and instead of taking something from the agent during a
 * merge. It then starts again with a new watch, which sends only the differences.
 */
#include "agents/agents_internal.h"

#include "admission/agent_scope.h"
#include "agents/feed_plan.h"
#include "agents/upgrade_plan.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/partition.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "ingress/mirror.h"
#include "replication/kept_rights_plan.h"
#include "mirror/mirror_record.h"
#include "object/storage.h"

#include <sys/param.h>

#define FEEDS_MAX 4096
#define UNCONFIRMED_MAX 250000 /* in all feeds of a session */
#define RECHECK_US INT64_C(1000000)
/* What starting a feed of many objects, or of one, takes from its token bucket. */
#define LIST_US INT64_C(1000000)
#define OBJECT_US INT64_C(10000)
#define BURST_US INT64_C(30000000)

struct served_feed {
    struct served_feed *next;
    struct agent_session *session;
    char *id;
    struct agent_feed what;
    struct client_watch *watch;
    json_t *has;         /* the digests of the agent's copies, by key */
    json_t *unconfirmed; /* the same for copies whose objects the watch has not shown yet */
    bool refused, paused;
    struct kinds_follower follower; /* of a custom resource, whose watch ends when its definition changes */
    atomic_bool kinds_changed;
    char merging[64]; /* the namespace for whose merge it has paused */
};

static int authorize(const struct served_feed *f, const char *namespace, const char *name, struct err *err)
{
    if (f->what.own_pods || feed_is_reduced(&f->what))
        return 0;
    const struct api_user user = api_identity_user(&f->session->who);
    const struct rbac_attributes attributes = {.verb = "get",
                                               .group = f->what.resource->group,
                                               .resource = f->what.resource->resource,
                                               .subresource = "",
                                               .namespace = namespace,
                                               .name = name};
    return agent_authorize(f->session->agents->server, &user, &attributes, NULL, err);
}

/* Takes the value. */
static void send_event(const struct agent_session *s, const char *id, const char *event, json_t *value)
{
    json_auto_t *message = json_pack("{ss so}", "feed", id, event, value);
    if (strncmp(id, "secrets/", strlen("secrets/")) != 0)
        mux_send(s->mux, message);
    else
        mux_send_secret(s->mux, message);
}

/* ---- with the session's lock ---- */

static void pause_feed(struct served_feed *f)
{
    f->paused = true;
    f->session->has_paused_feeds = true;
    mux_wake(f->session->mux);
}

/* A merge removes objects until it has replayed them. Offline, the agent's pods could not start without. */
static bool awaits_merge(const struct served_feed *f, const char *namespace)
{
    struct client *client = f->session->agents->client;
    return (f->what.own_pods || *f->what.name) &&
           (!merge_gate_is_open(client, GATE_ACT, GATE_LOCAL) ||
            (*namespace && !merge_gate_is_open(client, GATE_ACT, namespace)));
}

static bool pause_for_merge(struct served_feed *f, const char *namespace)
{
    if (!awaits_merge(f, namespace))
        return false;
    snprintf(f->merging, sizeof(f->merging), "%s", namespace);
    pause_feed(f);
    return true;
}

/* Whether the feed is of one object that the agent may not read. */
static bool refuse(struct served_feed *f)
{
    struct err err;
    if (!*f->what.name || !authorize(f, f->what.namespace, f->what.name, &err) ||
        pause_for_merge(f, f->what.namespace))
        return false;
    send_event(f->session, f->id, "refused", json_string(err.message));
    return true;
}

static void withdraw(struct served_feed *f, const char *key)
{
    if (json_object_get(f->has, key))
        send_event(f->session, f->id, "deleted", json_string(key));
    json_object_del(f->has, key);
}

static void put(struct served_feed *f, const char *key, const json_t *object)
{
    struct agent_session *s = f->session;
    json_auto_t *content = feed_content(&f->what, object);
    buf_auto struct buf text = BUF_INIT;
    char digest[AGENT_DIGEST_MAX];
    const char *namespace = f->what.own_pods ? kube_namespace(object)
                            : kept_is_managed(object) || storage_is_mirrored(object)
                                ? json_str(object, "spec", "claimRef", "namespace")
                                : NULL;
    if (namespace && !json_object_get(s->namespaces, namespace)) {
        json_object_set_new(s->namespaces, namespace, json_true());
        agents__send_state(s); /* the partition policy comes before the object */
    }
    if (!strcmp(f->what.resource->resource, "configmaps"))
        upgrade_plan_trim(content, s->name);
    json_dump_buf(&text, content);
    agent_digest(digest, text.data, text.len);
    if (strcmp(json_str(f->has, key) ?: json_str_or_empty(f->unconfirmed, key), digest) != 0) {
        agents__audit_sent(s, &f->what, object);
        send_event(s, f->id, "object", json_incref(content));
    }
    json_set_str(f->has, key, digest);
    json_object_del(f->unconfirmed, key);
}

static void finish_sync(struct served_feed *f)
{
    const char *key;
    json_t *digest;
    if (json_object_size(f->unconfirmed) && pause_for_merge(f, f->what.namespace))
        return;
    json_object_foreach(f->unconfirmed, key, digest)
        send_event(f->session, f->id, "deleted", json_string(key));
    json_decref(f->unconfirmed);
    f->unconfirmed = NULL;
    send_event(f->session, f->id, "synced", json_true());
}

/* An agent may read every replicated volume, but each copy changes one. */
static bool is_irrelevant(const struct served_feed *f, const json_t *object)
{
    if (*f->what.name || strcmp(f->what.resource->resource, "persistentvolumes") != 0 ||
        storage_is_shared(object))
        return false;
    if (storage_is_mirrored(object))
        return !mirror_involves(object, f->session->name);
    if (!kept_is_managed(object) || kept_involves(object, f->session->name))
        return false;
    json_auto_t *node = agent_find(f->session->agents->server, f->session->name);
    return !node_is_allowed(node, AGENT_ALLOW_REPLICAS);
}

static void pass_on(struct served_feed *f, enum client_event event, const json_t *object)
{
    char key[KUBE_KEY_MAX];
    struct err err;
    kube_key(key, object);
    if (event == CLIENT_DELETED && pause_for_merge(f, kube_namespace(object)))
        return;
    if (event == CLIENT_SYNCED)
        finish_sync(f);
    else if (event == CLIENT_DELETED || is_irrelevant(f, object) ||
             authorize(f, kube_namespace(object), kube_name(object), &err))
        withdraw(f, key);
    else
        put(f, key, object);
}

/* ---- without it ---- */

static void on_event(void *arg, enum client_event event, const json_t *object)
{
    struct served_feed *f = arg;
    pthread_mutex_lock(&f->session->lock);
    f->refused = f->refused || refuse(f);
    if (!f->paused && !f->unconfirmed && mux_is_congested(f->session->mux))
        pause_feed(f);
    if (!f->refused && !f->paused)
        pass_on(f, event, object);
    pthread_mutex_unlock(&f->session->lock);
}

void agents__recheck(struct agent_session *s)
{
    s->recheck_us = s->rechecked_us + RECHECK_US;
}

static void recheck(struct agent_session *s)
{
    s->recheck_us = 0;
    s->rechecked_us = clock_mono_us();
    pthread_mutex_lock(&s->lock);
    for (struct served_feed *f = s->feeds; f; f = f->next)
        f->refused = f->refused || refuse(f);
    pthread_mutex_unlock(&s->lock);
}

void agents__unsubscribe(struct agent_session *s, const char *id)
{
    for (struct served_feed **at = &s->feeds, *f; (f = *at);) {
        if (id && strcmp(f->id, id) != 0) {
            at = &f->next;
            continue;
        }
        *at = f->next;
        s->feed_count--;
        if (f->follower.fn)
            client_leave_kinds(s->agents->client, &f->follower);
        if (f->watch)
            client_watch_stop(f->watch);
        json_decref(f->has);
        json_decref(f->unconfirmed);
        free(f->id);
        free(f);
    }
}

static bool are_digests(struct agent_session *s, json_t *have)
{
    size_t count = json_object_size(have);
    const char *key;
    json_t *digest;
    json_object_foreach(have, key, digest)
    {
        if (strlen(key) >= KUBE_KEY_MAX || json_string_length(digest) != AGENT_DIGEST_MAX - 1)
            return false;
    }
    pthread_mutex_lock(&s->lock);
    for (const struct served_feed *f = s->feeds; f; f = f->next)
        count += json_object_size(f->unconfirmed);
    pthread_mutex_unlock(&s->lock);
    return (!have || json_is_object(have)) && count <= UNCONFIRMED_MAX;
}

static void on_kinds(void *arg)
{
    struct served_feed *f = arg;
    f->kinds_changed = true; /* first, since the other flag makes the session look at it */
    f->session->has_paused_feeds = true;
    mux_wake(f->session->mux);
}

void agents__subscribe(struct agent_session *s, const char *id, json_t *have)
{
    struct agent_feed what;
    agents__unsubscribe(s, id);
    if (!agent_feed_parse(&what, id) || s->feed_count == FEEDS_MAX || !are_digests(s, have) ||
        (*what.name && json_object_size(have) > 1)) {
        send_event(s, id, "refused", json_string(AGENT_FEED_INVALID));
        return;
    }
    struct served_feed *f = mem_alloc(sizeof(*f));
    *f = (struct served_feed){.next = s->feeds,
                              .session = s,
                              .id = mem_strdup(id),
                              .what = what,
                              .has = json_object(),
                              .unconfirmed = json_incref(have)};
    s->feeds = f;
    s->feed_count++;
    if (agent_feed_is_custom(what.resource)) {
        f->follower = (struct kinds_follower){.fn = on_kinds, .arg = f};
        client_follow_kinds(s->agents->client, &f->follower);
    }
    pause_feed(f);
}

static bool is_served(const struct served_feed *f, const struct client_resource *r)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(f->session->agents->client);
    return r->version && kind_set_by_resource(kind_set_served(kinds), r->group, r->version, r->resource);
}

static void start(struct served_feed *f)
{
    const struct agent_feed *what = &f->what;
    if (f->watch)
        client_watch_stop(f->watch);
    f->unconfirmed = f->unconfirmed ?: json_object();
    json_object_update(f->unconfirmed, f->has);
    json_object_clear(f->has);
    f->paused = false;
    f->watch = NULL;
    struct client_resource resource = *what->resource;
    if (!is_served(f, &resource))
        resource.version = ingress_older_version(&resource);
    if (!is_served(f, &resource)) {
        on_event(f, CLIENT_SYNCED, NULL);
        return;
    }
    mem_auto char *selector = what->own_pods ? mem_printf("spec.nodeName=%s", f->session->name)
                              : *what->name  ? mem_printf("metadata.name=%s", what->name)
                                             : NULL;
    f->watch = client_watch_start(f->session->agents->client, &resource,
                                  *what->namespace ? what->namespace : NULL, selector, on_event, f);
}

static bool take_token(int64_t *full_us, int64_t cost_us)
{
    int64_t now_us = clock_mono_us();
    if (*full_us > now_us + BURST_US)
        return false;
    *full_us = MAX(*full_us, now_us) + cost_us;
    return true;
}

static void resume(struct served_feed *f)
{
    struct agent_session *s = f->session;
    pthread_mutex_lock(&s->lock);
    f->paused |= atomic_exchange(&f->kinds_changed, false);
    bool paused = f->paused && !f->refused, waits = paused && f->watch && awaits_merge(f, f->merging);
    pthread_mutex_unlock(&s->lock);
    if (!paused)
        return;
    if (!waits && (*f->what.name ? take_token(&s->objects_us, OBJECT_US) : take_token(&s->lists_us, LIST_US)))
        start(f);
    else
        s->has_paused_feeds = true;
}

int64_t agents__tend_feeds(struct agent_session *s)
{
    if (s->recheck_us && s->recheck_us <= clock_mono_us())
        recheck(s);
    if (!mux_is_congested(s->mux) && atomic_exchange(&s->has_paused_feeds, false))
        for (struct served_feed *f = s->feeds; f; f = f->next)
            resume(f);
    return s->has_paused_feeds ? clock_mono_us() + GATE_POLL_US : s->recheck_us ?: INT64_MAX;
}
