/*
 * Protects mounted volumes from deletion by a merge, as mount_guard_plan.h decides. One task maintains the
 * records, in <data-dir>/mounted-volumes, and retains volumes. A single-node cluster records nothing. An
 * agent records only its local volumes, and judges them by what its server says.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/tree_remove.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/merge_gate.h"
#include "helpers/node_features.h"
#include "replication/mount_guard_plan.h"
#include "replication/retained_plan.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define RETRY_MIN_US (REPLICATION_SECOND / 10)
#define RETRY_MERGE_US REPLICATION_SECOND
#define RETRY_MAX_US (30 * REPLICATION_SECOND)
#define POLL_US (REPLICATION_SECOND / 2)

struct mount_guard {
    struct reconciler *reconciler;
    struct replication *keep;
    char *dir;
    pthread_mutex_t lock;
    json_t *records;   /* by volume; the pass changes it under the lock, and replaces records as a whole */
    int64_t judged_us; /* under the lock: the return of a member whose merge all records were judged after */
    json_t *seen; /* under the lock: the claims of the pods that the watch has shown since the last pass */
    int64_t retry_us;
    atomic_bool woken; /* since the last pass began */
};

/* One pass. */
struct round {
    struct mount_guard *guard;
    struct replication *keep;
    struct replication_members members;
    json_t *used; /* by name, the volumes whose claims the pods of this node have */
    bool after_merge;
    bool asked, merged; /* whether all members were found merged in this pass */
    bool again;
};

/* ---- records ---- */

static void load_records(struct mount_guard *g)
{
    DIR *dir = opendir(g->dir);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *path = mem_printf("%s/%s", g->dir, entry->d_name);
        buf_auto struct buf text = BUF_INIT;
        json_auto_t *record =
            file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
        if (!strcmp(kube_name(json_at(record, "volume")), entry->d_name))
            json_object_set(g->records, entry->d_name, record);
    }
    if (dir)
        closedir(dir);
}

/* It counts even if the disk is full. */
static void put_record(struct mount_guard *g, const json_t *volume, const json_t *namespace_uid,
                       enum mount_guard_state state)
{
    json_auto_t *record = json_pack("{so sO* si}", "volume", mount_guard_copy_of(volume), "namespaceUID",
                                    namespace_uid, "state", (int)state);
    mem_auto char *path = mem_printf("%s/%s", g->dir, kube_name(volume));
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (json_equal(record, json_object_get(g->records, kube_name(volume))))
        return;
    json_dump_buf(&text, record);
    if (volume_make_dirs(g->dir, 0700, &err) || file_replace_durably(path, text.data, text.len, &err))
        log_warn("storage", "%s", err.message);
    pthread_mutex_lock(&g->lock);
    json_object_set_new(g->records, kube_name(volume), json_deep_copy(record));
    pthread_mutex_unlock(&g->lock);
}

static void drop_record(struct mount_guard *g, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", g->dir, name);
    unlink(path);
    pthread_mutex_lock(&g->lock);
    json_object_del(g->records, name);
    pthread_mutex_unlock(&g->lock);
}

static enum mount_guard_state state_of(const json_t *record)
{
    return (enum mount_guard_state)json_int_or(GUARD_INTACT, record, "state");
}

bool mount_guard_holds(struct mount_guard *g, const char *volume)
{
    struct replication_members members = replication_members(g->keep);
    pthread_mutex_lock(&g->lock);
    const json_t *record = json_object_get(g->records, volume);
    bool holds = record && (state_of(record) == GUARD_SUSPECT ||
                            (state_of(record) == GUARD_INTACT && g->judged_us != members.last_return_us));
    pthread_mutex_unlock(&g->lock);
    return holds;
}

json_t *mount_guard_namespace_uid(struct mount_guard *g, const char *volume)
{
    pthread_mutex_lock(&g->lock);
    json_t *uid = json_deep_copy(json_at(g->records, volume, "namespaceUID"));
    pthread_mutex_unlock(&g->lock);
    return uid;
}

/* ---- what is mounted ---- */

static bool is_local(const json_t *volume)
{
    return storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY));
}

/* A namespace that was made during the partition may be merged with one of its name. */
static int record_use(struct round *r, const json_t *volume, struct err *err)
{
    const json_t *record = json_object_get(r->guard->records, kube_name(volume));
    const json_t *ref = json_at(volume, "spec", "claimRef");
    json_auto_t *namespace = NULL;
    bool same_claim = json_equal(json_at(record, "volume", "spec", "claimRef", "uid"), json_at(ref, "uid"));
    if (record && (state_of(record) == GUARD_SUSPECT || r->after_merge))
        return 0;
    if (same_claim && (state_of(record) == GUARD_RELEASED ||
                       retained_is(json_at(record, "volume")) == retained_is(volume))) {
        put_record(r->guard, volume, json_at(record, "namespaceUID"), state_of(record));
        return 0;
    }
    if (replication_get(r->keep, &kube_namespaces, NULL, json_str_or_empty(ref, "namespace"), &namespace,
                        err))
        return err->code;
    bool shared = namespace && !client_created_on_this_side(r->keep->watcher, namespace);
    put_record(r->guard, volume, shared ? json_at(namespace, "metadata", "uid") : NULL, GUARD_INTACT);
    return 0;
}

/* Adds the keys of the claims of a pod that has not ended. */
static void add_claims(json_t *keys, const json_t *pod, bool running)
{
    json_t *entry;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, entry)
    {
        bool own;
        mem_auto char *claim = kube_pod_terminal(pod) ? NULL : storage_pod_claim(pod, entry, &own);
        mem_auto char *key = claim ? mem_printf("%s/%s", kube_namespace(pod), claim) : NULL;
        if (key)
            json_object_set_new(keys, key, json_boolean(running));
    }
}

static int note_claim(struct round *r, const char *key, bool running, struct err *err)
{
    mem_auto char *parts = mem_strdup(key);
    const char *namespace, *name;
    kube_key_split(parts, &namespace, &name);
    json_auto_t *claim = NULL, *volume = NULL;
    if (replication_get(r->keep, &keep_claims, namespace, name, &claim, err))
        return err->code;
    const char *bound = json_str_or_empty(claim, "spec", "volumeName");
    if (*bound && replication_get(r->keep, &keep_volumes, NULL, bound, &volume, err))
        return err->code;
    if (!volume || strcmp(json_str_or_empty(volume, "spec", "claimRef", "uid"), kube_uid(claim)) != 0)
        return 0;
    if (running)
        json_object_set_new(r->used, bound, json_true());
    bool guarded =
        is_local(volume) ? local_volume_is_here(volume, r->keep->node) : r->keep->role != REPLICATION_AGENT;
    return guarded && !kube_deleting(claim) ? record_use(r, volume, err) : 0;
}

/* A pod may have come and gone while a pass waited for another node. */
static int note_pods(struct round *r, struct err *err)
{
    struct mount_guard *g = r->guard;
    mem_auto char *here = mem_printf("spec.nodeName=%s", r->keep->node);
    json_auto_t *pods = NULL;
    json_t *pod, *running;
    const char *key;
    size_t i;
    if (client_list(r->keep->client, &kube_pods, NULL, NULL, here, &pods, err))
        return err->code;
    pthread_mutex_lock(&g->lock);
    json_auto_t *claims = g->seen;
    g->seen = json_object();
    pthread_mutex_unlock(&g->lock);
    json_array_foreach(pods, i, pod) add_claims(claims, pod, true);
    int rc = 0;
    json_object_foreach(claims, key, running)
    {
        struct err why;
        int failed = note_claim(r, key, json_is_true(running), &why);
        if (failed && failed != ERR_FORBIDDEN) /* an agent reads only the claims that it needs */
            rc = (*err = why).code;
    }
    return rc;
}

/* ---- retaining ---- */

static json_t *reason_to_retain(const struct round *r, const struct mount_guard_view *v, const json_t *record)
{
    bool rebound = v->claim && !kube_deleting(v->claim) && !mount_guard_claim_is_intact(v);
    json_t *why = retained_record_new(r->keep, rebound ? RETAINED_CLAIM_REBOUND : RETAINED_CLAIM_DELETED);
    if (json_at(record, "namespaceUID"))
        json_object_set_new(why, "namespaceUID", json_deep_copy(json_at(record, "namespaceUID")));
    return why;
}

/* An agent may not choose the name of a volume, so the directory becomes one like a replica that is set
 * aside. The record goes with the old path. */
static int retain_under_new_name(struct round *r, const struct mount_guard_view *v, const json_t *record,
                                 struct err *err)
{
    const char *path = local_volume_path(v->recorded);
    json_auto_t *why = reason_to_retain(r, v, record), *note = kept_note(v->recorded, NULL, true);
    json_auto_t *volume = retained_replica(path, note, why);
    r->again = true;
    if (replication_in_use(r->keep, v->recorded, path))
        return 0;
    int rc = retained_check_movable(v->recorded, err)
                 ?: client_create(r->keep->client, &keep_volumes, NULL, volume, NULL, err);
    if (rc && rc != ERR_EXISTS)
        return rc;
    if (tree_rename(path, local_volume_path(volume), 0) != 0)
        return err_set_errno(err, "rename %s", path);
    mem_auto char *parent = local_volume_parent(volume);
    flow_sync(parent);
    retained_announce(r->keep, volume);
    return 0;
}

/* An object that is being deleted goes without its data, and is then created again. */
static int retain(struct round *r, const struct mount_guard_view *v, const json_t *record, struct err *err)
{
    struct replication *k = r->keep;
    json_auto_t *volume = json_deep_copy(v->volume ?: v->recorded), *written = NULL;
    bool repairs = !v->volume && mount_guard_claim_is_intact(v);
    if (!repairs) {
        json_auto_t *why = reason_to_retain(r, v, record);
        if (!json_at(volume, "spec", "claimRef"))
            json_object_set_new(json_object_get(volume, "spec"), "claimRef",
                                json_deep_copy(json_at(v->recorded, "spec", "claimRef")));
        json_object_del(json_at(volume, "metadata", "annotations"), STORAGE_MOUNTED_APART);
        retained_mark(volume, why, kube_name(volume));
    }
    int rc = v->volume ? client_update(k->client, &keep_volumes, NULL, volume, &written, err)
                       : client_create(k->client, &keep_volumes, NULL, volume, &written, err);
    if (rc == ERR_FORBIDDEN && !v->volume && k->role == REPLICATION_AGENT)
        return retain_under_new_name(r, v, record, err);
    if (rc)
        return rc;
    if (!kube_deleting(written))
        put_record(r->guard, written, json_at(record, "namespaceUID"), GUARD_INTACT);
    if (!repairs)
        retained_announce(k, written);
    return 0;
}

static bool awaits_removal(const json_t *volume)
{
    return kube_deleting(volume) && retained_is(volume) &&
           !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Retain");
}

/* A driver's provisioner does not ask this node before it deletes a volume, so the binder has to wait. */
static int mark_apart(struct round *r, const json_t *volume, bool apart, struct err *err)
{
    const char *marked = kube_annotation(volume, STORAGE_MOUNTED_APART);
    if (!volume || is_local(volume) ||
        (apart ? marked != NULL : !marked || strcmp(marked, r->keep->node) != 0) ||
        (apart && strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete") != 0))
        return 0;
    json_auto_t *changed = json_deep_copy(volume);
    json_t *annotations = json_object_ensure(json_object_get(changed, "metadata"), "annotations");
    if (apart)
        json_set_str(annotations, STORAGE_MOUNTED_APART, r->keep->node);
    else
        json_object_del(annotations, STORAGE_MOUNTED_APART);
    return client_update(r->keep->client, &keep_volumes, NULL, changed, NULL, err);
}

/* ---- judging ---- */

/* Whether no member can have a deletion that was made without knowing of the volume's last use. */
static bool is_known_to_all(struct round *r)
{
    if (r->members.unreachable)
        return false;
    if (!r->asked) {
        r->merged = merge_gate_is_open(r->keep->watcher, GATE_DESTROY, GATE_ALL);
        struct replication_members now = replication_members(r->keep);
        r->merged &= !now.unreachable && now.last_return_us == r->members.last_return_us;
    }
    r->asked = true;
    r->again |= !r->merged;
    return r->merged;
}

/* A pod whose object is gone may run on. */
static bool is_in_use(struct round *r, const json_t *recorded)
{
    if (json_object_get(r->used, kube_name(recorded)))
        return true;
    bool mounted = is_local(recorded) && replication_in_use(r->keep, recorded, local_volume_path(recorded));
    r->again |= mounted;
    return mounted;
}

static int act(struct round *r, const struct mount_guard_view *v, const json_t *record, struct err *err)
{
    const json_t *namespace_uid = json_at(record, "namespaceUID");
    enum mount_guard_state state = mount_guard_decide(v);
    bool elsewhere = v->volume && is_local(v->volume) && !local_volume_is_here(v->volume, r->keep->node);
    bool follows =
        state == GUARD_INTACT && retained_is(v->recorded) && !elsewhere; /* it may have got a claim */
    put_record(r->guard, follows ? v->volume : v->recorded, namespace_uid, state);
    if (state == GUARD_SUSPECT) /* a replica that the volume does not name is for kept_stray.c */
        return mount_guard_is_lost(v) && !elsewhere && !awaits_removal(v->volume) ? retain(r, v, record, err)
                                                                                  : 0;
    int rc = mark_apart(r, v->volume, state == GUARD_INTACT && r->members.unreachable, err);
    if (!rc && !is_in_use(r, v->recorded) && (state == GUARD_RELEASED || is_known_to_all(r)))
        drop_record(r->guard, kube_name(v->recorded));
    return rc;
}

static int judge(struct round *r, const json_t *record, struct err *err)
{
    struct replication *k = r->keep;
    const json_t *recorded = json_at(record, "volume"), *ref = json_at(recorded, "spec", "claimRef");
    json_auto_t *volume = NULL, *claim = NULL, *namespace = NULL;
    struct mount_guard_view v = {
        .state = state_of(record), .recorded = recorded, .after_merge = r->after_merge};
    if (is_local(recorded) &&
        faccessat(AT_FDCWD, local_volume_path(recorded), F_OK, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT) {
        if (!json_object_get(r->used, kube_name(recorded)) || v.state != GUARD_INTACT)
            drop_record(r->guard, kube_name(recorded));
        return 0;
    }
    int rc = replication_get(k, &keep_volumes, NULL, kube_name(recorded), &volume, err);
    if (k->role == REPLICATION_AGENT &&
        (rc == ERR_FORBIDDEN || (volume && !local_volume_is_here(volume, k->node)))) {
        drop_record(r->guard, kube_name(recorded)); /* it has moved, and kept_stray.c has the directory */
        return 0;
    }
    if (rc)
        return rc;
    rc = replication_get(k, &keep_claims, json_str_or_empty(ref, "namespace"), json_str_or_empty(ref, "name"),
                         &claim, err);
    if (rc && rc != ERR_FORBIDDEN) /* then no volume of this agent refers to the claim */
        return rc;
    if (claim && replication_get(k, &kube_namespaces, NULL, kube_namespace(claim), &namespace, err))
        return err->code;
    v.volume = volume;
    v.claim = claim;
    v.namespace_goes = kube_deleting(namespace);
    if (claim && (v.after_merge || v.state == GUARD_SUSPECT) &&
        mount_guard_cascades(k, claim, &v.cascades, err))
        return err->code;
    if (replication_members(k).last_return_us != r->members.last_return_us)
        return err_set(err, ERR_CONFLICT, "another node has returned");
    return act(r, &v, record, err);
}

static int judge_all(struct round *r, struct err *err)
{
    struct mount_guard *g = r->guard;
    json_auto_t *records = json_deep_copy(g->records);
    const char *name;
    json_t *record;
    int rc = 0;
    if (!json_object_size(records))
        return 0;
    bool merged = !r->after_merge || merge_gate_is_open(r->keep->watcher, GATE_DESTROY, GATE_ALL);
    r->again |= !merged;
    if (!merged && clock_mono_us() < r->members.last_return_us + REPLICATION_MERGE_MAX_US)
        return 0;
    json_object_foreach(records, name, record) rc = judge(r, record, err) ?: rc;
    pthread_mutex_lock(&g->lock);
    if (merged && !rc)
        g->judged_us = r->members.last_return_us;
    pthread_mutex_unlock(&g->lock);
    return rc;
}

/* ---- the pass ---- */

void mount_guard_wake(struct mount_guard *g)
{
    atomic_store(&g->woken, true);
    if (g->keep->role != REPLICATION_DISKLESS_SERVER)
        reconciler_wake(g->reconciler);
}

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct mount_guard *g = arg;
    (void)event;
    if (!needs_volumes(pod))
        return;
    pthread_mutex_lock(&g->lock);
    if (!kube_deleting(pod))
        add_claims(g->seen, pod, false);
    pthread_mutex_unlock(&g->lock);
    mount_guard_wake(g);
}

static void on_claim(void *arg, enum client_event event, const json_t *claim)
{
    (void)event;
    (void)claim;
    mount_guard_wake(arg);
}

/* No event announces that the changes of an unreachable member have come through a third node. */
static int64_t next_poll(const struct round *r)
{
    bool polls = r->keep->role == REPLICATION_SERVER && r->members.unreachable;
    return polls && json_object_size(r->guard->records) ? POLL_US : RECONCILE_NEVER;
}

static int64_t run(void *arg)
{
    static const struct reconcile_source sources[] = {
        {&kube_pods, on_pod, .node_field = "spec.nodeName"}, {&keep_claims, .fn = on_claim}, {0}};
    struct mount_guard *g = arg;
    struct replication *k = g->keep;
    replication_follow_members(k);
    bool woken = atomic_exchange(&g->woken, false);
    json_auto_t *used = json_object();
    struct round r = {.guard = g, .keep = k, .members = replication_members(k), .used = used};
    struct err err = {0};
    if (k->stopping || r.members.offline || (!r.members.others && !json_object_size(g->records)))
        return RECONCILE_NEVER;
    reconciler_watch(g->reconciler, sources);
    r.after_merge = g->judged_us != r.members.last_return_us;
    if (!woken && !r.after_merge && !g->retry_us)
        return next_poll(&r);
    int rc = note_pods(&r, &err) ?: judge_all(&r, &err);
    if (rc && rc != ERR_CONFLICT && g->retry_us > RETRY_MERGE_US && !k->stopping)
        log_warn("storage", "cannot check the mounted volumes: %s", err.message);
    bool merging = r.after_merge && clock_mono_us() < r.members.last_return_us + REPLICATION_MERGE_MAX_US;
    g->retry_us = rc || r.again
                      ? worker_backoff(g->retry_us, RETRY_MIN_US, merging ? 2 * RETRY_MIN_US : RETRY_MAX_US)
                      : 0;
    return g->retry_us ?: next_poll(&r);
}

struct mount_guard *mount_guard_new(struct replication *k)
{
    struct mount_guard *g = mem_alloc(sizeof(*g));
    *g = (struct mount_guard){.keep = k,
                              .dir = mem_printf("%s/mounted-volumes", k->data_dir),
                              .records = json_object(),
                              .seen = json_object(),
                              .judged_us = -1};
    pthread_mutex_init(&g->lock, NULL);
    g->reconciler = reconciler_new(
        &(struct reconciler_options){"mount-guard", k->watcher, .node_name = k->node, .arg = g, .pass = run});
    load_records(g);
    return g;
}

void mount_guard_start(struct mount_guard *g)
{
    if (json_object_size(g->records))
        mount_guard_wake(g);
}

void mount_guard_stop(struct mount_guard *g)
{
    reconciler_stop(g->reconciler);
}

void mount_guard_free(struct mount_guard *g)
{
    reconciler_free(g->reconciler);
    pthread_mutex_destroy(&g->lock);
    json_decref(g->records);
    json_decref(g->seen);
    free(g->dir);
    free(g);
}
