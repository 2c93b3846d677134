/* The files of a replica; see replica.h. */
#include "mirror/replica.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "pack/disk_reserve.h"
#include "pack/flow.h"
#include "pack/pack.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"
#include "volume/local/loop_image.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define MIB (UINT64_C(1) << 20)
#define SIZE_MIN (256 * MIB)        /* btrfs resizes to no less */
#define METADATA_SHARE 16           /* of btrfs */
#define BYTES_PER_BITMAP_BYTE 32768 /* of DRBD */
#define PORT_FIRST 7900
#define MINOR_FIRST 1000
#define MINOR_END (1 << 20)

/* ---- the note ---- */

static char *note_path(const char *root, const char *volume)
{
    return mem_printf("%s/" REPLICA_NOTES "/%s", root, volume);
}

/* *out is NULL if there is none. */
static int read_note(const char *root, const char *volume, json_t **out, struct err *err)
{
    mem_auto char *path = note_path(root, volume);
    buf_auto struct buf text = BUF_INIT;
    *out = NULL;
    if (file_read(&text, path, err))
        return errno == ENOENT ? 0 : err->code;
    json_auto_t *note = json_parse(buf_str(&text), text.len, NULL);
    if (strlen(json_str_or_empty(note, "id")) != COW_ID_LEN ||
        strcmp(json_str_or_empty(note, "volume"), volume) != 0)
        return err_set(err, ERR_IO, "%s is damaged", path);
    *out = json_incref(note);
    return 0;
}

json_t *replica_notes(const char *root)
{
    mem_auto char *path = note_path(root, "");
    json_t *notes = json_object(), *note;
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (*entry->d_name != '.' && !read_note(root, entry->d_name, &note, &(struct err){0}) && note)
            json_object_set_new(notes, entry->d_name, note);
    if (dir)
        closedir(dir);
    return notes;
}

static void derive_names(struct replica *r)
{
    const char *id = json_str_or_empty(r->note, "id");
    int minor = (int)json_int_or(0, r->note, "minor");
    snprintf(r->resource.name, sizeof(r->resource.name), "katena-%s", id);
    snprintf(r->resource.minor, sizeof(r->resource.minor), "%d", minor);
    snprintf(r->resource.device, sizeof(r->resource.device), "/dev/drbd%d", minor);
    r->point = mem_printf("%s/" COW_IMAGES "/%s", r->root, id);
    r->link = mem_printf("%s/%s_%s", r->root, r->volume, id);
    r->image = mem_printf("%s" COW_REPLICA, r->point);
    r->metadata = mem_printf("%s.drbd", r->point);
}

int replica_open(struct replica *r, const char *root, const char *volume, struct err *err)
{
    *r = (struct replica){.root = root, .volume = volume};
    int rc = read_note(root, volume, &r->note, err);
    if (r->note)
        derive_names(r);
    return rc;
}

void replica_close(struct replica *r)
{
    json_decref(r->note);
    free(r->point);
    free(r->link);
    free(r->image);
    free(r->metadata);
    *r = (struct replica){.root = r->root, .volume = r->volume};
}

int replica_save(const struct replica *r, struct err *err)
{
    mem_auto char *path = note_path(r->root, r->volume);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, r->note);
    return file_replace_durably(path, text.data, text.len, err);
}

static bool is_taken(json_t *notes, const char *member, int64_t value)
{
    const char *volume;
    json_t *note;
    json_object_foreach(notes, volume, note)
    {
        if (json_int_or_(0, json_object_get(note, member)) == value)
            return true;
    }
    return false;
}

static int begin_note(struct replica *r, const char *id, const char *source, struct err *err)
{
    static pthread_mutex_t numbers_lock = PTHREAD_MUTEX_INITIALIZER;
    mem_auto char *dir = note_path(r->root, "");
    int port = PORT_FIRST, minor;
    pthread_mutex_lock(&numbers_lock);
    json_auto_t *notes = replica_notes(r->root);
    while (is_taken(notes, "port", port))
        port++;
    do
        minor = MINOR_FIRST + (int)rand_below(MINOR_END - MINOR_FIRST);
    while (is_taken(notes, "minor", minor));
    r->note = json_pack("{ss ss si si ss*}", "volume", r->volume, "id", id, "minor", minor, "port", port,
                        "source", source);
    derive_names(r);
    int rc = volume_make_dirs(dir, 0700, err) ?: replica_save(r, err);
    pthread_mutex_unlock(&numbers_lock);
    return rc;
}

/* ---- creating ---- */

uint64_t replica_size(int64_t capacity)
{
    uint64_t bytes = (uint64_t)MAX(capacity, 0);
    return MAX(roundup(bytes + bytes / METADATA_SHARE, MIB), SIZE_MIN);
}

static int allocate(const char *path, uint64_t bytes, struct err *err)
{
    struct stat st;
    flow_auto_fd int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0)
        return err_set_errno(err, "open %s", path);
    if ((uint64_t)st.st_size >= bytes)
        return 0;
    uint64_t lacking = disk_reserve_lacking(path, bytes - (uint64_t)st.st_size);
    if (lacking)
        return err_set(err, ERR_TOO_LARGE, "the replica needs %ju MiB more free disk space",
                       (uintmax_t)(lacking / MIB + 1));
    if (fallocate(fd, 0, 0, (off_t)bytes) != 0 || fsync(fd) != 0)
        return err_set_errno(err, "allocate %s", path);
    loop_image_refresh_all(path);
    return 0;
}

int replica_grow(const struct replica *r, uint64_t bytes, struct err *err)
{
    return allocate(r->metadata, roundup(bytes / BYTES_PER_BITMAP_BYTE, MIB) + MIB, err)
               ?: allocate(r->image, bytes, err);
}

static int fill(const struct replica *r, const char *source, const atomic_bool *stop, struct err *err)
{
    mem_auto char *data = cow_subvolume_in(r->point);
    if (cow_open(source, err) || cow_format(r->image, err) ||
        loop_image_mount(r->image, r->point, "btrfs", "loop," COW_MOUNT_OPTIONS, err))
        return err->code;
    int rc = subvolume_create(data, err) ?: pack_copy_folder(source, data, stop, err);
    return loop_image_unmount(r->point, 0, rc ? NULL : err) ?: rc;
}

/* A restore from a backup may have put a directory there. */
static int make_link(const struct replica *r, struct err *err)
{
    mem_auto char *data = cow_subvolume_in(r->point), *aside = mem_printf("%s.restored", r->link);
    if (rename(r->link, aside) == 0)
        log_warn("storage", "volume %s has newer data on another node: remove %s unless you need it",
                 r->volume, aside);
    return symlink(data, r->link) == 0 && flow_sync(r->root) ? 0 : err_set_errno(err, "link %s", r->link);
}

int replica_create(struct replica *r, const char *id, uint64_t bytes, const char *source,
                   const atomic_bool *stop, struct err *err)
{
    int rc = begin_note(r, id, source, err) ?: cow_create_file(r->image, err) ?: cow_create_file(r->metadata, err);
    rc = rc ?: replica_grow(r, bytes, err);
    if (!rc && source)
        rc = fill(r, source, stop, err);
    rc = rc ?: drbd_create_metadata(&r->resource, r->metadata, err) ?: make_link(r, err);
    json_object_set_new(r->note, "whole", json_true());
    rc = rc ?: replica_save(r, err);
    if (rc)
        replica_delete(r, &(struct err){0});
    return rc;
}

bool replica_is_whole(const struct replica *r)
{
    return json_bool_at(r->note, "whole") && access(r->image, F_OK) == 0 && access(r->metadata, F_OK) == 0;
}

/* ---- ending ---- */

static int remove_file(const char *path, struct err *err)
{
    return unlink(path) == 0 || errno == ENOENT ? 0 : err_set_errno(err, "remove %s", path);
}

/* The image becomes `to`, unless that is NULL. */
static int end(struct replica *r, const char *to, bool keeps_link, struct err *err)
{
    mem_auto char *note = note_path(r->root, r->volume), *images = mem_printf("%s/" COW_IMAGES, r->root);
    mem_auto char *linked = cow_image_of(r->link), *own = mem_printf("%s" COW_IMAGE, r->point);
    if (access(r->image, F_OK) == 0 && loop_image_unmount(r->point, MNT_DETACH, err))
        return err->code;
    if (to && rename(r->image, to) != 0 && errno != ENOENT)
        return err_set_errno(err, "rename %s", r->image);
    if (remove_file(r->image, err) || remove_file(r->metadata, err))
        return err->code;
    if (!keeps_link && linked && !strcmp(linked, own) && access(own, F_OK) != 0)
        unlink(r->link);
    flow_sync(images);
    if (remove_file(note, err))
        return err->code;
    replica_close(r);
    return 0;
}

int replica_delete(struct replica *r, struct err *err)
{
    return end(r, NULL, false, err);
}

int replica_dissolve(struct replica *r, struct err *err)
{
    mem_auto char *image = mem_printf("%s" COW_IMAGE, r->point);
    return end(r, image, true, err);
}

/* The minor makes the name unique. */
int replica_retain(struct replica *r, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s_%s.retained", r->root, r->volume, r->resource.minor);
    return end(r, path, false, err);
}

char *replica_retained(const struct replica *r)
{
    mem_auto char *pattern = mem_printf("%s/%s_*.retained", r->root, r->volume);
    glob_t found = {0};
    char *path = glob(pattern, 0, NULL, &found) == 0 ? mem_strdup(found.gl_pathv[0]) : NULL;
    globfree(&found);
    return path;
}
