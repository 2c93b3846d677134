/* See directory.h. */
#include "manifest/directory.h"

#include "base/file.h"
#include "base/mem.h"
#include "manifest/plan.h"
#include "quarantine/quarantine.h"

#include <errno.h>
#include <fts.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define FILE_MAX_MIB 32

static bool has_extension(const char *name, const char *extension)
{
    const char *end = strrchr(name, '.');
    return end && !strcasecmp(end, extension);
}

/* NULL: a file of that name is a manifest. */
static const char *why_skipped(const FTSENT *file)
{
    mem_auto char *marker = mem_printf("%s.skip", file->fts_path);
    if (!has_extension(file->fts_name, ".yaml") && !has_extension(file->fts_name, ".yml") &&
        !has_extension(file->fts_name, ".json"))
        return "its name does not end in .yaml, .yml or .json";
    return access(marker, F_OK) == 0 ? "there is a .skip file for it" : NULL;
}

static const char *why_unreadable(const FTSENT *file)
{
    switch (file->fts_info) {
    case FTS_D:
    case FTS_F:
        return NULL;
    case FTS_SLNONE:
        return "it is a symbolic link that leads nowhere";
    case FTS_DC:
        return "it is a symbolic link to a directory that contains it";
    case FTS_DEFAULT:
        return "it is not a regular file";
    default:
        return strerror(file->fts_errno);
    }
}

static struct manifest_entry describe(const FTSENT *file, const char *dir)
{
    struct manifest_entry entry = {.path = file->fts_path,
                                   .name = file->fts_level ? file->fts_path + strlen(dir) + 1 : ""};
    if (file->fts_level && *file->fts_name == '.')
        entry.reason = "its name starts with a dot";
    else if (file->fts_info == FTS_F || file->fts_info == FTS_DEFAULT)
        entry.reason = why_skipped(file);
    if (!entry.reason) {
        entry.reason = why_unreadable(file);
        entry.is_error = entry.reason;
    }
    entry.st = entry.reason ? NULL : file->fts_statp;
    return entry;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

void manifest_walk(const char *dir, bool (*fn)(void *arg, const struct manifest_entry *entry), void *arg)
{
    mem_auto char *root = mem_strdup(dir);
    FTS *tree = fts_open((char *[]){root, NULL}, FTS_LOGICAL | FTS_NOCHDIR, by_name);
    for (FTSENT *file; tree && (file = fts_read(tree));) {
        if (file->fts_info == FTS_DP || (file->fts_info == FTS_NS && file->fts_errno == ENOENT))
            continue;
        const struct manifest_entry entry = describe(file, dir);
        if (entry.reason)
            fts_set(tree, file, FTS_SKIP);
        if (!fn(arg, &entry))
            break;
    }
    if (tree)
        fts_close(tree);
}

json_t *manifest_read(const struct manifest_entry *entry, const char *node, struct err *err)
{
    const struct timespec *time = &entry->st->st_mtim;
    buf_auto struct buf text = BUF_INIT;
    int rc = entry->st->st_size > FILE_MAX_MIB << 20
                 ? err_set(err, ERR_TOO_LARGE, "it is larger than %d MiB", FILE_MAX_MIB)
                 : file_read(&text, entry->path, err);
    int64_t modified_us = (int64_t)time->tv_sec * 1000000 + time->tv_nsec / 1000;
    return rc ? NULL : manifest_objects(&text, node, entry->name, modified_us, err);
}

struct search {
    const char *name;
    json_t *index;
};

static bool find_file(void *arg, const struct manifest_entry *entry)
{
    struct search *search = arg;
    size_t len = strlen(entry->name);
    bool is_it = !strcmp(entry->name, search->name);
    bool contains_it = !len || (!strncmp(entry->name, search->name, len) && search->name[len] == '/');
    if (entry->is_error ? !is_it && !contains_it : !is_it || !entry->st || !S_ISREG(entry->st->st_mode))
        return true;
    struct err err;
    quarantine_auto struct quarantine_mark mark =
        quarantine_begin(&(struct quarantine_work){MANIFEST_COMPONENT, .key = entry->path});
    json_auto_t *objects = entry->is_error || mark.refused ? NULL : manifest_read(entry, "", &err);
    json_decref(search->index);
    search->index = objects ? manifest_index(objects) : NULL;
    return false;
}

/* By a walk, so that the same rules hold, and no name leads out of the directory. */
json_t *manifest_read_index(const char *dir, const char *name)
{
    struct search search = {name, json_object()};
    manifest_walk(dir, find_file, &search);
    return search.index;
}

static bool find_name(void *arg, const struct manifest_entry *entry)
{
    const char **missing = arg;
    if (manifest_has_name(entry->name, *missing))
        *missing = NULL;
    return *missing;
}

bool manifest_exists(const char *dir, const char *name)
{
    const char *missing = name;
    manifest_walk(dir, find_name, &missing);
    return !missing;
}
