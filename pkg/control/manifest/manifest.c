/*
 * See manifest.h. For a fully applied file, only its stamp (inode and timestamp) is kept. Rejected objects
 * are retried, because their namespace, kind or webhook may not exist yet.
 *
 * Two nodes that create an object at the same time, or on two sides of a partition, do not see each other's
 * mark (plan.h). So all files are checked again shortly after that may have happened, and then only the
 * winning version is applied.
 */
#include "manifest/manifest.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "client/event.h"
#include "client/kube.h"
#include "codec/json.h"
#include "manifest/plan.h"
#include "quarantine/quarantine.h"

#include <errno.h>
#include <fts.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#define QUIET_US INT64_C(200000) /* for so long nothing is written before a file is read */
#define RETRY_MIN_US INT64_C(200000)
#define RETRY_MAX_US INT64_C(30000000)
#define REVIEW_US INT64_C(15000000)
#define FILE_MAX_MIB 32
#define CHANGES (IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE)

struct manifests {
    struct client *client;
    char *dir, *node;
    atomic_bool wants_review;
    struct worker worker;          /* its fd is inotify's; all below is its thread's */
    struct event_recorder *events; /* made when there is something to tell */
    json_t *files;                 /* name: {"stamp", "left": objects, "told": {message: true}} */
    bool again;                    /* this pass leaves something of which inotify will not tell */
    int64_t retry_us, review_at_us, quiet_at_us;
};

static struct event_recorder *events(struct manifests *m)
{
    m->events = m->events ?: event_recorder_new(m->client, "manifests", m->node);
    return m->events;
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

static int apply_as(struct manifests *m, const struct schema_kind *kind, const json_t *object, bool review,
                    struct err *err)
{
    const struct schema_kind *stored = kind->stored ?: kind;
    const struct client_resource resource = {stored->group, stored->version, stored->plural};
    const char *namespace = !kind->namespaced         ? NULL
                            : *kube_namespace(object) ? kube_namespace(object)
                                                      : "default";
    json_auto_t *live = NULL;
    int rc = client_get(m->client, &resource, namespace, kube_name(object), &live, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (kube_deleting(live))
        return err_set(err, ERR_UNAVAILABLE, "an object of that name is still being deleted");
    json_auto_t *ours = manifest_mark(object), *theirs = manifest_mark(live);
    enum manifest_verdict verdict = manifest_judge(ours, theirs);
    if (review && verdict != MANIFEST_WINS)
        return 0;
    if (verdict == MANIFEST_LOSES) {
        tell_conflict(m, live, theirs, ours);
        return 0;
    }
    json_auto_t *body = manifest_request(object, live, verdict, kind->namespaced);
    const struct client_request request = {.verb = CLIENT_PATCH,
                                           .resource = {kind->group, kind->version, kind->plural},
                                           .namespace = namespace,
                                           .name = kube_name(object),
                                           .body = body,
                                           .patch = CLIENT_PATCH_APPLY,
                                           .field_manager = "manifests",
                                           .force = true};
    rc = client_do(m->client, &request, NULL, err);
    if (!rc && verdict == MANIFEST_WINS)
        tell_conflict(m, live, ours, theirs);
    if (!rc && !live)
        m->wants_review = true;
    return rc;
}

static int apply(struct manifests *m, const json_t *object, bool review, struct err *err)
{
    const char *api_version = json_str(object, "apiVersion"), *name = json_str(object, "kind");
    kind_set_auto const struct kind_set *kinds = client_kinds(m->client);
    const struct schema_kind *kind = kind_set_by_api_version(kinds, api_version, name);
    int rc = kind ? apply_as(m, kind, object, review, err)
                  : err_set(err, ERR_UNAVAILABLE, "there is no such kind in %s", api_version);
    return rc ? err_wrap(err, "%s %s", name, kube_name(object)) : 0;
}

/* ---- files ---- */

/* Each once for a version of the file. */
static void tell_failure(struct manifests *m, const char *name, json_t *file, const char *message)
{
    json_auto_t *node = json_pack("{s{ss ss}}", "metadata", "name", m->node, "uid", m->node);
    if (json_at(file, "told", message))
        return;
    json_object_set_new_nocheck(json_object_ensure(file, "told"), message, json_true());
    log_error("manifests", "%s: %s", name, message);
    event_record_kind(events(m), "v1", "Node", node, EVENT_WARNING, "ApplyManifestFailed", "%s: %s", name,
                      message);
}

static json_t *read_objects(const struct manifests *m, const FTSENT *entry, const char *name, struct err *err)
{
    const struct timespec *time = &entry->fts_statp->st_mtim;
    buf_auto struct buf text = BUF_INIT;
    int rc = entry->fts_statp->st_size > FILE_MAX_MIB << 20
                 ? err_set(err, ERR_TOO_LARGE, "it is larger than %d MiB", FILE_MAX_MIB)
                 : file_read(&text, entry->fts_path, err);
    return rc ? NULL
              : manifest_objects(&text, m->node, name, (int64_t)time->tv_sec * 1000000 + time->tv_nsec / 1000,
                                 err);
}

static void apply_left(struct manifests *m, const char *name, json_t *file)
{
    json_t *left = json_at(file, "left");
    struct err err;
    if (!json_array_size(left))
        return;
    for (size_t i = 0; i < json_array_size(left) && !m->worker.stopping;) {
        int rc = apply(m, json_array_get(left, i), false, &err);
        if (rc && rc != ERR_CONFLICT)
            tell_failure(m, name, file, err.message);
        if (rc)
            i++;
        else
            json_array_remove(left, i);
    }
    if (json_array_size(left))
        m->again = true;
    else
        log_info("manifests", "%s is applied", name);
}

static void review_file(struct manifests *m, const FTSENT *entry, const char *name)
{
    struct err err;
    json_auto_t *objects = read_objects(m, entry, name, &err);
    for (size_t i = 0; i < json_array_size(objects) && !m->worker.stopping; i++)
        if (apply(m, json_array_get(objects, i), true, &err) == ERR_CONFLICT)
            m->wants_review = true;
}

static void visit(struct manifests *m, const FTSENT *entry, const json_t *before, bool review)
{
    quarantine_auto struct quarantine_mark mark =
        quarantine_begin(&(struct quarantine_work){"manifest controller", .key = entry->fts_path});
    if (mark.refused)
        return;
    const struct stat *st = entry->fts_statp;
    const char *name = entry->fts_path + strlen(m->dir) + 1;
    json_auto_t *stamp = json_sprintf("%llu %lld.%ld", (unsigned long long)st->st_ino,
                                      (long long)st->st_ctim.tv_sec, st->st_ctim.tv_nsec);
    bool known = json_equal(json_at(before, name, "stamp"), stamp);
    json_t *file = known ? json_incref(json_at(before, name)) : json_pack("{sO}", "stamp", stamp);
    json_object_set_new_nocheck(m->files, name, file);
    if (!known) {
        struct err err;
        json_t *objects = read_objects(m, entry, name, &err);
        if (objects)
            json_object_set_new(file, "left", objects);
        else
            tell_failure(m, name, file, err.message);
        m->retry_us = 0;
    } else if (review) {
        review_file(m, entry, name);
    }
    apply_left(m, name, file);
}

static bool is_manifest(const FTSENT *entry)
{
    const char *end = strrchr(entry->fts_name, '.');
    mem_auto char *skip = mem_printf("%s.skip", entry->fts_path);
    return entry->fts_info == FTS_F && end &&
           (!strcmp(end, ".yaml") || !strcmp(end, ".yml") || !strcmp(end, ".json")) &&
           access(skip, F_OK) != 0;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* Files are watched themselves, too: they may be links to elsewhere. */
static void walk(struct manifests *m, bool review)
{
    char *roots[] = {m->dir, NULL};
    json_auto_t *before = m->files;
    m->files = json_object();
    FTS *tree = fts_open(roots, FTS_LOGICAL | FTS_NOCHDIR, by_name);
    for (FTSENT *entry; tree && !m->worker.stopping && (entry = fts_read(tree));) {
        if (*entry->fts_name == '.') {
            fts_set(tree, entry, FTS_SKIP);
        } else if (entry->fts_info == FTS_D || is_manifest(entry)) {
            m->again |= inotify_add_watch(m->worker.fd, entry->fts_path, CHANGES) < 0;
            if (entry->fts_info == FTS_F)
                visit(m, entry, before, review);
        }
    }
    if (tree)
        fts_close(tree);
}

/* ---- passes ---- */

static int64_t run_pass(void *arg)
{
    struct manifests *m = arg;
    char notices[4096];
    if (m->worker.fd >= 0 && read(m->worker.fd, notices, sizeof(notices)) > 0)
        m->quiet_at_us = clock_mono_us() + QUIET_US;
    int64_t now_us = clock_mono_us();
    if (now_us < m->quiet_at_us)
        return m->quiet_at_us - now_us;
    bool review = m->review_at_us && m->review_at_us <= now_us;
    client_await_settled(m->client, &m->worker.stopping);
    m->again = false;
    walk(m, review);
    now_us = clock_mono_us();
    if (atomic_exchange(&m->wants_review, false) && json_object_size(m->files))
        m->review_at_us = now_us + REVIEW_US;
    else if (review)
        m->review_at_us = 0;
    m->retry_us = m->again ? worker_backoff(m->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    return m->retry_us ?: m->review_at_us ? m->review_at_us - now_us : WORKER_NEVER;
}

static void on_members(void *arg)
{
    struct manifests *m = arg;
    m->wants_review = true;
    worker_wake(&m->worker);
}

struct manifests *manifests_start(const struct manifests_options *options)
{
    struct manifests *m = mem_zalloc(sizeof(*m));
    m->client = options->client;
    m->dir = mem_printf("%s/" MANIFEST_FOLDER, options->data_dir);
    m->node = mem_strdup(options->node_name);
    if (mkdir(m->dir, 0700) != 0 && errno != EEXIST)
        log_warn("manifests", "cannot create %s: %s", m->dir, strerror(errno));
    worker_init(&m->worker, run_pass, m);
    m->worker.fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    inotify_add_watch(m->worker.fd, options->data_dir, IN_CREATE | IN_MOVED_TO); /* for a new folder */
    client_on_members(m->client, on_members, m);
    worker_start(&m->worker, "manifests");
    return m;
}

void manifests_stop(struct manifests *m)
{
    if (!m)
        return;
    client_on_members(m->client, NULL, NULL);
    worker_stop(&m->worker);
    if (m->worker.fd >= 0)
        close(m->worker.fd);
    worker_free(&m->worker);
    if (m->events)
        event_recorder_free(m->events);
    json_decref(m->files);
    free(m->dir);
    free(m->node);
    free(m);
}
