/* See replication.h. */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/task_pool.h"
#include "replication/kept_rights_plan.h"
#include "replication/retained_plan.h"

#define VOLUMES_AT_ONCE_MAX 250
#define AGENT_VOLUMES_AT_ONCE_MAX 16 /* each takes one of the streams of its connection */

const struct client_resource keep_volumes = {"", "v1", "persistentvolumes"};
const struct client_resource keep_claims = {"", "v1", "persistentvolumeclaims"};
const struct client_resource replication_snapshots = {STORAGE_SNAPSHOT_GROUP, "v1alpha1", "claimsnapshots"};

bool replication_take_shelf(struct replication *k, const char *shelf)
{
    pthread_mutex_lock(&k->lock);
    bool taken = !json_object_get(k->busy, shelf);
    json_object_set_new(k->busy, shelf, json_true());
    pthread_mutex_unlock(&k->lock);
    return taken;
}

void replication_leave_shelf(struct replication *k, const char *shelf)
{
    pthread_mutex_lock(&k->lock);
    json_object_del(k->busy, shelf);
    pthread_mutex_unlock(&k->lock);
}

/* ---- the syncs of replicated volumes ---- */

/* The deadline runs from the request on, so it is missed if the sync never runs. The lock is held. */
static void expect_pass(struct kept *kept)
{
    if (kept->check_limit_us)
        deadline_tighten(kept->deadline, clock_mono_us() + kept->check_limit_us);
}

static void wake_locked(struct kept *kept)
{
    kept->woken = true;
    expect_pass(kept);
    reconciler_add(kept->keep->reconciler, kept->name);
}

/* It is repeated while the deadline is missed: a pass, or a merge, may write over the condition. */
static int on_deadline(void *arg)
{
    struct kept *kept = arg;
    if (deadline_missed(kept->deadline))
        return kept_show_overdue(kept->keep, kept->name) ?: ERR_TIMEOUT;
    reconciler_add(kept->keep->reconciler, kept->name); /* its pass may have come before the write above */
    return 0;
}

/* A node that was out of reach for some seconds has been Ready all the while. */
void replication_wake_all(struct replication *k)
{
    pthread_mutex_lock(&k->lock);
    for (struct kept *kept = k->volumes; kept; kept = kept->next)
        wake_locked(kept);
    pthread_mutex_unlock(&k->lock);
}

static void on_members(void *arg)
{
    struct replication *k = arg;
    mount_guard_wake(k->guard);
    replication_wake_all(k);
}

/* The watcher's callback is that of the controllers. */
void replication_follow_members(struct replication *k)
{
    reconciler_follow_members(k->reconciler, on_members);
}

static void on_node(void *arg, enum client_event event, const json_t *node)
{
    (void)event;
    (void)node;
    replication_wake_all(arg);
}

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct replication *k = arg;
    size_t len = strlen(kube_namespace(pod));
    pthread_mutex_lock(&k->lock);
    for (struct kept *kept = k->volumes; kept && event != CLIENT_SYNCED; kept = kept->next)
        if (!strncmp(kept->claim, kube_namespace(pod), len) && kept->claim[len] == '/' &&
            storage_pod_uses(pod, kept->claim + len + 1)) {
            kept->touched = true;
            wake_locked(kept);
        }
    pthread_mutex_unlock(&k->lock);
}

static struct kept **place_of(struct replication *k, const char *name)
{
    struct kept **place = &k->volumes;
    while (*place && strcmp((*place)->name, name) != 0)
        place = &(*place)->next;
    return place;
}

struct kept *replication_take_volume(struct replication *k, const char *name)
{
    pthread_mutex_lock(&k->lock);
    struct kept *kept = *place_of(k, name);
    bool taken = kept && !json_object_get(k->busy, kept->shelf);
    if (taken)
        json_object_set_new(k->busy, kept->shelf, json_true());
    pthread_mutex_unlock(&k->lock);
    return taken ? kept : NULL;
}

void replication_leave_volume(struct kept *kept)
{
    struct replication *k = kept->keep;
    pthread_mutex_lock(&k->lock);
    json_object_del(k->busy, kept->shelf);
    wake_locked(kept);
    pthread_mutex_unlock(&k->lock);
}

void replication_copy_soon(struct replication *k, const char *volume)
{
    pthread_mutex_lock(&k->lock);
    struct kept *kept = *place_of(k, volume);
    if (kept) {
        kept->replaced = true;
        wake_locked(kept);
    }
    pthread_mutex_unlock(&k->lock);
}

static void release(struct kept *kept)
{
    deadline_free(kept->deadline);
    retained_unlock(kept);
    claim_volume_unlock(&kept->conversion_lock);
    copy_forget(&kept->memory);
    json_decref(kept->agents);
    json_decref(kept->flushed);
    free(kept->name);
    free(kept->shelf);
    free(kept);
}

static int sync_volume(void *arg, const char *name, int64_t *again_us, struct err *err)
{
    static const struct reconcile_source sources[] = {
        {&kube_nodes, .fn = on_node}, {&kube_pods, .fn = on_pod}, {0}};
    struct replication *k = arg;
    (void)err;
    replication_follow_members(k);
    reconciler_watch(k->reconciler, sources);
    if (k->role != REPLICATION_DISKLESS_SERVER)
        blob_scrubber_wake(k->scrubber);
    pthread_mutex_lock(&k->lock);
    struct kept *kept = *place_of(k, name);
    if (kept)
        kept->woken = false;
    pthread_mutex_unlock(&k->lock);
    if (!kept)
        return 0;
    int64_t due_us = kept_pass(kept);
    pthread_mutex_lock(&k->lock);
    bool gone = due_us == KEPT_GONE && !kept->woken && !json_object_get(k->busy, kept->shelf);
    if (kept->woken)
        expect_pass(kept);
    if (gone)
        *place_of(k, name) = kept->next;
    pthread_mutex_unlock(&k->lock);
    if (gone)
        release(kept);
    *again_us = gone ? 0 : reconcile_until(due_us);
    return 0;
}

/* With parameters that are invalid no check is made, and the deadline passes. */
static int64_t check_limit_of(const struct replication *k, const json_t *volume)
{
    struct local_keeping keeping;
    if (!storage_is_kept(volume) || !local_volume_is_here(volume, k->node) ||
        k->role == REPLICATION_DISKLESS_SERVER)
        return 0;
    return kept_check_limit_us(local_volume_keeping(volume, &keeping, NULL) ? 0 : keeping.every_us);
}

/* volume: NULL where only its name is known. */
static void wake(struct replication *k, const char *name, const json_t *volume)
{
    const json_t *claim_ref = json_at(volume, "spec", "claimRef");
    pthread_mutex_lock(&k->lock);
    struct kept **place = place_of(k, name);
    if (!*place) {
        *place = mem_alloc(sizeof(**place));
        **place = (struct kept){.keep = k,
                                .name = mem_strdup(name),
                                .shelf = mem_printf(KEPT_SHELF "%s", name),
                                .agents = json_object()};
        (*place)->deadline = deadline_new("VolumeReplication", name, on_deadline, *place);
    }
    if (volume) {
        (*place)->over = kept_is_over(volume);
        (*place)->check_limit_us = check_limit_of(k, volume);
    }
    if (claim_ref)
        snprintf((*place)->claim, KUBE_KEY_MAX, "%s/%s", json_str_or_empty(claim_ref, "namespace"),
                 json_str_or_empty(claim_ref, "name"));
    wake_locked(*place);
    pthread_mutex_unlock(&k->lock);
}

/* Its volumes may have gone while this node was away. */
static void wake_for_disk(struct replication *k)
{
    json_auto_t *shelves = blob_shelves(k->blobs, ""), *notes = kept_notes(k->root, NULL);
    mem_auto char *backups = mem_printf("%s/" LOCAL_FROM_BACKUP, k->root);
    const char *path;
    json_t *note;
    json_object_update_new(notes, kept_notes(backups, NULL));
    for (size_t i = 0; i < json_array_size(shelves); i++) {
        const char *shelf = json_string_value(json_array_get(shelves, i));
        if (!strncmp(shelf, KEPT_SHELF, strlen(KEPT_SHELF)))
            wake(k, shelf + strlen(KEPT_SHELF), NULL);
        if (!strncmp(shelf, SNAPSHOT_SHELF, strlen(SNAPSHOT_SHELF)))
            snapshots_tidy(k);
    }
    json_object_foreach(notes, path, note) wake(k, json_str_or_empty(note, "volume"), NULL);
}

static bool is_known(struct replication *k, const char *name)
{
    pthread_mutex_lock(&k->lock);
    bool has = *place_of(k, name);
    pthread_mutex_unlock(&k->lock);
    return has;
}

static void on_volume(void *arg, enum client_event event, const json_t *volume)
{
    struct replication *k = arg;
    if (event == CLIENT_SYNCED)
        wake_for_disk(k);
    else
        mount_guard_wake(k->guard);
    if (storage_is_kept(volume) || retained_is(volume) || kube_annotation(volume, STORAGE_CONVERT) ||
        is_known(k, kube_name(volume)))
        wake(k, kube_name(volume), volume);
    if (local_volume_is_here(volume, k->node))
        reconciler_wake(k->snapshots);
}

static void on_volume_without_disk(void *arg, enum client_event event, const json_t *volume)
{
    (void)event;
    if (kept_is_managed(volume) || is_known(arg, kube_name(volume)))
        wake(arg, kube_name(volume), volume);
}

static void on_scrubbed(void *arg, const char *shelf)
{
    struct replication *k = arg;
    if (!strncmp(shelf, SNAPSHOT_SHELF, strlen(SNAPSHOT_SHELF))) {
        k->snapshots_suspect = true;
        reconciler_wake(k->snapshots);
        return;
    }
    pthread_mutex_lock(&k->lock);
    struct kept *kept = *place_of(k, shelf + strlen(KEPT_SHELF));
    if (kept) {
        kept->suspect = true;
        wake_locked(kept);
    }
    pthread_mutex_unlock(&k->lock);
}

static bool holds(void *arg, const char *volume)
{
    const struct replication *k = arg;
    return mount_guard_holds(k->guard, volume);
}

static bool is_in_use(void *k, const json_t *volume)
{
    return replication_in_use(k, volume, local_volume_path(volume));
}

struct local_volumes_copies replication_hooks(struct replication *k)
{
    return (struct local_volumes_copies){on_volume, snapshots_fill, holds, is_in_use, k};
}

static const struct {
    const char *name;
    peer_rpc_service_fn fn;
    bool without_disk;
} services[] = {
    {KEPT_SERVICE, kept_serve, false},
    {AGENT_REPLICAS_BLOBS, kept_serve_agent_blobs, false},
    {AGENT_REPLICAS_CHECK, kept_serve_agent_check, true},
    {REPLICATION_REPLICAS_SERVICE, split_brain_serve_replicas, false},
    {REPLICATION_CHANGES_SERVICE, split_brain_serve_changes, false},
    {REPLICATION_BASELINE_SERVICE, split_brain_serve_baseline, false},
    {REPLICATION_PACK_SERVICE, retained_serve_pack, false},
    {STORAGE_DIFF_SERVICE, retained_serve_diff, true},
    {REPLICATION_LISTING_SERVICE, retained_serve_listing, false},
};

struct replication *replication_start(const struct replication_options *options)
{
    static const struct reconcile_source volumes[] = {{&keep_volumes, .fn = on_volume_without_disk}, {0}};
    bool has_disk = options->role != REPLICATION_DISKLESS_SERVER;
    int at_once = options->role == REPLICATION_AGENT ? AGENT_VOLUMES_AT_ONCE_MAX : VOLUMES_AT_ONCE_MAX;
    struct replication *k = mem_alloc(sizeof(*k));
    *k = (struct replication){.watcher = options->client,
                              .client = client_as(options->client, REPLICATION_ACCOUNT),
                              .retention = client_as(options->client, REPLICATION_RETENTION_ACCOUNT),
                              .failover = client_as(options->client, REPLICATION_FAILOVER_ACCOUNT),
                              .cluster = options->cluster,
                              .role = options->role,
                              .neighbours = options->neighbours,
                              .blobs = options->blobs,
                              .data_dir = mem_strdup(options->data_dir),
                              .root = mem_printf("%s/storage", options->data_dir),
                              .node = mem_strdup(options->node_name),
                              .pool = task_pool_new("scrubber"),
                              .busy = json_object(),
                              .snapshots_suspect = true};
    k->events = event_recorder_new(k->client, REPLICATION_ACCOUNT, k->node);
    pthread_mutex_init(&k->lock, NULL);
    pthread_cond_init(&k->turn_ended, NULL);
    k->reconciler = reconciler_new(
        &(struct reconciler_options){"replication", k->client, k->watcher, .arg = k, .sync = sync_volume,
                                     .gate = GATE_LOCAL, .keys_max = at_once, .resident = true});
    k->snapshots = reconciler_new(&(struct reconciler_options){"snapshots", k->watcher, .arg = k,
                                                               .pass = snapshots_run, .gate = GATE_LOCAL});
    static const char *const shelves[] = {KEPT_SHELF, SNAPSHOT_SHELF, NULL};
    k->scrubber = blob_scrubber_new(k->blobs, k->pool, shelves, on_scrubbed, k);
    k->guard = mount_guard_new(k);
    mount_guard_start(k->guard);
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        if (has_disk || services[i].without_disk)
            peer_rpc_serve(k->neighbours, services[i].name, services[i].fn, k);
    if (!has_disk)
        reconciler_watch(k->reconciler, volumes);
    return k;
}

void replication_interrupt(struct replication *k)
{
    if (k)
        k->stopping = true;
}

void replication_stop(struct replication *k)
{
    if (!k)
        return;
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_withdraw(k->neighbours, services[i].name);
    pool_stop(k->pool);
    mount_guard_stop(k->guard);
    reconciler_stop(k->snapshots);
    reconciler_stop(k->reconciler);
    for (struct kept *next; k->volumes; k->volumes = next) {
        next = k->volumes->next;
        release(k->volumes);
    }
    mount_guard_free(k->guard);
    reconciler_free(k->snapshots);
    reconciler_free(k->reconciler);
    pool_free(k->pool);
    blob_scrubber_free(k->scrubber);
    event_recorder_free(k->events);
    pthread_mutex_destroy(&k->lock);
    pthread_cond_destroy(&k->turn_ended);
    json_decref(k->busy);
    json_decref(k->snapshots_wanted);
    free(k->data_dir);
    free(k->root);
    free(k->node);
    free(k);
}
