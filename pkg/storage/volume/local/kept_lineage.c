/* See kept_lineage.h. */
#include "volume/local/kept_lineage.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/tree_walk.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/flow.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#define RUNS_MAX 64 /* a merge may bring back a state that names the copy of an earlier run */

/* ---- origins ---- */

json_t *kept_state(const json_t *volume)
{
    const char *text = kube_annotation(volume, STORAGE_COPIES) ?: "";
    json_auto_t *state = json_parse_without_nul(text, strlen(text), NULL);
    return json_is_object(json_object_get(state, "on")) ? json_incref(state) : json_pack("{s{}}", "on");
}

static json_t *find_run(const json_t *note, const char *run)
{
    size_t i;
    json_t *entry;
    json_array_foreach(json_at(note, "lineage", "runs"), i, entry)
    {
        if (!strcmp(json_str_or_empty(entry, "run"), run))
            return entry;
    }
    return NULL;
}

/* Release 0.2.0 records no lineage, in notes or in copies. All releases write a note before the first copy.
 */
bool kept_lineage_has(const json_t *note, const char *path, const json_t *copy)
{
    const char *run = json_str(copy, "run");
    if (json_bool_at(note, "lineage", "reverted"))
        return false;
    if (strcmp(json_str_or_empty(copy, "of"), path) != 0)
        return true;
    if (!run || !json_at(note, "lineage"))
        return note != NULL;
    return json_int_or(0, find_run(note, run), "serial") >= json_int_or(0, copy, "serial");
}

bool kept_lineage_is_stale(const json_t *note, const char *path, const json_t *state)
{
    const char *node;
    json_t *copy;
    json_object_foreach(json_object_get(state, "on"), node, copy)
    {
        if (!kept_lineage_has(note, path, copy))
            return true;
    }
    return false;
}

static void record(json_t *note, const char *run, json_int_t serial)
{
    json_t *runs = json_array_ensure(json_object_ensure(note, "lineage"), "runs");
    json_t *entry = find_run(note, run);
    if (!entry)
        json_array_append_new(runs, json_pack("{ss sI}", "run", run, "serial", serial));
    else if (json_int_or(0, entry, "serial") < serial)
        json_set_int(entry, "serial", serial);
    while (json_array_size(runs) > RUNS_MAX)
        json_array_remove(runs, 0);
}

void kept_lineage_extend(json_t *note, const char *run, json_t *copy)
{
    json_int_t serial = (json_int_or(0, find_run(note, run), "serial") & (INT64_MAX >> 1)) + 1;
    json_set_str(copy, "run", run);
    json_set_int(copy, "serial", serial);
    record(note, run, serial);
}

void kept_lineage_adopt(json_t *note, const json_t *state)
{
    const char *node;
    json_t *copy, *lineage = json_object_ensure(note, "lineage");
    json_object_del(lineage, "reverted");
    json_object_del(lineage, "newest");
    json_object_foreach(json_object_get(state, "on"), node, copy)
    {
        if (json_str(copy, "run"))
            record(note, json_str(copy, "run"), json_int_or(0, copy, "serial"));
    }
}

json_t *kept_note_read(const char *path)
{
    mem_auto char *file = mem_printf("%s" LOCAL_KEPT_NOTE, path);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *note = file_read(&text, file, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    return json_str(note, "volume") ? json_incref(note) : NULL;
}

/* The note comes last, since it leads to the others. */
void kept_note_remove(const char *path)
{
    mem_auto char *converting = mem_printf("%s" LOCAL_CONVERTING, path);
    cow_remove(converting, &(struct err){0});
    static const char *const endings[] = {LOCAL_BASELINE, LOCAL_SWAP_JOURNAL, LOCAL_LOCK, LOCAL_KEPT_NOTE};
    for (size_t i = 0; i < sizeof(endings) / sizeof(*endings); i++) {
        mem_auto char *file = mem_printf("%s%s", path, endings[i]);
        unlink(file);
    }
}

bool kept_volume_is_stale(const json_t *volume)
{
    if (!storage_is_kept(volume) || !local_volume_has_own_directory(volume))
        return false;
    json_auto_t *note = kept_note_read(local_volume_path(volume)), *state = kept_state(volume);
    return kept_lineage_is_stale(note, local_volume_path(volume), state);
}

/* ---- contents ---- */

/* A modification time that is later than the inode's last change was set by hand, and says nothing. */
static json_int_t modified_s(const struct stat *st)
{
    return st->st_mtime < st->st_ctime ? st->st_mtime : st->st_ctime;
}

struct newest {
    dev_t device;
    json_int_t modified, changed;
    char *path; /* absolute; empty if it is too long. NULL: there is no entry */
};

/* The caller's; empty if it is too long. */
static char *path_of(int fd)
{
    mem_auto char *link = mem_printf("/proc/self/fd/%d", fd);
    char path[PATH_MAX];
    ssize_t len = readlink(link, path, sizeof(path));
    return len > 0 ? mem_strndup(path, (size_t)len) : mem_strdup("");
}

static enum tree_step note_newest(void *arg, int dir, const char *name, const struct stat *st)
{
    struct newest *n = arg;
    if (!n->path || modified_s(st) > n->modified) {
        mem_auto char *above = path_of(dir);
        free(n->path);
        n->path = *above ? mem_printf("%s/%s", above, name) : mem_strdup("");
    }
    n->modified = modified_s(st) > n->modified ? modified_s(st) : n->modified;
    n->changed = st->st_ctime > n->changed ? st->st_ctime : n->changed;
    return st->st_dev == n->device ? TREE_GO_ON : TREE_SKIP;
}

/* The walk lists no directory as a whole, so its memory does not grow with the number of files. */
json_t *kept_lineage_newest(const char *path)
{
    flow_auto_fd int top = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;
    if (top < 0 || fstat(top, &st) != 0)
        return NULL;
    struct newest n = {.device = st.st_dev, .modified = modified_s(&st), .changed = st.st_ctime};
    tree_walk(top, note_newest, &n);
    mem_auto char *root = path_of(top), *newest = n.path;
    if (!newest)
        return NULL;
    /* A path that is no UTF-8, or too long, is left out, which costs the next start a walk. */
    json_t *below = *root && !strncmp(newest, root, strlen(root)) ? json_string(newest + strlen(root)) : NULL;
    return json_pack("{so* sI sI}", "path", below, "modified", n.modified, "changed", n.changed);
}

/* Writing moves modification times forward. Restoring changes inodes and sets those times back. Under a clock
 * that went back, both are older. */
bool kept_lineage_is_reverted(const json_t *note, const char *path)
{
    const json_t *before = json_at(note, "lineage", "newest");
    json_int_t modified = json_int_or(0, before, "modified");
    mem_auto char *file = mem_printf("%s%s", path, json_str_or_empty(before, "path"));
    struct stat st;
    if (!before || stat(path, &st) != 0 ||
        (json_at(before, "path") && lstat(file, &st) == 0 && modified_s(&st) >= modified))
        return false;
    json_auto_t *now = kept_lineage_newest(path);
    bool older = !now || (json_int_or(0, now, "modified") < modified &&
                          json_int_or(0, now, "changed") >= json_int_or(0, before, "changed"));
    return older && !kept_directory_is_mounted(path);
}

/* The directory's name has the volume's, which is unique. The kernel appends "//deleted" to a removed one. */
static bool names_directory(const char *mounts, const char *name)
{
    for (const char *at = mounts; (at = strstr(at, name));) {
        at += strlen(name);
        if (*at == ' ' || (at[0] == '/' && at[1] != '/'))
            return true;
    }
    return false;
}

bool kept_directory_is_mounted(const char *path)
{
    glob_t files = {0};
    bool mounted = false;
    mem_auto char *image = cow_image_of(path), *subvolume = image ? claim_volume_path(path) : NULL;
    path = subvolume ?: path;
    glob("/proc/[0-9]*/mountinfo", GLOB_NOSORT, NULL, &files);
    for (size_t i = 0; !mounted && i < files.gl_pathc; i++) {
        buf_auto struct buf mounts = BUF_INIT;
        mounted = !file_read(&mounts, files.gl_pathv[i], NULL) &&
                  names_directory(buf_str(&mounts), strrchr(path, '/') ?: path);
    }
    globfree(&files);
    return mounted;
}
