/* The feeds of the cache, in memory; see uplink_internal.h. */
#include "uplink/uplink_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "codec/json.h"
#include "katena_version.h"
#include "uplink/uplink_plan.h"

/* A server that is merging histories may refuse an object that is still needed. */
#define RETRIES 3
#define RETRY_US (5 * SECOND_US)
#define RECHECK_US (60 * SECOND_US)
#define RELEASE_KEY "release" /* in CACHE_STATE */

/* Takes the message. */
static void send_message(const struct uplink *u, json_t *message)
{
    if (u->mux)
        mux_send(u->mux, message);
    json_decref(message);
}

void cache_recheck(struct uplink *u)
{
    send_message(u, json_pack("{sb}", "recheck", true));
}

void cache_recheck_later(struct uplink *u)
{
    if (!u->recheck_us)
        worker_wake(&u->saver);
    u->recheck_us = clock_mono_us() + RECHECK_US;
}

json_t *cache_parse(const json_t *text)
{
    return text ? json_parse_stored(json_or_empty_(text), json_string_length(text), NULL) : NULL;
}

json_t *cache_get(const struct feed *feed, const char *key)
{
    return feed ? cache_parse(json_object_get(feed->texts, key)) : NULL;
}

struct feed *cache_feed(const struct uplink *u, const char *id)
{
    struct feed *f = u->feeds;
    while (f && strcmp(f->id, id) != 0)
        f = f->next;
    return f;
}

void cache_subscribe(struct uplink *u, struct feed *f)
{
    f->retry_us = 0;
    if (!u->mux || !f->what.resource)
        return;
    json_t *have = json_object(), *text;
    const char *key;
    json_object_foreach(f->texts, key, text)
    {
        char digest[AGENT_DIGEST_MAX];
        agent_digest(digest, json_or_empty_(text), json_string_length(text));
        json_set_str(have, key, digest);
    }
    free(f->refusal);
    f->refusal = NULL;
    f->current = false;
    send_message(u, json_pack("{ss so}", "subscribe", f->id, "have", have));
}

struct feed *cache_open(struct uplink *u, const char *id)
{
    struct feed *f = cache_feed(u, id);
    bool subscribes = !f || f->refusal;
    if (!f) {
        f = mem_alloc(sizeof(*f));
        *f = (struct feed){.next = u->feeds, .id = mem_strdup(id), .texts = json_object()};
        u->feeds = f;
        if (!agent_feed_parse(&f->what, id))
            f->what = (struct agent_feed){0};
        f->known = !f->what.resource;
    }
    f->obsolete = false;
    f->refusals = 0;
    if (subscribes)
        cache_subscribe(u, f);
    return f;
}

void cache_note_release(struct uplink *u)
{
    json_auto_t *release = json_pack("{ss}", "version", KATENA_VERSION);
    cache_put(u, cache_feed(u, CACHE_STATE), RELEASE_KEY, release);
}

/* After an upgrade, the ingress may read more kinds of other projects, and serves without them as it did
 * before. Otherwise such a feed has been lost, and may have had restrictions. */
bool cache_may_lack(const struct uplink *u, const struct feed *f)
{
    if (u->mux || *f->what.name)
        return !u->mux;
    json_auto_t *release = cache_get(cache_feed(u, CACHE_STATE), RELEASE_KEY);
    return agent_feed_is_custom(f->what.resource) && strcmp(f->what.resource->group, "katena.io") != 0 &&
           strcmp(json_str_or_empty(release, "version"), KATENA_VERSION) != 0;
}

void cache_drop(struct uplink *u, struct feed *f)
{
    struct feed **at = &u->feeds;
    while (*at != f)
        at = &(*at)->next;
    *at = f->next;
    send_message(u, json_pack("{ss}", "unsubscribe", f->id));
    json_decref(f->texts);
    free(f->refusal);
    free(f->id);
    free(f);
}

/* ---- changes ---- */

/* Their keys begin with the pod's UID. */
static void forget_tokens(struct uplink *u, const char *uid)
{
    struct feed *tokens = cache_feed(u, CACHE_TOKENS);
    const char *key;
    json_t *text;
    void *next;
    json_object_foreach_safe(tokens->texts, next, key, text)
    {
        if (strncmp(key, uid, strlen(uid)) != 0)
            continue;
        json_object_del(tokens->texts, key);
        cache_schedule_save(u, tokens, true);
    }
}

static void follow_pod(struct uplink *u, struct feed *f, const json_t *before, const json_t *after)
{
    if (uplink_plan_is_urgent(before, after))
        cache_schedule_save(u, f, true);
    if (!before || !strcmp(kube_uid(before), kube_uid(after)))
        return;
    forget_tokens(u, kube_uid(before));
    cache_recheck(u);
}

static bool is_token_of_own_pod(struct uplink *u, const char *key)
{
    const char *name;
    const json_t *text;
    json_object_foreach(cache_feed(u, AGENT_OWN_PODS)->texts, name, text)
    {
        json_auto_t *pod = cache_parse(text);
        if (!strncmp(key, kube_uid(pod), strlen(kube_uid(pod))))
            return true;
    }
    return false;
}

void cache_forget_stray_tokens(struct uplink *u)
{
    json_auto_t *tokens = json_copy(cache_feed(u, CACHE_TOKENS)->texts);
    const char *key;
    const json_t *text;
    json_object_foreach(tokens, key, text)
    {
        if (!is_token_of_own_pod(u, key))
            forget_tokens(u, key);
    }
}

/* The ingress reads only Secrets that a watch has shown it. */
static void follow_ingress(struct uplink *u, const json_t *before, const json_t *after)
{
    size_t i;
    const json_t *tls;
    struct agent_feed valid;
    json_array_foreach(json_at(after, "spec", "tls"), i, tls)
    {
        mem_auto char *id =
            mem_printf("secrets/%s/%s", kube_namespace(after), json_str_or_empty(tls, "secretName"));
        if (agent_feed_parse(&valid, id))
            cache_open(u, id);
    }
    if (json_at(before, "spec", "tls"))
        cache_recheck(u);
}

static bool names_certificates(const struct feed *f)
{
    const char *resource = f->what.resource ? f->what.resource->resource : "";
    return !strcmp(resource, "gateways") || !strcmp(resource, "referencegrants") ||
           !strncmp(resource, "ingressroute", strlen("ingressroute")) || !strcmp(resource, "tlsstores");
}

/* The UIDs of this node's pods in an EndpointSlice, as members of a new object. */
static json_t *local_endpoints(const struct uplink *u, const json_t *slice)
{
    json_t *uids = json_object(), *endpoint;
    size_t i;
    json_array_foreach(json_at(slice, "endpoints"), i, endpoint)
    {
        if (!strcmp(json_str_or_empty(endpoint, "nodeName"), u->o.node_name))
            json_object_set_new(uids, json_str_or_empty(endpoint, "targetRef", "uid"), json_true());
    }
    return uids;
}

/* A pod of this node is to have its names after a power failure. */
static void follow_slice(struct uplink *u, struct feed *f, const json_t *before, const json_t *after)
{
    json_auto_t *had = local_endpoints(u, before), *has = local_endpoints(u, after);
    struct feed *services = cache_feed(u, "services");
    if (json_equal(had, has))
        return;
    cache_schedule_save(u, f, true);
    if (services->save_us)
        cache_schedule_save(u, services, true);
}

void cache_put(struct uplink *u, struct feed *f, const char *key, const json_t *object)
{
    buf_auto struct buf dump = BUF_INIT;
    if (object)
        json_dump_buf(&dump, object);
    json_auto_t *old = json_incref(json_object_get(f->texts, key));
    json_auto_t *text = object ? json_stringn_nocheck(dump.data, dump.len) : NULL;
    if (old == text || json_equal(old, text))
        return;
    json_auto_t *before = cache_parse(old);
    bool same_object = old && text && !strcmp(kube_uid(before), kube_uid(object));
    if (text)
        json_object_set(f->texts, key, text);
    else
        json_object_del(f->texts, key);
    if (old && !same_object)
        uplink__notify(u, f, CLIENT_DELETED, old);
    if (text)
        uplink__notify(u, f, same_object ? CLIENT_MODIFIED : CLIENT_ADDED, text);
    bool small = *f->what.name || !f->what.resource;
    cache_schedule_save(u, f, (small && !same_object) || !strcmp(f->id, "networkpolicies"));
    if (f->what.own_pods)
        follow_pod(u, f, before, object);
    else if (!strcmp(f->id, "ingresses"))
        follow_ingress(u, before, object);
    else if (before && names_certificates(f) && !json_equal(json_at(before, "spec"), json_at(object, "spec")))
        cache_recheck(u);
    else if (!strcmp(f->id, "endpointslices"))
        follow_slice(u, f, before, object);
}

static void on_synced(struct uplink *u, struct feed *f)
{
    if (!f->known)
        cache_schedule_save(u, f, true);
    f->known = f->current = true;
    f->refusals = 0;
    uplink__notify(u, f, CLIENT_SYNCED, NULL);
}

static void on_refused(struct uplink *u, struct feed *f, const char *why)
{
    json_auto_t *texts = json_copy(f->texts);
    const char *key;
    json_t *text;
    json_object_foreach(texts, key, text) cache_put(u, f, key, NULL);
    uplink__notify(u, f, CLIENT_SYNCED, NULL);
    free(f->refusal);
    f->refusal = mem_strdup(why);
    f->known = f->current = false;
    f->obsolete = f->refusals >= RETRIES;
    f->retry_us = f->obsolete ? 0 : clock_mono_us() + (RETRY_US << 2 * f->refusals++);
    cache_schedule_save(u, f, true);
}

/* A server of an earlier release lacks some feeds of custom kinds. What the agent has of one stays. */
static bool is_unknown_to_server(const struct feed *f, const json_t *message)
{
    return agent_feed_is_custom(f->what.resource) &&
           !strcmp(json_str_or_empty(message, "refused"), AGENT_FEED_INVALID);
}

void cache_apply(struct uplink *u, const json_t *message)
{
    struct feed *f = cache_feed(u, json_str_or_empty(message, "feed"));
    json_t *object = json_at(message, "object");
    char key[KUBE_KEY_MAX];
    if (!f || !f->what.resource)
        return;
    kube_key(key, object);
    if (json_is_object(object)) {
        if (f->what.own_pods)
            offline_keep_end(u, key, object);
        cache_put(u, f, key, object);
    } else if (json_str(message, "deleted")) {
        cache_put(u, f, json_str(message, "deleted"), NULL);
        f->obsolete = !uplink__is_config(f->what.resource); /* a pod may wait for those to return */
    } else if (json_at(message, "synced") || is_unknown_to_server(f, message)) {
        on_synced(u, f);
    } else if (json_str(message, "refused") && *f->what.name) {
        on_refused(u, f, json_str(message, "refused"));
    }
    f->obsolete &= *f->what.name && !object && strcmp(f->id, u->node_feed) != 0;
    pthread_cond_broadcast(&u->changed);
}
