/*
 * See manifest.h. For a fully applied file, only its stamp (inode and timestamp) is kept. Rejected objects
 * are retried, because their namespace, kind or webhook may not exist yet.
 *
 * Two nodes that create an object at the same time, or on two sides of a partition, do not see each other's
 * mark (plan.h). So all files are checked again shortly after that may have happened, and then only the
 * winning version is applied. Every server does the same when a file changes or goes, for another may
 * be the one that counts now. A mark is trusted only until its node says that the file has ceased to define
 * the object.
 */
#include "manifest/manifest.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/event.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "manifest/directory.h"
#include "manifest/manifest_failures.h"
#include "manifest/plan.h"
#include "pack/flow.h"
#include "quarantine/quarantine.h"
#include "reconcile/reconciler.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <unistd.h>

#define QUIET_US INT64_C(200000) /* for so long nothing is written before a file is read */
#define RETRY_MIN_US INT64_C(200000)
#define REVIEW_US INT64_C(15000000)
#define SCAN_US INT64_C(20000000) /* inotify misses a switched link, a mount, and another host's writes */
#define INDEX_SERVICE "manifest-index"
#define REVIEW_SERVICE "manifest-review"
#define RPC_PATIENCE_S 10
#define CHANGES (IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE)

struct manifests {
    struct manifests_options options;
    struct client *client;
    char *dir, *node;
    atomic_bool wants_review, wants_review_now;
    int inotify_fd;
    struct reconciler *reconciler; /* all below is its own */
    struct event_recorder *events; /* made when there is something to tell */
    json_t *files;                 /* name: {"stamp", "left": objects, "lost", "told": {message: true}} */
    int64_t retry_us, review_at_us, quiet_at_us;

    /* Of the present pass. */
    json_t *files_before;
    json_t *indexes; /* "NODE/FILE": its index; null: unknown */
    bool reviews;
    bool again; /* it leaves objects that are to be retried */
};

static struct event_recorder *events(struct manifests *m)
{
    m->events = m->events ?: event_recorder_new(m->client, "manifests", m->node);
    return m->events;
}

static bool is_disabled(const struct manifests *m, const char *file)
{
    for (size_t i = 0; i < json_array_size(m->options.disabled); i++)
        if (manifest_has_name(file, json_string_value(json_array_get(m->options.disabled, i))))
            return true;
    return false;
}

static json_t *own_index(const struct manifests *m, const char *file)
{
    return is_disabled(m, file) ? json_object() : manifest_read_index(m->dir, file);
}

/* ---- objects ---- */

static void tell_conflict(struct manifests *m, const json_t *object, const json_t *newer, const json_t *older)
{
    mem_auto char *text =
        mem_printf("%s of node %s is applied, because it is newer than %s of node %s, which differs",
                   json_str_or_empty(newer, "file"), json_str_or_empty(newer, "node"),
                   json_str_or_empty(older, "file"), json_str_or_empty(older, "node"));
    log_warn("manifests", "%s %s: %s", json_str_or_empty(object, "kind"), kube_name(object), text);
    event_record(events(m), object, EVENT_WARNING, "ManifestConflict", "%s", text);
}

/* NULL: unknown. An earlier release does not answer. */
static json_t *fetch_index(struct manifests *m, const char *node, const char *file)
{
    json_auto_t *question = json_pack("{ss}", "file", file), *answer = NULL;
    struct err err;
    if (!strcmp(node, m->node))
        return own_index(m, file);
    enum client_liveness liveness = client_liveness(m->client, node);
    if (liveness == CLIENT_LIVENESS_UNKNOWN) /* it was removed */
        return json_object();
    if (liveness == CLIENT_LIVE && m->options.rpc) {
        int rc =
            peer_rpc_ask_json(m->options.rpc, node, INDEX_SERVICE, question, RPC_PATIENCE_S, &answer, &err);
        if (rc && rc != ERR_METHOD)
            m->wants_review = true;
    }
    return json_incref(json_at(answer, "objects"));
}

static bool mark_is_outdated(struct manifests *m, const json_t *mark, const json_t *live)
{
    const char *node = json_str_or_empty(mark, "node"), *file = json_str_or_empty(mark, "file");
    mem_auto char *key = mem_printf("%s/%s", node, file);
    if (!json_object_get(m->indexes, key))
        json_object_set_new(m->indexes, key, fetch_index(m, node, file) ?: json_null());
    const json_t *index = json_object_get(m->indexes, key);
    return json_is_object(index) && !manifest_index_has(index, live);
}

/* An object of a file, and what the cluster has of it. */
struct comparison {
    const struct kind_set *kinds;
    const struct schema_kind *kind;
    const char *namespace;
    json_t *live, *ours, *theirs; /* the stored object, and the marks */
    enum manifest_verdict verdict;
};

static void comparison_free(struct comparison *c)
{
    kind_set_release(c->kinds);
    json_decref(c->live);
    json_decref(c->ours);
    json_decref(c->theirs);
}
#define comparison_auto __attribute__((cleanup(comparison_free)))

static int compare(struct comparison *c, struct manifests *m, const json_t *object, struct err *err)
{
    const char *api_version = json_str(object, "apiVersion");
    c->kinds = client_kinds(m->client);
    c->kind = kind_set_by_api_version(c->kinds, api_version, json_str(object, "kind"));
    if (!c->kind)
        return err_set(err, ERR_UNAVAILABLE, "there is no such kind in %s", api_version);
    const struct schema_kind *stored = c->kind->stored ?: c->kind;
    const struct client_resource resource = {stored->group, stored->version, stored->plural};
    c->namespace = !c->kind->namespaced ? NULL : *kube_namespace(object) ? kube_namespace(object) : "default";
    int rc = client_get(m->client, &resource, c->namespace, kube_name(object), &c->live, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (kube_deleting(c->live))
        return err_set(err, ERR_UNAVAILABLE, "an object of that name is still being deleted");
    c->ours = manifest_mark(object);
    c->theirs = manifest_mark(c->live);
    c->verdict = manifest_judge(c->ours, c->theirs);
    if (c->verdict != MANIFEST_APPLIES && mark_is_outdated(m, c->theirs, c->live))
        c->verdict = MANIFEST_TAKES_OVER;
    return 0;
}

static struct client_request request_for(const struct comparison *c, enum client_verb verb,
                                         const json_t *body)
{
    return (struct client_request){.verb = verb,
                                   .resource = {c->kind->group, c->kind->version, c->kind->plural},
                                   .namespace = c->namespace,
                                   .name = verb == CLIENT_CREATE ? NULL : kube_name(c->live),
                                   .body = body,
                                   .field_manager = "manifests"};
}

/* Deletes the stored object if the new one could be created, which the retry then does: ERR_CONFLICT. Its
 * pods end first. The UID makes it happen once, whichever nodes have the file. */
static int replace(struct manifests *m, const struct comparison *c, const json_t *object, struct err *err)
{
    struct partition_view side;
    client_partition(m->client, c->namespace, &side);
    if (side.reachable < side.members && !side.majority)
        return err_set(err, ERR_UNAVAILABLE,
                       "it has to be replaced, which waits for a majority of the servers");
    json_auto_t *trial = manifest_request(object, NULL, c->verdict, true);
    json_auto_t *options =
        json_pack("{ss s{ss}}", "propagationPolicy", "Foreground", "preconditions", "uid", kube_uid(c->live));
    json_object_del(json_at(trial, "metadata"), "name");
    json_set_str(json_at(trial, "metadata"), "generateName", "trial-");
    struct client_request create = request_for(c, CLIENT_CREATE, trial),
                          delete = request_for(c, CLIENT_DELETE, options);
    create.dry_run = true;
    int rc = client_do(m->client, &create, NULL, err) ?: client_do(m->client, &delete, NULL, err);
    if (rc)
        return rc;
    log_info("manifests", "%s %s is replaced, because it cannot be changed", c->kind->kind,
             kube_name(object));
    return err_set(err, ERR_CONFLICT, "it is being replaced");
}

/* Fails if the stored object is no longer the one that was compared. */
static int write_object(struct manifests *m, const struct comparison *c, const json_t *object,
                        struct err *err)
{
    json_auto_t *body = manifest_request(object, c->live, c->verdict, c->kind->namespaced);
    struct client_request request = request_for(c, CLIENT_PATCH, body);
    request.name = kube_name(object);
    request.patch = CLIENT_PATCH_APPLY;
    request.force = true;
    int rc = client_do(m->client, &request, NULL, err);
    if (rc == ERR_INVALID && manifest_may_replace(object, c->live))
        return replace(m, c, object, err);
    if (!rc && c->verdict == MANIFEST_WINS)
        tell_conflict(m, c->live, c->ours, c->theirs);
    if (!rc && !c->live)
        m->wants_review = true;
    return rc;
}

/* *lost: a newer file defines it differently. */
static int apply(struct manifests *m, const json_t *object, bool *lost, struct err *err)
{
    comparison_auto struct comparison c = {0};
    int rc = compare(&c, m, object, err);
    if (rc)
        return rc;
    *lost = c.verdict == MANIFEST_LOSES;
    if (!*lost)
        return write_object(m, &c, object, err);
    tell_conflict(m, c.live, c.theirs, c.ours);
    return 0;
}

/* Deletes an object of a disabled file, if that file has applied it and no other server still does. */
static int withdraw(struct manifests *m, const char *name, const json_t *object, struct err *err)
{
    comparison_auto struct comparison c = {0};
    int rc = compare(&c, m, object, err);
    if (rc)
        return !c.kind || kube_deleting(c.live) ? 0 : rc;
    if (strcmp(json_str_or_empty(c.theirs, "file"), name) != 0 || !mark_is_outdated(m, c.theirs, c.live))
        return 0;
    if (!manifest_may_delete(c.live)) {
        log_warn("manifests",
                 "%s %s stays, because it may hold or protect data; `katena manifest delete %s` deletes it",
                 c.kind->kind, kube_name(object), name);
        return 0;
    }
    json_auto_t *options =
        json_pack("{ss s{ss}}", "propagationPolicy", "Background", "preconditions", "uid", kube_uid(c.live));
    const struct client_request request = request_for(&c, CLIENT_DELETE, options);
    rc = client_do(m->client, &request, NULL, err);
    if (!rc)
        log_info("manifests", "%s %s of %s is deleted", c.kind->kind, kube_name(object), name);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* ---- files ---- */

/* Each once for a version of the file. */
static void tell_failure(struct manifests *m, const char *name, json_t *file, const char *message)
{
    json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", m->node, "uid", m->node);
    json_t *failure = json_object_ensure(file, "failure");
    json_set_int(failure, "since", json_int_or(clock_mono_us(), failure, "since"));
    json_object_set_new(failure, "message", json_string_nocheck(message));
    if (json_at(file, "told", message))
        return;
    json_object_set_new_nocheck(json_object_ensure(file, "told"), message, json_true());
    log_error("manifests", "%s: %s", name, message);
    event_record_kind(events(m), "v1", "Node", node, EVENT_WARNING, "ApplyManifestFailed", "%s: %s", name,
                      message);
}

static void tell_refusal(struct manifests *m, const char *name, json_t *file, const json_t *object,
                         struct err *err)
{
    err_wrap(err, "%s %s", json_str(object, "kind"), kube_name(object));
    tell_failure(m, name, file, err->message);
}

static void apply_left(struct manifests *m, const char *name, json_t *file)
{
    json_t *left = json_at(file, "left");
    struct err err;
    if (!json_array_size(left))
        return;
    for (size_t i = 0; i < json_array_size(left) && !*reconciler_stopping(m->reconciler);) {
        const json_t *object = json_array_get(left, i);
        bool lost = false;
        int rc = is_disabled(m, name) ? withdraw(m, name, object, &err) : apply(m, object, &lost, &err);
        if (rc && rc != ERR_CONFLICT)
            tell_refusal(m, name, file, object, &err);
        json_set_int(file, "lost", json_int_or(0, file, "lost") + lost);
        if (rc)
            i++;
        else
            json_array_remove(left, i);
    }
    long long lost = json_int_or(0, file, "lost");
    if (json_array_size(left)) {
        m->again = true;
        return;
    }
    json_object_del(file, "failure");
    if (lost)
        log_warn("manifests", "%s: newer files override %lld of its objects", name, lost);
    else
        log_info("manifests", "%s is %s", name, is_disabled(m, name) ? "disabled" : "applied");
}

static bool is_left(const json_t *file, const json_t *object)
{
    const json_t *left = json_at(file, "left");
    for (size_t i = 0; i < json_array_size(left); i++)
        if (json_equal(json_array_get(left, i), object))
            return true;
    return false;
}

/* Writes at once, and leaves only an object that still exists for a retry: `katena manifest delete` removes
 * the file first, and what it then deletes must not be created again. */
static void take_over(struct manifests *m, const struct comparison *c, const char *name, json_t *file,
                      json_t *object)
{
    comparison_auto struct comparison now = {0};
    struct err err;
    if (!write_object(m, c, object, &err))
        log_info("manifests", "%s counts for %s %s now", name, c->kind->kind, kube_name(object));
    else if (manifest_may_replace(object, c->live) || (!compare(&now, m, object, &err) && now.live))
        json_array_append(json_at(file, "left"), object);
}

/* Finds the objects that have the mark of another file, and for which this one counts now. It takes the mark
 * also if the text is the same, or an older file with another text could win against that mark. */
static void review_file(struct manifests *m, const struct manifest_entry *entry, json_t *file)
{
    struct err err;
    json_auto_t *objects = manifest_read(entry, m->node, &err);
    json_int_t lost = 0;
    for (size_t i = 0; i < json_array_size(objects) && !*reconciler_stopping(m->reconciler); i++) {
        json_t *object = json_array_get(objects, i);
        comparison_auto struct comparison c = {0};
        if (compare(&c, m, object, &err) || is_left(file, object))
            continue;
        lost += c.verdict == MANIFEST_LOSES;
        if (c.verdict == MANIFEST_TAKES_OVER || manifest_supersedes(c.ours, c.theirs))
            take_over(m, &c, entry->name, file, object);
    }
    json_set_int(file, "lost", lost);
}

/* The record of a file in this pass. *known: its stamp is that of the pass before. Takes the stamp over. */
static json_t *note_file(struct manifests *m, const char *name, json_t *stamp, bool *known)
{
    json_t *before = json_object_get(m->files_before, name);
    *known = json_equal(json_at(before, "stamp"), stamp);
    json_t *file = *known ? json_incref(before) : json_pack("{sO}", "stamp", stamp);
    json_object_set_new_nocheck(m->files, name, file);
    json_decref(stamp);
    return file;
}

static void visit_manifest(struct manifests *m, const struct manifest_entry *entry)
{
    quarantine_auto struct quarantine_mark mark =
        quarantine_begin(&(struct quarantine_work){MANIFEST_COMPONENT, .key = entry->path});
    if (mark.refused)
        return;
    const struct stat *st = entry->st;
    bool known;
    json_t *file = note_file(m, entry->name,
                             json_sprintf("%llu %llu %lld.%ld", (unsigned long long)st->st_dev,
                                          (unsigned long long)st->st_ino, (long long)st->st_ctim.tv_sec,
                                          st->st_ctim.tv_nsec),
                             &known);
    if (!known) {
        struct err err;
        json_t *objects = manifest_read(entry, m->node, &err);
        if (!objects)
            tell_failure(m, entry->name, file, err.message);
        else if (!json_array_size(objects))
            log_warn("manifests", "%s has no objects", entry->name);
        json_object_set_new(file, "left", objects ?: json_array());
        m->retry_us = 0;
    } else if (m->reviews && !is_disabled(m, entry->name)) {
        review_file(m, entry, file);
    }
    apply_left(m, entry->name, file);
}

static void visit_skipped(struct manifests *m, const struct manifest_entry *entry)
{
    bool known;
    json_t *file = note_file(m, entry->name, json_string_nocheck(entry->reason), &known);
    if (entry->is_error)
        tell_failure(m, *entry->name ? entry->name : m->dir, file, entry->reason);
    else if (!known)
        log_info("manifests", "%s is skipped: %s", entry->name, entry->reason);
}

/* Files are watched themselves, too: they may be links to elsewhere. */
static bool visit(void *arg, const struct manifest_entry *entry)
{
    struct manifests *m = arg;
    if (entry->st)
        inotify_add_watch(m->inotify_fd, entry->path, CHANGES);
    if (!entry->st)
        visit_skipped(m, entry);
    else if (S_ISREG(entry->st->st_mode))
        visit_manifest(m, entry);
    return !*reconciler_stopping(m->reconciler);
}

/* Returns whether a manifest has changed or gone. */
static bool walk(struct manifests *m)
{
    json_auto_t *before = m->files, *indexes = json_object();
    const char *name;
    json_t *file;
    m->files = json_object();
    m->files_before = before;
    m->indexes = indexes;
    m->again = false;
    flow_auto_fd int lock = open(m->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock >= 0) /* a command that holds it has renamed its file already */
        flock(lock, LOCK_SH | LOCK_NB);
    manifest_walk(m->dir, visit, m);
    json_object_foreach(before, name, file)
    {
        if (json_at(file, "left") && json_object_get(m->files, name) != file)
            return true;
    }
    return false;
}

/* ---- other servers ---- */

static int serve_index(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const struct manifests *m = arg;
    json_auto_t *index = own_index(m, json_str_or_empty(question, "file"));
    json_auto_t *reply = json_pack("{sO*}", "objects", index);
    return peer_rpc_write_json(answer, reply, err);
}

static int serve_review(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct manifests *m = arg;
    (void)question;
    (void)answer;
    (void)err;
    m->wants_review_now = true;
    reconciler_wake(m->reconciler);
    return 0;
}

/* One that is not reached reviews its files when it is connected again. */
static void request_reviews(struct manifests *m)
{
    json_auto_t *servers = m->options.rpc ? m->options.servers(m->options.servers_arg) : NULL;
    json_auto_t *question = json_object();
    struct err err;
    m->wants_review_now = true;
    for (size_t i = 0; i < json_array_size(servers) && !*reconciler_stopping(m->reconciler); i++)
        peer_rpc_ask_json(m->options.rpc, json_string_value(json_array_get(servers, i)), REVIEW_SERVICE,
                          question, RPC_PATIENCE_S, NULL, &err);
}

/* ---- passes ---- */

static void publish_failures(const struct manifests *m)
{
    json_t *failures = json_object(), *file;
    const char *name;
    json_object_foreach(m->files, name, file)
    {
        if (json_at(file, "failure"))
            json_object_set_new_nocheck(failures, name, json_deep_copy(json_at(file, "failure")));
    }
    manifest_failures_set(failures);
}

static int64_t run_pass(void *arg)
{
    struct manifests *m = arg;
    char notices[4096];
    if (m->inotify_fd >= 0 && read(m->inotify_fd, notices, sizeof(notices)) > 0)
        m->quiet_at_us = clock_mono_us() + QUIET_US;
    int64_t now_us = clock_mono_us();
    if (now_us < m->quiet_at_us)
        return m->quiet_at_us - now_us;
    bool review_is_due = m->review_at_us && m->review_at_us <= now_us;
    m->reviews = atomic_exchange(&m->wants_review_now, false) || review_is_due;
    if (walk(m))
        request_reviews(m);
    publish_failures(m);
    now_us = clock_mono_us();
    if (atomic_exchange(&m->wants_review, false) && json_object_size(m->files))
        m->review_at_us = now_us + REVIEW_US;
    else if (review_is_due)
        m->review_at_us = 0;
    m->retry_us = m->again ? worker_backoff(m->retry_us, RETRY_MIN_US, SCAN_US) : 0;
    if (m->wants_review_now)
        return 0;
    return MIN(m->retry_us ?: SCAN_US, m->review_at_us ? m->review_at_us - now_us : SCAN_US);
}

static void on_members(void *arg)
{
    struct manifests *m = arg;
    m->wants_review = true;
    reconciler_wake(m->reconciler);
}

struct manifests *manifests_start(const struct manifests_options *options)
{
    struct manifests *m = mem_zalloc(sizeof(*m));
    m->options = *options;
    m->client = options->client;
    m->dir = mem_printf("%s/" MANIFEST_FOLDER, options->data_dir);
    m->node = mem_strdup(options->node_name);
    if (mkdir(m->dir, 0700) != 0 && errno != EEXIST)
        log_warn("manifests", "cannot create %s: %s", m->dir, strerror(errno));
    m->reconciler = reconciler_new(
        &(struct reconciler_options){"manifests", m->client, .arg = m, .pass = run_pass, .gate = GATE_ALL});
    m->inotify_fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    inotify_add_watch(m->inotify_fd, options->data_dir, IN_CREATE | IN_MOVED_TO); /* for a new folder */
    reconciler_set_fd(m->reconciler, m->inotify_fd);
    reconciler_follow_members(m->reconciler, on_members);
    if (options->rpc) {
        peer_rpc_serve(options->rpc, INDEX_SERVICE, serve_index, m);
        peer_rpc_serve(options->rpc, REVIEW_SERVICE, serve_review, m);
    }
    reconciler_wake(m->reconciler);
    return m;
}

void manifests_stop(struct manifests *m)
{
    if (!m)
        return;
    if (m->options.rpc) {
        peer_rpc_withdraw(m->options.rpc, INDEX_SERVICE);
        peer_rpc_withdraw(m->options.rpc, REVIEW_SERVICE);
    }
    reconciler_free(m->reconciler);
    manifest_failures_set(NULL);
    if (m->inotify_fd >= 0)
        close(m->inotify_fd);
    if (m->events)
        event_recorder_free(m->events);
    json_decref(m->files);
    free(m->dir);
    free(m->node);
    free(m);
}
