/* See trash_store.h. */
#include "volume/trash/trash_store.h"

#include "base/disk_size.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const state_names[TRASH_STATES] = {[TRASH_ARRIVING] = "arriving",
                                                      [TRASH_STORED] = "stored",
                                                      [TRASH_RESTORING] = "restoring",
                                                      [TRASH_PURGING] = "purging"};

static int fail(struct err *err, const char *action, const char *path)
{
    bool lasting = errno == ENOSPC || errno == EDQUOT || errno == EXDEV;
    return err_set(err, lasting ? ERR_TOO_LARGE : ERR_IO, "%s %s: %s", action, path, strerror(errno));
}

static bool is_absent(const char *path)
{
    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

static bool sync_parent(const char *path)
{
    mem_auto char *copy = mem_strdup(path);
    return flow_sync(dirname(copy));
}

static int make_dir(const char *path, struct err *err)
{
    return (mkdir(path, 0700) == 0 ? sync_parent(path) : errno == EEXIST) ? 0 : fail(err, "mkdir", path);
}

static int rename_durably(const char *from, const char *to, struct err *err)
{
    return tree_rename(from, to, 0) == 0 && sync_parent(to) && sync_parent(from) ? 0
                                                                                 : fail(err, "rename", from);
}

/* ---- records ---- */

static char *record_path(const char *dir, const struct trash_entry *entry, enum trash_state state)
{
    return mem_printf("%s/%s.%s", dir, entry->id, state_names[state]);
}

static int write_record(const char *dir, const struct trash_entry *entry, struct err *err)
{
    mem_auto char *path = record_path(dir, entry, entry->state);
    json_auto_t *record =
        json_pack("{sO sI sI sI sI sI ss}", "volume", entry->volume, "sequence", (json_int_t)entry->sequence,
                  "bytes", (json_int_t)entry->bytes, "retentionUs", (json_int_t)entry->retention_us, "wallUs",
                  (json_int_t)entry->deleted.wall_us, "uptimeUs", (json_int_t)entry->deleted.uptime_us,
                  "boot", entry->deleted.boot);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    return file_replace_durably(path, text.data, text.len, NULL) ? fail(err, "write", path) : 0;
}

static int set_state(const char *dir, struct trash_entry *entry, enum trash_state state, struct err *err)
{
    mem_auto char *from = record_path(dir, entry, entry->state), *to = record_path(dir, entry, state);
    if (tree_rename(from, to, 0) != 0)
        return fail(err, "rename", from);
    entry->state = state;
    return flow_sync(dir) ? 0 : fail(err, "sync", dir);
}

/* TRASH_STATES: the file is not a record. */
static enum trash_state state_of(const char *name)
{
    if (strchr(name, '.') == NULL || strcspn(name, ".") != TRASH_ID_LENGTH)
        return TRASH_STATES;
    enum trash_state state = TRASH_ARRIVING;
    while (state < TRASH_STATES && strcmp(name + TRASH_ID_LENGTH + 1, state_names[state]) != 0)
        state++;
    return state;
}

static struct trash_entry *read_record(const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *record = file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    if (!local_volume_has_own_directory(json_at(record, "volume"))) {
        log_warn("storage", "%s is damaged: delete it, and .trash/%.*s in the storage directory", path,
                 TRASH_ID_LENGTH, name);
        return NULL;
    }
    struct trash_entry entry = {.state = state_of(name),
                                .volume = json_incref(json_at(record, "volume")),
                                .sequence = json_int_or(0, record, "sequence"),
                                .bytes = json_int_or(0, record, "bytes"),
                                .retention_us = json_int_or(0, record, "retentionUs"),
                                .deleted = {.wall_us = json_int_or(0, record, "wallUs"),
                                            .uptime_us = json_int_or(0, record, "uptimeUs")}};
    memcpy(entry.id, name, TRASH_ID_LENGTH);
    snprintf(entry.deleted.boot, sizeof(entry.deleted.boot), "%s", json_str_or_empty(record, "boot"));
    return mem_dup(&entry, sizeof(entry));
}

struct trash_entry *trash_store_load(const char *dir)
{
    struct trash_entry *oldest = NULL;
    DIR *files = opendir(dir);
    for (const struct dirent *file; files && (file = readdir(files));) {
        struct trash_entry *entry =
            state_of(file->d_name) < TRASH_STATES ? read_record(dir, file->d_name) : NULL;
        if (!entry)
            continue;
        struct trash_entry **place = &oldest;
        while (*place && (*place)->sequence < entry->sequence)
            place = &(*place)->next;
        entry->next = *place;
        *place = entry;
    }
    if (files)
        closedir(files);
    return oldest;
}

void trash_entry_free(struct trash_entry *entry)
{
    json_decref(entry->volume);
    free(entry);
}

/* ---- data ---- */

bool trash_store_has_data(const json_t *volume)
{
    mem_auto char *image = size_limit_image_file(volume) ?: cow_image_of(local_volume_path(volume));
    return !is_absent(local_volume_path(volume)) && !(image && is_absent(image));
}

bool trash_store_is_missing(const struct trash_entry *entry)
{
    mem_auto char *parent = local_volume_parent(entry->volume);
    mem_auto char *own = mem_printf("%s/.trash/%s", parent, entry->id);
    return is_absent(own);
}

bool trash_store_is_taken_out(const struct trash_entry *entry)
{
    json_auto_t *stored = trash_stored_volume(entry), *restored = trash_restored_volume(entry, NULL);
    return trash_store_has_data(restored) && is_absent(local_volume_path(stored));
}

int64_t trash_store_measure(const json_t *volume, const atomic_bool *stop)
{
    mem_auto char *image = size_limit_image_file(volume) ?: cow_image_of(local_volume_path(volume));
    return disk_size_below(image ?: local_volume_path(volume), stop);
}

/* Each subvolume of btrfs has a device number of its own. */
uint64_t trash_store_disk(const char *path)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct btrfs_ioctl_fs_info_args btrfs = {0};
    struct stat st;
    if (fd < 0 || fstat(fd, &st) != 0)
        return 0;
    uint64_t id = st.st_dev;
    if (ioctl(fd, BTRFS_IOC_FS_INFO, &btrfs) == 0)
        memcpy(&id, btrfs.fsid, sizeof(id));
    return id;
}

/* Parts that an interrupted call has moved are skipped. */
static int move_data(const json_t *from, const json_t *to, struct err *err)
{
    mem_auto char *image = size_limit_image_file(from), *new_image = size_limit_image_file(to);
    const char *path = local_volume_path(from);
    if (image && !is_absent(image) && rename_durably(image, new_image, err))
        return err->code;
    return is_absent(path) ? 0 : rename_durably(path, local_volume_path(to), err);
}

static int move_in(const char *dir, struct trash_entry *entry, const json_t *from, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry);
    mem_auto char *own = local_volume_parent(stored), *all = mem_strdup(own);
    if (make_dir(dirname(all), err) || make_dir(own, err) || move_data(from, stored, err))
        return err->code;
    path_link_remove(from);
    return set_state(dir, entry, TRASH_STORED, err);
}

int trash_store_add(const char *dir, struct trash_entry *entry, struct err *err)
{
    entry->state = TRASH_ARRIVING;
    return make_dir(dir, err) ?: write_record(dir, entry, err) ?: move_in(dir, entry, entry->volume, err);
}

int trash_store_revert(const char *dir, const struct trash_entry *entry, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry);
    return move_data(stored, entry->volume, err) ?: trash_store_forget(dir, entry, err);
}

int trash_store_return(const char *dir, struct trash_entry *entry, struct err *err)
{
    return set_state(dir, entry, TRASH_ARRIVING, err) ?: trash_store_revert(dir, entry, err);
}

int trash_store_take_out(const char *dir, struct trash_entry *entry, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry), *restored = trash_restored_volume(entry, NULL);
    return set_state(dir, entry, TRASH_RESTORING, err) ?: move_data(stored, restored, err);
}

int trash_store_put_back(const char *dir, struct trash_entry *entry, struct err *err)
{
    json_auto_t *restored = trash_restored_volume(entry, NULL);
    if (!trash_store_is_taken_out(entry))
        rmdir(local_volume_path(restored)); /* an empty directory that something else has created */
    if (trash_store_has_data(restored) && size_limit_shrink(restored, err))
        return err->code;
    return move_in(dir, entry, restored, err);
}

/* btrfs and XFS report freed space only after a commit, and the caller would go on to purge more. */
int trash_store_purge(const char *dir, struct trash_entry *entry, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry);
    mem_auto char *parent = local_volume_parent(entry->volume);
    if (trash_store_is_missing(entry))
        return trash_store_forget(dir, entry, err);
    if (set_state(dir, entry, TRASH_PURGING, err) || size_limit_end(stored, err))
        return err->code;
    if (tree_remove(local_volume_path(stored)) != 0)
        return fail(err, "remove", local_volume_path(stored));
    flow_auto_fd int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && syncfs(fd) != 0)
        return fail(err, "sync", parent);
    return trash_store_forget(dir, entry, err);
}

int trash_store_forget(const char *dir, const struct trash_entry *entry, struct err *err)
{
    json_auto_t *stored = trash_stored_volume(entry);
    mem_auto char *own = local_volume_parent(stored), *record = record_path(dir, entry, entry->state);
    rmdir(own);
    rmdir(dirname(own)); /* unless it has other entries */
    return (unlink(record) == 0 ? flow_sync(dir) : errno == ENOENT) ? 0 : fail(err, "remove", record);
}
