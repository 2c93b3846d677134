/* See image_folder.h. */
#include "image/image_folder.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/archive.h"
#include "image/image_name.h"
#include "image/images_internal.h"

#include <dirent.h>
#include <fnmatch.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#define QUIET_US INT64_C(300000)
#define POLL_US INT64_C(10000000)
#define RETRIES_MAX 8 /* with doubling delays, for 40 minutes */
#define CHANGES (IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_MOVED_TO | IN_DELETE_SELF | IN_MOVE_SELF)
#define RESTORED "restored-*" /* from a backup, which has pulled images, too */

struct image_folder {
    struct image_folder_options options;
    char *dir;
    int inotify, parent_watch; /* -1: none */
    json_t *files;             /* name: {"stamp", "done", "failures", "retry": when to try again} */
    json_t *unannounced;       /* names of images, as members */
    int64_t due_us;
};

struct pass {
    struct image_folder *folder;
    struct archive_target target;
    json_t *imported, *others; /* names of images: the path of their archive */
};

static void due_at(struct image_folder *f, int64_t time_us)
{
    f->due_us = time_us < f->due_us ? time_us : f->due_us;
}

static bool is_cancelled(const struct pass *p)
{
    return poll(&(struct pollfd){.fd = p->target.cancel_fd ?: -1, .events = POLLIN}, 1, 0) > 0;
}

static void report(const struct pass *p, const char *what, const char *path, const char *why)
{
    mem_auto char *text = mem_printf("%s %s: %s", path, what, why);
    if (is_cancelled(p))
        return;
    log_warn("images", "%s", text);
    p->folder->options.report(p->folder->options.arg, text);
}

static void add_names(struct pass *p, const char *path, bool imported)
{
    json_auto_t *names = archive_image_names(path);
    for (size_t i = 0; i < json_array_size(names); i++)
        json_set_str(imported ? p->imported : p->others, json_or_empty_(json_array_get(names, i)), path);
    if (imported && !json_array_size(names))
        report(p, "is of no use to pods", path, "its images have no names; save them by name, not by ID");
}

static void import(struct pass *p, const char *name, const char *path, json_t *file)
{
    struct err err;
    bool imported;
    int rc = archive_import_if_new(&p->target, path, &imported, &err);
    int64_t failures = json_int_or(0, file, "failures");
    json_object_del(file, "retry");
    json_object_set_new(file, "done", json_boolean(!rc));
    if (imported)
        log_info("images", "imported %s", path);
    if (!rc && fnmatch(RESTORED, name, 0) != 0)
        add_names(p, path, imported);
    if (rc && !failures)
        report(p, "is skipped", path, err.message);
    if (rc && rc != ERR_CORRUPT && failures < RETRIES_MAX) {
        json_set_int(file, "failures", failures + 1);
        json_set_int(file, "retry", clock_mono_us() + (POLL_US << failures));
    }
}

/* An archive is watched itself, too, because it may be a link to another directory. */
static void visit(struct pass *p, const char *name, const json_t *before)
{
    struct image_folder *f = p->folder;
    mem_auto char *path = mem_printf("%s/%s", f->dir, name);
    bool is_archive = archive_is_named(name);
    mem_auto char *stamp = is_archive ? archive_stamp(path) : mem_strdup("other");
    bool known = !strcmp(json_str_or_empty(before, name, "stamp"), stamp);
    if (is_archive)
        inotify_add_watch(f->inotify, path, CHANGES);
    if (!known && archive_is_being_written(path)) {
        due_at(f, clock_mono_us() + POLL_US);
        return;
    }
    json_t *file = known ? json_incref(json_at(before, name)) : json_pack("{ss}", "stamp", stamp);
    json_object_set_new_nocheck(f->files, name, file);
    if (!known && !is_archive)
        report(p, "is not imported", path, "the names of image archives must end in " ARCHIVE_SUFFIXES);
    else if (!known || json_int_or(IMAGE_FOLDER_NEVER, file, "retry") <= clock_mono_us())
        import(p, name, path, file);
    due_at(f, json_int_or(IMAGE_FOLDER_NEVER, file, "retry"));
}

static int is_of_user(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
           fnmatch("*" ARCHIVE_RECORD_SUFFIX, entry->d_name, 0) != 0;
}

/* After all imports, because writing a record drops those of absent images, and a restored node has records
 * before it has images. What earlier releases have imported has no record yet. */
static void note_imports(struct pass *p)
{
    struct images *images = p->folder->options.images;
    const char *written;
    json_t *path;
    struct err err;
    json_object_foreach(p->imported, written, path)
    {
        if (!image_note_import(images, written, false, &err)) {
            json_object_set_new(p->folder->unannounced, written, json_true());
        } else {
            err_wrap(&err, "%s", written);
            report(p, "has an image that is not shared", json_string_value(path), err.message);
        }
    }
    json_object_foreach(p->others, written, path)
    {
        mem_auto char *name = image_name_full(written);
        json_auto_t *pull = image_record_find(images, name);
        if (!pull && images->sharing.neighbours)
            image_note_import(images, written, false, &err);
    }
}

/* The data directory has many changes, so it is watched only while the folder is missing. */
static void watch(struct image_folder *f)
{
    if (f->parent_watch >= 0)
        inotify_rm_watch(f->inotify, f->parent_watch);
    f->parent_watch = -1;
    if (inotify_add_watch(f->inotify, f->dir, CHANGES) >= 0)
        return;
    if (access(f->dir, F_OK) != 0)
        f->parent_watch = inotify_add_watch(f->inotify, f->options.data_dir, IN_CREATE | IN_MOVED_TO);
    if (f->parent_watch < 0 || access(f->dir, F_OK) == 0)
        due_at(f, clock_mono_us() + POLL_US);
}

static void scan(struct image_folder *f, int cancel_fd)
{
    json_auto_t *before = f->files, *imported = json_object(), *others = json_object();
    struct pass p = {f, {f->options.images->endpoint, cancel_fd}, imported, others};
    struct dirent **entries = NULL;
    f->files = json_object();
    f->due_us = IMAGE_FOLDER_NEVER;
    watch(f);
    int count = scandir(f->dir, &entries, is_of_user, alphasort);
    for (int i = 0; i < count; i++) {
        if (!is_cancelled(&p))
            visit(&p, entries[i]->d_name, before);
        free(entries[i]);
    }
    free(entries);
    note_imports(&p);
}

struct image_folder *image_folder_open(const struct image_folder_options *options)
{
    struct image_folder *f = mem_alloc(sizeof(*f));
    *f = (struct image_folder){.options = *options,
                               .dir = mem_printf("%s/images", options->data_dir),
                               .inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
                               .parent_watch = -1,
                               .unannounced = json_object()};
    mkdir(f->dir, 0700);
    scan(f, 0);
    return f;
}

void image_folder_close(struct image_folder *f)
{
    if (!f)
        return;
    if (f->inotify >= 0)
        close(f->inotify);
    json_decref(f->files);
    json_decref(f->unannounced);
    free(f->dir);
    free(f);
}

int image_folder_fd(const struct image_folder *f)
{
    return f->inotify;
}

void image_folder_recheck(struct image_folder *f)
{
    const char *name;
    json_t *file;
    json_object_foreach(f->files, name, file)
    {
        if (json_bool_at(file, "done")) {
            json_set_int(file, "retry", 0);
            due_at(f, 0);
        }
    }
}

/* Whether there were any. */
static bool drain_events(const struct image_folder *f)
{
    char events[4096];
    bool any = false;
    while (f->inotify >= 0 && read(f->inotify, events, sizeof(events)) > 0)
        any = true;
    return any;
}

int64_t image_folder_sync(struct image_folder *f, int cancel_fd)
{
    const char *name;
    json_t *unused;
    if (drain_events(f))
        due_at(f, clock_mono_us() + QUIET_US);
    if (f->due_us <= clock_mono_us())
        scan(f, cancel_fd);
    json_object_foreach(f->unannounced, name, unused) image_announce(f->options.images, name);
    json_object_clear(f->unannounced);
    return f->due_us;
}
