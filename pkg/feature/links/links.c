/* The lifetime of the component, and one entry for each ClusterLink and LinkSubscription. See links.h. */
#include "links/links_internal.h"

#include "base/timefmt.h"
#include "context/node_events.h"
#include "https/https.h"
#include "ledger/quorum.h"
#include "request/local.h"

#include <unistd.h>

#define ENTRIES_AT_ONCE_MAX 128
#define LOG_RETRY_MIN_US 100000
#define LOG_RETRY_MAX_US (30 * LINKS_SECOND_US)
#define SLEEP_STEP_US 100000
#define QUORUM_RETRY_US (5 * LINKS_SECOND_US)

const struct client_resource links_cluster_links = {LINKS_GROUP, "v1alpha1", "clusterlinks"};
const struct client_resource links_subscriptions = {LINKS_GROUP, "v1alpha1", "linksubscriptions"};

/* ---- entries ---- */

static void entry_release(struct link_entry *entry)
{
    struct links *links = entry->links;
    pthread_mutex_lock(&links->lock);
    if (--entry->references == 0) {
        struct link_entry **at = &links->entries;
        while (*at != entry)
            at = &(*at)->next;
        *at = entry->next;
        json_decref(entry->pending);
        free(entry->empty);
        free(entry->holdings);
        free(entry->namespace);
        free(entry->name);
        free(entry);
    }
    pthread_mutex_unlock(&links->lock);
}

static bool is_assigned(const struct link_entry *entry)
{
    struct links *links = entry->links;
    return links->ready && client_owns(links->writer, entry->resource, entry->name, strlen(entry->name));
}

int links_require_quorum(struct links *links, struct err *err)
{
    return ledger_reach(api_ledger(links->server)).quorum
               ? 0
               : err_set(err, ERR_UNAVAILABLE, "the node has no quorum");
}

bool link_entry_is_current(struct link_entry *entry)
{
    struct links *links = entry->links;
    if (links->stopping || !is_assigned(entry) || !ledger_reach(api_ledger(links->server)).quorum)
        entry->changed = true;
    return !entry->changed;
}

/* Returns how long it is until the next. */
static int64_t entry_run(struct link_entry *entry)
{
    struct links *links = entry->links;
    bool assigned = is_assigned(entry);
    /* Two sides of a partition could accept different versions, and their merge would mix them. */
    if (!assigned || !ledger_reach(api_ledger(links->server)).quorum) {
        entry->changed = true;
        json_decref(entry->pending);
        entry->pending = NULL;
        return assigned ? QUORUM_RETRY_US : RECONCILE_NEVER;
    }
    if (atomic_exchange(&entry->changed, false)) {
        entry->assigned_us = clock_mono_us();
        entry->backoff_us = entry->reapply_us = 0;
    }
    return entry->resource == &links_cluster_links ? links_link_pass(entry) : links_subscription_pass(entry);
}

static struct link_entry *entry_find(struct links *links, const char *namespace, const char *name,
                                     const char *key)
{
    for (struct link_entry *entry = links->entries; entry; entry = entry->next)
        if (!entry->removed && !strcmp(entry->namespace, namespace) &&
            !(name ? strcmp(entry->name, name) : strcmp(entry->key.text, key)))
            return entry;
    return NULL;
}

/* One of that name that was deleted, and that its sync has not released yet; NULL: none. */
static struct link_entry *take_removed(struct links *links, const char *namespace, const char *name)
{
    pthread_mutex_lock(&links->lock);
    struct link_entry *entry = links->entries;
    while (entry && (!entry->removed || entry->released || strcmp(entry->namespace, namespace) != 0 ||
                     strcmp(entry->name, name) != 0))
        entry = entry->next;
    if (entry)
        entry->released = true;
    pthread_mutex_unlock(&links->lock);
    return entry;
}

static int sync_entry(void *arg, const char *key, int64_t *again_us, struct err *err)
{
    struct links *links = arg;
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    struct link_entry *entry;
    (void)err;
    kube_key_split(parts, &namespace, &name);
    pthread_mutex_lock(&links->lock);
    struct link_entry *current = entry_find(links, namespace, name, "");
    pthread_mutex_unlock(&links->lock);
    if (current)
        *again_us = entry_run(current) ?: 1;
    while ((entry = take_removed(links, namespace, name)))
        entry_release(entry);
    return 0;
}

static void entry_wake(const struct link_entry *entry)
{
    mem_auto char *key = mem_printf("%s%s%s", entry->namespace, *entry->namespace ? "/" : "", entry->name);
    reconciler_add(entry->links->reconciler, key);
}

static struct link_entry *entry_add(struct links *links, const json_t *object)
{
    struct link_entry *entry = mem_zalloc(sizeof(*entry));
    entry->links = links;
    entry->namespace = mem_strdup(kube_namespace(object));
    entry->name = mem_strdup(kube_name(object));
    entry->resource = *entry->namespace ? &links_subscriptions : &links_cluster_links;
    entry->references = 1;
    entry->next = links->entries;
    links->entries = entry;
    return entry;
}

/* Syncs the entries of one resource, or with NULL of both. */
static void wake(struct links *links, const struct client_resource *resource)
{
    /* A committee replaces voters by itself, so a log that has begun must keep up even without a link. */
    bool logs = ledger_reach(api_ledger(links->server)).committee && links_log_has_begun(links);
    pthread_mutex_lock(&links->lock);
    for (struct link_entry *entry = links->entries; entry; entry = entry->next)
        if (!entry->removed && (!resource || entry->resource == resource))
            entry_wake(entry);
    if (links->entries || logs)
        reconciler_wake(links->log);
    pthread_mutex_unlock(&links->lock);
}

/* Returns whether more than the status has changed. */
static bool note_object(struct links *links, enum client_event event, const json_t *object)
{
    struct link_identity identity;
    json_auto_t *spec = json_pack("[s o?]", kube_uid(object), json_deep_copy(json_at(object, "spec")));
    struct link_hex version = statement_digest(spec);
    pthread_mutex_lock(&links->lock);
    struct link_entry *entry =
        entry_find(links, kube_namespace(object), kube_name(object), "") ?: entry_add(links, object);
    entry->removed = event == CLIENT_DELETED;
    bool changed = entry->removed || strcmp(entry->version.text, version.text) != 0;
    if (changed) {
        if (link_identity_parse(&identity, json_str_or_empty(object, "spec", "identity")))
            entry->key = link_hex(identity.key);
        entry->version = version;
        entry->changed = true;
        entry->offer_us = 0;
        entry_wake(entry);
    }
    pthread_mutex_unlock(&links->lock);
    return changed;
}

static void on_link(void *arg, enum client_event event, const json_t *object)
{
    struct links *links = arg;
    if (event == CLIENT_SYNCED) {
        links->ready = true;
        wake(links, NULL);
    } else if (note_object(links, event, object)) {
        wake(links, &links_subscriptions);
    }
}

static void on_subscription(void *links, enum client_event event, const json_t *object)
{
    if (event != CLIENT_SYNCED)
        note_object(links, event, object);
}

static void on_ledger(void *links, enum ledger_event event)
{
    if (event == LEDGER_EVENT_MEMBERS)
        wake(links, NULL);
}

json_t *links_names(struct links *links)
{
    json_t *names = json_object();
    pthread_mutex_lock(&links->lock);
    for (struct link_entry *entry = links->entries; entry; entry = entry->next)
        if (!entry->removed && entry->resource == &links_cluster_links)
            json_object_set_new(names, entry->name, json_true());
    pthread_mutex_unlock(&links->lock);
    return names;
}

/* ---- peers ---- */

int link_peer_open(struct link_peer *peer, struct links *links, const char *name, const char *key,
                   struct err *err)
{
    *peer = (struct link_peer){.links = links};
    if (!links->ready)
        return err_set(err, ERR_UNAVAILABLE, "the node is starting or stopping");
    pthread_mutex_lock(&links->lock);
    peer->entry = entry_find(links, "", name, key);
    if (peer->entry)
        peer->entry->references++;
    pthread_mutex_unlock(&links->lock);
    peer->object = peer->entry ? links_object(links, &links_cluster_links, "", peer->entry->name) : NULL;
    const json_t *spec = json_at(peer->object, "spec");
    bool valid = link_identity_parse(&peer->identity, json_str_or_empty(spec, "identity")) &&
                 timefmt_duration(json_str_or_empty(spec, "anchorInterval"), &peer->anchor_us) &&
                 timefmt_duration(json_str_or_empty(spec, "pollInterval"), &peer->poll_us);
    peer->key = link_hex(peer->identity.key);
    if (!valid || (!name && strcmp(peer->key.text, key) != 0))
        return err_set(err, ERR_NOT_FOUND, "there is no ClusterLink %s", name ?: "with this key");
    peer->url = *json_str_or_empty(spec, "url") ? json_str(spec, "url") : NULL;
    snprintf(peer->series, sizeof(peer->series), "%.32s.%010d.%.32s", peer->key.text,
             (int)json_int_or(0, spec, "series"), link_hex(peer->identity.chain).text);
    return 0;
}

void link_peer_close(struct link_peer *peer)
{
    https_close(peer->https);
    json_decref(peer->object);
    if (peer->entry)
        entry_release(peer->entry);
}

bool link_take_token(struct link_peer *peer, int64_t *full_us, int burst, int64_t period_us)
{
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&peer->links->lock);
    int64_t debt_us = *full_us > now_us ? *full_us - now_us : 0;
    bool taken = debt_us < burst * period_us;
    if (taken)
        *full_us = now_us + debt_us + period_us;
    pthread_mutex_unlock(&peer->links->lock);
    return taken;
}

/* ---- the component ---- */

bool links_sleep(struct links *links, int64_t us)
{
    for (; us > 0 && !links->stopping; us -= SLEEP_STEP_US)
        usleep((useconds_t)(us < SLEEP_STEP_US ? us : SLEEP_STEP_US));
    return !links->stopping;
}

void *links_new(struct api_server *server)
{
    struct links *links = mem_zalloc(sizeof(*links));
    links->server = server;
    pthread_mutex_init(&links->lock, NULL);
    pthread_mutex_init(&links->log_lock, NULL);
    link_keys_derive(&links->keys, pki_seal_key(api_pki(server)));
    links->chain = link_hex(ledger_chain_id(api_ledger(server)));
    return links;
}

void links_start(struct links *links, struct client *reader)
{
    static const char *const groups[] = {"system:authenticated"};
    static const struct reconcile_source sources[] = {
        {&links_cluster_links, .fn = on_link}, {&links_subscriptions, .fn = on_subscription}, {0}};
    links->writer = api_local_client(links->server, "system:katena:links", groups, 1);
    links->reconciler = reconciler_new(&(struct reconciler_options){
        "links", reader, .arg = links, .sync = sync_entry, .keys_max = ENTRIES_AT_ONCE_MAX});
    links->log = reconciler_new(
        &(struct reconciler_options){"link-log", reader, .arg = links, .pass = links_log_run,
                                     .backoff_min_us = LOG_RETRY_MIN_US, .backoff_max_us = LOG_RETRY_MAX_US});
    peer_rpc_serve(api_peer_rpc(links->server), LINKS_SIGN_SERVICE, links_sign_serve, links);
    peer_rpc_serve(api_peer_rpc(links->server), LINKS_CONTACT_SERVICE, links_contact_serve, links);
    api_events_add(links->server, on_ledger, links);
    reconciler_watch(links->reconciler, sources);
}

void links_stop(struct links *links)
{
    links->stopping = true;
    if (!links->reconciler)
        return;
    reconciler_stop(links->reconciler);
    reconciler_stop(links->log);
    links->ready = false;
    api_events_remove(links->server, on_ledger, links);
    peer_rpc_withdraw(api_peer_rpc(links->server), LINKS_SIGN_SERVICE);
    peer_rpc_withdraw(api_peer_rpc(links->server), LINKS_CONTACT_SERVICE);
}

void links_free(void *state)
{
    struct links *links = state;
    reconciler_free(links->reconciler);
    reconciler_free(links->log);
    for (struct link_entry *entry = links->entries, *next; entry; entry = next) {
        next = entry->next;
        entry_release(entry);
    }
    api_local_client_free(links->writer);
    json_decref(links->digests);
    pthread_mutex_destroy(&links->lock);
    pthread_mutex_destroy(&links->log_lock);
    explicit_bzero(&links->keys, sizeof(links->keys));
    free(links);
}

static void *start(const struct node_env *env)
{
    struct links *links = api_extension_state(env->api, &links_extension);
    links_start(links, env->reader);
    return links;
}

static void stop(void *links)
{
    links_stop(links);
}

const struct node_component links_component = {.start = start, .stop = stop};
