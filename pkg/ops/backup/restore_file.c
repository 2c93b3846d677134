/* See restore_file.h. */
#include "backup/restore_file.h"

#include "backup/catalog.h"
#include "backup/copy.h"
#include "backup/volumes_plan.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/tree_remove.h"
#include "codec/json.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define STAGING ".katena-restore"
#define STAGED_MAX 100000000 /* entries to remove; a pod could keep adding more */
#define SUFFIX_LEN 6

/* ---- what is unpacked ---- */

struct wanted {
    const char *path;
    json_t *also; /* paths outside of it: the first names of its hard links, and the directories above all */
    json_int_t files, bytes;
};

static void add_with_parents(json_t *paths, const char *path)
{
    for (size_t len = strlen(path); len > 0; len--)
        if (!path[len] || path[len] == '/')
            json_object_setn_new_nocheck(paths, path, len, json_true());
}

static void survey(void *arg, const struct pack_listed *entry)
{
    struct wanted *w = arg;
    if (!backup_path_below(entry->path, w->path))
        return;
    w->files++;
    if (__builtin_add_overflow(w->bytes, entry->size, &w->bytes))
        w->bytes = INT64_MAX;
    if (entry->first_name && !backup_path_below(entry->first_name, w->path))
        add_with_parents(w->also, entry->first_name);
}

static bool is_wanted(void *arg, const char *path)
{
    const struct wanted *w = arg;
    return backup_path_below(path, w->path) || json_object_get(w->also, path);
}

/* ---- paths, one component at a time ---- */

/* A directory, and the path that remains below it. */
struct cursor {
    int dir;
    const char *rest;
};

static void cursor_close(struct cursor *c)
{
    flow_close(&c->dir);
}
#define cursor_auto __attribute__((cleanup(cursor_close)))

static int open_directory(int dir, const char *name)
{
    return openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* Enters the next directory, unless only the last component remains. With a model, a missing one is created
 * with that owner and mode. False with errno. */
static bool cursor_step(struct cursor *c, const struct stat *model)
{
    const char *slash = strchr(c->rest, '/');
    if (!slash)
        return true;
    mem_auto char *name = mem_strndup(c->rest, (size_t)(slash - c->rest));
    bool created = model && !mkdirat(c->dir, name, 0700);
    int below = open_directory(c->dir, name);
    if (below < 0)
        return false;
    close(c->dir);
    *c = (struct cursor){below, slash + 1};
    return !created ||
           (!fchown(below, model->st_uid, model->st_gid) && !fchmod(below, model->st_mode & ALLPERMS));
}

static int path_error(const char *path, struct err *err)
{
    if (errno == ENOTDIR || errno == ELOOP)
        return err_set(err, ERR_CONFLICT,
                       "the path %s leads through a file or a symbolic link: choose another one with --as",
                       path);
    return err_set_errno(err, "cannot restore %s", path);
}

static int check_destination(int top, const char *path, bool *exists, struct err *err)
{
    cursor_auto struct cursor to = {open_directory(top, "."), path};
    struct stat st;
    bool reached = true;
    while (reached && strchr(to.rest, '/'))
        reached = cursor_step(&to, NULL);
    *exists = reached && !fstatat(to.dir, to.rest, &st, AT_SYMLINK_NOFOLLOW);
    return *exists || errno == ENOENT ? 0 : path_error(path, err);
}

/* ---- restoring ---- */

/* False with errno. */
static bool set_aside(const struct cursor *at, json_t *result)
{
    char suffix[SUFFIX_LEN + 1];
    rand_suffix(suffix, SUFFIX_LEN);
    mem_auto char *name = mem_printf("%.200s.before-restore-%s", at->rest, suffix);
    if (renameat2(at->dir, at->rest, at->dir, name, RENAME_NOREPLACE) != 0)
        return errno == ENOENT;
    json_object_set_new(result, "previous", catalog_text(name));
    return true;
}

/* Missing directories on the way become like those at the same depth in the backup. False with errno. */
static bool move(struct cursor *from, struct cursor *to, bool overwrite, json_t *result)
{
    struct stat model;
    while (strchr(from->rest, '/') || strchr(to->rest, '/'))
        if (!cursor_step(from, NULL) || fstat(from->dir, &model) != 0 || !cursor_step(to, &model))
            return false;
    return (!overwrite || set_aside(to, result)) &&
           !renameat2(from->dir, from->rest, to->dir, to->rest, RENAME_NOREPLACE) && !syncfs(to->dir);
}

/* A descriptor, or -1 with errno. It has two levels, since unpacking gives the inner one the volume's mode.
 */
static int make_staging(int top)
{
    if (tree_remove_at(top, STAGING, STAGED_MAX) != 0 || mkdirat(top, STAGING, 0700) != 0)
        return -1;
    flow_auto_fd int outer = open_directory(top, STAGING);
    return outer < 0 || mkdirat(outer, "copy", 0700) != 0 ? -1 : open_directory(outer, "copy");
}

static int unpack_and_move(struct repository *vault, const json_t *request, struct wanted *wanted, int top,
                           json_t *result, struct err *err)
{
    const char *path = json_str_or_empty(result, "path");
    cursor_auto struct cursor to = {open_directory(top, "."), path};
    cursor_auto struct cursor from = {make_staging(top), wanted->path};
    if (from.dir < 0)
        return err_set_errno(err, "cannot create " STAGING);
    mem_auto char *staging = mem_printf("/proc/self/fd/%d", from.dir);
    int rc = copy_part_back(vault, json_at(request, "copy"), staging, is_wanted, wanted, err);
    if (!rc && !move(&from, &to, json_bool_at(request, "overwrite"), result))
        rc = path_error(path, err);
    tree_remove_at(top, STAGING, STAGED_MAX);
    return rc;
}

int restore_file(struct repository *vault, const json_t *request, const char *folder, json_t *result,
                 struct err *err)
{
    mem_auto char *from = backup_path_clean(json_str_or_empty(request, "path"), err);
    mem_auto char *to = from ? backup_path_clean(json_str(request, "as") ?: from, err) : NULL;
    if (!to)
        return err->code;
    if (!*from || !*to || backup_path_below(to, STAGING))
        return err_set(err, ERR_INVALID,
                       "name a file or a directory in the volume; for all of it, restore the claim");
    flow_auto_fd int top = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (top < 0)
        return err_set_errno(err, "cannot open %s", folder);
    json_auto_t *also = json_object();
    struct wanted wanted = {.path = from, .also = also};
    bool exists;
    add_with_parents(also, from);
    if (check_destination(top, to, &exists, err) ||
        copy_folder_list(vault, json_at(request, "copy"), survey, &wanted, err))
        return err->code;
    if (!wanted.files)
        return err_set(err, ERR_NOT_FOUND, BACKUP_NO_SUCH_FILE, from);
    if (exists && !json_bool_at(request, "overwrite"))
        return err_set(err, ERR_EXISTS, "%s exists: choose another path with --as, or pass --overwrite", to);
    json_object_update_new(result, json_pack("{ss sI sI sb}", "path", to, "files", wanted.files, "bytes",
                                             wanted.bytes, "exists", exists));
    return json_bool_at(request, "dryRun") ? 0 : unpack_and_move(vault, request, &wanted, top, result, err);
}
